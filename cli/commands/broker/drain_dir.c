/* craft broker drain-dir, balance-dirs: move replicas between the log directories of a broker. */
#include <stdio.h>

#include "cli/client/admin/log_dirs.h"
#include "metadata/disk_limits.h"

static struct log_dirs describe(struct cli *cli, int32_t broker)
{
    struct log_dirs dirs;
    client_restart_clock(cli);
    ask_need(cli, NULL, log_dirs_describe(cli, broker, &dirs));
    return dirs;
}

static void start_move(struct cli *cli, const struct log_dir_move *move)
{
    client_restart_clock(cli);
    enum err e = log_dirs_move(cli, move);
    if (e != ERR_REPLICA_NOT_AVAILABLE) { /* it was deleted or reassigned meanwhile */
        ask_need(cli, NULL, e);
    }
}

/* Calls `count_left` until it returns 0. */
static void wait_for(struct cli *cli, int32_t broker, int32_t (*count_left)(struct cli *, int32_t))
{
    int64_t began_ms = client_now_ms(cli);
    for (int32_t left, reported = 0; (left = count_left(cli, broker)) > 0; reported = left) {
        if (left != reported) {
            cli_say(cli, "%" PRId32 " replicas are still to be moved", left);
        }
        client_pause_since(cli, began_ms);
    }
}

static bool is_open(const struct log_dir *dir)
{
    return dir->error == ERR_NONE && !dir->is_cordoned;
}

/* ---- drain-dir ---- */

static const struct log_dir *find_source(struct cli *cli, const struct log_dirs *dirs)
{
    const char *path = cli->args.words[1];
    for (int32_t i = 0; i < dirs->count; i++) {
        const struct log_dir *dir = &dirs->items[i];
        if (slice_eq_str(dir->path, path) && dir->error != ERR_NONE) {
            cli_fail(cli, "%s has failed, so nothing can be copied from it", path);
        }
        if (slice_eq_str(dir->path, path)) {
            return dir;
        }
    }
    cli_fail(cli, "broker %" PRId32 " has no log directory %s; see craft broker log-dirs",
             dirs->broker, path);
}

/* The directory with the replica's other copy while it moves, or NULL. */
static const struct log_dir *find_copy(const struct log_dirs *dirs, const struct log_dir *source,
                                       const struct log_dir_partition *p)
{
    for (int32_t i = 0; i < dirs->count; i++) {
        const struct log_dir *dir = &dirs->items[i];
        if (dir != source && log_dir_find(dir, p->topic, p->partition) != NULL) {
            return dir;
        }
    }
    return NULL;
}

/* Takes the replica's size from the directory with the most free space. */
static const struct log_dir *choose_target(struct cli *cli, struct log_dirs *dirs,
                                           const struct log_dir *source,
                                           const struct log_dir_partition *p)
{
    struct log_dir *best = NULL;
    for (int32_t i = 0; i < dirs->count; i++) {
        struct log_dir *dir = &dirs->items[i];
        if (dir != source && is_open(dir) &&
            (best == NULL || dir->usable_bytes > best->usable_bytes)) {
            best = dir;
        }
    }
    if (best == NULL || (best->total_bytes > 0 && best->usable_bytes < p->size)) {
        cli_fail(cli,
                 "%.*s-%" PRId32 " cannot move: broker %" PRId32 " has no other log directory that "
                 "is online, is not cordoned and has the space. Add one, or use craft broker drain",
                 SLICE_ARG(p->topic), p->partition, dirs->broker);
    }
    best->usable_bytes -= p->size;
    return best;
}

/* Starts the moves that are not running, once all of them have a target. Returns how many logs the
 * directory has. */
static int32_t start_moves(struct cli *cli, int32_t broker)
{
    struct log_dirs dirs = describe(cli, broker);
    const struct log_dir *source = find_source(cli, &dirs);
    struct log_dir_move *moves =
        ARENA_ARRAY(&cli->arena, (size_t)source->partition_count + 1, struct log_dir_move);
    int32_t count = 0;
    for (int32_t i = 0; i < source->partition_count; i++) {
        const struct log_dir_partition *p = &source->partitions[i];
        const struct log_dir *copy = find_copy(&dirs, source, p);
        if (copy == NULL || p->is_future) { /* a move into the source is turned back */
            const struct log_dir *target =
                copy != NULL ? copy : choose_target(cli, &dirs, source, p);
            moves[count++] = (struct log_dir_move){p->topic, p->partition, broker, target->path};
        }
    }
    for (int32_t i = 0; i < count; i++) {
        start_move(cli, &moves[i]);
    }
    return source->partition_count;
}

static void check(struct cli *cli)
{
    (void)cli_id(cli, "broker", cli->args.words[0]);
}

static void drain_dir(struct cli *cli)
{
    int32_t broker = cli_id(cli, "broker", cli->args.words[0]);
    cluster_ask_brokers(cli);
    wait_for(cli, broker, start_moves);
    printf("%s of broker %" PRId32 " has no replicas\n", cli->args.words[1], broker);
}

const struct cli_verb cli_broker_drain_dir = {
    .name = "broker drain-dir",
    .words = "ID DIR",
    .about = "Moves all replicas of a log directory to the broker's other ones",
    .more = "Each goes to the directory with the most free space. The command waits until DIR is "
            "empty;\n"
            "if it is interrupted, the moves go on. Set cordoned.log.dirs first, so that DIR gets "
            "no\n"
            "new replicas. replica.alter.log.dirs.io.max.bytes.per.second limits the speed.",
    .examples = "craft broker drain-dir 4 /mnt/disk-2/craft {B}",
    .check = check,
    .ask = drain_dir,
};

