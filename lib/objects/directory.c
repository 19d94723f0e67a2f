/* See directory.h. */
#include "objects/directory.h"

#include <errno.h>
#include <inttypes.h>

#include "base/mem.h"
#include "base/system.h"
#include "net/net.h"
#include "store/store.h"

#define TEMPORARY_DIR ".tmp"

enum {
    THREADS = 4, /* of each lane */
    /* A temporary file that has not been written for so long was left by a crash. Removing one
     * that is in use only makes that put start again. */
    TEMPORARY_AGE_MS = 3600 * 1000,
    /* A delete removes directories that it has emptied, also one that a put has just created. */
    RENAME_TRIES = 8,
};

struct directory {
    struct store_fs fs;
    const char *root;
    struct arena arena;
    struct net_work_queue *queues[OBJECTS_LANES];
    int64_t next_cleanup_ms;
};

/* One attempt, on a thread. */
struct job {
    const struct directory *dir;
    const struct store_fs *fs;
    struct objects_attempt *attempt;
    const struct objects_request *request;
    struct objects_outcome *outcome;
    struct arena arena;
    bool cleans_up;
    atomic_bool is_cancelled;
};

static char *path_of(struct job *job, const char *key)
{
    return arena_printf(&job->arena, "%s/%s", job->dir->root, key);
}

/* Right after a call of store/fs/fs.h has failed with `e`. */
static enum err fail(struct job *job, enum err e, const char *verb, const char *path)
{
    bool is_refused = errno == EACCES || errno == EPERM || errno == EROFS;
    struct store_error why;
    (void)store_fail_errno(&why, e, verb, path);
    objects_fail(job->outcome, e == ERR_IO && is_refused ? ERR_CONFIG : ERR_IO, "%s", why.text);
    return e;
}

/* Shortens the path to its directory. False: it is the root. */
static bool go_up(const struct job *job, char *path)
{
    char *slash = strrchr(path + strlen(job->dir->root), '/');
    if (slash != NULL) {
        *slash = '\0';
    }
    return slash != NULL;
}

/* ---- put ---- */

static void remove_old_temporaries(struct job *job)
{
    const char *dir = path_of(job, TEMPORARY_DIR);
    struct store_names names;
    if (store_fs_names(job->fs, dir, &names) != ERR_NONE) {
        return;
    }
    for (size_t i = 0; i < names.count; i++) {
        const char *path = arena_printf(&job->arena, "%s/%s", dir, names.at[i]);
        struct store_stat info;
        if (store_fs_stat(job->fs, path, &info) == ERR_NONE &&
            info.modified_ms < net_wall_ms(job->attempt->loop) - TEMPORARY_AGE_MS) {
            (void)!store_fs_unlink(job->fs, path);
        }
    }
    store_names_fini(&names);
}

/* Creates the directories between the root and `path`. */
static enum err create_parents(struct job *job, char *path)
{
    for (char *slash = strchr(path + strlen(job->dir->root) + 1, '/'); slash != NULL;
         slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        enum err e = store_fs_mkdir(job->fs, path);
        *slash = '/';
        if (e != ERR_NONE && e != ERR_EXISTS) {
            return e;
        }
    }
    return ERR_NONE;
}

static enum err write_temporary(struct job *job, char *path)
{
    int fd = -1;
    enum err e = create_parents(job, path);
    if (e == ERR_NONE) {
        e = store_fs_open(job->fs, path,
                          STORE_OPEN_WRITE | STORE_OPEN_CREATE | STORE_OPEN_EXCLUSIVE, &fd);
    }
    if (e != ERR_NONE) {
        return fail(job, e, "create", path);
    }
    e = store_fs_pwrite(job->fs, fd, job->request->body, 0);
    if (e == ERR_NONE) {
        job->attempt->has_moved = true;
        e = store_fs_sync(job->fs, fd);
    }
    if (e != ERR_NONE) {
        (void)fail(job, e, "write", path);
    }
    store_fs_close(job->fs, fd);
    return e;
}

static enum err publish(struct job *job, const char *temporary)
{
    char *path = path_of(job, job->request->key);
    enum err e = store_fs_rename(job->fs, temporary, path);
    for (int i = 0; i < RENAME_TRIES && e == ERR_NOT_FOUND; i++) {
        e = create_parents(job, path);
        e = e == ERR_NONE ? store_fs_rename(job->fs, temporary, path) : e;
    }
    if (e != ERR_NONE) {
        return fail(job, e, "create", path);
    }
    /* All of them: another process may have created one, and not synced it yet. */
    while (e == ERR_NONE && go_up(job, path)) {
        e = store_fs_sync_dir(job->fs, path);
    }
    return e == ERR_NONE ? e : fail(job, e, "sync", path);
}

