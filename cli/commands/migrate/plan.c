/* craft migrate plan: one page about what will happen, and what must be mended first. */
#include <jansson.h>

#include "cli/commands/migrate/access.h"
#include "cli/commands/migrate/controllers.h"
#include "cli/commands/migrate/mixed.h"
#include "cli/commands/migrate/new_settings.h"
#include "cli/commands/migrate/refused.h"
#include "cli/commands/migrate/remote.h"
#include "cli/commands/migrate/running.h"
#include "cli/commands/migrate/units.h"
#include "health/exposure.h"
#include "metadata/metadata.h"
#include "metadata/settings/unsupported.h"
#include "migrate/principals.h"
#include "store/store.h"
#include "cli/commands/migrate/rolling/rolling.h"

/* How much of each kind comes along. */
struct row {
    const char *name;  /* for programs */
    const char *about; /* for people */
    size_t count;
};

enum { ROWS = 8 };

struct plan {
    struct migration m;
    bool has_served; /* with craft */
    struct new_settings written;
    struct health_report exposed;
    struct health_report outlook;
};

static size_t count_settings(const struct metadata_image *image, int8_t type)
{
    struct metadata_iter it = metadata_configs(image);
    const struct metadata_config_resource *r;
    size_t count = 0;
    while ((r = metadata_config_next(&it)) != NULL) {
        count += r->key.type == type ? r->count : 0;
    }
    return count;
}

static size_t count_users(const struct metadata_image *image)
{
    struct metadata_iter it = metadata_scrams(image);
    size_t count = 0;
    while (metadata_scram_next(&it) != NULL) {
        count++;
    }
    return count;
}

static void count_rows(const struct metadata_image *image, struct row rows[ROWS])
{
    const struct row all[ROWS] = {
        {"topics", "topics, with their ids", metadata_topic_count(image)},
        {"partitions", "partitions, with their replicas and epochs",
         metadata_partition_count(image)},
        {"topicSettings", "settings of topics", count_settings(image, METADATA_CONFIG_TOPIC)},
        {"brokerSettings", "settings of brokers", count_settings(image, METADATA_CONFIG_BROKER)},
        {"credentials", "SCRAM credentials", count_users(image)},
        {"quotas", "users, clients and addresses with quotas", metadata_quota_count(image)},
        {"acls", "ACLs", metadata_acl_count(image)},
        {"tokens", "delegation tokens", metadata_token_count(image)},
    };
    memcpy(rows, all, sizeof all);
}

/* Of the first hop, which is Apache Kafka's own. */
static const char *next_online(const struct migration *m)
{
    for (size_t i = 0; i < m->findings.count; i++) {
        if (m->findings.items[i].severity == MIGRATE_CHANGE) {
            return "change the brokers' settings, do a rolling restart, then run this again";
        }
    }
    switch (migrate_kraft(&m->tree)) {
    case MIGRATE_KRAFT_NONE:
        return "start the controllers of Apache Kafka 3.9 with "
               "zookeeper.metadata.migration.enable=true, and continue as Kafka's manual says";
    case MIGRATE_KRAFT_WAITS:
        return "the controllers of Apache Kafka take over when the last broker has been started "
               "with these settings; their log says so";
    case MIGRATE_KRAFT_LEADS:
        return "the controllers of Apache Kafka have taken over: start the brokers again without "
               "ZooKeeper, as Kafka's manual says";
    }
    return "";
}

static const char *next_step(struct plan *plan)
{
    struct migration *m = &plan->m;
    struct metadata_ids running = migrate_running(&m->tree, &m->cli->arena);
    if (plan->has_served) {
        return "craft migrate status";
    }
    if (m->findings.stops > 0) {
        return "fix what is listed under \"Must be fixed first\", then run this again";
    }
    if (cli_has(m->cli, "online")) {
        return next_online(m);
    }
    if (cli_has(m->cli, "container")) {
        return "craft migrate status --container";
    }
    if (m->is_rolling) {
        return plan->written.count > 0
                   ? "start the controllers; then craft migrate replace, broker by broker"
                   : "the same with --write and --controllers";
    }
    if (plan->written.count > 0) {
        return "start the controllers; then craft migrate rehearse, and craft migrate run";
    }
    if (running.count > 0) {
        return arena_printf(&m->cli->arena, "stop the brokers (%s), then: craft migrate copy",
                            migration_ids(m, running.items, running.count));
    }
    return "craft migrate copy";
}

