/* See fetch_inherited.h. */
#include "broker/api/fetch_inherited.h"

static bool note_epoch(void *arg, const struct store_batch *batch)
{
    *(int32_t *)arg = batch->leader_epoch;
    return false;
}

bool fetch_inherited_agrees(const struct replica *r, const struct store_read *read, int64_t offset,
                            int32_t epoch)
{
    int32_t found = -1;
    if (store_read_scan(read, false, note_epoch, &found) != ERR_NONE) {
        return false;
    }
    if (read->base_offset <= offset) {
        return found == epoch;
    }
    /* Compaction has removed that batch, so any sign of a reset must do. */
    return found > store_log_epoch_at(r->log, read->base_offset) ||
           epoch > r->part.state.leader_epoch;
}
