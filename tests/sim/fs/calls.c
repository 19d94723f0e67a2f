/* The calls of store/fs/fs.h on a simulated disk: paths and descriptors. */
#include <errno.h>

#include "base/mem.h"
#include "tests/sim/fs/inode.h"
#include "tests/sim/fs/orphans.h"
#include "tests/sim/fs/private.h"

/* Far from real descriptors, so that one of them is never taken for one of ours. */
enum { FD_FIRST = 1 << 20 };

static int64_t now_ms(const struct sim_disk *disk)
{
    const struct sim_fs_options *o = &disk->fs->options;
    return o->wall_ms == NULL ? disk->now_ms : o->wall_ms(o->arg);
}

static void announce(const struct sim_disk *disk, struct sim_change change)
{
    const struct sim_fs_options *o = &disk->fs->options;
    if (o->changing != NULL && !disk->observed && !disk->halted) {
        o->changing(o->arg, disk, &change);
    }
}

/* ---- paths ---- */

/* Walks to the directory that has (or would have) the last name. NULL: there is none, and errno
 * says whether a file is in the way. */
static struct sim_inode *walk(struct sim_disk *disk, const char *path, struct slice *last)
{
    struct sim_inode *dir = disk->root;
    const char *at = path;
    for (;;) {
        at += strspn(at, "/");
        size_t len = strcspn(at, "/");
        *last = slice_of(at, len);
        at += len;
        if (at[strspn(at, "/")] == '\0') {
            return dir;
        }
        dir = slice_eq_str(*last, ".") ? dir : sim_dir_find(dir, *last);
        if (dir == NULL || !dir->is_dir) {
            errno = dir == NULL ? ENOENT : ENOTDIR;
            return NULL;
        }
    }
}

/* After walk() found no directory. */
static enum err no_dir(void)
{
    return errno == ENOENT ? ERR_NOT_FOUND : ERR_IO;
}

/* ERR_NOT_FOUND, or ERR_IO if a file is in the way. */
static enum err find(struct sim_disk *disk, const char *path, struct sim_inode **out)
{
    struct slice last;
    struct sim_inode *dir = walk(disk, path, &last);
    if (dir == NULL) {
        return no_dir();
    }
    bool itself = last.len == 0 || slice_eq_str(last, ".");
    *out = itself ? dir : sim_dir_find(dir, last);
    return *out != NULL ? ERR_NONE : sim_disk_error(ERR_NOT_FOUND);
}

static enum err find_dir(struct sim_disk *disk, const char *path, struct sim_inode **out)
{
    TRY(find(disk, path, out));
    if (!(*out)->is_dir) {
        errno = ENOTDIR;
        return ERR_IO;
    }
    return ERR_NONE;
}

/* ---- descriptors ---- */

/* A number comes back as late as can be, so that a use after close is seen. */
static int fd_new(struct sim_disk *disk, struct sim_inode *inode, const char *path)
{
    struct sim_fs *fs = disk->fs;
    if (fs->fd_used * 2 >= fs->fd_count) {
        uint32_t count = fs->fd_count == 0 ? 64 : fs->fd_count * 2;
        fs->fds = mem_realloc(fs->fds, count * sizeof *fs->fds);
        memset(fs->fds + fs->fd_count, 0, (count - fs->fd_count) * sizeof *fs->fds);
        fs->fd_count = count;
    }
    while (fs->fds[fs->fd_next % fs->fd_count].disk != NULL) {
        fs->fd_next++;
    }
    uint32_t i = fs->fd_next++ % fs->fd_count;
    fs->fds[i] = (struct sim_fd){.inode = sim_inode_ref(inode),
                                 .disk = disk,
                                 .path = mem_strdup(path),
                                 .disk_errors_seen = disk->errors,
                                 .errors_seen = inode->error_unseen ? 0 : inode->errors};
    inode->opens++;
    fs->fd_used++;
    disk->open_count++;
    return FD_FIRST + (int)i;
}

/* A descriptor of a process that crashed has no inode. A number that was never given is a bug of
 * who uses it. */
static struct sim_fd *fd_find(struct sim_fs *fs, int fd)
{
    uint32_t i = (uint32_t)(fd - FD_FIRST);
    ASSERT(fd >= FD_FIRST && i < fs->fd_count);
    ASSERT(fs->fds[i].disk != NULL);
    return &fs->fds[i];
}

