/* The shared set of open files: pins, and an LRU list of those that are open without one.
 *
 * The watch of a closed file with unsynced writes is one mapped page, through which its next sync
 * gets a writeback error. Beyond 32,768 such files, or without mmap, a file is synced before it is
 * closed. */
#include "store/fs/files_private.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>

#include "base/list.h"
#include "base/mem.h"

/* Half of Linux's default vm.max_map_count. */
enum { WATCHES_MAX = 32768 };

struct store_files {
    const struct store_fs *fs;
    struct tail_pool *tails; /* NULL: no write is deferred */
    bool deferral_suspended;
    int owners;
    pthread_mutex_t lock; /* guards everything below and the fields of all files */
    struct list idle;     /* open, not pinned; least recently used first */
    struct list kept;     /* the same, but unsynced, and no watch was to be had */
    pthread_cond_t sync_ended;
    uint32_t unsynced_count;
    uint32_t watch_count;
    uint32_t open_max;
    uint32_t open_count;
    uint32_t file_count;
    uint64_t serials;
    uint32_t round; /* of store_files_close_idle() */
};

struct store_file {
    struct list node; /* in `idle` or `kept`, or alone */
    struct store_files *files;
    struct store_memory *memory; /* not NULL: of the other members only `pins` is used */
    _Atomic(struct tail *) tail; /* set once; it has its own locks */
    const char *const *dir;
    const char *suffix;
    int64_t base;
    uint64_t serial;
    void *watch; /* since it was closed with unsynced writes; NULL: none */
    int fd;      /* −1: closed */
    uint32_t pins;
    uint32_t used;           /* the round of its last unpin */
    uint32_t unsynced_since; /* the round of its first unsynced write */
    bool unsynced;
    bool syncing;
    bool sync_failed;
    bool is_durable; /* by a sync of the file system, and not written since */
    bool was_kept;   /* since its last sync */
    bool dropped;
};

void store_path(char out[STORE_PATH_MAX], const char *dir, const char *name)
{
    snprintf(out, STORE_PATH_MAX, "%s/%s", dir, name);
}

void store_segment_path(char out[STORE_PATH_MAX], const char *dir, int64_t base, const char *suffix)
{
    snprintf(out, STORE_PATH_MAX, "%s/%020" PRId64 "%s", dir, base, suffix);
}

