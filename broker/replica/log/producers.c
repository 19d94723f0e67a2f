/* The state of producers and their transactions from a log and its snapshots. */
#include "broker/replica/log/producers.h"

#include <stdlib.h>

#include "base/mem.h"
#include "broker/replica/log/producer_limit.h"
#include "broker/replica/log/txn.h"
#include "proto/kafka/mirror.h"

enum {
    PRODUCER_TAIL_MAX = 200000, /* bounds what is read again for the producers' state */
    PRODUCER_SEARCH_MAX = 20000 /* the same, for batches that are not where they were expected */
};

/* The last use of a producer that only batches from before the snapshot name: before any other. */
enum { USED_BEFORE_SNAPSHOT_MS = -1 };

/* Who reads, and for whom. */
struct reading {
    struct producers *producers;
    struct store_log *log;
    int64_t now_ms;
    int64_t fresh_from;  /* batches from this offset on were written just now */
    int64_t next_offset; /* behind the last batch that was noted */
    const struct store_snapshot *snapshot;
    bool reached;   /* the snapshot: from there on transactions count */
    size_t trim_at; /* the number of producers at which a load trims them next */
    enum err error;
};

static struct producer_batch producer_batch_of(const struct store_batch *b)
{
    return (struct producer_batch){.producer_id = b->producer_id,
                                   .producer_epoch = b->producer_epoch,
                                   .transactional = (b->attributes & WIRE_BATCH_TRANSACTIONAL) != 0,
                                   .timestamps_unknown =
                                       (b->attributes & WIRE_BATCH_LOG_APPEND_TIME) != 0,
                                   .first_sequence = b->base_sequence,
                                   .last_sequence = b->last_sequence,
                                   .first_offset = b->base_offset,
                                   .last_offset = b->last_offset,
                                   .timestamp_ms = b->max_timestamp};
}

/* When a batch that is copied or read again was first written, only its timestamp can say. */
static int64_t written_ms(const struct reading *r, int64_t timestamp_ms)
{
    return max_i64(0, min_i64(timestamp_ms, r->now_ms));
}

static int64_t used_ms(const struct reading *r, const struct store_batch *batch)
{
    if (!r->reached) {
        return USED_BEFORE_SNAPSHOT_MS;
    }
    return batch->last_offset >= r->fresh_from ? r->now_ms : written_ms(r, batch->max_timestamp);
}

/* `bytes` of the batch, or null: they are in its file. */
static enum err note(struct reading *r, const struct store_batch *batch, struct slice bytes)
{
    /* Where a leader epoch begins, compaction leaves such a batch instead of a gap. */
    bool replaces_removed = batch->record_count == 0 && batch->producer_id < 0;
    if (batch->base_offset > r->next_offset || replaces_removed) {
        r->producers->compacted_below = batch->base_offset;
    }
    r->next_offset = batch->last_offset + 1;
    r->producers->history_unknown = false;
    if (batch->producer_id < 0) {
        return ERR_NONE;
    }
    if ((batch->attributes & WIRE_BATCH_CONTROL) != 0) {
        struct replica_control control = {batch, bytes, used_ms(r, batch)};
        return replica_note_control(r->producers, r->log, &control);
    }
    /* This puts off the expiry, to wait for retries. A mirrored producer sends none. */
    if (batch->last_offset < r->fresh_from && !wire_producer_is_mirrored(batch->producer_id)) {
        r->producers->estimated_ms = r->now_ms;
    }
    if (batch->base_sequence >= 0) {
        struct producer_batch noted = producer_batch_of(batch);
        producer_append(r->producers, &noted, used_ms(r, batch));
    }
    return ERR_NONE;
}

enum err replica_producers_note(struct producers *ps, struct store_log *log,
                                struct replica_appended *appended)
{
    struct slice *batches = &appended->batches;
    struct reading reading = {.producers = ps,
                              .log = log,
                              .now_ms = appended->now_ms,
                              .fresh_from = appended->fresh_from,
                              .next_offset = appended->previous_end,
                              .reached = true};
    while (batches->len > 0) {
        struct store_batch batch;
        enum err e = store_batch_parse(*batches, &batch);
        ASSERT(e == ERR_NONE);
        TRY(note(&reading, &batch, slice_of(batches->data, batch.size)));
        *batches = slice_of(batches->data + batch.size, batches->len - batch.size);
    }
    return ERR_NONE;
}

static void restore_entry(const struct reading *r, const struct store_producer_entry *entry)
{
    int32_t last = entry->last_sequence;
    struct producer_entry known = {
        .last = {.producer_id = entry->producer_id,
                 .producer_epoch = entry->producer_epoch,
                 .last_sequence = last,
                 .first_sequence = last < 0 ? -1 : last - entry->offset_delta,
                 .first_offset = entry->last_offset - entry->offset_delta,
                 .last_offset = entry->last_offset,
                 .timestamp_ms = entry->timestamp},
        .txn_first_offset = entry->txn_first_offset,
        .coordinator_epoch = entry->coordinator_epoch,
        .snapshot_offset = r->snapshot->offset};
    if (last >= 0 && known.last.first_sequence < 0) {
        known.last.first_sequence = (int32_t)((int64_t)known.last.first_sequence + INT32_MAX + 1);
    }
    int64_t last_used_ms = written_ms(r, entry->timestamp);
    if (!producer_bounds_restore(&r->producers->evicted, &known, last_used_ms)) {
        producer_restore(r->producers, &known, last_used_ms);
    }
}

