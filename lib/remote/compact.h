/* One round of compaction of a partition's remote segments, by the rules of store/clean.
 *
 * The round reads the dirty segments for a map of their keys, and then all segments from the log
 * start on. It rewrites those that lose records, and merges small neighbours. It does no I/O: the
 * caller asks for the next step, and supplies what that needs. Memory: the map, and one segment.
 *
 * Outputs must be committed in their order. A round may be given up after any of them: a tombstone
 * or a marker goes only behind all that it was needed for.
 *
 * One thread at a time. After an error the round can only be freed. */
#ifndef REMOTE_COMPACT_H
#define REMOTE_COMPACT_H

#include "remote/segment.h"
#include "store/cleaning/cleaning.h"

struct remote_compaction;

struct remote_compaction_options {
    /* range.to is the end of a segment. The others are ignored: high_watermark, buffer_bytes and
     * replicas_lag (a replica that is behind the cleaned offset starts again from the store). */
    struct store_clean_options clean;
    int64_t start_offset;
    int64_t segment_bytes; /* neighbours of one period are merged up to this size */
};

struct remote_compaction *remote_compaction_new(const struct remote_compaction_options *options);
void remote_compaction_free(struct remote_compaction *c); /* NULL is allowed */

enum remote_compaction_need {
    REMOTE_COMPACTION_SEGMENT, /* remote_compaction_enter() */
    REMOTE_COMPACTION_BLOCK,   /* remote_compaction_read() */
    REMOTE_COMPACTION_SEAL,    /* remote_compaction_seal() */
    REMOTE_COMPACTION_DONE
};

struct remote_compaction_step {
    enum remote_compaction_need need;
    int64_t offset;                    /* SEGMENT: the one whose range has it */
    struct metadata_object_id segment; /* BLOCK */
    const struct remote_block *blocks; /* BLOCK: the one to read, and the rest of its segment */
    size_t block_count;
};

struct remote_compaction_step remote_compaction_step(const struct remote_compaction *c);

/* Copies its arguments. Cheap. */
void remote_compaction_enter(struct remote_compaction *c, const struct remote_segment *segment,
                             const struct remote_footer *footer);

/* `block` is intact. Errors: it has bytes that are no records, so every round would fail. */
enum err remote_compaction_read(struct remote_compaction *c, struct slice block) MUST_USE;

struct remote_compacted {
    struct buf object;             /* the caller's; empty: the segment stays as it is */
    struct remote_segment segment; /* without an id; replaces the segments of its range */
    int64_t cleaned_offset;        /* once this and all outputs before it are committed */
};

enum err remote_compaction_seal(struct remote_compaction *c, struct remote_compacted *out) MUST_USE;

const struct store_cleaning_sums *remote_compaction_sums(const struct remote_compaction *c);

#endif
