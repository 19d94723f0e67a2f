/* The commands that concern the whole cluster: status, take-over, finalize and abandon. */
#include "cli/commands/migrate/rolling/rolling.h"

#include <stdio.h>

#include "base/system.h"
#include "cli/commands/migrate/access.h"
#include "migrate/rolling/claim.h"
#include "migrate/rolling/progress.h"
#include "migrate/rolling/registration.h"

enum { ORDER_MS = 10000 }; /* for an election of the quorum */

bool rolling_has_begun(const struct migration *m)
{
    return m->zookeeper != NULL && m->image != NULL &&
           migrate_tree_at(&m->tree, MIGRATE_CLAIM_PATH) != NULL;
}

struct migration *rolling_open(struct cli *cli, bool goes_back)
{
    struct migration *m = ARENA_NEW(&cli->arena, struct migration);
    migration_join(cli, m);
    migration_read_brokers(m);
    migration_connect(m);
    migration_read(m);
    if (!rolling_has_begun(m) && !(goes_back && slice_is_null(m->guard.attempt))) {
        cli_fail(cli, "no controllers follow this ZooKeeper. Start them with the settings of "
                      "`craft migrate plan --rolling --write`");
    }
    return m;
}

static const struct wire_migrate_response *order(struct migration *m,
                                                 enum daemon_migrate_action action)
{
    struct cli *cli = m->cli;
    const struct wire_migrate_response *response;
    int64_t until_ms = system_now_ms() + ORDER_MS;
    cli_require(cli, remote_config_file(m) != NULL,
                "give --broker, or --config with the settings of a node of craft");
    struct remote *remote = ARENA_NEW(&cli->arena, struct remote);
    remote_open(m, remote_config_file(m), remote);
    for (enum err e; (e = remote_order(remote, action, -1, &response)) != ERR_NONE;
         machine_pause()) {
        if (e == ERR_INVALID_REQUEST || system_now_ms() > until_ms) {
            cli_fail_why(cli);
        }
    }
    return response;
}

/* ---- status ---- */

static const char *next_step(const struct wire_migrate_response *p, struct arena *arena)
{
    bool has_kafka_controller = p->kafka_controller_id >= 0;
    if (p->stage == METADATA_STAGE_FINALIZED) {
        return "nothing; ZooKeeper is not needed any more";
    }
    if (p->stage == METADATA_STAGE_HANDING_BACK || p->stage == METADATA_STAGE_HANDED_BACK) {
        return "no leader can be elected now. Let `craft migrate revert` finish, or run craft "
               "migrate take-over";
    }
    if (p->problems_count > 0) {
        return "fix the problems above";
    }
    if (p->stage != METADATA_STAGE_TAKEN_OVER && !has_kafka_controller) {
        return "no leader can be elected now. If that lasts, start a broker of Apache Kafka, or "
               "run craft migrate take-over";
    }
    if (p->next_broker_id < 0) {
        return "watch your clients for as long as you like; then craft migrate finalize";
    }
    const char *obstacle = migrate_progress_obstacle(p, p->next_broker_id, arena);
    return arena_printf(
        arena, "craft migrate replace on broker %" PRId32 ", %s%s", p->next_broker_id,
        obstacle == NULL ? "which is safe now" : "but not yet: ", obstacle == NULL ? "" : obstacle);
}

