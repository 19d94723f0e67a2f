/* What footers, pages and manifests share: a magic number and version in front, and their size and
 * CRC at the end. */
#ifndef REMOTE_FRAME_H
#define REMOTE_FRAME_H

#include "base/buf.h"
#include "base/err.h"

/* Returns where the frame begins, for remote_frame_end(). */
size_t remote_frame_begin(struct buf *out, const char magic[4]);
void remote_frame_end(struct buf *out, size_t begin);

/* `*body` reads what is in between. Errors: ERR_CORRUPT, ERR_UNSUPPORTED. */
enum err remote_frame_open(struct slice bytes, const char magic[4], struct reader *body) MUST_USE;

/* Reads the count of an array. 0, and the reader is bad, if so many items cannot follow. */
size_t remote_frame_count(struct reader *body, size_t item_bytes);

/* ERR_CORRUPT unless exactly the body was read. */
enum err remote_frame_close(const struct reader *body) MUST_USE;

#endif