static void print_page(struct plan *plan, struct buf *out)
{
    struct migration *m = &plan->m;
    struct row rows[ROWS];
    if (m->image != NULL) {
        count_rows(m->image, rows);
        buf_printf(out, "Cluster %.*s\n\nWill be migrated\n",
                   SLICE_ARG(metadata_image_cluster_id(m->image)));
        for (size_t i = 0; i < ROWS; i++) {
            buf_printf(out, "  %8zu  %s\n", rows[i].count, rows[i].about);
        }
        buf_put_str(out, "  Records, offsets of groups and transactions stay where they are, in "
                         "the brokers' directories.\n");
    }
    (void)migration_print(&m->findings, MIGRATE_STOP, "Must be fixed first", out);
    (void)migration_print(&m->findings, MIGRATE_CHANGE,
                          cli_has(m->cli, "online")      ? "To be changed in the brokers' settings"
                          : cli_has(m->cli, "container") ? "Done by `craft run`"
                          : plan->written.count > 0
                              ? "Done in the new settings files"
                              : "To be changed in a copy of the brokers' settings, "
                                "before craft-broker is started with it",
                          out);
    (void)migration_print(&m->findings, MIGRATE_LOSS, "Will not be migrated", out);
    (void)migration_print(&m->findings, MIGRATE_NOTE, "Good to know", out);
    health_outlook_print(&plan->outlook, out);
    for (size_t i = 0; i < plan->written.count; i++) {
        buf_printf(out, "%s  %s\n", i == 0 ? "\nWritten\n" : "", plan->written.files[i]);
    }
    health_exposure_print(&plan->exposed, out);
    buf_printf(out, "\nNext: %s\n", next_step(plan));
}

static void print_json(struct plan *plan, struct buf *out)
{
    struct migration *m = &plan->m;
    json_t *written = json_array();
    struct row rows[ROWS];
    json_t *root = json_object();
    json_t *counts = json_object();
    if (m->image != NULL) {
        count_rows(m->image, rows);
        json_object_set_new(root, "cluster", table_json_text(metadata_image_cluster_id(m->image)));
        for (size_t i = 0; i < ROWS; i++) {
            json_object_set_new(counts, rows[i].name, json_integer((json_int_t)rows[i].count));
        }
    }
    json_object_set_new(root, "moves", counts);
    json_object_set_new(root, "findings", migration_findings_json(&m->findings));
    json_object_set_new(root, "atFinalize", migration_report_json(&plan->outlook));
    json_object_set_new(root, "exposed", migration_report_json(&plan->exposed));
    for (size_t i = 0; i < plan->written.count; i++) {
        json_array_append_new(written, table_json_text(slice_str(plan->written.files[i])));
    }
    json_object_set_new(root, "written", written);
    json_object_set_new(root, "next", json_string(next_step(plan)));
    table_put_json(root, out);
}

/* Returns the options with which a command reaches a running broker, or NULL. */
static const char *const *find_connection(struct migration *m)
{
    struct arena *arena = &m->cli->arena;
    struct metadata_ids running = migrate_running(&m->tree, arena);
    if (running.count == 0 || m->source_count == 0) {
        return NULL;
    }
    const struct settings *settings = m->sources[m->source_count - 1]->settings;
    const char *dir = cli_text(m->cli, "write");
    const char *written = dir == NULL ? NULL : remote_broker_file(m, dir, m->brokers[0].id);
    struct metadata_address address;
    return migrate_registered_address(migrate_tree_broker(&m->tree, running.items[0]),
                                      migrate_inter_broker_listener(settings), arena, &address)
               ? remote_broker_connection(m, settings, address, written)
               : NULL;
}

/* `replace` would wait for them, while `run` has --absent. Once the controllers follow ZooKeeper,
 * `status` reports them. */
static void check_absent(struct migration *m, const char *const *connection)
{
    if (migration_rolling_has_begun(m)) {
        return;
    }
    bool stops =
        m->is_rolling && !settings_is_ignored(migration_ignored(m), slice_str("absent-brokers"));
    migrate_find_absent(&m->tree, m->image, stops ? MIGRATE_STOP : MIGRATE_NOTE, connection,
                        &m->findings);
}

/* A machine without Apache Kafka's unit starts its brokers in another way. */
static bool check_units(struct migration *m)
{
    struct cli *cli = m->cli;
    bool has_units =
        m->broker_count > 0 && units_check_stop(cli, machine_kafka_unit(cli), &m->findings);
    for (size_t i = 0; has_units && i < m->broker_count; i++) {
        units_check_start(cli, machine_craft_unit(cli, m->brokers[i].id), m->brokers[i].log_dirs,
                          &m->findings);
    }
    return has_units;
}

/* The file of --zookeeper-config stands in if no broker's is given. */
static void foresee(struct plan *plan)
{
    struct migration *m = &plan->m;
    const struct migrate_broker *files = m->broker_count > 0 ? m->brokers : &m->config;
    size_t last = m->broker_count > 0 ? m->broker_count - 1 : 0;
    struct settings_view *views = ARENA_ARRAY(&m->cli->arena, last + 1, struct settings_view);
    for (size_t i = 0; i <= last; i++) {
        views[i] = (struct settings_view){files[i].settings, m->image, files[i].id, 0};
    }
    health_outlook(&(struct health_site){.view = &views[last]}, &plan->outlook);
    health_foresee_exposure(&(struct health_site){.view = views, .more_views = last},
                            &plan->exposed);
}

