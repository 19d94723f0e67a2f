/* See attempt.h. */
#include "broker/repair/attempt.h"

#include <stdio.h>

#include "base/mem.h"
#include "broker/link/peers.h"
#include "broker/repair/check.h"
#include "broker/replica/log/append.h"
#include "broker/replica/log/compact.h"
#include "broker/replica/log/flush.h"
#include "broker/replica/log/journal.h"
#include "broker/replica/log/overlap.h"
#include "broker/replica/log/remote.h"
#include "broker/replica/logdir/aside.h"
#include "broker/replica/logdir/checkpoint.h"
#include "proto/kafka/wire.h"

enum {
    POLL_MS = 20,
    TIMEOUT_MS = 10000, /* of each thing that it waits for */
    FETCH_VERSION = 13, /* the first with topic ids */
    FETCH_BYTES = 1 << 20,
    FETCH_WAIT_MS = 2000, /* for an open transaction, or the peer's object store */
    READ_COMMITTED = 1
};

enum phase { ROLLS, VERIFIES, FLUSHES, CHECKPOINTS, COPIES, DISCARDS };

struct repair_attempt {
    struct broker_repairs *repairs;
    struct replica *replica; /* NULL: gone */
    struct replica_claim *claim;
    int32_t partition_epoch;
    enum phase phase;
    int64_t deadline_ms;
    struct net_timer timer;
    struct repair_check *check;
    struct replicas_checkpoint_wait checkpoint;
    struct store_repair_options options;
    struct store_repair *repair;
    int peers_tried;
    int32_t peer;
    struct net_call *call;
    bool rolled;
    bool needs_wider_scope;
    bool has_met_gap;
    bool accepts_loss;
    int64_t intact_from; /* LOSS: the lowest of the peers that were queried for the wanted offset */
    int32_t holder;      /* LOSS: a peer that may have that offset; -1: none */
    bool swapped;
    const char *failure;
    uint64_t bytes;
    enum err discarded;
};

static void step(void *arg);

static void enter(struct repair_attempt *a, enum phase phase)
{
    a->phase = phase;
    a->rolled = false;
    a->deadline_ms = net_now_ms(a->repairs->broker->loop) + TIMEOUT_MS;
    net_timer_set(&a->timer, 0);
}

static void refuse_loss(const struct repair_attempt *a, const char *failure)
{
    struct repair_loss *loss = a->accepts_loss ? repair_loss_of(a->replica) : NULL;
    if (loss == NULL) {
        return;
    }
    list_remove(&loss->node);
    if (a->holder < 0) {
        snprintf(loss->refusal, sizeof loss->refusal, "%s", failure);
    } else {
        snprintf(loss->refusal, sizeof loss->refusal,
                 "broker %" PRId32 " may have the records (%s). Start it, and run craft log scrub "
                 "%.100s; if it is gone for good, reassign the partition without it",
                 a->holder, failure, a->replica->topic);
    }
}

static void end(struct repair_attempt *a, const char *failure)
{
    struct broker_repairs *repairs = a->repairs;
    if (a->replica != NULL && failure != NULL) {
        a->replica->damage->retry.failure = failure;
        a->replica->damage->retry.bytes += a->bytes;
        refuse_loss(a, failure);
    }
    repair_attempt_cancel(repairs);
    repair_attempt_free(repairs);
    net_timer_set(&repairs->timer, 0);
}

static void wait_for(struct repair_attempt *a, const char *failure)
{
    if (net_now_ms(a->repairs->broker->loop) >= a->deadline_ms) {
        end(a, failure);
    } else {
        net_timer_set(&a->timer, POLL_MS);
    }
}

/* ---- preparing ---- */

static struct store_damaged_segment damage_of(const struct repair_attempt *a)
{
    struct store_damaged_segment found = store_log_damage(a->replica->log, a->options.base);
    return found.base == a->options.base ? found : (struct store_damaged_segment){0};
}

/* Then it needs no peer. */
static bool is_deleted(const struct repair_attempt *a)
{
    struct store_damaged_segment damage = damage_of(a);
    return damage.count > 0 &&
           damage.ranges[damage.count - 1].to <= store_log_start_offset(a->replica->log);
}

static bool has_source(const struct repair_attempt *a)
{
    const struct partition *part = &a->replica->part;
    return is_deleted(a) || ((part->state.isr_count > 1 || a->accepts_loss) &&
                             partition_in_isr(part, part->local_id));
}

/* Followers that cannot pass the damage may keep a leader's high watermark down for good. */
static bool must_be_committed(const struct repair_attempt *a)
{
    return !is_deleted(a) && !(a->accepts_loss && a->replica->part.role == PARTITION_ROLE_LEADER);
}

