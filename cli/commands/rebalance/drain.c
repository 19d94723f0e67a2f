/* craft broker drain: a broker gives all that it has to others. */
#include <stdio.h>

#include "cli/client/admin/log_dirs.h"
#include "cli/client/admin/throttle.h"
#include "cli/commands/rebalance/carry.h"
#include "cli/commands/rebalance/drained.h"
#include "cli/commands/rebalance/held.h"
#include "cli/commands/rebalance/space.h"
#include "base/search.h"

enum { PAUSE_MS = 200 };

/* ---- what can't move ---- */

/* Says so of each partition, before anything moves. */
static void check_partitions(struct cli *cli, const struct survey *survey)
{
    int32_t stuck = 0;
    for (int32_t i = 0; i < survey->plan.partition_count; i++) {
        const struct move_partition *part = &survey->plan.partitions[i];
        int32_t brokers;
        if (!move_plan_has_room(&survey->plan, part, &brokers)) {
            cli_complain(cli, "%.*s-%" PRId32 " has %" PRId32 " replicas, and %" PRId32 " %s left",
                         SLICE_ARG(part->topic), part->partition, part->replica_count, brokers,
                         brokers == 1 ? "broker is" : "brokers are");
            stuck++;
        }
    }
    if (stuck > 0) {
        cli_fail(cli, "%" PRId32 " partitions can't leave broker %" PRId32 "; nothing was moved",
                 stuck, survey->drained);
    }
}

/* A partition without a leader cannot be copied. It stays, and must not keep the others from
 * getting their redundancy back. Returns those partitions. */
static struct parts keep_leaderless(struct cli *cli, struct survey *survey)
{
    struct parts kept = {0};
    struct parts moving = {0};
    for (int32_t i = 0; i < survey->plan.partition_count; i++) {
        struct move_partition *part = &survey->plan.partitions[i];
        if (!part->is_fixed && survey->now[i]->leader_id < 0) {
            part->is_fixed = true;
            (void)parts_add(&kept, &cli->arena, part->topic, part->partition);
        } else if (parts_find(&survey->moving, part->topic, part->partition) != NULL) {
            (void)parts_add(&moving, &cli->arena, part->topic, part->partition);
        }
    }
    survey->moving = moving; /* those that are waited for */
    return kept;
}

static void report_leaderless(struct cli *cli, const struct parts *kept, int32_t id)
{
    for (int32_t i = 0; i < kept->count; i++) {
        cli_complain(cli,
                     "%.*s-%" PRId32 " has no leader to copy from, and stays on broker %" PRId32,
                     SLICE_ARG(kept->items[i].topic), kept->items[i].partition, id);
    }
}

/* ---- leaders ---- */

/* The same replicas in another order: those that stay and are in sync, as the plan has them, then
 * the others. */
static void put_last(struct cli *cli, const struct wire_metadata_response_topics_partitions *now,
                     const struct move_partition *from, struct part *part)
{
    int32_t *replicas = ARENA_ARRAY(&cli->arena, (size_t)now->replica_nodes_count + 1, int32_t);
    for (int32_t i = 0; i < from->target_count; i++) {
        if (ids_contain(now->isr_nodes, now->isr_nodes_count, from->target[i])) {
            replicas[part->replica_count++] = from->target[i];
        }
    }
    for (int32_t i = 0; i < now->replica_nodes_count; i++) {
        if (!ids_contain(replicas, part->replica_count, now->replica_nodes[i])) {
            replicas[part->replica_count++] = now->replica_nodes[i];
        }
    }
    part->replicas = replicas;
}

/* Nothing is copied for that, so it is done at once. */
static void move_leaders(struct cli *cli, const struct survey *survey)
{
    struct parts led = {0};
    struct parts moving = survey->moving;
    for (int32_t i = 0; i < survey->plan.partition_count; i++) {
        const struct move_partition *part = &survey->plan.partitions[i];
        const struct wire_metadata_response_topics_partitions *now = survey->now[i];
        if (!part->is_fixed && now->leader_id == survey->drained && now->isr_nodes_count > 1 &&
            parts_find(&moving, part->topic, part->partition) == NULL) {
            put_last(cli, now, part, parts_add(&led, &cli->arena, part->topic, part->partition));
        }
    }
    if (led.count > 0) {
        reassignments_alter(cli, &led, REASSIGNMENTS_KEEP_SIZE_IF_ABLE);
        carry_elect(cli, &led);
    }
}

