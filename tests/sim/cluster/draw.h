/* Draws a scenario from a seed: each seed has its own cluster, its own load and its own mix of
 * faults. */
#ifndef TESTS_SIM_CLUSTER_DRAW_H
#define TESTS_SIM_CLUSTER_DRAW_H

#include "tests/sim/cluster/scenario.h"

/* One of so many seeds has only aimed faults, and a light load. */
enum { SIM_AIMED_EVERY = 5 };

/* The scenario is finished with sim_scenario_fini(). */
void sim_draw(struct sim_scenario *s, uint64_t seed);

/* The same, but brokers sync every append unless the seed aims its faults at unsynced logs. */
void sim_draw_synced(struct sim_scenario *s, uint64_t seed);

/* One lasting fault of a link or node, with the checks of progress. Consecutive seeds take all such
 * faults in turn, and then again with other timing. The first round ends soon after the deadline.
 */
void sim_draw_single_fault(struct sim_scenario *s, uint64_t seed);
uint64_t sim_single_fault_count(void);

/* Two such faults, one after the other, up to symmetry: with five gaps between them, and with three
 * replicas or two. Ten consecutive seeds have the same pair. */
void sim_draw_fault_pair(struct sim_scenario *s, uint64_t seed);
uint64_t sim_fault_pair_count(void);

/* A fault of all nodes, or all of a role, that ends after 1 to 30 s; with three replicas or two. */
void sim_draw_shared_fault(struct sim_scenario *s, uint64_t seed);
uint64_t sim_shared_fault_count(void);

/* What an operator does to one broker, with an outage of that broker or of all. Consecutive seeds
 * take all cases in turn, and then again with other timing and settings. */
void sim_draw_operator_act(struct sim_scenario *s, uint64_t seed);
uint64_t sim_operator_act_count(void);

#endif
