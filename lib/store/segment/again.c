/* See again.h.
 *
 * The first flush begins within 30 s; for flush.messages and the metadata log, at the start. Only
 * then does the recovery point pass these bytes. A bad batch that the flush meets after the start
 * is a damaged range. */
#include "store/segment/again.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>

#include "base/mem.h"
#include "store/segment/batch_header.h"
#include "store/fs/files_private.h"
#include "store/fs/unwritten.h"

enum { CHUNK_BYTES = 256 << 10 };

struct store_rewrite {
    atomic_uint refs;
    pthread_mutex_t lock; /* held from the read of a chunk to its write */
    struct rewrite_range left;
};

struct store_rewrite *rewrite_new(const struct rewrite_range *range)
{
    struct store_rewrite *rewrite = MEM_NEW(struct store_rewrite);
    atomic_init(&rewrite->refs, 1);
    pthread_mutex_init(&rewrite->lock, NULL);
    rewrite->left = *range;
    return rewrite;
}

void rewrite_unref(struct store_rewrite *rewrite)
{
    if (rewrite != NULL && atomic_fetch_sub(&rewrite->refs, 1) == 1) {
        pthread_mutex_destroy(&rewrite->lock);
        mem_free(rewrite);
    }
}

void rewrite_limit(struct store_rewrite *rewrite, uint32_t size)
{
    if (rewrite != NULL) {
        pthread_mutex_lock(&rewrite->lock);
        rewrite->left.to = (uint32_t)min_size(rewrite->left.to, size);
        pthread_mutex_unlock(&rewrite->lock);
    }
}

/* Extends `chunk` to the first `length` bytes of the range, or to all of it. */
static enum err read_up_to(const struct rewrite_range *range, size_t length, struct buf *chunk)
{
    size_t have = chunk->len;
    length = min_size(length, range->to - range->from);
    if (length <= have) {
        return ERR_NONE;
    }
    struct store_room into = store_room(buf_extend(chunk, length - have), length - have);
    return store_file_pread(range->file, into, range->from + have);
}

/* Checks the batches that begin in `chunk`, which then ends with the last of them. */
static enum err verify_chunk(const struct rewrite_range *range, struct buf *chunk)
{
    size_t at = 0;
    for (size_t length = chunk->len; at < length;) {
        struct store_batch batch;
        TRY(read_up_to(range, at + WIRE_BATCH_HEADER, chunk));
        TRY(store_batch_parse(slice_of(chunk->data + at, chunk->len - at), &batch));
        if (batch.size > range->to - range->from - at) {
            return ERR_CORRUPT;
        }
        TRY(read_up_to(range, at + batch.size, chunk));
        if (!store_batch_is_intact(&batch, chunk->data + at)) {
            return ERR_CORRUPT;
        }
        at += batch.size;
    }
    chunk->len = at;
    return ERR_NONE;
}

static enum err rewrite_chunk(struct rewrite_range *range, struct buf *chunk)
{
    buf_reset(chunk);
    TRY(read_up_to(range, CHUNK_BYTES, chunk));
    if (!range->unchecked) {
        TRY(verify_chunk(range, chunk));
    }
    struct slice bytes = buf_slice(chunk);
    TRY(store_file_write(range->file, (struct store_bulk){&bytes, 1, range->disk_reserve},
                         range->from));
    range->from += (uint32_t)bytes.len;
    return ERR_NONE;
}

/* Intact bytes of a segment, in the list of a flush. */
struct piece {
    struct store_rewrite *rewrite;
    uint32_t from;
    uint32_t to;
};

void rewrites_add(struct buf *list, struct store_rewrite *rewrite, uint32_t from, uint32_t to)
{
    struct piece piece = {rewrite, from, to};
    atomic_fetch_add(&rewrite->refs, 1);
    buf_put(list, &piece, sizeof piece);
}

/* Recovery has repaired the unwritten blocks, so a new one shows a writeback that has failed since,
 * perhaps while the file was closed. */
static enum err check_written(struct store_rewrite *rewrite)
{
    pthread_mutex_lock(&rewrite->lock);
    const struct rewrite_range *left = &rewrite->left;
    bool is_written = store_fs_find_unwritten(store_file_fs(left->file), store_file_fd(left->file),
                                              left->from, left->to) == left->to;
    pthread_mutex_unlock(&rewrite->lock);
    if (!is_written) {
        err_set_errno(EIO);
        return ERR_IO;
    }
    return ERR_NONE;
}

static enum err rewrite_piece(const struct piece *piece, struct buf *chunk)
{
    struct store_rewrite *rewrite = piece->rewrite;
    enum err e = check_written(rewrite);
    for (bool more = true; more && e == ERR_NONE;) {
        pthread_mutex_lock(&rewrite->lock);
        struct rewrite_range range = rewrite->left;
        range.from = (uint32_t)max_size(range.from, piece->from);
        range.to = (uint32_t)min_size(range.to, piece->to);
        more = range.from < range.to;
        e = more ? rewrite_chunk(&range, chunk) : ERR_NONE;
        rewrite->left.from = range.from;
        pthread_mutex_unlock(&rewrite->lock);
    }
    return e;
}

enum err rewrites_run(const struct buf *list)
{
    const struct piece *pieces = (const void *)list->data;
    struct buf chunk = {0};
    enum err e = ERR_NONE;
    for (size_t i = 0; i < list->len / sizeof *pieces && e == ERR_NONE; i++) {
        e = rewrite_piece(&pieces[i], &chunk);
    }
    buf_fini(&chunk);
    return e;
}

void rewrites_fini(struct buf *list)
{
    const struct piece *pieces = (const void *)list->data;
    for (size_t i = 0; i < list->len / sizeof *pieces; i++) {
        rewrite_unref(pieces[i].rewrite);
    }
    buf_fini(list);
}