static void roll(struct repair_attempt *a)
{
    if (!a->rolled) {
        a->rolled = true;
        replica_roll(a->replica, NULL);
    }
    wait_for(a, "the segment cannot be rolled");
}

static void verified(void *arg, const struct repair_checked *result)
{
    struct repair_attempt *a = arg;
    a->check = NULL;
    a->bytes += result->bytes;
    if (a->replica == NULL || result->replica == NULL || result->damage.count == 0) {
        end(a, NULL);
    } else if (!has_source(a)) {
        end(a, a->accepts_loss ? "this replica is not in the ISR"
                               : "no other replica is in sync with this one");
    } else {
        a->options.is_dense = store_verify_is_dense(result->verify);
        a->options.end = store_verify_end(result->verify);
        enter(a, a->options.end == result->damage.end ? FLUSHES : ROLLS);
    }
}

/* Also without a peer: a block may be readable again. */
static void roll_and_verify(struct repair_attempt *a)
{
    if (damage_of(a).end == INT64_MAX && has_source(a)) {
        roll(a);
    } else {
        a->phase = VERIFIES;
        a->check = repair_check_start(a->replica, a->options.base, NULL, verified, a);
    }
}

static void checkpointed(struct replicas_checkpoint_wait *wait)
{
    enter(container_of(wait, struct repair_attempt, checkpoint), COPIES);
}

/* Neither recovery nor a replay of the journal may take the new segments for the old ones. */
static void flush(struct repair_attempt *a)
{
    struct replica *r = a->replica;
    if (store_log_active_base(r->log) < a->options.end) {
        roll(a);
        return;
    }
    a->options.end = store_log_base_from(r->log, a->options.end); /* appends may precede a roll */
    if (store_log_recovery_point(r->log) < a->options.end) {
        replica_flush_soon(r, 0);
        wait_for(a, "the segment is not synced yet");
    } else if (store_log_is_journaled_below(r->log, a->options.end)) {
        broker_journal_release(r->dir, r->log);
        wait_for(a, "the segment is still in the journal");
    } else if (r->part.high_watermark < a->options.end && must_be_committed(a)) {
        wait_for(a, "the segment is not committed yet");
    } else if (replica_segment_turn(r, SEGMENT_JOB_REPAIR) != SEGMENT_TURN_RUN) {
        wait_for(a, "the log is being compacted");
    } else {
        if (a->options.scope == STORE_REPAIR_PREFIX) {
            replica_compacted(r, store_log_base_offset(r->log)); /* the peer's may be dirty */
            replica_note_unsafe_gaps(r, a->options.end);
        }
        r->damage->is_copying = true;
        enter(a, CHECKPOINTS);
        replicas_checkpoint_wait(r->dir, &a->checkpoint);
    }
}

/* No member of the ISR could supply the ranges. */
static void end_or_accept_loss(struct repair_attempt *a, const char *failure)
{
    if (!a->accepts_loss) {
        end(a, failure);
        return;
    }
    a->options.scope = STORE_REPAIR_LOSS;
    a->options.is_dense = false;
    a->peers_tried = 0;
    a->failure = NULL;
    enter(a, COPIES);
}

/* Even the active segment may have been copied from a compacted log, so the prefix reaches to the
 * log end. A leader would change under the followers and coordinators that are reading it. */
static void widen_scope(struct repair_attempt *a)
{
    struct replica *r = a->replica;
    int64_t *prefix_end = &r->damage->retry.prefix_end;
    a->peers_tried = 0;
    if (a->options.is_dense) {
        a->options.scope = STORE_REPAIR_SEGMENT;
        enter(a, COPIES);
    } else if (r->part.role == PARTITION_ROLE_FOLLOWER) {
        if (*prefix_end < a->options.end || *prefix_end > store_log_end_offset(r->log)) {
            *prefix_end = store_log_end_offset(r->log);
        }
        a->options.scope = STORE_REPAIR_PREFIX;
        a->options.end = *prefix_end;
        enter(a, FLUSHES);
    } else {
        end_or_accept_loss(a, "the replicas are compacted differently, and this one leads");
    }
}

/* ---- copying ---- */

static void work(void *arg)
{
    struct repair_attempt *a = arg;
    if (a->phase == DISCARDS) {
        a->discarded = store_repair_discard(a->repair);
    } else {
        a->bytes += store_repair_run(a->repair);
    }
}

