/* See latency.h. */
#include "broker/replica/logdir/latency.h"

#include "base/base.h"

void disk_latency_note_catch_up(struct disk_latency *l, int64_t now_ms, int64_t needs_ms)
{
    ASSERT(needs_ms >= 0);
    if (now_ms + needs_ms > l->explained_until_ms) {
        l->explained_ms = needs_ms;
        l->explained_until_ms = now_ms + needs_ms;
    }
}

void disk_latency_note_sync(struct disk_latency *l, struct disk_sync sync, int64_t median_ms,
                            bool is_slow)
{
    ASSERT(sync.sync_ms >= 0 && median_ms >= 0);
    int64_t began_ms = sync.ended_ms - sync.sync_ms;
    bool is_explained = !is_slow && began_ms < l->explained_until_ms;
    if (!is_explained || began_ms >= l->ended_ms) { /* one pause stretches all that overlap */
        int64_t rest_ms = sync.sync_ms - (is_explained ? l->explained_ms : 0);
        int64_t least_ms = is_explained ? min_i64(rest_ms, l->rest_ms) : rest_ms;
        l->estimate_ms = max_i64(l->estimate_ms, least_ms);
        l->rest_ms = rest_ms;
        l->ended_ms = sync.ended_ms;
    }
    l->estimate_ms = min_i64(l->estimate_ms, median_ms);
}
