/* The commands that change the stage of the whole cluster: finalize, take-over and abandon. */
#include <stdio.h>

#include "cli/commands/migrate/give_back.h"
#include "cli/commands/migrate/moved.h"
#include "cli/commands/migrate/rolling/rolling.h"
#include "migrate/rolling/claim.h"
#include "migrate/rolling/registration.h"

static void need_nothing_left_in_zookeeper(struct remote *remote,
                                           const struct wire_migrate_response *progress)
{
    struct cli *cli = remote->m->cli;
    struct local_controller quorum;
    if (remote->m->image != NULL && progress->problems_count > 0) { /* they may just be fixed */
        const struct wire_migrate_response *fresh;
        progress =
            remote_order(remote, DAEMON_MIGRATE_SYNC, -1, &fresh) == ERR_NONE ? fresh : progress;
    }
    if (remote->m->image == NULL || progress->problems_count > 0) {
        struct slice problem = remote->m->image == NULL ? slice_str("ZooKeeper cannot be read")
                                                        : progress->problems[0];
        cli_fail(cli,
                 "nothing was changed: %.*s. If craft has what you want, say "
                 "--discard-zookeeper-changes",
                 SLICE_ARG(problem));
    }
    cli_must(cli, remote_fetch(remote, &quorum));
    give_back_need_no_drift(remote->m, quorum.image);
    metadata_image_unref(quorum.image);
}

void rolling_finalize(struct remote *remote)
{
    struct migration *m = remote->m;
    const struct wire_migrate_response *p = rolling_need(remote, DAEMON_MIGRATE_PROGRESS);
    if (p->stage == METADATA_STAGE_FINALIZED) {
        cli_say(m->cli, "this migration is finalized already");
        return;
    }
    bool is_ready = p->stage == METADATA_STAGE_TAKEN_OVER && p->next_broker_id < 0;
    if (is_ready && !cli_has(m->cli, "discard-zookeeper-changes")) {
        need_nothing_left_in_zookeeper(remote, p);
    }
    if (cli_has(m->cli, "dry-run")) {
        if (!is_ready) {
            cli_fail(m->cli, "it cannot be finalized yet: see `craft migrate status`");
        }
        return;
    }
    /* A repetition after a lost response is refused. */
    if (rolling_order(remote, DAEMON_MIGRATE_FINALIZE, &p) != ERR_NONE &&
        p->stage != METADATA_STAGE_FINALIZED) {
        cli_fail_why(m->cli);
    }
}

static void run_take_over(struct cli *cli)
{
    struct migration *m = rolling_open(cli, false);
    struct remote *remote = rolling_remote(m);
    const struct wire_migrate_response *p = rolling_need(remote, DAEMON_MIGRATE_TAKE_OVER);
    if (p->stage != METADATA_STAGE_TAKEN_OVER &&
        (rolling_order(remote, DAEMON_MIGRATE_SYNC, &p) != ERR_NONE ||
         p->stage != METADATA_STAGE_TAKEN_OVER)) {
        cli_fail(cli, "the takeover is ordered, but not complete: see `craft migrate status`");
    }
    puts("The quorum has taken over.");
    migration_end(m);
}

/* A broker that is down may have been replaced, and could then only go back. */
static void need_kafka_everywhere(struct migration *m)
{
    struct cli *cli = m->cli;
    const struct migrate_znode *ids = migrate_tree_at(&m->tree, "/brokers/ids");
    struct moved all;
    if (migrate_has_taken_over(&m->tree, &cli->arena) ||
        migrate_tree_at(&m->tree, "/controller") == NULL) {
        cli_fail(cli, "Apache Kafka's controller is not in charge: run `craft migrate revert` on "
                      "each broker first");
    }
    for (const struct migrate_znode *z = migrate_first(ids); z != NULL; z = z->next) {
        if (!uuid_is_zero(migrate_registration_process(z->data))) {
            cli_fail(cli, "broker %.*s runs craft: run `craft migrate revert` there first",
                     SLICE_ARG(z->name));
        }
    }
    moved_take(m, m->image, &all);
    for (size_t i = 0; i < all.count; i++) {
        int32_t id = all.brokers[i].id;
        if (migrate_tree_broker(&m->tree, id) == NULL) {
            cli_say(cli,
                    "broker %" PRId32
                    " is down. If it was replaced, run `craft migrate revert` there",
                    id);
        }
    }
}

static void run_abandon(struct cli *cli)
{
    struct migration *m = rolling_open(cli, true);
    const struct migrate_change removal = {MIGRATE_REMOVE, slice_str(MIGRATE_CLAIM_PATH),
                                           SLICE_NULL};
    remote_check_zookeeper(m);
    if (migration_rolling_has_begun(m)) {
        need_kafka_everywhere(m);
        cli_must(cli, migrate_zookeeper_write(m->zookeeper, &removal, 1, &cli->why));
    }
    puts("No controllers follow this ZooKeeper any more. Stop them, and empty their directories.");
    migration_end(m);
}

static const struct args_option options[] = {MIGRATION_SOURCE_OPTIONS,
                                             REMOTE_CONFIG_OPTION,
                                             CONTAINER_OPTION,
                                             MIGRATION_TIMEOUT_OPTION,
                                             {0}};

const struct cli_verb cli_migrate_take_over = {
    .name = "migrate take-over",
    .about =
        "Gives a half-migrated cluster to craft's controllers, when all Kafka brokers are down",
    .more = "They take over by themselves when the last broker of Apache Kafka is replaced. This "
            "is for\n"
            "brokers that are lost, and for giving up a `revert`. It is refused while one runs.",
    .examples = "craft migrate take-over --broker /etc/kafka/server.properties",
    .options = options,
    .check = rolling_complete_options,
    .run = run_take_over,
};

const struct cli_verb cli_migrate_abandon = {
    .name = "migrate abandon",
    .about = "Ends a rolling migration after all brokers have gone back to Apache Kafka",
    .more = "It removes the znode " MIGRATE_CLAIM_PATH ", so that another migration can begin.",
    .examples = "craft migrate abandon --broker /etc/kafka/server.properties",
    .options = options,
    .check = rolling_complete_options,
    .run = run_abandon,
};
