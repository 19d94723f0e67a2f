/* Log directories that are full and replicas that are damaged, as brokers say in each heartbeat.
 *
 * It is soft state of the active controller; the next one has it after a round of heartbeats. It
 * only chooses among replicas that may lead anyway. A replica in a full directory
 * - hands its leadership to a member of the ISR that has space,
 * - is elected only when no such member is left, and never as the preferred leader,
 * - is the last choice for a new partition, and starts outside of its ISR.
 * Its leader takes it out of the ISR when it lacks a record (broker/partition/partition.h).
 *
 * The first two hold for a damaged replica too, and a leader gives way only to a replica that is
 * neither. So leadership stays where it is if all are damaged. */
#ifndef CONTROLLER_DECIDE_FULL_H
#define CONTROLLER_DECIDE_FULL_H

#include "base/map.h"
#include "controller/decide/decision.h"

/* Zeroed: nothing is full. */
struct decide_full {
    struct map by_broker;
    struct map damaged; /* by broker too */
};

/* These directories of the broker are full now, and no others. They are copied. */
void decide_full_note(struct decide_full *full, int32_t broker_id, struct metadata_dirs dirs);

/* The same for the damaged replicas that a heartbeat names. */
struct wire_broker_heartbeat_request;
void decide_damaged_note(struct decide_full *full,
                         const struct wire_broker_heartbeat_request *request);

/* Forgets everything, and frees. */
void decide_full_clear(struct decide_full *full);

/* Is that directory of the broker full? METADATA_DIR_UNASSIGNED and the like: are all of them? */
bool decide_is_full(const struct decide_input *in, int32_t broker_id, struct uuid dir);

bool decide_is_damaged(const struct decide_input *in, int32_t broker_id, struct uuid topic_id,
                       int32_t index);

#endif
