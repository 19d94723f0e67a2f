/* What the steps of a plan share: who holds what, and how even that is. Pure; see plan.h. */
#ifndef PLANNER_MOVER_H
#define PLANNER_MOVER_H

#include "planner/plan.h"

/* What is spread over the brokers, the most important first. */
enum move_measure {
    MOVE_REPLICAS,
    MOVE_LEADERS,
    MOVE_BYTES,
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

/* What one broker has of one topic, fixed partitions included. */
struct move_share {
    int32_t counts[MOVE_LEADERS + 1];
    int32_t searched_below; /* chain.c: the highest `below` of its nodes in the queue, or 0 */
};

struct move_topic {
    struct move_shelf movable; /* without `has` */
    int64_t mean_bytes;
    struct move_share *shares; /* of each broker; NULL: a single partition, which is always even */
};

/* While a plan is made, targets hold places in the list of brokers, not ids. */
struct mover {
    struct move_plan *plan;
    struct arena *arena;
    int64_t (*loads)[MOVE_MEASURES]; /* of each broker */
    int64_t even_bytes;              /* two brokers that differ by no more are even */
    int64_t usual_replicas;          /* a broker's equal share, and one more */
    int64_t usual_bytes;
    int64_t *bytes_max; /* of each broker */
    int32_t *racks;     /* a number for each broker's */
    int32_t *by_size;   /* partitions that may move, the smallest first */
    int64_t *sizes;     /* of these */
    int32_t movable_count;
    struct move_shelf *shelves; /* of each broker */
    struct move_topic *topics;
    int32_t topic_count;
    int32_t *topic_of; /* of each partition */
    bool keeps_racks;  /* every movable partition has one replica in every rack */
    bool may_copy;     /* false: a step may only redirect a copy that is already planned */
};

/* A replica (MOVE_REPLICAS) or a leadership (MOVE_LEADERS) goes from one broker to another. */
struct move_step {
    enum move_measure what;
    int32_t from;
    int32_t to;
};

static inline struct move_partition *mover_ranked(const struct mover *m, int32_t rank)
{
    return &m->plan->partitions[m->by_size[rank]];
}

static inline struct move_topic *mover_topic(const struct mover *m,
                                             const struct move_partition *part)
{
    return &m->topics[m->topic_of[part - m->plan->partitions]];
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

/* False: no partition can take the step. This spares the search among racks of different sizes. */
static inline bool mover_connects(const struct mover *m, struct move_step step)
{
    return !m->keeps_racks || step.what == MOVE_LEADERS || m->racks[step.from] == m->racks[step.to];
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

/* Is the broker without a replica of the partition before the plan? */
bool mover_is_new(const struct mover *m, const struct move_partition *part, int32_t broker);

/* A replica of the partition is on the broker now. */
void mover_shelve(struct mover *m, int32_t broker, int32_t rank);

/* Puts the replica at `at` on another broker, with loads and shelves. */
void mover_move(struct mover *m, int32_t rank, int32_t at, int32_t to);

/* Does the broker have the replica or leadership, and may it give that away? */
bool mover_may_give(const struct mover *m, enum move_measure what, int32_t broker, int32_t rank);

/* mover_may_give(), and racks and disks allow the step. */
bool mover_may_step(const struct mover *m, struct move_step step, int32_t rank);

void mover_step(struct mover *m, struct move_step step, int32_t rank);

/* How many more `from` has than `to`, of the topic of a partition that may take the step. At 1 the
 * step leaves the topic as even as it is. */
int32_t mover_topic_gap(const struct mover *m, struct move_step step, int32_t rank);

/* Iterates over a shelf, by the distance from a size. */
struct move_walk {
    const struct mover *m;
    const struct move_shelf *shelf;
    int64_t bytes;
    int32_t below; /* the next index on each side */
    int32_t above;
};

struct move_walk mover_walk(const struct mover *m, const struct move_shelf *shelf, int64_t bytes);

/* The next rank, or -1 at the end. */
int32_t mover_walk_next(struct move_walk *walk);

#endif
