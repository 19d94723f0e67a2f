/* Which objects are garbage, and the notes that say since when.
 *
 * An object is garbage if the pointer does not refer to it and no later pointer can. Later pointers
 * refer only to what this one does, to what the leader has not committed yet, and to objects of
 * later leader epochs and generations; or they count a repair.
 *
 * A note lists what was garbage at a metadata offset:
 *
 *     ARCHIVE/garbage/TOPIC ID/PARTITION/GENERATION-HISTORY-OFFSET-RANDOM.note   objects
 *     ARCHIVE/garbage/topics/GENERATION-HISTORY-OFFSET-RANDOM.note               whole topics
 *
 *     "CRGN", version 1 (u32), count (u32) × id (u64), rising; size (u32), CRC (u32)
 *
 * An id is the random part of an object's id, or the lower half of a topic's. */
#ifndef REMOTE_GARBAGE_H
#define REMOTE_GARBAGE_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "remote/keys.h"

enum remote_verdict {
    REMOTE_GARBAGE,
    REMOTE_OF_SUCCESSOR, /* of a later leader epoch or generation */
    REMOTE_FOREIGN       /* no leader of this partition has written it */
};

/* Of a key that the pointer does not refer to; `leader` has the generation and the leader epoch.
 * `*object` is set unless the key is foreign. */
enum remote_verdict remote_judge_unused(const struct remote_partition *partition,
                                        struct metadata_object_id leader, const char *key,
                                        struct remote_object *object);

/* ---- notes ---- */

struct remote_note {
    int32_t generation;
    int64_t history; /* rises when garbage may have come into use again */
    int64_t offset;
    uint32_t random;
};

/* For listings; they end with '/'. The second is of the notes about whole topics. */
struct remote_key remote_notes_prefix(struct uuid archive);
struct remote_key remote_purge_notes_prefix(struct uuid archive);
struct remote_key remote_topic_notes_prefix(struct uuid archive, struct uuid topic_id);
struct remote_key remote_partition_notes_prefix(const struct remote_partition *partition);

struct remote_key remote_note_key(struct remote_key prefix, const struct remote_note *note);

/* False unless the key ends with exactly such a name. */
bool remote_note_key_parse(const char *key, struct remote_note *out);

struct remote_ids {
    uint64_t *items;
    size_t count;
};

/* Sorts the ids, and appends the note to `out`. */
void remote_note_encode(struct remote_ids ids, struct buf *out);

/* Errors: ERR_CORRUPT, ERR_UNSUPPORTED. */
enum err remote_note_decode(struct slice bytes, struct arena *arena,
                            struct remote_ids *out) MUST_USE;

bool remote_note_has(struct remote_ids decoded, uint64_t id);

#endif
