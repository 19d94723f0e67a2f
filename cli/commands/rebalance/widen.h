/* Moves that raise topics to three replicas, for `craft topic harden`. They only add replicas. */
#ifndef CLI_COMMANDS_REBALANCE_WIDEN_H
#define CLI_COMMANDS_REBALANCE_WIDEN_H

#include "cli/client/cluster.h"

struct widening {
    struct parts moves;   /* sorted; also those under way that only add replicas */
    struct parts skipped; /* each with its reason as the message */
    int64_t bytes;        /* to be copied */
    bool is_partial;      /* a move under way ends with fewer than three replicas */
};

/* Plans for the topics whose names are keys of the map. It changes nothing, and ends the command
 * without three brokers that may get replicas, or without the space in the right racks. */
struct widening widen_plan(struct cli *cli, const struct map *topics);

/* Returns when the moves have ended, those of internal topics first. */
void widen_carry_out(struct cli *cli, const struct widening *plan, int64_t rate);

#endif
