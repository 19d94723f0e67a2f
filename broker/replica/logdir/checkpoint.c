/* High watermarks, recovery points, log starts and how far logs were compacted, of all partitions,
 * in Kafka's checkpoint files.
 *
 * Each log directory has its own, for the logs in it and those that are being moved there. Written
 * every replica.high.watermark.checkpoint.interval.ms if something moved, in one go for all
 * partitions of a directory; an idle broker writes nothing. */
#include <pthread.h>

#include "base/mem.h"
#include "broker/replica/log/flush.h"
#include "broker/replica/log/job.h"
#include "broker/replica/log/remote.h"
#include "broker/replica/logdir/watchdog.h"
#include "broker/replica/move/move.h"
#include "broker/replica/replicas_private.h"

/* ---- reading ---- */

enum column { HIGH_WATERMARK, RECOVERY_POINT, LOG_START, COMPACTED };
enum { COLUMNS = COMPACTED + 1 };

struct reading {
    struct broker_dir *dir;
    enum column column;
};

static struct replicas_checkpoint *find_or_add(struct broker_dir *dir, const char *name)
{
    struct replicas_checkpoint *c = replicas_checkpoint_find(dir, name);
    if (c == NULL) {
        c = MEM_NEW(struct replicas_checkpoint);
        c->name = mem_strdup(name);
        c->compacted = -1;
        map_put(&dir->checkpoints, slice_str(c->name), c);
    }
    return c;
}

static void read_line(void *arg, struct slice topic, int32_t partition, int64_t offset)
{
    struct reading *reading = arg;
    struct store_dir_text name = store_dir_format(topic, partition);
    struct replicas_checkpoint *c = find_or_add(reading->dir, name.text);
    switch (reading->column) {
    case HIGH_WATERMARK:
        c->high_watermark = offset;
        break;
    case RECOVERY_POINT:
        c->recovery_point = offset;
        break;
    case LOG_START:
        c->log_start = offset;
        break;
    case COMPACTED:
        c->compacted = offset;
        break;
    }
}

static const char *const file_names[] = {[HIGH_WATERMARK] = STORE_HIGH_WATERMARK_FILE,
                                         [RECOVERY_POINT] = STORE_RECOVERY_POINT_FILE,
                                         [LOG_START] = STORE_LOG_START_FILE,
                                         [COMPACTED] = STORE_CLEANER_FILE};

static char *path_of(const struct broker_dir *dir, enum column column)
{
    struct buf path = {0};
    buf_printf(&path, "%s/%s%c", dir->path, file_names[column], '\0');
    return (char *)path.data;
}

enum err replicas_checkpoints_read(struct broker_dir *dir)
{
    const struct log *log = dir->broker->log;
    for (enum column column = HIGH_WATERMARK; column <= COMPACTED; column++) {
        struct reading reading = {dir, column};
        struct store_error why = {""};
        char *path = path_of(dir, column);
        enum err e = store_checkpoint_read(dir->broker->fs, path, read_line, &reading, &why);
        mem_free(path);
        if (e == ERR_CORRUPT) {
            /* They only save work or are found again from the leader. */
            dir->checkpoint_lost = true;
            log_warn(log, "replicas", "checkpoint is damaged, its rest is not used",
                     "reason=\"%s\"%s", why.text,
                     column == LOG_START ? " effect=\"deleted records may be readable again\""
                                         : "");
        } else if (e != ERR_NONE) {
            log_error(log, "replicas", "checkpoint not read", "reason=\"%s\"", why.text);
            return e;
        }
    }
    return ERR_NONE;
}

static bool has_file(const struct broker_dir *dir, enum column column)
{
    struct store_stat st;
    char *path = path_of(dir, column);
    enum err e = store_fs_stat(dir->broker->fs, path, &st);
    mem_free(path);
    return e == ERR_NONE && st.size > 0;
}

/* Only the checkpoints show which logs the mark stands for. Whatever puts an epoch into the mark,
 * Apache Kafka too, has written these two before, even without a log. The logs that are left were
 * still closed, so bad bytes in them remain damage and are not truncated as torn writes. */
enum err replicas_clean_mark_take(struct broker_dir *dir)
{
    TRY(store_clean_mark_take(dir->broker->fs, dir->path, &dir->clean, &dir->previous_epoch));
    if (dir->previous_epoch >= 0 &&
        (dir->checkpoint_lost || !has_file(dir, RECOVERY_POINT) || !has_file(dir, LOG_START))) {
        log_warn(dir->broker->log, "replicas",
                 "checkpoint is missing or damaged: the last stop counts as unclean", "dir=%s",
                 dir->path);
        dir->previous_epoch = -1;
    }
    return ERR_NONE;
}