bool sim_fs_is_open(const struct sim_fs *fs, int fd)
{
    ASSERT(fd >= FD_FIRST && (uint32_t)(fd - FD_FIRST) < fs->fd_count);
    return fs->fds[fd - FD_FIRST].disk != NULL;
}

static enum err call_open(void *state, const char *path, uint32_t flags, int *fd)
{
    SIM_DISK_LOCK(state);
    struct sim_disk *disk = state;
    struct slice last;
    TRY(sim_disk_pass(disk, SIM_OP_OPEN, path));
    struct sim_inode *dir = walk(disk, path, &last);
    if (dir == NULL) {
        return no_dir();
    }
    struct sim_inode *inode = sim_dir_find(dir, last);
    if (inode == NULL) {
        if ((flags & STORE_OPEN_CREATE) == 0) {
            return sim_disk_error(ERR_NOT_FOUND);
        }
        announce(disk, (struct sim_change){.op = SIM_OP_OPEN, .path = path});
        inode = sim_inode_new(disk, false);
        inode->modified_ms = now_ms(disk);
        sim_dir_change(dir, SLICE_NULL, last, inode);
        sim_inode_unref(inode);
    } else if ((flags & STORE_OPEN_EXCLUSIVE) != 0) {
        return sim_disk_error(ERR_EXISTS);
    }
    if ((flags & STORE_OPEN_TRUNCATE) != 0) {
        sim_file_truncate(inode, 0);
    }
    inode->error_unseen &= (flags & STORE_OPEN_FORGET_ERRORS) == 0;
    *fd = fd_new(disk, inode, path);
    return ERR_NONE;
}

static void call_close(void *state, int fd)
{
    SIM_DISK_LOCK(state);
    struct sim_disk *disk = state;
    struct sim_fd *slot = fd_find(disk->fs, fd);
    struct sim_inode *inode = slot->inode;
    if (inode != NULL) {
        inode->locked = inode->locked && !slot->holds_lock;
        inode->opens--;
        sim_inode_unref(inode);
        disk->open_count -= slot->is_watch ? 0 : 1;
    }
    mem_free(slot->path);
    *slot = (struct sim_fd){0};
    disk->fs->fd_used--;
}

enum err sim_fs_read(struct sim_fs *fs, int fd, struct store_room into, uint64_t offset,
                     size_t *got)
{
    struct sim_fd *slot = fd_find(fs, fd);
    struct sim_disk *disk = slot->disk;
    *got = 0;
    TRY(sim_disk_pass(disk, SIM_OP_READ, slot->path));
    if (slot->inode == NULL) {
        return sim_disk_error(ERR_IO);
    }
    enum err e = sim_file_read(slot->inode, offset, into, got);
    if (e != ERR_NONE && !disk->observed) {
        sim_fault(disk, SIM_FAULT_BAD_SECTOR);
        sim_disk_report(disk, SIM_OP_READ, slot->path, e);
    }
    if (e != ERR_NONE) {
        return sim_disk_error(e);
    }
    if (fs->options.read_rot != NULL && !disk->observed &&
        sim_file_has_rot(slot->inode, offset, *got)) {
        fs->options.read_rot(fs->options.arg, disk, slot->path);
    }
    return ERR_NONE;
}

static enum err call_pread(void *state, int fd, struct store_room into, uint64_t offset,
                           size_t *got)
{
    SIM_DISK_LOCK(state);
    struct sim_disk *disk = state;
    return sim_fs_read(disk->fs, fd, into, offset, got);
}

/* Nothing is cached of a slow disk, and of a fast one now and then something is missing. */
static enum err call_pread_nowait(void *state, int fd, struct store_room into, uint64_t offset)
{
    SIM_DISK_LOCK(state);
    enum { COLD_ONE_IN = 8 };
    struct sim_disk *disk = state;
    size_t got = 0;
    if (disk->us_max > 0 || (!disk->fs->standalone && prng_chance(&disk->prng, 1, COLD_ONE_IN))) {
        return ERR_WOULD_BLOCK;
    }
    TRY(sim_fs_read(disk->fs, fd, into, offset, &got));
    return got == into.len ? ERR_NONE : ERR_WOULD_BLOCK;
}

/* Some first bytes of all parts. */
static void write_some(struct sim_disk *disk, struct sim_inode *file, const struct slice *parts,
                       size_t count, uint64_t offset)
{
    size_t total = 0;
    for (size_t i = 0; i < count; i++) {
        total += parts[i].len;
    }
    size_t left = (size_t)prng_below(&disk->prng, total + 1);
    for (size_t i = 0; i < count && left > 0; i++) {
        size_t some = min_size(left, parts[i].len);
        (void)sim_file_write(file, offset, slice_of(parts[i].data, some));
        offset += some;
        left -= some;
    }
}

