/* kafka-reassign-partitions: moves between the directories of a broker (KIP-113). */
#include <stdio.h>
#include <stdlib.h>

#include "cli/kafka/reassign/tool.h"

enum { TIMEOUT_MS = 10000, PAUSE_MS = 100 };

/* ---- begun ---- */

static noreturn void time_out(struct cli *cli, const struct log_dir_move *moves, const bool *begun,
                              int32_t count)
{
    int32_t pending = 0;
    for (int32_t i = 0; i < count; i++) {
        pending += !begun[i];
    }
    printf("Timed out before log directory move%s could be started for: ", pending == 1 ? "" : "s");
    const char *comma = "";
    for (int32_t i = 0; i < count; i++) {
        if (!begun[i]) {
            printf("%s%.*s-%" PRId32 "-%" PRId32, comma, SLICE_ARG(moves[i].topic),
                   moves[i].partition, moves[i].broker);
            comma = ",";
        }
    }
    puts("");
    cli_end(cli, CLI_FAILED);
}

void reassign_move_dirs(struct cli *cli, const struct log_dir_move *moves, int32_t count)
{
    bool *begun = ARENA_ARRAY(&cli->arena, (size_t)count + 1, bool);
    int64_t until_ms =
        client_now_ms(cli) + min_i64(tool_long(cli, "timeout", TIMEOUT_MS), INT32_MAX);
    for (int32_t left = count; left > 0;) {
        for (int32_t i = 0; i < count; i++) {
            enum err e = begun[i] ? ERR_REPLICA_NOT_AVAILABLE : log_dirs_move(cli, &moves[i]);
            if (e == ERR_NONE) {
                printf("Successfully started moving log directory to %.*s for replica "
                       "%.*s-%" PRId32 " with broker %" PRId32 " \n",
                       SLICE_ARG(moves[i].path), SLICE_ARG(moves[i].topic), moves[i].partition,
                       moves[i].broker);
                begun[i] = true;
                left--;
            } else if (e != ERR_REPLICA_NOT_AVAILABLE && e != ERR_UNKNOWN_TOPIC_OR_PARTITION) {
                tool_fail(cli, "Failed to alter dir for %.*s-%" PRId32 "-%" PRId32,
                          SLICE_ARG(moves[i].topic), moves[i].partition, moves[i].broker);
            }
        }
        if (left > 0 && client_now_ms(cli) >= until_ms) {
            time_out(cli, moves, begun, count);
        }
        client_pause(cli, left > 0 ? PAUSE_MS : 0);
    }
}

/* ---- how far they are ---- */

static int compare_states(const void *a, const void *b)
{
    const struct log_dir_move *x = &((const struct reassign_dir_state *)a)->move;
    const struct log_dir_move *y = &((const struct reassign_dir_state *)b)->move;
    if (x->broker != y->broker) {
        return x->broker < y->broker ? -1 : 1;
    }
    int order = slice_cmp(x->topic, y->topic);
    return order != 0 ? order : x->partition < y->partition ? -1 : x->partition > y->partition;
}

static void find_replica(const struct log_dirs *dirs, struct reassign_dir_state *state)
{
    const struct log_dir_move *move = &state->move;
    for (int32_t i = 0; i < dirs->count; i++) {
        const struct log_dir_partition *p =
            log_dir_find(&dirs->items[i], move->topic, move->partition);
        if (p != NULL) {
            *(p->is_future ? &state->future : &state->now) = dirs->items[i].path;
        }
    }
}

struct reassign_dir_state *reassign_dir_states(struct cli *cli, int32_t *count)
{
    const struct log_dir_move *moves = reassign_dir_moves(cli, count);
    struct reassign_dir_state *states =
        ARENA_ARRAY(&cli->arena, (size_t)*count + 1, struct reassign_dir_state);
    for (int32_t i = 0; i < *count; i++) {
        states[i] = (struct reassign_dir_state){moves[i], SLICE_NULL, SLICE_NULL};
    }
    qsort(states, (size_t)*count, sizeof *states, compare_states);
    struct log_dirs dirs = {.broker = -1};
    for (int32_t i = 0; i < *count; i++) {
        enum err e = dirs.broker == states[i].move.broker
                         ? ERR_NONE
                         : log_dirs_describe(cli, states[i].move.broker, &dirs);
        ask_need(cli, NULL, e);
        find_replica(&dirs, &states[i]);
    }
    return states;
}

/* ---- where replicas are now ---- */

static void fill_dirs(const struct log_dirs *dirs, const struct part *part, struct slice *out)
{
    for (int32_t k = 0; k < part->replica_count; k++) {
        struct reassign_dir_state state = {
            {part->topic, part->partition, dirs->broker, SLICE_NULL}, SLICE_NULL, SLICE_NULL};
        if (part->replicas[k] == dirs->broker) {
            find_replica(dirs, &state);
            out[k] = slice_is_null(state.now) ? out[k] : state.now;
        }
    }
}

void reassign_find_dirs(struct cli *cli, struct parts *parts)
{
    struct slice **all = ARENA_ARRAY(&cli->arena, (size_t)parts->count + 1, struct slice *);
    for (int32_t i = 0; i < parts->count; i++) {
        struct part *part = &parts->items[i];
        part->log_dirs = all[i] =
            ARENA_ARRAY(&cli->arena, (size_t)part->replica_count + 1, struct slice);
        for (int32_t k = 0; k < part->replica_count; k++) {
            all[i][k] = slice_str("any");
        }
    }
    for (int32_t b = 0; b < cli->metadata->brokers_count; b++) { /* of those that serve */
        struct log_dirs dirs;
        enum err e = log_dirs_describe(cli, cli->metadata->brokers[b].node_id, &dirs);
        for (int32_t i = 0; i < parts->count && e == ERR_NONE; i++) {
            fill_dirs(&dirs, &parts->items[i], all[i]);
        }
    }
}

/* ---- given up ---- */

void reassign_cancel_dirs(struct cli *cli)
{
    int32_t count;
    int32_t moving = 0;
    const struct reassign_dir_state *states = reassign_dir_states(cli, &count);
    struct log_dir_move *back = ARENA_ARRAY(&cli->arena, (size_t)count + 1, struct log_dir_move);
    for (int32_t i = 0; i < count; i++) {
        if (!slice_is_null(states[i].now) && !slice_is_null(states[i].future)) {
            back[moving] = states[i].move;
            back[moving++].path = states[i].now;
        }
    }
    if (moving == 0) {
        fputs("None of the specified partition moves are active.", stdout);
    }
    reassign_move_dirs(cli, back, moving);
}