struct replicas_checkpoint *replicas_checkpoint_find(const struct broker_dir *dir, const char *name)
{
    return map_get(&dir->checkpoints, slice_str(name));
}

/* ---- what is gone ---- */

static void note_gone(struct broker_dir *dir, struct replicas_checkpoint *c)
{
    c->used = true;
    c->gone = ++dir->checkpoints_gone;
}

/* The files speak of none any more that went by then. */
static void note_written(struct broker_dir *dir, int64_t gone)
{
    if (gone == dir->checkpoints_gone_written) {
        return;
    }
    dir->checkpoints_gone_written = gone;
    size_t at = 0;
    for (struct replicas_checkpoint *c = map_next(&dir->checkpoints, &at); c != NULL;
         c = map_next(&dir->checkpoints, &at)) {
        if (c->gone > 0 && c->gone <= gone) {
            map_remove(&dir->checkpoints, slice_str(c->name));
            mem_free(c->name);
            mem_free(c);
        }
    }
}

static bool are_stale(const struct broker_dir *dir)
{
    return dir->checkpoints_gone > dir->checkpoints_gone_written;
}

void replicas_checkpoint_gone(struct broker_dir *dir, const char *name)
{
    note_gone(dir, find_or_add(dir, name));
    replicas_checkpoints_hurry(dir->broker);
}

void replicas_checkpoint_note_gone(struct broker_dir *dir, const char *name)
{
    struct replicas_checkpoint *c = replicas_checkpoint_find(dir, name);
    if (c != NULL && c->gone == 0) {
        note_gone(dir, c);
    }
}

static void note_found(struct broker_dir *dir, struct slice names, bool are_logs)
{
    for (size_t i = 0; i < names.len;) {
        const char *name = (const char *)names.data + i;
        struct replicas_checkpoint *c = find_or_add(dir, name);
        c->used = false;
        c->is_log |= are_logs;
        i += strlen(name) + 1;
    }
}

void replicas_checkpoints_prune(struct broker_dir *dir, struct slice logs, struct slice futures)
{
    size_t at = 0;
    for (struct replicas_checkpoint *c = map_next(&dir->checkpoints, &at); c != NULL;
         c = map_next(&dir->checkpoints, &at)) {
        c->used = true;
    }
    note_found(dir, logs, true);
    note_found(dir, futures, false);
    at = 0;
    for (struct replicas_checkpoint *c = map_next(&dir->checkpoints, &at); c != NULL;
         c = map_next(&dir->checkpoints, &at)) {
        if (c->used) {
            note_gone(dir, c);
            replicas_checkpoints_hurry(dir->broker);
        }
    }
}

/* ---- writing ---- */

/* A log that was just closed has everything flushed. */
static int64_t recovery_point_of(const struct replica *r)
{
    if (r->job != NULL) {
        return r->job->recovery_point;
    }
    return r->log == NULL ? r->part.log_end_offset : store_log_recovery_point(r->log);
}

static int64_t value_read(const struct replicas_checkpoint *c, enum column column)
{
    switch (column) {
    case HIGH_WATERMARK:
        return c->high_watermark;
    case RECOVERY_POINT:
        return c->recovery_point;
    case LOG_START:
        return c->log_start;
    case COMPACTED:
        return c->compacted;
    }
    UNREACHABLE();
}

static int64_t value_of(const struct replica *r, enum column column)
{
    switch (column) {
    case HIGH_WATERMARK:
        return r->part.high_watermark;
    case RECOVERY_POINT:
        return recovery_point_of(r);
    case LOG_START:
        return replica_local_start(r);
    case COMPACTED:
        return r->compaction.done_to;
    }
    UNREACHABLE();
}

/* Is it in the file? What is not there is 0, or was never compacted. */
static bool is_written(enum column column, int64_t value)
{
    return value > 0 || (value == 0 && column == COMPACTED) || column == HIGH_WATERMARK;
}

static void add_value(const struct replica *r, enum column column, int64_t value,
                      struct store_checkpoint *out)
{
    if (is_written(column, value)) {
        store_checkpoint_add(out, slice_str(r->topic), r->index, value);
    }
}