static void throttle(struct sim_disk *disk, size_t bytes)
{
    const struct sim_fs_options *o = &disk->fs->options;
    if (disk->write_bytes_per_s > 0 && !disk->observed && o->spend != NULL) {
        o->spend(o->arg, (int64_t)bytes * 1000000 / disk->write_bytes_per_s, false);
        sim_fault(disk, SIM_FAULT_SLOW);
    }
}

static enum err call_pwritev(void *state, int fd, const struct slice *parts, size_t count,
                             uint64_t offset)
{
    SIM_DISK_LOCK(state);
    struct sim_disk *disk = state;
    struct sim_fd *slot = fd_find(disk->fs, fd);
    bool was_halted = disk->halted;
    enum err e = sim_disk_pass(disk, SIM_OP_WRITE, slot->path);
    if (slot->inode == NULL) {
        return sim_disk_error(ERR_IO);
    }
    slot->inode->modified_ms = disk->observed ? slot->inode->modified_ms : now_ms(disk);
    if (e != ERR_NONE) {
        if (!was_halted) {
            write_some(disk, slot->inode, parts, count, offset);
        }
        return sim_disk_error(e);
    }
    announce(disk, (struct sim_change){.op = SIM_OP_WRITE, .path = slot->path});
    for (size_t i = 0; i < count; i++) {
        throttle(disk, parts[i].len);
        if (sim_file_write(slot->inode, offset, parts[i]) < parts[i].len) {
            sim_fault(disk, SIM_FAULT_NO_SPACE);
            return sim_disk_error(ERR_NO_SPACE);
        }
        offset += parts[i].len;
    }
    return ERR_NONE;
}

/* Reports a writeback error that the descriptor has not seen. */
static enum err collect_error(struct sim_fd *slot)
{
    if (slot->errors_seen == slot->inode->errors) {
        return ERR_NONE;
    }
    slot->errors_seen = slot->inode->errors;
    slot->inode->error_unseen = false;
    slot->disk->struck++;
    sim_disk_report(slot->disk, SIM_OP_SYNC, slot->path, ERR_IO);
    return sim_disk_error(ERR_IO);
}

static enum err call_sync(void *state, int fd)
{
    SIM_DISK_LOCK(state);
    struct sim_disk *disk = state;
    struct sim_fd *slot = fd_find(disk->fs, fd);
    bool was_halted = disk->halted;
    enum err e = sim_disk_pass(disk, SIM_OP_SYNC, slot->path);
    if (slot->inode == NULL) {
        return sim_disk_error(ERR_IO);
    }
    if (e == ERR_NONE) {
        announce(disk, (struct sim_change){.op = SIM_OP_SYNC, .path = slot->path});
        sim_file_sync(slot->inode);
        e = collect_error(slot);
    } else if (!was_halted && !disk->halted) {
        sim_file_drop(slot->inode, &disk->prng);
        disk->errors++;
        slot->errors_seen = ++slot->inode->errors;
        slot->inode->error_unseen = false;
    }
    return e == ERR_NONE ? ERR_NONE : sim_disk_error(e);
}

/* For rules and halts it is a sync of its descriptor. */
static enum err call_sync_all(void *state, int fd, uint64_t bytes_max)
{
    SIM_DISK_LOCK(state);
    struct sim_disk *disk = state;
    if (sim_disk_dirty_bytes(disk) > bytes_max) {
        return ERR_WOULD_BLOCK;
    }
    enum err e = sim_disk_pass(disk, SIM_OP_SYNC, fd_find(disk->fs, fd)->path);
    if (fd_find(disk->fs, fd)->inode == NULL) {
        return sim_disk_error(ERR_IO);
    }
    if (e == ERR_NONE) {
        sim_disk_sync_all(disk);
    } else if (!disk->halted) {
        sim_disk_fail_write_back(disk, NULL, false);
    }
    struct sim_fd *slot = fd_find(disk->fs, fd);
    bool has_failed = e != ERR_NONE || slot->disk_errors_seen != disk->errors;
    slot->disk_errors_seen = disk->errors;
    return has_failed ? sim_disk_error(ERR_IO) : ERR_NONE;
}

