/* See fs_memory.h. One lock guards everything. */
#include "store/fs/fs_memory.h"

#include <pthread.h>

#include "base/map.h"
#include "base/mem.h"

struct file {
    char *path; /* NULL after an unlink */
    int fd;     /* all who open the file share it */
    int opens;
    struct buf bytes; /* zeroes follow up to stat.size, so a preallocated index costs nothing */
    struct store_stat stat;
};

struct memory {
    struct store_fs fs;
    pthread_mutex_t lock;
    struct map by_path;
    struct map by_fd;
    int last_fd;
};

static struct memory *lock(void *state)
{
    struct memory *m = state;
    pthread_mutex_lock(&m->lock);
    return m;
}

static enum err unlock(struct memory *m, enum err result)
{
    pthread_mutex_unlock(&m->lock);
    return result;
}

/* ---- files and their names ---- */

static struct file *find(const struct memory *m, const char *path)
{
    return map_get(&m->by_path, slice_str(path));
}

static struct file *opened(const struct memory *m, int fd)
{
    struct file *file = map_get(&m->by_fd, MAP_KEY(fd));
    ASSERT(file != NULL);
    return file;
}

static void add_name(struct memory *m, struct file *file, const char *path)
{
    file->path = mem_strdup(path);
    map_put(&m->by_path, slice_str(file->path), file);
}

static void remove_name(struct memory *m, struct file *file)
{
    map_remove(&m->by_path, slice_str(file->path));
    mem_free(file->path);
    file->path = NULL;
}

static struct file *create(struct memory *m, const char *path)
{
    struct file *file = MEM_NEW(struct file);
    file->fd = ++m->last_fd;
    map_put(&m->by_fd, MAP_KEY(file->fd), file);
    add_name(m, file, path);
    return file;
}

static void free_if_unused(struct memory *m, struct file *file)
{
    if (file->path == NULL && file->opens == 0) {
        map_remove(&m->by_fd, MAP_KEY(file->fd));
        buf_fini(&file->bytes);
        mem_free(file);
    }
}

static void remove_file(struct memory *m, struct file *file)
{
    remove_name(m, file);
    free_if_unused(m, file);
}

static void resize(struct file *file, uint64_t size)
{
    file->bytes.len = min_size(file->bytes.len, size);
    file->stat.size = size;
}

/* ---- calls on descriptors ---- */

static enum err memory_open(void *state, const char *path, uint32_t flags, int *fd)
{
    struct memory *m = lock(state);
    struct file *file = find(m, path);
    if (file == NULL && (flags & STORE_OPEN_CREATE) == 0) {
        return unlock(m, ERR_NOT_FOUND);
    }
    if (file != NULL && (flags & STORE_OPEN_EXCLUSIVE) != 0) {
        return unlock(m, ERR_EXISTS);
    }
    file = file != NULL ? file : create(m, path);
    if ((flags & STORE_OPEN_TRUNCATE) != 0) {
        resize(file, 0);
    }
    file->opens++;
    *fd = file->fd;
    return unlock(m, ERR_NONE);
}

static void memory_close(void *state, int fd)
{
    struct memory *m = lock(state);
    struct file *file = opened(m, fd);
    file->opens--;
    free_if_unused(m, file);
    (void)unlock(m, ERR_NONE);
}

static enum err memory_pread(void *state, int fd, struct store_room into, uint64_t offset,
                             size_t *got)
{
    struct memory *m = lock(state);
    const struct file *file = opened(m, fd);
    *got = offset < file->stat.size ? min_size(into.len, file->stat.size - offset) : 0;
    size_t stored = offset < file->bytes.len ? min_size(*got, file->bytes.len - offset) : 0;
    if (stored > 0) {
        memcpy(into.data, file->bytes.data + offset, stored);
    }
    if (*got > stored) {
        memset(into.data + stored, 0, *got - stored);
    }
    return unlock(m, ERR_NONE);
}

static void write_at(struct file *file, struct slice data, uint64_t offset)
{
    size_t end = offset + data.len;
    if (end > file->bytes.len) {
        size_t more = end - file->bytes.len;
        memset(buf_extend(&file->bytes, more), 0, more);
    }
    memcpy(file->bytes.data + offset, data.data, data.len);
    file->stat.size = max_size(file->stat.size, end);
}

static enum err memory_pwritev(void *state, int fd, const struct slice *parts, size_t count,
                               uint64_t offset)
{
    struct memory *m = lock(state);
    for (size_t i = 0; i < count; i++) {
        if (parts[i].len > 0) {
            write_at(opened(m, fd), parts[i], offset);
        }
        offset += parts[i].len;
    }
    return unlock(m, ERR_NONE);
}

static enum err memory_sync(void *state, int fd)
{
    (void)state;
    (void)fd;
    return ERR_NONE;
}

