/* Which objects under a partition's prefix its leader may delete.
 *
 * An object is garbage if the pointer does not refer to it and no later pointer can. Later pointers
 * refer only to what this one does, to what the leader has not committed yet, and to objects of
 * later leader epochs and generations. */
#ifndef REMOTE_GARBAGE_H
#define REMOTE_GARBAGE_H

#include "remote/keys.h"
#include "remote/manifest.h"

/* The caller sets the first three members, and zeroes the rest. */
struct remote_sweep {
    struct remote_partition partition;
    int32_t generation;
    int32_t leader_epoch;

    /* The random parts of the ids that are in use: a hash set, in which 0 is a free slot. Two ids
     * with the same random part would only spare garbage. */
    uint64_t *used;
    size_t slots;
    size_t count;
};

void remote_sweep_fini(struct remote_sweep *sweep);

/* The object is in use. So are a manifest or a page, and all that it lists. */
void remote_sweep_spare(struct remote_sweep *sweep, struct metadata_object_id id);
void remote_sweep_spare_listed(struct remote_sweep *sweep, const struct remote_manifest *manifest);

enum remote_verdict {
    REMOTE_IN_USE,
    REMOTE_GARBAGE,
    REMOTE_OF_SUCCESSOR, /* of a later leader epoch or generation */
    REMOTE_FOREIGN       /* no leader of this partition has written it */
};

/* `*object` is set unless the key is foreign. */
enum remote_verdict remote_sweep_judge(const struct remote_sweep *sweep, const char *key,
                                       struct remote_object *object);

#endif
