/* See slowness.h. */
#include "broker/replica/logdir/slowness.h"

#include "base/base.h"

/* Of equal disks near the threshold, none is replaced. */
enum { DOUBTFUL_SYNC_MS = WIRE_DISK_LONG_SYNC_MS / 2 };

/* Waits that overlap count once. */
static void add_wait(struct disk_slowness *s, struct disk_sync sync)
{
    int64_t since_ms = sync.ended_ms - s->counted_ms;
    int64_t waited_ms = min_i64(sync.waited_ms, since_ms);
    int64_t left_ms = max_i64(s->waited_ms - (since_ms - waited_ms) / 2, 0);
    s->waited_ms = min_i64(left_ms + min_i64(waited_ms, s->limit_ms * 2 / 5), s->limit_ms);
    s->counted_ms = sync.ended_ms;
}

void disk_slowness_note(struct disk_slowness *s, struct disk_sync sync)
{
    if (sync.sync_ms >= DOUBTFUL_SYNC_MS) {
        s->doubtful_until_ms = max_i64(
            s->doubtful_until_ms, sync.ended_ms + min_i64(sync.sync_ms, s->limit_ms) + s->limit_ms);
    }
    if (sync.sync_ms < WIRE_DISK_LONG_SYNC_MS) {
        return;
    }
    s->long_sync_ms = sync.sync_ms;
    bool was_saturated = sync.ended_ms - sync.sync_ms < s->saturated_until_ms;
    bool adds_up = sync.waited_ms > 0 && !was_saturated;
    if (adds_up) {
        add_wait(s, sync);
    }
    if (sync.ended_ms < s->recovering_until_ms || (adds_up && s->waited_ms == s->limit_ms)) {
        s->recovering_until_ms = sync.ended_ms + 2 * s->limit_ms;
        s->slow_until_ms = was_saturated ? 0 : sync.ended_ms + s->limit_ms / 3;
    }
}

void disk_slowness_note_probe(struct disk_slowness *s, int64_t now_ms, int64_t took_ms)
{
    if (took_ms >= DOUBTFUL_SYNC_MS) {
        disk_slowness_note(s, (struct disk_sync){.ended_ms = now_ms, .sync_ms = took_ms});
    }
}

enum wire_disk_speed disk_slowness_speed(const struct disk_slowness *s, int64_t now_ms)
{
    return now_ms < s->slow_until_ms         ? WIRE_DISK_SLOW
           : now_ms < s->recovering_until_ms ? WIRE_DISK_RECOVERING
           : now_ms < s->doubtful_until_ms   ? WIRE_DISK_DOUBTFUL
                                             : WIRE_DISK_QUICK;
}

bool disk_slowness_needs_probe(const struct disk_slowness *s, int64_t now_ms)
{
    return now_ms < s->recovering_until_ms && now_ms >= s->recovering_until_ms - s->limit_ms;
}
