/* The part of a replica's log that is in the object store.
 *
 *     log start ≤ local start ≤ end of the remote part ≤ last stable offset
 *
 * `r->part.log_start_offset` is the log start, and the start offset of `r->log` is the local start.
 * While there is a remote part, the log start is the pointer's, on every replica: retention and
 * DeleteRecords raise it through the controller. Local segments are removed only below the end of a
 * committed pointer, and only from a log that matches it. */
#ifndef BROKER_REPLICA_LOG_REMOTE_H
#define BROKER_REPLICA_LOG_REMOTE_H

#include "broker/replica/replica.h"
#include "metadata/remote.h"

struct tiered_leader;

/* Limits in time and size; −1: none. */
struct replica_limits {
    int64_t ms;
    int64_t bytes;
};

/* Topic settings, resolved once per change. */
struct replica_remote_config {
    bool enabled; /* remote.storage.enable, in an archive that is not superseded */
    bool copies;  /* enabled, without remote.log.copy.disable */
    bool recall;  /* craft.remote.recall, while tiering is off */
    bool discard; /* switched off, with remote.log.delete.on.disable */
    bool held;    /* the whole archive is */
    struct replica_limits retention; /* none unless cleanup.policy has "delete" */
    struct replica_limits local_retention;
    struct replica_limits copy_lag;
};

/* Exists from when the topic asks for tiering in a cluster with an archive, or has a pointer, until
 * the replica goes. */
struct replica_remote {
    struct metadata_remote pointer; /* of the published image; version 0: there is none yet */
    struct replica_remote_config config;
    int64_t local_start;
    int64_t wanted_start;    /* DeleteRecords waits for the pointer to reach it; 0: nothing waits */
    int64_t wanted_end;      /* DeleteTopics waits for the pointer's end to reach it */
    int64_t discard_version; /* of the last pointer that was seen while switched off; 0: none */
    bool committing;         /* the leader has sent a pointer, and does not know the outcome */
    struct metadata_damage found; /* by this leader's last verification; it holds at once */
    struct tiered_leader *leader; /* NULL unless it leads */
};

/* The pointer if the partition has a remote part, else NULL. */
static inline const struct metadata_remote *replica_remote_part(const struct replica *r)
{
    bool has = r->remote != NULL && metadata_remote_has_records(&r->remote->pointer);
    return has ? &r->remote->pointer : NULL;
}

/* Is the store not to be relied on? Then no copy of a record is deleted in favour of another.
 * `r->remote` is not NULL. */
static inline bool replica_is_held(const struct replica *r)
{
    return r->remote->config.held || metadata_is_damaged(r->remote->pointer.damage) ||
           metadata_is_damaged(r->remote->found);
}

/* 0: the partition has never been tiered. */
static inline int64_t replica_pointer_version(const struct replica *r)
{
    return r->remote == NULL ? 0 : r->remote->pointer.version;
}

/* The records below it are those of the store, or deleted, whichever replica leads. */
static inline int64_t replica_pointer_end(const struct replica *r)
{
    return r->remote == NULL ? 0 : r->remote->pointer.end_offset;
}

/* The log start offset that clients and followers are told. */
static inline int64_t replica_log_start(const struct replica *r)
{
    return r->part.log_start_offset;
}

/* Where the local log begins; also known while a job has the log. */
static inline int64_t replica_local_start(const struct replica *r)
{
    return r->remote != NULL ? r->remote->local_start : r->part.log_start_offset;
}

/* Must this offset be read from the store? The replica is online. */
static inline bool replica_is_remote(const struct replica *r, int64_t offset)
{
    const struct metadata_remote *remote = replica_remote_part(r);
    return remote != NULL && offset >= remote->start_offset && offset < remote->end_offset &&
           (offset < store_log_start_offset(r->log) || offset < remote->cleaned_offset);
}

/* Is the log start raised only through the pointer? */
static inline bool replica_is_tiered(const struct replica *r)
{
    return r->remote != NULL &&
           (r->remote->config.enabled || r->remote->committing || replica_remote_part(r) != NULL);
}

/* Has it recalled the remote part of this very pointer? The commit that drops that part may be on
 * its way, so until the pointer changes it keeps all of it, even if tiering is switched on again.
 */
static inline bool replica_keeps_recalled(const struct replica *r)
{
    const struct metadata_remote *remote = replica_remote_part(r);
    return remote != NULL && r->recall.version == remote->version &&
           replica_local_start(r) <= remote->start_offset &&
           r->part.log_end_offset >= remote->end_offset;
}

/* Does the local log reach the end of the pointer, with the records that were copied? An empty
 * pointer has no batch to compare with: its end_epoch is the epoch of the leader that wrote it, and
 * a log matches unless it has records of a later epoch below that offset. The replica is online,
 * and `r->remote` is not NULL. */
bool replica_matches_pointer(const struct replica *r);

/* The reasons for a mismatch, besides being behind: the log has other records there; or it
 * lacks the producer state of the remote records before it. */
bool replica_contradicts_pointer(const struct replica *r);
bool replica_has_lost_producers(const struct replica *r);

/* Sets both starts. To be called whenever the start of the local log has changed, also after
 * partition_set_log() and partition_truncated(), which are given the local start. */
void replica_note_local_start(struct replica *r, int64_t local_start);

/* Takes the pointer and the settings from the published image. False: `r->remote` is NULL. */
bool replica_remote_load(struct replica *r);

#endif
