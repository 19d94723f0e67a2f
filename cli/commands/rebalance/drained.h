/* Brokers that take no new replicas: drained ones (craft.drained.brokers) and cordoned ones. */
#ifndef CLI_COMMANDS_REBALANCE_DRAINED_H
#define CLI_COMMANDS_REBALANCE_DRAINED_H

#include "cli/client/cluster.h"

/* What the active controller says of the brokers and of its balancer; NULL: it is Apache Kafka's,
 * or of a release without a balancer. Other errors end the command. */
const struct wire_describe_brokers_response *drained_ask(struct cli *cli);

/* NULL: not registered, or `response` is NULL. */
const struct wire_describe_brokers_response_brokers *
drained_find(const struct wire_describe_brokers_response *response, int32_t id);

/* Adds the broker to craft.drained.brokers, or removes it. Errors: of ask_try(). */
enum err drained_set(struct cli *cli, int32_t id, bool is_drained) MUST_USE;

/* Has the broker a replica in the metadata that were fetched last? */
bool drained_has_replicas(struct cli *cli, int32_t id);

/* Undoes the completed drain of each broker that is a target of these moves. */
void drained_undo_for(struct cli *cli, const struct parts *moves);

/* Undoes the drain of each broker that one of the `cancelled` moves was leaving. `running` is the
 * list from before they were cancelled. */
void drained_undo_cancelled(struct cli *cli,
                            const struct wire_list_partition_reassignments_response *running,
                            const struct parts *cancelled);

#endif
