/* Leader epochs below the local start, which the local log has forgotten.
 *
 * They come from footers. If the store does not respond within remote.fetch.max.wait.ms,
 * ListOffsets returns the log start without its epoch, and OffsetForLeaderEpoch a retriable
 * error. */
#include "broker/tiered/read.h"
#include "broker/tiered/search.h"
#include "broker/tiered/tiered.h"

int64_t tiered_local_start(const struct replica *r)
{
    const struct metadata_remote *remote = replica_remote_part(r);
    int64_t start = max_i64(store_log_start_offset(r->log), r->part.log_start_offset);
    return remote == NULL ? start : max_i64(start, remote->cleaned_offset);
}

static enum err load_footer(const struct replica *r, int64_t offset, struct tiered_wait *wait,
                            const struct remote_footer **out)
{
    struct tiered_cache *cache = broker_tiered_cache(r->broker);
    struct tiered_position position = tiered_reader_position(r, offset);
    struct remote_segment segment;
    enum err e = cache == NULL ? ERR_CONFIG : tiered_cache_find(cache, &position, wait, &segment);
    if (e == ERR_NONE) {
        e = tiered_cache_footer(cache, &position.partition, &segment, wait, out);
    }
    return e == ERR_NONE || e == ERR_WOULD_BLOCK ? e : ERR_KAFKA_STORAGE_ERROR;
}

enum err tiered_epoch_at(const struct replica *r, int64_t offset, struct tiered_wait *wait,
                         int32_t *out)
{
    const struct remote_footer *footer = NULL;
    *out = store_log_epoch_at(r->log, offset);
    if (*out >= 0 || !replica_is_remote(r, offset)) {
        return ERR_NONE;
    }
    if (offset == r->remote->pointer.end_offset - 1) {
        *out = r->remote->pointer.end_epoch;
        return ERR_NONE;
    }
    TRY(load_footer(r, offset, wait, &footer));
    const struct remote_state *state = &footer->state;
    for (size_t i = 0; i < state->epoch_count && state->epochs[i].start_offset <= offset; i++) {
        *out = state->epochs[i].epoch;
    }
    return ERR_NONE;
}

/* The local log knows the epoch that covers its start, and later ones. An earlier one has ended at
 * or below that start. */
enum err tiered_epoch_end(const struct replica *r, int32_t epoch, struct tiered_wait *wait,
                          struct store_epoch_end *out)
{
    const struct remote_footer *footer = NULL;
    int64_t last_remote = store_log_start_offset(r->log) - 1;
    *out = store_log_epoch_end(r->log, epoch);
    if (epoch < 0 || out->end_offset != last_remote + 1 || !replica_is_remote(r, last_remote)) {
        return ERR_NONE;
    }
    TRY(load_footer(r, last_remote, wait, &footer));
    const struct remote_state *state = &footer->state;
    size_t i = 0;
    for (; i < state->epoch_count && state->epochs[i].epoch <= epoch; i++) {
        out->epoch = state->epochs[i].epoch;
    }
    if (i < state->epoch_count) {
        out->end_offset = max_i64(state->epochs[i].start_offset, r->part.log_start_offset);
    }
    return ERR_NONE;
}
