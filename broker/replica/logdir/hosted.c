/* The logs of a directory: opened, truncated and closed. */
#include "broker/replica/logdir/hosted.h"

#include "broker/replica/logdir/dirs.h"
#include "store/dir/meta.h"

void hosted_log_init(struct hosted_log *h, const struct hosted_owner *owner, const char *topic,
                     int32_t index)
{
    *h = (struct hosted_log){
        .owner = owner, .topic = topic, .index = index, .written.compacted = -1};
    list_init(&h->node);
    list_init(&h->in_raised);
}

void hosted_log_enter(struct hosted_log *h, struct broker_dir *dir)
{
    ASSERT(list_empty(&h->node));
    h->dir = dir;
    list_add_tail(&dir->hosted, &h->node);
    dir->logs++;
}

void hosted_log_leave(struct hosted_log *h)
{
    if (!list_empty(&h->node)) {
        list_remove(&h->node);
        list_remove(&h->in_raised);
        h->dir->logs--;
    }
}

/* A power cut may still undo the rename. So the log start counts only as far as it did in the old
 * directory, until the new one has written its checkpoints again, which syncs the name too. */
void hosted_log_replace(struct hosted_log *h, struct hosted_log *future)
{
    ASSERT(future->start.synced >= h->start.synced);
    hosted_log_leave(h);
    hosted_log_leave(future);
    hosted_log_enter(h, future->dir);
    h->state = HOSTED_OPEN;
    h->written = future->written;
    h->start.writing = h->start.synced;
}

bool hosted_log_is_overstated(const struct hosted_log *h, int64_t end_offset)
{
    struct checkpoint_entry now = h->owner->entry(h);
    return h->written.recovery_point > now.recovery_point ||
           h->written.high_watermark > end_offset || h->written.log_start > now.log_start ||
           h->written.compacted > now.compacted;
}

enum err hosted_log_close(struct hosted_log *h, struct store_log *take_log)
{
    enum err e = store_log_close(take_log);
    hosted_log_note_closed(h, e);
    return e;
}

void hosted_log_note_closed(struct hosted_log *h, enum err result)
{
    h->state = HOSTED_CLOSED;
    if (result != ERR_NONE) {
        hosted_log_abandon(h);
    }
}

/* After a clean stop its records would count as synced. */
void hosted_log_abandon(struct hosted_log *h)
{
    if (h->state != HOSTED_UNOPENED) {
        h->state = HOSTED_ABANDONED;
        h->dir->left_dirty = true;
    }
}

/* What was not opened is as clean as the last process left it. */
bool hosted_logs_are_clean(const struct broker_dir *dir)
{
    LIST_EACH(node, &dir->hosted)
    {
        enum hosted_state state = LIST_ENTRY(node, struct hosted_log, node)->state;
        if (state == HOSTED_UNOPENED ? !dir->clean : state != HOSTED_CLOSED) {
            return false;
        }
    }
    return !dir->left_dirty && (dir->clean || !replicas_checkpoints_have_unopened(dir));
}

enum err hosted_check_spelling(const struct store_fs *fs, const char *path, struct store_error *why)
{
    struct arena arena = {0};
    struct store_names names = {0};
    const char *name = strrchr(path, '/') + 1;
    const char *root = arena_str(&arena, slice_of(path, (size_t)(name - 1 - path)));
    bool ignores_case = store_fs_exists(fs, arena_printf(&arena, "%s/META.PROPERTIES", root));
    enum err e = ignores_case ? store_fs_names(fs, root, &names) : ERR_NONE;
    e = e == ERR_NONE ? e : store_fail_errno(why, e, "read", root);
    for (size_t i = 0; i < names.count; i++) {
        if (strcasecmp(names.at[i], name) == 0 && strcmp(names.at[i], name) != 0) {
            e = store_fail(why, ERR_INVALID_TOPIC_EXCEPTION,
                           "the file system ignores case, so this is the directory %s of another "
                           "topic. Delete this topic, and give it another name",
                           names.at[i]);
        }
    }
    store_names_fini(&names);
    arena_fini(&arena);
    return e;
}

/* Before there is a log in the directory it says whose it is, so that no crash leaves records of
 * nobody knows which topic. */
static enum err make_dir(const struct store_fs *fs, const char *path, struct uuid topic_id,
                         struct store_error *why)
{
    enum err e = store_fs_mkdir(fs, path);
    if (e == ERR_EXISTS) { /* another thread may have made it just now */
        TRY(hosted_check_spelling(fs, path, why));
    }
    if (e == ERR_NONE || e == ERR_EXISTS) {
        e = store_partition_meta_write(fs, path, topic_id, false);
    }
    return e == ERR_NONE ? e : store_fail_errno(why, e, "make the partition directory", path);
}

enum err hosted_log_open(const struct store_fs *fs, const struct store_log_options *options,
                         struct uuid new_of, struct store_log **out, struct store_error *why)
{
    if (!uuid_eq(new_of, UUID_ZERO)) {
        TRY(make_dir(fs, options->dir, new_of, why));
    }
    return store_log_open(options, out, why);
}

enum err hosted_log_truncate(struct store_log *log, int64_t offset)
{
    TRY(store_log_truncate_to(log, offset));
    TRY(store_log_sync_truncation(log));
    return store_log_prepare_writes(log);
}

enum err hosted_log_truncate_fully(const struct store_fs *fs, struct store_log *log, int64_t offset,
                                   bool syncs)
{
    TRY(store_log_truncate_fully(log, offset));
    return syncs ? store_fs_sync_dir(fs, store_log_dir(log)) : ERR_NONE;
}