static void put(struct job *job)
{
    if (job->cleans_up) {
        remove_old_temporaries(job);
    }
    uint64_t name = 0;
    system_random(&name, sizeof name);
    char *temporary = path_of(job, arena_printf(&job->arena, TEMPORARY_DIR "/%016" PRIx64, name));
    if (write_temporary(job, temporary) != ERR_NONE || job->is_cancelled ||
        publish(job, temporary) != ERR_NONE) {
        (void)!store_fs_unlink(job->fs, temporary);
    }
}

/* ---- get ---- */

static enum err read_range(struct job *job, int fd)
{
    struct objects_range range = job->request->range;
    struct buf *body = &job->outcome->body;
    if (range.length == 0) {
        TRY(store_fs_size(job->fs, fd, &range.length));
    }
    if (range.length > OBJECTS_BODY_MAX) {
        objects_fail(job->outcome, ERR_CORRUPT, "%s is larger than 1 GiB", job->request->key);
        return ERR_NONE;
    }
    struct store_room into = store_room(buf_room(body, range.length), range.length);
    return store_fs_pread(job->fs, fd, into, range.position, &body->len);
}

static void get(struct job *job)
{
    const char *path = path_of(job, job->request->key);
    int fd = -1;
    enum err e = store_fs_open(job->fs, path, STORE_OPEN_READ, &fd);
    if (e == ERR_NOT_FOUND) {
        objects_fail(job->outcome, e, "%s does not exist", path);
        return;
    }
    if (e != ERR_NONE) {
        (void)fail(job, e, "open", path);
        return;
    }
    e = read_range(job, fd);
    if (e != ERR_NONE) {
        (void)fail(job, e, "read", path);
    }
    store_fs_close(job->fs, fd);
}

/* ---- list ---- */

/* Lists the files below `prefix` in the order of their names, part by part. */
struct walk {
    const char *prefix;
    const char *after; /* NULL, or the last key of the page before, without `prefix` */
    bool shallow;
    bool *found; /* not NULL: it only tells whether there is a file */
};

static bool walk(struct job *job, struct walk at);

