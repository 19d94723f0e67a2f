/* See unwritten.h. */
#include "store/fs/unwritten.h"

#include <errno.h>

#include "base/mem.h"
#include "store/fs/cause.h"

/* The kernel evicts only whole folios, which are aligned and at most so large. */
enum { CHUNK_BYTES = 2 << 20 };

uint64_t store_fs_find_unwritten(const struct store_fs *fs, int fd, uint64_t from, uint64_t to)
{
    return fs->ops->unwritten == NULL ? to : fs->ops->unwritten(fs->state, fd, from, to);
}

static enum err rewrite_evicted(const struct store_fs *fs, int fd, uint64_t from)
{
    uint8_t *chunk = mem_alloc(CHUNK_BYTES);
    size_t got = 0;
    enum err e = store_fs_pread(fs, fd, store_room(chunk, CHUNK_BYTES), from, &got);
    if (e == ERR_NONE) {
        fs->ops->evict(fs->state, fd, from, CHUNK_BYTES);
        e = store_fs_pwrite(fs, fd, slice_of(chunk, got), from);
    }
    mem_free(chunk);
    return e;
}

enum err store_fs_repair_unwritten(const struct store_fs *fs, int fd, bool *found)
{
    uint64_t size = 0;
    TRY(store_fs_size(fs, fd, &size));
    uint64_t at = store_fs_find_unwritten(fs, fd, 0, size);
    if (at == size) {
        return ERR_NONE;
    }
    if (found != NULL) {
        *found = true;
    }
    (void)!store_fs_sync(fs, fd); /* it may report the old error; dirty pages cannot be evicted */
    for (; at < size; at = store_fs_find_unwritten(fs, fd, at + CHUNK_BYTES, size)) {
        at -= at % CHUNK_BYTES;
        TRY(rewrite_evicted(fs, fd, at));
    }
    TRY(store_fs_sync(fs, fd));
    if (store_fs_find_unwritten(fs, fd, 0, size) < size) {
        errno = EBUSY;
        return store_of_errno();
    }
    return ERR_NONE;
}
