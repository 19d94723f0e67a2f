/* Batches of the log, and of snapshots, as they are built and handed on. */
#include "raft/node/private.h"

struct wire_builder node_batch_begin(struct buf *out, struct raft_position at, bool control,
                                     int64_t now_ms)
{
    ASSERT(at.offset >= 0);
    struct wire_builder_options options = {.base_offset = at.offset, WIRE_BUILDER_DEFAULTS};
    options.leader_epoch = at.epoch;
    options.attributes = control ? WIRE_BATCH_CONTROL : 0;
    struct wire_builder builder;
    wire_builder_init(&builder, &options, out);
    wire_builder_set_timestamps(&builder, now_ms, now_ms);
    return builder;
}

void node_batch_add(struct wire_builder *builder, struct slice key, struct slice value)
{
    struct wire_record record = {.timestamp = builder->base_timestamp, .key = key, .value = value};
    wire_builder_add(builder, &record);
}

void node_batch_build(struct buf *out, struct raft_position at, const struct node_records *records)
{
    ASSERT(records->count >= 1);
    struct wire_builder builder = node_batch_begin(out, at, false, records->timestamp_ms);
    for (int i = 0; i < records->count; i++) {
        node_batch_add(&builder, SLICE_NULL, records->values[i]);
    }
    wire_builder_finish(&builder);
}

struct slice node_whole_batches(struct slice bytes, int64_t to)
{
    size_t end = 0;
    while (bytes.len - end >= WIRE_BATCH_HEADER) {
        struct wire_batch batch;
        size_t size;
        struct slice head = slice_of(bytes.data + end, bytes.len - end);
        if (wire_batch_peek(head, &batch, &size) != ERR_NONE || size > bytes.len - end ||
            wire_batch_last_offset(&batch) >= to) {
            break;
        }
        end += size;
    }
    return slice_of(bytes.data, end);
}

/* Collects the values of the records of a batch that is not a control batch. */
static enum err collect_values(const struct wire_batch *batch, struct arena *arena,
                               struct slice **values, int *count)
{
    struct wire_records records;
    TRY(wire_records_open(&records, batch, NODE_FETCH_BYTES_MAX, arena));
    struct slice *list = ARENA_ARRAY(arena, (size_t)batch->record_count + 1, struct slice);
    int n = 0;
    for (;;) {
        struct wire_record record;
        bool got;
        TRY(wire_record_next(&records, &record, &got));
        if (!got) {
            break;
        }
        ASSERT(n < batch->record_count);
        list[n++] = record.value;
    }
    *values = list;
    *count = n;
    return ERR_NONE;
}

enum err node_batch_describe(const struct wire_batch *batch, struct arena *arena,
                             struct node_batch *out)
{
    *out = (struct node_batch){
        .base_offset = batch->base_offset,
        .last_offset = wire_batch_last_offset(batch),
        .epoch = batch->leader_epoch,
        .append_timestamp_ms = batch->max_timestamp,
        .bytes = (uint32_t)batch->bytes.len,
        .control = wire_batch_has(batch, WIRE_BATCH_CONTROL),
    };
    if (out->control) {
        return ERR_NONE;
    }
    struct slice *values;
    TRY(collect_values(batch, arena, &values, &out->count));
    out->record_values = values;
    return ERR_NONE;
}