enum err store_segment_remove(const struct store_fs *fs, const char *dir, int64_t base,
                              const char *suffix)
{
    char path[STORE_PATH_MAX];
    store_segment_path(path, dir, base, suffix);
    enum err e = store_fs_unlink(fs, path);
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

struct store_files *store_files_new(const struct store_fs *fs, uint32_t open_max)
{
    struct store_files *files = MEM_NEW(struct store_files);
    files->fs = fs;
    files->owners = 1;
    files->open_max = open_max;
    list_init(&files->idle);
    list_init(&files->kept);
    pthread_cond_init(&files->sync_ended, NULL);
    pthread_mutex_init(&files->lock, NULL);
    return files;
}

void store_files_defer_writes(struct store_files *files, uint32_t block_bytes)
{
    ASSERT(files->tails == NULL);
    files->tails = block_bytes == 0 ? NULL : tail_pool_new(files->fs, block_bytes);
}

void store_files_suspend_deferral(struct store_files *files, bool suspended)
{
    files->deferral_suspended = suspended;
}

struct store_files *store_files_share(struct store_files *files)
{
    files->owners++;
    return files;
}

void store_files_free(struct store_files *files)
{
    if (files == NULL || --files->owners > 0) {
        return;
    }
    ASSERT(files->file_count == 0);
    ASSERT(files->open_count == 0);
    pthread_cond_destroy(&files->sync_ended);
    pthread_mutex_destroy(&files->lock);
    tail_pool_unref(files->tails);
    mem_free(files);
}

const struct store_fs *store_files_fs(const struct store_files *files)
{
    return files->fs;
}

uint32_t store_files_open_count(struct store_files *files)
{
    pthread_mutex_lock(&files->lock);
    uint32_t count = files->open_count;
    pthread_mutex_unlock(&files->lock);
    return count;
}

uint32_t store_files_unsynced_count(struct store_files *files)
{
    pthread_mutex_lock(&files->lock);
    uint32_t count = files->unsynced_count;
    pthread_mutex_unlock(&files->lock);
    return count;
}

struct store_file *store_file_new(struct store_files *files, const char *const *dir, int64_t base,
                                  const char *suffix)
{
    struct store_file *file = MEM_NEW(struct store_file);
    list_init(&file->node);
    file->files = files;
    file->dir = dir;
    file->base = base;
    file->suffix = suffix;
    file->fd = -1;
    pthread_mutex_lock(&files->lock);
    files->file_count++;
    file->serial = ++files->serials;
    pthread_mutex_unlock(&files->lock);
    return file;
}

struct store_file *store_file_of_memory(struct store_memory *memory)
{
    struct store_file *file = MEM_NEW(struct store_file);
    *file = (struct store_file){.memory = memory, .fd = -1, .pins = 1};
    return file;
}

struct store_memory *store_file_in_memory(const struct store_file *file)
{
    return file->memory;
}

/* False: closing the descriptor could lose a writeback error. The lock is held. */
static bool prepare_close(struct store_file *file)
{
    struct store_files *files = file->files;
    const struct store_fs *fs = files->fs;
    if (!file->unsynced || file->watch != NULL) {
        return true;
    }
    if (fs->ops->watch != NULL && files->watch_count < WATCHES_MAX) {
        file->watch = fs->ops->watch(fs->state, file->fd);
    }
    files->watch_count += file->watch != NULL ? 1 : 0;
    return file->watch != NULL;
}

/* Takes the descriptor of the least recently used idle file, if more than `keep` are open; −1 if
 * there is none, or it has to be kept. The caller closes it outside of the lock. */
static int evict(struct store_files *files, uint32_t keep)
{
    if (files->open_count <= keep || list_empty(&files->idle)) {
        return -1;
    }
    struct store_file *victim = LIST_ENTRY(files->idle.next, struct store_file, node);
    int fd = victim->fd;
    ASSERT(victim->pins == 0);
    list_remove(&victim->node);
    if (!prepare_close(victim)) {
        victim->was_kept = true;
        list_add_tail(&files->kept, &victim->node);
        return -1;
    }
    victim->fd = -1;
    files->open_count--;
    return fd;
}

bool store_files_close_idle(struct store_files *files, uint32_t max)
{
    bool more = true;
    for (uint32_t closed = 0; more && closed < max; closed++) {
        int victim = -1;
        pthread_mutex_lock(&files->lock);
        more = !list_empty(&files->idle) &&
               LIST_ENTRY(files->idle.next, struct store_file, node)->used != files->round;
        if (more) {
            victim = evict(files, 0);
        } else {
            files->round++;
        }
        pthread_mutex_unlock(&files->lock);
        if (victim >= 0) {
            store_fs_close(files->fs, victim);
        }
    }
    return more;
}

/* Syncs a kept file, so that it can be closed, if more than `keep` are open. A failure stays with
 * the file, for its owner. */
static bool sync_kept(struct store_files *files, uint32_t keep)
{
    struct store_file *file = NULL;
    pthread_mutex_lock(&files->lock);
    if (files->open_count > keep && !list_empty(&files->kept) && store_fs_may_wait(files->fs)) {
        file = LIST_ENTRY(files->kept.next, struct store_file, node);
        file->pins++;
        list_remove(&file->node);
    }
    pthread_mutex_unlock(&files->lock);
    if (file != NULL) {
        (void)!store_file_sync(file);
        store_file_unpin(file);
    }
    return file != NULL;
}

/* A step towards closing the descriptor that nobody has used for longest; false: all are in use. */
static bool make_room(struct store_files *files)
{
    pthread_mutex_lock(&files->lock);
    bool had_idle = !list_empty(&files->idle);
    int victim = evict(files, 0);
    pthread_mutex_unlock(&files->lock);
    if (victim >= 0) {
        store_fs_close(files->fs, victim);
    }
    return had_idle || sync_kept(files, 0);
}

/* Opens the file. When the process has no descriptor left, idle ones make room. */
static enum err open_file(struct store_file *file, uint32_t flags, int *fd)
{
    struct store_files *files = file->files;
    char path[STORE_PATH_MAX];
    store_segment_path(path, *file->dir, file->base, file->suffix);
    for (;;) {
        enum err e = store_fs_open(files->fs, path, flags, fd);
        if (e != ERR_BUSY) {
            return e;
        }
        int saved = errno;
        if (!make_room(files)) {
            errno = saved;
            return e;
        }
    }
}

uint64_t store_file_serial(const struct store_file *file)
{
    return file->serial;
}

static bool pin_if_open(struct store_file *file)
{
    struct store_files *files = file->files;
    pthread_mutex_lock(&files->lock);
    ASSERT(!file->dropped);
    bool is_open = file->fd >= 0;
    if (is_open) {
        file->pins++;
        list_remove(&file->node);
    }
    pthread_mutex_unlock(&files->lock);
    return is_open;
}

enum err store_file_pin_to_read(struct store_file *file, bool nowait)
{
    if (nowait) {
        return pin_if_open(file) ? ERR_NONE : ERR_WOULD_BLOCK;
    }
    return store_file_pin(file, STORE_OPEN_WRITE);
}

enum err store_file_pin(struct store_file *file, uint32_t flags)
{
    struct store_files *files = file->files;
    if (pin_if_open(file)) {
        return ERR_NONE;
    }
    int fd = -1;
    TRY(open_file(file, flags, &fd));
    pthread_mutex_lock(&files->lock);
    int victim = fd; /* if another thread has opened it meanwhile */
    file->pins++;
    list_remove(&file->node);
    if (file->fd < 0) {
        file->fd = fd;
        files->open_count++;
        victim = evict(files, files->open_max);
    }
    pthread_mutex_unlock(&files->lock);
    if (victim >= 0) {
        store_fs_close(files->fs, victim);
    }
    while (sync_kept(files, files->open_max)) {
    }
    return ERR_NONE;
}

int store_file_fd(const struct store_file *file)
{
    ASSERT(file->fd >= 0);
    return file->fd;
}

void store_file_pin_again(struct store_file *file)
{
    if (file->memory != NULL) {
        file->pins++;
        return;
    }
    pthread_mutex_lock(&file->files->lock);
    ASSERT(file->pins > 0);
    file->pins++;
    pthread_mutex_unlock(&file->files->lock);
}

/* The file counts as synced; returns its watch for unwatch(). The lock is held. */
static void *take_unsynced(struct store_file *file)
{
    void *watch = file->watch;
    file->files->unsynced_count -= file->unsynced ? 1 : 0;
    file->files->watch_count -= watch != NULL ? 1 : 0;
    file->unsynced = false;
    file->was_kept = false;
    file->watch = NULL;
    return watch;
}

static void unwatch(const struct store_fs *fs, void *watch)
{
    if (watch != NULL) {
        fs->ops->unwatch(fs->state, watch);
    }
}

/* Frees a dropped file without pins; the lock is held and is given back. */
static void finish(struct store_file *file)
{
    struct store_files *files = file->files;
    int fd = file->fd;
    list_remove(&file->node);
    files->open_count -= fd >= 0 ? 1 : 0;
    files->file_count--;
    void *watch = take_unsynced(file);
    pthread_mutex_unlock(&files->lock);
    unwatch(files->fs, watch);
    if (fd >= 0) {
        store_fs_close(files->fs, fd);
    }
    tail_free(file->tail);
    mem_free(file);
}

void store_file_unpin(struct store_file *file)
{
    if (file->memory != NULL) {
        if (--file->pins == 0) {
            file->memory->release(file->memory);
            mem_free(file);
        }
        return;
    }
    struct store_files *files = file->files;
    pthread_mutex_lock(&files->lock);
    ASSERT(file->pins > 0);
    file->pins--;
    if (file->pins == 0 && file->dropped) {
        finish(file);
        return;
    }
    int victim = -1;
    if (file->pins == 0) {
        file->used = files->round;
        list_add_tail(&files->idle, &file->node);
        victim = evict(files, files->open_max);
    }
    pthread_mutex_unlock(&files->lock);
    if (victim >= 0) {
        store_fs_close(files->fs, victim);
    }
}

void store_file_drop(struct store_file *file)
{
    if (file == NULL) {
        return;
    }
    struct store_files *files = file->files;
    pthread_mutex_lock(&files->lock);
    ASSERT(!file->dropped);
    file->dropped = true;
    if (file->pins == 0) {
        finish(file);
        return;
    }
    pthread_mutex_unlock(&files->lock);
}

/* After a write, since a sync that begins during it may miss a part. */
static void note_unsynced(struct store_file *file)
{
    struct store_files *files = file->files;
    pthread_mutex_lock(&files->lock);
    file->is_durable = false;
    if (!file->unsynced) {
        file->unsynced = true;
        file->unsynced_since = files->round;
        files->unsynced_count++;
    }
    pthread_mutex_unlock(&files->lock);
}

enum err store_file_write(struct store_file *file, struct store_bulk data, uint64_t position)
{
    enum err e = tail_write_out(file->tail, store_file_fd(file));
    if (e == ERR_NONE) {
        e = store_fs_pwrite_bulk(file->files->fs, store_file_fd(file), data, position);
    }
    note_unsynced(file);
    return e;
}

void store_file_plan_append(struct store_file *file, bool may_defer, uint32_t position,
                            size_t bytes)
{
    may_defer = may_defer && !file->files->deferral_suspended &&
                tail_pool_wants(file->files->tails, position, bytes);
    if (may_defer && file->tail == NULL) {
        file->tail = tail_new(file->files->tails);
    }
    if (file->tail != NULL) {
        tail_plan(file->tail, may_defer, position, bytes);
    }
}

enum err store_file_append(struct store_file *file, struct store_bulk data, uint32_t position)
{
    if (!tail_prepare(file->tail, store_file_fd(file))) {
        return store_file_write(file, data, position);
    }
    enum err e = tail_append(file->tail, store_file_fd(file), data.parts, data.count);
    note_unsynced(file);
    return e;
}

enum err store_file_truncate(struct store_file *file, uint32_t size)
{
    if (tail_has_space(file->tail)) {
        enum err e = tail_write_out(file->tail, store_file_fd(file));
        note_unsynced(file);
        TRY(e);
        tail_forget_space(file->tail);
    }
    return store_fs_truncate(file->files->fs, store_file_fd(file), size);
}

const struct tail *store_file_tail(const struct store_file *file)
{
    return file->tail;
}

enum err store_file_pwrite(struct store_file *file, struct slice data, uint64_t position)
{
    return store_file_write(file, (struct store_bulk){&data, 1, STORE_RESERVE_ALL}, position);
}

void store_file_note_durable(struct store_file *file)
{
    if (file != NULL && !tail_has_space(file->tail)) {
        pthread_mutex_lock(&file->files->lock);
        file->is_durable = true;
        pthread_mutex_unlock(&file->files->lock);
    }
}

/* One at a time: of two syncs through one descriptor, only one would get an error. */
enum err store_file_sync(struct store_file *file)
{
    struct store_files *files = file->files;
    const struct store_fs *fs = files->fs;
    TRY(tail_write_out(file->tail, store_file_fd(file)));
    pthread_mutex_lock(&files->lock);
    while (file->syncing) {
        pthread_cond_wait(&files->sync_ended, &files->lock);
    }
    if (file->is_durable && !file->sync_failed) {
        pthread_mutex_unlock(&files->lock);
        return ERR_NONE;
    }
    file->syncing = true;
    void *watch = take_unsynced(file);
    pthread_mutex_unlock(&files->lock);

    enum err e = ERR_IO;
    if (file->sync_failed) {
        errno = EIO;
    } else {
        e = store_fs_sync(fs, store_file_fd(file));
    }
    if (e == ERR_NONE && watch != NULL) {
        e = fs->ops->watch_check(fs->state, watch);
    }
    unwatch(fs, watch);

    pthread_mutex_lock(&files->lock);
    file->syncing = false;
    file->sync_failed = e != ERR_NONE;
    pthread_cond_broadcast(&files->sync_ended);
    pthread_mutex_unlock(&files->lock);
    return e;
}

bool store_file_is_unsynced_for(struct store_file *file, uint32_t rounds)
{
    struct store_files *files = file->files;
    pthread_mutex_lock(&files->lock);
    bool is =
        file->sync_failed || (file->unsynced && files->round - file->unsynced_since >= rounds);
    pthread_mutex_unlock(&files->lock);
    return is;
}

bool store_file_awaits_sync(struct store_file *file)
{
    pthread_mutex_lock(&file->files->lock);
    bool awaits = file->watch != NULL || file->was_kept;
    pthread_mutex_unlock(&file->files->lock);
    return awaits;
}

struct store_deferred store_file_deferred(struct store_file *file, uint64_t position, size_t len)
{
    return tail_get(file->tail, position, len);
}

void store_file_set_deferred(struct store_file *file, struct store_deferred deferred)
{
    ASSERT(file->tail == NULL);
    file->tail = deferred.block == NULL ? NULL : tail_of(deferred);
}

enum err store_file_read(struct store_file *file, struct store_room into, uint64_t position,
                         bool nowait)
{
    if (file->memory != NULL) {
        struct slice bytes = file->memory->bytes;
        ASSERT(position + into.len <= bytes.len);
        memcpy(into.data, bytes.data + position, into.len);
        return ERR_NONE;
    }
    struct store_deferred end = store_file_deferred(file, position, into.len);
    if (end.block != NULL) {
        into.len -= end.bytes.len;
        memcpy(into.data + into.len, end.bytes.data, end.bytes.len);
        store_block_unref(end.block);
        if (into.len == 0) {
            return ERR_NONE;
        }
    }
    if (nowait) {
        return store_fs_pread_nowait(file->files->fs, store_file_fd(file), into, position);
    }
    size_t got = 0;
    TRY(store_fs_pread(file->files->fs, store_file_fd(file), into, position, &got));
    return got == into.len ? ERR_NONE : ERR_CORRUPT;
}

enum err store_file_pread(struct store_file *file, struct store_room into, uint64_t position)
{
    return store_file_read(file, into, position, false);
}

const struct store_fs *store_file_fs(const struct store_file *file)
{
    return file->files->fs;
}

enum err store_file_size(struct store_file *file, uint64_t *size)
{
    return store_fs_size(file->files->fs, store_file_fd(file), size);
}

size_t store_file_memory(void)
{
    return sizeof(struct store_file);
}
