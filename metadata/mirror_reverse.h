/* What a reverse does to one log of the old cluster. `craft mirror reverse` decides by this before
 * it changes anything, and the partition's leader again before it copies. Pure. */
#ifndef METADATA_MIRROR_REVERSE_H
#define METADATA_MIRROR_REVERSE_H

#include "metadata/mirror.h"

/* Of one ProbeMirror, which fetches a batch for each. */
enum { METADATA_REVERSED_LOGS_MAX = 200 };

struct metadata_reversed_log {
    int64_t start;
    int64_t end;
    int64_t fork_offset; /* these two as in struct metadata_mirrored_partition */
    int64_t join_offset;
    int64_t source_start; /* -1: not known */
    bool is_compacted;
    bool has_own_retention;
};

/* TAIL_IN_THE_WAY, OVERTAKEN, or NO_FAILURE. */
enum metadata_mirror_failure metadata_reverse_failure(const struct metadata_reversed_log *log);

/* Where the log begins once it follows the source. The source lacks the records below that. */
int64_t metadata_reverse_start(const struct metadata_reversed_log *log);

/* The record of a partition that a reverse adopts. It remembers the tails of `before`. */
struct metadata_mirrored_partition
metadata_reverse_partition(struct metadata_mirrored_partition before, int64_t fork_offset,
                           int64_t join_offset);

/* The end of the last tail that no operator has given up; 0: there is none. */
int64_t metadata_reverse_tails_end(const struct metadata_mirrored_partition *p);

/* A mirror never deletes such a tail, so it raises the log start at most to this. */
int64_t metadata_reverse_start_limit(const struct metadata_mirrored_partition *p,
                                     int64_t log_start);

#endif
