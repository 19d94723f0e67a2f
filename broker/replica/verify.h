/* The invariants of a replica. */
#ifndef BROKER_REPLICA_VERIFY_H
#define BROKER_REPLICA_VERIFY_H

struct replica;

/* Aborts if one is broken. Builds with CRAFT_VERIFY call it between two operations of
 * the replica's queue, and when it has applied a change of its partition. */
void replica_verify(const struct replica *r);

#endif
