/* A queue of offsets that wait; see delay.h. */
#include "controller/archive/delay.h"

#include <string.h>

void archive_delay_init(struct archive_delay *delay, int64_t delay_ms,
                        struct metadata_aging recorded, int64_t now_ms)
{
    *delay = (struct archive_delay){.delay_ms = delay_ms,
                                    .waiting = {{recorded.offset, now_ms - recorded.ms}},
                                    .count = recorded.offset > 0};
}

struct metadata_aging archive_delay_advance(struct archive_delay *delay, int64_t offset,
                                            int64_t now_ms)
{
    struct archive_waiting *waiting = delay->waiting;
    int64_t step_ms = delay->delay_ms / ARCHIVE_DELAY_STEPS;
    if (offset > 0 &&
        (delay->count == 0 || now_ms - waiting[delay->count - 1].since_ms > step_ms)) {
        ASSERT(delay->count < ARRAY_LEN(delay->waiting));
        waiting[delay->count++] = (struct archive_waiting){offset, now_ms};
    }
    while (delay->count > 0 && now_ms - waiting[0].since_ms >= delay->delay_ms) {
        delay->due_offset = max_i64(delay->due_offset, waiting[0].offset);
        memmove(waiting, waiting + 1, --delay->count * sizeof *waiting);
    }
    return delay->count == 0
               ? (struct metadata_aging){0}
               : (struct metadata_aging){waiting[0].offset, now_ms - waiting[0].since_ms};
}