static void check_stopped(struct plan *plan)
{
    struct migration *m = &plan->m;
    struct local_controllers local = controllers_read(m);
    const char *served = controllers_served(m, &local);
    controllers_fini(&local);
    if (served != NULL) {
        migrate_findings_fini(&m->findings); /* they are about a cluster that is no more */
        migrate_find(&m->findings, MIGRATE_STOP, slice_str("/controller"), "%s", served);
        plan->has_served = true;
        return;
    }
    for (size_t i = 0; i < m->broker_count; i++) {
        const struct store_fs *fs = store_fs_posix();
        if (!migration_rolling_has_begun(m) ||
            !migrate_broker_has_metadata_log(fs, &m->brokers[i])) {
            running_check_dirs(m, &m->brokers[i]);
        }
    }
    migration_check_support(m);
    plan->exposed.connection = plan->outlook.connection = find_connection(m);
    check_absent(m, plan->exposed.connection);
    bool has_units = check_units(m);
    const char *dir = cli_has(m->cli, "write") ? cli_text(m->cli, "write") : REMOTE_CONFIG_DIR;
    for (size_t i = 0; i < m->broker_count; i++) {
        (void)running_adopt(m, &m->brokers[i], remote_broker_file(m, dir, m->brokers[i].id));
    }
    if (cli_has(m->cli, "config") && m->broker_count > 0) {
        running_compare(m, cli_text(m->cli, "config"), NULL);
    }
    if (m->broker_count > 0) {
        migrate_check_principals(m->image, &m->brokers[0], migration_ignored(m), &m->findings);
    }
    if (m->is_rolling) {
        rolling_check(m);
    }
    if (m->source_count > 0) {
        foresee(plan);
    }
    plan->written = new_settings_make(m, has_units);
    migrate_find(
        &m->findings, MIGRATE_NOTE, slice_str("tools that connect to ZooKeeper"),
        "after the cutover, kafka-configs --zookeeper and kafka-acls --authorizer-properties "
        "report success but have no effect. Use --bootstrap-server");
}

static void run_plan(struct cli *cli)
{
    struct plan plan = {.outlook.arena = &cli->arena, .exposed.arena = &cli->arena};
    struct migration *m = &plan.m;
    struct buf out = {0};
    new_settings_check_options(cli);
    if (mixed_is_asked(cli)) {
        cli_require(cli, !cli_has(cli, "write"), "--write is for a cluster on ZooKeeper");
        mixed_plan(cli);
        return;
    }
    cli_require(cli, cli->format != TABLE_TSV,
                "--format tsv is not possible here, as the output is not a table; use json");
    migration_begin(cli, m);
    cli_allow_one(cli, (const char *const[]){"rolling", "online", NULL});
    migration_read_brokers(m);
    migration_connect(m);
    m->plans_rolling = cli_has(cli, "rolling") || cli_has(cli, "container");
    migration_read(m);
    m->is_rolling = m->plans_rolling || migration_rolling_has_begun(m);
    if (m->image != NULL && cli_has(cli, "online")) {
        migration_check_online(m);
    } else if (m->image != NULL) {
        check_stopped(&plan);
    }
    (cli->format == TABLE_JSON ? print_json : print_page)(&plan, &out);
    cli_print(cli, &out);
    cli->has_failed = m->findings.stops > 0;
    migration_end(m);
}

static const struct args_option options[] = {
    ARGS_FLAG("rolling", "off ZooKeeper broker by broker, with `craft migrate replace`"),
    ARGS_FLAG("online", "off ZooKeeper with no stop, by Apache Kafka's own migration: say what\n"
                        "that needs"),
    ARGS_TEXT("config", "FILE", "settings of craft, to compare with those of the first --broker"),
    NEW_SETTINGS_OPTIONS,
    MACHINE_UNIT_OPTION,
    MIGRATION_IGNORE_OPTION,
    MIGRATION_CONTROLLER_OPTION,
    CONTAINER_OPTION,
    MIGRATION_SOURCE_OPTIONS,
    MIGRATION_STATE_OPTION,
    {0}};

const struct cli_verb cli_migrate_plan = {
    .name = "migrate plan",
    .uses = CLI_USES_FORMAT | CLI_USES_CLUSTER | CLI_USES_CONTROLLERS,
    .about = "Plans the migration of an Apache Kafka cluster, and lists what blocks it",
    .more = "Nothing is changed in the cluster.\n\n"
            "For a cluster on ZooKeeper, run it on every machine, with --broker for each broker\n"
            "there: their settings, directories and systemd units are checked too. --write writes\n"
            "craft's settings for them and for the controllers.\n\n"
            "In a KRaft cluster (--bootstrap-server), nodes move one by one while the cluster\n"
            "serves. It shows what each node runs, which is next, and the commands.\n\n"
            "The exit code is 1 while something must be fixed or waited for.",
    .examples =
        "craft migrate plan --broker /etc/kafka/server.properties\n"
        "craft migrate plan --broker /etc/kafka/server.properties --write new --controllers a,b,c\n"
        "craft migrate plan --zookeeper 10.0.0.1:2181,10.0.0.2:2181/kafka --format json\n"
        "craft migrate plan {B}",
    .options = options,
    .check = container_add_files_and_ignored,
    .run = run_plan,
};
