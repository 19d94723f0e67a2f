/* See lost.h. The needs are met in the order of their ends, and each fetch takes effect as late as
 * possible, where it serves the most of the later needs. No other choice uses fewer fetches. */
#include "jepsen/queue/lost.h"

#include <stdlib.h>

#include "base/grow.h"

void queue_lost_need(struct queue_lost *lost, const struct queue_need *need)
{
    lost->needs = GROW(&lost->arena, lost->needs, lost->need_count);
    lost->needs[lost->need_count++] = *need;
}

static int by_end(const void *left, const void *right)
{
    const struct queue_need *a = left;
    const struct queue_need *b = right;
    if (a->to_us != b->to_us) {
        return a->to_us < b->to_us ? -1 : 1;
    }
    return (a->anomaly.event > b->anomaly.event) - (a->anomaly.event < b->anomaly.event);
}

void queue_lost_check(struct queue_lost *lost, queue_report_fn *report, void *arg)
{
    int64_t *effect_us = ARENA_ARRAY(&lost->arena, (size_t)lost->count + 1, int64_t);
    int64_t used = 0; /* the first so many fetches have their `effect_us`, which ascends */
    if (lost->need_count > 0) {
        qsort(lost->needs, lost->need_count, sizeof *lost->needs, by_end);
    }
    for (size_t i = 0; i < lost->need_count; i++) {
        const struct queue_need *need = &lost->needs[i];
        int64_t end = used + need->fetches;
        for (int64_t k = used - 1; k >= 0 && end > used && effect_us[k] >= need->from_us; k--) {
            end--;
        }
        if (end > used && (end > lost->count || lost->fetches[end - 1].sent_us > need->to_us)) {
            report(arg, &need->anomaly);
            continue;
        }
        while (used < end) {
            effect_us[used++] = need->to_us;
        }
    }
    arena_fini(&lost->arena);
    *lost = (struct queue_lost){0};
}
