/* What the metadata say about tiered storage: the cluster's archive in the object store, and one
 * pointer for each tiered partition. The list of a partition's remote segments is in the store
 * (lib/remote), so the image does not grow with it. */
#ifndef METADATA_REMOTE_H
#define METADATA_REMOTE_H

#include "base/uuid.h"

struct metadata_image;

/* The part of a bucket that belongs to this cluster. */
struct metadata_archive {
    struct uuid id;     /* random; a restored cluster keeps it */
    int32_t generation; /* 1, and higher with each restore */
    /* The metadata up to this offset are in a backup, and no higher generation had claimed the
     * archive after that backup was written. An object may be deleted only if it was garbage in an
     * image at or below this offset. −1: there is no such backup yet. */
    int64_t backup_offset;
    bool superseded; /* a higher generation has claimed it: nothing more is written or deleted */
};

/* A restore adds this to a topic's leader epochs, far more than the old cluster can have used since
 * its backup. */
enum { METADATA_RESTORE_EPOCH_JUMP = 1 << 20 };

/* NULL: the cluster has no store yet. */
const struct metadata_archive *metadata_archive(const struct metadata_image *image);

/* Names an object of a partition. No name is written twice. */
struct metadata_object_id {
    int32_t generation;   /* of the writer; 0: no object */
    int32_t leader_epoch; /* of the writer */
    uint64_t random;
};

static inline bool metadata_object_id_eq(struct metadata_object_id a, struct metadata_object_id b)
{
    return a.generation == b.generation && a.leader_epoch == b.leader_epoch && a.random == b.random;
}

/* The remote part of a partition is [start_offset, end_offset); it is empty if the two are equal.
 * Only the leader changes a pointer, in its leader epoch and on top of the previous version.
 * Neither offset goes back while there is a remote part. */
struct metadata_remote {
    int64_t version;                    /* 1, and one more with each change */
    struct metadata_object_id manifest; /* may list segments below start_offset; or no object */
    int64_t start_offset;               /* the partition's log start offset */
    int64_t end_offset;     /* at a batch boundary, and at most the last stable offset */
    int32_t end_epoch;      /* of the last batch that was copied; −1: unknown */
    int64_t cleaned_offset; /* compacted below it, so replicas drop their own copy; or −1 */
    int64_t bytes;          /* of records, in the manifest */
    int64_t segments;
};

/* NULL: the partition has never been tiered. A deleted topic keeps its pointers (image.h). */
const struct metadata_remote *metadata_remote(const struct metadata_image *image,
                                              struct uuid topic_id, int32_t index);

bool metadata_remote_equal(const struct metadata_remote *a, const struct metadata_remote *b);

/* NULL if the pointer is possible, whatever came before it; else what is wrong. */
const char *metadata_remote_flaw(const struct metadata_remote *remote);

static inline bool metadata_remote_has_records(const struct metadata_remote *remote)
{
    return remote->start_offset < remote->end_offset;
}

#endif
