/* Future logs: made, found again after a restart, closed. */
#include "base/mem.h"
#include "broker/replica/logdir/watchdog.h"
#include "broker/replica/move/private.h"
#include "broker/replica/log/job.h"
#include "broker/replica/log/open.h"
#include "broker/replica/log/remote.h"
#include "broker/replica/replica_place.h"
#include "store/damage.h"

/* ---- making ---- */

enum err move_first_offset(struct replica *r, int64_t *base)
{
    struct store_read_query query = {.offset = replica_local_start(r),
                                     .end_offset = r->part.log_end_offset,
                                     .max_bytes = 1,
                                     .min_one = true};
    struct store_read read;
    enum err e = store_log_read(r->log, &query, &read);
    if (e != ERR_NONE && replica_is_disk_error(r, e)) {
        replica_offline(r, err_text(e));
        return ERR_KAFKA_STORAGE_ERROR;
    }
    TRY(e);
    /* Of a compressed message of format 0 or 1 the read knows only the last offset. */
    *base = read.length > 0 ? min_i64(read.base_offset, query.offset) : r->part.log_end_offset;
    if (read.length > 0) {
        store_read_done(&read);
    }
    return ERR_NONE;
}

static enum err make_log(struct replica *r, const char *path, struct store_log **out)
{
    int64_t base;
    struct store_error why = {""};
    TRY(move_first_offset(r, &base));
    enum err e = replica_open_future(r, path, base, out, &why);
    if (e != ERR_NONE) {
        log_error(r->broker->log, "move", "future log could not be created",
                  "dir=%s error=%s reason=\"%s\"", path, err_name(e), why.text);
    }
    return e;
}

static char *future_path(const struct replica *r, const struct broker_dir *to)
{
    char *plain = replica_path_in(r, to);
    struct store_dir_name name;
    store_dir_parse(strrchr(plain, '/') + 1, &name);
    mem_free(plain);
    struct store_dir_text text = store_dir_format_as(&name, STORE_DIR_FUTURE, uuid_random());
    struct buf path = {0};
    buf_printf(&path, "%s/%s%c", to->path, text.text, '\0');
    return (char *)path.data;
}

static char *cancel_mark_of(const char *future)
{
    struct buf path = {0};
    buf_printf(&path, "%s/cancelled%c", future, '\0');
    return (char *)path.data;
}

struct cancellation {
    const struct store_fs *fs;
    char *path;
    struct replica_move_wait *wait;
};

static void write_mark(void *arg)
{
    const struct cancellation *c = arg;
    int fd;
    if (store_fs_open(c->fs, c->path, STORE_OPEN_WRITE | STORE_OPEN_CREATE, &fd) == ERR_NONE) {
        store_fs_close(c->fs, fd);
    }
}

static void wait_hold(struct replica_move_wait *wait)
{
    if (wait != NULL) {
        wait->pending++;
    }
}

static void wait_release(struct replica_move_wait *wait)
{
    if (wait != NULL && --wait->pending == 0) {
        wait->done(wait);
    }
}

void move_end_wait(struct replica_move *move)
{
    struct replica_move_wait *wait = move->wait;
    move->wait = NULL;
    wait_release(wait);
}

static void mark_written(void *arg)
{
    struct cancellation *c = arg;
    wait_release(c->wait);
    mem_free(c->path);
    mem_free(c);
}

/* The copy is deleted some time after the response. A broker that is killed before that must not
 * resume it. The mark is not synced: at worst a power cut lets the move complete. */
static void mark_cancelled(const struct replica_move *move, struct replica_move_wait *wait)
{
    struct cancellation *c = MEM_NEW(struct cancellation);
    *c = (struct cancellation){move->broker->fs, cancel_mark_of(store_log_dir(move->log)), wait};
    wait_hold(wait);
    struct disk_op_type type = {"move", write_mark, mark_written, NULL};
    disk_watchdog_run(move->view.to, move->view.to->log_queue, type, c);
}

