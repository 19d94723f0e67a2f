/* Log directories that are full, as brokers say in each heartbeat.
 *
 * It is soft state of the active controller; the next one has it after a round of heartbeats. It
 * only chooses among replicas that may lead anyway. A replica in a full directory
 * - hands its leadership to a member of the ISR that has space,
 * - is elected only when no such member is left, and never as the preferred leader,
 * - is the last choice for a new partition, and starts outside of its ISR.
 * Its leader takes it out of the ISR when it lacks a record (broker/partition/partition.h). */
#ifndef CONTROLLER_DECIDE_FULL_H
#define CONTROLLER_DECIDE_FULL_H

#include "base/map.h"
#include "controller/decide/decision.h"

/* Zeroed: nothing is full. */
struct decide_full {
    struct map by_broker;
};

/* These directories of the broker are full now, and no others. They are copied. */
void decide_full_note(struct decide_full *full, int32_t broker_id, struct metadata_dirs dirs);

/* Forgets everything, and frees. */
void decide_full_clear(struct decide_full *full);

/* Is that directory of the broker full? METADATA_DIR_UNASSIGNED and the like: are all of them? */
bool decide_is_full(const struct decide_input *in, int32_t broker_id, struct uuid dir);

#endif
