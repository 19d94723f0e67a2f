/* See access.h. */
#include "cli/commands/migrate/access.h"

#include "base/mem.h"
#include "daemon/jvm_options.h"
#include "security/sasl/client.h"
#include "security/tls/tls.h"

enum { LOGIN_BYTES_MAX = 4096, TIMEOUT_S = 10 };

/* ---- the address ---- */

static const char *connect_of(const struct settings *settings)
{
    const char *connect = settings_str(settings, "zookeeper.connect");
    return connect == NULL || connect[0] == '\0' ? NULL : connect;
}

static const char *connect_string(struct migration *m)
{
    const char *found = cli_text(m->cli, "zookeeper");
    if (found == NULL && cli_has(m->cli, "zookeeper-config")) {
        found = connect_of(m->config.settings);
    }
    if (found == NULL) {
        found = arena_str(&m->cli->arena, m->state.zookeeper);
    }
    for (size_t i = 0; found == NULL && i < m->source_count; i++) {
        found = connect_of(m->sources[i]->settings);
    }
    return found;
}

/* ---- TLS ---- */

static const char *tls_setting(void *arg, const char *name)
{
    const struct migrate_broker *source = arg;
    struct buf text = {0};
    buf_printf(&text, "zookeeper.%s", name);
    const struct setting *row = settings_find(SETTINGS_SERVER, buf_slice(&text));
    buf_fini(&text);
    return row != NULL && settings_is_set(source->settings, row->name)
               ? settings_str(source->settings, row->name)
               : NULL;
}

/* The zookeeper.ssl.* of a broker are for the servers of its own zookeeper.connect. Another address
 * is a plain port, unless --zookeeper-config says otherwise. */
static struct migrate_broker *tls_source(struct migration *m)
{
    for (size_t i = 0; i < m->source_count; i++) {
        struct migrate_broker *source = m->sources[i];
        const char *own = connect_of(source->settings);
        if (settings_bool(source->settings, "zookeeper.ssl.client.enable") &&
            (source == &m->config || own == NULL ||
             migrate_zookeeper_shares_server(own, m->connect))) {
            return source;
        }
    }
    return NULL;
}

static void read_tls(struct migration *m)
{
    static const char *const revocation[] = {"zookeeper.ssl.crl.enable",
                                             "zookeeper.ssl.ocsp.enable"};
    struct cli *cli = m->cli;
    struct migrate_broker *source = tls_source(m);
    if (source == NULL) {
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(revocation); i++) {
        if (settings_bool(source->settings, revocation[i])) {
            cli_fail(cli,
                     "%s: %s=true, but this command cannot check whether a certificate is revoked. "
                     "To do without, give --zookeeper-config a copy of the file without that line",
                     source->file, revocation[i]);
        }
    }
    struct tls_from from = {.setting = tls_setting, .arg = source, .side = TLS_CLIENT};
    if (tls_new(&from, &m->tls, &cli->why) != ERR_NONE) {
        cli_fail(cli, "%s, in the lines zookeeper.ssl.*: %.*s", source->file,
                 SLICE_ARG(buf_slice(&cli->why)));
    }
}

/* ---- credentials ---- */

static const char *read_digest(struct migration *m)
{
    struct cli *cli = m->cli;
    const char *file = migration_file(m, "zookeeper-login", &m->state.login);
    struct slice text;
    if (file == NULL) {
        return NULL;
    }
    if (cli_read_file(cli, file, &text) != ERR_NONE || text.len > LOGIN_BYTES_MAX) {
        cli_fail(cli, "%s cannot be read", file);
    }
    return arena_str(&cli->arena, args_trim(text, " \t\r\n"));
}

const char *migration_jaas_path(struct migration *m)
{
    const char *path = migration_file(m, "jaas", &m->state.jaas);
    if (path == NULL) {
        path =
            jvm_jaas_path(jvm_options_of_environment(JVM_OF_NODE, &m->cli->arena), &m->cli->arena);
        m->state.jaas = path == NULL ? SLICE_NULL : migration_path(m->cli, path);
    }
    return path;
}

/* A system property of ZooKeeper's Java client. */
static const char *property(struct cli *cli, const char *name, const char *usual)
{
    const char *value =
        jvm_property(jvm_options_of_environment(JVM_OF_NODE, &cli->arena), name, &cli->arena);
    return value == NULL ? usual : value;
}

/* ZooKeeper's client does not read the option serviceName, which may name Kafka's service. */
static void read_kerberos(struct migration *m, const struct jaas_entry *entry, const char *where,
                          const char *service)
{
    struct cli *cli = m->cli;
    const char *named = arena_str(&cli->arena, jaas_option(entry, "serviceName"));
    struct sasl_login_from from = {
        .mechanism = SASL_GSSAPI, .entry = entry, .service = named == NULL ? service : named};
    if (sasl_login_read(&from, &m->kerberos, &cli->why) != ERR_NONE) {
        cli_fail(cli, "%s: %.*s", where, SLICE_ARG(buf_slice(&cli->why)));
    }
    mem_free(m->kerberos->service);
    m->kerberos->service = mem_strdup(service);
}

/* Any module with a user name and a password means DIGEST-MD5, as it does for ZooKeeper's client.
 */
static void read_sasl(struct migration *m, struct migrate_zookeeper_options *options)
{
    struct cli *cli = m->cli;
    const char *path = migration_jaas_path(m);
    const char *name = property(cli, "zookeeper.sasl.clientconfig", "Client");
    struct jaas_file file;
    if (path == NULL || strcasecmp(property(cli, "zookeeper.sasl.client", "true"), "true") != 0) {
        return;
    }
    if (jvm_jaas_read(jvm_options_of_environment(JVM_OF_NODE, &cli->arena), path, &cli->arena,
                      &file, &cli->why) != ERR_NONE) {
        cli_fail_why(cli);
    }
    const struct jaas_section *section = jaas_file_section(&file, name);
    if (section == NULL) {
        return;
    }
    const struct jaas_entry *entry = &section->entries[0];
    const char *where = arena_printf(&cli->arena, "%s:%d: section %s", path, section->line, name);
    options->service = property(cli, "zookeeper.sasl.client.username", "zookeeper");
    if (entry->module == JAAS_KERBEROS) {
        read_kerberos(m, entry, where, options->service);
        options->kerberos = m->kerberos;
        return;
    }
    options->user = arena_str(&cli->arena, jaas_option(entry, "username"));
    options->password = arena_str(&cli->arena, jaas_option(entry, "password"));
    if (options->user == NULL || options->password == NULL) {
        cli_fail(cli, "%s has neither Krb5LoginModule nor a username and a password", where);
    }
}

void migration_connect(struct migration *m)
{
    struct cli *cli = m->cli;
    jvm_options_apply(jvm_options_of_environment(JVM_OF_NODE, &cli->arena));
    if (cli_has(cli, "tree")) {
        return;
    }
    m->connect = connect_string(m);
    cli_require(cli, m->connect != NULL,
                "where is ZooKeeper? Give --broker with the server.properties of a broker, or "
                "--zookeeper HOST:PORT");
    read_tls(m);
    struct migrate_zookeeper_options options = {
        .connect = m->connect,
        .timeout_ms = (int)(1000 * cli_number(cli, "timeout", TIMEOUT_S)),
        .tls = m->tls,
        .digest = read_digest(m)};
    read_sasl(m, &options);
    if (migrate_zookeeper_open(&options, &m->zookeeper, &cli->why) != ERR_NONE) {
        cli_fail_why(cli);
    }
    m->state.zookeeper = slice_str(m->connect);
}
