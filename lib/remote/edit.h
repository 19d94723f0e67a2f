/* From one list of remote segments to the next, and how far retention reaches into a list. */
#ifndef REMOTE_EDIT_H
#define REMOTE_EDIT_H

#include "remote/manifest.h"

/* ---- editing ---- */

struct remote_edit {
    int64_t start_offset; /* segments that end at or below it are dropped */
    /* They follow the last segment, or replace those within their range. Neighbours meet. */
    const struct remote_segment *segments;
    size_t count;
    bool replaces_prefix; /* they replace all that ends at or below their end */

    /* The pages that remote_edit_opens() names, in the order of the manifest. */
    const struct remote_manifest *opened;
    struct metadata_object_id (*new_id)(void *arg);
    void *arg;
};

/* Does the edit keep a part of this page? That is so for at most three. */
bool remote_edit_opens(const struct remote_edit *edit, const struct remote_page *page);

/* The objects to be written. */
struct remote_edited {
    struct remote_manifest manifest; /* without an id if nothing is left */
    const struct remote_manifest *pages;
    size_t page_count;
};

/* Pages that the edit does not touch stay as they are. False: the new segments leave a gap, or
 * overlap a segment that they do not cover. */
bool remote_edit_apply(const struct remote_edit *edit, const struct remote_manifest *manifest,
                       struct arena *arena, struct remote_edited *out) MUST_USE;

/* ---- retention ---- */

struct remote_retention {
    int64_t expired_before_ms; /* INT64_MIN: no limit in time */
    int64_t excess_bytes;      /* by how much the partition exceeds its limit in size */
};

/* The time from which retention counts. */
int64_t remote_segment_newest_ms(const struct remote_segment *segment);

/* How many of the oldest segments may go: each has expired, or fits into what is left of the
 * excess. */
size_t remote_retention_count(struct remote_retention retention,
                              const struct remote_segment *segments, size_t count);

#endif