/* ---- balance-dirs ---- */

enum {
    REPLICA_BYTES = 1 << 20, /* added to each size, so that empty replicas are spread too */
    EVEN_PERCENT = 90,       /* of the fullest directory's share, at which another one is even */
};

/* The part of a directory's file system that its replicas take, with `more` bytes. */
static double share_of(const struct log_dir *dir, int64_t load, int64_t more)
{
    return (double)(load + more) / (double)max_i64(dir->total_bytes, 1);
}

/* Moves the largest replica of `from` that clearly narrows the difference, and fits into `to`.
 * A replica that has moved counts as a future one. */
static bool move_one(struct cli *cli, struct log_dirs *dirs, int64_t *loads, int32_t from,
                     int32_t to)
{
    struct log_dir *source = &dirs->items[from];
    struct log_dir *target = &dirs->items[to];
    struct log_dir_partition *best = NULL;
    for (int32_t i = 0; i < source->partition_count; i++) {
        struct log_dir_partition *p = &source->partitions[i];
        int64_t bytes = p->size + REPLICA_BYTES;
        if (!p->is_future && (best == NULL || p->size > best->size) &&
            (target->total_bytes <= 0 || p->size <= target->usable_bytes) &&
            share_of(target, loads[to], bytes / 2) <
                share_of(source, loads[from], -bytes / 2) * EVEN_PERCENT / 100) {
            best = p;
        }
    }
    if (best != NULL) {
        start_move(
            cli, &(struct log_dir_move){best->topic, best->partition, dirs->broker, target->path});
        best->is_future = true;
        loads[from] -= best->size + REPLICA_BYTES;
        loads[to] += best->size + REPLICA_BYTES;
        target->usable_bytes -= best->size;
    }
    return best != NULL;
}

/* Tries the pairs of directories by their difference, the widest first. */
static bool move_next(struct cli *cli, struct log_dirs *dirs, int64_t *loads, int32_t *order)
{
    int32_t count = 0;
    for (int32_t i = 0; i < dirs->count; i++) {
        if (is_open(&dirs->items[i])) {
            int32_t at = count++;
            double share = share_of(&dirs->items[i], loads[i], 0);
            for (; at > 0 && share_of(&dirs->items[order[at - 1]], loads[order[at - 1]], 0) > share;
                 at--) {
                order[at] = order[at - 1];
            }
            order[at] = i;
        }
    }
    for (int32_t from = count - 1; from > 0; from--) {
        for (int32_t to = 0; to < from; to++) {
            if (move_one(cli, dirs, loads, order[from], order[to])) {
                return true;
            }
        }
    }
    return false;
}

static int32_t count_moving(struct cli *cli, int32_t broker)
{
    struct log_dirs dirs = describe(cli, broker);
    int32_t count = 0;
    for (int32_t i = 0; i < dirs.count; i++) {
        for (int32_t k = 0; k < dirs.items[i].partition_count; k++) {
            count += dirs.items[i].partitions[k].is_future;
        }
    }
    return count;
}

/* Counts the replicas that move_one() has sent away, and that are still in their directory. */
static int32_t count_failed(struct cli *cli, const struct log_dirs *planned)
{
    struct log_dirs now = describe(cli, planned->broker);
    int32_t count = 0;
    for (int32_t i = 0; i < planned->count && i < now.count; i++) {
        for (int32_t k = 0; k < planned->items[i].partition_count; k++) {
            const struct log_dir_partition *p = &planned->items[i].partitions[k];
            count += p->is_future && log_dir_find(&now.items[i], p->topic, p->partition) != NULL;
        }
    }
    return count;
}

static void balance_dirs(struct cli *cli)
{
    int32_t broker = cli_id(cli, "broker", cli->args.words[0]);
    cluster_ask_brokers(cli);
    wait_for(cli, broker, count_moving); /* those of an interrupted run */
    struct log_dirs dirs = describe(cli, broker);
    int64_t *loads = ARENA_ARRAY(&cli->arena, (size_t)dirs.count + 1, int64_t);
    int32_t *order = ARENA_ARRAY(&cli->arena, (size_t)dirs.count + 1, int32_t);
    int64_t fill_percent = log_dirs_ask_limit(cli, broker) - METADATA_DISK_FILL_POINTS;
    for (int32_t i = 0; i < dirs.count; i++) {
        dirs.items[i].usable_bytes -= dirs.items[i].total_bytes / 100 * (100 - fill_percent);
        for (int32_t k = 0; k < dirs.items[i].partition_count; k++) {
            loads[i] += dirs.items[i].partitions[k].size + REPLICA_BYTES;
        }
    }
    int32_t moved = 0;
    while (move_next(cli, &dirs, loads, order)) {
        moved++;
    }
    wait_for(cli, broker, count_moving);
    int32_t failed = count_failed(cli, &dirs);
    if (failed > 0) {
        cli_fail(cli, "%" PRId32 " of %" PRId32 " moves have failed; the broker's log says why",
                 failed, moved);
    }
    printf("%" PRId32 " replicas of broker %" PRId32 " have moved to another log directory\n",
           moved, broker);
}

const struct cli_verb cli_broker_balance_dirs = {
    .name = "broker balance-dirs",
    .words = "ID",
    .about = "Spreads a broker's replicas over its log directories, in proportion to their size",
    .more =
        "It leaves out cordoned and failed directories, and fills no disk beyond 75 %, which\n"
        "follows craft.balancer.disk.percent. It waits for the moves; if interrupted, they go on.\n"
        "replica.alter.log.dirs.io.max.bytes.per.second limits the speed.",
    .examples = "craft broker balance-dirs 4 {B}",
    .check = check,
    .ask = balance_dirs,
};
