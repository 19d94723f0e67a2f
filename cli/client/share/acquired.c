/* See acquired.h. */
#include "cli/client/share/acquired.h"

#include "proto/kafka/fetched.h"

#define RANGE struct wire_share_fetch_response_responses_partitions_acquired_records

enum { BATCH_BYTES_MAX = 1 << 30 }; /* decompressed */

struct cursor {
    const struct share_acquired *reader;
    const RANGE *range; /* the first that is not completely acknowledged */
    const RANGE *end;
    int64_t next; /* acquired offsets below this are acknowledged */
    bool is_stopped;
};

static void acknowledge(struct cursor *c, int64_t first, int64_t last, enum share_ack type)
{
    struct buf *acks = c->reader->acks;
    struct share_ack_range range = {first, last, (int8_t)type};
    if (acks->len > 0) {
        struct share_ack_range before;
        memcpy(&before, acks->data + acks->len - sizeof before, sizeof before);
        if (before.type == range.type && before.last + 1 == first) {
            range.first = before.first;
            acks->len -= sizeof before;
        }
    }
    buf_put(acks, &range, sizeof range);
    c->next = last + 1;
}

/* The acquired offsets below `offset` that had no record are gaps. */
static void skip_to(struct cursor *c, int64_t offset)
{
    for (; c->range < c->end; c->range++) {
        int64_t first = max_i64(c->range->first_offset, c->next);
        int64_t last = min_i64(c->range->last_offset, offset - 1);
        if (first <= last) {
            acknowledge(c, first, last, SHARE_ACK_GAP);
        }
        if (c->range->last_offset >= offset) {
            return;
        }
    }
}

static bool take_record(void *arg, const struct wire_batch *batch, const struct wire_record *record)
{
    struct cursor *c = arg;
    skip_to(c, record->offset);
    if (c->range == c->end || record->offset < c->range->first_offset) {
        return true;
    }
    enum share_ack type = c->reader->each(c->reader->arg, batch, record, c->range->delivery_count);
    c->is_stopped = type == SHARE_ACK_NONE;
    if (!c->is_stopped) {
        acknowledge(c, record->offset, record->offset, type);
    }
    return !c->is_stopped;
}

enum err share_acquired_read(const struct share_acquired *reader,
                             const struct wire_share_fetch_response_responses_partitions *from)
{
    if (from->acquired_records_count <= 0) {
        return ERR_NONE;
    }
    struct cursor c = {.reader = reader,
                       .range = from->acquired_records,
                       .end = from->acquired_records + from->acquired_records_count};
    int64_t position = c.range->first_offset;
    struct wire_fetched records = {.position = &position,
                                   .until = min_i64(c.end[-1].last_offset, INT64_MAX - 1) + 1,
                                   .batch_bytes_max = BATCH_BYTES_MAX,
                                   .bytes_max = SIZE_MAX,
                                   .each = take_record,
                                   .arg = &c};
    /* The broker leaves aborted records out of the acquired ranges. */
    TRY(wire_fetched_read(
        &records, &(struct wire_fetch_response_responses_partitions){.records = from->records}));
    if (!c.is_stopped) {
        skip_to(&c, records.until);
    }
    return ERR_NONE;
}