void rolling_status(struct migration *m)
{
    const struct wire_migrate_response *p = order(m, DAEMON_MIGRATE_PROGRESS);
    const char *stage = metadata_stage_name((enum metadata_stage)p->stage);
    struct buf out = {0};
    buf_printf(&out, "Rolling migration: %s\nCluster %.*s, ZooKeeper %s\n\n",
               stage == NULL ? "unknown to these controllers" : stage,
               SLICE_ARG(metadata_image_cluster_id(m->image)), m->connect);
    buf_put_str(&out, "BROKER  RUNS          STATE       REPLICAS  OUT OF SYNC\n");
    for (int32_t i = 0; i < p->brokers_count; i++) {
        const struct wire_migrate_response_brokers *b = &p->brokers[i];
        const char *state = !b->is_up                                ? "down"
                            : b->broker_id == p->kafka_controller_id ? "controller"
                                                                     : "up";
        buf_printf(&out, "%-6" PRId32 "  %-12s  %-10s  %8" PRId32 "  %11" PRId32 "\n", b->broker_id,
                   b->is_kafka ? "Apache Kafka" : "craft", state, b->replicas, b->out_of_sync);
    }
    for (int32_t i = 0; i < p->problems_count; i++) {
        buf_printf(&out, "%s  %.*s\n", i == 0 ? "\nProblems\n" : "", SLICE_ARG(p->problems[i]));
    }
    buf_printf(&out, "\nNext: %s\n", next_step(p, &m->cli->arena));
    cli_print(m->cli, &out);
}

/* ---- orders ---- */

void rolling_finalize(struct migration *m)
{
    (void)order(m, DAEMON_MIGRATE_FINALIZE);
    puts("There is no way back any more. Next:\n"
         "  raise the features that were kept back: craft feature upgrade --latest\n"
         "  remove craft.migration.* and zookeeper.* from all settings, and switch ZooKeeper off");
}

static void run_take_over(struct cli *cli)
{
    struct migration *m = rolling_open(cli, false);
    (void)order(m, DAEMON_MIGRATE_TAKE_OVER);
    puts("The quorum takes over. `craft migrate status` shows the result.");
    migration_end(m);
}

static void run_abandon(struct cli *cli)
{
    struct migration *m = rolling_open(cli, false);
    const struct migrate_znode *claim = migrate_tree_at(&m->tree, MIGRATE_CLAIM_PATH);
    const struct migrate_znode *first = migrate_first(migrate_tree_at(&m->tree, "/brokers/ids"));
    if (!slice_is_null(m->guard.attempt) || migrate_tree_at(&m->tree, "/controller") == NULL) {
        cli_fail(cli, "Apache Kafka's controller is not in charge: run `craft migrate revert` on "
                      "each broker first");
    }
    for (const struct migrate_znode *z = first; z != NULL; z = z->next) {
        if (!uuid_is_zero(migrate_registration_process(z->data))) {
            cli_fail(cli, "broker %.*s runs craft: run `craft migrate revert` there first",
                     SLICE_ARG(z->name));
        }
    }
    if (migrate_zookeeper_write(m->zookeeper,
                                &(struct migrate_change){MIGRATE_REMOVE, claim->path, SLICE_NULL},
                                1, &cli->why) != ERR_NONE) {
        cli_fail_why(cli);
    }
    puts("The migration is abandoned. Stop the controllers, and empty their directories.");
    migration_end(m);
}

static const struct args_option options[] = {
    MIGRATION_SOURCE_OPTIONS, REMOTE_CONFIG_OPTION, MIGRATION_TIMEOUT_OPTION, {0}};

const struct cli_verb cli_migrate_take_over = {
    .name = "migrate take-over",
    .about =
        "Gives a half-migrated cluster to craft's controllers, when all Kafka brokers are down",
    .more = "They take over by themselves when the last broker of Apache Kafka stops. This is for\n"
            "several that are lost, and for giving up a `revert`. It is refused while one runs.",
    .examples = "craft migrate take-over --broker /etc/kafka/server.properties",
    .options = options,
    .run = run_take_over,
};

const struct cli_verb cli_migrate_abandon = {
    .name = "migrate abandon",
    .about = "Ends a rolling migration after all brokers have gone back to Apache Kafka",
    .more = "It removes the znode " MIGRATE_CLAIM_PATH ", so that another migration can begin.",
    .examples = "craft migrate abandon --broker /etc/kafka/server.properties",
    .options = options,
    .run = run_abandon,
};
