/* How fast replicas may be copied to their new brokers (KIP-73): settings of brokers and topics. */
#ifndef CLI_COMMANDS_REBALANCE_THROTTLE_H
#define CLI_COMMANDS_REBALANCE_THROTTLE_H

#include "cli/client/cluster.h"
#include "cli/client/admin/configs.h"

/* Names of settings: the first is of who sends, the second of who receives. */
extern const char *const throttle_rates[3]; /* of brokers; the third: between its directories */
extern const char *const throttle_lists[2]; /* of topics: which replicas are held up */

/* Sets the first `count` of the names to a value; null: takes them back. */
void throttle_alter(struct cli *cli, struct configs_resource resource, const char *const *names,
                    int count, struct slice value);

/* At most so many bytes a second leave or reach a broker for these partitions. Replicas that are in
 * sync are never held up. */
void throttle_set(struct cli *cli, const struct parts *parts, const char *bytes_per_second);

/* Takes throttles back, those that others have set, too. Asks for all topics. */
void throttle_clear(struct cli *cli);

#endif
