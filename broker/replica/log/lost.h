/* A loss that a broker can prove: a log and its remote part end below the checkpointed high
 * watermark, and the replica leads before it has been in sync again. Nothing is stored, and nothing
 * waits for it. */
#ifndef BROKER_REPLICA_LOG_LOST_H
#define BROKER_REPLICA_LOG_LOST_H

#include "broker/replica/replica.h"

/* The log has been opened with these checkpoints. */
void replica_lost_opened(struct replica *r, const struct checkpoint_entry *known);

/* The replica is in the ISR of a partition that has a leader. */
void replica_lost_in_sync(struct replica *r);

#endif