/* What is known of partitions whose logs are not opened yet, or could not be, stays as it was. */
static void add_unopened(const struct broker_dir *dir, enum column column,
                         struct store_checkpoint *out)
{
    size_t at = 0;
    for (const struct replicas_checkpoint *c = map_next(&dir->checkpoints, &at); c != NULL;
         c = map_next(&dir->checkpoints, &at)) {
        int64_t value = value_read(c, column);
        if (!c->used && is_written(column, value)) {
            struct store_dir_name name;
            store_dir_parse(c->name, &name);
            store_checkpoint_add(out, slice_str(name.topic), name.partition, value);
        }
    }
}

static int64_t future_value_of(const struct replica *r, const struct replica_move_view *future,
                               enum column column)
{
    switch (column) {
    case HIGH_WATERMARK:
        return min_i64(future->end_offset, r->part.high_watermark);
    case RECOVERY_POINT:
        return future->recovery_point;
    case LOG_START:
        return future->start_offset;
    case COMPACTED:
        return -1; /* its entry comes with the log itself */
    }
    UNREACHABLE();
}

static void fill_column(const struct broker_dir *dir, enum column column,
                        struct store_checkpoint *out)
{
    size_t at = 0;
    out->has_crc = column == LOG_START; /* a wrong digit would delete records */
    add_unopened(dir, column, out);
    for (struct replica *r = broker_replicas_next(dir->broker, &at); r != NULL;
         r = broker_replicas_next(dir->broker, &at)) {
        struct replica_move_view future;
        if (r->dir == dir && !r->never_opened) {
            add_value(r, column, value_of(r, column), out);
        }
        if (replica_move_view(r, &future) && future.to == dir) {
            add_value(r, column, future_value_of(r, &future, column), out);
        }
    }
}

static enum err write_file(const struct store_fs *fs, const struct log *log, const char *path,
                           const struct store_checkpoint *content)
{
    struct store_error why = {""};
    enum err e = store_checkpoint_write(fs, path, content, &why);
    if (e != ERR_NONE && e != ERR_NO_SPACE) {
        log_error(log, "replicas", "checkpoint not written", "reason=\"%s\"", why.text);
    }
    return e;
}

/* ---- in the background: the loop must not wait for the disk every few seconds ---- */

/* One writing of the checkpoints, and who waits for it. The lock is held while a file is replaced,
 * so that a newer writing can wait for that and stop the rest. */
struct replicas_checkpoint_job {
    struct broker_dir *dir;
    pthread_mutex_t lock;
    bool cancelled;
    bool again; /* another writing was asked for meanwhile, and in a hurry */
    bool wanted[COLUMNS];
    int64_t gone;      /* the logs that were gone by then */
    struct list waits; /* struct replicas_checkpoint_wait */
    enum err result;
    char *paths[COLUMNS];
    struct store_checkpoint contents[COLUMNS];
};

static void job_free(struct replicas_checkpoint_job *job)
{
    for (enum column column = HIGH_WATERMARK; column <= COMPACTED; column++) {
        mem_free(job->paths[column]);
        store_checkpoint_fini(&job->contents[column]);
    }
    pthread_mutex_destroy(&job->lock);
    mem_free(job);
}

static void job_work(void *arg)
{
    struct replicas_checkpoint_job *job = arg;
    const struct broker *broker = job->dir->broker;
    for (enum column column = HIGH_WATERMARK; column <= COMPACTED; column++) {
        pthread_mutex_lock(&job->lock);
        if (!job->cancelled && job->wanted[column] && job->result == ERR_NONE) {
            job->result =
                write_file(broker->fs, broker->log, job->paths[column], &job->contents[column]);
        }
        pthread_mutex_unlock(&job->lock);
    }
}

/* On a full disk, or without a descriptor left, the checkpoint that is there stays valid, only
 * older. */
static void note_result(struct broker_dir *dir, enum err e)
{
    if (e == ERR_NO_SPACE) {
        daemon_space_note_failure(dir->space, 0);
    }
    if ((e == ERR_IO || e == ERR_NOT_FOUND) && !dir->broker->replicas->ending) {
        broker_dir_fail(dir, "a checkpoint cannot be written");
    }
}

static void move_waits(struct list *from, struct list *to, const struct broker_dir *dir)
{
    LIST_EACH(node, from)
    {
        if (LIST_ENTRY(node, struct replicas_checkpoint_wait, node)->dir == dir) {
            list_remove(node);
            list_add_tail(to, node);
        }
    }
}

static void end_waits(struct list *waits)
{
    while (!list_empty(waits)) {
        struct replicas_checkpoint_wait *wait =
            LIST_ENTRY(waits->next, struct replicas_checkpoint_wait, node);
        list_remove(&wait->node);
        wait->written(wait);
    }
}

