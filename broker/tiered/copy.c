/* Copies a leader's log to the store: when, and in which order among a broker's partitions.
 *
 * A copy makes one commit. It builds a segment when it has its turn, and the next one while that is
 * being uploaded, for as long as more is due and no other partition waits. */
#include "base/mem.h"
#include "broker/replica/log/gap.h"
#include "broker/replica/log/txn.h"
#include "broker/tiered/build.h"
#include "store/log/view.h"

enum {
    SEGMENTS_PER_COMMIT = 8,
    MEMORY_BYTES = 4 * REMOTE_SEGMENT_BYTES, /* of the segments being built or uploaded */
    DEFAULT_UPLOADS_MAX = 10,
    THROTTLE_MS = 50
};

struct tiered_copy {
    struct tiered_leader *leader;
    struct list in_queue;
    struct tiered_wait wait;    /* for the footer before */
    struct tiered_build *build; /* NULL until that is there */
    struct tiered_change *change;
    int64_t from;      /* the end of what it has built */
    int64_t goal;      /* due because of its age; else 0 */
    int64_t least_end; /* it commits nothing unless it gets that far */
    int puts;          /* under way */
    bool is_complete;  /* it builds no more */
    bool is_committing;
    struct remote_segment *segments;
    size_t count;
    int32_t end_epoch;
};

/* ---- how far behind the store is ---- */

static int64_t copied_end(const struct tiered_leader *leader)
{
    return max_i64(tiered_pointer(leader)->end_offset, replica_local_start(leader->replica));
}

/* A new leader's high watermark may be below that of the last one. */
static int64_t committed_end(const struct replica *r)
{
    return max_i64(r->part.high_watermark, r->part.epoch_start_offset);
}

/* If the place of `offset` in its segment is not cached, that segment does not count. */
static int64_t bytes_from(struct replica *r, int64_t offset, bool *is_exact)
{
    int64_t bytes = 0;
    store_log_nowait_begin(r->log);
    *is_exact = store_log_bytes_from(r->log, offset, &bytes) == ERR_NONE;
    (void)store_log_nowait_end(r->log);
    return bytes;
}

void tiered_copy_measure(struct tiered_leader *leader)
{
    struct replica *r = leader->replica;
    int64_t end = copied_end(leader);
    bool is_exact = false;
    int64_t bytes = bytes_from(r, end, &is_exact);
    bool keeps = !is_exact && leader->copy.lag_from == end;
    leader->copy.lag_bytes = keeps ? max_i64(leader->copy.lag_bytes, bytes) : bytes;
    leader->copy.lag_from = end;
    if (leader->copy.mark_offset >= 0 && end >= leader->copy.mark_offset) {
        leader->copy.copied_up_to_ms = leader->copy.mark_ms;
        leader->copy.mark_offset = -1;
    }
    if (end >= committed_end(r)) {
        leader->copy.copied_up_to_ms = net_wall_ms(r->broker->loop);
    }
}

/* ---- what is due ---- */

static bool is_held_back(const struct replica *r)
{
    struct replica_limits lag = r->remote->config.copy_lag;
    return lag.ms != 0 && lag.bytes != 0 && !replica_lacks_space(r);
}

/* Also if the clock has gone back, since the age is not known then. */
static bool is_overdue(const struct tiered_leader *leader)
{
    const struct broker *broker = leader->tiered->broker;
    int64_t waited_ms = net_wall_ms(broker->loop) - leader->copy.copied_up_to_ms;
    return waited_ms < 0 ||
           waited_ms >= settings_long(broker->settings, "craft.remote.max.lag.ms") / 3;
}

/* Local retention would remove the segment of `from`, if that had been copied. */
static bool has_expired_locally(struct tiered_leader *leader, int64_t from)
{
    struct replica *r = leader->replica;
    struct replica_limits local = r->remote->config.local_retention;
    if (!replica_is_online(r) || from >= replica_last_stable_offset(r)) {
        return false;
    }
    struct store_retention retention = {.bytes = local.bytes,
                                        .ms = local.ms,
                                        .high_watermark = replica_last_stable_offset(r),
                                        .now_ms = net_wall_ms(r->broker->loop),
                                        .ignores_future = true};
    return tiered_leader_expired_end(leader, retention, from) > from;
}

