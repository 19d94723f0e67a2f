/* One attempt to repair a damaged segment, with each other member of the ISR in turn.
 *
 *     roll ─▶ verify ─▶ flush ─▶ checkpoint ─▶ copy and fetch ─▶ swap      (store/repair/repair.h)
 *
 * Both replicas are in the ISR of one leader epoch and the range is committed, so they had the same
 * records there. The fetch is that of Kafka's debugging replica, which does not count as
 * replication. Every replica serves it; with releases before 0.3 only the leader does.
 *
 * If that fails and an operator has accepted the loss, every other replica is queried for each
 * offset that is still wanted, in the ISR or not. What one delivers is taken, and what all of them
 * say they lack is given up. If one may have an offset but does not deliver it, nothing changes. */
#ifndef BROKER_REPAIR_ATTEMPT_H
#define BROKER_REPAIR_ATTEMPT_H

#include "broker/repair/private.h"

/* Sets repairs->attempt until it has ended, and then the timer. The outcome is in r->damage->retry.
 */
void repair_attempt_start(struct replica *r, int64_t segment_base);

/* The replica goes. */
void repair_attempt_forget(struct broker_repairs *repairs, const struct replica *r);

/* The broker stops: before and after the threads have ended. */
void repair_attempt_cancel(struct broker_repairs *repairs);
void repair_attempt_free(struct broker_repairs *repairs);

#endif
