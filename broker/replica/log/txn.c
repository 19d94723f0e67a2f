/* Markers written by the leader, and how far readers of committed records get. */
#include "broker/replica/log/txn.h"

#include "base/mem.h"

static void build(const struct replica_marker *marker, int64_t now_ms, struct buf *out)
{
    struct wire_builder_options options = {
        WIRE_BUILDER_DEFAULTS, .attributes = WIRE_BATCH_TRANSACTIONAL | WIRE_BATCH_CONTROL};
    options.producer_id = marker->producer_id;
    options.producer_epoch = marker->producer_epoch;
    struct wire_builder builder;
    struct buf key = {0};
    struct buf value = {0};
    wire_control_key_encode(marker->commit ? WIRE_CONTROL_COMMIT : WIRE_CONTROL_ABORT, &key);
    wire_txn_marker_encode(marker->coordinator_epoch, &value);
    struct wire_record record = {
        .timestamp = now_ms, .key = buf_slice(&key), .value = buf_slice(&value)};
    wire_builder_init(&builder, &options, out);
    wire_builder_add(&builder, &record);
    wire_builder_finish(&builder);
    buf_fini(&key);
    buf_fini(&value);
}

enum err replica_append_marker(struct replica *r, const struct replica_marker *marker,
                               int64_t *required_offset)
{
    struct producer_marker wanted = {.producer_id = marker->producer_id,
                                     .producer_epoch = marker->producer_epoch,
                                     .v2 = marker->v2,
                                     .coordinator_epoch = marker->coordinator_epoch};
    struct buf bytes = {0};
    TRY(replica_check_leader(r, -1));
    TRY(producer_check_marker(&r->producers, &wanted));
    build(marker, net_wall_ms(r->broker->loop), &bytes);
    struct replica_append append = {.batches = buf_slice(&bytes), .acks = -1};
    enum err e = replica_append(r, &append);
    *required_offset = append.required_offset;
    buf_fini(&bytes);
    return e;
}

int64_t replica_last_stable_offset(struct replica *r)
{
    producers_replicated(&r->producers, r->part.high_watermark);
    int64_t stable = min_i64(r->part.high_watermark, producers_first_unstable(&r->producers));
    return max_i64(stable, r->part.log_start_offset);
}