/* Gives up this peer. */
static void discard(struct repair_attempt *a, const char *failure)
{
    a->failure = failure;
    a->phase = DISCARDS;
    repair_work(a->repairs, work, step, a);
}

static void give(struct repair_attempt *a, const struct wire_fetch_response_responses_partitions *p)
{
    size_t count = (size_t)max_i64(p->aborted_transactions_count, 0);
    struct store_aborted_txn *aborted = mem_zalloc(count + 1, sizeof *aborted);
    for (size_t i = 0; i < count; i++) {
        aborted[i].producer_id = p->aborted_transactions[i].producer_id;
        aborted[i].first_offset = p->aborted_transactions[i].first_offset;
    }
    store_repair_give(a->repair,
                      &(struct store_fetched){p->records, p->high_watermark, aborted, count});
    mem_free(aborted);
}

static void query_anew(struct repair_attempt *a)
{
    a->peers_tried = 0;
    a->intact_from = INT64_MAX;
    a->holder = -1;
}

/* The peer has delivered nothing. `intact_from` -1: it has not said what it has. */
static void missed(struct repair_attempt *a, const char *failure, int64_t intact_from)
{
    if (a->options.scope != STORE_REPAIR_LOSS) {
        discard(a, failure);
        return;
    }
    if (intact_from <= store_repair_wanted(a->repair)) {
        a->holder = a->peer;
        a->failure = failure;
    }
    a->intact_from = min_i64(a->intact_from, intact_from);
    net_timer_set(&a->timer, 0);
}

static void fetched(void *arg, enum err e, const void *body, struct net_response *raw)
{
    (void)raw;
    struct repair_attempt *a = arg;
    const struct wire_fetch_response *response = body;
    const struct wire_fetch_response_responses_partitions *p = NULL;
    a->call = NULL;
    if (e == ERR_NONE && response->responses_count == 1 &&
        response->responses[0].partitions_count == 1) {
        p = response->responses[0].partitions;
        e = (enum err)p->error_code;
    }
    int64_t intact_from = p == NULL ? -1 : p->intact_from;
    if (e != ERR_NONE) {
        missed(a, err_name(e), intact_from);
    } else if (p != NULL && p->records.len > 0) {
        give(a, p);
        if (a->options.scope == STORE_REPAIR_LOSS) {
            query_anew(a);
        }
        step(a);
    } else if (response->throttle_time_ms > 0) {
        a->peers_tried -= a->options.scope == STORE_REPAIR_LOSS; /* the same peer again */
        net_timer_set(&a->timer, min_i64(response->throttle_time_ms, TIMEOUT_MS));
    } else {
        missed(a, "the other replica has no stable records there", intact_from);
    }
}

static void fetch(struct repair_attempt *a)
{
    const struct replica *r = a->replica;
    struct wire_fetch_request request;
    struct wire_fetch_request_topics_partitions partition;
    struct wire_fetch_request_topics topic = {.topic = slice_str(r->topic),
                                              .topic_id = r->topic_id,
                                              .partitions = &partition,
                                              .partitions_count = 1};
    wire_init(&wire_msg_fetch_request_topics_partitions, &partition);
    partition.partition = r->index;
    partition.current_leader_epoch = r->part.state.leader_epoch;
    partition.fetch_offset = store_repair_wanted(a->repair);
    partition.partition_max_bytes = FETCH_BYTES;
    wire_init(wire_request(WIRE_API_FETCH), &request);
    request.replica_id = REPLICA_ID_DEBUGGING;
    request.max_wait_ms = FETCH_WAIT_MS;
    request.min_bytes = 1;
    request.isolation_level = READ_COMMITTED;
    request.topics = &topic;
    request.topics_count = 1;
    struct net_call_args args = {.api = WIRE_API_FETCH,
                                 .version = FETCH_VERSION,
                                 .request = &request,
                                 .timeout_ms = TIMEOUT_MS,
                                 .done = fetched,
                                 .arg = a};
    a->call = broker_peers_call(a->repairs->peers, a->peer, &args);
    if (a->call == NULL) {
        missed(a, "the other replica has no address", -1);
    }
}

static void query_next_replica(struct repair_attempt *a)
{
    const struct replica *r = a->replica;
    const struct partition_state *state = &r->part.state;
    while (a->peers_tried < state->replicas_count) {
        a->peer = state->replicas[a->peers_tried++];
        if (a->peer != r->broker->id) {
            fetch(a);
            return;
        }
    }
    const struct metadata_remote *remote = replica_remote_part(r);
    if (a->holder >= 0) {
        discard(a, a->failure);
    } else if (remote != NULL && store_repair_wanted(a->repair) < remote->end_offset) {
        discard(a, "the object store has the records; lower local.retention.ms to read them there");
    } else if (repair_loss_of(r) == NULL) {
        discard(a, "the loss is no longer accepted");
    } else {
        store_repair_give_up(a->repair, a->intact_from);
        query_anew(a);
        repair_work(a->repairs, work, step, a);
    }
}

