/* Stand-ins: processes that keep writing while the others are held up.
 *
 * A process waits for its one operation, so soon all wait for a partition that is down, and nobody
 * tries the rest. Each key that is written therefore has a stand-in, which sends only to that key.
 * Together they send at the rate that the waiting processes would have had, up to ten records a
 * second each. They are processes like any other to a checker: one operation at a time, a producer
 * of their own, and a new number with each new producer. They have no consumer.
 *
 * A new producer is costly, and on a busy machine many at once fail each other's first send. So
 * only two stand-ins may be in a first send, and two more that replace a producer after a failure.
 * Those of a partition that is down thus do not keep the others from starting. */
#ifndef JEPSEN_CLIENT_STAND_IN_H
#define JEPSEN_CLIENT_STAND_IN_H

#include "jepsen/client/workload.h"

/* Prepares the stand-in for the active key at `index`. */
void stand_in_init(struct process *process, struct program *program,
                   const struct workload *workload, int index);

/* The thread of that `struct process`. It ends with the time limit, and must be joined before the
 * last phase, whose reads have to include its records. */
void *stand_in_run(void *process);

#endif
