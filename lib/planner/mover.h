/* What the steps of a plan share: who holds what, and how even that is. Pure; see plan.h. */
#ifndef PLANNER_MOVER_H
#define PLANNER_MOVER_H

#include "planner/plan.h"

/* What is spread over the brokers, the most important first. */
enum move_measure {
    MOVE_REPLICAS,
    MOVE_BYTES,
    MOVE_LEADERS,
    MOVE_LEADER_BYTES,
    MOVE_MEASURES,
};

/* The partitions that a broker has and that may move. Their ranks are their places in the order of
 * size. */
struct move_shelf {
    int32_t *ranks; /* rising */
    int32_t count;
    int32_t room;
    uint64_t *has; /* a bit for each rank */
};

/* While a plan is made, targets hold places in the list of brokers, not ids. */
struct mover {
    struct move_plan *plan;
    struct arena *arena;
    int64_t (*loads)[MOVE_MEASURES];  /* of each broker */
    int64_t tolerance[MOVE_MEASURES]; /* two brokers that differ by no more are even */
    /* Partitions so small that a broker's share of them makes no difference; 0: none is. */
    int64_t negligible[MOVE_MEASURES];
    int64_t usual_replicas; /* a broker's equal share, and one more */
    int64_t usual_bytes;
    int64_t *bytes_max; /* of each broker */
    int32_t *racks;     /* a number for each broker's */
    int32_t *by_size;   /* partitions that may move, the smallest first */
    int64_t *sizes;     /* of these */
    int32_t movable_count;
    struct move_shelf *shelves; /* of each broker */
};

static inline struct move_partition *mover_ranked(const struct mover *m, int32_t rank)
{
    return &m->plan->partitions[m->by_size[rank]];
}

static inline bool mover_has(const struct mover *m, int32_t broker, int32_t rank)
{
    return (m->shelves[broker].has[rank / 64] >> (rank % 64) & 1) != 0;
}

/* The brokers that may get something are the first ones of the list. */
static inline int32_t mover_open(const struct mover *m)
{
    return m->plan->broker_count - m->plan->closed_count;
}

bool mover_has_lost(const struct mover *m, const struct move_partition *part, int32_t broker);

static inline bool mover_fits(const struct mover *m, const struct move_partition *part,
                              int32_t broker)
{
    return m->plan->spaces == NULL ||
           (m->loads[broker][MOVE_BYTES] + part->bytes <= m->bytes_max[broker] &&
            !mover_has_lost(m, part, broker));
}

/* Where in `target` the broker is; −1: it is not. */
int32_t mover_find(const struct move_partition *part, int32_t broker);

/* How many replicas of the partition, but for the one at `but`, are in the broker's rack. */
int32_t mover_in_rack(const struct mover *m, const struct move_partition *part, int32_t broker,
                      int32_t but);

/* Takes the replica at `at` into the broker's loads, or (sign −1) out of them. */
void mover_count(struct mover *m, const struct move_partition *part, int32_t at, int sign);

/* May the replica at `at` leave its broker without need? */
bool mover_may_leave(const struct mover *m, const struct move_partition *part, int32_t at);

/* A replica of the partition is on the broker now. */
void mover_shelve(struct mover *m, int32_t broker, int32_t rank);

/* Puts the replica at `at` on another broker, with loads and shelves. */
void mover_move(struct mover *m, int32_t rank, int32_t at, int32_t to);

/* Makes the replica at `at` the preferred leader. */
void mover_lead(struct mover *m, int32_t rank, int32_t at);

/* Evens out all measures in their order, until no step helps. */
void mover_level(struct mover *m);

#endif
