/* Brokers hear of the end of a move after the controller. Until then they name the replicas of
 * before and after together, and a plan that is made from that has too many. */
#ifndef CLI_COMMANDS_REBALANCE_ARRIVAL_H
#define CLI_COMMANDS_REBALANCE_ARRIVAL_H

#include "cli/client/cluster.h"

/* Of moves that the controller does not list any more: waits until every broker that answers has
 * them where they shall be. Complains about those that are elsewhere when --timeout is over. */
void arrival_wait(struct cli *cli, const struct parts *moves);

#endif
