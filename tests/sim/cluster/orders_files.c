/* Orders by which an operator changes the files of a stopped broker; see orders.h. All changes are
 * durable at once. */
#include <fnmatch.h>
#include <stdlib.h>

#include "base/grow.h"
#include "store/dir/meta.h"
#include "tests/sim/cluster/check/check.h"
#include "tests/sim/cluster/orders.h"

enum { ARG_MACHINE = 1, ARG_WHAT, ARG_VALUE, ARG_MORE };
enum { FILE_BYTES_MAX = 64 << 20, OLDEST_SEGMENTS = 2 };

struct file {
    const char *path;
    const char *name; /* the path below its log directory */
    struct store_stat stat;
    struct slice content; /* only in an image */
};

/* The content of all log directories, sorted, with each directory before its files. */
struct sim_image {
    struct file *at;
    int count;
};

struct act {
    struct sim_machine *m;
    const struct store_fs *fs;
    struct arena *arena;
    const char *value;
    const char *more;
    struct sim_image files; /* before the act */
    int changes;
};

static enum err list_dir(struct act *a, const char *dir)
{
    struct store_names names;
    enum err e = store_fs_names(a->fs, *dir == '\0' ? "/" : dir, &names);
    for (size_t i = 0; e == ERR_NONE && i < names.count; i++) {
        struct file f = {.path = arena_printf(a->arena, "%s/%s", dir, names.at[i])};
        e = store_fs_stat(a->fs, f.path, &f.stat);
        if (*dir != '\0') {
            f.name = strchr(f.path + 1, '/') + 1;
            a->files.at = GROW(a->arena, a->files.at, a->files.count);
            a->files.at[a->files.count++] = f;
        }
        if (e == ERR_NONE && f.stat.is_dir) {
            e = list_dir(a, f.path);
        }
    }
    store_names_fini(&names);
    return e;
}

static bool matches(const struct file *f, const char *pattern)
{
    return fnmatch(pattern, f->name, FNM_PATHNAME | FNM_PERIOD) == 0;
}

static enum err sync_name(struct act *a, const char *path)
{
    a->changes++;
    return store_fs_sync_dir(
        a->fs, arena_printf(a->arena, "%.*s", (int)(strrchr(path, '/') - path), path));
}

/* ---- removal ---- */

static enum err remove_matching(struct act *a, const char *pattern, const char *spared)
{
    for (int i = 0; i < a->files.count; i++) {
        const struct file *f = &a->files.at[i];
        if (matches(f, pattern) && !matches(f, spared)) {
            sim_net_trace(a->m->world->net, "%s: remove %s", a->m->name, f->path);
            TRY((f->stat.is_dir ? store_fs_remove_tree : store_fs_unlink)(a->fs, f->path));
            TRY(sync_name(a, f->path));
        }
    }
    return ERR_NONE;
}

static enum err remove_files(struct act *a)
{
    return remove_matching(a, a->value, a->more);
}

static bool is_chosen(const char *which, int index, int count)
{
    if (index == count - 1) {
        return strcmp(which, "active") == 0;
    }
    return (strcmp(which, "oldest") == 0 && index < OLDEST_SEGMENTS) ||
           (strcmp(which, "middle") == 0 && index == count / 2);
}

static enum err remove_segments_of(struct act *a, const char *log)
{
    const char *segments = arena_printf(a->arena, "%s/*.log", log);
    int64_t *bases = ARENA_ARRAY(a->arena, (size_t)a->files.count, int64_t);
    int count = 0;
    for (int i = 0; i < a->files.count; i++) {
        if (matches(&a->files.at[i], segments)) {
            bases[count++] = strtoll(a->files.at[i].name + strlen(log) + 1, NULL, 10);
        }
    }
    for (int i = 0; i < count; i++) {
        if (!is_chosen(a->value, i, count)) {
            continue;
        }
        TRY(remove_matching(a, arena_printf(a->arena, "%s/%020" PRId64 ".*", log, bases[i]), ""));
        if (strcmp(a->more, "seals") == 0) {
            const char *seal = arena_printf(a->arena, "%s/sealed-%" PRId64 "-*", log, bases[i]);
            TRY(remove_matching(a, seal, ""));
        }
    }
    return ERR_NONE;
}

static enum err remove_segments(struct act *a)
{
    for (int i = 0; i < a->files.count; i++) {
        const struct file *f = &a->files.at[i];
        if (f->stat.is_dir && !matches(f, "__cluster_metadata-0")) {
            TRY(remove_segments_of(a, f->name));
        }
    }
    return ERR_NONE;
}

