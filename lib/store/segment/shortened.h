/* Tells a closed segment that has lost its end from one whose end was compacted. */
#ifndef STORE_SHORTENED_H
#define STORE_SHORTENED_H

#include "store/fs/fs.h"

/* A gap of half of what a segment can span is taken for the reason of its roll. */
enum { FAR_OFFSETS = 1 << 30 };

struct segment_tail {
    int64_t base;
    uint32_t size;
    int64_t next_offset; /* behind its last batch */
    int64_t limit;       /* the base of the next segment */
};

/* Does the last entry of the offset index name a batch between the two? Its position and its offset
 * must both say so, as the index has no checksum. Any thread. */
bool segment_was_shortened(const struct store_fs *fs, const char *dir, struct segment_tail tail);

#endif