static void begin_loss(struct repair_attempt *a)
{
    struct store_repair_options options = a->options;
    struct buf open = {0};
    size_t at = 0;
    for (const struct producer *p; (p = producers_next(&a->replica->producers, &at)) != NULL;) {
        if (p->txn != NULL) {
            struct store_aborted_txn txn = {.producer_id = p->id,
                                            .first_offset = p->txn->first_offset};
            buf_put(&open, &txn, sizeof txn);
        }
    }
    options.open_txns = buf_slice(&open);
    a->repair = store_repair_new(a->replica->log, &options);
    buf_fini(&open);
    query_anew(a);
    repair_work(a->repairs, work, step, a);
}

static void try_next_peer(struct repair_attempt *a)
{
    struct replica *r = a->replica;
    const struct partition_state *state = &r->part.state;
    while (a->peers_tried < state->isr_count) {
        a->peer = state->isr[a->peers_tried++];
        if (a->peer != r->broker->id ||
            (is_deleted(a) && a->options.scope == STORE_REPAIR_RANGES)) {
            a->repair = store_repair_new(r->log, &a->options);
            repair_work(a->repairs, work, step, a);
            return;
        }
    }
    if (a->has_met_gap && a->options.is_dense) {
        /* A replica that was copied from a compacted log has gaps that it never made. Only what is
         * left of a segment can show them, and of a missing one nothing is left. */
        a->options.is_dense = false;
        a->options.scope = STORE_REPAIR_RANGES;
        a->peers_tried = 0;
        enter(a, COPIES);
    } else if (a->needs_wider_scope && a->options.scope == STORE_REPAIR_RANGES) {
        widen_scope(a);
    } else {
        end_or_accept_loss(a, a->failure);
    }
}

static void failed(struct repair_attempt *a, enum err e)
{
    if (e == ERR_IO || store_log_is_offline(a->replica->log)) {
        replica_offline(a->replica, store_failure("a repaired segment cannot be written", e).text);
    }
    a->needs_wider_scope |= e == ERR_UNSUPPORTED;
    a->has_met_gap |= store_repair_has_met_gap(a->repair);
    bool is_of_peer = e == ERR_UNSUPPORTED || e == ERR_CORRUPT_MESSAGE;
    if (is_of_peer && a->options.scope == STORE_REPAIR_LOSS) {
        a->holder = a->peer;
    }
    discard(a, is_of_peer ? "the other replica has no intact copy" : err_text(e));
}

static void report_lost(const struct repair_attempt *a)
{
    const struct replica *r = a->replica;
    struct repair_loss *loss = repair_loss_of(r);
    struct slice lost = store_repair_lost(a->repair);
    const int64_t *offsets = (const void *)lost.data;
    for (size_t i = 0; i < lost.len / sizeof *offsets; i += 2) {
        struct wire_lost_range range = {offsets[i], offsets[i + 1]};
        log_warn(r->broker->log, "repair", "damaged records are given up",
                 "partition=%s-%d offset=%" PRId64 " end_offset=%" PRId64, r->topic, r->index,
                 range.first_offset, range.end_offset);
        broker_aside_note_change(r->broker); /* the damaged segment is kept */
        if (loss != NULL) {
            buf_put(&loss->lost, &range, sizeof range);
        }
    }
}

static void repaired(struct repair_attempt *a)
{
    static const char *const scopes[] = {[STORE_REPAIR_RANGES] = "ranges",
                                         [STORE_REPAIR_SEGMENT] = "segment",
                                         [STORE_REPAIR_PREFIX] = "log",
                                         [STORE_REPAIR_LOSS] = "remains"};
    struct replica *r = a->replica;
    replica_flush_soon(r, 0); /* for the leader epochs that it has found */
    a->repairs->stats.repaired_segments++;
    report_lost(a);
    log_info(r->broker->log, "repair", "segment repaired",
             "partition=%s-%d segment=%" PRId64 " from_broker=%d fetched=%s", r->topic, r->index,
             a->options.base, a->peer, scopes[a->options.scope]);
    end(a, NULL);
}

