/* From a timestamp to a batch, by way of the time index. */
#include "store/log/log_private.h"

/* What is looked for: a batch that has records from `from` on. */
struct wanted {
    int64_t from;
    int64_t timestamp;
};

/* A position such that no batch before it is wanted. */
static enum err start_position(struct store_log *log, struct segment *seg,
                               const struct wanted *wanted, uint32_t *position)
{
    uint8_t entry[INDEX_TIME_ENTRY];
    int64_t slot = -1;
    int64_t offset = seg->base;
    TRY(index_floor(&seg->times, wanted->timestamp, &slot));
    if (slot >= 0) {
        TRY(index_get(&seg->times, (uint32_t)slot, entry));
        offset = seg->base + (int32_t)load_u32(entry + 8);
    }
    return segment_position_floor(log, seg, max_i64(offset, wanted->from), position);
}

static enum err hand_out(const struct store_batch *batch, struct store_read *read)
{
    store_file_pin_again(batch->file);
    *read = (struct store_read){batch->file, batch->position, batch->size, batch->base_offset,
                                batch->leader_epoch >= 0};
    return ERR_NONE;
}

static enum err find_in(struct store_log *log, struct segment *seg, const struct wanted *wanted,
                        struct store_batch *batch, struct store_read *read)
{
    uint32_t from = 0;
    bool got = false;
    struct walk walk;
    TRY(start_position(log, seg, wanted, &from));
    TRY(walk_begin(&walk, seg->file, from, seg->size));
    enum err e;
    while ((e = walk_next(&walk, batch, &got)) == ERR_NONE && got) {
        if (batch_newest(batch) >= wanted->timestamp && batch->last_offset >= wanted->from) {
            e = hand_out(batch, read);
            break;
        }
    }
    walk_end(&walk);
    return e;
}

enum err store_log_find_timestamp_from(struct store_log *log, int64_t offset, int64_t timestamp,
                                       struct store_batch *batch, struct store_read *read)
{
    const struct wanted wanted = {offset, timestamp};
    *read = (struct store_read){.base_offset = -1};
    if (log->offline) {
        return ERR_IO;
    }
    uint32_t first = log_segment_floor(log, offset);
    for (uint32_t i = first; i < log->segment_count && read->file == NULL; i++) {
        struct segment *seg = &log->segments[i];
        TRY(segment_load(log, seg));
        if (seg->size > 0 && seg->max_timestamp >= timestamp) {
            TRY(find_in(log, seg, &wanted, batch, read));
        }
    }
    return ERR_NONE;
}

enum err store_log_find_timestamp(struct store_log *log, int64_t timestamp,
                                  struct store_batch *batch, struct store_read *read, bool *found)
{
    enum err e = store_log_find_timestamp_from(log, log->start, timestamp, batch, read);
    *found = read->file != NULL;
    return e;
}

static bool keep_max(void *arg, const struct store_batch *batch)
{
    int64_t *max = arg;
    *max = max_i64(*max, batch_newest(batch));
    return true;
}

enum err store_log_find_max_timestamp(struct store_log *log, struct store_batch *batch,
                                      struct store_read *read, bool *found)
{
    int64_t max = -1;
    *read = (struct store_read){.base_offset = -1};
    *found = false;
    if (log->offline) {
        return ERR_IO;
    }
    uint32_t first = log_segment_floor(log, log->start);
    for (uint32_t i = first; i < log->segment_count; i++) {
        TRY(segment_load(log, &log->segments[i]));
        max = max_i64(max, log->segments[i].max_timestamp);
    }
    if (max < 0) {
        return ERR_NONE;
    }
    TRY(store_log_find_timestamp(log, max, batch, read, found));
    if (*found) {
        return ERR_NONE;
    }
    /* The largest lies in front of the log start offset, in the same segment. */
    max = -1;
    TRY(store_log_scan(log, log->start, keep_max, &max));
    return max < 0 ? ERR_NONE : store_log_find_timestamp(log, max, batch, read, found);
}
