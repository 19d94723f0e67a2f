/* Chains of steps. Where broker A can give nothing to C, it may give one partition to B, and B
 * another to C. These are the augmenting paths of a flow network: counts are as even as racks
 * allow when no chain leads from a broker to one that has at least two less. */
#ifndef PLANNER_CHAIN_H
#define PLANNER_CHAIN_H

#include "planner/mover.h"

/* The count that is being evened out, and the memory of the search. */
struct move_chain {
    struct mover *m;
    enum move_measure what;
    const struct move_topic *topic; /* NULL: the totals, while every topic stays as even */
    bool *reached;                  /* of each open broker; the caller allocates it */
    struct move_chain_node *queue;
    int32_t queue_count;
    int32_t queue_capacity;
    /* A narrow search uses no relays, and only the partitions in a window, which begins at this
     * place of each broker's shelf. */
    bool is_narrow;
    int32_t window;
};

static inline int64_t move_chain_load(const struct move_chain *c, int32_t broker)
{
    return c->topic != NULL ? c->topic->shares[broker].counts[c->what]
                            : c->m->loads[broker][c->what];
}

static inline unsigned move_chain_reason(const struct move_chain *c)
{
    return c->what == MOVE_LEADERS ? MOVE_FOR_LEADERS : MOVE_FOR_REPLICAS;
}

/* Applies a short chain from a broker to any that has at most `load_max`. If it returns false,
 * there is none, and `reached` marks the brokers to which chains lead. */
bool move_chain_shift(struct move_chain *c, int32_t from, int64_t load_max);

#endif
