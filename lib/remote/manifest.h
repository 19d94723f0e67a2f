/* The list of a partition's remote segments, in the order of offsets, without gaps or overlaps.
 *
 * The manifest holds the newest segments itself, and refers to pages for the older ones. So a
 * commit writes little, and a broker keeps one entry for a page of 256 segments. A page is a
 * manifest without pages.
 *
 *     "CRMF", version 1 (u32), the object's own id (generation i32, leader epoch i32, random)
 *     count (u32) × page:     id, base offset, end offset, max timestamp, bytes, segments (u32)
 *     count (u32) × segment:  id, base offset, end offset, max timestamp, time of the copy,
 *                             bytes (u32), footer bytes (u32)
 *     size of the object (u32), CRC of all before (u32) */
#ifndef REMOTE_MANIFEST_H
#define REMOTE_MANIFEST_H

#include "remote/segment.h"

enum { REMOTE_PAGE_SEGMENTS = 256 };

/* What a manifest says of a page. */
struct remote_page {
    struct metadata_object_id id;
    int64_t base_offset;
    int64_t end_offset;
    int64_t max_timestamp;
    int64_t bytes;
    uint32_t segments;
};

/* The arrays are borrowed. */
struct remote_manifest {
    struct metadata_object_id id;
    const struct remote_page *pages;
    size_t page_count;
    const struct remote_segment *segments; /* behind those of the pages */
    size_t segment_count;
};

/* Appends it to `out`. Its neighbours must meet (asserted). */
void remote_manifest_encode(const struct remote_manifest *manifest, struct buf *out);

/* ERR_CORRUPT: damaged, or not the object `id`. ERR_UNSUPPORTED: written by a later release. */
enum err remote_manifest_decode(struct slice bytes, struct metadata_object_id id,
                                struct arena *arena, struct remote_manifest *out) MUST_USE;

/* The totals of a page or a manifest. Without segments both offsets are −1. */
struct remote_page remote_manifest_summary(const struct remote_manifest *manifest);

/* The page, or else the segment, whose range has `offset`. NULL: there is none. */
const struct remote_page *remote_manifest_page(const struct remote_manifest *manifest,
                                               int64_t offset);
const struct remote_segment *remote_manifest_segment(const struct remote_manifest *manifest,
                                                     int64_t offset);

#endif
