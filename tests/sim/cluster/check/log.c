/* What the checks of all logs share: reading them, and what is known to be committed. */
#include "base/mem.h"
#include "store/segment/damage.h"
#include "tests/sim/cluster/check/state.h"

void check_look(struct sim_machine *m)
{
    sim_disk_observe(m->disk, true);
}

void check_look_done(struct sim_machine *m)
{
    sim_disk_observe(m->disk, false);
}

enum err check_read_batch(const struct store_batch *batch, struct buf *bytes,
                          struct wire_batch *out)
{
    buf_reset(bytes);
    uint8_t *at = buf_extend(bytes, batch->size);
    TRY(store_file_pread(batch->file, store_room(at, batch->size), batch->position));
    TRY(wire_batch_parse(buf_slice(bytes), out));
    return wire_batch_check_crc(out);
}

bool check_epochs_within(const struct store_log *log, bool strict, int64_t *start)
{
    uint32_t count = store_log_epoch_count(log);
    int32_t epoch;
    if (count == 0) {
        return true;
    }
    store_log_epoch_get(log, count - 1, &epoch, start);
    /* A log that is empty since its beginning was cut off knows the epoch before. */
    bool is_empty = store_log_start_offset(log) == store_log_end_offset(log);
    return *start + (strict && !is_empty ? 1 : 0) <= store_log_end_offset(log);
}

/* Unknown batches are right. */
static bool is_of_epoch(const struct check_log *committed, int64_t offset, int32_t epoch)
{
    const struct check_batch *batch = check_log_find(committed, offset);
    return batch == NULL || batch->epoch == epoch;
}

bool check_epochs_true(const struct check_log *committed, const struct store_log *log, int64_t to,
                       int64_t *offset)
{
    uint32_t count = store_log_epoch_count(log);
    int64_t start = store_log_start_offset(log);
    struct store_damaged_segment first = store_log_damage(log, 0);
    if (first.count > 0 && first.ranges->from <= start && first.ranges->end_position == 0) {
        start = max_i64(start, first.ranges->to); /* G-REPAIR: those come with the records */
    }
    to = min_i64(to, committed->end);
    *offset = start;
    if (count > 0) { /* a tiered log keeps epochs below its local start */
        int32_t oldest;
        store_log_epoch_get(log, 0, &oldest, offset);
        *offset = min_i64(*offset, start);
    }
    for (uint32_t i = 0; i < count && *offset < to; i++) {
        int32_t epoch;
        int32_t next_epoch;
        int64_t from;
        int64_t next = to;
        store_log_epoch_get(log, i, &epoch, &from);
        if (i + 1 < count) {
            store_log_epoch_get(log, i + 1, &next_epoch, &next);
        }
        if (from > *offset || !is_of_epoch(committed, *offset, epoch)) {
            return false;
        }
        *offset = min_i64(next, to);
        if (!is_of_epoch(committed, *offset - 1, epoch)) {
            --*offset;
            return false;
        }
    }
    return *offset >= to;
}

bool check_epochs_known(const struct check_log *committed, const struct store_log *log, int64_t to,
                        int64_t *offset)
{
    for (uint32_t i = 0; i < store_log_epoch_count(log); i++) {
        int32_t epoch;
        store_log_epoch_get(log, i, &epoch, offset);
        if (*offset > store_log_start_offset(log) && *offset < to &&
            !is_of_epoch(committed, *offset, epoch)) {
            return false;
        }
    }
    return true;
}

void check_log_add(struct check_log *log, const struct check_batch *batch)
{
    if (log->count == log->cap) {
        log->cap = log->cap == 0 ? 64 : log->cap * 2;
        log->at = mem_realloc(log->at, (size_t)log->cap * sizeof *log->at);
    }
    int64_t position = check_log_position(log, INT64_MAX);
    log->at[log->count] = *batch;
    log->at[log->count++].position = position;
    log->end = batch->last_offset + 1;
}

/* The place of the first batch that ends at the offset or behind it. */
static int64_t place_of(const struct check_log *log, int64_t offset)
{
    int64_t low = 0;
    int64_t high = log->count;
    while (low < high) {
        int64_t middle = low + (high - low) / 2;
        if (log->at[middle].last_offset < offset) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

const struct check_batch *check_log_find(const struct check_log *log, int64_t offset)
{
    int64_t at = place_of(log, offset);
    return at < log->count && log->at[at].base_offset <= offset ? &log->at[at] : NULL;
}

int64_t check_log_position(const struct check_log *log, int64_t offset)
{
    int64_t at = place_of(log, offset);
    return at == 0 ? 0 : log->at[at - 1].position + log->at[at - 1].size;
}

struct check_batch check_batch_of(const struct store_batch *batch)
{
    return (struct check_batch){.base_offset = batch->base_offset,
                                .last_offset = batch->last_offset,
                                .epoch = batch->leader_epoch,
                                .crc = batch->crc,
                                .size = batch->size,
                                .max_timestamp = batch->max_timestamp};
}

enum err check_read_sent_us(const struct wire_batch *batch, int64_t *out)
{
    struct arena arena = {0};
    struct wire_records records;
    struct wire_record record;
    struct sim_record found = {0};
    bool got;
    enum err e = wire_records_open(&records, batch, SIM_BATCH_BYTES_MAX, &arena);
    e = e == ERR_NONE ? wire_record_next(&records, &record, &got) : e;
    e = e == ERR_NONE && got ? sim_record_decode(&record, &found) : e;
    *out = found.sent_us;
    arena_fini(&arena);
    return e;
}

/* Compaction takes records out of a batch (X-COMPACTED), but leaves its place and epoch. */
bool check_log_matches(const struct check_log *log, const struct store_batch *batch, bool compacted)
{
    const struct check_batch *known = check_log_find(log, batch->last_offset);
    return known == NULL ||
           (known->base_offset == batch->base_offset && known->last_offset == batch->last_offset &&
            known->epoch == batch->leader_epoch && (known->crc == batch->crc || compacted));
}

bool check_log_has(const struct check_log *log, const struct check_batch *b)
{
    const struct check_batch *known = check_log_find(log, b->base_offset);
    return known != NULL && known->base_offset == b->base_offset &&
           known->last_offset == b->last_offset && known->epoch == b->epoch && known->crc == b->crc;
}