/* Whenever they have grown by a quarter, so that a load stays linear. */
static void maybe_trim(struct reading *r)
{
    const struct map *by_id = &r->producers->by_id;
    if (by_id->count >= r->trim_at) {
        producers_trim(r->producers, r->now_ms);
        r->trim_at = by_id->count + by_id->count / 4 + PRODUCERS_EXPIRED_KEPT;
    }
}

/* What is open at the snapshot's offset only the snapshot knows. If records behind it are gone, its
 * producers may have written some of those: none is better than one who knows an older sequence
 * number. For the same reason those that the snapshot does not name are forgotten: they had
 * expired, and compaction may have removed their last batches. */
static void reach_snapshot(struct reading *r)
{
    bool is_current = r->snapshot->offset >= store_log_base_offset(r->log);
    r->reached = true;
    /* Whatever its entries say: a producer may have expired before its marker was replicated. */
    r->producers->markers_unknown_below = r->snapshot->offset;
    r->producers->evicted = (struct producer_bounds){0}; /* the snapshot has its own */
    for (size_t i = 0; is_current && i < r->snapshot->count; i++) {
        restore_entry(r, &r->snapshot->entries[i]);
        maybe_trim(r);
    }
    producers_expire(r->producers, USED_BEFORE_SNAPSHOT_MS + 1);
}

static bool note_scanned(void *arg, const struct store_batch *batch)
{
    struct reading *r = arg;
    struct store_batch noted = *batch;
    if (!r->reached && batch->base_offset >= r->snapshot->offset) {
        reach_snapshot(r);
    }
    if (!r->reached) {
        noted.attributes &= (int16_t)~WIRE_BATCH_TRANSACTIONAL;
    }
    r->error = note(r, &noted, SLICE_NULL);
    maybe_trim(r);
    return r->error == ERR_NONE;
}

/* A snapshot remembers one batch a producer, but a retry may be of any of the last five: those near
 * the end are read again from the log. Where that has to begin: five batches of the size of the
 * last one for every producer that wrote there, at first. */
static int64_t tail_start(const struct reading *r)
{
    const struct store_snapshot *snapshot = r->snapshot;
    int64_t end = store_log_end_offset(r->log);
    int64_t span = 0;
    for (size_t i = 0; i < snapshot->count && span < PRODUCER_TAIL_MAX; i++) {
        const struct store_producer_entry *entry = &snapshot->entries[i];
        if (entry->last_offset >= end - PRODUCER_TAIL_MAX) {
            span += PRODUCER_BATCHES * ((int64_t)entry->offset_delta + 1);
        }
    }
    return end - min_i64(span, PRODUCER_TAIL_MAX);
}

/* Has every producer that wrote from `lowest` on all the batches that it may retry? */
static bool has_all_batches(const struct reading *r, int64_t lowest)
{
    size_t at = 0;
    for (const struct producer *p = producers_next(r->producers, &at); p != NULL;
         p = producers_next(r->producers, &at)) {
        bool lacks = p->batches_count > 0 && p->batches_count < PRODUCER_BATCHES &&
                     p->batches[0].first_sequence != 0;
        if (lacks && p->batches[p->batches_count - 1].last_offset >= lowest) {
            return false;
        }
    }
    return true;
}

static enum err scan_from(struct reading *r, int64_t from)
{
    r->reached = false;
    r->trim_at = PRODUCERS_EXPIRED_KEPT;
    r->next_offset = from;
    producers_clear(r->producers);
    TRY(store_log_scan(r->log, from, note_scanned, r));
    if (!r->reached) {
        reach_snapshot(r);
    }
    return r->error;
}

/* Batches before the last one may be larger than that: then more is read, as far as is reasonable.
 */
static enum err scan_tail(struct reading *r)
{
    int64_t from = min_i64(r->snapshot->offset, tail_start(r));
    int64_t end = store_log_end_offset(r->log);
    /* Deleted records count, as long as they are there: their producers go on behind them. */
    int64_t base = store_log_base_offset(r->log);
    int64_t lowest = max_i64(base, end - PRODUCER_SEARCH_MAX);
    for (;;) {
        from = max_i64(from, base);
        TRY(scan_from(r, from));
        if (from <= lowest || has_all_batches(r, lowest)) {
            return ERR_NONE;
        }
        from = max_i64(lowest, end - 4 * (end - from));
    }
}

static int compare_entries(const void *a, const void *b)
{
    const struct store_producer_entry *x = a;
    const struct store_producer_entry *y = b;
    if (x->txn_first_offset != y->txn_first_offset) {
        return x->txn_first_offset < y->txn_first_offset ? -1 : 1;
    }
    if (x->producer_id != y->producer_id) {
        return x->producer_id < y->producer_id ? -1 : 1;
    }
    return (x->last_offset > y->last_offset) - (x->last_offset < y->last_offset);
}

