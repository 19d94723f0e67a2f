/* Which nodes reach each other under the faults that are in place: the premise of G-PROGRESS.
 *
 * It is read from the simulated links and machines, never from what a node believes. Sets of
 * machines are masks, with bit i for machines[i]. Private to tests/sim/cluster/. */
#ifndef TESTS_SIM_CLUSTER_CHECK_REACH_H
#define TESTS_SIM_CLUSTER_CHECK_REACH_H

#include "tests/sim/cluster/world.h"

struct sim_reach {
    uint32_t voters;
    uint32_t brokers;
    uint32_t running;                 /* up and not paused */
    uint32_t healthy;                 /* running, with a working disk and the right address */
    uint32_t dials[SIM_MACHINES_MAX]; /* the running nodes to which it can open a connection */
    uint32_t peers[SIM_MACHINES_MAX]; /* both are healthy and dial each other; includes itself */
};

struct sim_reach sim_reach_now(struct sim_world *world);

static inline uint32_t sim_set_of(const struct sim_machine *m)
{
    return 1U << m->index;
}

static inline int sim_set_size(uint32_t set)
{
    return __builtin_popcount(set);
}

uint32_t sim_set_of_ids(struct sim_world *world, struct metadata_ids ids);

bool sim_reach_is_majority(const struct sim_reach *reach, uint32_t set);

/* Are all of them peers of each other? */
bool sim_reach_is_connected(const struct sim_reach *reach, uint32_t set);

/* The union of all connected sets that have a majority of the voters and `least` of `replicas`. */
uint32_t sim_reach_core(const struct sim_reach *reach, uint32_t replicas, int least);

/* The other running brokers that cannot connect to it. */
uint32_t sim_reach_cut_from(const struct sim_reach *reach, const struct sim_machine *m);

#endif
