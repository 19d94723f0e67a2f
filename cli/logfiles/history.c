/* The metadata log of a directory; see history.h. */
#include "cli/logfiles/history.h"

#include <stdio.h>

#include "base/text.h"
#include "cli/frame/times.h"
#include "daemon/batch.h"
#include "raft/node/log_reader.h"
#include "store/fs/cause.h"

enum { PATH_BYTES_MAX = 4096 };

#define LOG_DIR "__cluster_metadata-0"

/* ---- the directory ---- */

/* The cluster's id is in the directory above; a copy of the log alone has none. */
static void read_cluster_id(struct history *h)
{
    const char *root = arena_printf(&h->cli->arena, "%s/..", h->dir);
    struct store_meta meta;
    if (store_meta_read(h->fs, root, &meta, NULL) == ERR_NONE) {
        h->cluster_id = arena_dup(&h->cli->arena, slice_str(meta.cluster_id));
        store_meta_fini(&meta);
    }
}

struct history *history_open(struct cli *cli, const char *dir)
{
    struct history *h = ARENA_NEW(&cli->arena, struct history);
    size_t len = strlen(dir);
    size_t name_len = strlen(LOG_DIR);
    while (len > 1 && dir[len - 1] == '/') {
        len--;
    }
    bool is_log = len >= name_len && memcmp(dir + len - name_len, LOG_DIR, name_len) == 0;
    *h = (struct history){.cli = cli, .fs = store_fs_posix(), .cluster_id = slice_str("")};
    h->dir = arena_printf(&cli->arena, "%.*s%s", (int)len, dir, is_log ? "" : "/" LOG_DIR);
    if (!store_fs_exists(h->fs, h->dir)) {
        cli_fail(cli,
                 "%s: No such file or directory; name one of log.dirs of a controller or broker",
                 h->dir);
    }
    enum err e = node_snapshot_list(h->fs, h->dir, &h->snapshots);
    if (e != ERR_NONE) {
        cli_fail(cli, "%s cannot be read: %s", h->dir, store_cause(e));
    }
    read_cluster_id(h);
    return h;
}

/* ---- points ---- */

bool history_parse_point(struct slice text, struct history_point *out)
{
    *out = HISTORY_END;
    if (text_signed(text, &out->offset)) {
        return out->offset >= 0;
    }
    out->offset = -1;
    return times_parse_date(text, &out->time_ms);
}

/* Is what was written then behind the point? */
static bool is_behind(struct history_point point, int64_t offset, int64_t time_ms)
{
    return (point.offset >= 0 && offset > point.offset) ||
           (point.time_ms >= 0 && time_ms > point.time_ms);
}

static bool is_end(struct history_point point)
{
    return point.offset < 0 && point.time_ms < 0;
}

/* ---- snapshots ---- */

static enum err load_batches(struct node_snapshot_reader *reader, struct metadata_delta *delta,
                             int64_t offset, struct buf *why)
{
    for (;;) {
        struct node_batch batch;
        struct arena arena = {0};
        bool got;
        enum err e = node_snapshot_next(reader, &batch, &got);
        if (e != ERR_NONE) {
            buf_put_str(why, node_snapshot_problem(reader));
        }
        if (e != ERR_NONE || !got) {
            return e;
        }
        for (int i = 0; e == ERR_NONE && i < batch.count; i++) {
            e = metadata_replay_value(delta, offset, batch.record_values[i], &arena, why);
        }
        arena_fini(&arena);
        if (e != ERR_NONE) {
            return e;
        }
    }
}

/* The image of that snapshot; NULL: it is damaged, and that is told. */
static struct metadata_image *load_snapshot(struct history *h, struct raft_position place)
{
    char name[NODE_SNAPSHOT_NAME_MAX];
    node_snapshot_name(place, name);
    const char *path = arena_printf(&h->cli->arena, "%s/%s", h->dir, name);
    struct store_error problem = {""};
    struct node_snapshot_reader *reader;
    if (node_snapshot_open(h->fs, path, &reader, &problem) != ERR_NONE) {
        cli_say(h->cli, "%s", problem.text);
        return NULL;
    }
    struct metadata_image *empty = metadata_image_new(h->cluster_id);
    struct metadata_delta *delta = metadata_delta_begin(empty);
    struct metadata_image *image = NULL;
    struct buf why = {0};
    if (load_batches(reader, delta, place.offset - 1, &why) == ERR_NONE) {
        metadata_delta_advance(delta, place.offset - 1, place.epoch,
                               node_snapshot_timestamp_ms(reader));
        image = metadata_delta_finish(delta);
    } else {
        metadata_delta_drop(delta);
        cli_say(h->cli, "%.*s", SLICE_ARG(buf_slice(&why)));
    }
    buf_fini(&why);
    metadata_image_unref(empty);
    node_snapshot_close(reader);
    return image;
}