static bool has_waits(const struct broker_dir *dir)
{
    LIST_EACH(node, &dir->broker->replicas->checkpoint_waits)
    {
        if (LIST_ENTRY(node, struct replicas_checkpoint_wait, node)->dir == dir) {
            return true;
        }
    }
    return false;
}

static void note_starts_synced(const struct broker_dir *dir)
{
    size_t at = 0;
    for (struct replica *r = broker_replicas_next(dir->broker, &at); r != NULL;
         r = broker_replicas_next(dir->broker, &at)) {
        struct checkpointed_start *start = &r->checkpointed.start;
        if (r->future != NULL && r->future->to == dir) {
            r->checkpointed.future_start.synced = r->checkpointed.future_start.writing;
        }
        /* After that rename a restart reads the checkpoint of the other directory. */
        bool is_leaving = r->future != NULL && r->future->is_renaming;
        if (r->dir == dir && !is_leaving && start->writing > start->synced) {
            start->synced = start->writing;
            replica_check_low(r);
            replica_tell(r, BROKER_NEWS_START);
        }
    }
}

static void job_done(void *arg)
{
    struct replicas_checkpoint_job *job = arg;
    struct broker_dir *dir = job->dir;
    struct broker_replicas *replicas = dir->broker->replicas;
    enum err e = job->result;
    bool written = e == ERR_NONE && !job->cancelled;
    bool again = job->again;
    dir->checkpoint_lost |= !written;
    dir->checkpoint_job = NULL;
    if (written && job->wanted[LOG_START] && !replicas->stopped && !replicas->ending) {
        note_starts_synced(dir);
    }
    if (written) {
        note_written(dir, job->gone);
        end_waits(&job->waits);
    } else {
        move_waits(&job->waits, &replicas->checkpoint_waits, dir); /* for the next turn */
    }
    job_free(job);
    note_result(dir, e);
    if (e == ERR_NONE && (again || are_stale(dir) || has_waits(dir)) &&
        net_timer_is_set(&replicas->checkpoint_timer)) {
        /* What came meanwhile. That is no reason for other directories to write again. */
        net_timer_set(&replicas->checkpoint_timer, 0);
    }
}

static bool is_any_awaited(const struct list *waits, const struct broker_dir *dir)
{
    LIST_EACH(node, waits)
    {
        struct replicas_checkpoint_wait *wait =
            LIST_ENTRY(node, struct replicas_checkpoint_wait, node);
        if (wait->dir == dir && wait->is_awaited != NULL && wait->is_awaited(wait)) {
            return true;
        }
    }
    return false;
}

/* Those that wait for the next job wait for this one too. */
static bool job_is_awaited(const void *arg)
{
    const struct replicas_checkpoint_job *job = arg;
    return is_any_awaited(&job->waits, job->dir) ||
           is_any_awaited(&job->dir->broker->replicas->checkpoint_waits, job->dir);
}

static void job_start(struct broker_dir *dir, const bool wanted[COLUMNS])
{
    struct replicas_checkpoint_job *job = MEM_NEW(struct replicas_checkpoint_job);
    job->dir = dir;
    job->gone = dir->checkpoints_gone;
    list_init(&job->waits);
    move_waits(&dir->broker->replicas->checkpoint_waits, &job->waits, dir);
    pthread_mutex_init(&job->lock, NULL);
    for (enum column column = HIGH_WATERMARK; column <= COMPACTED; column++) {
        job->wanted[column] = wanted[column];
        if (wanted[column]) {
            job->paths[column] = path_of(dir, column);
            fill_column(dir, column, &job->contents[column]);
        }
    }
    dir->checkpoint_job = job;
    dir->checkpoint_lost = false;
    struct disk_op_type type = {"checkpoint", job_work, job_done, job_is_awaited};
    disk_watchdog_run(dir, dir->queue, type, job);
}

/* What a job has not written yet must not replace what is written from now on. */
static void job_cancel(struct replicas_checkpoint_job *job)
{
    if (job != NULL) {
        pthread_mutex_lock(&job->lock);
        job->cancelled = true;
        pthread_mutex_unlock(&job->lock);
    }
}

/* ---- at once ---- */

enum err replicas_checkpoints_write(struct broker_dir *dir)
{
    const struct broker *broker = dir->broker;
    job_cancel(dir->checkpoint_job);
    enum err e = ERR_NONE;
    for (enum column column = HIGH_WATERMARK; e == ERR_NONE && column <= COMPACTED; column++) {
        struct store_checkpoint content = {0};
        char *path = path_of(dir, column);
        fill_column(dir, column, &content);
        e = write_file(broker->fs, broker->log, path, &content);
        mem_free(path);
        store_checkpoint_fini(&content);
    }
    if (e == ERR_NONE) {
        note_written(dir, dir->checkpoints_gone);
    }
    return e;
}

