/* See conflict.h. */
#include "broker/replica/log/conflict.h"

#include "base/grow.h"
#include "base/mem.h"
#include "broker/replica/log/cut.h"
#include "broker/replica/log/remote.h"
#include "broker/replica/replicas_private.h"

/* In one heartbeat; each becomes a metadata record. */
enum { TAKEOVERS_MAX = 10000 };

struct replica_conflict {
    struct list node; /* in broker_replicas.conflicts */
    const struct replica *replica;
    int32_t takeover_epoch; /* the partition epoch in which it asks to lead; -1: it does not */
    struct wire_log_conflict description;
};

enum conflict_action conflict_decide(struct conflict_case c)
{
    if (c.loss == METADATA_LOSS_UNCLEAN) {
        return CONFLICT_TRUNCATE;
    }
    if (c.loss == METADATA_LOSS_NONE && c.records == CONFLICT_ABOVE_HIGH_WATERMARK) {
        return CONFLICT_TRUNCATE;
    }
    if (c.leader == CONFLICT_LEADER_CANNOT_COMMIT && !c.must_follow) {
        return CONFLICT_TAKE_OVER;
    }
    if (c.loss == METADATA_LOSS_ACCEPTED || c.records != CONFLICT_COMMITTED) {
        return CONFLICT_SET_ASIDE;
    }
    if (c.must_follow) {
        return CONFLICT_SET_ASIDE_LOST;
    }
    return c.leader == CONFLICT_LEADER_IDLE ? CONFLICT_TAKE_OVER : CONFLICT_HOLD;
}

/* ---- its inputs ---- */

static enum metadata_loss recorded_loss(const struct replica *r)
{
    const struct metadata_partition *p = replica_in_image(r);
    if (p == NULL) {
        return METADATA_LOSS_NONE;
    }
    struct metadata_partition_record state = metadata_partition_unpack(p);
    return state.loss_epoch > store_log_latest_epoch(r->log) ? (enum metadata_loss)state.loss
                                                             : METADATA_LOSS_NONE;
}

/* Compaction can make an epoch seem to begin later, but never earlier. */
static enum conflict_records records_from(const struct replica *r, int64_t offset,
                                          const struct replica_leader_log *leader)
{
    if (max_i64(offset, replica_local_start(r)) >= r->part.high_watermark) {
        return CONFLICT_ABOVE_HIGH_WATERMARK;
    }
    return leader->epoch_end < r->part.high_watermark ? CONFLICT_COMMITTED
                                                      : CONFLICT_MAYBE_COMPACTED;
}

/* What the leader had when it was elected may be committed, whatever its high watermark says. What
 * it has taken since with acks=1 gives way only to records that are known to be committed. */
static enum conflict_leader classify_leader(const struct replica *r, int64_t offset,
                                            const struct replica_leader_log *leader,
                                            struct conflict_case c)
{
    int64_t common = min_i64(offset, leader->epoch_end);
    /* Logs without a record in common may be the two between which an operator has chosen. */
    if (c.loss == METADATA_LOSS_ACCEPTED && common > 0 && common <= replica_local_start(r)) {
        return CONFLICT_LEADER_MOVED_ON;
    }
    bool can_commit = partition_check_min_isr(&r->part) == ERR_NONE;
    int64_t needed =
        c.records == CONFLICT_COMMITTED && !can_commit ? leader->elected_end : leader->end;
    if (needed < 0 || common < max_i64(needed, leader->high_watermark)) {
        return CONFLICT_LEADER_MOVED_ON;
    }
    return can_commit ? CONFLICT_LEADER_IDLE : CONFLICT_LEADER_CANNOT_COMMIT;
}

/* ---- a follower ---- */

