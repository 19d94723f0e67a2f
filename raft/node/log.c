/* The metadata log over store/: appends and reads on the loop (they meet the page cache); syncs and
 * cuts are disk.c's. */
#include "raft/node/private.h"

#include <stdio.h>

#include "base/mem.h"

/* Each commit waits for a sync. */
enum { AHEAD_BYTES = 256 << 10 };

/* What an earlier process may have left in the page cache only: batches of its own, and those of a
 * fetch on top. */
enum { UNSYNCED_BYTES_MAX = NODE_UNSYNCED_BYTES_MAX + NODE_FETCH_BYTES_MAX };

/* Kafka opens this log as one never closed cleanly, from recovery point 0: every batch is checked.
 */
enum err node_log_open(struct node *node, struct store_error *why)
{
    struct node_log *log = &node->log;
    const struct store_fs *fs = node->options.fs;
    log->files = store_files_new(fs, 64);
    struct store_log_options options = {
        .files = log->files,
        .dir = node->log_dir,
        .config = STORE_LOG_CONFIG_DEFAULT,
        .contiguous = true,
        .now_ms = net_wall_ms(node->options.loop),
        .log = node->options.log,
        /* Also below a snapshot: a cut there would take along what was synced behind it. */
        .promised_end = node->log.noted,
        .empties_in_order = node->options.is_controller,
    };
    options.config.segment_bytes = node->options.retention.segment_bytes;
    options.config.segment_ms = node->options.retention.segment_ms;
    /* What is read now counts as synced from now on, though it may be in the page cache only. */
    options.config.flush_messages = node->options.is_controller ? 1 : INT64_MAX;
    options.config.ahead_bytes = node->options.is_controller ? AHEAD_BYTES : 0;
    options.config.disk_reserve = STORE_RESERVE_ALL;
    options.unsynced_bytes_max = UNSYNCED_BYTES_MAX;
    struct store_error damage = {""};
    enum err e = store_log_open(&options, &log->store, &damage);
    if (e == ERR_CORRUPT && options.promised_end > 0) {
        return node_synced_refuse(node, damage.text, why);
    }
    if (e != ERR_NONE) {
        return store_fail(why, e, "%s", damage.text);
    }
    e = store_partition_meta_write(fs, node->log_dir, UUID_METADATA_TOPIC, true);
    if (e != ERR_NONE) {
        return store_fail_errno(why, e, "write partition.metadata in", node->log_dir);
    }
    e = store_log_flush(log->store);
    if (e != ERR_NONE && e != ERR_NO_SPACE) { /* opening has synced a controller's records */
        return store_fail_errno(why, e, "sync", node->log_dir);
    }
    log->synced = store_log_end_offset(log->store);
    log->queue = net_work_queue_new(node->options.loop, "raft-disk", 1);
    return ERR_NONE;
}

void node_log_close(struct node *node)
{
    struct node_log *log = &node->log;
    net_work_queue_free(log->queue);
    log->queue = NULL;
    if (log->store != NULL) {
        if (!node->broken && store_log_cut_ahead(log->store) != ERR_NONE) {
            log_warn(node->options.log, "raft", "preallocated space could not be released",
                     "dir=%s", node->log_dir);
        }
        store_log_abandon(log->store);
        log->store = NULL;
    }
    buf_fini(&log->bytes);
}

bool node_log_append(struct node *node, struct slice batches)
{
    ASSERT(!node->log.cutting);
    enum err e = ERR_NO_SPACE;
    if (node->options.is_controller || !node->saves_space) {
        e = store_log_append(node->log.store, &batches, 1, net_wall_ms(node->options.loop));
    }
    if (e == ERR_NONE) {
        node->log.unsynced_bytes += (int64_t)batches.len;
    }
    return node_succeeded(node, e, "the metadata log cannot be written");
}

static void run_empty_trash(void *arg)
{
    store_trash_empty(arg);
}

/* To unlink a large file takes long. */
static void empty_trash(struct node *node)
{
    struct store_trash *trash = store_log_take_trash(node->log.store);
    if (trash != NULL) {
        net_work_on(node->snapshots.queue, run_empty_trash, NULL, trash);
    }
}

void node_log_trim(struct node *node, int64_t start)
{
    enum err e = store_log_set_start(node->log.store, start);
    /* If the node is short, the next trim takes this one along. */
    if (node_succeeded(node, e, "the metadata log cannot be trimmed")) {
        empty_trash(node);
    }
}

void node_log_roll(struct node *node)
{
    if (node->broken || node->log.cutting) {
        return; /* one segment more or less */
    }
    enum err e = store_log_roll(node->log.store, net_wall_ms(node->options.loop));
    node_succeeded(node, e, "a segment of the metadata log cannot be begun");
}

/* ---- reading ---- */

enum err node_log_read(struct node *node, int64_t from, int64_t to, uint32_t bytes_max,
                       struct slice *out)
{
    struct buf *bytes = &node->log.bytes;
    buf_reset(bytes);
    *out = buf_slice(bytes);
    if (from >= to) {
        return ERR_NONE;
    }
    struct store_read_query query = {
        .offset = from, .end_offset = to, .max_bytes = bytes_max, .min_one = true};
    struct store_read read;
    TRY(store_log_read(node->log.store, &query, &read));
    enum err e = ERR_NONE;
    if (read.length > 0) {
        e = store_read_copy(&read, buf_extend(bytes, read.length));
    }
    store_read_done(&read);
    if (e == ERR_NONE) {
        *out = node_whole_batches(buf_slice(bytes), to);
    }
    return e;
}
