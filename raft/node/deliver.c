/* What the owner hears: never from within a step, always in the order in which it became true. */
#include "base/mem.h"
#include "raft/node/private.h"
#include "raft/node/snapshot.h"

/* The owner first, then who follows. Either may lack the function. */
#define TELL(node, what, ...) \
    do { \
        const struct node_listener *const all_[] = {&(node)->options.listener, &(node)->follower}; \
        for (size_t i_ = 0; i_ < ARRAY_LEN(all_); i_++) { \
            if (all_[i_]->what != NULL) { \
                all_[i_]->what(all_[i_]->arg, __VA_ARGS__); \
            } \
        } \
    } while (0)

/* ---- batches ---- */

static void deliver_commit(struct node *node, const struct node_batch *batch)
{
    ASSERT(batch->base_offset == node->delivered);
    node->delivered = batch->last_offset + 1;
    TELL(node, on_commit, batch);
}

/* Is it what was appended at that place? Rot in a page shows here, and nowhere else in a process
 * that stays up; the base offset is under no checksum (KAFKA-14104). */
static enum err check_read(const struct node *node, const struct wire_batch *batch)
{
    return batch->base_offset == node->delivered ? wire_batch_check_crc(batch) : ERR_CORRUPT;
}

/* Returns the first error of what should be whole. */
static enum err deliver_batches(struct node *node, struct slice bytes)
{
    struct wire_batches it = wire_batches_of(bytes);
    struct arena arena = {0};
    enum err e = ERR_NONE;
    for (;;) {
        struct wire_batch batch;
        struct node_batch view;
        bool got;
        e = wire_batch_next(&it, &batch, &got);
        if (e != ERR_NONE || !got) {
            break;
        }
        e = check_read(node, &batch);
        e = e == ERR_NONE ? node_batch_describe(&batch, &arena, &view) : e;
        if (e != ERR_NONE || !node_history_add_batch(node, &view)) {
            break;
        }
        deliver_commit(node, &view);
        arena_fini(&arena);
    }
    arena_fini(&arena);
    return e;
}

/* ---- snapshots ---- */

/* Opens the one that is wanted, in place of what was being read. The owner is told with the first
 * batch, the header, which says of which time the state is. */
static enum err begin_load(struct node *node, struct store_error *why)
{
    struct node_snapshots *snapshots = &node->snapshots;
    char path[NODE_PATH_MAX];
    if (snapshots->load_place.offset == 0) {
        node_bootstrap_path(node, path);
    } else {
        node_snapshot_path(node, snapshots->load_place, path, NULL);
    }
    node_snapshot_close(snapshots->reader);
    TRY(node_snapshot_load(node->options.fs, path, false, &snapshots->reader, why));
    snapshots->load_wanted = false;
    if (!node_history_load(node, node_snapshot_header(snapshots->reader), snapshots->load_place)) {
        return store_fail(why, NODE_ERR_FORGOTTEN, "%s lacks committed records", path);
    }
    snapshots->loading = (struct node_snapshot_place){
        .end_offset = snapshots->load_place.offset,
        .epoch = snapshots->load_place.epoch,
        .append_timestamp_ms = node_snapshot_timestamp_ms(snapshots->reader),
        .continues = node->history.continues,
    };
    TELL(node, on_snapshot_begin, &snapshots->loading);
    return ERR_NONE;
}

static void end_load(struct node *node)
{
    struct node_snapshots *snapshots = &node->snapshots;
    node_snapshot_close(snapshots->reader);
    snapshots->reader = NULL;
    ASSERT(node->delivered <= snapshots->loading.end_offset);
    node->delivered = snapshots->loading.end_offset;
    log_info(node->options.log, "raft", "loaded a snapshot", "node=%d end=%" PRId64 " epoch=%d",
             node->options.node_id, snapshots->loading.end_offset, snapshots->loading.epoch);
    TELL(node, on_snapshot_end, &snapshots->loading);
}

/* One batch; ends with the last. */
static enum err load_batch(struct node *node, uint32_t *bytes, struct store_error *why)
{
    struct node_snapshots *snapshots = &node->snapshots;
    struct node_batch batch;
    bool got;
    enum err e = node_snapshot_next(snapshots->reader, &batch, &got);
    if (e != ERR_NONE) {
        return store_fail(why, e, "%s", node_snapshot_problem(snapshots->reader));
    }
    if (!got) {
        end_load(node);
        return ERR_NONE;
    }
    *bytes += batch.bytes;
    if (!batch.control) {
        TELL(node, on_snapshot, &batch);
    }
    return ERR_NONE;
}