static bool is_cancelled(const struct broker *broker, const char *future)
{
    char *path = cancel_mark_of(future);
    bool exists = store_fs_exists(broker->fs, path);
    mem_free(path);
    return exists;
}

/* A failure ends the move. */
static enum err create_log(struct replica_move *move)
{
    struct replica *r = move->replica;
    struct broker_dir *to = move->view.to;
    char *path = future_path(r, to);
    struct store_log *log = NULL;
    r->broker->waits = REPLICA_MOVE_WAITS;
    enum err e = make_log(r, path, &log);
    r->broker->waits = NULL;
    mem_free(path);
    if (e == ERR_NONE) {
        move_begin(move, log);
        return ERR_NONE;
    }
    store_log_abandon(log);
    replica_move_give_up(r, false);
    if (e == ERR_IO || e == ERR_NOT_FOUND) {
        broker_dir_fail(to, "a future log cannot be made");
    }
    return ERR_KAFKA_STORAGE_ERROR;
}

void move_create_log(struct replica_move *move)
{
    struct replica *r = move->replica;
    const struct broker_dir *to = move->view.to;
    struct store_dir_text name = store_dir_format(slice_str(r->topic), r->index);
    if (replicas_checkpoint_find(to, name.text) == NULL) {
        enum err logged = create_log(move);
        (void)logged;
    } else if (to->checkpoint_lost && daemon_space_state(to->space).full) {
        log_error(r->broker->log, "move", "failed: the disk is full", "partition=%s-%d to=%s",
                  r->topic, r->index, to->path);
        replica_move_give_up(r, false);
    } else {
        net_timer_set(&move->timer, MOVE_POLL_MS);
    }
}

enum err replica_move_to(struct replica *r, struct broker_dir *to, struct replica_move_wait *wait)
{
    if (r->move != NULL && r->move->view.to == to) {
        return ERR_NONE;
    }
    if (r->move != NULL && r->move->renaming != NULL) {
        return ERR_REPLICA_NOT_AVAILABLE;
    }
    if (r->move != NULL && r->move->log != NULL) {
        mark_cancelled(r->move, wait);
    }
    replica_move_give_up(r, false);
    replica_tell(r, BROKER_NEWS_PLACE);
    if (r->dir == to) {
        return ERR_NONE;
    }
    struct replica_move *move = move_new(r, to);
    struct store_dir_text name = store_dir_format(slice_str(r->topic), r->index);
    if (replicas_checkpoint_find(to, name.text) == NULL && !replica_job_is_left(to, name.text)) {
        return create_log(move);
    }
    /* Checkpoints do not say which log they mean, so they must forget the old one first. */
    replicas_checkpoint_gone(to, name.text);
    wait_hold(wait);
    move->wait = wait;
    move_step_soon(move);
    return ERR_NONE;
}

/* ---- finding ---- */

struct finding {
    struct broker_dir *dir;
    const struct metadata_image *image;
    struct buf paths; /* each with its NUL */
};

static void note_future(void *arg, const char *path, const struct store_dir_name *name)
{
    struct finding *f = arg;
    if (name->kind == STORE_DIR_FUTURE) {
        buf_put(&f->paths, path, strlen(path) + 1);
    }
}

/* The directory that the metadata name for this broker's replica. */
static struct uuid assigned_dir(const struct finding *f, const struct store_dir_name *name)
{
    const struct metadata_topic *topic = metadata_topic_by_name(f->image, slice_str(name->topic));
    ASSERT(topic != NULL); /* strays were set aside before */
    const struct metadata_partition *p = metadata_partition(topic, name->partition);
    return metadata_directory_of(f->image, p, f->dir->broker->id);
}

static char *plain_path(const struct broker_dir *dir, const struct store_dir_name *name)
{
    struct buf path = {0};
    struct store_dir_text text = store_dir_format(slice_str(name->topic), name->partition);
    buf_printf(&path, "%s/%s%c", dir->path, text.text, '\0');
    return (char *)path.data;
}

