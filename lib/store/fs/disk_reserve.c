/* Releasing and refilling the disk reserve; see disk_reserve.h. */
#include "store/fs/disk_reserve.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>

enum {
    SHARE = 16, /* the reserve and the margin each take at most this part of a small disk */
    /* Released at a time. With less free space a disk is full: XFS refuses to create a file some
     * way before its last block. */
    PIECE_BYTES = 256 << 10,
    /* Free space at which a disk stops being full, and at which it is not the one that a call has
     * failed on. */
    MARGIN_BYTES = 4 << 20,
};

#define PROBE_FILE STORE_DISK_RESERVE_FILE ".probe"

struct reserve {
    const char *dir;
    struct store_space space;
    uint64_t bytes;       /* that it has */
    uint64_t whole_bytes; /* that it should have */
    bool is_sparse;
};

static void path_of(char path[PATH_MAX], const char *dir, const char *name)
{
    (void)snprintf(path, PATH_MAX, "%s/%s", dir, name);
}

static enum err measure(const struct store_fs *fs, const char *dir, struct reserve *out)
{
    char path[PATH_MAX];
    struct store_stat file = {0};
    *out = (struct reserve){.dir = dir};
    path_of(path, dir, STORE_DISK_RESERVE_FILE);
    TRY(fs->ops->space(fs->state, dir, &out->space));
    if (out->space.total_bytes == 0) { /* ramfs, many of FUSE: only a failed write tells */
        out->space.free_bytes = UINT64_MAX;
    }
    enum err e = fs->ops->stat(fs->state, path, &file);
    out->bytes = e == ERR_NONE ? file.size : 0;
    out->is_sparse = file.is_sparse;
    if (fs->ops->allocate != NULL) {
        out->whole_bytes = min_size(fs->reserve_bytes, out->space.total_bytes / SHARE);
    }
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

/* Takes the file from `from` bytes to `to`. The calls go to the operations themselves, which do not
 * release the reserve. */
static enum err resize(const struct store_fs *fs, const char *path, uint64_t from, uint64_t to)
{
    int fd = -1;
    TRY(fs->ops->open(fs->state, path, STORE_OPEN_WRITE | STORE_OPEN_CREATE, &fd));
    enum err e = to > from ? fs->ops->allocate(fs->state, fd, from, to)
                           : fs->ops->truncate(fs->state, fd, to);
    if (e != ERR_NONE && to > from) {
        (void)fs->ops->truncate(fs->state, fd, from); /* it may have taken all that there was */
    }
    fs->ops->close(fs->state, fd);
    return e;
}

static enum err resize_reserve(const struct store_fs *fs, const struct reserve *r, uint64_t bytes)
{
    char path[PATH_MAX];
    path_of(path, r->dir, STORE_DISK_RESERVE_FILE);
    return resize(fs, path, r->bytes, bytes);
}

bool store_disk_reserve_release(const struct store_fs *fs, enum store_reserve_use use)
{
    if (fs->reserve_dirs == NULL || use == STORE_RESERVE_NONE) {
        return false;
    }
    int saved = errno;
    struct reserve fullest = {.space.free_bytes = MARGIN_BYTES};
    for (const char *const *dir = fs->reserve_dirs; *dir != NULL; dir++) {
        struct reserve r;
        if (measure(fs, *dir, &r) == ERR_NONE && r.space.free_bytes < fullest.space.free_bytes &&
            r.bytes > (use == STORE_RESERVE_HALF ? r.whole_bytes / 2 : 0)) {
            fullest = r;
        }
    }
    uint64_t left = fullest.bytes - min_size(fullest.bytes, PIECE_BYTES);
    bool released = fullest.dir != NULL && resize_reserve(fs, &fullest, left) == ERR_NONE;
    errno = saved;
    return released;
}

/* Free space does not tell of quotas or of inodes: can a file of that size be made? */
static enum err probe(const struct store_fs *fs, const char *dir, uint64_t bytes)
{
    char path[PATH_MAX];
    if (fs->ops->allocate == NULL) {
        return ERR_NONE;
    }
    path_of(path, dir, PROBE_FILE);
    enum err e = resize(fs, path, 0, bytes);
    if (e == ERR_NONE) {
        e = resize(fs, path, bytes, 0); /* XFS frees an unlinked file some time later */
    }
    (void)fs->ops->unlink(fs->state, path);
    return e;
}

/* ERR_NO_SPACE: the disk is full. */
static enum err refill(const struct store_fs *fs, struct reserve *r,
                       const struct store_disk_state *state)
{
    uint64_t missing = r->whole_bytes - min_size(r->whole_bytes, r->bytes);
    if (!state->full && missing == 0) {
        return r->space.free_bytes < PIECE_BYTES ? ERR_NO_SPACE : ERR_NONE;
    }
    uint64_t margin =
        max_size(min_size(MARGIN_BYTES, r->space.total_bytes / SHARE), (size_t)2 * PIECE_BYTES);
    if (r->space.free_bytes < missing + margin + state->wanted_bytes) {
        return ERR_NO_SPACE;
    }
    if (missing > 0) {
        TRY(resize_reserve(fs, r, r->whole_bytes));
        r->bytes = r->whole_bytes;
    }
    return state->full ? probe(fs, r->dir, margin / 2 + state->wanted_bytes) : ERR_NONE;
}

enum err store_disk_check(const struct store_fs *fs, const char *dir,
                          struct store_disk_state *state)
{
    struct reserve r;
    TRY(measure(fs, dir, &r));
    /* A copy may have lost its blocks. Only the first check acts on that, since some file systems
     * never allocate any. */
    if (r.is_sparse && state->space.total_bytes == 0) {
        TRY(resize_reserve(fs, &r, 0));
        TRY(measure(fs, dir, &r));
    }
    if (r.bytes > fs->reserve_bytes) { /* the setting was lowered */
        TRY(resize_reserve(fs, &r, fs->reserve_bytes));
        r.bytes = fs->reserve_bytes;
    }
    enum err e = refill(fs, &r, state);
    if (e != ERR_NONE && e != ERR_NO_SPACE) {
        return e;
    }
    state->full = e == ERR_NO_SPACE;
    state->space = r.space;
    state->spare = r.bytes > r.whole_bytes / 2;
    state->wanted_bytes = state->full ? state->wanted_bytes : 0;
    return ERR_NONE;
}
