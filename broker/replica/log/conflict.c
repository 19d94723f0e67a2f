/* See conflict.h. */
#include "broker/replica/log/conflict.h"

#include "base/grow.h"
#include "base/hint.h"
#include "base/mem.h"
#include "broker/replica/log/cut.h"
#include "broker/replica/log/remote.h"
#include "broker/replica/log/setting.h"
#include "broker/replica/replicas_private.h"

/* In one heartbeat; each becomes a metadata record. */
enum { TAKEOVERS_MAX = 10000 };

struct replica_conflict {
    struct list node; /* in broker_replicas.conflicts */
    const struct replica *replica;
    int32_t takeover_epoch; /* the partition epoch in which it asks to lead; -1: it does not */
    struct wire_log_conflict description;
};

/* ---- a follower ---- */

/* `done_to` misses a round under way, and what was compacted before this replica copied it. */
static int64_t compacted_to(const struct replica *r)
{
    bool compacts = r->config.compact && !replica_is_tiered(r);
    return max_i64(r->compaction.done_to, compacts ? r->part.high_watermark : 0);
}

/* The result points to `metadata`, which this fills. */
static struct divergence_follower follower_of(const struct replica *r,
                                              struct metadata_partition_record *metadata)
{
    const struct metadata_partition *p = replica_in_image(r);
    *metadata = p == NULL ? (struct metadata_partition_record){0} : metadata_partition_unpack(p);
    bool has_grown = metadata->loss != METADATA_LOSS_NONE &&
                     store_log_latest_epoch(r->log) >= metadata->loss_epoch;
    int64_t loss_start = has_grown
                             ? store_log_epoch_end(r->log, metadata->loss_epoch - 1).end_offset
                             : r->part.log_end_offset;
    /* A suspended log is about to restart behind the remote part, so it can hold nothing. */
    int64_t remote_end = r->part.suspended ? INT64_MAX : replica_pointer_end(r);
    bool is_eligible = metadata_ids_contain(metadata->isr, r->broker->id) ||
                       metadata_ids_contain(metadata->elr, r->broker->id);
    bool was_eligible = metadata_ids_contain(metadata->former_elr, r->broker->id);
    /* A replica of the former ELR may be elected as intact, but not after an unclean election. */
    bool is_electable = is_eligible || replica_log_flag(r, "unclean.leader.election.enable") ||
                        (was_eligible && metadata->leader_recovery != METADATA_RECOVERING);
    return (struct divergence_follower){.part = &r->part,
                                        .metadata = metadata,
                                        .local_start = replica_local_start(r),
                                        .loss_start = loss_start,
                                        .last_epoch = store_log_latest_epoch(r->log),
                                        .own_epoch = -1,
                                        .own_end = r->part.log_end_offset,
                                        .remote_end = remote_end,
                                        .compacted_to = compacted_to(r),
                                        .is_compacted = r->config.compact,
                                        .once_had_all = is_eligible || was_eligible,
                                        .is_electable = is_electable,
                                        .must_follow = r->broker->replicas->must_follow};
}

struct divergence replica_compare_epochs(const struct replica *r,
                                         const struct divergence_leader *leader,
                                         int32_t sent_partition_epoch)
{
    struct metadata_partition_record metadata;
    struct divergence_follower follower = follower_of(r, &metadata);
    follower.has_newer_metadata = sent_partition_epoch != r->part.state.partition_epoch;
    if (leader->epoch >= 0 && store_log_latest_epoch(r->log) >= 0) {
        struct store_epoch_end own = store_log_epoch_end(r->log, leader->epoch);
        follower.own_epoch = own.epoch;
        follower.own_end = own.end_offset;
    }
    return divergence_of_epochs(&follower, leader);
}

struct divergence replica_compare_end(const struct replica *r, int64_t leader_end)
{
    struct metadata_partition_record metadata;
    struct divergence_follower follower = follower_of(r, &metadata);
    return divergence_of_end(&follower, leader_end);
}

static void hold(struct replica *r, const struct divergence *d)
{
    bool takes_over = d->action == DIVERGENCE_TAKE_OVER;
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
                                   .leader_high_watermark = d->leader_high_watermark,
                                   .first_offset = d->offset,
                                   .end_offset = r->part.log_end_offset,
                                   .last_epoch = store_log_latest_epoch(r->log)};
    if (has_changed && takes_over) {
        log_warn(broker->log, "replica", "the leader lacks records, so this replica asks to lead",
                 "partition=%s-%d leader=%d from=%" PRId64 " to=%" PRId64 " rule=\"%s\"", r->topic,
                 r->index, state->leader, d->offset, r->part.log_end_offset, d->rule);
        broker->tell(broker, BROKER_NEWS_HEARTBEAT, NULL);
    } else if (has_changed) {
        struct arena arena = {0};
        struct slice partition = slice_str(arena_printf(&arena, "%s:%d", r->topic, r->index));
        struct hint hint =
            HINT("partition recover", .names = {partition}, .options = {"--dry-run"});
        log_error(broker->log, "replica", "the leader lacks committed records, which are kept",
                  "partition=%s-%d leader=%d from=%" PRId64 " to=%" PRId64
                  " rule=\"%s\" hint=\"compare the logs: %s\"",
                  r->topic, r->index, state->leader, d->offset, r->part.high_watermark, d->rule,
                  hint_text(&arena, hint));
        arena_fini(&arena);
    }
}

bool replica_diverge(struct replica *r, const struct divergence *d)
{
    ASSERT(d->action != DIVERGENCE_NONE);
    ASSERT(d->offset < r->part.log_end_offset);
    if (d->action == DIVERGENCE_HOLD || d->action == DIVERGENCE_TAKE_OVER) {
        hold(r, d);
        return false;
    }
    log_debug(r->broker->log, "replica", "the leader lacks records",
              "partition=%s-%d from=%" PRId64 " rule=\"%s\"", r->topic, r->index, d->offset,
              d->rule);
    replica_end_conflict(r);
    enum replica_aside aside = d->action == DIVERGENCE_TRUNCATE    ? REPLICA_ASIDE_NOTHING
                               : d->action == DIVERGENCE_SET_ASIDE ? REPLICA_ASIDE_KEPT
                                                                   : REPLICA_ASIDE_LOST;
    if (d->copies_again) { /* no further response will tell where the logs part */
        replica_cut_to_copy(r, d->again ? replica_local_start(r) : d->offset, aside);
    } else if (aside == REPLICA_ASIDE_NOTHING) {
        return replica_cut(r, d->offset);
    } else {
        replica_cut_aside(r, d->offset, aside);
    }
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
        const struct replica_conflict *c = LIST_ENTRY(node, struct replica_conflict, node);
        /* Otherwise its log cannot be chosen any more, and the next response ends the conflict. */
        if (c->description.first_offset >= replica_pointer_end(c->replica)) {
            response->conflicts = GROW(arena, response->conflicts, response->conflicts_count);
            response->conflicts[response->conflicts_count++] = c->description;
        }
    }
    response->conflict_count = response->conflicts_count;
}
