/* Evens out the numbers of replicas and of leaders: those of each topic, and then the totals. */
#ifndef PLANNER_COUNTS_H
#define PLANNER_COUNTS_H

#include "planner/mover.h"

/* It lives in the mover's arena. */
struct move_counts *move_counts_new(struct mover *m);

/* Returns whether anything changed. */
bool move_counts_level(struct move_counts *counts);

#endif
