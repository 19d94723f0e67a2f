/* See groups_file.h. */
#include "daemon/front/groups_file.h"

#include <errno.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "metadata/settings/settings.h"
#include "store/fs/cause.h"
#include "store/store.h"

enum {
    CHECK_MS = 1000,
    REMIND_MS = 60 * 1000,               /* of a file that stays refused */
    FILE_BYTES_MAX = 16 << 20,           /* about half a million memberships */
    COPY_BYTES_MAX = 2 * FILE_BYTES_MAX, /* a text may grow as it becomes UTF-8 */
};

struct daemon_groups_file {
    struct daemon_groups_file_options options;
    struct arena arena;
    const char *path;
    const char *copy_path; /* NULL: no copy is kept */
    struct net_timer timer;
    struct net_work_queue *queue;
    int64_t remind_at_ms;
    struct buf refusal; /* empty: the file is in use, or waits for the ACLs */
    bool is_closing;

    /* The thread owns these during a check. */
    struct stat seen;          /* of the file that was parsed last; zeroed: none could be read */
    bool has_changed;          /* `seen`, by this check */
    struct buf text;           /* of that file, until it is copied */
    struct acl_groups *groups; /* of that file; NULL: it is invalid, or in use */
    struct buf problem;        /* empty: the file is valid */
    bool needs_copy;           /* `text` is in use */
};

static bool is_same_version(const struct stat *a, const struct stat *b)
{
    return a->st_dev == b->st_dev && a->st_ino == b->st_ino && a->st_size == b->st_size &&
           a->st_ctim.tv_sec == b->st_ctim.tv_sec && a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;
}

/* Returns NULL, or why it cannot be read. */
static const char *read_text(const char *path, const struct stat *status, struct buf *out)
{
    if (!S_ISREG(status->st_mode)) {
        return "it is not a regular file";
    }
    if (status->st_size > FILE_BYTES_MAX) {
        return "it is larger than 16 MiB";
    }
    enum err e = store_fs_read_text(store_fs_posix(), path, FILE_BYTES_MAX, out);
    return e == ERR_NONE ? NULL : store_cause(e);
}

/* Stores the accepted text. A timer may export the same groups every minute, which costs no sync.
 */
static void write_copy(struct daemon_groups_file *file)
{
    const struct store_fs *fs = store_fs_posix();
    struct slice text = buf_slice(&file->text);
    struct buf old = {0};
    if ((store_fs_read_file(fs, file->copy_path, text.len, &old) != ERR_NONE ||
         !slice_eq(buf_slice(&old), text)) &&
        store_fs_write_file(fs, file->copy_path, text, true) != ERR_NONE) {
        log_warn(file->options.log, "acl", "groups cannot be stored for the next start",
                 "file=%s reason=\"%s\"", file->copy_path, strerror(errno));
    }
    buf_fini(&old);
    buf_fini(&file->text);
    file->needs_copy = false;
}

/* Parses the file if it has changed. It runs on the thread, except at the start. */
static void check(void *arg)
{
    struct daemon_groups_file *file = arg;
    if (file->needs_copy) {
        write_copy(file);
    }
    struct stat status;
    bool exists = stat(file->path, &status) == 0;
    if (!exists || !is_same_version(&status, &file->seen)) {
        buf_reset(&file->text);
        const char *failure =
            exists ? read_text(file->path, &status, &file->text) : strerror(errno);
        buf_reset(&file->problem);
        acl_groups_free(file->groups);
        file->groups = NULL;
        if (failure == NULL) {
            (void)!acl_groups_parse(buf_slice(&file->text), &file->groups, &file->problem);
        } else {
            buf_put_str(&file->problem, failure);
            status = (struct stat){0}; /* the next check tries again */
        }
    }
    file->has_changed = !is_same_version(&status, &file->seen);
    file->seen = status;
}

static void apply(struct daemon_groups_file *file)
{
    acl_authorizer_take_groups(file->options.authorizer, file->groups);
    file->groups = NULL;
    file->needs_copy = file->copy_path != NULL;
    log_info(file->options.log, "acl", "groups loaded", "file=%s", file->path);
}

static const struct metadata_image *acls_of(const struct daemon_groups_file *file)
{
    return file->options.state.acls == NULL ? NULL : file->options.state.acls(file->options.arg);
}

/* Decides whether the parsed groups may replace the present ones, and words a refusal. */
static bool accepts(struct daemon_groups_file *file)
{
    const struct acl_groups *present = acl_authorizer_groups(file->options.authorizer);
    const struct metadata_image *image = acls_of(file);
    if (image == NULL) {
        return acl_groups_are_all_in(present, file->groups);
    }
    struct slice lost = acl_groups_lacked_by_deny(file->groups, present, image);
    if (!slice_is_null(lost)) {
        buf_printf(&file->refusal,
                   "it leaves out %.*s, which a DENY names; an empty list empties a group",
                   SLICE_ARG(lost));
    }
    return slice_is_null(lost);
}