static void *call_watch(void *state, int fd)
{
    SIM_DISK_LOCK(state);
    struct sim_disk *disk = state;
    struct sim_fd of = *fd_find(disk->fs, fd);
    if (of.inode == NULL) {
        return NULL;
    }
    int watch = fd_new(disk, of.inode, of.path);
    fd_find(disk->fs, watch)->is_watch = true;
    fd_find(disk->fs, watch)->errors_seen = of.errors_seen;
    disk->open_count--;
    return (void *)(intptr_t)watch;
}

static enum err call_watch_check(void *state, void *watch)
{
    SIM_DISK_LOCK(state);
    struct sim_disk *disk = state;
    struct sim_fd *slot = fd_find(disk->fs, (int)(intptr_t)watch);
    return slot->inode == NULL ? sim_disk_error(ERR_IO) : collect_error(slot);
}

static void call_unwatch(void *state, void *watch)
{
    SIM_DISK_LOCK(state);
    call_close(state, (int)(intptr_t)watch);
}

static enum err call_truncate(void *state, int fd, uint64_t size)
{
    SIM_DISK_LOCK(state);
    struct sim_disk *disk = state;
    struct sim_fd *slot = fd_find(disk->fs, fd);
    TRY(sim_disk_pass(disk, SIM_OP_TRUNCATE, slot->path));
    if (slot->inode == NULL) {
        return sim_disk_error(ERR_IO);
    }
    announce(disk, (struct sim_change){
                       .op = SIM_OP_TRUNCATE, .path = slot->path, .fd = fd, .size = size});
    sim_file_truncate(slot->inode, size);
    return ERR_NONE;
}

static bool is_below(const struct sim_inode *dir, const struct sim_inode *file)
{
    size_t at = 0;
    for (const struct sim_entry *e; dir->is_dir && (e = map_next(&dir->names, &at)) != NULL;) {
        if (e->inode == file || is_below(e->inode, file)) {
            return true;
        }
    }
    return false;
}

bool sim_disk_make_orphan(struct sim_disk *disk, int fd)
{
    struct sim_inode *file = fd_find(disk->fs, fd)->inode;
    if (file == NULL || file->opens > 1 || is_below(disk->root, file)) {
        return false;
    }
    file->is_orphan = true;
    return true;
}

static enum err call_size(void *state, int fd, uint64_t *size)
{
    SIM_DISK_LOCK(state);
    struct sim_disk *disk = state;
    struct sim_fd *slot = fd_find(disk->fs, fd);
    if (slot->inode == NULL) {
        return sim_disk_error(ERR_IO);
    }
    *size = slot->inode->size;
    return ERR_NONE;
}

static enum err call_set_modified(void *state, int fd, int64_t modified_ms)
{
    SIM_DISK_LOCK(state);
    struct sim_disk *disk = state;
    struct sim_fd *slot = fd_find(disk->fs, fd);
    if (slot->inode == NULL) {
        return sim_disk_error(ERR_IO);
    }
    slot->inode->modified_ms = modified_ms;
    return ERR_NONE;
}

static enum err call_stat(void *state, const char *path, struct store_stat *out)
{
    SIM_DISK_LOCK(state);
    struct sim_inode *inode = NULL;
    TRY(find(state, path, &inode));
    *out = (struct store_stat){
        .size = inode->size, .modified_ms = inode->modified_ms, .is_dir = inode->is_dir};
    return ERR_NONE;
}

static enum err call_rename(void *state, const char *from, const char *to)
{
    SIM_DISK_LOCK(state);
    struct sim_disk *disk = state;
    struct slice old_name;
    struct slice new_name;
    TRY(sim_disk_pass(disk, SIM_OP_RENAME, to));
    struct sim_inode *old_dir = walk(disk, from, &old_name);
    if (old_dir == NULL) {
        return no_dir();
    }
    struct sim_inode *new_dir = walk(disk, to, &new_name);
    if (new_dir == NULL) {
        return no_dir();
    }
    struct sim_inode *inode = sim_dir_find(old_dir, old_name);
    struct sim_inode *there = sim_dir_find(new_dir, new_name);
    if (inode == NULL) {
        return sim_disk_error(ERR_NOT_FOUND);
    }
    if (there == inode) {
        return ERR_NONE;
    }
    if (there != NULL && there->is_dir != inode->is_dir) {
        return sim_disk_error(ERR_IO);
    }
    if (there != NULL && there->names.count > 0) {
        return sim_disk_error(ERR_EXISTS);
    }
    announce(disk, (struct sim_change){.op = SIM_OP_RENAME, .path = to, .from = from});
    if (old_dir == new_dir) {
        sim_dir_change(old_dir, old_name, new_name, inode);
    } else {
        sim_dir_change(new_dir, SLICE_NULL, new_name, inode);
        sim_dir_change(old_dir, old_name, SLICE_NULL, NULL);
    }
    return ERR_NONE;
}