/* Where to begin: the state of the newest snapshot before the point (NULL: of the oldest) from
 * which the log goes on, or of the oldest if the point is older than all; or the empty state if the
 * log has its beginning. */
static struct metadata_image *load_start(struct history *h, const struct history_point *from,
                                         int64_t log_start)
{
    struct metadata_image *oldest = NULL;
    bool damaged = false;
    for (int i = h->snapshots.count - 1; i >= 0; i--) {
        struct raft_position place = h->snapshots.items[i];
        bool usable = place.offset > 0 && (log_start < 0 || place.offset >= log_start);
        struct metadata_image *image = usable ? load_snapshot(h, place) : NULL;
        damaged |= usable && image == NULL;
        if (image == NULL) {
            continue;
        }
        metadata_image_unref(oldest);
        oldest = image;
        if (from != NULL &&
            !is_behind(*from, place.offset - 1, metadata_image_timestamp_ms(image))) {
            return oldest;
        }
    }
    if (log_start == 0 || (log_start < 0 && oldest == NULL && !damaged)) {
        metadata_image_unref(oldest);
        return metadata_image_new(h->cluster_id);
    }
    if (oldest == NULL && log_start > 0) {
        cli_fail(h->cli,
                 "%s: the log begins at offset %" PRId64
                 " and there is no snapshot of what was before",
                 h->dir, log_start);
    }
    if (oldest == NULL) {
        cli_end(h->cli, CLI_FAILED); /* the damage is told */
    }
    return oldest;
}

/* ---- replay ---- */

static void show(const struct history_walk *walk, const struct node_batch *batch,
                 const struct metadata_image *before, const struct metadata_image *after)
{
    struct arena arena = {0};
    struct metadata_cause cause =
        metadata_cause_of_batch(batch->record_values, (size_t)batch->count, &arena);
    struct history_step step = {batch, &cause, before, after};
    walk->see(walk->arg, &step);
    arena_fini(&arena);
}

static bool is_shown(const struct history_walk *walk, const struct node_batch *batch)
{
    return walk->see != NULL && (is_end(walk->from) || is_behind(walk->from, batch->base_offset,
                                                                 batch->append_timestamp_ms));
}

/* Applies the batch to `*image`. */
static void apply(struct history *h, const struct history_walk *walk,
                  const struct node_batch *batch, struct metadata_image **image)
{
    struct metadata_image *next;
    struct metadata_batch records = daemon_batch_of(batch, NULL);
    if (metadata_replay_batch(*image, &records, &next, &h->cli->why) != ERR_NONE) {
        cli_fail(h->cli, "%s: %.*s", h->dir, SLICE_ARG(buf_slice(&h->cli->why)));
    }
    if (is_shown(walk, batch)) {
        show(walk, batch, *image, next);
    }
    metadata_image_unref(*image);
    *image = next;
}

/* From the image on, up to the point. */
static void replay(struct history *h, const struct history_walk *walk,
                   struct node_log_reader *reader, struct metadata_image **image)
{
    node_log_reader_seek(reader, metadata_image_offset(*image) + 1);
    for (;;) {
        struct node_batch batch;
        bool got;
        if (node_log_reader_next(reader, &batch, &got) != ERR_NONE) {
            cli_fail(h->cli, "%s", node_log_reader_problem(reader));
        }
        if (!got || is_behind(walk->to, batch.base_offset, batch.append_timestamp_ms)) {
            return;
        }
        int64_t next = metadata_image_offset(*image) + 1;
        if (batch.base_offset != next) {
            cli_fail(h->cli, "%s: the records from offset %" PRId64 " to %" PRId64 " are missing",
                     h->dir, next, batch.base_offset - 1);
        }
        apply(h, walk, &batch, image);
    }
}

struct metadata_image *history_replay(struct history *h, const struct history_walk *walk)
{
    struct node_log_reader *reader;
    struct store_error why = {""};
    if (node_log_reader_open(h->fs, h->dir, &reader, &why) != ERR_NONE) {
        cli_fail(h->cli, "%s", why.text);
    }
    const struct history_point *start = walk->see == NULL    ? &walk->to
                                        : is_end(walk->from) ? NULL
                                                             : &walk->from;
    struct metadata_image *image = load_start(h, start, node_log_reader_start(reader));
    if (is_behind(walk->to, metadata_image_offset(image), metadata_image_timestamp_ms(image))) {
        cli_fail(h->cli,
                 "%s: that is older than the oldest snapshot, which ends at offset %" PRId64,
                 h->dir, metadata_image_offset(image));
    }
    if (walk->see_start != NULL) {
        struct history_step step = {.after = image};
        walk->see_start(walk->arg, &step);
    }
    replay(h, walk, reader, &image);
    node_log_reader_close(reader);
    return image;
}

struct metadata_image *history_image(struct history *h, struct history_point at)
{
    return history_replay(h, &(struct history_walk){.from = HISTORY_END, .to = at});
}
