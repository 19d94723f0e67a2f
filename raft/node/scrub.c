/* See scrub.h. A pass uses the thread of the snapshots, one slice at a time. */
#include "raft/node/scrub.h"

#include "base/mem.h"
#include "raft/node/private.h"
#include "raft/node/snapshot.h"
#include "store/segment/damage.h"
#include "store/repair/repair.h"

enum { INTERVAL_MS_MAX = 3600000, SLICE_BYTES = 1 << 20, PAUSE_MS = 50 };

struct node_scrub {
    struct node *node;
    struct node_scrub_state state;
    int64_t interval_ms;
    int64_t intact_from; /* the damage is gone once the log begins there */
    struct net_timer next_pass;
    struct net_timer next_slice;
    struct net_timer replace;

    /* Of a pass: the segments in order, and then the snapshot. */
    bool runs_again;
    int64_t offset;
    int64_t end_offset;
    struct store_verify *verify;
    struct raft_position snapshot; /* offset 0: its turn has not come */
    char path[NODE_PATH_MAX];
    struct node_snapshot_reader *reader;
    enum err result;
    bool has_more;
};

/* ---- replacing damage ---- */

static void replace(void *arg)
{
    struct node_scrub *scrub = arg;
    struct node *node = scrub->node;
    if (node->broken) {
        return;
    }
    struct raft_event trim = {.type = RAFT_EVENT_TRIM, .u.trim.to = raft_snapshot(node->raft)};
    if (!node->log.cutting && trim.u.trim.to.offset >= scrub->intact_from) {
        node_step(node, &trim, SLICE_NULL);
    }
    if (node->log.cutting || store_log_start_offset(node->log.store) < scrub->intact_from) {
        net_timer_set(&scrub->replace, PAUSE_MS);
        return;
    }
    node->log_damaged = false;
    log_info(node->options.log, "raft", "the metadata log is intact again",
             "node=%d log_start=%" PRId64, node->options.node_id,
             store_log_start_offset(node->log.store));
}

static void found(struct node_scrub *scrub, struct store_damage damage, int64_t intact_from)
{
    struct node *node = scrub->node;
    log_error(node->options.log, "raft", "the metadata log is damaged",
              "node=%d dir=%s offset=%" PRId64 " end_offset=%" PRId64
              " reason=\"%s\" hint=\"a snapshot will replace it; do not restart the node before\"",
              node->options.node_id, node->log_dir, damage.from, damage.to, damage.reason);
    if (!node->log_damaged) {
        node->log_damaged = true;
        scrub->state = (struct node_scrub_state){.is_running = true,
                                                 .found = scrub->state.found + 1,
                                                 .found_ms = net_now_ms(node->options.loop),
                                                 .from = damage.from,
                                                 .to = damage.to,
                                                 .reason = damage.reason};
    }
    scrub->intact_from = max_i64(scrub->intact_from, intact_from);
    net_timer_set(&scrub->replace, 0);
}

bool node_scrub_wants_snapshot(const struct node *node, int64_t end_offset)
{
    const struct node_scrub *scrub = node->scrub;
    return node->log_damaged && node->snapshots.writing == NULL &&
           end_offset >= scrub->intact_from &&
           raft_snapshot(node->raft).offset < scrub->intact_from;
}

/* ---- a pass ---- */

/* The core knows of a downloaded snapshot before its file has that name. */
static struct raft_position newest_snapshot(const struct node *node)
{
    const struct node_snapshots *snapshots = &node->snapshots;
    return snapshots->count == 0 ? (struct raft_position){0, 0}
                                 : snapshots->kept[snapshots->count - 1].place;
}

static enum err read_snapshot_slice(struct node_scrub *scrub)
{
    if (scrub->reader == NULL) {
        TRY(node_snapshot_open(scrub->node->options.fs, scrub->path, &scrub->reader, NULL));
    }
    scrub->has_more = true;
    for (size_t bytes = 0; scrub->has_more && bytes < SLICE_BYTES;) {
        struct node_batch batch = {0};
        TRY(node_snapshot_next(scrub->reader, &batch, &scrub->has_more));
        bytes += batch.bytes;
    }
    return ERR_NONE;
}

static void read_slice(void *arg)
{
    struct node_scrub *scrub = arg;
    if (scrub->verify != NULL) {
        (void)store_verify_run(scrub->verify, SLICE_BYTES);
        scrub->has_more = !store_verify_is_done(scrub->verify);
    } else {
        scrub->result = read_snapshot_slice(scrub);
        scrub->has_more = scrub->has_more && scrub->result == ERR_NONE;
    }
}

static void slice_read(void *arg)
{
    struct node_scrub *scrub = arg;
    if (!scrub->node->closed) {
        net_timer_set(&scrub->next_slice, scrub->has_more ? PAUSE_MS : 0);
    }
}

