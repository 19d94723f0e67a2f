/* Markers in a log: read, and noted with their producers. */
#include "base/mem.h"
#include "broker/replica/log/txn.h"

enum { MARKER_BYTES_MAX = 4096 /* one has 78 */ };

struct marker {
    int16_t type;
    int32_t coordinator_epoch;
    bool found; /* compaction leaves empty batches */
};

static enum err read_marker(struct slice bytes, struct marker *out)
{
    struct wire_batch batch;
    struct wire_records records;
    struct wire_record record;
    struct arena arena = {0};
    TRY(wire_batch_parse(bytes, &batch));
    enum err e = wire_records_open(&records, &batch, MARKER_BYTES_MAX, &arena);
    if (e == ERR_NONE) {
        e = wire_record_next(&records, &record, &out->found);
    }
    if (e == ERR_NONE && out->found) {
        e = wire_control_key_decode(record.key, &out->type);
        out->found = out->type == WIRE_CONTROL_COMMIT || out->type == WIRE_CONTROL_ABORT;
    }
    if (e == ERR_NONE && out->found) {
        e = wire_txn_marker_decode(record.value, &out->coordinator_epoch);
    }
    arena_fini(&arena);
    return e;
}

static enum err read_from_file(const struct store_batch *batch, struct marker *out)
{
    uint8_t bytes[MARKER_BYTES_MAX];
    if (batch->size > sizeof bytes) {
        return ERR_CORRUPT;
    }
    TRY(store_file_pread(batch->file, (struct store_room){bytes, batch->size}, batch->position));
    return read_marker(slice_of(bytes, batch->size), out);
}

enum err replica_note_control(struct producers *ps, struct store_log *log,
                              const struct replica_control *control)
{
    const struct store_batch *batch = control->batch;
    struct marker found = {0};
    TRY(slice_is_null(control->bytes) ? read_from_file(batch, &found)
                                      : read_marker(control->bytes, &found));
    if (!found.found) {
        return ERR_NONE;
    }
    struct producer_marker marker = {.producer_id = batch->producer_id,
                                     .producer_epoch = batch->producer_epoch,
                                     .coordinator_epoch = found.coordinator_epoch,
                                     .offset = batch->base_offset,
                                     .timestamp_ms = batch->max_timestamp};
    struct store_aborted_txn aborted = {.producer_id = batch->producer_id,
                                        .last_offset = batch->base_offset};
    if (found.type == WIRE_CONTROL_ABORT &&
        producer_ends(ps, &marker, &aborted.first_offset, &aborted.last_stable_offset)) {
        TRY(store_log_add_aborted(log, &aborted));
    }
    producer_end(ps, &marker, control->now_ms);
    return ERR_NONE;
}
