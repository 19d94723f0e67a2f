/* See access.h. */
#include "cli/commands/migrate/access.h"

#include "base/text.h"
#include "daemon/settings/jvm_options.h"
#include "store/fs/cause.h"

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
    struct cli *cli = m->cli;
    const struct migrate_broker *source = tls_source(m);
    if (source != NULL &&
        migrate_credentials_read_tls(&m->credentials, source->settings, &cli->why) != ERR_NONE) {
        cli_fail(cli, "%s, %.*s", source->file, SLICE_ARG(buf_slice(&cli->why)));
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
    enum err e = cli_read_file(cli, file, &text);
    if (e != ERR_NONE || text.len > LOGIN_BYTES_MAX) {
        cli_fail(cli, "%s cannot be read: %s", file,
                 e == ERR_NONE ? "it is too long" : store_cause(e));
    }
    return arena_str(&cli->arena, text_strip(text, " \t\r\n"));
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

enum err migration_try_connect(struct migration *m)
{
    struct cli *cli = m->cli;
    jvm_options_apply(jvm_options_of_environment(JVM_OF_NODE, &cli->arena));
    if (cli_has(cli, "tree")) {
        return ERR_NONE;
    }
    m->connect = connect_string(m);
    cli_require(cli, m->connect != NULL,
                "where is ZooKeeper? Give --broker with the server.properties of a broker, or "
                "--zookeeper HOST:PORT");
    read_tls(m);
    struct migrate_zookeeper_options *options = &m->credentials.options;
    options->connect = m->connect;
    options->timeout_ms = (int)(1000 * cli_number(cli, "timeout", TIMEOUT_S));
    options->digest = read_digest(m);
    TRY(migrate_credentials_read_sasl(&m->credentials,
                                      jvm_options_of_environment(JVM_OF_NODE, &cli->arena),
                                      migration_jaas_path(m), &cli->why));
    TRY(migrate_zookeeper_open(options, &m->zookeeper, &cli->why));
    m->state.zookeeper = slice_str(m->connect);
    return ERR_NONE;
}

void migration_connect(struct migration *m)
{
    cli_must(m->cli, migration_try_connect(m));
}