enum err replica_producers_load_from(struct producers *ps, struct store_log *log,
                                     struct store_snapshot *snapshot, int64_t now_ms)
{
    int64_t base = store_log_base_offset(log);
    int64_t end = store_log_end_offset(log);
    struct reading reading = {.producers = ps,
                              .log = log,
                              .now_ms = now_ms,
                              .fresh_from = INT64_MAX,
                              .snapshot = snapshot};
    if (snapshot->count > 1) {
        qsort(snapshot->entries, snapshot->count, sizeof *snapshot->entries, compare_entries);
    }
    ps->estimated_ms = now_ms;
    enum err e = scan_tail(&reading);
    producers_trim(ps, now_ms);
    ps->history_unknown = end > 0 && store_log_size(log) == 0 && snapshot->offset < end;
    ps->unknown_below = snapshot->offset < base ? base : 0;
    return e == ERR_NONE ? store_log_sync_aborted(log) : e;
}

enum err replica_producers_load(struct producers *ps, const struct store_fs *fs,
                                struct store_log *log, int64_t now_ms)
{
    const char *dir = store_log_dir(log);
    int64_t end = store_log_end_offset(log);
    struct store_snapshot snapshot;
    /* One from behind the end is of records that are gone; the log may grow past it again. */
    TRY(store_snapshot_remove(fs, dir, end + 1, INT64_MAX));
    enum err e = store_snapshot_load(fs, dir, end, &snapshot);
    if (e == ERR_NONE) {
        e = replica_producers_load_from(ps, log, &snapshot, now_ms);
    }
    mem_free(snapshot.entries);
    return e;
}

/* With its batch number `batch`; −1: it has none. */
static struct store_producer_entry entry_of(const struct producer *p, int batch)
{
    struct store_producer_entry entry = {.producer_id = p->id,
                                         .last_offset = -1,
                                         .timestamp = p->timestamp_ms,
                                         .txn_first_offset =
                                             p->txn == NULL ? -1 : p->txn->first_offset,
                                         .last_sequence = -1,
                                         .coordinator_epoch = p->coordinator_epoch,
                                         .producer_epoch = p->epoch};
    if (batch >= 0) {
        const struct producer_batch *last = &p->batches[batch];
        entry.last_offset = last->last_offset;
        entry.last_sequence = last->last_sequence;
        entry.offset_delta = (int32_t)(last->last_offset - last->first_offset);
    }
    return entry;
}

void replica_snapshot_add_bounds(struct store_snapshot *snapshot, const struct producers *ps)
{
    struct producer bounds;
    if (producer_bounds_encode(&ps->evicted, &bounds)) {
        snapshot->entries =
            mem_realloc(snapshot->entries, (snapshot->count + 1) * sizeof *snapshot->entries);
        snapshot->entries[snapshot->count++] = entry_of(&bounds, -1);
    }
}

struct store_snapshot replica_producers_snapshot(const struct producers *ps, int64_t offset,
                                                 bool all_batches)
{
    size_t most = ps->by_id.count * (all_batches ? PRODUCER_BATCHES : 1);
    struct store_snapshot snapshot = {.offset = ps->history_unknown ? 0 : offset,
                                      .entries = mem_zalloc(most + 1, sizeof *snapshot.entries)};
    size_t at = 0;
    for (const struct producer *p = producers_next(ps, &at); p != NULL;
         p = producers_next(ps, &at)) {
        for (int i = 0; all_batches && i < p->batches_count - 1; i++) {
            snapshot.entries[snapshot.count++] = entry_of(p, i);
        }
        snapshot.entries[snapshot.count++] = entry_of(p, p->batches_count - 1);
    }
    replica_snapshot_add_bounds(&snapshot, ps);
    return snapshot;
}

enum err replica_snapshot_advance(struct store_snapshot *snapshot, struct slice batches,
                                  int64_t end_offset)
{
    struct producers ps = {0};
    struct reading reading = {.producers = &ps, .snapshot = snapshot};
    if (snapshot->count > 1) {
        qsort(snapshot->entries, snapshot->count, sizeof *snapshot->entries, compare_entries);
    }
    for (size_t i = 0; i < snapshot->count; i++) {
        restore_entry(&reading, &snapshot->entries[i]);
    }
    struct replica_appended appended = {.batches = batches, .previous_end = snapshot->offset};
    enum err e = replica_producers_note(&ps, NULL, &appended);
    mem_free(snapshot->entries);
    *snapshot = replica_producers_snapshot(&ps, end_offset, true);
    producers_fini(&ps);
    return e;
}

enum err replica_snapshot_write(const struct store_snapshot *snapshot, const struct store_fs *fs,
                                const struct store_log *log)
{
    if (snapshot->offset == 0) {
        return ERR_NONE; /* nothing is known: a broker has thousands of such logs to close */
    }
    return store_snapshot_write(fs, store_log_dir(log), snapshot->offset, snapshot->entries,
                                snapshot->count);
}
