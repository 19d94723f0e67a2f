/* Uploads the offsets of one group shard to the object store whenever they have changed, at most
 * five times in craft.remote.max.lag.ms (remote/offsets.h). The active controller deletes the
 * objects that no kept backup of the metadata needs. */
#ifndef BROKER_COORDINATOR_OFFSETS_BACKUP_H
#define BROKER_COORDINATOR_OFFSETS_BACKUP_H

#include "broker/coordinator/host.h"

struct offsets_backup;

/* The shard is active. NULL: the broker has no store. */
struct offsets_backup *offsets_backup_new(struct shard_host *host);

/* NULL is allowed. */
void offsets_backup_free(struct offsets_backup *backup);

#endif
