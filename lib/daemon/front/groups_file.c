/* See groups_file.h. */
#include "daemon/front/groups_file.h"

#include <errno.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "metadata/settings/settings.h"
#include "store/store.h"

enum {
    CHECK_MS = 1000,
    REMIND_MS = 60 * 1000,     /* of a file that stays invalid */
    FILE_BYTES_MAX = 16 << 20, /* about half a million memberships */
};

struct daemon_groups_file {
    struct daemon_groups_file_options options;
    char *path;
    struct net_timer timer;
    struct net_work_queue *queue;
    int64_t remind_at_ms;
    bool is_closing;

    /* The thread owns these during a check. */
    struct stat seen;          /* of the file that was parsed last; zeroed: none could be read */
    bool has_changed;          /* `seen`, by this check */
    struct acl_groups *groups; /* NULL: there are no new ones */
    struct buf problem;        /* empty: the file is valid */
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
    return e == ERR_NONE ? NULL : strerror(errno);
}

static void check(void *arg)
{
    struct daemon_groups_file *file = arg;
    struct stat status;
    bool exists = stat(file->path, &status) == 0;
    if (!exists || !is_same_version(&status, &file->seen)) {
        struct buf text = {0};
        const char *failure = exists ? read_text(file->path, &status, &text) : strerror(errno);
        buf_reset(&file->problem);
        if (failure == NULL) {
            (void)!acl_groups_parse(buf_slice(&text), &file->groups, &file->problem);
        } else {
            buf_put_str(&file->problem, failure);
            status = (struct stat){0}; /* the next check tries again */
        }
        buf_fini(&text);
    }
    file->has_changed = !is_same_version(&status, &file->seen);
    file->seen = status;
}

static void apply(struct daemon_groups_file *file)
{
    acl_authorizer_take_groups(file->options.authorizer, file->groups);
    file->groups = NULL;
    log_info(file->options.log, "acl", "groups loaded", "file=%s", file->path);
}

static void on_checked(void *arg)
{
    struct daemon_groups_file *file = arg;
    int64_t now_ms = net_now_ms(file->options.loop);
    if (file->is_closing) {
        return;
    }
    if (file->groups != NULL) {
        apply(file);
        if (file->options.reloaded != NULL) {
            file->options.reloaded(file->options.arg);
        }
    } else if (file->problem.len > 0 && (file->has_changed || now_ms >= file->remind_at_ms)) {
        file->remind_at_ms = now_ms + REMIND_MS;
        log_error(file->options.log, "acl", "groups cannot be reloaded: the present ones stay",
                  "file=%s reason=\"%.*s\"", file->path, SLICE_ARG(buf_slice(&file->problem)));
    }
    net_timer_set(&file->timer, CHECK_MS);
}

static void on_timer(void *arg)
{
    struct daemon_groups_file *file = arg;
    net_work_on(file->queue, check, on_checked, file);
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
    file->path = mem_strdup(path);
    net_timer_init(&file->timer, options->loop, on_timer, file);
    check(file);
    if (file->groups == NULL) {
        buf_printf(why, ACL_GROUPS_SETTING ": %s: %.*s", path,
                   SLICE_ARG(buf_slice(&file->problem)));
        daemon_groups_file_free(file);
        return ERR_CONFIG;
    }
    apply(file);
    file->queue = net_work_queue_new(options->loop, "groups-file", 1);
    net_timer_set(&file->timer, CHECK_MS);
    *out = file;
    return ERR_NONE;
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
    mem_free(file->path);
    mem_free(file);
}
