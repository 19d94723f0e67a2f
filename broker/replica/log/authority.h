/* Which replica makes the decisions that cannot be undone: what retention and compaction remove
 * (G-FOLLOWER), which producer gets a fatal error (G-ORDER), and which consumer of a leader is
 * beyond the log end and must reset its position.
 *
 * Clocks and default settings differ between brokers. What one replica removes is lost for all once
 * it leads. So the leader decides, and the others remove only what it reports as removed. */
#ifndef BROKER_REPLICA_LOG_AUTHORITY_H
#define BROKER_REPLICA_LOG_AUTHORITY_H

#include "broker/replica/replica.h"

/* True for a partition's only replica, and for a leader with recent evidence that it still leads: a
 * session with the controller, or else fetches of all its in-sync followers; if it has none, of all
 * its followers. */
bool replica_has_authority(struct replica *r);

/* Could a client of this leader have been at a successor already? A session does not exclude that:
 * a deposed controller may have renewed it, or the active one before the metadata with the
 * successor arrived. So it is also true while a follower that can be elected is overdue with its
 * fetch; if that one is outside the ISR, only for a session from the first such call. */
bool replica_may_have_successor(struct replica *r);

#endif