/* A piece of the snapshot that the owner needs; false when there is nothing more. */
static bool tell_snapshot(struct node *node)
{
    struct node_snapshots *snapshots = &node->snapshots;
    struct store_error why = {{0}};
    uint32_t bytes = 0;
    enum err e = snapshots->load_wanted ? begin_load(node, &why) : ERR_NONE;
    while (e == ERR_NONE && snapshots->reader != NULL && bytes < NODE_READ_BYTES) {
        e = load_batch(node, &bytes, &why);
    }
    if (node_is_short(node, e)) {
        return true;
    }
    if (e != ERR_NONE) {
        log_error(node->options.log, "raft", "a snapshot cannot be loaded", "node=%d reason=\"%s\"",
                  node->options.node_id, why.text);
        node_break(node, e, "a snapshot cannot be loaded");
        return false;
    }
    return snapshots->reader != NULL;
}

/* ---- the rest ---- */

static void tell_resign(struct node *node)
{
    bool leads = node->view.role == RAFT_ROLE_LEADER && node->view.epoch == node->claimed;
    if (node->claimed != 0 && (!leads || node->broken)) {
        int32_t epoch = node->claimed;
        node->claimed = 0;
        TELL(node, on_resign, epoch);
    }
}

static void tell_leader(struct node *node)
{
    int32_t leader_id = node->view.leader_id;
    int32_t epoch = node->view.epoch;
    const struct node_address *address =
        leader_id < 0 ? NULL : node_address_find(&node->addresses, leader_id);
    /* An epoch without a leader is no news to somebody who knows that there is none. */
    bool same = leader_id == node->told_leader && (leader_id < 0 || epoch == node->told_epoch) &&
                (address != NULL) == node->told_address;
    if (same) {
        return;
    }
    node->told_leader = leader_id;
    node->told_epoch = epoch;
    node->told_address = address != NULL;
    node_own_entry_poke(node);
    TELL(node, on_leader, leader_id, epoch, address == NULL ? NULL : address->host,
         address == NULL ? 0 : address->port);
}

/* One piece of the log; false when there is nothing more. */
static bool tell_commits(struct node *node)
{
    int64_t to = node->view.high_watermark;
    if (node->delivered >= to || node->log.cutting) {
        return false;
    }
    struct slice bytes;
    enum err e = node_log_read(node, node->delivered, to, NODE_READ_BYTES, &bytes);
    if (e == ERR_NONE) {
        e = bytes.len == 0 ? ERR_CORRUPT : ERR_NONE;
    }
    if (e == ERR_NONE) {
        /* The callbacks may append and answer, which reads: the bytes must stay. */
        struct buf piece = node->log.bytes;
        node->log.bytes = (struct buf){0};
        e = deliver_batches(node, bytes);
        buf_fini(&piece);
    }
    if (node_is_short(node, e)) {
        return true;
    }
    if (e != ERR_NONE) {
        log_error(node->options.log, "raft", "a committed batch cannot be read",
                  "node=%d dir=%s offset=%" PRId64 " error=%s reason=\"%s\"", node->options.node_id,
                  node->log_dir, node->delivered, err_name(e), store_cause(e));
        node_break(node, e, "the committed log cannot be read");
        return false;
    }
    return node->delivered < to;
}

static void tell_claim(struct node *node)
{
    const struct node_view *view = &node->view;
    /* Still so in the core, or the end of it is on its way here. */
    bool leads = view->role == RAFT_ROLE_LEADER && raft_role(node->raft) == RAFT_ROLE_LEADER &&
                 raft_epoch(node->raft) == view->epoch;
    /* Everything in the log, the leader's own first record included; and a change of the voters, if
     * one came before the owner had heard it all. */
    bool knows = node->delivered == raft_log_end(node->raft);
    if (!leads || !knows || node->claimed == view->epoch) {
        return;
    }
    node->claimed = view->epoch;
    TELL(node, on_claim, view->epoch, node->delivered);
}

static void tell_fatal(struct node *node)
{
    /* A full disk is no failure. It only ends the handover of a node that was told to leave. */
    bool leaves_full = node->shutdown_done != NULL && node->broken_error == ERR_NO_SPACE;
    if (node->broken && node->broken_why != NULL && !leaves_full) {
        const char *why = node->broken_why;
        node->broken_why = NULL;
        TELL(node, on_fatal, node->broken_error, why);
    }
}

static void tell_shutdown(struct node *node)
{
    bool through = node->shutdown_through || node->broken;
    if (node->shutdown_done != NULL && through && !node_disk_busy(node) && !node->shutdown_told) {
        node->shutdown_told = true;
        node->shutdown_done(node->shutdown_arg);
    }
}

void node_tell(void *arg)
{
    struct node *node = arg;
    bool more = false;
    if (node->started) {
        tell_resign(node);
        tell_leader(node);
        more = !node->broken && tell_snapshot(node);
        more = more || (!node->broken && tell_commits(node));
        if (!node->broken && !more) {
            tell_claim(node);
        }
        node_change_tell(node);
        tell_fatal(node);
    }
    node_tell_reads(node);
    tell_shutdown(node);
    if (more) {
        node_notify(node);
    }
}
