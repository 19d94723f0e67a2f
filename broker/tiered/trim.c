/* The start of a tiered log: DeleteRecords, retention and switching off.
 *
 * The log start is raised first, which needs no store. A second commit drops the segments below it
 * from the list, and the sweep deletes them after that. */
#include "broker/clock.h"
#include "broker/tiered/private.h"

static void on_committed(void *arg, enum err e)
{
    struct tiered_leader *leader = arg;
    tiered_change_free(leader->trim.change);
    leader->trim.change = NULL;
    tiered_task_ended(leader, &leader->trim.task, "log start not committed", e);
}

/* In place of a change that is under way. */
static void commit(struct tiered_leader *leader, enum tiered_edit_kind kind, int64_t offset)
{
    tiered_change_free(leader->trim.change);
    leader->trim.kind = kind;
    leader->trim.change = tiered_change_new(leader->replica, on_committed, leader);
    tiered_change_commit(leader->trim.change,
                         &(struct tiered_edit){.kind = kind, .offset = offset});
}

static void expire(struct tiered_leader *leader, int64_t offset)
{
    const struct replica *r = leader->replica;
    log_info(r->broker->log, "tiered", "old records deleted",
             "partition=%s-%d from=%" PRId64 " to=%" PRId64, r->topic, r->index,
             replica_log_start(r), offset);
    commit(leader, TIERED_EDIT_RAISE_START, offset);
}

/* ---- retention ---- */

/* Only committed segments count, and no byte counts twice. lag_bytes is never too high. */
static struct remote_retention retention_now(const struct tiered_leader *leader)
{
    struct replica_limits limits = leader->replica->remote->config.retention;
    int64_t now_ms = broker_clock_earliest_ms(leader->tiered->broker);
    int64_t bytes = tiered_pointer(leader)->bytes + leader->copy.lag_bytes;
    return (struct remote_retention){
        .expired_before_ms = limits.ms < 0 || now_ms < 0 ? INT64_MIN : now_ms - limits.ms,
        .excess_bytes = limits.bytes < 0 ? 0 : bytes - limits.bytes};
}

static bool knows_manifest(const struct tiered_leader *leader)
{
    return metadata_object_id_eq(leader->trim.of_manifest, tiered_pointer(leader)->manifest);
}

/* Where the log starts if the whole remote part goes, with local segments behind it; else −1. It
 * needs no store, so retention bounds the disk while the store is away. */
static int64_t start_beyond_remote(struct tiered_leader *leader)
{
    struct replica *r = leader->replica;
    struct replica_limits limits = r->remote->config.retention;
    bool has_expired = replica_remote_part(r) == NULL ||
                       (knows_manifest(leader) &&
                        leader->trim.newest_ms < retention_now(leader).expired_before_ms);
    int64_t now_ms = broker_clock_earliest_ms(r->broker);
    struct store_retention retention = {.bytes = limits.bytes,
                                        .ms = has_expired && now_ms >= 0 ? limits.ms : -1,
                                        .now_ms = now_ms,
                                        .high_watermark = r->part.high_watermark};
    int64_t from = max_i64(tiered_pointer(leader)->end_offset, replica_local_start(r));
    int64_t end = tiered_leader_expired_end(leader, retention, from);
    return has_expired || end > from ? end : -1;
}

/* `*oldest` is the first page, or the manifest if it has none. */
static enum err load_oldest(struct tiered_leader *leader, const struct remote_manifest **oldest)
{
    const struct remote_manifest *manifest = NULL;
    struct tiered_wait *wait = &leader->trim.wait;
    TRY(tiered_leader_manifest(leader, REMOTE_MANIFEST, tiered_pointer(leader)->manifest, wait,
                               &manifest));
    *oldest = manifest;
    if (manifest->page_count > 0) {
        TRY(tiered_leader_manifest(leader, REMOTE_PAGE, manifest->pages[0].id, wait, oldest));
    }
    if ((*oldest)->segment_count == 0) {
        return ERR_CORRUPT;
    }
    leader->trim.of_manifest = manifest->id;
    leader->trim.oldest = (*oldest)->segments[0];
    leader->trim.newest_ms = remote_manifest_summary(manifest).max_timestamp;
    for (size_t i = 0; i < manifest->segment_count; i++) {
        leader->trim.newest_ms =
            max_i64(leader->trim.newest_ms, remote_segment_newest_ms(&manifest->segments[i]));
    }
    return ERR_NONE;
}

