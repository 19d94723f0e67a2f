/* See running.h. */
#include "cli/commands/migrate/running.h"

#include "base/system.h"
#include "cli/client/client.h"
#include "cli/commands/migrate/access.h"
#include "cli/commands/migrate/handover.h"
#include "daemon/settings/jvm_options.h"
#include "health/outlook.h"
#include "store/store.h"

enum { DESCRIBE_CONFIGS_VERSION = 2, CALL_MS = 10000 }; /* Apache Kafka 2.0 has that version */

/* ---- asking ---- */

static void adopt(struct migration *m, struct migrate_broker *broker, const char *file,
                  const struct wire_describe_configs_response_results *described)
{
    struct migrate_broker of_craft;
    struct migrate_findings of_file = {.items = NULL}; /* running_compare() reports them */
    if (migrate_broker_read(store_fs_posix(), file, &of_craft, &of_file, &m->cli->why) !=
        ERR_NONE) {
        buf_reset(&m->cli->why);
    }
    migrate_adopt_running(broker, described, &of_craft.lines, migration_ignored(m), &m->findings);
    migrate_check_stored(broker, described, m->image, migration_ignored(m), &m->findings);
    migrate_broker_fini(&of_craft);
    migrate_findings_fini(&of_file);
}

static enum err describe(struct migration *m, struct migrate_broker *broker, const char *file)
{
    struct cli *cli = m->cli;
    struct wire_describe_configs_request request = {.include_synonyms = true};
    const void *body;
    health_request_settings(broker->id, &cli->arena, &request);
    enum err e = client_call(
        cli, CLIENT_CALL(CLIENT_ANY, DESCRIBE_CONFIGS, DESCRIBE_CONFIGS_VERSION, &request), &body);
    migrate_check_vendor(net_client_vendor(client_node_net(cli, CLIENT_ANY)),
                         slice_str(broker->file), migration_ignored(m), &m->findings);
    if (e != ERR_NONE) {
        buf_put_str(&cli->why, client_why(cli));
        return e;
    }
    const struct wire_describe_configs_response *response = body;
    e = response->results_count == 1 ? (enum err)response->results[0].error_code : ERR_MALFORMED;
    if (e == ERR_NONE) {
        adopt(m, broker, file, &response->results[0]);
    } else {
        buf_put_str(&cli->why, e == ERR_CLUSTER_AUTHORIZATION_FAILED
                                   ? "the brokers' principal lacks DescribeConfigs on the cluster"
                                   : err_text(e));
    }
    return e;
}

struct settings *running_credentials(struct migration *m, const struct migrate_broker *broker)
{
    struct cli *cli = m->cli;
    const char *jaas = migration_jaas_path(m);
    struct settings *settings = settings_in_effect(broker->settings, m->image, broker->id);
    const char *options = jvm_options_of_environment(JVM_OF_NODE, &cli->arena);
    if (jaas != NULL) {
        cli_need(cli, settings_set(settings, slice_str("craft.jaas.file"), slice_str(jaas),
                                   "--jaas", &cli->why));
    }
    if (options != NULL) {
        cli_need(cli, settings_set(settings, slice_str(JVM_OPTIONS_SETTING), slice_str(options),
                                   "KAFKA_OPTS", &cli->why));
    }
    return settings;
}

enum err running_security(struct migration *m, const struct migrate_broker *broker,
                          struct remote_security *out, struct buf *why)
{
    ASSERT(broker->settings != NULL);
    struct settings *settings = running_credentials(m, broker);
    enum err e = remote_security_init(out, settings, migrate_inter_broker_listener(settings), why);
    out->settings = settings;
    return e;
}

enum err running_security_here(struct remote *remote, struct remote_security *out, struct buf *why)
{
    struct migration *m = remote->m;
    struct migrate_broker of_craft = {.settings = remote->settings, .id = -1};
    return running_security(m, m->source_count > 0 ? m->sources[m->source_count - 1] : &of_craft,
                            out, why);
}