/* Up to where the log is to be copied now; at most `from` if nothing is due. */
static int64_t due_end(struct tiered_leader *leader, int64_t from, int64_t goal)
{
    struct replica *r = leader->replica;
    if (!replica_is_online(r) || !r->remote->config.copies) {
        return from;
    }
    int64_t stable = replica_last_stable_offset(r);
    if (stable <= from || from < replica_local_start(r) || from < r->remote->wanted_end) {
        return stable;
    }
    if (is_held_back(r)) {
        struct replica_limits lag = r->remote->config.copy_lag;
        struct store_retention held = {.bytes = lag.bytes,
                                       .ms = lag.ms,
                                       .high_watermark = stable,
                                       .now_ms = net_wall_ms(r->broker->loop),
                                       .ignores_future = true};
        return tiered_leader_expired_end(leader, held, from);
    }
    bool is_exact = false;
    bool is_due = from < goal || from < store_log_active_base(r->log) ||
                  bytes_from(r, from, &is_exact) >= REMOTE_SEGMENT_BYTES;
    return is_due ? stable : from;
}

/* Each replica has compacted its log on its own, so the records of two leaders do not fit together:
 * one may still have a value whose tombstone the other has removed. The first commit therefore
 * covers all that any replica may have compacted, which is all that is stable. */
static bool must_copy_all(const struct replica *r)
{
    return replica_remote_part(r) == NULL &&
           (r->config.compact || r->compaction.done_to > replica_local_start(r));
}

/* How far the next commit must reach. */
static int64_t least_end(struct replica *r)
{
    if (replica_remote_part(r) != NULL) {
        return 0;
    }
    return max_i64(replica_highest_local_start(r),
                   must_copy_all(r) ? replica_last_stable_offset(r) : 0);
}

static int64_t next_end(const struct tiered_copy *copy)
{
    struct replica *r = copy->leader->replica;
    if (copy->from < copy->least_end && replica_is_online(r) && r->remote->config.copies) {
        return replica_last_stable_offset(r);
    }
    return due_end(copy->leader, copy->from, copy->goal);
}

/* ---- one copy ---- */

void tiered_copy_stop(struct tiered_leader *leader)
{
    struct tiered_copy *copy = leader->copy.running;
    if (copy == NULL) {
        return;
    }
    leader->copy.running = NULL;
    list_remove(&copy->in_queue);
    list_remove(&copy->wait.node);
    tiered_build_free(copy->build);
    tiered_change_free(copy->change);
    mem_free(copy->segments);
    mem_free(copy);
}

static void end_copy(struct tiered_leader *leader, enum err e)
{
    tiered_copy_stop(leader);
    leader->replica->traffic->counts.remote_copy_errors += e != ERR_NONE && e != ERR_BUSY;
    tiered_task_ended(leader, &leader->copy.task, "records not copied", e);
}

static void maybe_commit(struct tiered_copy *copy)
{
    if (!copy->is_complete || copy->puts > 0) {
        return;
    }
    if (copy->count == 0 || copy->from < copy->least_end) {
        end_copy(copy->leader, ERR_BUSY);
        return;
    }
    copy->is_committing = true;
    tiered_change_commit(copy->change, &(struct tiered_edit){.kind = TIERED_EDIT_APPEND,
                                                             .segments = copy->segments,
                                                             .count = copy->count,
                                                             .end_epoch = copy->end_epoch});
}