static void copy(struct repair_attempt *a)
{
    if (store_repair_state(a->repair) == STORE_REPAIR_SWAPS) {
        store_repair_swap(a->repair, a->replica->log);
        replica_empty_trash_later(a->replica);
        a->swapped = store_repair_state(a->repair) != STORE_REPAIR_FAILED;
    }
    switch (store_repair_state(a->repair)) {
    case STORE_REPAIR_WORKS:
    case STORE_REPAIR_SWAPS:
        repair_work(a->repairs, work, step, a);
        break;
    case STORE_REPAIR_FETCHES:
        if (a->options.scope == STORE_REPAIR_LOSS) {
            query_next_replica(a);
        } else {
            fetch(a);
        }
        break;
    case STORE_REPAIR_DONE:
        repaired(a);
        break;
    case STORE_REPAIR_FAILED:
        failed(a, store_repair_error(a->repair));
        break;
    }
}

/* ---- steps ---- */

static bool is_cancelled(const struct replica *r)
{
    return replica_segment_turn(r, SEGMENT_JOB_REPAIR) == SEGMENT_TURN_CANCELLED;
}

static bool is_current(const struct repair_attempt *a)
{
    const struct replica *r = a->replica;
    if (r == NULL || !replica_is_online(r)) {
        return false;
    }
    bool is_closed = a->phase < CHECKPOINTS || store_log_recovery_point(r->log) >= a->options.end;
    return a->swapped || (!is_cancelled(r) && r->part.state.partition_epoch == a->partition_epoch &&
                          is_closed && damage_of(a).count > 0);
}

static void discarded(struct repair_attempt *a)
{
    if (a->discarded != ERR_NONE && a->replica != NULL && replica_is_online(a->replica)) {
        replica_offline(a->replica,
                        store_failure("files of a repair cannot be removed", a->discarded).text);
    }
    store_repair_free(a->repair);
    a->repair = NULL;
    a->swapped = false;
    enter(a, COPIES);
}

static void step(void *arg)
{
    struct repair_attempt *a = arg;
    if (a->repairs->stops) {
        return;
    }
    if (a->phase == DISCARDS) {
        discarded(a);
    } else if (a->repair != NULL && is_current(a)) {
        copy(a);
    } else if (a->repair != NULL) {
        discard(a, NULL);
    } else if (!is_current(a)) {
        bool moves = a->accepts_loss && a->replica != NULL && is_cancelled(a->replica);
        end(a, moves ? "the log is being moved to another directory; cancel that first" : NULL);
    } else if (a->phase == ROLLS) {
        roll_and_verify(a);
    } else if (a->phase == FLUSHES) {
        flush(a);
    } else if (a->phase == CHECKPOINTS) {
        wait_for(a, "the checkpoint files cannot be written");
    } else if (a->options.scope != STORE_REPAIR_LOSS) {
        try_next_peer(a);
    } else if (a->failure == NULL) {
        begin_loss(a);
    } else {
        end(a, a->failure);
    }
}

void repair_attempt_start(struct replica *r, int64_t segment_base)
{
    struct repair_attempt *a = MEM_NEW(struct repair_attempt);
    *a = (struct repair_attempt){.repairs = r->broker->repairs,
                                 .replica = r,
                                 .claim = replica_claim(r, r->dir),
                                 .partition_epoch = r->part.state.partition_epoch,
                                 .accepts_loss = repair_loss_of(r) != NULL,
                                 .holder = -1,
                                 .checkpoint.written = checkpointed,
                                 .options.base = segment_base};
    list_init(&a->checkpoint.node);
    net_timer_init(&a->timer, r->broker->loop, step, a);
    a->repairs->attempt = a;
    enter(a, ROLLS);
}

void repair_attempt_forget(struct broker_repairs *repairs, const struct replica *r)
{
    if (repairs->attempt != NULL && repairs->attempt->replica == r) {
        r->damage->is_copying = false;
        repairs->attempt->replica = NULL;
    }
}

void repair_attempt_cancel(struct broker_repairs *repairs)
{
    struct repair_attempt *a = repairs->attempt;
    if (a == NULL) {
        return;
    }
    net_timer_stop(&a->timer);
    list_remove(&a->checkpoint.node);
    repair_check_cancel(a->check);
    if (a->call != NULL) {
        net_call_cancel(a->call);
    }
}

void repair_attempt_free(struct broker_repairs *repairs)
{
    struct repair_attempt *a = repairs->attempt;
    if (a != NULL) {
        if (a->replica != NULL) {
            repair_attempt_forget(repairs, a->replica);
        }
        repairs->attempt = NULL;
        store_repair_free(a->repair);
        replica_claim_end(a->claim);
        mem_free(a);
    }
}
