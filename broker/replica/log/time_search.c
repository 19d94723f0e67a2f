/* Searching a log by time; see time_search.h. */
#include "broker/replica/log/time_search.h"

#include "base/mem.h"
#include "broker/replica/log/damage.h"
#include "proto/kafka/batch.h"
#include "proto/kafka/legacy.h"
#include "proto/kafka/list_offsets.h"

enum { UNFOLDED_BYTES_MAX = 128 << 20, VOID_VIEWS_MAX = 16 };

/* ---- on a thread ---- */

/* The first record from `start` on that is not older than `timestamp`; for
 * WIRE_OFFSETS_MAX_TIMESTAMP the first with the largest timestamp. */
struct search {
    int64_t timestamp;
    int64_t start;
};

static bool is_better(const struct search *search, const struct wire_record *record,
                      const struct time_found *out)
{
    return record->offset >= search->start && (search->timestamp == WIRE_OFFSETS_MAX_TIMESTAMP
                                                   ? record->timestamp > out->timestamp
                                                   : record->timestamp >= search->timestamp);
}

/* The search reads a batch while it is decompressed, so that a hit saves the rest. */
struct scan {
    struct search search;
    struct wire_records records;
    enum err result; /* of the next record, which may still be incomplete */
    struct time_found *out;
};

/* Takes whole records from the front of `plain`. True: no later one can be better. */
static bool scan_on(void *arg, struct slice *plain)
{
    struct scan *scan = arg;
    struct reader *r = &scan->records.r;
    *r = reader_of(*plain);
    while (scan->search.timestamp == WIRE_OFFSETS_MAX_TIMESTAMP || scan->out->offset < 0) {
        struct wire_record record;
        bool got;
        scan->result = wire_record_next(&scan->records, &record, &got);
        if (scan->result != ERR_NONE || !got) {
            return false;
        }
        *plain = slice_of(r->p, reader_left(r));
        if (is_better(&scan->search, &record, scan->out)) {
            scan->out->timestamp = record.timestamp;
            scan->out->offset = record.offset;
        }
    }
    return true;
}

enum err time_search_batch(struct slice bytes, int64_t timestamp, int64_t start,
                           struct time_found *out)
{
    struct arena arena = {0};
    struct buf plain = {0};
    struct wire_batch batch;
    enum err e = wire_any_batch_parse(bytes, UNFOLDED_BYTES_MAX, &arena, &batch);
    if (e == ERR_NONE) {
        struct slice payload = wire_batch_payload(&batch);
        struct scan scan = {{timestamp, start}, wire_records_of(&batch, payload), .out = out};
        if (wire_batch_compression(&batch) != WIRE_COMPRESSION_NONE) {
            e = wire_decompress_until(wire_batch_compression(&batch), payload, UNFOLDED_BYTES_MAX,
                                      (struct wire_until){scan_on, &scan}, &plain);
            payload = buf_slice(&plain);
        }
        if (e == ERR_NONE && !scan_on(&scan, &payload)) {
            e = scan.result;
        }
    }
    buf_fini(&plain);
    arena_fini(&arena);
    return e;
}

/* Gives the piece back. */
static enum err find_in_batch(struct store_read *read, const struct search *search,
                              struct time_found *out)
{
    uint8_t *bytes = mem_alloc(read->length);
    enum err e = store_read_copy(read, bytes);
    if (e == ERR_NONE) {
        e = time_search_batch(slice_of(bytes, read->length), search->timestamp, search->start, out);
    }
    mem_free(bytes);
    store_read_done(read);
    return e;
}

static enum err find_by_time(struct store_log *log, int64_t timestamp, struct time_found *out)
{
    const struct search search = {timestamp, store_log_start_offset(log)};
    struct store_batch batch;
    struct store_read read;
    bool found;
    if (timestamp == WIRE_OFFSETS_MAX_TIMESTAMP) {
        TRY(store_log_find_max_timestamp(log, &batch, &read, &found));
        return found ? find_in_batch(&read, &search, out) : ERR_NONE;
    }
    int64_t from = search.start;
    do {
        TRY(store_log_find_timestamp_from(log, from, timestamp, &batch, &read));
        if (read.file == NULL) {
            return ERR_NONE;
        }
        TRY(find_in_batch(&read, &search, out));
        from = batch.last_offset + 1;
        /* The log may begin inside of the batch, behind the record that was meant. Where a
         * message of an old format begins, its header does not say. */
    } while (out->offset < 0 &&
             (batch.base_offset < search.start || batch.magic < WIRE_BATCH_MAGIC));
    return ERR_NONE;
}

static void search_view(void *arg, struct store_log *copy)
{
    struct time_search *search = container_of(arg, struct time_search, job);
    search->last = (struct time_found){-1, -1};
    int64_t since_us = net_now_us(search->job.broker->loop);
    search->result = find_by_time(copy, search->timestamp, &search->last);
    search->thread_us += net_now_us(search->job.broker->loop) - since_us;
}

/* ---- on the main loop ---- */

static void view_searched(struct replica_view_job *job, struct replica *r)
{
    struct time_search *search = container_of(job, struct time_search, job);
    search->counts = r != NULL;
    if (r != NULL && search->result != ERR_NONE) {
        int64_t offset = store_log_skip_older(r->log, search->from, search->at_least);
        (void)replica_suspect_damage(r, offset, offset + 1, ERR_CORRUPT);
    }
    search->ready(search->arg);
}

static void begin(struct time_search *search, const struct store_log *log)
{
    search->begun = true;
    search->job = (struct replica_view_job){.read = search_view, .done = view_searched};
    search->to = store_log_end_offset(log);
    search->best = (struct time_found){-1, -1};
    search->at_least = search->timestamp == WIRE_OFFSETS_MAX_TIMESTAMP
                           ? max_i64(store_log_known_timestamp(log), 0)
                           : search->timestamp;
}

static enum err take_last(struct time_search *search)
{
    if (!search->counts) {
        return ++search->void_views < VOID_VIEWS_MAX ? ERR_NONE : ERR_OFFSET_NOT_AVAILABLE;
    }
    TRY(search->result);
    search->void_views = 0;
    search->from = store_view_end(search->job.view);
    if (search->last.offset < 0 || search->last.timestamp <= search->best.timestamp) {
        return ERR_NONE;
    }
    search->best = search->last;
    if (search->timestamp == WIRE_OFFSETS_MAX_TIMESTAMP && search->best.timestamp < INT64_MAX) {
        search->at_least = max_i64(search->at_least, search->best.timestamp + 1);
    } else {
        search->from = search->to;
    }
    return ERR_NONE;
}

enum err time_search_step(struct time_search *search, struct replica *r, struct time_found *out)
{
    if (search->begun) {
        TRY(take_last(search));
    } else {
        begin(search, r->log);
    }
    search->to = min_i64(search->to, store_log_end_offset(r->log));
    search->from = max_i64(search->from, store_log_start_offset(r->log));
    if (search->from < search->to) {
        search->from = store_log_skip_older(r->log, search->from, search->at_least);
    }
    if (search->from >= search->to) {
        *out = search->best;
        return ERR_NONE;
    }
    replica_view_start(r, &search->job, search->from, REPLICA_VIEW_SEGMENTS);
    return ERR_WOULD_BLOCK;
}

void time_search_fini(struct time_search *search)
{
    store_view_free(search->job.view);
}
