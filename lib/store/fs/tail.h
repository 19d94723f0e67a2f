/* The tail of a segment: its deferred bytes (deferred.h), and the space preallocated for them.
 *
 * Threads: one writer at a time plans, appends and truncates. Any thread may call tail_get() and
 * tail_write_out() meanwhile. Only calls that write wait for a disk. */
#ifndef STORE_TAIL_H
#define STORE_TAIL_H

#include "store/fs/deferred.h"

struct tail;

/* Counts the blocks of all tails. It is freed with the last of them. NULL is allowed. */
struct tail_pool *tail_pool_new(const struct store_fs *fs, uint32_t block_bytes);
void tail_pool_unref(struct tail_pool *pool);

/* Would deferring such an append gain anything? */
bool tail_pool_wants(const struct tail_pool *pool, uint32_t position, size_t bytes);

struct tail *tail_new(struct tail_pool *pool);

/* One that has these bytes, and is only read. */
struct tail *tail_of(struct store_deferred deferred);

/* Decides on the next append. */
void tail_plan(struct tail *tail, bool may_defer, uint32_t position, size_t bytes);

/* The file is about to be truncated, and nothing is deferred. */
void tail_forget_space(struct tail *tail);

/* ---- From here on NULL is allowed, and is a tail that never defers. ---- */

/* Discards what is deferred. */
void tail_free(struct tail *tail);

/* Will the planned append neither write deferred bytes nor preallocate? */
bool tail_plan_is_plain(const struct tail *tail);

/* Preallocates for the planned append. False: it is not deferred, and the caller writes it. */
bool tail_prepare(struct tail *tail, int fd);

/* After tail_prepare() has returned true. Errors as tail_write_out(). */
enum err tail_append(struct tail *tail, int fd, const struct slice *parts, size_t count) MUST_USE;

/* Was the last append deferred? */
bool tail_has_deferred(const struct tail *tail);

/* Afterwards the file has all that was appended before the call. ERR_IO, then and ever after. */
enum err tail_write_out(struct tail *tail, int fd) MUST_USE;

/* Is space preallocated? It is whenever bytes are deferred. A truncation frees it. */
bool tail_has_space(const struct tail *tail);

struct store_deferred tail_get(struct tail *tail, uint64_t position, size_t len);

#endif
