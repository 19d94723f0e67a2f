/* What fetcher/ knows of a leader, for link/reachability.h. */
#ifndef BROKER_FETCH_PROGRESS_H
#define BROKER_FETCH_PROGRESS_H

#include <stdint.h>

struct broker;

enum broker_fetch_progress {
    BROKER_FETCH_IDLE,     /* no response is due, or one is still arriving */
    BROKER_FETCH_RESPONDS, /* it has responded since `since_ms` */
    BROKER_FETCH_STALLED,  /* on some connection it has not, and a response is overdue */
};

typedef enum broker_fetch_progress broker_fetch_progress_fn(const struct broker *broker,
                                                            int32_t leader_id, int64_t since_ms);

#endif