static void note_committed(const struct tiered_copy *copy)
{
    const struct replica *r = copy->leader->replica;
    int64_t bytes = 0;
    for (size_t i = 0; i < copy->count; i++) {
        bytes += copy->segments[i].bytes;
    }
    r->traffic->counts.remote_copy_bytes += bytes;
    log_debug(r->broker->log, "tiered", "copied",
              "partition=%s-%d from=%" PRId64 " to=%" PRId64 " segments=%zu bytes=%" PRId64,
              r->topic, r->index, copy->segments[0].base_offset, copy->from, copy->count, bytes);
}

static void on_change(void *arg, enum err e)
{
    struct tiered_copy *copy = arg;
    if (e == ERR_NONE && !copy->is_committing) {
        copy->puts--;
        maybe_commit(copy);
        return;
    }
    if (e == ERR_NONE) {
        note_committed(copy);
    }
    end_copy(copy->leader, e);
}

static void on_built(void *arg, enum err e, struct tiered_built *built)
{
    struct tiered_copy *copy = arg;
    struct broker_tiered *tiered = copy->leader->tiered;
    int64_t now_ms = net_now_ms(tiered->broker->loop);
    if (e != ERR_NONE && (copy->count == 0 || copy->from < copy->least_end)) {
        end_copy(copy->leader, e);
        return;
    }
    if (e == ERR_NONE) {
        broker_throttle_take(&tiered->throttle, (int64_t)built->object.len, now_ms);
        tiered_change_put(copy->change, &built->object, &built->segment);
        copy->leader->replica->traffic->counts.remote_copies++;
        copy->puts++;
        copy->segments = mem_realloc(copy->segments, (copy->count + 1) * sizeof *copy->segments);
        copy->segments[copy->count++] = built->segment;
        copy->from = built->segment.end_offset;
        copy->end_epoch = built->end_epoch;
    }
    if (copy->from < copy->least_end ||
        (e == ERR_NONE && copy->count < SEGMENTS_PER_COMMIT && list_empty(&tiered->copies) &&
         !broker_throttle_exceeded(&tiered->throttle, now_ms) && next_end(copy) > copy->from)) {
        list_add_tail(&tiered->copies, &copy->in_queue);
    } else {
        copy->is_complete = true;
        maybe_commit(copy);
    }
}

/* The epochs and producers at the pointer's end are in the last footer. */
static enum err load_state(struct tiered_copy *copy, struct remote_state *out)
{
    const struct replica *r = copy->leader->replica;
    const struct metadata_remote *remote = replica_remote_part(r);
    struct tiered_cache *cache = copy->leader->tiered->cache;
    if (cache == NULL) {
        return ERR_CONFIG;
    }
    TRY(tiered_claim_error(copy->leader->tiered));
    if (r->remote->pointer.end_offset != copy->from) {
        return ERR_BUSY;
    }
    if (remote == NULL) {
        return ERR_NONE;
    }
    struct tiered_position position = {
        .partition = tiered_partition(r), .manifest = remote->manifest, .offset = copy->from - 1};
    struct remote_segment last;
    const struct remote_footer *footer = NULL;
    list_remove(&copy->wait.node);
    TRY(tiered_cache_find(cache, &position, &copy->wait, &last));
    TRY(tiered_cache_footer(cache, &position.partition, &last, &copy->wait, &footer));
    *out = footer->state;
    return ERR_NONE;
}

static void on_downloaded(struct tiered_wait *wait)
{
    tiered_leader_wake(container_of(wait, struct tiered_copy, wait)->leader);
}

