/* The history of a share group as its clients saw it, and its check against the guarantees for
 * queues in docs/reference/guarantees.md. The partition tests and the cluster simulator both use
 * it.
 *
 *     struct queue_history history = {0};
 *     queue_history_add(&history, &event);              in any order
 *     queue_history_check(&history, &rules, report, arg);
 *     queue_history_fini(&history);
 *
 * A client knows only that a request took effect between its sending and its response. So the check
 * reports what is wrong in every order that these intervals allow. Pure. */
#ifndef JEPSEN_QUEUE_HISTORY_H
#define JEPSEN_QUEUE_HISTORY_H

#include "base/arena.h"

enum queue_kind {
    QUEUE_SENT,      /* a producer's record is at the offset; `outcome` is of its transaction */
    QUEUE_REMOVED,   /* retention or compaction may have removed the record, from `sent_us` on */
    QUEUE_ACQUIRED,  /* a broker acquired the offset at `sent_us`; only a simulator sees that */
    QUEUE_DELIVERED, /* a fetch acquired the offset */
    QUEUE_ACCEPTED,  /* also: acknowledged as a gap */
    QUEUE_RELEASED,
    QUEUE_REJECTED,
    QUEUE_RENEWED,
    QUEUE_LETTER,     /* a dead letter names the offset */
    QUEUE_LOST_FETCH, /* the consumer does not know what a fetch of `key` acquired */
    QUEUE_STARTS,     /* at `answered_us` the group had finished all records below the offset */
    QUEUE_ALIVE,      /* `term` had not ended when the broker handled a request sent at `sent_us` */
    QUEUE_KINDS,
};

enum queue_outcome { QUEUE_CONFIRMED, QUEUE_REFUSED, QUEUE_UNKNOWN };

enum { QUEUE_NO_VALUE = -1 };

/* Fields that do not apply to the kind are 0. */
struct queue_event {
    enum queue_kind kind;
    enum queue_outcome outcome;
    int64_t key; /* the partition */
    int64_t offset;
    int64_t value; /* of the record or of its copy in a letter, or QUEUE_NO_VALUE */
    int64_t count; /* of deliveries, as the broker reports it */
    int64_t member;
    int64_t broker;
    /* A period in which one share session was open and its broker's leader epochs did not change.
     * Unique in the history. */
    int64_t term;
    int64_t epoch;   /* of the partition's leader, as that broker reported it before the request */
    int64_t lock_us; /* of a delivery or a renewal */
    int64_t sent_us;
    int64_t answered_us;
    int64_t line; /* for reports: where the caller found it */
};

struct queue_history {
    struct arena arena;
    struct queue_event *events;
    size_t count;
};

/* The group's settings, and what else the check has to know. */
struct queue_rules {
    int64_t delivery_limit;
    int64_t backoff_us; /* after the first delivery; it doubles with each further one */
    int64_t backoff_max_us;
    int64_t drift_ppm;     /* how much faster than the history's clock a broker's may run */
    bool latest;           /* the group began at the end of each partition */
    bool letters;          /* it has a dead-letter topic */
    bool copies;           /* its letters have the record's value */
    bool has_acquisitions; /* the history has every QUEUE_ACQUIRED */
};

struct queue_anomaly {
    const char *type;
    const char *meaning;
    const struct queue_event *event;
    const struct queue_event *other; /* of the same record; may be NULL */
};

typedef void queue_report_fn(void *arg, const struct queue_anomaly *anomaly);

void queue_history_add(struct queue_history *history, const struct queue_event *event);
void queue_history_fini(struct queue_history *history);

/* Call it when the group has no lag and all dead letters were read. Reorders the events. */
void queue_history_check(struct queue_history *history, const struct queue_rules *rules,
                         queue_report_fn *report, void *arg);

/* "deliver", "accept", … */
const char *queue_kind_name(enum queue_kind kind);

/* The fields that a consumer fills, by name, for histories as text. NULL: `i` is past the last. */
const char *queue_field_at(size_t i, struct queue_event *event, int64_t **field);

#endif
