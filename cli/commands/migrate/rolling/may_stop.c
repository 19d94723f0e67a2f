/* Whether a broker may be restarted now, and the command craft migrate may-stop.
 *
 * Brokers on ZooKeeper cannot describe the quorum, so the controllers are surveyed separately. */
#include <poll.h>
#include <stdio.h>

#include "base/grow.h"
#include "base/system.h"
#include "cli/client/admin/health.h"
#include "cli/commands/migrate/rolling/rolling.h"
#include "cli/commands/migrate/running.h"
#include "cli/commands/migrate/survey.h"
#include "migrate/rolling/progress.h"

static struct health_stop not_now(const char *reason)
{
    return (struct health_stop){.verdict = HEALTH_STOP_NOT_NOW, .reason = reason};
}

static struct health_stop not_known(struct cli *cli)
{
    return not_now(arena_str(&cli->arena, buf_slice(&cli->why)));
}

static struct observer *observe_brokers(struct cli *cli, struct migrate_tree *tree,
                                        const char *listener, const struct net_security *security)
{
    struct metadata_address *servers = NULL;
    struct metadata_address address;
    size_t count = 0;
    const struct migrate_znode *z = migrate_first(migrate_tree_at(tree, "/brokers/ids"));
    for (; z != NULL; z = z->next) {
        if (migrate_registered_address(z, listener, &tree->arena, &address)) {
            servers = GROW(&tree->arena, servers, count);
            servers[count++] = address;
        }
    }
    return observer_new_at(cli, &(struct observer_target){servers, count, security, false});
}

/* The broker's in-sync replicas that the controller knows, and that ACLs hide from the survey. */
static int64_t count_hidden(const struct health_facts *facts,
                            const struct wire_migrate_response_brokers *own)
{
    int64_t count = own == NULL ? 0 : own->replicas - own->out_of_sync;
    for (size_t i = 0; i < facts->partition_count && count > 0; i++) {
        count -= metadata_ids_contain(facts->partitions[i].replicas, own->broker_id);
    }
    return count;
}

static struct health_stop judge(struct cli *cli, struct observer *of_brokers,
                                const struct wire_migrate_response *progress, int32_t id)
{
    struct observer_target voters = {.security = client_security(cli), .of_controllers = true};
    voters.count = client_servers(cli, &voters.servers);
    struct observer *of_quorum = observer_new_at(cli, &voters);
    client_pause(cli, 0); /* the loop's clock is old */
    struct health_quorum quorum = observer_survey(of_quorum)->quorum;
    struct health_facts facts = *observer_survey(of_brokers);
    facts.quorum = quorum;
    facts.expected_partitions =
        (int64_t)facts.partition_count + count_hidden(&facts, migrate_progress_of(progress, id));
    struct health_stop stop = health_may_stop(&facts, id, &cli->arena);
    stop.reason = slice_is_null(facts.cluster_id) && facts.bootstrap_count > 0
                      ? arena_str(&cli->arena, slice_str(facts.bootstrap[0].failure))
                      : observer_explain(cli, stop);
    const struct wire_migrate_response_brokers *own = migrate_progress_of(progress, id);
    const char *held =
        own != NULL && !own->is_kafka ? migration_held_records(&facts, &cli->arena) : NULL;
    observer_close(of_quorum);
    return held != NULL ? not_now(held) : stop;
}

/* It connects as one broker does to another. */
static struct health_stop survey(struct remote *remote,
                                 const struct wire_migrate_response *progress, int32_t id)
{
    struct migration *m = remote->m;
    struct cli *cli = m->cli;
    struct migrate_tree tree = {.znodes = {0}};
    struct remote_security security;
    struct health_stop stop;
    if (running_security_here(remote, &security, &cli->why) == ERR_NONE &&
        migrate_zookeeper_glance(m->zookeeper, &tree, &cli->why) == ERR_NONE) {
        struct observer *of_brokers = observe_brokers(cli, &tree, security.listener, security.net);
        stop = judge(cli, of_brokers, progress, id);
        observer_close(of_brokers);
    } else {
        stop = not_known(cli);
    }
    remote_security_fini(&security);
    migrate_tree_fini(&tree);
    return stop;
}