/* ---- no new replicas ---- */

/* Where that cannot be had the drain goes on: --wait moves what arrives meanwhile, too. */
static bool close_broker(struct cli *cli, int32_t id)
{
    enum err e = drained_ask(cli) == NULL ? ERR_UNSUPPORTED_VERSION : drained_set(cli, id, true);
    if (e != ERR_NONE) {
        cli_say(cli,
                "broker %" PRId32
                " can still get new partitions: craft.drained.brokers cannot be set: %s",
                id, err_name(e));
    }
    return e == ERR_NONE;
}

static void undo(struct cli *cli, int32_t id)
{
    if (drained_ask(cli) == NULL) {
        cli_fail(cli, "the active controller keeps no list of drained brokers: it is Apache Kafka");
    }
    ask_need(cli, "craft.drained.brokers", drained_set(cli, id, false));
    printf("broker %" PRId32 " gets new partitions again\n", id);
}

/* ---- the command ---- */

/* Returns the partitions that stay. */
static struct parts survey_broker(struct cli *cli, int32_t id, struct survey *out)
{
    client_restart_clock(cli);
    survey_take(cli, &(struct survey_choice){.drained = id}, out);
    check_partitions(cli, out);
    struct parts kept = keep_leaderless(cli, out);
    survey_plan(cli, out);
    space_refuse_overfill(cli, out);
    return kept;
}

/* DescribeCluster omits a broker without an endpoint, which a migration registers if it finds the
 * id only in assignments. */
static bool is_registered(struct cli *cli, int32_t id)
{
    if (drained_find(drained_ask(cli), id) != NULL) {
        return true;
    }
    const struct wire_describe_cluster_response *response;
    enum err e = ask_nodes(cli, CLIENT_ANY, ASK_BROKERS_AND_FENCED, &response);
    for (int32_t i = 0; e == ERR_NONE && i < response->brokers_count; i++) {
        if (response->brokers[i].broker_id == id) {
            return true;
        }
    }
    return e != ERR_NONE; /* Kafka before 4.0 does not tell */
}

/* A moment passes until a broker has heard that a replica is no longer its own. */
static void wait_until_empty(struct cli *cli, int32_t id)
{
    int32_t left = 1;
    client_restart_clock(cli);
    cluster_ask_brokers(cli);
    while (client_has_node(cli, id) && left > 0) {
        struct log_dirs dirs = {0};
        enum err e = log_dirs_describe(cli, id, &dirs);
        if (e != ERR_NONE) {
            ask_fail(cli, NULL, e);
        }
        left = 0;
        for (int32_t i = 0; i < dirs.count; i++) {
            left += dirs.items[i].partition_count;
        }
        if (left > 0 && client_left_ms(cli) <= PAUSE_MS) {
            cli_fail(cli, "broker %" PRId32 " still has %" PRId32 " logs", id, left);
        }
        if (left > 0) {
            client_pause(cli, PAUSE_MS);
        }
    }
}

static void begin(struct cli *cli, struct parts *moves, const struct survey *survey)
{
    int32_t leaving = 0; /* the others were moving already */
    for (int32_t i = 0; i < survey->plan.partition_count; i++) {
        const struct move_partition *part = &survey->plan.partitions[i];
        const struct wire_metadata_response_topics_partitions *now = survey->now[i];
        leaving += ids_contain(now->replica_nodes, now->replica_nodes_count, survey->drained) &&
                   !ids_contain(part->target, part->target_count, survey->drained);
    }
    reassignments_alter(cli, moves, REASSIGNMENTS_KEEP_SIZE_IF_ABLE);
    carry_complain(cli, moves, ERR_NONE);
    printf("%" PRId32 " partitions leave broker %" PRId32 "; the same with --wait says when it is "
           "empty\n",
           leaving, survey->drained);
    if (moves->count > leaving) {
        cli_say(cli, "%" PRId32 " more partitions were already moving", moves->count - leaving);
    }
}