/* False ends the walk. */
static bool add(struct job *job, const char *key, uint64_t size)
{
    struct objects_outcome *outcome = job->outcome;
    if (!objects_add_entry(outcome, slice_str(key), size)) {
        outcome->next_page = outcome->entries[outcome->count - 1].key;
    }
    return outcome->next_page == NULL;
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the directories, which PATH_MAX bounds. */
static bool visit(struct job *job, struct walk at, const char *name)
{
    const char *key = arena_printf(&job->arena, "%s%s", at.prefix, name);
    const char *path = path_of(job, key);
    struct store_stat info;
    enum err e = store_fs_stat(job->fs, path, &info);
    if (e != ERR_NONE) {
        return e == ERR_NOT_FOUND || fail(job, e, "read", path) == ERR_NONE;
    }
    if (!info.is_dir && at.found != NULL) {
        *at.found = true;
        return false;
    }
    if (!info.is_dir) {
        return add(job, key, info.size);
    }
    at.prefix = arena_printf(&job->arena, "%s/", key);
    if (!at.shallow) {
        return walk(job, at);
    }
    bool found = false;
    (void)walk(job, (struct walk){.prefix = at.prefix, .found = &found});
    return job->outcome->error == ERR_NONE && (!found || add(job, at.prefix, 0));
}

/* NOLINTNEXTLINE(misc-no-recursion): see visit(). */
static bool walk(struct job *job, struct walk at)
{
    char *path = path_of(job, at.prefix);
    path[strlen(path) - 1] = '\0';
    struct store_names names;
    enum err e = store_fs_names(job->fs, path, &names);
    if (e != ERR_NONE) {
        return e == ERR_NOT_FOUND || fail(job, e, "list", path) == ERR_NONE;
    }
    const char *after = at.after == NULL ? "" : at.after;
    struct slice last = slice_of(after, strcspn(after, "/"));
    const char *rest = after + last.len + (after[last.len] == '/');
    bool goes_on = true;
    for (size_t i = 0; i < names.count && goes_on; i++) {
        const char *name = names.at[i];
        int order = slice_cmp(slice_str(name), last);
        /* The root may be that of a file system. */
        bool is_hidden = at.prefix[0] == '\0' &&
                         (strcmp(name, TEMPORARY_DIR) == 0 || strcmp(name, "lost+found") == 0);
        if (!is_hidden && (order > 0 || (order == 0 && *rest != '\0'))) {
            at.after = order == 0 ? rest : NULL;
            goes_on = visit(job, at, name);
        }
    }
    store_names_fini(&names);
    return goes_on;
}

static void list(struct job *job)
{
    const struct objects_request *request = job->request;
    size_t skip = request->page == NULL ? 0 : strnlen(request->page, strlen(request->key));
    (void)walk(job, (struct walk){.prefix = request->key,
                                  .after = request->page == NULL ? NULL : request->page + skip,
                                  .shallow = request->shallow});
}

/* ---- delete ---- */

static bool share_directory(const char *a, const char *b)
{
    size_t len = (size_t)(strrchr(a, '/') - a) + 1;
    return strncmp(a, b, len) == 0 && strchr(b + len, '/') == NULL;
}

/* Removes the empty directories above `path`, and makes that and the deletions durable. */
static enum err prune(struct job *job, char *path)
{
    enum err e = ERR_NOT_FOUND;
    while (e == ERR_NOT_FOUND && go_up(job, path)) {
        if (strcmp(path, job->dir->root) == 0 || store_fs_rmdir(job->fs, path) != ERR_NONE) {
            e = store_fs_sync_dir(job->fs, path);
        }
    }
    return e == ERR_NONE ? e : fail(job, e, "sync", path);
}

static void delete_keys(struct job *job)
{
    const struct objects_request *request = job->request;
    for (size_t i = 0; i < request->count; i++) {
        char *path = path_of(job, request->keys[i]);
        enum err e = store_fs_unlink(job->fs, path);
        if (e != ERR_NONE && e != ERR_NOT_FOUND) {
            (void)fail(job, e, "delete", path);
            return;
        }
        job->attempt->has_moved = true;
        bool is_last =
            i + 1 == request->count || !share_directory(path, path_of(job, request->keys[i + 1]));
        if (is_last && prune(job, path) != ERR_NONE) {
            return;
        }
    }
}

/* ---- the backend ---- */

static void work(void *arg)
{
    static void (*const verbs[])(struct job *) = {[OBJECTS_PUT] = put,
                                                  [OBJECTS_GET] = get,
                                                  [OBJECTS_LIST] = list,
                                                  [OBJECTS_DELETE] = delete_keys};
    struct job *job = arg;
    if (job->is_cancelled) {
        return;
    }
    errno = 0;
    verbs[job->request->verb](job);
    /* Afterwards, so that a missing key or a short listing was not due to a missing root. */
    struct store_stat info;
    enum err e = store_fs_stat(job->fs, job->dir->root, &info);
    if (e == ERR_NOT_FOUND || (e == ERR_NONE && !info.is_dir)) {
        objects_fail(job->outcome, ERR_CONFIG,
                     "there is no directory %s (craft.remote.directory); create it, or mount its "
                     "file system",
                     job->dir->root);
    } else if (e != ERR_NONE) {
        (void)fail(job, e, "read", job->dir->root);
    }
}

static void work_done(void *arg)
{
    struct job *job = arg;
    struct objects_attempt *attempt = job->attempt;
    arena_fini(&job->arena);
    mem_free(job);
    objects_attempt_done(attempt);
}

static void start(void *state, struct objects_attempt *attempt)
{
    struct directory *dir = state;
    struct job *job = MEM_NEW(struct job);
    job->dir = dir;
    job->fs = &dir->fs;
    job->attempt = attempt;
    job->request = &attempt->request;
    job->outcome = &attempt->outcome;
    if (attempt->request.verb == OBJECTS_PUT && net_now_ms(attempt->loop) >= dir->next_cleanup_ms) {
        dir->next_cleanup_ms = net_now_ms(attempt->loop) + TEMPORARY_AGE_MS;
        job->cleans_up = true;
    }
    attempt->backend_data = job;
    net_work_on(dir->queues[attempt->request.lane], work, work_done, job);
}

static bool cancel(void *state, struct objects_attempt *attempt)
{
    (void)state;
    struct job *job = attempt->backend_data;
    job->is_cancelled = true;
    return false;
}

static void close_directory(void *state)
{
    struct directory *dir = state;
    for (int i = 0; i < OBJECTS_LANES; i++) {
        net_work_queue_free(dir->queues[i]);
    }
    arena_fini(&dir->arena);
    mem_free(dir);
}

struct objects_backend objects_directory_new(const struct objects_options *options,
                                             const char *root, const char *prefix)
{
    struct directory *dir = MEM_NEW(struct directory);
    dir->fs = *options->fs;
    dir->fs.reserve_dirs = NULL; /* objects must not use up the reserve of a log directory */
    struct slice path = slice_str(root);
    while (path.len > 1 && root[path.len - 1] == '/') {
        path.len--;
    }
    dir->root = arena_str(&dir->arena, path);
    for (int i = 0; i < OBJECTS_LANES; i++) {
        dir->queues[i] = net_work_queue_new(options->loop, "objects", THREADS);
    }
    return (struct objects_backend){.state = dir,
                                    .name = arena_printf(&dir->arena, "%s/%s", dir->root, prefix),
                                    .start = start,
                                    .cancel = cancel,
                                    .close = close_directory};
}
