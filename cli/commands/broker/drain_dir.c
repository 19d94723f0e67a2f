/* craft broker drain-dir: moves all replicas of a log directory to the broker's other ones. */
#include <stdio.h>

#include "cli/client/admin/log_dirs.h"

/* Responses are kept until the command ends, so a long drain asks less and less often. */
enum { PAUSE_MS_MIN = 100, PAUSE_MS_MAX = 30 * 1000, ELAPSED_PER_PAUSE = 10 };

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
        bool is_open = dir != source && dir->error == ERR_NONE && !dir->is_cordoned;
        if (is_open && (best == NULL || dir->usable_bytes > best->usable_bytes)) {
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
    struct log_dirs dirs;
    client_restart_clock(cli);
    ask_need(cli, NULL, log_dirs_describe(cli, broker, &dirs));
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
        enum err e = log_dirs_move(cli, &moves[i]);
        if (e != ERR_REPLICA_NOT_AVAILABLE) { /* it was deleted or reassigned meanwhile */
            ask_need(cli, NULL, e);
        }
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
    int64_t began_ms = client_now_ms(cli);
    cluster_ask_brokers(cli);
    for (int32_t left, reported = 0; (left = start_moves(cli, broker)) > 0; reported = left) {
        if (left != reported) {
            cli_say(cli, "%" PRId32 " replicas are still to be moved", left);
        }
        int64_t pause_ms = (client_now_ms(cli) - began_ms) / ELAPSED_PER_PAUSE;
        client_pause(cli, min_i64(max_i64(pause_ms, PAUSE_MS_MIN), PAUSE_MS_MAX));
    }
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
