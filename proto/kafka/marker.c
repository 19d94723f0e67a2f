/* The batch that ends a transaction. */
#include "proto/kafka/batch.h"

void wire_txn_marker_build(struct wire_txn_marker marker, struct buf *out)
{
    struct wire_builder_options options = {
        WIRE_BUILDER_DEFAULTS, .attributes = WIRE_BATCH_TRANSACTIONAL | WIRE_BATCH_CONTROL};
    options.producer_id = marker.producer_id;
    options.producer_epoch = marker.producer_epoch;
    struct wire_builder builder;
    struct buf key = {0};
    struct buf value = {0};
    wire_control_key_encode(marker.commit ? WIRE_CONTROL_COMMIT : WIRE_CONTROL_ABORT, &key);
    wire_txn_marker_encode(marker.coordinator_epoch, &value);
    struct wire_record record = {
        .timestamp = marker.timestamp, .key = buf_slice(&key), .value = buf_slice(&value)};
    wire_builder_init(&builder, &options, out);
    wire_builder_add(&builder, &record);
    wire_builder_finish(&builder);
    buf_fini(&key);
    buf_fini(&value);
}
