/* One pass over the records of a batch, as cheap as it can be: whatever a broker takes from a
 * producer goes through it. */
#include "proto/kafka/batch.h"
#include "proto/kafka/quick.h"

/* What quick_record() does, of any record. */
static enum err scan_closely(struct wire_records *it, const uint8_t *p, int32_t index,
                             struct quick_record *out)
{
    struct wire_record record;
    bool got;
    it->r.p = p;
    it->left = it->batch.record_count - index;
    it->offset_delta = index - 1;
    TRY(wire_record_next(it, &record, &got));
    out->next = it->r.p;
    out->timestamp_delta =
        (int64_t)((uint64_t)record.timestamp - (uint64_t)it->batch.base_timestamp);
    out->key = record.key;
    return it->offset_delta == index ? ERR_NONE : ERR_INVALID_RECORD;
}

enum err wire_records_scan(const struct wire_batch *b, struct slice plain, struct wire_scan *out)
{
    struct wire_records it = wire_records_of(b, plain);
    it.batch.attributes = 0; /* the records' own timestamps */
    const uint8_t *p = it.r.p;
    const uint8_t *end = it.r.end;
    int64_t least = INT64_MAX;
    int64_t most = INT64_MIN;
    *out = (struct wire_scan){0};
    for (int32_t i = 0; i < b->record_count; i++) {
        struct quick_record record;
        if (end - p <= QUICK_AHEAD || !quick_record(p, end - QUICK_AHEAD, &record) ||
            record.offset_delta != i) {
            TRY(scan_closely(&it, p, i, &record));
        }
        p = record.next;
        out->without_key += slice_is_null(record.key) ? 1 : 0;
        least = min_i64(least, record.timestamp_delta);
        most = max_i64(most, record.timestamp_delta);
    }
    bool overflows = __builtin_add_overflow(b->base_timestamp, least, &out->oldest) ||
                     __builtin_add_overflow(b->base_timestamp, most, &out->newest);
    out->newest = max_i64(out->newest, -1);
    return p == end && !overflows ? ERR_NONE : ERR_INVALID_RECORD;
}
