/* Which garbage has waited long enough?
 *
 * Garbage may be deleted when the archive's backup_offset, which is a day behind, has reached the
 * offset at which it was first seen. Leaders may change more often than that, so the offset is kept
 * in the store, in notes (remote/garbage.h). A note only ever permits the deletion of what the
 * caller finds to be garbage now; one that is lost or damaged starts the wait again.
 *
 *     list → read the newest note that is due, and the newest of all → note new garbage →
 *     delete the notes that are spent */
#ifndef REMOTE_UPKEEP_NOTES_H
#define REMOTE_UPKEEP_NOTES_H

#include "objects/objects.h"
#include "remote/remote.h"

struct remote_notes;

struct remote_notes_options {
    struct objects *store;
    struct remote_key prefix;
    struct metadata_archive archive;
    int32_t repairs;           /* of the partition's pointer */
    struct remote_ids garbage; /* borrowed, and may be reordered */
    int64_t image_offset;      /* of an image from after the garbage was listed */
    bool only_reads;           /* new garbage is left to a later pass */
    uint64_t random;
    /* Called once, never from within remote_notes_start(). `why` is valid during the call. */
    void (*done)(void *arg, enum err e, const char *why);
    void *arg;
};

struct remote_notes *remote_notes_start(const struct remote_notes_options *options);

/* After `done` without an error: may this garbage be deleted? */
bool remote_notes_is_due(const struct remote_notes *notes, uint64_t id);

/* The note that says so. It is spent when the caller has deleted all that is due. */
const char *remote_notes_due_key(const struct remote_notes *notes);

/* Does that still hold with this archive record and this count of repairs? */
bool remote_notes_still_apply(const struct remote_notes *notes,
                              const struct metadata_archive *archive, int32_t repairs);

/* The backup_offset at which the next note is due; INT64_MAX: none waits. */
int64_t remote_notes_next_offset(const struct remote_notes *notes);

/* At any time, also from `done`, which is not called afterwards. NULL is allowed. */
void remote_notes_free(struct remote_notes *notes);

#endif
