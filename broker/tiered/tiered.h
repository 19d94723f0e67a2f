/* Tiered storage on a broker: leaders copy their logs to the object store, and every replica reads
 * from there what it no longer has. docs/developers/tiered-storage-design.md has the protocol.
 *
 *   cache.h   manifests, footers and blocks, downloaded once
 *   read.h    reading records that are only in the store
 *   search.h  finding a record by its time, and leader epochs, in both tiers
 *   stats.h   how far the leaders are
 *   change.h  how a leader changes the list of remote segments
 *   rebuild.h the download before a log is rebuilt
 *   recall.h  the way back to local disks
 *
 * Everything here runs on the main loop, and never waits for the store or a disk. */
#ifndef BROKER_TIERED_TIERED_H
#define BROKER_TIERED_TIERED_H

#include "broker/replica/replica.h"
#include "broker/tiered/cache.h"
#include "broker/tiered/change.h"

struct objects_backend;

/* Opens the store if the settings name one; `backend` is for objects_open(). Errors: ERR_CONFIG,
 * with a sentence in `why`. */
enum err broker_tiered_start(struct broker *broker, const struct objects_backend *backend,
                             struct buf *why) MUST_USE;

/* Ends all work, before the replicas are closed. Again is harmless. The store stays open, since the
 * group coordinator may have requests under way. */
void broker_tiered_leave(struct broker *broker);

/* The same, and closes the store. */
void broker_tiered_stop(struct broker *broker);

/* Every event about a replica that has `r->remote`. */
void broker_tiered_notify(struct replica *r, enum broker_news news);

/* The published image has another archive record: a backup may have been confirmed. */
void broker_tiered_archive_changed(struct broker *broker);

/* A backup of committed offsets with this time is in the store. A restore uses it only with a
 * metadata backup that states a later time, so the controller has to write one. */
void broker_tiered_report_offsets(struct broker *broker, int64_t taken_ms);

/* NULL: this broker has no store. */
struct tiered_cache *broker_tiered_cache(const struct broker *broker);

/* A download was missing or corrupt. If this broker leads the partition, it verifies it soon. */
void broker_tiered_suspect(struct broker *broker, const struct remote_object *object);

/* Where the replica's objects are. `r->remote` is not NULL. */
struct remote_partition tiered_partition(const struct replica *r);

#endif