static void maybe_start(struct tiered_leader *leader)
{
    struct replica *r = leader->replica;
    const struct metadata_remote *pointer = tiered_pointer(leader);
    int64_t from = pointer->end_offset;
    bool has_gap = from < replica_local_start(r);
    if (pointer->version == 0 || leader->copy.task.rests ||
        (replica_remote_part(r) == NULL && from != replica_local_start(r))) {
        return;
    }
    if (r->part.high_watermark < r->producers.markers_unknown_below) {
        return; /* a transaction may seem stable although its marker is not replicated */
    }
    if (must_copy_all(r) && r->part.high_watermark < committed_end(r)) {
        return; /* the last leader may have known more to be stable */
    }
    bool is_late =
        leader->copy.may_be_overdue && (is_overdue(leader) || has_expired_locally(leader, from));
    int64_t goal = is_late ? committed_end(r) : 0;
    if (due_end(leader, from, goal) <= from || least_end(r) > replica_last_stable_offset(r)) {
        return;
    }
    if (has_gap) {
        log_error(r->broker->log, "tiered", "records are neither local nor remote",
                  "partition=%s-%d from=%" PRId64 " to=%" PRId64, r->topic, r->index, from,
                  replica_local_start(r));
    }
    leader->copy.may_be_overdue = false;
    if (leader->copy.mark_offset < 0) {
        leader->copy.mark_offset = committed_end(r);
        leader->copy.mark_ms = net_wall_ms(r->broker->loop);
    }
    struct tiered_copy *copy = MEM_NEW(struct tiered_copy);
    *copy = (struct tiered_copy){.leader = leader,
                                 .wait.ready = on_downloaded,
                                 .from = from,
                                 .goal = goal,
                                 .least_end = least_end(r)};
    list_init(&copy->in_queue);
    list_init(&copy->wait.node);
    leader->copy.running = copy;
}

void tiered_copy_check(struct tiered_leader *leader)
{
    if (leader->copy.running == NULL) {
        maybe_start(leader);
    }
    struct tiered_copy *copy = leader->copy.running;
    if (copy == NULL || copy->build != NULL) {
        return;
    }
    struct remote_state state = {0};
    enum err e = load_state(copy, &state);
    if (e == ERR_NONE) {
        copy->build = tiered_build_new(leader, copy->from, &state, on_built, copy);
        copy->change = tiered_change_new(leader->replica, on_change, copy);
        list_add_tail(&leader->tiered->copies, &copy->in_queue);
    } else if (e != ERR_WOULD_BLOCK) {
        end_copy(leader, e);
    }
}

/* ---- turns ---- */

/* A segment's size is known only when it is built, so under a limit of the rate one is built at a
 * time. */
static bool has_capacity(const struct broker_tiered *tiered)
{
    int64_t uploads_max =
        settings_int(tiered->broker->settings, "remote.log.manager.copier.thread.pool.size");
    int64_t bytes = (int64_t)(tiered->building + 1) * REMOTE_SEGMENT_BYTES + tiered->upload_bytes;
    return bytes <= MEMORY_BYTES &&
           tiered->building + tiered->uploads <
               (uploads_max < 0 ? DEFAULT_UPLOADS_MAX : uploads_max) &&
           (tiered->building == 0 || tiered->throttle.rate == INT64_MAX);
}

bool tiered_uploads_are_throttled(struct broker_tiered *tiered)
{
    const struct broker *broker = tiered->broker;
    broker_throttle_set_rate(
        &tiered->throttle,
        settings_long(broker->settings, "remote.log.manager.copy.max.bytes.per.second"));
    return broker_throttle_exceeded(&tiered->throttle, net_now_ms(broker->loop));
}

void tiered_copies_admit(struct broker_tiered *tiered)
{
    while (!list_empty(&tiered->copies) && has_capacity(tiered)) {
        if (tiered_uploads_are_throttled(tiered)) {
            if (!net_timer_is_set(&tiered->check_timer)) {
                net_timer_set(&tiered->check_timer, THROTTLE_MS);
            }
            return;
        }
        struct tiered_copy *copy = LIST_ENTRY(tiered->copies.next, struct tiered_copy, in_queue);
        int64_t end = next_end(copy);
        list_remove(&copy->in_queue);
        /* Otherwise the log start has passed it. */
        bool continues = tiered_pointer(copy->leader)->end_offset <= copy->from;
        if (end > copy->from && continues) {
            tiered_build_next(copy->build, end);
        } else {
            copy->is_complete = true;
            maybe_commit(copy);
        }
    }
}
