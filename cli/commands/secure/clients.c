/* The clients of `craft secure init`: keys or passwords, and settings in the words of Kafka's
 * programs and of librdkafka. */
#include "base/system.h"
#include "cli/commands/secure/dir.h"
#include "security/sasl/scram.h"
#include "security/sasl/secret.h"
#include "security/tls/issue.h"

#define FOR_JAVA "for --command-config and clients in Java"
#define FOR_LIBRDKAFKA "for kcat -F and librdkafka"

void secure_issue(struct secure_dir *dir, const char *name, const char *hosts, const char *what)
{
    struct tls_subject subject = {hosts == NULL ? name : SECURE_NODE, hosts, dir->days};
    struct buf pem = {0};
    cli_require(dir->cli, tls_issue(dir->authority, &subject, &pem) == ERR_NONE,
                "--node %s=%s: these are not names or addresses of a host", name,
                hosts == NULL ? "" : hosts);
    secure_write(dir, secure_path(dir, name, ".pem"), SECURE_SECRET, &pem, what);
}

/* ---- by certificate ---- */

static void by_certificate(struct secure_dir *dir, const char *name)
{
    struct buf java = {0};
    struct buf librdkafka = {0};
    const char *pem = secure_path(dir, name, ".pem");
    secure_issue(dir, name, NULL, "key and certificate of a client");
    buf_put_str(&java, "security.protocol=SSL\n");
    secure_put_stores(dir, name, &java);
    buf_printf(&librdkafka,
               "security.protocol=ssl\n"
               "ssl.ca.location=%s\n"
               "ssl.certificate.location=%s\n"
               "ssl.key.location=%s\n",
               secure_path(dir, "ca", ".pem"), pem, pem);
    secure_write_settings(dir, secure_path(dir, name, ".properties"), SECURE_PUBLIC, &java,
                          FOR_JAVA);
    secure_write_settings(dir, secure_path(dir, name, ".conf"), SECURE_PUBLIC, &librdkafka,
                          FOR_LIBRDKAFKA);
}

/* ---- by password ---- */

/* Controllers answer when nobody can log in, as the users are in the log that they lead. */
static void make_controllers_client(struct secure_dir *dir)
{
    struct buf java = {0};
    secure_issue(dir, SECURE_ADMIN, NULL, "key and certificate of the administrator");
    buf_put_str(&java, "security.protocol=SSL\n");
    secure_put_stores(dir, SECURE_ADMIN, &java);
    secure_write_settings(dir, secure_path(dir, SECURE_ADMIN, "-controllers.properties"),
                          SECURE_PUBLIC, &java, "for --command-config with --bootstrap-controller");
}

static void by_password(struct secure_dir *dir, const char *name)
{
    uint8_t random[SASL_RANDOM_BYTES];
    char password[SCRAM_NONCE_CHARS + 1];
    struct buf text = {0};
    struct buf java = {0};
    struct buf librdkafka = {0};
    const char *ca = secure_path(dir, "ca", ".pem");
    system_random(random, sizeof random);
    scram_text(random, password);
    buf_printf(&text, "%s\n", password);
    buf_printf(&java,
               "security.protocol=SASL_SSL\n"
               "sasl.mechanism=SCRAM-SHA-512\n"
               "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required "
               "username=\"%s\" password=\"%s\";\n"
               "ssl.truststore.type=PEM\n"
               "ssl.truststore.location=%s\n",
               name, password, ca);
    buf_printf(&librdkafka,
               "security.protocol=sasl_ssl\n"
               "sasl.mechanism=SCRAM-SHA-512\n"
               "sasl.username=%s\n"
               "sasl.password=%s\n"
               "ssl.ca.location=%s\n",
               name, password, ca);
    secure_write(dir, secure_path(dir, name, ".password"), SECURE_SECRET, &text,
                 "password of a user: for craft format --add-user or craft user add");
    secure_write(dir, secure_path(dir, name, ".properties"), SECURE_SECRET, &java, FOR_JAVA);
    secure_write(dir, secure_path(dir, name, ".conf"), SECURE_SECRET, &librdkafka, FOR_LIBRDKAFKA);
    secret_wipe(password, sizeof password);
    secret_wipe(random, sizeof random);
    if (strcmp(name, SECURE_ADMIN) == 0) {
        make_controllers_client(dir);
    }
}

void secure_make_client(struct secure_dir *dir, const char *name)
{
    if (dir->passwords) {
        by_password(dir, name);
    } else {
        by_certificate(dir, name);
    }
}
