/* See close.h. */
#include "broker/replica/log/close.h"

#include "base/mem.h"
#include "broker/replica/log/flush.h"
#include "broker/replica/log/log.h"
#include "broker/replica/log/producers.h"
#include "broker/replica/logdir/descriptors.h"
#include "broker/replica/logdir/dirs.h"
#include "broker/replica/replicas.h"
#include "store/log/bulk_sync.h"
#include "store/log/resume.h"

/* They mostly wait. This is the depth of a SATA disk's queue. */
enum { CLOSE_THREADS = 32 };

/* ---- two syncs for all logs of a directory ---- */

enum {
    BULK_LOGS_MIN = 16,           /* fewer are synced as quickly one by one */
    SMALL_FILES_BYTES = 32 << 10, /* the pages of a log's indexes, epochs, names and inodes */
    /* Other programs' dirty bytes that are worth waiting for: a disk writes so many in the time of
     * one log's syncs. */
    FOREIGN_BYTES_PER_LOG = 256 << 10,
    /* Of those and of records, since nobody can tell them apart: a few seconds of writing. */
    DATA_BYTES_MAX = 512 << 20,
};

struct bulk {
    struct broker_dir *dir;
    struct store_log **logs;
    size_t count;
    uint64_t bytes_max; /* that may be dirty on the machine */
    enum err result;
};

/* Leaves out the logs for which the step is not possible, as on a full disk. */
static enum err bulk_step(struct bulk *b, bool renames)
{
    size_t kept = 0;
    for (size_t i = 0; i < b->count; i++) {
        struct store_log *log = b->logs[i];
        enum err e = renames ? store_log_bulk_rename(log) : store_log_bulk_write(log, b->dir->path);
        if (e == ERR_IO) {
            return e;
        }
        if (e == ERR_NONE) {
            b->logs[kept++] = log;
        }
    }
    b->count = kept;
    return store_bulk_sync(b->dir->broker->fs, b->dir->lock_fd, b->bytes_max);
}

static void run_bulk(void *arg)
{
    struct bulk *b = arg;
    b->result = store_bulk_sync(b->dir->broker->fs, b->dir->lock_fd, 0); /* is it supported? */
    if (b->result == ERR_NONE || b->result == ERR_WOULD_BLOCK) {
        b->result = bulk_step(b, false);
    }
    if (b->result == ERR_NONE) {
        b->result = bulk_step(b, true);
    }
    for (size_t i = 0; b->result == ERR_NONE && i < b->count; i++) {
        store_log_bulk_done(b->logs[i]);
    }
}

static void end_bulk(void *arg)
{
    const struct bulk *b = arg;
    struct broker_dir *dir = b->dir;
    if (b->result == ERR_WOULD_BLOCK || b->result == ERR_UNSUPPORTED) {
        log_info(dir->broker->log, "replicas", "syncing each log", "dir=%s reason=\"%s\"",
                 dir->path,
                 b->result == ERR_UNSUPPORTED
                     ? "syncfs needs Linux 5.17, and ext4 or XFS on a block device"
                     : "syncfs could take too long");
    } else if (b->result != ERR_NONE) {
        log_error(dir->broker->log, "replicas", "file system not synced",
                  "dir=%s error=%s reason=\"%s\"", dir->path, err_name(b->result),
                  store_cause(b->result));
        dir->left_dirty = true;
    }
}

/* Returns the unsynced bytes of its records. */
static uint64_t gather_bulk(struct bulk *b, struct broker_dir *dir)
{
    uint64_t bytes = 0;
    size_t at = 0;
    *b = (struct bulk){.dir = dir, .logs = mem_zalloc(dir->logs + 1, sizeof(struct store_log *))};
    for (struct replica *r; (r = broker_replicas_next(dir->broker, &at)) != NULL;) {
        if (r->dir == dir && replica_is_online(r) && store_log_needs_sync(r->log)) {
            b->logs[b->count++] = r->log;
            bytes += replica_unsynced_bytes(r);
        }
    }
    return bytes;
}