/* A refused file is judged at every check, as the DENY may have been removed. */
static void on_checked(void *arg)
{
    struct daemon_groups_file *file = arg;
    int64_t now_ms = net_now_ms(file->options.loop);
    if (file->is_closing) {
        return;
    }
    bool is_news = file->has_changed || file->refusal.len == 0;
    buf_reset(&file->refusal);
    buf_put_slice(&file->refusal, buf_slice(&file->problem));
    if (file->groups != NULL && accepts(file)) {
        apply(file);
        if (file->options.reloaded != NULL) {
            file->options.reloaded(file->options.arg);
        }
    } else if (file->refusal.len > 0 && (is_news || now_ms >= file->remind_at_ms)) {
        file->remind_at_ms = now_ms + REMIND_MS;
        log_error(file->options.log, "acl", "groups cannot be reloaded: the present ones stay",
                  "file=%s reason=\"%.*s\"", file->path, SLICE_ARG(buf_slice(&file->refusal)));
    }
    net_timer_set(&file->timer, file->needs_copy ? 0 : CHECK_MS);
}

static void on_timer(void *arg)
{
    struct daemon_groups_file *file = arg;
    net_work_on(file->queue, check, on_checked, file);
}

/* Adds the DENYs of the groups that the file has lost since the last run. False: there are none. */
static bool keep_denies(struct daemon_groups_file *file)
{
    struct buf text = {0};
    struct buf why = {0};
    struct acl_groups *old = NULL;
    enum err e = store_fs_read_file(store_fs_posix(), file->copy_path, COPY_BYTES_MAX, &text);
    e = e != ERR_NONE ? e : acl_groups_parse(buf_slice(&text), &old, &why);
    if (e != ERR_NONE && e != ERR_NOT_FOUND) {
        log_warn(file->options.log, "acl", "the groups of the last run cannot be read",
                 "file=%s error=%s reason=\"%s\"", file->copy_path, err_name(e), store_cause(e));
    }
    bool has_lost = old != NULL && !acl_groups_are_all_in(old, file->groups);
    if (has_lost) {
        acl_groups_keep_denies(file->groups, old);
    }
    acl_groups_free(old);
    buf_fini(&text);
    buf_fini(&why);
    return has_lost;
}

static void start(struct daemon_groups_file *file)
{
    const struct daemon_groups_file_options *options = &file->options;
    if (options->state.dir != NULL) {
        file->copy_path =
            arena_printf(&file->arena, "%s/%s-groups.json", options->state.dir, options->role);
    }
    if (file->copy_path != NULL && keep_denies(file)) {
        acl_authorizer_take_groups(options->authorizer, file->groups);
        file->groups = NULL;
        file->seen = (struct stat){0}; /* the next check judges the file as a reload */
    } else {
        apply(file);
    }
    file->queue = net_work_queue_new(options->loop, "groups-file", 1);
    net_timer_set(&file->timer, CHECK_MS);
}

enum err daemon_groups_file_new(const struct daemon_groups_file_options *options,
                                struct daemon_groups_file **out, struct buf *why)
{
    const char *path = settings_str(options->settings, "craft.authorizer.groups.file");
    *out = NULL;
    if (path[0] == '\0') {
        return ERR_NONE;
    }
    if (options->authorizer == NULL) {
        buf_put_str(why, ACL_GROUPS_SETTING " needs authorizer.class.name");
        return ERR_CONFIG;
    }
    struct daemon_groups_file *file = MEM_NEW(struct daemon_groups_file);
    file->options = *options;
    file->path = arena_str(&file->arena, slice_str(path));
    net_timer_init(&file->timer, options->loop, on_timer, file);
    check(file);
    if (file->groups == NULL) {
        buf_printf(why, ACL_GROUPS_SETTING ": %s: %.*s", path,
                   SLICE_ARG(buf_slice(&file->problem)));
        daemon_groups_file_free(file);
        return ERR_CONFIG;
    }
    start(file);
    *out = file;
    return ERR_NONE;
}

struct slice daemon_groups_file_refusal(const struct daemon_groups_file *file)
{
    return file == NULL ? SLICE_NULL : buf_slice(&file->refusal);
}

struct slice daemon_groups_file_unknown_group(const struct daemon_groups_file *file)
{
    const struct metadata_image *image = file == NULL ? NULL : acls_of(file);
    return image == NULL ? SLICE_NULL
                         : acl_groups_lacked_by_deny(
                               acl_authorizer_groups(file->options.authorizer), NULL, image);
}

void daemon_groups_file_free(struct daemon_groups_file *file)
{
    if (file == NULL) {
        return;
    }
    file->is_closing = true;
    net_work_queue_free(file->queue);
    net_timer_stop(&file->timer);
    acl_groups_free(file->groups);
    buf_fini(&file->problem);
    buf_fini(&file->refusal);
    buf_fini(&file->text);
    arena_fini(&file->arena);
    mem_free(file);
}
