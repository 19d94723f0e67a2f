/* Two brokers exchange replicas, which leaves their numbers even: a large one for a small one
 * (MOVE_BYTES), or a leader for a follower (MOVE_LEADERS). Leaders need that where replication
 * factors differ: a broker must lead all its partitions that have one replica. */
#ifndef PLANNER_EXCHANGE_H
#define PLANNER_EXCHANGE_H

#include "planner/mover.h"

/* Returns whether anything changed. `stuck` is scratch memory, for each pair of open brokers. */
bool move_exchange_level(struct mover *m, enum move_measure measure, bool *stuck);

#endif
