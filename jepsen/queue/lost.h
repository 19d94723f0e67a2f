/* Can the lost fetches of a partition explain the deliveries that nobody saw (X-SHARE-UNSEEN)?
 *
 * A lost fetch takes effect at one moment, at any time after it was sent (X-UNKNOWN), and may
 * acquire every record that is unfinished then. So it cannot explain both a record that was
 * finished and one that was sent later. */
#ifndef JEPSEN_QUEUE_LOST_H
#define JEPSEN_QUEUE_LOST_H

#include "jepsen/queue/history.h"

/* It is an anomaly unless so many lost fetches took effect between these times. */
struct queue_need {
    int64_t fetches;
    int64_t from_us;
    int64_t to_us;
    struct queue_anomaly anomaly;
};

/* The caller sets the first two members; the others are zero. */
struct queue_lost {
    const struct queue_event *fetches; /* in the order of their sending */
    int64_t count;
    struct arena arena;
    struct queue_need *needs;
    size_t need_count;
};

void queue_lost_need(struct queue_lost *lost, const struct queue_need *need);

/* Reports each need that cannot be met together with those that end before it. Frees them all. */
void queue_lost_check(struct queue_lost *lost, queue_report_fn *report, void *arg);

#endif
