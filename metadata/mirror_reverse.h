/* What a reverse does to one log of the old cluster. `craft mirror reverse` decides by this before
 * it changes anything, and the partition's leader again before it copies. Pure. */
#ifndef METADATA_MIRROR_REVERSE_H
#define METADATA_MIRROR_REVERSE_H

#include "metadata/mirror.h"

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

#endif
