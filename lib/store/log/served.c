/* See served.h. */
#include "store/log/served.h"

#include "store/log/log_private.h"

bool store_log_is_verified(const struct store_log *log, int64_t offset)
{
    uint32_t i = log_segment_floor(log, offset);
    return log->segments[i].verified_to == log_segment_end(log, i);
}

struct store_served store_log_served(const struct store_log *log, const struct store_read *read,
                                     int64_t base_min)
{
    store_file_pin_again(read->file);
    return (struct store_served){*read, base_min, store_log_epoch_at(log, read->base_offset),
                                 store_log_latest_epoch(log)};
}

struct served_scan {
    const struct store_served *served;
    struct store_batch last; /* size 0: none yet */
    enum err result;
};

static bool check_served_batch(void *arg, const struct store_batch *batch)
{
    struct served_scan *scan = arg;
    const struct store_served *served = scan->served;
    bool is_first = scan->last.size == 0;
    int32_t epoch_min = is_first ? served->first_epoch : scan->last.leader_epoch;
    int32_t epoch_max = is_first && epoch_min >= 0 ? epoch_min : served->last_epoch;
    bool has_wrong_epoch = batch->leader_epoch >= 0 &&
                           (batch->leader_epoch < epoch_min || batch->leader_epoch > epoch_max);
    bool overlaps = batch->base_offset < (is_first ? served->base_min : scan->last.last_offset + 1);
    scan->last = *batch;
    scan->result = has_wrong_epoch || overlaps ? ERR_CORRUPT : batch_verify(batch, false);
    return scan->result == ERR_NONE;
}

enum err store_served_check(const struct store_served *served)
{
    /* Only the first batch of a piece is always whole. */
    struct served_scan scan = {.served = served, .result = ERR_CORRUPT};
    TRY(store_read_scan(&served->read, false, check_served_batch, &scan));
    return scan.result;
}