/* Only whole segments are deleted, so the active one is closed first. */
static void end_segment(struct node_scrub *scrub)
{
    struct store_log *log = scrub->node->log.store;
    struct store_damage damage;
    int64_t base = store_verify_base(scrub->verify);
    if (store_verify_first_damage(scrub->verify, log, &damage)) {
        if (base == store_log_active_base(log)) {
            node_log_roll(scrub->node);
        }
        found(scrub, damage, store_log_base_from(log, base + 1));
    }
    scrub->offset = store_verify_end(scrub->verify);
    store_verify_free(scrub->verify);
    scrub->verify = NULL;
}

static void begin_pass(void *arg)
{
    struct node_scrub *scrub = arg;
    net_timer_stop(&scrub->next_pass);
    scrub->state.is_running = true;
    scrub->runs_again = false;
    scrub->offset = 0;
    scrub->end_offset = INT64_MAX;
    scrub->snapshot.offset = 0;
    scrub->result = ERR_NONE;
    net_timer_set(&scrub->next_slice, 0);
}

static void end_pass(struct node_scrub *scrub)
{
    int64_t end = scrub->snapshot.offset;
    bool has_failed =
        scrub->result == ERR_CORRUPT || scrub->result == ERR_IO || scrub->result == ERR_NOT_FOUND;
    if (has_failed && end == newest_snapshot(scrub->node).offset) {
        found(scrub, (struct store_damage){.to = end, .reason = "the snapshot cannot be read"},
              end + 1);
    }
    node_snapshot_close(scrub->reader);
    scrub->reader = NULL;
    scrub->state.is_running = false;
    if (scrub->runs_again) {
        begin_pass(scrub);
    } else if (scrub->interval_ms > 0) {
        net_timer_set(&scrub->next_pass, scrub->interval_ms);
    }
}

/* False: the pass has read everything. */
static bool begin_file(struct node_scrub *scrub)
{
    struct node *node = scrub->node;
    struct store_log *log = node->log.store;
    if (scrub->snapshot.offset > 0) {
        return false;
    }
    /* A start also checks what the first segment has below the log start. */
    scrub->offset = max_i64(scrub->offset, store_log_base_offset(log));
    scrub->end_offset = min_i64(scrub->end_offset, store_log_end_offset(log));
    if (scrub->offset < scrub->end_offset) {
        scrub->verify = store_verify_new(log, scrub->offset, true);
        return true;
    }
    scrub->snapshot = newest_snapshot(node);
    node_snapshot_path(node, scrub->snapshot, scrub->path, NULL);
    return scrub->snapshot.offset > 0;
}

static void next_slice(void *arg)
{
    struct node_scrub *scrub = arg;
    struct node *node = scrub->node;
    if (node->broken) {
        return;
    }
    if (node->log.cutting) {
        net_timer_set(&scrub->next_slice, PAUSE_MS);
        return;
    }
    if (!scrub->has_more && scrub->verify != NULL) {
        end_segment(scrub);
    }
    if (scrub->has_more || begin_file(scrub)) {
        net_work_on(node->snapshots.queue, read_slice, slice_read, scrub);
    } else {
        end_pass(scrub);
    }
}

/* ---- the owner ---- */

void node_scrub_configure(struct node *node, int64_t interval_ms)
{
    struct node_scrub *scrub = node->scrub;
    interval_ms = min_i64(interval_ms, INTERVAL_MS_MAX);
    if (interval_ms == scrub->interval_ms) {
        return;
    }
    scrub->interval_ms = interval_ms;
    net_timer_stop(&scrub->next_pass);
    if (interval_ms > 0 && !scrub->state.is_running) {
        net_timer_set(&scrub->next_pass, interval_ms);
    }
}

void node_scrub_now(struct node *node)
{
    node->scrub->runs_again = true;
    if (!node->scrub->state.is_running) {
        begin_pass(node->scrub);
    }
}

struct node_scrub_state node_scrub_state(const struct node *node)
{
    struct node_scrub_state state = node->scrub->state;
    state.is_damaged = node->log_damaged;
    return state;
}

void node_scrub_init(struct node *node)
{
    struct node_scrub *scrub = MEM_NEW(struct node_scrub);
    node->scrub = scrub;
    scrub->node = node;
    net_timer_init(&scrub->next_pass, node->options.loop, begin_pass, scrub);
    net_timer_init(&scrub->next_slice, node->options.loop, next_slice, scrub);
    net_timer_init(&scrub->replace, node->options.loop, replace, scrub);
}

void node_scrub_stop(struct node *node)
{
    net_timer_stop(&node->scrub->next_pass);
    net_timer_stop(&node->scrub->next_slice);
    net_timer_stop(&node->scrub->replace);
}

void node_scrub_fini(struct node *node)
{
    store_verify_free(node->scrub->verify);
    node_snapshot_close(node->scrub->reader);
    mem_free(node->scrub);
    node->scrub = NULL;
}
