/* The objects and the pointer that replace a damaged list of segments. No I/O. */
#ifndef REMOTE_UPKEEP_REWRITE_H
#define REMOTE_UPKEEP_REWRITE_H

#include "base/prng.h"
#include "remote/upkeep/verify.h"

struct remote_upload {
    struct remote_key key;
    struct slice body;
};

struct remote_rewrite {
    const struct remote_upload *uploads;
    size_t count;
    struct metadata_remote pointer; /* without damage; its version is that of the report's */
};

/* Lost ranges are given up: each becomes a segment with at most abort markers. The new objects
 * have the generation and the leader epoch of `writer`. The report has damage or records. */
struct remote_rewrite remote_rewrite(const struct remote_report *report,
                                     struct metadata_object_id writer, struct prng *prng,
                                     struct arena *arena);

#endif
