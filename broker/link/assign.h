/* AssignReplicasToDirs (KIP-858): tells the controller in which log directory a replica is, or is
 * about to be, when the metadata say otherwise; again until they agree. */
#ifndef BROKER_ASSIGN_H
#define BROKER_ASSIGN_H

#include "broker/replica/replica.h"

struct broker_assign *broker_assign_new(struct broker *broker);
void broker_assign_free(struct broker_assign *assign);

/* Nothing is sent while it is held. */
void broker_assign_hold(struct broker_assign *assign, bool held);

/* Calls `done` once, when the controller has been told of all replicas that the metadata have in a
 * directory that is gone; at once while it is held. A broker waits for that before it asks to be
 * unfenced, or it would replicate logs that an election passes over. */
void broker_assign_when_online(struct broker_assign *assign, net_fn *done, void *arg);

/* Tells the controller unless it has replica_move_wanted_dir() already. */
void broker_assign_check(struct replica *r);

/* The replica goes. */
void broker_assign_forget(struct replica *r);

#endif
