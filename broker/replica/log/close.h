/* Closing all logs at a clean stop.
 *
 * A written log needs about five syncs. Many logs share two syncs of their file system instead
 * (store/log/bulk_sync.h). Where that is refused, their own syncs run on many threads of each
 * directory, so that the file system commits them together.
 *
 * The main loop waits meanwhile, and no other thread may have a log. */
#ifndef BROKER_REPLICA_LOG_CLOSE_H
#define BROKER_REPLICA_LOG_CLOSE_H

#include "broker/broker.h"

/* First: spares the next two calls their syncs, if it can. A directory in which a call fails is
 * left dirty. */
void replica_logs_sync_in_bulk(struct broker *broker);

/* Before the journals are closed, which would flush their logs one at a time. */
void replica_logs_flush_journaled(struct broker *broker);

/* Writes the producer snapshots, flushes and closes. Afterwards no replica has a log. A directory
 * in which that fails is left dirty. */
void replica_logs_close(struct broker *broker);

#endif
