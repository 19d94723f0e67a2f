/* A client's batch is checked against the state of its producer; see check_producer.h. */
#include "broker/replica/log/check_producer.h"

#include "broker/replica/log/authority.h"
#include "broker/replica/log/producer_limit.h"

struct producer_leader replica_as_leader(const struct replica *r, int64_t now_ms)
{
    return (struct producer_leader){.now_ms = now_ms,
                                    .epoch_start_offset = r->part.epoch_start_offset,
                                    .epoch_start_connection = r->epoch_start_connection,
                                    .next_connection = net_conn_next_number(r->broker->loop)};
}

enum err replica_check_producer(struct replica *r, struct replica_append *append, bool is_joined,
                                int64_t now_ms)
{
    const struct producer_batch *batch = &append->producer;
    struct producer_request request = {batch, append->guard, append->origin,
                                       replica_as_leader(r, now_ms)};
    request.origin.keeps_timestamps &= !r->config.log_append_time;
    TRY(producer_note_connection(&r->producers, &request));
    if (is_joined) {
        return ERR_NONE;
    }
    const struct producer_batch *known;
    enum err e = producer_admit(&r->producers, &request, &known);
    if (e == ERR_DUPLICATE_SEQUENCE_NUMBER) {
        append->base_offset = known->first_offset;
        append->required_offset = known->last_offset + 1;
        append->log_append_time_ms = r->config.log_append_time ? known->timestamp_ms : -1;
        append->part.len = 0;
        return ERR_NONE;
    }
    if (e == ERR_UNKNOWN_PRODUCER_ID && !batch->transactional) {
        producer_note_refused(&r->producers, batch->producer_id);
        producer_limit_of(&r->producers)->refusals++;
    }
    if (e == ERR_OUT_OF_ORDER_SEQUENCE_NUMBER) {
        log_debug(r->broker->log, "replica", "sequence out of order",
                  "partition=%s-%d producer=%" PRId64 " epoch=%d sequence=%d", r->topic, r->index,
                  batch->producer_id, batch->producer_epoch, batch->first_sequence);
    }
    /* A successor may have the batches or the marker that this log lacks. */
    bool may_be_stale = e == ERR_OUT_OF_ORDER_SEQUENCE_NUMBER || e == ERR_INVALID_TXN_STATE;
    return may_be_stale && replica_may_have_successor(r) ? ERR_NOT_LEADER_OR_FOLLOWER : e;
}
