/* craft migrate plan and status for a cluster without ZooKeeper: its nodes, whether it is safe to
 * go on, and who is next. */
#include "cli/client/admin/features.h"
#include "cli/commands/migrate/migration.h"
#include "cli/commands/migrate/mixed.h"
#include "cli/commands/migrate/refused.h"
#include "cli/commands/migrate/remote.h"
#include "cli/commands/migrate/units.h"
#include "cli/client/admin/health.h"
#include "health/exposure.h"
#include "metadata/metadata.h"
#include "store/fs/cause.h"

static const char *const makers[] = {
    [MIGRATE_SOMEBODY] = "?", [MIGRATE_APACHE] = "Apache Kafka", [MIGRATE_CRAFT] = "craft"};

static const char *state_of(const struct migrate_node *node)
{
    return node->is_away ? "away" : node->is_leader ? "leads" : "serves";
}

static const char *role_of(const struct migrate_node *node)
{
    return node->is_controller ? "controller" : "broker";
}

/* ---- what is next ---- */

/* What is typed on the machine of a node that moves. */
static void add_commands(const struct mixed *m, const struct migrate_node *node, json_t *commands)
{
    const char *role = role_of(node);
    struct arena *arena = &m->cli->arena;
    const char *const lines[] = {
        "systemctl stop kafka",
        arena_printf(arena, "systemctl start craft-%s@%" PRId32, role, node->id),
        arena_printf(arena, "craft migrate status %s", m->servers),
    };
    for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
        json_array_append_new(commands, json_string(lines[i]));
    }
}

static const char *next_text(const struct mixed *m, const struct migrate_next *next,
                             json_t *commands)
{
    struct arena *arena = &m->cli->arena;
    const struct migrate_node *node = next->node;
    const char *who =
        node == NULL ? "" : arena_printf(arena, "%s %" PRId32, role_of(node), node->id);
    if (m->findings.stops > 0 && next->step != MIGRATE_START && next->step != MIGRATE_WAIT) {
        return "fix what is listed under \"Must be fixed first\", then run this again";
    }
    switch (next->step) {
    case MIGRATE_START:
        return arena_printf(arena, "wait for %s, or start it: it does not serve", who);
    case MIGRATE_WAIT:
        if (m->cluster.obstacle != NULL) {
            return arena_printf(arena, "wait: the next node may not stop: %s", m->cluster.obstacle);
        }
        return arena_printf(arena,
                            "wait: %" PRId64 " partitions lack replicas that are in sync, %" PRId64
                            " have no leader",
                            m->cluster.under_replicated, m->cluster.without_leader);
    case MIGRATE_MOVE:
        add_commands(m, node, commands);
        return arena_printf(arena, "move %s%s%s%s", who, node->address == NULL ? "" : " (",
                            node->address == NULL ? "" : node->address,
                            node->address == NULL ? "" : ")");
    case MIGRATE_ASK:
        return arena_printf(arena,
                            "query the controllers directly, as %s does not respond here: "
                            "craft migrate plan --bootstrap-controller HOST:PORT",
                            who);
    case MIGRATE_FINALIZE:
        if (!m->cluster.has_brokers) {
            return "ask the brokers: craft migrate plan --bootstrap-server HOST:PORT";
        }
        return arena_printf(arena,
                            "look at your clients for as long as you like; then "
                            "craft migrate finalize %s",
                            m->servers);
    case MIGRATE_DONE:
        client_restart_clock(m->cli);
        return features_has_condition(m->cli, WIRE_CONDITION_KEPT_BACK)
                   ? arena_printf(arena,
                                  "this cluster is craft's; for the guarantees of a new one, craft "
                                  "feature upgrade --latest %s",
                                  m->servers)
                   : "nothing; this cluster is craft's";
    }
    return "";
}

static bool is_safe(const struct mixed *m, const struct migrate_next *next)
{
    return next->step != MIGRATE_START && next->step != MIGRATE_WAIT && next->step != MIGRATE_ASK &&
           m->findings.stops == 0;
}

/* ---- for people ---- */

static const struct table_column columns[] = {{"ID", "id", TABLE_NUMBER},
                                              {"ROLE", "role", TABLE_TEXT},
                                              {"RUNS", "runs", TABLE_TEXT},
                                              {"STATE", "state", TABLE_TEXT},
                                              {"ADDRESS", "address", TABLE_TEXT}};

static void fill(const struct mixed *m, struct table *table)
{
    table_init(table, columns, ARRAY_LEN(columns));
    for (size_t i = 0; i < m->cluster.count; i++) {
        const struct migrate_node *node = &m->cluster.nodes[i];
        TABLE_ROW(table, node->id, role_of(node),
                  node->maker == MIGRATE_SOMEBODY ? NULL : makers[node->maker], state_of(node),
                  node->address);
    }
}

