/* The calls of group shards to the share coordinator (struct group_share_call), while they run. */
#ifndef BROKER_COORDINATOR_GROUP_SHARE_CALLS_H
#define BROKER_COORDINATOR_GROUP_SHARE_CALLS_H

#include "broker/coordinator/host.h"
#include "broker/group/group.h"

/* Copies the call, adds it to `running`, and gives its results to the host's shard. */
void group_share_calls_start(struct list *running, struct shard_host *host,
                             const struct group_share_call *call);

/* Cancels the calls of one host. */
void group_share_calls_cancel(struct list *running, const struct shard_host *host);

#endif
