/* Invariants of the log start offset. A leader deletes what clients asked for and what the topic's
 * retention lets go (X-DELETED); a follower only what a leader has deleted; and any replica
 * what a committed pointer covers. */
#include <stdlib.h>

#include "base/grow.h"
#include "tests/sim/cluster/check/state.h"

/* The last committed batch below the offset that the checks have seen; NULL: none. */
static const struct check_batch *batch_before(const struct check_log *log, int64_t offset)
{
    const struct check_batch *batch = check_log_find(log, offset - 1);
    for (int64_t i = log->count - 1; batch == NULL && i >= 0; i--) {
        batch = log->at[i].last_offset < offset ? &log->at[i] : NULL;
    }
    return batch;
}

static bool exceeds_size(const struct check_partition *p, const struct check_log *log,
                         int64_t start)
{
    return p->retention_bytes >= 0 &&
           log->bytes_reached - check_log_position(log, start) >= p->retention_bytes;
}

/* The batch with the newest timestamp of those that only their age can have deleted. */
static const struct check_batch *newest_deleted(const struct check_partition *p,
                                                const struct check_log *log, int64_t start)
{
    const struct check_batch *newest = batch_before(log, start);
    if (newest == NULL || newest->max_timestamp < 0) {
        return newest;
    }
    for (int64_t i = newest - log->at; i >= 0; i--) {
        const struct check_batch *b = &log->at[i];
        if (b->base_offset < p->deleted_to || exceeds_size(p, log, b->last_offset + 1)) {
            break;
        }
        newest = b->max_timestamp > newest->max_timestamp ? b : newest;
    }
    return newest;
}

/* Can one of these clocks have found the batch older than retention.ms? One without a timestamp
 * ages by the clocks of the replicas. */
static bool has_aged(const struct sim_world *world, const struct check_partition *p,
                     const struct check_batch *b, uint32_t clocks)
{
    if (b->max_timestamp < 0) {
        struct sim_interval age = {check_clocks(p, CHECK_REPLICA, b->sent_us), clocks, b->sent_us,
                                   INT64_MAX};
        struct sim_readings readings = sim_readings_in(world, age);
        return min_i64(readings.age_ms, sim_confirmable_ms(world) - readings.earliest_ms) >
               p->retention_ms;
    }
    /* A clock that has jumped back far enough is outvoted, and deletes on time. */
    struct sim_readings readings = sim_readings_since(world, clocks, b->seen_us);
    int64_t now_ms = max_i64(sim_deletion_time_ms(world, readings.latest_ms),
                             sim_deletion_time_ms(world, readings.earliest_ms));
    return now_ms - b->max_timestamp > p->retention_ms;
}

static bool is_too_old(struct sim_machine *m, const struct check_partition *p, int64_t start,
                       bool is_new)
{
    const struct check_batch *newest = newest_deleted(p, &p->log, start);
    if (p->retention_ms < 0 || newest == NULL) {
        return false;
    }
    /* The process before may have had a clock that has jumped back since. */
    if (newest->max_timestamp < 0 || is_new) {
        return has_aged(m->world, p, newest, sim_clock_of(m));
    }
    int64_t now_ms = net_wall_ms(m->loop) + (sim_host_ahead_us(m->host) + 999) / 1000;
    return sim_deletion_time_ms(m->world, now_ms) - newest->max_timestamp > p->retention_ms;
}

/* A new process may have lost the end of the log: then the size counts that the log had, less what
 * is gone from its beginning. */
static bool is_too_much(const struct check_partition *p, const struct check_replica *before,
                        const struct store_log *log, bool is_new)
{
    int64_t left = is_new ? before->size : (int64_t)store_log_size(log);
    for (int64_t i = 0; is_new && i < p->log.count; i++) {
        const struct check_batch *b = &p->log.at[i];
        bool gone = b->base_offset >= before->start && b->last_offset < store_log_start_offset(log);
        left -= gone ? b->size : 0;
    }
    return p->retention_bytes >= 0 && left >= p->retention_bytes;
}

static bool has_expired(struct sim_machine *m, const struct check_partition *p,
                        const struct store_log *log)
{
    const struct check_replica *before = &p->replicas[m->index];
    bool is_new = before->life != m->life;
    return is_too_old(m, p, store_log_start_offset(log), is_new) ||
           is_too_much(p, before, log, is_new);
}

