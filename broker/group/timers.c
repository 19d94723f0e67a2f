/* See timers.h. */
#include "broker/group/timers.h"

void group_timer_arm(struct heap *timers, struct group_timer *timer, enum group_timer_kind kind,
                     int64_t deadline_ms)
{
    group_timer_cancel(timers, timer);
    timer->kind = kind;
    timer->item.key = deadline_ms;
    heap_add(timers, &timer->item);
}

void group_timer_cancel(struct heap *timers, struct group_timer *timer)
{
    if (group_timer_armed(timer)) {
        heap_remove(timers, &timer->item);
    }
}

struct group_timer *group_timers_due(struct heap *timers, int64_t now_ms)
{
    struct heap_item *first = heap_first(timers);
    if (first == NULL || first->key > now_ms) {
        return NULL;
    }
    heap_remove(timers, first);
    return container_of(first, struct group_timer, item);
}

int64_t group_timers_first(const struct heap *timers)
{
    return timers->len == 0 ? INT64_MAX : heap_first(timers)->key;
}
