/* Counts a broker's heartbeats that fail, and logs them: the first of a series, then one every ten
 * seconds, and the end of the series. */
#ifndef BROKER_LINK_HEARTBEAT_STATS_H
#define BROKER_LINK_HEARTBEAT_STATS_H

#include "broker/broker.h"

struct heartbeat_stats {
    int64_t failures;    /* since the start */
    int64_t streak;      /* failures since the last success */
    int64_t accepted_ms; /* of that success, by net_now_ms(); at first the start of the process */
    int64_t next_warning_ms;
};

/* A heartbeat has ended with `e`. */
void heartbeat_stats_note(struct heartbeat_stats *stats, const struct broker *broker, enum err e);

#endif