static void print_page(const struct mixed *m, const struct migrate_next *next, bool with_findings,
                       struct buf *out)
{
    struct table table;
    json_t *commands = json_array();
    buf_printf(out, "Cluster %.*s: %zu of %zu nodes run craft; metadata is in %s encoding\n\n",
               SLICE_ARG(m->cluster_id), migrate_mixed_count(&m->cluster, MIGRATE_CRAFT),
               m->cluster.count, m->cluster.is_craft_encoding ? "craft's" : "Apache Kafka's");
    fill(m, &table);
    table_print(&table, TABLE_FOR_PEOPLE, out);
    table_fini(&table);
    (void)migration_print(&m->findings, MIGRATE_STOP, "Must be fixed first", out);
    refused_print(&m->refused, out);
    if (with_findings) {
        (void)migration_print(&m->findings, MIGRATE_CHANGE,
                              "To be changed in a copy of the node's settings, before it is "
                              "started with craft",
                              out);
        (void)migration_print(&m->findings, MIGRATE_LOSS, "Will not be migrated", out);
        (void)migration_print(&m->findings, MIGRATE_NOTE, "Good to know", out);
        health_outlook_print(&m->outlook, out);
        health_exposure_print(&m->exposed, out);
    }
    buf_printf(out, "\nNext: %s\n", next_text(m, next, commands));
    for (size_t i = 0; i < json_array_size(commands); i++) {
        buf_printf(out, "    %s\n", json_string_value(json_array_get(commands, i)));
    }
    json_decref(commands);
}

/* ---- for programs ---- */

static void print_json(const struct mixed *m, const struct migrate_next *next, struct buf *out)
{
    struct table table;
    json_t *commands = json_array();
    fill(m, &table);
    const char *text = next_text(m, next, commands);
    table_print_json(
        json_pack("{s:o, s:s?, s:s, s:I, s:I, s:I, s:o, s:o, s:b, s:s, s:o, s:o, s:o, s:o, s:o}",
                  "cluster", table_json_text(m->cluster_id), "metadataVersion",
                  metadata_level_name(m->metadata_version), "encoding",
                  m->cluster.is_craft_encoding ? "craft" : "kafka", "partitions",
                  (json_int_t)m->partitions, "underReplicated",
                  (json_int_t)m->cluster.under_replicated, "withoutLeader",
                  (json_int_t)m->cluster.without_leader, "nodes", table_json(&table), "findings",
                  migration_findings_json(&m->findings), "isSafe", is_safe(m, next), "next", text,
                  "node", next->node == NULL ? json_null() : json_integer(next->node->id),
                  "commands", commands, "refusedClients", migration_report_json(&m->refused),
                  "atFinalize", migration_report_json(&m->outlook), "exposed",
                  migration_report_json(&m->exposed)),
        out);
    table_fini(&table);
}

/* ---- the commands ---- */

static void find_idle(struct mixed *m)
{
    if (m->idle.len > 0) {
        migrate_find(&m->findings, MIGRATE_NOTE, slice_str("settings"),
                     "without effect in craft: %.*s", SLICE_ARG(buf_slice(&m->idle)));
    }
}

static void check_ascii(struct mixed *m, const char *file)
{
    struct cli *cli = m->cli;
    struct settings_lines lines = {.arena = &cli->arena, .encoding = SETTINGS_ASCII};
    struct slice text;
    enum err e = cli_read_file(cli, file, &text);
    if (e != ERR_NONE) {
        migrate_find(&m->findings, MIGRATE_NOTE, slice_str(file), "not checked: %s",
                     store_cause(e));
    } else if (settings_lines_parse(&lines, text, file, &cli->why) != ERR_NONE) {
        migrate_find(&m->findings, MIGRATE_STOP, slice_str("settings"), "%.*s",
                     SLICE_ARG(buf_slice(&cli->why)));
        buf_reset(&cli->why);
    }
}

/* A node that has yet to move keeps Apache Kafka's file, or has a copy of it in the usual place. */
static void check_files(struct mixed *m)
{
    for (const char **file = cli_texts(m->cli, "broker"); *file != NULL; file++) {
        check_ascii(m, *file);
    }
    for (size_t i = 0; i < m->cluster.count; i++) {
        const struct migrate_node *node = &m->cluster.nodes[i];
        const char *copy =
            arena_printf(&m->cli->arena, REMOTE_CONFIG_DIR "/%s-%" PRId32 ".properties",
                         node->is_controller ? "controller" : "broker", node->id);
        if (node->maker != MIGRATE_CRAFT && store_fs_exists(store_fs_posix(), copy)) {
            check_ascii(m, copy);
        }
    }
}

static void look(struct cli *cli, bool is_plan)
{
    struct mixed m;
    struct buf out = {0};
    cli_require(cli, cli->format != TABLE_TSV,
                "--format tsv is not possible here, as the output is not a table; use json");
    mixed_ask(cli, is_plan ? migration_ignored(&(struct migration){.cli = cli}) : MIXED_IGNORE_ALL,
              &m);
    find_idle(&m);
    if (is_plan && !m.cluster.is_craft_encoding) {
        (void)units_check_stop(cli, machine_kafka_unit(cli), &m.findings);
        check_files(&m);
        mixed_foresee(&m);
    }
    if (!is_plan && !client_asks_controllers(cli)) {
        m.refused.arena = &cli->arena;
        health_find_refused_clients(observer_survey(observer_new(cli)), &m.refused);
    }
    struct migrate_next next = migrate_mixed_next(&m.cluster);
    if (cli->format == TABLE_JSON) {
        print_json(&m, &next, &out);
    } else {
        print_page(&m, &next, is_plan, &out);
    }
    cli_print(cli, &out);
    cli->has_failed = is_plan && !is_safe(&m, &next);
    mixed_end(&m);
}

void mixed_plan(struct cli *cli)
{
    look(cli, true);
}

void mixed_status(struct cli *cli)
{
    look(cli, false);
}
