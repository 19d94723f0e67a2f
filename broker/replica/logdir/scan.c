/* The first look at the log directories, by a thread: what does not belong here is set aside, moves
 * that the last process began are found, and which partitions there are. */
#include "base/mem.h"
#include "broker/replica/move/move.h"
#include "broker/replica/replicas_private.h"

struct found {
    struct broker_dir *dir; /* NULL: it was offline */
    struct buf logs;        /* names of partitions, each with its NUL */
    struct buf futures;     /* the same of those that have a future log */
    enum err result;
};

struct replicas_scan {
    struct broker *broker;
    const struct metadata_image *image;
    void (*done)(struct broker *broker, bool again);
    struct found found[BROKER_DIRS_MAX];
};

static void note_name(void *arg, const char *path, const struct store_dir_name *name)
{
    (void)path;
    struct found *f = arg;
    if (name->kind == STORE_DIR_PARTITION || name->kind == STORE_DIR_FUTURE) {
        struct store_dir_text text = store_dir_format(slice_str(name->topic), name->partition);
        buf_put(name->kind == STORE_DIR_FUTURE ? &f->futures : &f->logs, text.text,
                strlen(text.text) + 1);
    }
}

static enum err list_names(struct found *f)
{
    buf_reset(&f->logs);
    buf_reset(&f->futures);
    return store_dir_scan(f->dir->broker->fs, f->dir->path, note_name, f);
}

static enum err look_through(struct found *f, const struct metadata_image *image)
{
    TRY(list_names(f));
    if (f->futures.len == 0) {
        return ERR_NONE;
    }
    TRY(replica_moves_find(f->dir, image));
    return list_names(f); /* a future log may have become the log */
}

static void work(void *arg)
{
    struct replicas_scan *scan = arg;
    size_t count = scan->broker->dirs->count;
    for (size_t i = 0; i < count; i++) {
        struct found *f = &scan->found[i];
        if (f->dir != NULL) {
            f->result = replicas_set_strays_aside(f->dir, scan->image);
        }
    }
    for (size_t i = 0; i < count; i++) {
        struct found *f = &scan->found[i];
        if (f->dir != NULL && f->result == ERR_NONE) {
            f->result = look_through(f, scan->image);
        }
    }
}

static bool has_to_wait(const struct replicas_scan *scan)
{
    for (size_t i = 0; i < scan->broker->dirs->count; i++) {
        if (scan->found[i].result == ERR_BUSY) {
            return true;
        }
    }
    return false;
}

static void done(void *arg)
{
    struct replicas_scan *scan = arg;
    struct broker *broker = scan->broker;
    bool again = has_to_wait(scan) && !broker->replicas->ending;
    if (again) {
        buf_reset(&broker->replicas->futures); /* they will be found again */
    }
    for (size_t i = 0; i < broker->dirs->count; i++) {
        struct found *f = &scan->found[i];
        if (f->dir != NULL && f->result == ERR_NONE) {
            replicas_checkpoints_prune(f->dir, buf_slice(&f->logs), buf_slice(&f->futures));
        } else if (f->dir != NULL && !again && !broker->replicas->ending) {
            broker_dir_fail(f->dir, "it cannot be read");
        }
        buf_fini(&f->logs);
        buf_fini(&f->futures);
    }
    metadata_image_unref(scan->image);
    void (*next)(struct broker * broker, bool again) = scan->done;
    mem_free(scan);
    next(broker, again);
}

void replicas_scan(struct broker *broker, const struct metadata_image *image,
                   void (*next)(struct broker *broker, bool again))
{
    struct replicas_scan *scan = MEM_NEW(struct replicas_scan);
    scan->broker = broker;
    scan->image = metadata_image_ref(image);
    scan->done = next;
    for (size_t i = 0; i < broker->dirs->count; i++) {
        struct broker_dir *dir = broker->dirs->items[i];
        scan->found[i].dir = dir->online ? dir : NULL;
    }
    net_work_on(broker->replicas->queue, work, done, scan);
}