static bool is_anywhere(const struct broker *broker, const struct store_dir_name *name)
{
    bool found = false;
    for (size_t i = 0; i < broker->dirs->count; i++) {
        const struct broker_dir *dir = broker->dirs->items[i];
        char *path = plain_path(dir, name);
        found = found || (dir->online && store_fs_exists(broker->fs, path));
        mem_free(path);
    }
    return found;
}

static void look_at_future(struct finding *f, const char *path)
{
    struct broker *broker = f->dir->broker;
    struct store_dir_name name;
    store_dir_parse(strrchr(path, '/') + 1, &name);
    if (is_anywhere(broker, &name) || !uuid_eq(assigned_dir(f, &name), f->dir->id)) {
        buf_put(&broker->replicas->futures, path, strlen(path) + 1);
        return;
    }
    char *plain = plain_path(f->dir, &name);
    enum err e = store_fs_rename(broker->fs, path, plain);
    log_warn(broker->log, "move", "future log replaces a missing log", "dir=%s as=%s error=%s",
             path, plain, err_name(e));
    mem_free(plain);
}

enum err replica_moves_find(struct broker_dir *dir, const struct metadata_image *image)
{
    struct finding f = {.dir = dir, .image = image};
    enum err e = store_dir_scan(dir->broker->fs, dir->path, note_future, &f);
    for (size_t at = 0; at < f.paths.len;) {
        const char *path = (const char *)f.paths.data + at;
        look_at_future(&f, path);
        at += strlen(path) + 1;
    }
    buf_fini(&f.paths);
    return e;
}

/* ---- going on ---- */

static struct broker_dir *dir_of(const struct broker *broker, const char *path)
{
    return broker_dir_by_path(broker, slice_of(path, (size_t)(strrchr(path, '/') - path)));
}

/* The log may have been compacted while the future one was offline: the copy would keep records
 * whose tombstones and abort markers are gone. If the metadata name its directory, the move ran
 * until the broker ended, and the copy takes the place of the log should that be lost. */
static bool may_be_outdated(const struct replica *r, const struct broker_dir *to)
{
    return (r->config.compact || r->compaction.done_to >= 0) && store_log_size(r->log) > 0 &&
           !uuid_eq(replica_assigned_dir(r), to->id);
}

/* The log may have been cut while the future one could not be. Then it is copied anew: an epoch
 * that ends elsewhere here and there tells. So it is if a recall has lowered the log's start. An
 * empty log may stand for one that is lost: then the copy is all there is, and stays as it is. */
static enum err settle(struct replica *r, const struct broker_dir *to, struct store_log *future,
                       struct store_error *why)
{
    int32_t epoch = store_log_latest_epoch(future);
    int64_t end = store_log_end_offset(future);
    struct store_epoch_end own = store_log_epoch_end(r->log, epoch);
    bool same = store_log_size(future) == 0 || (own.epoch == epoch && own.end_offset >= end);
    bool is_intact = store_log_damage(future, 0).count == 0;
    bool is_prefix =
        store_log_start_offset(future) <= replica_local_start(r) && end <= r->part.log_end_offset;
    if (same && is_intact && is_prefix && !may_be_outdated(r, to)) {
        return ERR_NONE;
    }
    if (store_log_size(r->log) == 0 && store_log_size(future) > 0) {
        return store_fail(why, ERR_EXISTS, "the copy has records, and the log has none");
    }
    int64_t base;
    TRY(move_first_offset(r, &base));
    return store_log_truncate_fully(future, base);
}

static enum err resume(struct replica *r, struct broker_dir *to, const char *path)
{
    struct store_log *log = NULL;
    struct store_error why = {""};
    enum err e = replica_open_future(r, path, -1, &log, &why);
    if (e == ERR_NONE) {
        e = settle(r, to, log, &why);
    }
    if (e == ERR_NONE) {
        move_begin(move_new(r, to), log);
        move_renew_checkpoints(r->move);
    } else {
        log_warn(r->broker->log, "move", "not resumed", "dir=%s error=%s reason=\"%s\"", path,
                 err_name(e), why.text);
        store_log_abandon(log);
    }
    return e;
}

