/* craft rebalance apply, cancel: a plan is carried out, or given up. */
#include <stdio.h>

#include "cli/client/admin/throttle.h"
#include "cli/formats/partition_file.h"
#include "cli/commands/rebalance/carry.h"
#include "cli/commands/rebalance/drained.h"
#include "cli/commands/rebalance/plan.h"

/* ---- apply ---- */

static void check(struct cli *cli)
{
    struct parts *file = cli->state = ARENA_NEW(&cli->arena, struct parts);
    if (cli->args.word_count == 0) {
        return;
    }
    const char *path = cli->args.words[0];
    cli_require(cli, !cli_has(cli, "topic") && !cli_has(cli, "brokers"),
                "%s says what moves: --topic and --brokers are for a new plan", path);
    *file = partition_file_need(cli, path, PARTITION_FILE_REPLICAS);
    const struct part *twice = parts_twice(file);
    cli_require(cli, twice == NULL, "%s: %s is listed twice", path,
                twice == NULL ? "" : part_name(twice, &cli->arena));
    parts_sort(file);
}

static void apply(struct cli *cli)
{
    struct parts *moves = cli->state;
    carry_mind_signals(cli);
    bool has_file = cli->args.word_count > 0;
    if (!has_file) {
        struct survey survey;
        plan_take(cli, &survey);
        *moves = survey_moves(cli, &survey);
    }
    throttle_release(cli, SLICE_NULL); /* of an interrupted run */
    drained_undo_for(cli, moves);
    int32_t skipped = carry_out(cli, moves,
                                carry_options_of(cli, has_file ? REASSIGNMENTS_MAY_RESIZE
                                                               : REASSIGNMENTS_KEEP_SIZE_IF_ABLE));
    if (skipped > 0) {
        cli_complain(cli,
                     "%" PRId32 " partitions on hold were not moved; see `craft archive status`",
                     skipped);
    }
    if (!cli->has_failed) {
        printf(moves->count == 0 ? "all is even: nothing moved\n" : "%" PRId32 " partitions done\n",
               moves->count);
    }
}

static const struct args_option apply_options[] = {PLAN_OPTIONS, CARRY_OPTIONS, {0}};

const struct cli_verb cli_rebalance_apply = {
    .name = "rebalance apply",
    .words = "[FILE]",
    .about = "Balances the brokers: runs a plan and waits for it",
    .more = "It runs a new plan, or a FILE from `craft rebalance plan --format json` or\n"
            "kafka-reassign-partitions. If it is interrupted, run it again to continue.",
    .examples = "craft rebalance apply --throttle 50000000 {B}\n"
                "craft rebalance apply plan.json --batch 5 {B}",
    .options = apply_options,
    .check = check,
    .ask = apply,
};

/* ---- cancel ---- */

static void cancel(struct cli *cli)
{
    const struct wire_list_partition_reassignments_response *response = reassignments_need(cli);
    struct parts moves = reassignments_parts(response, &cli->arena);
    if (moves.count > 0) {
        reassignments_alter(cli, &moves, REASSIGNMENTS_MAY_RESIZE);
    }
    int32_t cancelled = 0;
    for (int32_t i = 0; i < moves.count; i++) {
        cancelled += moves.items[i].error == ERR_NONE;
    }
    carry_complain(cli, &moves, ERR_NO_REASSIGNMENT_IN_PROGRESS); /* it has ended meanwhile */
    if (throttle_is_foreign(cli, &moves)) {
        cli_say(cli, "throttles that are not in craft.throttle.undo stay");
    }
    throttle_release(cli, SLICE_NULL);
    drained_undo_cancelled(cli, response, &moves);
    printf("%" PRId32 " moves are given up, throttles are taken away\n", cancelled);
}

const struct cli_verb cli_rebalance_cancel = {
    .name = "rebalance cancel",
    .about = "Cancels all running reassignments and removes their throttles",
    .more = "Completed reassignments are not undone.",
    .examples = "craft rebalance cancel {B}",
    .ask = cancel,
};
