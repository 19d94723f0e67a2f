/* The verifier: is all that a pointer refers to in the store? It serves the sweep, the restore and
 * `craft archive`, and writes nothing.
 *
 * It reads the manifest and its pages, finds each segment with its size in a listing, and reads the
 * last footer. Where something is missing, it reads the footers of the other segments under the
 * partition's prefix, and uses those that are of the same lineage (remote/cover.h). If their sizes
 * do not add up, the other manifests there say which belong together. An object
 * counts as corrupt only if several downloads in a row are. */
#ifndef REMOTE_UPKEEP_VERIFY_H
#define REMOTE_UPKEEP_VERIFY_H

#include "objects/objects.h"
#include "remote/remote.h"

struct remote_verify;

struct remote_report {
    struct remote_partition partition;
    struct metadata_remote pointer;

    /* The offsets that cannot be read through the pointer lie within it. Empty: all is well. */
    struct metadata_damage damage;
    /* The ranges that no intact object has, in order. A new list repairs the rest of the damage. */
    const struct remote_range *lost;
    size_t lost_count;
    /* For each of them, the aborted transactions that are open where it begins, in the order of
     * their markers, and one producer for each. */
    const struct remote_state *open_aborts;
    /* The segments that were found do not add up to the size that the lost list had. They may be of
     * different rounds of compaction, so a key may be missing, or a deleted one be back. */
    bool unproven;

    /* The best list that there is. It has entries for the lost ranges too, so neighbours meet. */
    const struct remote_segment *segments;
    size_t count;
    bool is_new_list;         /* it is not the pointer's */
    struct remote_state last; /* of the footer that reaches furthest; empty if there is none */
    int64_t read_to;          /* see `read_bytes` */
};

struct remote_verify_options {
    struct objects *store;
    struct remote_partition partition;
    struct metadata_remote pointer;
    int64_t now_ms; /* wall clock: the time of the copy of segments whose list is lost */

    /* Segments that are read whole, for their CRCs: those from `read_from` on, until `read_bytes`
     * are exceeded; the one with the id `suspect`; and those in corrupt damage of the pointer. */
    int64_t read_from;
    int64_t read_bytes;
    struct metadata_object_id suspect;

    /* May be NULL. Called for each listed key that the pointer is not known to refer to. */
    void (*unused)(void *arg, const struct objects_entry *listed);
    /* Called once, never from within remote_verify_start(). Damage is no error. Errors: those of
     * the store; ERR_UNSUPPORTED (written by a later release). `why` is valid during the call. */
    void (*done)(void *arg, enum err e, const char *why);
    void *arg;
};

/* It has one request under way at a time. */
struct remote_verify *remote_verify_start(const struct remote_verify_options *options);

/* After `done` without an error; valid until the verification is freed. */
const struct remote_report *remote_verify_report(const struct remote_verify *verify);

/* At any time, also from `done`, which is not called afterwards. NULL is allowed. */
void remote_verify_free(struct remote_verify *verify);

#endif
