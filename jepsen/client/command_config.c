/* See command_config.h. */
#include "jepsen/client/command_config.h"

#include <errno.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "daemon/settings/jvm_options.h"
#include "daemon/settings/providers.h"
#include "metadata/metadata.h"
#include "net/net.h"
#include "security/sasl/client.h"
#include "security/tls/export.h"

static struct {
    struct arena arena;
    struct settings_lines lines;
    const char *jvm_options;
    struct settings_lines translated;
    struct net_security security;
} config;

static const char *get(void *lines, const char *name)
{
    return settings_lines_get(lines, name);
}

static const char *property(const char *name)
{
    return get(&config.lines, name);
}

static bool has(const char *name)
{
    return property(name) != NULL && *property(name) != 0;
}

static void set(const char *name, const char *value)
{
    settings_lines_add(&config.translated, slice_str(name), slice_str(value));
}

/* librdkafka takes a certificate chain only from a file. This one is in memory: no key is left on
 * a disk. Frees `pem`. */
static const char *as_file(struct buf *pem)
{
    int fd = memfd_create("pem", MFD_CLOEXEC);
    ASSERT(fd >= 0 && write(fd, pem->data, pem->len) == (ssize_t)pem->len);
    buf_fini(pem);
    return arena_printf(&config.arena, "/proc/self/fd/%d", fd);
}

static enum err read_tls(struct buf *why)
{
    if (has("ssl.cipher.suites") ||
        (has("ssl.enabled.protocols") && !strstr(property("ssl.enabled.protocols"), "TLSv1.2"))) {
        buf_put_str(why, "the test's clients use OpenSSL's default cipher suites, with TLS 1.2 or "
                         "1.3: remove ssl.cipher.suites and ssl.enabled.protocols from a copy");
        return ERR_CONFIG;
    }
    struct tls *tls;
    struct buf pem = {0};
    TRY(tls_new(&(struct tls_from){get, &config.lines, TLS_CLIENT, false}, &tls, why));
    tls_export_identity(tls, &pem);
    if (pem.len > 0) {
        const char *path = as_file(&pem);
        set("ssl.key.location", path);
        set("ssl.certificate.location", path);
    }
    if (has("ssl.truststore.location") || has("ssl.truststore.certificates")) {
        pem = (struct buf){0};
        tls_export_trusted(tls, &pem);
        set("ssl.ca.location", as_file(&pem));
    }
    config.security.tls = tls;
    const char *name = "ssl.endpoint.identification.algorithm";
    set(name, property(name) == NULL || has(name) ? "https" : "none");
    return ERR_NONE;
}

static enum err read_sasl(struct buf *why)
{
    const char *name = has("sasl.mechanism") ? property("sasl.mechanism") : "GSSAPI";
    struct jvm_jaas_from jaas = {.options = config.jvm_options,
                                 .setting = "sasl.jaas.config",
                                 .text = property("sasl.jaas.config"),
                                 .path = has("craft.jaas.file")
                                             ? property("craft.jaas.file")
                                             : jvm_jaas_path(config.jvm_options, &config.arena),
                                 .sections = {"KafkaClient"}};
    if (!sasl_mechanism_parse(slice_str(name), &jaas.mechanism) ||
        (jaas.mechanism != SASL_PLAIN && !sasl_mechanism_is_scram(jaas.mechanism))) {
        buf_printf(why,
                   "sasl.mechanism=%s: the test's clients support PLAIN, SCRAM-SHA-256 and "
                   "SCRAM-SHA-512",
                   name);
        return ERR_CONFIG;
    }
    struct jaas_entry entry;
    struct sasl_login *login;
    TRY(jvm_jaas_entry(&jaas, &config.arena, &entry, why));
    TRY(sasl_login_read(&(struct sasl_login_from){.mechanism = jaas.mechanism, .entry = &entry},
                        &login, why));
    set("sasl.mechanism", sasl_mechanism_name(jaas.mechanism));
    set("sasl.username", login->user);
    set("sasl.password", login->password);
    config.security.login = login;
    if (login->token_auth) {
        buf_put_str(why, "tokenauth: the test's clients cannot use delegation tokens");
        return ERR_CONFIG;
    }
    return ERR_NONE;
}

static enum err read_lines(const char *path, struct buf *why)
{
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        buf_put_str(why, strerror(errno));
        return ERR_CONFIG;
    }
    char *text = arena_alloc(&config.arena, PROVIDERS_FILE_BYTES_MAX);
    size_t len = fread(text, 1, PROVIDERS_FILE_BYTES_MAX, file);
    const char *problem = ferror(file) ? strerror(errno) : feof(file) ? NULL : "1 MiB or more";
    fclose(file);
    if (problem != NULL) {
        buf_put_str(why, problem);
        return ERR_CONFIG;
    }
    TRY(settings_lines_parse(&config.lines, slice_of(text, len), path, why));
    return providers_resolve(&config.lines,
                             &(struct providers_options){.jvm_options = config.jvm_options}, why);
}

static enum err translate(const char *path, struct buf *why)
{
    TRY(read_lines(path, why));
    const char *name = has("security.protocol") ? property("security.protocol") : "PLAINTEXT";
    enum metadata_security_protocol protocol;
    if (!metadata_protocol_parse(name, &protocol)) {
        buf_printf(why, "security.protocol=%s: expected PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL",
                   name);
        return ERR_CONFIG;
    }
    set("security.protocol", name);
    if (metadata_protocol_has_sasl(protocol)) {
        TRY(read_sasl(why));
    }
    return metadata_protocol_has_tls(protocol) ? read_tls(why) : ERR_NONE;
}

bool command_config_read(const char *path)
{
    struct buf why = {0};
    config.lines.arena = &config.arena;
    config.translated.arena = &config.arena;
    config.jvm_options = jvm_options_of_environment(JVM_OF_TOOL, &config.arena);
    enum err e = translate(path, &why);
    if (e != ERR_NONE) {
        fprintf(stderr, "jepsen-client: --command-config %s: %.*s\n", path, (int)why.len,
                (const char *)why.data);
    }
    buf_fini(&why);
    return e == ERR_NONE;
}

void command_config_apply(rd_kafka_conf_t *conf)
{
    for (size_t i = 0; i < config.translated.count; i++) {
        const struct settings_line *line = &config.translated.items[i];
        char why[256];
        ASSERT(rd_kafka_conf_set(conf, line->name, line->value, why, sizeof why) ==
               RD_KAFKA_CONF_OK);
    }
}

const struct net_security *command_config_security(void)
{
    return config.security.tls == NULL && config.security.login == NULL ? NULL : &config.security;
}