/* Returns whether the file has to be written for it. */
static bool note_start(struct checkpointed_start *start, int64_t offset)
{
    start->writing = offset;
    return start->synced != offset;
}

/* Notes in `moved` which columns differ from what was written last, and takes them as written. */
static void note_moved(struct replica *r, bool moved[COLUMNS])
{
    int64_t recovery_point = recovery_point_of(r);
    moved[HIGH_WATERMARK] |= r->part.high_watermark != r->checkpointed.hw;
    moved[RECOVERY_POINT] |= recovery_point != r->checkpointed.recovery_point;
    moved[LOG_START] |= replica_local_start(r) != r->checkpointed.log_start;
    moved[LOG_START] |= note_start(&r->checkpointed.start, replica_local_start(r));
    moved[COMPACTED] |= r->compaction.done_to != r->checkpointed.compacted;
    r->checkpointed.hw = r->part.high_watermark;
    r->checkpointed.compacted = r->compaction.done_to;
    r->checkpointed.recovery_point = recovery_point;
    r->checkpointed.log_start = replica_local_start(r);
}

static void write_moved(struct broker_dir *dir)
{
    bool all = are_stale(dir) || dir->checkpoint_lost;
    bool moved[COLUMNS] = {all, all, all, all};
    size_t at = 0;
    if (!dir->online || dir->checkpoint_job != NULL) {
        return; /* the disk is slow: next time */
    }
    for (struct replica *r = broker_replicas_next(dir->broker, &at); r != NULL;
         r = broker_replicas_next(dir->broker, &at)) {
        if (r->dir == dir && !r->never_opened) {
            note_moved(r, moved);
        }
        if (r->future != NULL && r->future->to == dir) {
            moved[LOG_START] |= note_start(&r->checkpointed.future_start, r->future->start_offset);
        }
    }
    if (moved[HIGH_WATERMARK] || moved[RECOVERY_POINT] || moved[LOG_START] || moved[COMPACTED] ||
        has_waits(dir)) {
        job_start(dir, moved);
    }
}

static void on_timer(void *arg)
{
    struct broker *broker = arg;
    if (broker->replicas->stopped) {
        return;
    }
    replicas_checkpoints_start(broker);
    for (size_t i = 0; i < broker->dirs->count; i++) {
        write_moved(broker->dirs->items[i]);
    }
}

void replicas_checkpoints_start(struct broker *broker)
{
    struct net_timer *timer = &broker->replicas->checkpoint_timer;
    if (timer->loop == NULL) {
        net_timer_init(timer, broker->loop, on_timer, broker);
    }
    int64_t interval =
        settings_long(broker->settings, "replica.high.watermark.checkpoint.interval.ms");
    net_timer_set(timer, interval);
}

void replicas_checkpoints_rewrite(struct broker_dir *dir)
{
    dir->checkpoint_lost = true;
    replicas_checkpoints_hurry(dir->broker);
}

void replicas_checkpoint_wait(struct broker_dir *dir, struct replicas_checkpoint_wait *wait)
{
    wait->dir = dir;
    list_add_tail(&dir->broker->replicas->checkpoint_waits, &wait->node);
    if (dir->checkpoint_job == NULL) {
        replicas_checkpoints_hurry(dir->broker);
    }
}

void replicas_checkpoints_hurry(struct broker *broker)
{
    for (size_t i = 0; i < broker->dirs->count; i++) {
        struct replicas_checkpoint_job *job = broker->dirs->items[i]->checkpoint_job;
        if (job != NULL) {
            job->again = true;
        }
    }
    net_timer_set(&broker->replicas->checkpoint_timer, 0);
}

void replicas_checkpoints_stop(struct broker *broker)
{
    struct net_timer *timer = &broker->replicas->checkpoint_timer;
    if (timer->loop != NULL) {
        net_timer_stop(timer);
    }
}

void replicas_checkpoints_fini(struct broker_dir *dir)
{
    ASSERT(dir->checkpoint_job == NULL);
    size_t at = 0;
    for (struct replicas_checkpoint *c = map_next(&dir->checkpoints, &at); c != NULL;
         c = map_next(&dir->checkpoints, &at)) {
        mem_free(c->name);
        mem_free(c);
    }
    map_fini(&dir->checkpoints);
}