/* A crash while the copy was made may have left it without its topic id. Then it could be of an
 * older topic of that name, and would become a log that does not say whose it is. */
static bool is_copy_of(const struct replica *r, const char *future)
{
    struct uuid id;
    return store_partition_meta_read(r->broker->fs, future, &id, NULL) == ERR_NONE &&
           uuid_eq(id, r->topic_id);
}

static struct replica *replica_of(struct broker *broker, const struct metadata_image *image,
                                  const char *path)
{
    struct store_dir_name name;
    store_dir_parse(strrchr(path, '/') + 1, &name);
    const struct metadata_topic *topic = metadata_topic_by_name(image, slice_str(name.topic));
    return topic == NULL ? NULL : broker_replica(broker, topic->id, name.partition);
}

void replica_moves_resume(struct broker *broker, const struct metadata_image *image)
{
    struct buf *futures = &broker->replicas->futures;
    for (size_t at = 0; at < futures->len;) {
        const char *path = (const char *)futures->data + at;
        struct replica *r = replica_of(broker, image, path);
        struct broker_dir *to = dir_of(broker, path);
        bool wanted = r != NULL && replica_is_online(r) && r->move == NULL && r->dir != to;
        if (!wanted || !is_copy_of(r, path) || is_cancelled(broker, path) ||
            resume(r, to, path) != ERR_NONE) {
            enum err ignored = replicas_set_aside(broker, path); /* logged there */
            (void)ignored;
        }
        at += strlen(path) + 1;
    }
    buf_fini(futures);
}

/* ---- the end ---- */

/* The work is done, its completion will not be heard. */
static bool close_log(struct replica_move *move)
{
    enum err e = move->busy ? move->result : ERR_NONE;
    if (move->busy && move->flushing) {
        e = store_log_flush_done(move->log, &move->flush);
    }
    enum err closed = store_log_close(move->log);
    move->log = NULL;
    move->busy = false;
    move->closed = true;
    return e == ERR_NONE && closed == ERR_NONE;
}

/* What is under way comes to its end, and nothing follows from it. */
static void end_queue(struct broker_replicas *replicas)
{
    LIST_EACH(node, &replicas->moves)
    {
        LIST_ENTRY(node, struct replica_move, node)->closed = true;
    }
    net_work_queue_free(replicas->move_queue);
    replicas->move_queue = NULL;
}

/* A copy that was never resumed is as clean as the last process left it. */
static void close_unopened(const struct broker *broker)
{
    const struct buf *futures = &broker->replicas->futures;
    for (size_t at = 0; at < futures->len;) {
        const char *path = (const char *)futures->data + at;
        struct broker_dir *dir = dir_of(broker, path);
        dir->left_dirty |= !dir->clean;
        at += strlen(path) + 1;
    }
}

void replica_moves_close(struct broker *broker)
{
    struct broker_replicas *replicas = broker->replicas;
    close_unopened(broker);
    end_queue(replicas);
    LIST_EACH(node, &replicas->moves)
    {
        struct replica_move *move = LIST_ENTRY(node, struct replica_move, node);
        struct broker_dir *to = move->view.to;
        net_timer_stop(&move->timer);
        if (move->state == MOVE_CREATING) {
            continue;
        }
        move_note_log(move);
        if (close_log(move)) {
            move->view.recovery_point = move->view.end_offset;
        } else {
            to->left_dirty = true;
        }
    }
}

void replica_moves_free(struct broker *broker)
{
    struct broker_replicas *replicas = broker->replicas;
    end_queue(replicas);
    while (!list_empty(&replicas->moves)) {
        struct replica_move *move = LIST_ENTRY(replicas->moves.next, struct replica_move, node);
        move_end_swap(move);
        move_end_wait(move);
        if (move->replica != NULL) {
            move->replica->move = NULL;
            move->replica->future = NULL;
        }
        net_timer_stop(&move->timer);
        store_flush_drop(&move->flush);
        store_log_abandon(move->log);
        list_remove(&move->node);
        replica_lookup_free(move->lookup);
        mem_free(move);
    }
    buf_fini(&replicas->futures);
}
