/* See record_times.h. */
#include "broker/api/record_times.h"

#include "broker/queues/headers.h"
#include "proto/kafka/batch.h"
#include "proto/kafka/list_offsets.h"

/* After so many transaction markers in a row, the time of the next one stands in. */
enum { SKIPPED_MAX = 16 };

void record_times_fini(struct record_times *t)
{
    queue_headers_free(t->headers);
    t->headers = NULL;
}

/* ERR_NOT_FOUND: there is none from that offset to the high watermark. */
static enum err read_header(struct record_times *t, struct replica *r, int64_t offset,
                            struct store_batch *out)
{
    struct queue_headers_query query = {
        .piece = {.offset = offset, .end_offset = r->part.high_watermark, .min_one = true}};
    if (offset >= r->part.high_watermark) {
        return ERR_NOT_FOUND;
    }
    if (t->headers == NULL) {
        t->headers = queue_headers_new(r->broker->loop, t->ready, t->arg);
    }
    TRY(queue_headers_read(r, t->headers, &query));
    if (t->headers->batches.len == 0) {
        return ERR_NOT_FOUND;
    }
    memcpy(out, t->headers->batches.data, sizeof *out);
    return ERR_NONE;
}

/* A consumer that has read a whole transaction often commits the offset of its marker. */
static bool has_no_records(const struct store_batch *batch)
{
    return (batch->attributes & WIRE_BATCH_CONTROL) != 0 || batch->record_count == 0;
}

enum err record_times_step(struct record_times *t, struct replica *r)
{
    while (t->done < t->count) {
        int64_t offset = max_i64(max_i64(t->offsets[t->done], t->from), r->part.log_start_offset);
        struct store_batch batch = {0};
        enum err e = read_header(t, r, offset, &batch);
        if (e == ERR_WOULD_BLOCK) {
            return e;
        }
        record_times_fini(t);
        if (e == ERR_NONE && has_no_records(&batch) && t->skipped < SKIPPED_MAX) {
            t->from = batch.last_offset + 1;
            t->skipped++;
            continue;
        }
        int64_t time = e == ERR_NONE ? queue_batch_timestamp(&batch) : WIRE_TIME_UNKNOWN;
        t->times[t->done++] =
            e == ERR_NOT_FOUND ? WIRE_TIME_NO_RECORD : max_i64(time, WIRE_TIME_UNKNOWN);
        t->from = 0;
        t->skipped = 0;
    }
    return ERR_NONE;
}
