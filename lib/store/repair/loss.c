/* See loss.h. */
#include "store/repair/loss.h"

#include "base/map.h"
#include "base/mem.h"
#include "proto/kafka/aborted.h"
#include "store/log/aside.h"
#include "store/dir/snapshot.h"
#include "store/log/txn_index.h"
#include "store/log/view.h"

/* A larger control batch is no transaction marker. */
enum { MARKER_BYTES_MAX = 256 };

struct open_txn {
    int64_t producer_id; /* the key */
    int64_t first_offset;
    int64_t timestamp;
    int16_t producer_epoch;
};

struct loss {
    struct store_view *view; /* of the whole log */
    int64_t base;
    struct epochs epochs;
    struct buf sums;       /* struct txn_sum of the .txnindex of each segment */
    bool has_all_aborts;   /* as far as the log knows */
    struct buf unfinished; /* struct store_aborted_txn: open at the log's end */
    struct map open;       /* struct open_txn, at the end of the new segment */
    int64_t modified_ms;
    enum err result; /* of a run of the view */
};

/* A missing file that no seal describes may have had any aborted transaction. */
static bool has_all_aborts(const struct store_log *log, uint32_t first)
{
    const struct segment *seg = &log->segments[first];
    bool has_all = !log->has_skipped;
    for (uint32_t i = 0; i < seg->damage_count; i++) {
        const struct store_damage *range = &seg->damage[i];
        has_all &= range->position < range->end_position || seg->size < seg->seal.size;
    }
    for (uint32_t i = first; i < log->segment_count; i++) {
        has_all &= !log->segments[i].txns.is_lost;
    }
    return has_all;
}

struct loss *loss_new(const struct store_log *log, const struct store_repair_options *options)
{
    struct loss *loss = MEM_NEW(struct loss);
    loss->view = store_log_view(log, store_log_base_offset(log), UINT32_MAX);
    loss->base = options->base;
    loss->has_all_aborts = has_all_aborts(log, log_segment_floor(log, options->base));
    epochs_copy(&loss->epochs, &log->epochs);
    for (uint32_t i = 0; i < log->segment_count; i++) {
        struct txn_sum sum = txn_index_sum(&log->segments[i].txns);
        buf_put(&loss->sums, &sum, sizeof sum);
    }
    buf_put_slice(&loss->unfinished, options->open_txns);
    return loss;
}

void loss_free(struct loss *loss)
{
    if (loss == NULL) {
        return;
    }
    map_free_values(&loss->open);
    store_view_free(loss->view);
    epochs_fini(&loss->epochs);
    buf_fini(&loss->sums);
    buf_fini(&loss->unfinished);
    mem_free(loss);
}

/* A view also fails if the log has changed, so its errors say nothing about the disk. */
static enum err run_view(struct loss *loss, store_view_fn *read, void *arg)
{
    store_view_run(loss->view, read, arg);
    return loss->result == ERR_IO ? ERR_CORRUPT : loss->result;
}

/* ---- open transactions ---- */

static bool is_marker(const struct store_batch *batch)
{
    return batch->magic == WIRE_BATCH_MAGIC && (batch->attributes & WIRE_BATCH_CONTROL) != 0;
}

static void note_open(struct loss *loss, struct open_txn seen)
{
    struct open_txn *txn = map_get(&loss->open, MAP_KEY(seen.producer_id));
    if (txn == NULL) {
        txn = MEM_NEW(struct open_txn);
        *txn = seen;
        map_put(&loss->open, MAP_KEY(txn->producer_id), txn);
    }
    txn->timestamp = seen.timestamp;
    txn->producer_epoch = seen.producer_epoch;
}

void loss_note(struct loss *loss, const struct store_batch *batch)
{
    if (is_marker(batch)) {
        mem_free(map_remove(&loss->open, MAP_KEY(batch->producer_id)));
    } else if (batch->producer_id >= 0 && (batch->attributes & WIRE_BATCH_TRANSACTIONAL) != 0) {
        note_open(loss, (struct open_txn){batch->producer_id, batch->base_offset,
                                          batch->max_timestamp, batch->producer_epoch});
    }
}

static bool note_before_segment(void *arg, const struct store_batch *batch)
{
    struct loss *loss = arg;
    if (batch->last_offset < loss->base) {
        loss_note(loss, batch);
    }
    return batch->last_offset < loss->base;
}