/* ---- images ---- */

static enum err save_image(struct act *a)
{
    enum err e = ERR_NONE;
    for (int i = 0; e == ERR_NONE && i < a->files.count; i++) {
        struct file *f = &a->files.at[i];
        if (!f->stat.is_dir) {
            struct buf bytes = {0};
            e = store_fs_read_file(a->fs, f->path, FILE_BYTES_MAX, &bytes);
            f->content = arena_dup(a->arena, buf_slice(&bytes));
            buf_fini(&bytes);
        }
    }
    a->m->image = ARENA_NEW(a->arena, struct sim_image);
    *a->m->image = a->files;
    return e;
}

static enum err restore_file(const struct store_fs *fs, const struct file *f)
{
    if (f->stat.is_dir) {
        return store_fs_exists(fs, f->path) ? ERR_NONE : store_fs_mkdir(fs, f->path);
    }
    int fd = -1;
    TRY(store_fs_open(fs, f->path, STORE_OPEN_WRITE | STORE_OPEN_CREATE | STORE_OPEN_TRUNCATE,
                      &fd));
    enum err e = store_fs_pwrite(fs, fd, f->content, 0);
    e = e == ERR_NONE ? store_fs_set_modified(fs, fd, f->stat.modified_ms) : e;
    e = e == ERR_NONE ? store_fs_sync(fs, fd) : e;
    store_fs_close(fs, fd);
    return e;
}

static enum err restore_image(struct act *a)
{
    const struct sim_image *image = a->m->image;
    bool keeps_dot_files = strcmp(a->value, "visible") == 0;
    if (image == NULL) {
        return ERR_NOT_FOUND;
    }
    if (strcmp(a->value, "over") != 0) {
        TRY(remove_matching(a, "*", ""));
        TRY(remove_matching(a, ".*", keeps_dot_files ? ".*" : ""));
    }
    for (int i = 0; i < image->count; i++) {
        if (!keeps_dot_files || !matches(&image->at[i], ".*")) {
            TRY(restore_file(a->fs, &image->at[i]));
            TRY(sync_name(a, image->at[i].path));
        }
    }
    return ERR_NONE;
}

/* It is no change that would excuse the replicas. */
static enum err restore_list(struct act *a)
{
    const struct sim_image *image = a->m->image;
    for (int i = 0; image != NULL && i < image->count; i++) {
        if (matches(&image->at[i], STORE_SYNCED_LOGS_FILE)) {
            TRY(restore_file(a->fs, &image->at[i]));
        }
    }
    return image == NULL ? ERR_NOT_FOUND : ERR_NONE;
}

/* ---- the order ---- */

static enum err carry_out(struct act *a, const char *what)
{
    static const struct {
        const char *name;
        enum err (*run)(struct act *a);
    } kinds[] = {{"save", save_image},
                 {"restore", restore_image},
                 {"restore-list", restore_list},
                 {"remove", remove_files},
                 {"remove-segments", remove_segments}};
    TRY(list_dir(a, ""));
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        if (strcmp(kinds[i].name, what) == 0) {
            return kinds[i].run(a);
        }
    }
    return ERR_UNSUPPORTED;
}

void sim_order_files(struct sim_world *world, const struct sim_order *order)
{
    struct sim_machine *m = sim_word_machine(world, order->argv[ARG_MACHINE]);
    const char *what = order->argv[ARG_WHAT];
    if (m == NULL || m->votes || (sim_machine_is_up(m) && strcmp(what, "save") != 0)) {
        sim_fail(world, "Scenario: only the files of a stopped broker can be changed", "%s",
                 order->argv[ARG_MACHINE]);
        return;
    }
    if (strcmp(what, "format") == 0) {
        sim_machine_empty(m);
        return;
    }
    struct act a = {.m = m,
                    .fs = sim_disk_store(m->disk),
                    .arena = &world->arena,
                    .value = order->argc > ARG_VALUE ? order->argv[ARG_VALUE] : "",
                    .more = order->argc > ARG_MORE ? order->argv[ARG_MORE] : ""};
    sim_disk_observe(m->disk, true);
    enum err e = carry_out(&a, what);
    sim_disk_observe(m->disk, false);
    if (e != ERR_NONE) {
        sim_fail(world, "Scenario: an order about files fails", "%s: %s", what, err_text(e));
    } else if (a.changes > 0) {
        sim_check_note_altered(world->checks, m);
    }
}
