/* The part of a replica's log that is in the object store.
 *
 *     log start ≤ local start ≤ end of the remote part ≤ last stable offset
 *
 * The start offset of `r->log` is the local start. While there is a remote part, the log start is
 * the pointer's, on every replica: retention and DeleteRecords raise it through the controller.
 * Local segments are removed only below the end of a committed pointer. */
#ifndef BROKER_REPLICA_LOG_REMOTE_H
#define BROKER_REPLICA_LOG_REMOTE_H

#include "broker/replica/replica.h"
#include "metadata/remote.h"

struct tiered_leader;
struct tiered_rebuild;

/* Exists from when the topic asks for tiering in a cluster with an archive, or has a pointer. */
struct replica_remote {
    struct metadata_remote pointer; /* of the published image; version 0: there is none yet */
    struct tiered_leader *leader;   /* NULL unless it leads */
    struct tiered_rebuild *rebuild; /* NULL unless the local log is being replaced or refilled */
};

/* The pointer if the partition has a remote part, else NULL. */
static inline const struct metadata_remote *replica_remote_part(const struct replica *r)
{
    bool has = r->remote != NULL && metadata_remote_has_records(&r->remote->pointer);
    return has ? &r->remote->pointer : NULL;
}

/* The log start offset that clients and followers are told. The replica is online. */
static inline int64_t replica_log_start(const struct replica *r)
{
    const struct metadata_remote *remote = replica_remote_part(r);
    return remote != NULL ? remote->start_offset : store_log_start_offset(r->log);
}

/* Must this offset be read from the store? The replica is online. */
static inline bool replica_is_remote(const struct replica *r, int64_t offset)
{
    const struct metadata_remote *remote = replica_remote_part(r);
    return remote != NULL && offset >= remote->start_offset && offset < remote->end_offset &&
           (offset < store_log_start_offset(r->log) || offset < remote->cleaned_offset);
}

#endif