/* Goes through at most one page. The pointer's bytes are those of live segments only once the
 * prefix is dropped. */
static enum err trim_remote(struct tiered_leader *leader)
{
    const struct remote_manifest *oldest = NULL;
    if (!knows_manifest(leader)) {
        TRY(load_oldest(leader, &oldest));
    }
    if (leader->trim.oldest.end_offset <= tiered_pointer(leader)->start_offset) {
        commit(leader, TIERED_EDIT_DROP_PREFIX, -1);
        return ERR_NONE;
    }
    struct remote_retention retention = retention_now(leader);
    if (remote_retention_count(retention, &leader->trim.oldest, 1) > 0) {
        TRY(load_oldest(leader, &oldest));
        size_t count = remote_retention_count(retention, oldest->segments, oldest->segment_count);
        expire(leader, oldest->segments[count - 1].end_offset);
    }
    return ERR_NONE;
}

/* ---- what is due ---- */

static bool any_keeps_recalled(const struct replica *r)
{
    bool keeps = replica_keeps_recalled(r);
    for (int i = 0; i < r->part.remotes_count; i++) {
        const struct partition_remote *follower = &r->part.remotes[i];
        keeps |= follower->recalled && follower->pointer_version == replica_pointer_version(r);
    }
    return keeps;
}

/* Copying begins at an empty pointer at the local start. And a pointer that was refused, or that
 * would end a recall which was given up, cannot turn up any more once another has its version. */
static bool needs_new_version(const struct tiered_leader *leader)
{
    const struct replica *r = leader->replica;
    const struct replica_remote *remote = r->remote;
    bool is_astray =
        replica_remote_part(r) == NULL && remote->config.enabled &&
        (remote->pointer.version == 0 || remote->pointer.end_offset != replica_local_start(r));
    return is_astray || (remote->config.copies && any_keeps_recalled(r)) ||
           (remote->committing && !leader->changes.awaited && list_empty(&leader->changes.queue));
}

/* What needs no store. False: nothing of that is due. */
static bool commit_offsets(struct tiered_leader *leader)
{
    const struct replica *r = leader->replica;
    int64_t start = replica_log_start(r);
    if (r->remote->wanted_start > start) {
        commit(leader, TIERED_EDIT_RAISE_START, r->remote->wanted_start);
        return true;
    }
    struct tiered_edit discard;
    if (tiered_discard_next(leader, &discard)) {
        commit(leader, discard.kind, discard.offset);
        return true;
    }
    if (needs_new_version(leader)) {
        commit(leader, TIERED_EDIT_RAISE_START, start);
        return true;
    }
    int64_t beyond = replica_is_tiered(r) ? start_beyond_remote(leader) : -1;
    if (beyond > start) {
        expire(leader, beyond);
    }
    return beyond > start;
}

void tiered_trim_check(struct tiered_leader *leader)
{
    bool is_busy = leader->trim.change != NULL;
    if (leader->trim.task.rests || (is_busy && leader->trim.kind != TIERED_EDIT_DROP_PREFIX)) {
        return;
    }
    if (commit_offsets(leader) || is_busy || replica_remote_part(leader->replica) == NULL) {
        return;
    }
    if (leader->replica->remote->config.discard && leader->discard.waits == 0) {
        return; /* replicas count the pointers until then */
    }
    enum err e = trim_remote(leader);
    if (e != ERR_NONE && e != ERR_WOULD_BLOCK) {
        tiered_task_ended(leader, &leader->trim.task, "remote retention not checked", e);
    }
}

static void on_downloaded(struct tiered_wait *wait)
{
    tiered_leader_wake(container_of(wait, struct tiered_leader, trim.wait));
}

void tiered_trim_start(struct tiered_leader *leader)
{
    list_init(&leader->trim.wait.node);
    leader->trim.wait.ready = on_downloaded;
}

void tiered_trim_stop(struct tiered_leader *leader)
{
    list_remove(&leader->trim.wait.node);
    tiered_change_free(leader->trim.change);
}