void replica_logs_sync_in_bulk(struct broker *broker)
{
    struct bulk bulks[BROKER_DIRS_MAX];
    size_t count = broker->dirs->count;
    uint64_t record_bytes = 0;
    size_t logs = 0;
    for (size_t i = 0; i < count; i++) {
        record_bytes += gather_bulk(&bulks[i], broker->dirs->items[i]);
        logs += bulks[i].count;
    }
    struct net_work_queue *queue = net_work_queue_new(broker->loop, "craft-close", (int)count);
    for (size_t i = 0; i < count; i++) {
        struct bulk *b = &bulks[i];
        b->bytes_max = logs * SMALL_FILES_BYTES +
                       min_size(record_bytes + b->count * FOREIGN_BYTES_PER_LOG, DATA_BYTES_MAX);
        if (b->count >= BULK_LOGS_MIN && b->dir->lock_fd >= 0) {
            net_work_on(queue, run_bulk, end_bulk, b);
        }
    }
    net_work_queue_free(queue);
    for (size_t i = 0; i < count; i++) {
        mem_free(bulks[i].logs);
    }
}

/* ---- each log by itself ---- */

/* Returns when everything that `submit` has queued is done. */
static void for_all_logs(struct broker *broker,
                         void (*submit)(struct replica *r, struct net_work_queue *queue))
{
    struct net_work_queue *queues[BROKER_DIRS_MAX] = {0};
    size_t count = broker->dirs->count;
    int threads = descriptors_limit_threads(net_spared_descriptors(), count, CLOSE_THREADS);
    for (size_t i = 0; i < count; i++) {
        size_t at = 0;
        queues[i] = net_work_queue_new(broker->loop, "craft-close", threads);
        for (struct replica *r; (r = broker_replicas_next(broker, &at)) != NULL;) {
            if (r->dir == broker->dirs->items[i] && r->log != NULL) {
                submit(r, queues[i]);
            }
        }
    }
    for (size_t i = 0; i < count; i++) {
        net_work_queue_free(queues[i]);
    }
}

/* A failed sync leaves the log offline, so the journal meets the error too. */
static void flush_log(void *log)
{
    (void)!store_log_flush(log);
}

static void submit_flush(struct replica *r, struct net_work_queue *queue)
{
    if (r->dir->online && store_log_is_journaled(r->log)) {
        net_work_on(queue, flush_log, NULL, r->log);
    }
}

void replica_logs_flush_journaled(struct broker *broker)
{
    for_all_logs(broker, submit_flush);
}

struct closing {
    struct hosted_log *hosted;
    const struct store_fs *fs;
    struct store_log *log;
    struct store_snapshot producers;
    enum err saved;
    enum err closed;
};

static void close_log(void *arg)
{
    struct closing *c = arg;
    if (c->saved == ERR_NONE) {
        c->saved = replica_snapshot_write(&c->producers, c->fs, c->log);
    }
    c->closed = store_log_close_resumable(c->log, &c->producers);
    mem_free(c->producers.entries);
}

static void on_closed(void *arg)
{
    struct closing *c = arg;
    hosted_log_note_closed(c->hosted, c->closed);
    c->hosted->dir->left_dirty |= c->saved != ERR_NONE;
    mem_free(c);
}

static void submit_close(struct replica *r, struct net_work_queue *queue)
{
    struct closing *c = MEM_NEW(struct closing);
    *c = (struct closing){.hosted = &r->hosted, .fs = r->broker->fs, .log = r->log};
    replica_flush_detach(r);
    if (replica_is_online(r)) {
        c->producers = replica_log_snapshot(r);
    } else { /* the producer state may lack the last write */
        c->saved = ERR_IO;
    }
    /* The checkpoint of the recovery point is written after this: everything is flushed then. */
    r->part.log_end_offset = store_log_end_offset(r->log);
    r->log = NULL;
    net_work_on(queue, close_log, on_closed, c);
}

void replica_logs_close(struct broker *broker)
{
    for_all_logs(broker, submit_close);
}
