/* How long snapshots and the log stay.
 *
 * Kafka's rule: as long as log and snapshots together are larger than metadata.max.retention.bytes,
 * or the oldest snapshot is older than metadata.max.retention.ms, the oldest goes, and the log
 * begins at the next one. The newest stays whatever the limits say. */
#include "base/mem.h"
#include "raft/node/private.h"
#include "raft/node/snapshot.h"
#include "raft/node/space.h"

enum {
    CLEAN_EVERY_MS = 60 * 1000,
    SNAPSHOT_AFTER_BYTES_MIN = 32 << 10, /* of log, when space is to be saved */
};

/* Is it time for the oldest, and if so, why? */
static const char *is_too_much(const struct node *node)
{
    const struct node_snapshots *snapshots = &node->snapshots;
    const struct node_retention *limits = &node->options.retention;
    int64_t bytes = (int64_t)store_log_size(node->log.store);
    if (node->saves_space) {
        return "disk_full";
    }
    for (int i = 0; i < snapshots->count; i++) {
        bytes += snapshots->kept[i].bytes;
    }
    if (limits->bytes >= 0 && bytes > limits->bytes) {
        return "metadata.max.retention.bytes";
    }
    int64_t age_ms = net_wall_ms(node->options.loop) - snapshots->kept[0].timestamp_ms;
    bool timed = limits->ms >= 0 && snapshots->kept[0].timestamp_ms >= 0;
    return timed && age_ms > limits->ms ? "metadata.max.retention.ms" : NULL;
}

void node_snapshots_clean(struct node *node)
{
    struct node_snapshots *snapshots = &node->snapshots;
    while (!node->broken && !node->log.cutting && snapshots->count > 1) {
        const char *why = is_too_much(node);
        if (why == NULL) {
            break;
        }
        struct raft_position to = snapshots->kept[1].place;
        log_info(node->options.log, "raft", "removes an old snapshot",
                 "node=%d end=%" PRId64 " log_start=%" PRId64 " reason=%s", node->options.node_id,
                 snapshots->kept[0].place.offset, to.offset, why);
        int count = snapshots->count;
        struct raft_event event = {.type = RAFT_EVENT_TRIM, .u.trim = {.to = to}};
        node_step(node, &event, SLICE_NULL);
        if (snapshots->count == count) {
            break; /* it waits for the effects before it */
        }
    }
    net_timer_set(&snapshots->clean, CLEAN_EVERY_MS);
}

static void on_clean(void *arg)
{
    node_snapshots_clean(arg);
}

void node_snapshots_add(struct node *node, const struct node_kept *kept)
{
    struct raft_event event = {.type = RAFT_EVENT_SNAPSHOT_TAKEN,
                               .u.taken = {.snapshot = kept->place}};
    if (kept->place.offset <= raft_snapshot(node->raft).offset) {
        /* A later one was loaded while this was written. */
        char path[NODE_PATH_MAX];
        node_snapshot_path(node, kept->place, path, NULL);
        node_snapshots_unlink(node, path);
        return;
    }
    node_snapshots_insert(&node->snapshots, kept);
    node_step(node, &event, SLICE_NULL);
    node_log_roll(node);
    node_snapshots_clean(node);
}

void node_note_space(struct node *node, const struct store_disk_state *disk)
{
    node->saves_space = disk->full && !disk->spare;
    if (node->saves_space && node->started) {
        node_snapshots_clean(node);
    }
}

bool node_needs_snapshot(const struct node *node, int64_t bytes)
{
    const struct node_snapshots *snapshots = &node->snapshots;
    int64_t last_bytes = snapshots->count == 0 ? 0 : snapshots->kept[snapshots->count - 1].bytes;
    return node->saves_space && bytes >= max_i64(last_bytes, SNAPSHOT_AFTER_BYTES_MIN);
}

/* ---- life ---- */

void node_snapshots_init(struct node *node)
{
    struct node_snapshots *snapshots = &node->snapshots;
    snapshots->download.fd = -1;
    snapshots->queue = net_work_queue_new(node->options.loop, "raft-snapshot", 1);
    net_timer_init(&snapshots->clean, node->options.loop, on_clean, node);
}

void node_snapshots_close(struct node *node)
{
    struct node_snapshots *snapshots = &node->snapshots;
    net_timer_stop(&snapshots->clean);
    node_download_close(node);
    node_snapshot_close(snapshots->reader);
    snapshots->reader = NULL;
    net_work_queue_free(snapshots->queue);
    snapshots->queue = NULL;
    mem_free(snapshots->kept);
    snapshots->kept = NULL;
}