/* Returns the partitions without a leader that stay. */
static struct parts move_all(struct cli *cli, struct survey *survey, struct parts kept)
{
    struct parts moves = survey_moves(cli, survey);
    int64_t held_since_ms = -1;
    /* New topics may come to the broker meanwhile. */
    while ((moves.count > 0 || survey->held.count > 0) && !cli->has_failed) {
        int32_t held =
            moves.count == 0
                ? survey->held.count
                : carry_out(cli, &moves, carry_options_of(cli, REASSIGNMENTS_KEEP_SIZE_IF_ABLE));
        if (held > 0 && held_since_ms < 0) {
            held_since_ms = client_now_ms(cli);
            cli_say(cli, "waiting for %" PRId32 " partitions on hold; see `craft archive status`",
                    held);
        }
        if (held > 0) {
            held_pause(cli, held_since_ms);
        }
        kept = survey_broker(cli, survey->drained, survey);
        moves = survey_moves(cli, survey);
    }
    return kept;
}

static void check(struct cli *cli)
{
    cli_require(cli, cli_has(cli, "wait") || !(cli_has(cli, "throttle") || cli_has(cli, "batch")),
                "--throttle and --batch need --wait: the command starts each batch, and "
                "removes the throttle at the end");
    cli_require(cli, !cli_has(cli, "undo") || !cli_has(cli, "wait"),
                "--undo moves nothing, so there is nothing for --wait");
    (void)cli_id(cli, "broker", cli->args.words[0]);
}

static void drain(struct cli *cli)
{
    int32_t id = cli_id(cli, "broker", cli->args.words[0]);
    bool has_registration = is_registered(cli, id);
    cluster_ask(cli, NULL, 0);
    if (!has_registration && !drained_has_replicas(cli, id)) {
        cli_fail(cli, "there is no broker %" PRId32 ": it is not registered, and has no replicas",
                 id);
    }
    if (cli_has(cli, "undo")) {
        undo(cli, id);
        return;
    }
    struct survey survey;
    struct parts kept = survey_broker(cli, id, &survey);
    /* An unregistered id gets no new replicas, and nothing would take it off the list again. */
    if (has_registration && close_broker(cli, id)) {
        kept = survey_broker(cli, id, &survey); /* with what was created until now */
    }
    struct parts moves = survey_moves(cli, &survey);
    space_explain(cli, &survey);
    move_leaders(cli, &survey);
    if (!cli_has(cli, "wait") && (moves.count > 0 || survey.held.count > 0)) {
        if (moves.count > 0) {
            begin(cli, &moves, &survey);
        }
        if (survey.held.count > 0) {
            cli_complain(cli,
                         "%" PRId32 " partitions on hold stay on broker %" PRId32
                         "; see `craft archive status`",
                         survey.held.count, id);
        }
        report_leaderless(cli, &kept, id);
        return;
    }
    carry_mind_signals(cli);
    throttle_release(cli, SLICE_NULL); /* of an interrupted run */
    kept = move_all(cli, &survey, kept);
    report_leaderless(cli, &kept, id);
    if (!cli->has_failed) {
        wait_until_empty(cli, id);
        printf("broker %" PRId32 " holds nothing: it can be shut down for good\n", id);
    }
}

static const struct args_option options[] = {
    ARGS_FLAG("wait", "wait until the broker has no replicas"),
    ARGS_FLAG("undo", "let the broker get new partitions again; moves nothing"),
    CARRY_OPTIONS,
    {0}};

const struct cli_verb cli_broker_drain = {
    .name = "broker drain",
    .words = "ID",
    .uses = CLI_DESTROYS,
    .about = "Moves leadership and then all replicas off a broker",
    .more =
        "Nothing moves if a partition has no other broker to go to, or if a disk would get 97 % "
        "full.\n"
        "The broker may be down. It gets no new partitions from now on. When it is empty, "
        "stop it and\n"
        "run `craft broker unregister`, or undo the drain with --undo or `craft rebalance "
        "apply`.\n\n"
        "Partitions without a leader stay and are listed; the exit code is then 1.\n"
        "So do those on hold in the archive, if the broker runs; --wait waits for the hold to end.",
    .examples = "craft broker drain 3 --wait --throttle 50000000 {B}",
    .options = options,
    .check = check,
    .ask = drain,
};