/* G-FOLLOWER. What a new process finds may have been decided by the one before. */
static bool may_decide(const struct sim_machine *m, const struct check_partition *p,
                       const struct broker_server_partition *view)
{
    int64_t since_us = p->replicas[m->index].life != m->life ? 0 : sim_now_us(m->world);
    return view->state->state.replicas_count == 1 ||
           (check_clocks(p, CHECK_LEADER, since_us) & sim_clock_of(m)) != 0;
}

static void judge(struct sim_checks *checks, struct sim_machine *m, const struct check_partition *p,
                  const struct broker_server_partition *view)
{
    int64_t start = store_log_start_offset(view->log);
    const struct sim_machine *lacks = check_who_lacks(checks, p, start);
    sim_tally(checks->world->report, "logs shortened by retention", 1);
    if (lacks != NULL) {
        sim_fail(checks->world, "LogStartWithinHighWatermark: what is deleted was not committed",
                 "%s %s-%d begins at %" PRId64 ", which %s does not have", m->name, view->topic,
                 view->index, start, lacks->name);
    }
    if (p->share_state != NULL) { /* X-DELETED */
        int64_t needed = check_share_state_needed(p->share_state);
        sim_tally(checks->world->report, "share state logs pruned", 1);
        if (start > needed) {
            sim_fail(checks->world, "PruningKeeps: no snapshot has replaced what is deleted",
                     "%s %s-%d begins at %" PRId64 ", and %" PRId64 " is needed", m->name,
                     view->topic, view->index, start, needed);
        }
    } else if (!has_expired(m, p, view->log)) {
        sim_fail(checks->world,
                 p->pointer.remote.version > 0 ? "LocalCopyStays: what is deleted is not copied"
                                               : "RetentionKeeps: what is deleted had to stay",
                 "%s %s-%d begins at %" PRId64 " instead of %" PRId64 " and has %" PRIu64 " bytes",
                 m->name, view->topic, view->index, start, p->deleted_to,
                 store_log_size(view->log));
    } else if (!may_decide(m, p, view)) {
        sim_fail(checks->world, "FollowerKeeps: a follower has deleted what its leader has",
                 "%s %s-%d begins at %" PRId64 " instead of %" PRId64, m->name, view->topic,
                 view->index, start, p->deleted_to);
    }
}

static bool is_candidate(const struct sim_checks *checks, const struct sim_machine *m,
                         const struct check_partition *p)
{
    const struct metadata_partition *state = check_state_of(checks, p);
    return state == NULL || check_is_candidate(state, m->node_id);
}

/* G-TIER-LOCAL. A recall does not wait for a replica that has moved away, or that is added or loses
 * its disk as it ends. That one may lack what was copied, until it is a candidate. */
static int64_t copied_end(const struct sim_checks *checks, const struct sim_machine *m,
                          const struct check_partition *p)
{
    bool is_awaited = is_candidate(checks, m, p) ||
                      (p->replicas[m->index].established && !check_is_recovering(p, m));
    return is_awaited ? check_remote_end(p) : p->tiering.ever_copied_to;
}

static void note_end(struct check_log *known, const struct store_log *log)
{
    int64_t base = check_log_position(known, store_log_base_offset(log));
    known->bytes_reached = max_i64(known->bytes_reached, base + (int64_t)store_log_size(log));
}

void check_log_start(struct sim_checks *checks, struct sim_machine *m, struct check_partition *p,
                     const struct broker_server_partition *view)
{
    int64_t start = store_log_start_offset(view->log);
    /* X-DAMAGE: it may lack its first segments, but must not report that start (G-FOLLOWER). */
    if (p->replicas[m->index].altered && view->state->role != PARTITION_ROLE_LEADER) {
        return;
    }
    if (p->was_altered) { /* also a follower that has had to restart there (G-KEPT) */
        start = min_i64(start, view->state->unconfirmed_from);
    }
    note_end(&p->log, view->log);
    if (start > p->replicas[m->index].start && start <= check_remote_end(p) &&
        start > p->deleted_to) {
        sim_tally(checks->world->report, "remote local starts raised", 1);
    }
    if (start > max_i64(p->deleted_to, copied_end(checks, m, p))) {
        check_note_roles(checks, p); /* news of its election may have come since the last look */
        judge(checks, m, p, view);
        sim_check_may_delete(checks->world, p, start);
    }
    p->replicas[m->index].established |= is_candidate(checks, m, p);
    p->replicas[m->index].had_gap |=
        p->pointer.remote.version > 0 && start > p->pointer.remote.end_offset;
    p->replicas[m->index].start = start;
    p->replicas[m->index].size = (int64_t)store_log_size(view->log);
}