static enum err ask(struct migration *m, struct migrate_broker *broker, const char *file,
                    const struct migrate_znode *registration)
{
    struct cli *cli = m->cli;
    struct metadata_address address;
    struct remote_security security;
    enum err e = running_security(m, broker, &security, &cli->why);
    if (e == ERR_NONE &&
        !migrate_registered_address(registration, security.listener, &cli->arena, &address)) {
        buf_printf(&cli->why, "it has registered no listener %s", security.listener);
        e = ERR_NOT_FOUND;
    }
    if (e == ERR_NONE) {
        struct client *other = cli->client;
        client_open(
            cli, &(struct client_options){
                     .servers = client_address(&cli->arena, slice_str(address.host), address.port),
                     .name = "broker",
                     .timeout_ms = CALL_MS,
                     .security = security.net});
        e = describe(m, broker, file);
        client_close(cli);
        cli->client = other;
    }
    remote_security_fini(&security);
    return e;
}

/* The registration is read again, since the broker may have restarted after m->tree was read. */
bool running_adopt(struct migration *m, struct migrate_broker *broker, const char *file)
{
    struct cli *cli = m->cli;
    struct migrate_tree now = {.znodes = {0}};
    enum err e = m->zookeeper != NULL && handover_holder(broker->log_dirs) == HANDOVER_KAFKA
                     ? migrate_zookeeper_glance(m->zookeeper, &now, &cli->why)
                     : ERR_NONE;
    const struct migrate_znode *registration = migrate_tree_broker(&now, broker->id);
    bool is_running = registration != NULL;
    e = e == ERR_NONE && is_running ? ask(m, broker, file, registration) : e;
    if (e != ERR_NONE) {
        migrate_find_unsupported(&m->findings, slice_str(broker->file), "running-settings",
                                 arena_printf(&cli->arena,
                                              "the running broker cannot be asked whether it "
                                              "has the settings of this file: %.*s",
                                              SLICE_ARG(buf_slice(&cli->why))),
                                 migration_ignored(m));
        buf_reset(&cli->why);
    } else if (!is_running) {
        migrate_find(&m->findings, MIGRATE_NOTE, slice_str(broker->file),
                     "no running broker was found for it, so only the file was read. If Apache "
                     "Kafka is started with --override, give the same here");
    } else {
        migrate_adopt_endpoints(broker, registration, m->image, &m->findings);
    }
    migrate_adopt_passwords(broker, m->image, &m->findings);
    migrate_tree_fini(&now);
    return is_running && e == ERR_NONE;
}

/* ---- comparing ---- */

void running_check_dirs(struct migration *m, const struct migrate_broker *broker)
{
    bool is_running = handover_holder(broker->log_dirs) == HANDOVER_KAFKA;
    (void)migrate_broker_check(store_fs_posix(), broker, m->image,
                               is_running ? MIGRATE_RUNNING : MIGRATE_BEFORE, &m->findings);
}

static void check_retention(struct migration *m, const struct settings *of_craft,
                            uint64_t *deleted_bytes)
{
    struct migrate_retention r = {.fs = store_fs_posix(),
                                  .broker = &m->brokers[0],
                                  .of_craft = of_craft,
                                  .tree = &m->tree,
                                  .image = m->image,
                                  .now_ms = system_wall_ms(),
                                  .skips_equal = deleted_bytes == NULL,
                                  .arena = &m->cli->arena};
    migrate_retention_predict(&r);
    if (r.excess_bytes > 0) {
        migrate_find_unsupported(
            &m->findings, slice_str(r.example), "retention",
            arena_printf(r.arena,
                         "craft's first pass would delete %" PRIu64
                         " bytes that Apache Kafka keeps, in this and %zu more partitions. Compare "
                         "retention and cleanup policy",
                         r.excess_bytes, r.excess_partitions - 1),
            migration_ignored(m));
    }
    if (deleted_bytes != NULL) {
        *deleted_bytes = r.bytes;
    }
}

void running_compare(struct migration *m, const char *file, uint64_t *deleted_bytes)
{
    struct cli *cli = m->cli;
    struct migrate_conversion conversion = {.is_rolling = m->is_rolling,
                                            .ignored = migration_ignored(m),
                                            .arena = &cli->arena,
                                            .findings = &m->findings};
    struct migrate_broker of_craft;
    if (file == NULL) {
        check_retention(m, m->brokers[0].settings, deleted_bytes);
        return;
    }
    if (migrate_broker_read(store_fs_posix(), file, &of_craft, &m->findings, &cli->why) ==
        ERR_NONE) {
        struct settings_lines expected = migrate_convert_broker(&conversion, &m->brokers[0]);
        migrate_compare_settings(&expected, &of_craft, conversion.ignored, &m->findings);
        check_retention(m, of_craft.settings, deleted_bytes);
    } else {
        migration_find_why(m, file);
    }
    migrate_broker_fini(&of_craft);
}
