/* Does an acknowledgement wait for a replica's disk? For logdir/watchdog.h. A producer waits for
 * the leader and the followers in the ISR, and for no other replica. */
#ifndef BROKER_REPLICA_LOG_AWAITED_H
#define BROKER_REPLICA_LOG_AWAITED_H

#include "broker/replica/replica.h"

/* It has records that count only when they are synced. `r` may be NULL. */
bool replica_sync_is_awaited(const struct replica *r);

/* Its log is being opened or truncated while the rest of the ISR could serve. The recovery of the
 * only replica in an ISR holds up nobody else. `r` may be NULL. */
bool replica_job_is_awaited(const struct replica *r);

#endif