static void hold(struct replica *r, int64_t offset, int64_t leader_high_watermark, bool takes_over)
{
    struct broker *broker = r->broker;
    const struct partition_state *state = &r->part.state;
    int32_t takeover_epoch = takes_over ? state->partition_epoch : -1;
    bool has_changed = r->conflict == NULL || r->conflict->takeover_epoch != takeover_epoch;
    if (r->conflict == NULL) {
        r->conflict = MEM_NEW(struct replica_conflict);
        r->conflict->replica = r;
        list_add_tail(&broker->replicas->conflicts, &r->conflict->node);
    }
    r->conflict->takeover_epoch = takeover_epoch;
    r->conflict->description =
        (struct wire_log_conflict){.topic = slice_str(r->topic),
                                   .partition = r->index,
                                   .leader = state->leader,
                                   .leader_epoch = state->leader_epoch,
                                   .leader_high_watermark = leader_high_watermark,
                                   .first_offset = offset,
                                   .end_offset = r->part.log_end_offset,
                                   .last_epoch = store_log_latest_epoch(r->log)};
    if (has_changed && takes_over) {
        log_warn(broker->log, "replica", "the leader lacks records, so this replica asks to lead",
                 "partition=%s-%d leader=%d from=%" PRId64 " to=%" PRId64, r->topic, r->index,
                 state->leader, offset, r->part.log_end_offset);
        broker->tell(broker, BROKER_NEWS_HEARTBEAT, NULL);
    } else if (has_changed) {
        log_error(broker->log, "replica", "the leader lacks committed records, which are kept",
                  "partition=%s-%d leader=%d from=%" PRId64 " to=%" PRId64
                  " hint=\"compare the logs: craft partition recover %s:%d --dry-run\"",
                  r->topic, r->index, state->leader, offset, r->part.high_watermark, r->topic,
                  r->index);
    }
}

bool replica_diverge(struct replica *r, int64_t offset, const struct replica_leader_log *leader)
{
    ASSERT(offset < r->part.log_end_offset);
    struct conflict_case c = {.loss = recorded_loss(r),
                              .records = records_from(r, offset, leader),
                              .must_follow = r->broker->replicas->must_follow};
    c.leader = classify_leader(r, offset, leader, c);
    enum conflict_action action = conflict_decide(c);
    if (action == CONFLICT_HOLD || action == CONFLICT_TAKE_OVER) {
        hold(r, offset, leader->high_watermark, action == CONFLICT_TAKE_OVER);
        return false;
    }
    replica_end_conflict(r);
    if (action == CONFLICT_TRUNCATE) {
        return replica_cut(r, offset);
    }
    replica_cut_aside(r, offset,
                      action == CONFLICT_SET_ASIDE_LOST ? REPLICA_ASIDE_LOST : REPLICA_ASIDE_KEPT);
    return true;
}

void replica_end_conflict(struct replica *r)
{
    if (r->conflict != NULL) {
        list_remove(&r->conflict->node);
        mem_free(r->conflict);
        r->conflict = NULL;
    }
}

/* ---- all of a broker ---- */

void broker_conflicts_note_controller(struct broker *broker, bool resolves_conflicts)
{
    broker->replicas->must_follow = !resolves_conflicts;
}

void broker_conflicts_report(const struct broker *broker, struct arena *arena,
                             struct wire_broker_heartbeat_request *request)
{
    LIST_EACH(node, &broker->replicas->conflicts)
    {
        const struct replica_conflict *c = LIST_ENTRY(node, struct replica_conflict, node);
        if (c->takeover_epoch >= 0 && request->takeovers_count < TAKEOVERS_MAX) {
            request->takeovers = GROW(arena, request->takeovers, request->takeovers_count);
            request->takeovers[request->takeovers_count++] =
                (struct wire_broker_heartbeat_request_takeovers){
                    c->replica->topic_id, c->replica->index, c->takeover_epoch};
        }
    }
}

void broker_conflicts_describe(const struct broker *broker, struct arena *arena,
                               struct wire_describe_broker_stats_response *response)
{
    LIST_EACH(node, &broker->replicas->conflicts)
    {
        response->conflicts = GROW(arena, response->conflicts, response->conflicts_count);
        response->conflicts[response->conflicts_count++] =
            LIST_ENTRY(node, struct replica_conflict, node)->description;
    }
    response->conflict_count = response->conflicts_count;
}
