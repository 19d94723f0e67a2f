/* See txn_batches.h. */
#include "tests/lib/txn_batches.h"

#include "proto/kafka/batch.h"

void txn_batch_put(struct buf *out, struct txn_batch batch)
{
    bool is_marker = batch.kind == TXN_BATCH_ABORT || batch.kind == TXN_BATCH_COMMIT;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    options.base_offset = batch.offset;
    options.leader_epoch = batch.leader_epoch;
    options.producer_id = batch.producer_id;
    options.producer_epoch = 0;
    options.base_sequence = is_marker ? -1 : batch.sequence;
    options.attributes =
        (int16_t)((batch.kind == TXN_BATCH_IDEMPOTENT ? 0 : WIRE_BATCH_TRANSACTIONAL) |
                  (is_marker ? WIRE_BATCH_CONTROL : 0));
    struct buf key = {0};
    struct buf value = {0};
    if (is_marker) {
        wire_control_key_encode(
            batch.kind == TXN_BATCH_ABORT ? WIRE_CONTROL_ABORT : WIRE_CONTROL_COMMIT, &key);
        wire_txn_marker_encode(0, &value);
    } else {
        buf_put_i64(&key, batch.offset);
        buf_put_str(&value, "v");
    }
    struct wire_record record = {
        .timestamp = batch.timestamp, .key = buf_slice(&key), .value = buf_slice(&value)};
    struct wire_builder builder;
    wire_builder_init(&builder, &options, out);
    wire_builder_add(&builder, &record);
    (void)wire_builder_finish(&builder);
    buf_fini(&key);
    buf_fini(&value);
}