static enum err memory_truncate(void *state, int fd, uint64_t size)
{
    struct memory *m = lock(state);
    resize(opened(m, fd), size);
    return unlock(m, ERR_NONE);
}

static enum err memory_size(void *state, int fd, uint64_t *size)
{
    struct memory *m = lock(state);
    *size = opened(m, fd)->stat.size;
    return unlock(m, ERR_NONE);
}

static enum err memory_set_modified(void *state, int fd, int64_t modified_ms)
{
    struct memory *m = lock(state);
    opened(m, fd)->stat.modified_ms = modified_ms;
    return unlock(m, ERR_NONE);
}

/* ---- calls on names ---- */

static enum err memory_stat(void *state, const char *path, struct store_stat *out)
{
    struct memory *m = lock(state);
    const struct file *file = find(m, path);
    *out = file == NULL ? (struct store_stat){0} : file->stat;
    return unlock(m, file == NULL ? ERR_NOT_FOUND : ERR_NONE);
}

static enum err memory_rename(void *state, const char *from, const char *to)
{
    struct memory *m = lock(state);
    struct file *file = find(m, from);
    if (file == NULL || file->stat.is_dir) {
        return unlock(m, file == NULL ? ERR_NOT_FOUND : ERR_UNSUPPORTED);
    }
    remove_name(m, file);
    struct file *replaced = find(m, to);
    if (replaced != NULL) {
        remove_file(m, replaced);
    }
    add_name(m, file, to);
    return unlock(m, ERR_NONE);
}

static enum err memory_unlink(void *state, const char *path)
{
    struct memory *m = lock(state);
    struct file *file = find(m, path);
    if (file == NULL) {
        return unlock(m, ERR_NOT_FOUND);
    }
    remove_file(m, file);
    return unlock(m, ERR_NONE);
}

static enum err memory_mkdir(void *state, const char *path)
{
    struct memory *m = lock(state);
    if (find(m, path) != NULL) {
        return unlock(m, ERR_EXISTS);
    }
    create(m, path)->stat.is_dir = true;
    return unlock(m, ERR_NONE);
}

/* `each` is called without the lock, as it may call this file system. */
static enum err memory_list(void *state, const char *path, store_list_fn *each, void *arg)
{
    struct memory *m = lock(state);
    enum err e = find(m, path) == NULL ? ERR_NOT_FOUND : ERR_NONE;
    struct buf names = {0}; /* each with its NUL */
    size_t length = strlen(path);
    size_t at = 0;
    for (const struct file *file; (file = map_next(&m->by_path, &at)) != NULL;) {
        const char *slash = strrchr(file->path, '/');
        if (strncmp(file->path, path, length) == 0 && slash == file->path + length) {
            buf_put(&names, slash + 1, strlen(slash));
        }
    }
    (void)unlock(m, e);
    for (at = 0; at < names.len; at += strlen((const char *)names.data + at) + 1) {
        each(arg, (const char *)names.data + at);
    }
    buf_fini(&names);
    return e;
}

static enum err memory_sync_dir(void *state, const char *path)
{
    (void)state;
    (void)path;
    return ERR_NONE;
}

static enum err memory_lock(void *state, const char *path, int *fd)
{
    (void)state;
    (void)path;
    *fd = -1;
    return ERR_UNSUPPORTED;
}

/* As ramfs reports it. */
static enum err memory_space(void *state, const char *path, struct store_space *out)
{
    (void)state;
    (void)path;
    *out = (struct store_space){0};
    return ERR_NONE;
}

static const struct store_fs_ops memory_ops = {
    .open = memory_open,
    .close = memory_close,
    .pread = memory_pread,
    .pwritev = memory_pwritev,
    .sync = memory_sync,
    .truncate = memory_truncate,
    .size = memory_size,
    .set_modified = memory_set_modified,
    .stat = memory_stat,
    .rename = memory_rename,
    .unlink = memory_unlink,
    .mkdir = memory_mkdir,
    .rmdir = memory_unlink,
    .list = memory_list,
    .sync_dir = memory_sync_dir,
    .lock = memory_lock,
    .space = memory_space,
};

struct store_fs *store_fs_memory_new(void)
{
    struct memory *m = MEM_NEW(struct memory);
    m->fs = (struct store_fs){.ops = &memory_ops, .state = m};
    pthread_mutex_init(&m->lock, NULL);
    return &m->fs;
}

void store_fs_memory_free(struct store_fs *fs)
{
    if (fs == NULL) {
        return;
    }
    struct memory *m = fs->state;
    size_t at = 0;
    for (struct file *file; (file = map_next(&m->by_path, &at)) != NULL;) {
        remove_file(m, file);
    }
    ASSERT(m->by_fd.count == 0);
    map_fini(&m->by_path);
    map_fini(&m->by_fd);
    pthread_mutex_destroy(&m->lock);
    mem_free(m);
}