/* Fails like a rename. */
static enum err call_link(void *state, const char *from, const char *to)
{
    SIM_DISK_LOCK(state);
    struct slice old_name;
    struct slice new_name;
    TRY(sim_disk_pass(state, SIM_OP_RENAME, to));
    struct sim_inode *old_dir = walk(state, from, &old_name);
    struct sim_inode *new_dir = walk(state, to, &new_name);
    if (old_dir == NULL || new_dir == NULL) {
        return no_dir();
    }
    struct sim_inode *inode = sim_dir_find(old_dir, old_name);
    if (inode == NULL || sim_dir_find(new_dir, new_name) != NULL) {
        return sim_disk_error(inode == NULL ? ERR_NOT_FOUND : ERR_EXISTS);
    }
    announce(state, (struct sim_change){.op = SIM_OP_OPEN, .path = to});
    sim_dir_change(new_dir, SLICE_NULL, new_name, inode);
    return ERR_NONE;
}

static enum err remove_inode(struct sim_disk *disk, const char *path, bool is_dir)
{
    struct slice last;
    TRY(sim_disk_pass(disk, SIM_OP_UNLINK, path));
    struct sim_inode *dir = walk(disk, path, &last);
    if (dir == NULL) {
        return no_dir();
    }
    struct sim_inode *inode = sim_dir_find(dir, last);
    if (inode == NULL) {
        return sim_disk_error(ERR_NOT_FOUND);
    }
    if (inode->is_dir != is_dir || inode->names.count > 0) {
        return sim_disk_error(is_dir && inode->names.count > 0 ? ERR_EXISTS : ERR_IO);
    }
    announce(disk, (struct sim_change){.op = SIM_OP_UNLINK, .path = path});
    sim_dir_change(dir, last, SLICE_NULL, NULL);
    return ERR_NONE;
}

static enum err call_unlink(void *state, const char *path)
{
    SIM_DISK_LOCK(state);
    return remove_inode(state, path, false);
}

static enum err call_rmdir(void *state, const char *path)
{
    SIM_DISK_LOCK(state);
    return remove_inode(state, path, true);
}

static enum err call_mkdir(void *state, const char *path)
{
    SIM_DISK_LOCK(state);
    struct sim_disk *disk = state;
    struct slice last;
    TRY(sim_disk_pass(disk, SIM_OP_MKDIR, path));
    struct sim_inode *dir = walk(disk, path, &last);
    if (dir == NULL) {
        return no_dir();
    }
    if (last.len == 0 || sim_dir_find(dir, last) != NULL) {
        return sim_disk_error(ERR_EXISTS);
    }
    struct sim_inode *made = sim_inode_new(disk, true);
    sim_dir_change(dir, SLICE_NULL, last, made);
    sim_inode_unref(made);
    return ERR_NONE;
}

/* In no order, as promised: it begins anywhere. */
static enum err call_list(void *state, const char *path, store_list_fn *each, void *arg)
{
    SIM_DISK_LOCK(state);
    struct sim_disk *disk = state;
    TRY(sim_disk_pass(disk, SIM_OP_LIST, path));
    struct sim_inode *dir = NULL;
    TRY(find_dir(disk, path, &dir));
    size_t count = dir->names.count;
    const char **names = mem_zalloc(max_size(count, 1), sizeof *names);
    size_t n = 0;
    size_t at = 0;
    for (struct sim_entry *e = map_next(&dir->names, &at); e != NULL;
         e = map_next(&dir->names, &at)) {
        size_t place = disk->observed ? n : (size_t)prng_below(&disk->prng, n + 1);
        names[n++] = names[place];
        names[place] = e->name;
    }
    for (size_t i = 0; i < n; i++) {
        each(arg, names[i]);
    }
    mem_free(names);
    return ERR_NONE;
}

static enum err call_sync_dir(void *state, const char *path)
{
    SIM_DISK_LOCK(state);
    struct sim_disk *disk = state;
    TRY(sim_disk_pass(disk, SIM_OP_SYNC_DIR, path));
    struct sim_inode *dir = NULL;
    TRY(find_dir(disk, path, &dir));
    sim_dir_sync(dir);
    return ERR_NONE;
}

