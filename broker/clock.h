/* The broker's wall clock, checked against those of the other nodes (G-CLOCK).
 *
 * Each heartbeat response carries the cluster's time (controller/liveness/clocks.h). It is carried
 * forward on the monotonic clock, so a jump of the wall clock is seen at once, and the check goes
 * on while the quorum is lost. The wall clock is *confirmed* while it is within
 * craft.log.clock.skew.max.ms of that time, or if the controller has none to offer.
 *
 * A fast clock makes things look old now; a slow one leaves stamps that look old later. So whatever
 * is deleted by age takes both its stamp and its age from here. Main loop only. */
#ifndef BROKER_CLOCK_H
#define BROKER_CLOCK_H

#include "broker/broker.h"

/* Unconfirmed until the first response. */
struct broker_clock *broker_clock_new(const struct broker *broker);
void broker_clock_free(struct broker_clock *clock);

/* Takes ClusterTimeMs of a heartbeat response. */
void broker_clock_note(struct broker *broker, int64_t cluster_ms);

/* To be called periodically: reads the setting again, and logs a change of state. */
void broker_clock_review(struct broker *broker);

bool broker_clock_is_confirmed(const struct broker *broker);

/* The wall clock if it is confirmed; else −1, a time at which nothing has aged. */
int64_t broker_clock_confirmed_ms(const struct broker *broker);

/* For a stamp from which an age is counted: the wall clock if it is confirmed, else the later of it
 * and the cluster's time. */
int64_t broker_clock_latest_ms(const struct broker *broker);

/* For the expiry of producers, which a new leader cannot put off: the wall clock if it is
 * confirmed, else the earlier of the two; −1 while the cluster's time is unknown. */
int64_t broker_clock_earliest_ms(const struct broker *broker);

#endif
