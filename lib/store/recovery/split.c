/* Splits a segment whose offsets span more than its indexes can hold. Cleaners of old Kafka
 * releases wrote such segments (KAFKA-5413, KAFKA-6264). The parts are written as compaction writes
 * its segments, and load.c swaps them in. */
#include "base/mem.h"
#include "store/cleaning/cleaning_private.h"
#include "store/log/txn_index.h"

enum { BUFFER_BYTES = 1 << 20 };

struct split {
    struct store_log *log;
    const struct segment *seg;
    int64_t limit; /* no batch reaches it */
    int64_t next_offset;
    uint32_t far_batches; /* beyond the reach of the segment's indexes */
    struct clean_output *parts;
    size_t count;
    struct buf bytes;
    bool txns_damaged;
};

static enum err each_batch(struct split *s,
                           enum err (*fn)(struct split *, const struct store_batch *))
{
    struct walk walk;
    struct store_batch batch;
    bool got = true;
    enum err e = ERR_NONE;
    TRY(walk_begin(&walk, s->seg->file, 0, s->seg->size));
    while (e == ERR_NONE && got) {
        e = walk_next(&walk, &batch, &got);
        e = e == ERR_NONE && got ? fn(s, &batch) : e;
    }
    walk_end(&walk);
    return e;
}

static enum err check_order(struct split *s, const struct store_batch *batch)
{
    if (batch->base_offset < s->next_offset || batch->last_offset >= s->limit) {
        return ERR_CORRUPT;
    }
    s->next_offset = batch->last_offset + 1;
    s->far_batches += batch->last_offset - s->seg->base > INT32_MAX;
    return ERR_NONE;
}

static enum err add_part(struct split *s, int64_t base)
{
    s->parts = mem_realloc(s->parts, (s->count + 1) * sizeof *s->parts);
    return clean_output_open(&s->parts[s->count++], s->log->files, &s->log->dir, base);
}

static enum err copy_batch(struct split *s, const struct store_batch *batch)
{
    if (batch->last_offset - s->parts[s->count - 1].seg.base > INT32_MAX) {
        /* A compressed message of format 0 or 1 names only its last offset. */
        int64_t lowest = max_i64(s->next_offset, batch->last_offset - INT32_MAX);
        TRY(add_part(s, batch->magic == WIRE_BATCH_MAGIC ? batch->base_offset : lowest));
    }
    s->next_offset = batch->last_offset + 1;
    buf_reset(&s->bytes);
    TRY(store_file_pread(batch->file, store_room(buf_extend(&s->bytes, batch->size), batch->size),
                         batch->position));
    return clean_output_add(&s->parts[s->count - 1], buf_slice(&s->bytes), BUFFER_BYTES,
                            s->log->config.index_interval_bytes);
}

static void copy_txn(void *arg, const struct store_aborted_txn *txn)
{
    struct split *s = arg;
    if (txn == NULL) {
        s->txns_damaged = true;
        return;
    }
    size_t i = s->count - 1;
    while (i > 0 && s->parts[i].seg.base > txn->last_offset) {
        i--;
    }
    clean_output_add_aborted(&s->parts[i], txn);
}

static enum err write_parts(struct split *s)
{
    const struct store_log *log = s->log;
    s->next_offset = s->seg->base;
    TRY(add_part(s, s->seg->base));
    TRY(each_batch(s, copy_batch));
    TRY(txn_index_scan(log->fs, log->dir, s->seg->base, copy_txn, s));
    TRY(s->txns_damaged ? ERR_CORRUPT : ERR_NONE);
    for (size_t i = 0; i < s->count; i++) {
        TRY(clean_output_finish(&s->parts[i], s->seg->written_ms));
    }
    /* The first one last: while it is ".cleaned", a start discards them all. */
    for (size_t i = s->count; i > 0; i--) {
        TRY(clean_output_rename(log, &s->parts[i - 1], SUFFIX_CLEANED, SUFFIX_SWAP));
    }
    log_info(log->log, "store", "split oversized segment", "dir=%s segment=%" PRId64 " parts=%zu",
             log->dir, s->seg->base, s->count);
    return store_fs_sync_dir(log->fs, log->dir);
}

static enum err split_segment(struct store_log *log, const struct segment *seg, int64_t limit,
                              uint32_t far_batches_min)
{
    struct split s = {.log = log, .seg = seg, .limit = limit, .next_offset = seg->base};
    enum err e = each_batch(&s, check_order);
    if (e != ERR_NONE || s.far_batches < far_batches_min) {
        return e == ERR_CORRUPT ? ERR_NONE : e; /* damage is left to recovery */
    }
    e = write_parts(&s);
    for (size_t i = 0; i < s.count; i++) {
        clean_output_fini(&s.parts[i]);
    }
    mem_free(s.parts);
    buf_fini(&s.bytes);
    return e == ERR_NONE ? ERR_EXISTS : e;
}

/* One batch alone may have a damaged base offset. */
enum err log_split_active(struct store_log *log)
{
    return split_segment(log, log_active(log), INT64_MAX, 2);
}

enum err log_split_oversized(struct store_log *log, int64_t recovery_point)
{
    for (uint32_t i = 0; i < log->segment_count; i++) {
        const struct segment *seg = &log->segments[i];
        bool is_last = i + 1 == log->segment_count;
        if ((is_last ? recovery_point : seg[1].base) - 1 - seg->base > INT32_MAX) {
            TRY(split_segment(log, seg, is_last ? INT64_MAX : seg[1].base, 1));
        }
    }
    return ERR_NONE;
}