void check_note_size(struct check_partition *p, const struct store_log *log)
{
    note_end(&p->copied, log);
}

/* The leader has decided some time ago, by its clock and by the size that its log had. */
static bool may_retention_delete(const struct sim_world *world, const struct check_partition *p,
                                 const struct check_log *log, int64_t start)
{
    const struct check_batch *newest = newest_deleted(p, log, start);
    return exceeds_size(p, log, start) ||
           (p->retention_ms >= 0 && newest != NULL &&
            has_aged(world, p, newest, check_clocks(p, CHECK_LEADER, newest->seen_us)));
}

void check_remote_start(struct sim_checks *checks, struct check_partition *p,
                        const struct metadata_remote *old)
{
    int64_t start = p->pointer.remote.start_offset;
    /* X-UNCLEAN and X-ALL-LOSSY spare what is copied (G-TIER-DURABLE), and only that. */
    bool is_kept = p->standing == CHECK_KEPT;
    int64_t judged = is_kept ? start : min_i64(start, p->copied.end);
    if (judged <= max_i64(p->deleted_to, old->start_offset)) {
        return;
    }
    sim_tally(checks->world->report, "remote parts shortened by retention", 1);
    sim_tally(checks->world->report, "remote parts shortened after a loss", !is_kept);
    if (!may_retention_delete(checks->world, p, is_kept ? &p->log : &p->copied, judged)) {
        sim_fail(checks->world, "RetentionKeeps: a pointer deletes what had to stay",
                 "%.*s-%d begins at %" PRId64 " instead of %" PRId64,
                 SLICE_ARG(metadata_topic_by_id(checks->image, p->topic_id)->name), p->index, start,
                 p->deleted_to);
    }
    sim_check_may_delete(checks->world, p, start);
}

void sim_check_may_delete(struct sim_world *world, struct check_partition *p, int64_t offset)
{
    if (offset > p->deleted_to) {
        p->deleted_to = offset;
        p->deletions = GROW(&world->arena, p->deletions, p->deletion_count);
        p->deletions[p->deletion_count++] = (struct check_deletion){offset, sim_now_us(world)};
    }
}

int64_t sim_check_deleted_us(const struct check_partition *p, int64_t offset)
{
    for (int i = 0; i < p->deletion_count; i++) {
        if (offset < p->deletions[i].offset) {
            return p->deletions[i].since_us;
        }
    }
    return INT64_MAX;
}

int64_t sim_check_deleted_to(const struct check_partition *p)
{
    return p->deleted_to;
}

/* Reads names only: a broker with a full disk may not have opened its logs. */
void sim_check_expired(const struct sim_machine *m, const char *name, int64_t before_us)
{
    struct sim_world *world = m->world;
    const struct metadata_topic *topic =
        metadata_topic_by_name(world->checks->image, slice_str(name));
    ASSERT(topic != NULL);
    for (int32_t index = 0; index < topic->partition_count; index++) {
        const struct check_partition *p = check_partition_find(world->checks, topic->id, index);
        const char *dir = arena_printf(&world->arena, "/data/%s-%d", name, index);
        struct store_names names = sim_list_dir(m, dir);
        int segments = 0;
        for (size_t i = 0; i < names.count; i++) {
            if (!sim_ends_with(names.at[i], ".log") || segments++ == 0) {
                continue;
            }
            int64_t base = strtoll(names.at[i], NULL, 10);
            const struct check_batch *last = check_log_find(&p->log, base - 1);
            if (last != NULL && last->seen_us < before_us) {
                sim_fail(world, "ExpiredGoes: a replica keeps a segment that has expired",
                         "%s %s below offset %" PRId64, m->name, dir, base);
            }
        }
        store_names_fini(&names);
    }
}
