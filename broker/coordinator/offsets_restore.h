/* Fills a partition of __consumer_offsets that a restore has created, from the object that the
 * controller has prepared for it. The shard stays in the loading state meanwhile, so no consumer
 * finds its offsets missing. The last record marks the partition as filled; a coordinator that
 * loads the log without finding it starts over. */
#ifndef BROKER_COORDINATOR_OFFSETS_RESTORE_H
#define BROKER_COORDINATOR_OFFSETS_RESTORE_H

#include "broker/coordinator/host.h"

struct offsets_restore;

/* Is this the key of that last record? */
bool offsets_restore_is_marker(struct slice key);

/* The shard has replayed its log, which has no marker. NULL: the partition is not of a restore.
 * `done` is called later, and may free the restore. */
struct offsets_restore *offsets_restore_new(struct shard_host *host,
                                            void (*done)(struct shard_host *host));

/* All appends of the host are the restore's, while there is one. */
void offsets_restore_append_done(struct offsets_restore *restore, enum err e);

/* NULL is allowed. */
void offsets_restore_free(struct offsets_restore *restore);

#endif
