/* Replication throttles of reassignments (KIP-73): rates of brokers, and replica lists of topics.
 *
 * Operators use the same settings, so each change is first written to an undo log, the cluster
 * default craft.throttle.undo. Any later command can undo it from there. An entry is
 * SETTING/BROKER/RATE/PREVIOUS or SETTING/TOPIC/ADDED REPLICAS/REPLICAS LISTED BEFORE.
 * Errors end the command. */
#ifndef CLI_CLIENT_ADMIN_THROTTLE_H
#define CLI_CLIENT_ADMIN_THROTTLE_H

#include "cli/client/admin/configs.h"

/* For leaders, and for followers. */
extern const char *const throttle_rates[2];
extern const char *const throttle_lists[2];

struct throttle_rate {
    int64_t bytes;   /* per second */
    bool is_default; /* nobody has asked for it, so a broker that has a lower rate keeps that */
};

/* Throttles the sorted `moves`, whose topics are in cli->metadata, on their old and new brokers.
 * The brokers of the `running` moves (may be NULL) get the rate too.
 * `*own` gets the new entries; pass those of the previous call, whose rates a slow broker may still
 * show. False: they do not fit in the log, or the cluster has none, like Kafka. */
bool throttle_set(struct cli *cli, const struct parts *moves,
                  const struct wire_list_partition_reassignments_response *running,
                  struct throttle_rate rate, struct slice *own);

/* Undoes the entries of the log, and `own` (may be null), that no running reassignment needs.
 * A rate that has been changed since stays. */
void throttle_release(struct cli *cli, struct slice own);

/* Does a topic without an entry in the log list a replica of these sorted partitions? */
bool throttle_is_foreign(struct cli *cli, const struct parts *parts);

#endif
