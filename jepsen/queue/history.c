/* The events of a history, and their names; see history.h. */
#include "jepsen/queue/history.h"

#include "base/grow.h"

void queue_history_add(struct queue_history *history, const struct queue_event *event)
{
    history->events = GROW(&history->arena, history->events, history->count);
    history->events[history->count++] = *event;
}

void queue_history_fini(struct queue_history *history)
{
    arena_fini(&history->arena);
    *history = (struct queue_history){0};
}

const char *queue_kind_name(enum queue_kind kind)
{
    static const char *const names[QUEUE_KINDS] = {
        [QUEUE_SENT] = "sent",           [QUEUE_REMOVED] = "removed",
        [QUEUE_ACQUIRED] = "acquired",   [QUEUE_DELIVERED] = "deliver",
        [QUEUE_ACCEPTED] = "accept",     [QUEUE_RELEASED] = "release",
        [QUEUE_REJECTED] = "reject",     [QUEUE_RENEWED] = "renew",
        [QUEUE_LETTER] = "dead-letter",  [QUEUE_LOST_FETCH] = "lost-fetch",
        [QUEUE_STARTS] = "start-offset", [QUEUE_ALIVE] = "session-alive",
    };
    return names[kind];
}

const char *queue_field_at(size_t i, struct queue_event *event, int64_t **field)
{
    const struct {
        const char *name;
        int64_t *field;
    } fields[] = {
        {"key", &event->key},
        {"offset", &event->offset},
        {"record", &event->value},
        {"count", &event->count},
        {"member", &event->member},
        {"broker", &event->broker},
        {"term", &event->term},
        {"epoch", &event->epoch},
        {"lock-us", &event->lock_us},
        {"sent-us", &event->sent_us},
        {"answered-us", &event->answered_us},
    };
    if (i >= ARRAY_LEN(fields)) {
        return NULL;
    }
    *field = fields[i].field;
    return fields[i].name;
}