static enum err call_lock(void *state, const char *path, int *fd)
{
    SIM_DISK_LOCK(state);
    struct sim_disk *disk = state;
    TRY(call_open(state, path, STORE_OPEN_WRITE | STORE_OPEN_CREATE, fd));
    struct sim_fd *slot = fd_find(disk->fs, *fd);
    if (slot->inode->locked) {
        call_close(state, *fd);
        *fd = -1;
        return sim_disk_error(ERR_LOCKED);
    }
    slot->inode->locked = true;
    slot->holds_lock = true;
    return ERR_NONE;
}

static enum err call_space(void *state, const char *path, struct store_space *out)
{
    SIM_DISK_LOCK(state);
    enum { DISK_PAGES = 1 << 28 }; /* 1 TiB where no end was set */
    struct sim_disk *disk = state;
    struct sim_inode *at = NULL;
    TRY(find(disk, path, &at));
    uint64_t total = disk->pages_max < DISK_PAGES ? disk->pages_max : DISK_PAGES;
    uint64_t used = disk->used_pages < total ? disk->used_pages : total;
    *out = (struct store_space){total * SIM_PAGE, (total - used) * SIM_PAGE};
    return ERR_NONE;
}

static enum err call_reserve(void *state, int fd, uint64_t from, uint64_t bytes)
{
    SIM_DISK_LOCK(state);
    struct sim_disk *disk = state;
    struct sim_inode *file = fd_find(disk->fs, fd)->inode;
    if (file == NULL || disk->halted) {
        return sim_disk_error(ERR_IO);
    }
    return sim_file_reserve(file, from, from + bytes) ? ERR_NONE : sim_disk_error(ERR_NO_SPACE);
}

static enum err call_allocate(void *state, int fd, uint64_t from, uint64_t to)
{
    SIM_DISK_LOCK(state);
    static const uint8_t zeroes[SIM_PAGE];
    struct sim_disk *disk = state;
    struct sim_inode *file = fd_find(disk->fs, fd)->inode;
    if (file == NULL || disk->halted) {
        return sim_disk_error(ERR_IO);
    }
    for (uint64_t at = from; at < to; at += SIM_PAGE) {
        size_t some = min_size(SIM_PAGE, to - at);
        if (sim_file_write(file, at, slice_of(zeroes, some)) < some) {
            sim_fault(disk, SIM_FAULT_NO_SPACE);
            return sim_disk_error(ERR_NO_SPACE);
        }
    }
    sim_file_sync(file); /* blocks are not lost as unwritten pages are */
    return ERR_NONE;
}

static uint64_t call_unwritten(void *state, int fd, uint64_t from, uint64_t to)
{
    SIM_DISK_LOCK(state);
    const struct sim_inode *file = fd_find(((struct sim_disk *)state)->fs, fd)->inode;
    return file == NULL ? to : sim_file_find_unwritten(file, from, to);
}

static void call_evict(void *state, int fd, uint64_t from, uint64_t bytes)
{
    SIM_DISK_LOCK(state);
    struct sim_disk *disk = state;
    struct sim_inode *file = fd_find(disk->fs, fd)->inode;
    if (file != NULL && !disk->halted && !disk->keeps_pages) {
        (void)sim_file_evict(file, from, from + bytes);
    }
}

const struct store_fs_ops sim_disk_ops = {
    .open = call_open,
    .close = call_close,
    .pread = call_pread,
    .pread_nowait = call_pread_nowait,
    .pwritev = call_pwritev,
    .sync = call_sync,
    .truncate = call_truncate,
    .size = call_size,
    .set_modified = call_set_modified,
    .stat = call_stat,
    .rename = call_rename,
    .link = call_link,
    .unlink = call_unlink,
    .mkdir = call_mkdir,
    .rmdir = call_rmdir,
    .list = call_list,
    .sync_dir = call_sync_dir,
    .lock = call_lock,
    .space = call_space,
    .reserve = call_reserve,
    .allocate = call_allocate,
    .watch = call_watch,
    .watch_check = call_watch_check,
    .unwatch = call_unwatch,
    .sync_all = call_sync_all,
    .unwritten = call_unwritten,
    .evict = call_evict,
};

void sim_disk_set_shrink_step(struct sim_disk *disk, uint64_t (*shrink_step)(void *disk, int fd))
{
    disk->ops.shrink_step = shrink_step;
}