struct health_stop rolling_may_stop(struct remote *remote,
                                    const struct wire_migrate_response *progress, int32_t id)
{
    const struct wire_migrate_response_brokers *own = migrate_progress_of(progress, id);
    const char *obstacle = migrate_progress_obstacle(progress, id, &remote->m->cli->arena);
    if (obstacle != NULL) {
        return not_now(obstacle);
    }
    if (remote->m->image == NULL) {
        return not_now("ZooKeeper cannot be read");
    }
    /* Such as Apache Kafka behind the guard, which must stop in any case. */
    if (own != NULL && !own->is_up) {
        return (struct health_stop){.verdict = HEALTH_STOP_SAFE};
    }
    return survey(remote, progress, id);
}

static struct health_stop order_and_judge(struct remote *remote, enum daemon_migrate_action action,
                                          int32_t id)
{
    struct cli *cli = remote->m->cli;
    const struct wire_migrate_response *progress;
    enum err e = remote_order(remote, action, id, &progress);
    if (rolling_is_denied(e) ||
        (e == ERR_INVALID_REQUEST && progress->stage < METADATA_STAGE_FOLLOWING)) {
        cli_fail_why(cli);
    }
    return e == ERR_NONE ? rolling_may_stop(remote, progress, id) : not_known(cli);
}

/* Only the second verdict counts, as another broker may have stopped before the reservation. The
 * first keeps a broker that must wait from blocking one that need not. */
struct health_stop rolling_reserve(struct remote *remote, int32_t id)
{
    struct health_stop stop = order_and_judge(remote, DAEMON_MIGRATE_SYNC, id);
    return stop.verdict == HEALTH_STOP_NOT_NOW
               ? stop
               : order_and_judge(remote, DAEMON_MIGRATE_RESERVE, id);
}

static void run(struct cli *cli)
{
    int32_t id = cli_id(cli, "broker", cli->args.words[0]);
    int64_t until_ms = system_now_ms() + 1000 * cli_number(cli, "wait", 0);
    struct migration *m = rolling_open(cli, false);
    struct remote *remote = rolling_remote(m);
    struct health_stop stop;
    for (const char *said = ""; (stop = rolling_reserve(remote, id)).verdict == HEALTH_STOP_NOT_NOW;
         said = stop.reason) {
        if (system_now_ms() >= until_ms) {
            cli_fail(cli, "broker %" PRId32 " may not stop: %s", id, stop.reason);
        }
        if (strcmp(said, stop.reason) != 0) {
            cli_say(cli, "waiting: %s", stop.reason);
        }
        (void)poll(NULL, 0, ROLLING_POLL_MS);
    }
    remote_prepare_voters(remote);
    printf("broker %" PRId32 " may stop%s%s\n", id, stop.reason == NULL ? "" : ", although ",
           stop.reason == NULL ? "" : stop.reason);
    migration_end(m);
}

static const struct args_option options[] = {
    ARGS_NUMBER("wait", "SECONDS", 0, 1000000, "wait this long until it may; default: 0"),
    CONTAINER_OPTION,
    MIGRATION_SOURCE_OPTIONS,
    REMOTE_CONFIG_OPTION,
    MIGRATION_TIMEOUT_OPTION,
    {0}};

const struct cli_verb cli_migrate_may_stop = {
    .name = "migrate may-stop",
    .words = "ID",
    .about = "Checks that a broker can change between Apache Kafka and craft; exit code 1 if not",
    .more =
        "It is the wait of `replace` and `revert`, for a broker that you restart yourself. Other\n"
        "brokers then wait until this one is back in sync, for at most two minutes.",
    .examples = "craft migrate may-stop 2 --container --wait 600",
    .options = options,
    .check = rolling_complete_options,
    .run = run,
};