static void read_open(void *arg, struct store_log *log)
{
    struct loss *loss = arg;
    struct store_snapshot snapshot = {.offset = -1};
    loss->result = store_snapshot_load(log->fs, log->dir, loss->base, &snapshot);
    for (size_t i = 0; loss->result == ERR_NONE && i < snapshot.count; i++) {
        const struct store_producer_entry *e = &snapshot.entries[i];
        if (e->txn_first_offset >= 0) {
            note_open(loss, (struct open_txn){e->producer_id, e->txn_first_offset, e->timestamp,
                                              e->producer_epoch});
        }
    }
    mem_free(snapshot.entries);
    int64_t from = max_i64(snapshot.offset, log->start);
    if (loss->result == ERR_NONE && from < loss->base) {
        loss->result = store_log_scan(log, from, note_before_segment, loss);
    }
}

enum err loss_begin(struct loss *loss)
{
    return run_view(loss, read_open, loss);
}

int64_t loss_txn_start(const struct loss *loss, int64_t producer_id)
{
    const struct open_txn *txn = map_get(&loss->open, MAP_KEY(producer_id));
    return txn == NULL ? INT64_MAX : txn->first_offset;
}

/* ---- fillers ---- */

/* The epoch at `offset`, or -1; and where the next one begins. */
static struct store_epoch_end epoch_at(const struct loss *loss, int64_t offset)
{
    struct store_epoch_end found = {-1, INT64_MAX};
    for (uint32_t i = loss->epochs.count; i > 0 && found.epoch < 0; i--) {
        const struct epoch_entry *entry = &loss->epochs.at[i - 1];
        if (entry->start <= offset) {
            found.epoch = entry->epoch;
        } else {
            found.end_offset = entry->start;
        }
    }
    return found;
}

bool loss_fits_epoch(const struct loss *loss, const struct store_batch *batch)
{
    int32_t epoch = epoch_at(loss, batch->last_offset).epoch;
    return epoch < 0 || batch->leader_epoch < 0 || batch->leader_epoch == epoch;
}

void loss_put_fillers(const struct loss *loss, int64_t from, int64_t to, struct buf *out)
{
    while (from < to) {
        struct store_epoch_end epoch = epoch_at(loss, from);
        int64_t end = from + min_i64(min_i64(to, epoch.end_offset) - from, INT32_MAX);
        wire_filler_build(from, end, epoch.epoch, out);
        from = end;
    }
}

/* ---- markers ---- */

enum ending {
    ENDING_ELSEWHERE, /* it needs no marker */
    ENDING_LISTED,    /* the .txnindex has its offset */
    ENDING_UNKNOWN,   /* no marker of its producer was seen behind the range so far */
    ENDING_LOST
};

struct lost_marker {
    struct open_txn txn;
    enum ending ending;
    int64_t offset; /* ENDING_LISTED */
};

struct search {
    struct loss *loss;
    int64_t from;
    int64_t to;
    struct lost_marker *markers; /* one for each open transaction */
    size_t count;
    bool commits; /* those that are not listed */
};

static int64_t count_of(const struct search *s, enum ending ending)
{
    int64_t count = 0;
    for (size_t i = 0; i < s->count; i++) {
        count += s->markers[i].ending == ending;
    }
    return count;
}

static struct lost_marker *unknown_of(const struct search *s, int64_t producer_id)
{
    for (size_t i = 0; i < s->count; i++) {
        if (s->markers[i].txn.producer_id == producer_id &&
            s->markers[i].ending == ENDING_UNKNOWN) {
            return &s->markers[i];
        }
    }
    return NULL;
}

static void note_listed(void *arg, const struct store_aborted_txn *txn)
{
    struct search *s = arg;
    struct lost_marker *marker = txn == NULL ? NULL : unknown_of(s, txn->producer_id);
    if (marker != NULL && txn->first_offset < s->from && txn->last_offset >= s->from) {
        marker->ending = txn->last_offset < s->to ? ENDING_LISTED : ENDING_ELSEWHERE;
        marker->offset = txn->last_offset;
    }
}

static enum err read_listed(struct search *s, const struct store_log *log)
{
    const struct txn_sum *sums = (const void *)s->loss->sums.data;
    for (uint32_t i = log_segment_floor(log, s->from); i < log->segment_count; i++) {
        enum err e = txn_index_check(log->fs, log->dir, log->segments[i].base, sums[i]);
        if (e == ERR_CORRUPT || e == ERR_IO) {
            s->commits = false;
        } else {
            TRY(e);
            TRY(txn_index_scan(log->fs, log->dir, log->segments[i].base, note_listed, s));
        }
    }
    return ERR_NONE;
}

static enum err read_marker(const struct store_batch *batch, bool *aborts)
{
    uint8_t bytes[MARKER_BYTES_MAX];
    struct wire_batch marker;
    if (batch->size > sizeof bytes) {
        return ERR_CORRUPT;
    }
    TRY(store_file_pread(batch->file, store_room(bytes, batch->size), batch->position));
    if (!store_batch_is_intact(batch, bytes)) {
        return ERR_CORRUPT;
    }
    TRY(wire_batch_parse(slice_of(bytes, batch->size), &marker));
    return wire_marker_aborts(&marker, aborts);
}

