/* The broker's wall clock, checked against those of the other nodes (G-CLOCK).
 *
 * Each heartbeat response carries the cluster's time (controller/liveness/clocks.h). It is carried
 * forward on the monotonic clock, so a jump of the wall clock is seen at once, and the check goes
 * on while the quorum is lost. The wall clock is *confirmed* while it is within
 * craft.log.clock.skew.max.ms of that time, or if the controller has none to offer.
 *
 * Otherwise the true time is taken to lie between the two. A clock that is behind or ahead of all
 * others is outvoted, and the nearest of those replaces it, so one wrong clock delays nothing.
 *
 * A fast clock makes things look old now; a slow one leaves stamps that look old later. So whatever
 * is deleted by age is stamped by the latest time and expires by the earliest. Main loop only. */
#ifndef BROKER_CLOCK_H
#define BROKER_CLOCK_H

#include "broker/broker.h"
#include "proto/kafka/cluster_time.h"

/* Unconfirmed until the first response. */
struct broker_clock *broker_clock_new(const struct broker *broker);
void broker_clock_free(struct broker_clock *clock);

/* Takes the times of a heartbeat response. */
void broker_clock_note(struct broker *broker, struct wire_cluster_time time);

/* To be called periodically: reads the setting again, and logs a change of state. */
void broker_clock_review(struct broker *broker);

bool broker_clock_is_confirmed(const struct broker *broker);

/* The bounds of the true time. Both are the wall clock if that is confirmed. */
struct broker_time {
    int64_t earliest_ms; /* −1, at which nothing has aged, while the cluster's time is unknown */
    int64_t latest_ms;
};

struct broker_time broker_clock_now(const struct broker *broker);
int64_t broker_clock_earliest_ms(const struct broker *broker);
int64_t broker_clock_latest_ms(const struct broker *broker);

/* How far the wall clock, by which the kernel dates files, is known to be behind the true time. */
int64_t broker_clock_lag_ms(const struct broker *broker);

#endif