/* A needless marker only splits a transaction, so the search ends once all of them fit. */
static bool must_search(const struct search *s)
{
    int64_t wanted = (int64_t)s->count - count_of(s, ENDING_ELSEWHERE);
    return count_of(s, ENDING_UNKNOWN) > 0 && wanted > s->to - s->from;
}

static bool note_next_marker(void *arg, const struct store_batch *batch)
{
    struct search *s = arg;
    struct lost_marker *marker = is_marker(batch) ? unknown_of(s, batch->producer_id) : NULL;
    bool aborts = false;
    if (marker == NULL) {
        return true;
    }
    s->loss->result = read_marker(batch, &aborts);
    marker->ending = aborts == s->commits ? ENDING_LOST : ENDING_ELSEWHERE;
    return s->loss->result == ERR_NONE && must_search(s);
}

static void search_endings(void *arg, struct store_log *log)
{
    struct search *s = arg;
    s->loss->result = read_listed(s, log);
    if (s->loss->result == ERR_NONE && must_search(s)) {
        enum err e = store_log_scan(log, s->to, note_next_marker, s);
        s->loss->result = e == ERR_NONE ? s->loss->result : e;
    }
}

static bool is_unfinished(const struct loss *loss, const struct open_txn *txn)
{
    const struct store_aborted_txn *all = (const void *)loss->unfinished.data;
    for (size_t i = 0; i < loss->unfinished.len / sizeof *all; i++) {
        if (all[i].producer_id == txn->producer_id && all[i].first_offset <= txn->first_offset) {
            return true;
        }
    }
    return false;
}

/* The marker for `offset`, or NULL; then `*next` is the next offset that has one. */
static struct lost_marker *marker_at(const struct search *s, int64_t offset, int64_t *next)
{
    struct lost_marker *best = NULL;
    *next = s->to;
    for (struct lost_marker *m = s->markers; m < s->markers + s->count; m++) {
        if (m->ending == ENDING_LISTED && m->offset <= offset) {
            return m;
        }
        if (m->ending == ENDING_LISTED) {
            *next = min_i64(*next, m->offset);
        } else if (m->ending != ENDING_ELSEWHERE && best == NULL) {
            best = m;
        }
    }
    return best;
}

static void put_batches(struct search *s, struct buf *out)
{
    for (int64_t offset = s->from, next; offset < s->to; offset = next) {
        struct lost_marker *m = marker_at(s, offset, &next);
        if (m == NULL) {
            loss_put_fillers(s->loss, offset, next, out);
            continue;
        }
        size_t at = out->len;
        wire_txn_marker_build(
            (struct wire_txn_marker){.producer_id = m->txn.producer_id,
                                     .producer_epoch = m->txn.producer_epoch,
                                     .commit = s->commits && m->ending != ENDING_LISTED,
                                     .timestamp = m->txn.timestamp},
            out);
        wire_batch_stamp(out->data + at, offset, epoch_at(s->loss, offset).epoch);
        m->ending = ENDING_ELSEWHERE;
        next = offset + 1;
    }
}

enum err loss_replace(struct loss *loss, int64_t from, int64_t to, struct buf *out)
{
    struct search s = {.loss = loss, .from = from, .to = to, .commits = loss->has_all_aborts};
    size_t at = 0;
    s.markers = mem_zalloc(loss->open.count + 1, sizeof *s.markers);
    for (const struct open_txn *txn; (txn = map_next(&loss->open, &at)) != NULL;) {
        if (!is_unfinished(loss, txn)) {
            s.markers[s.count++] = (struct lost_marker){.txn = *txn, .ending = ENDING_UNKNOWN};
        }
    }
    enum err e = s.count == 0 ? ERR_NONE : run_view(loss, search_endings, &s);
    if (e == ERR_NONE) {
        put_batches(&s, out);
    }
    mem_free(s.markers);
    return e;
}

/* ---- the old segment ---- */

static void finish(void *arg, struct store_log *log)
{
    struct loss *loss = arg;
    struct segment *seg = &log->segments[log_segment_floor(log, loss->base)];
    loss->result = segment_damaged_bytes(seg) == 0 ? ERR_NONE : aside_keep_segment(log, seg);
    struct segment *next = segment_aged_with(log, seg);
    if (next != seg && segment_load(log, next) == ERR_NONE) {
        loss->modified_ms = min_i64(loss->modified_ms, segment_newest_ms(next));
    }
}

enum err loss_finish(struct loss *loss, int64_t *modified_ms)
{
    loss->modified_ms = *modified_ms;
    TRY(run_view(loss, finish, loss));
    *modified_ms = loss->modified_ms;
    return ERR_NONE;
}
