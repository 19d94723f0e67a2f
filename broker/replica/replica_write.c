/* Who makes a write; see replica_write.h. */
#include "broker/replica/replica_write.h"

#include <pthread.h>

#include "base/mem.h"
#include "broker/replica/dirs.h"

enum {
    LARGE_BYTES = 256 << 10, /* handing over such a write costs a tenth of making it */
    PATIENCE_MS = 2000       /* then the loop waits for it */
};

/* Lives until the queue is done with it, which may be after the replica. */
struct replica_write {
    struct replica *replica; /* NULL: it is over */
    struct replica_writer *writer;
    struct net_timer patience;
    pthread_mutex_t lock; /* held by who writes; guards the rest */
    bool is_made;
    struct store_write write;
};

/* By a thread or by the loop, whoever comes first; the other one waits for it. */
static void make(void *arg)
{
    struct replica_write *w = arg;
    pthread_mutex_lock(&w->lock);
    if (!w->is_made) {
        store_write_run(&w->write);
        w->is_made = true;
    }
    pthread_mutex_unlock(&w->lock);
}

static struct replica_write *take(struct replica *r)
{
    struct replica_write *w = r->write;
    net_timer_stop(&w->patience);
    make(w);
    w->replica = NULL;
    r->write = NULL;
    return w;
}

void replica_write_finish(struct replica *r)
{
    if (replica_is_writing(r)) {
        struct replica_write *w = take(r);
        enum err e = store_log_write_done(r->log, &w->write);
        w->writer->written(w->writer, r, replica_is_online(r) ? e : ERR_IO);
    }
}

void replica_write_give_up(struct replica *r, enum err e)
{
    if (replica_is_writing(r)) {
        struct replica_write *w = take(r);
        store_write_drop(&w->write);
        w->writer->written(w->writer, r, e);
    }
}

static void on_overdue(void *arg)
{
    struct replica *r = arg;
    log_warn(r->broker->log, "replica", "a write stands still", "partition=%s-%d dir=%s ms=%d",
             r->topic, r->index, r->dir->path, PATIENCE_MS);
    replica_write_finish(r);
}

static void on_made(void *arg)
{
    struct replica_write *w = arg;
    if (w->replica != NULL) {
        replica_write_finish(w->replica);
    }
    pthread_mutex_destroy(&w->lock);
    mem_free(w);
}

/* Followers have their own, and so do not wait behind clients. */
static struct net_work_queue *queue_of(const struct replica *r)
{
    return r->part.role == PARTITION_ROLE_LEADER ? r->dir->write_queue : r->dir->follow_queue;
}

/* Writes are half of what a Produce costs: on two cores the other one has the rest, and no time. */
static bool loop_needs_relief(const struct broker *broker, size_t bytes)
{
    return net_bulk_is_due(broker->bulk, broker->loop, bytes) &&
           (broker->bulk->cores > 2 || broker->bulk->always);
}

/* A move to another directory ends at a moment without a write, and there might be none. */
static bool is_for_a_thread(const struct replica *r, size_t bytes)
{
    return queue_of(r) != NULL && r->move == NULL &&
           (bytes >= LARGE_BYTES || store_log_append_allocates(r->log, bytes) ||
            loop_needs_relief(r->broker, bytes));
}

void replica_write(struct replica *r, struct slice batches, int64_t now_ms,
                   struct replica_writer *writer)
{
    ASSERT(!replica_is_writing(r));
    struct store_write write;
    enum err e = is_for_a_thread(r, batches.len)
                     ? store_log_write_begin(r->log, batches, now_ms, &write)
                     : ERR_UNSUPPORTED;
    if (e != ERR_NONE) {
        e = e == ERR_UNSUPPORTED ? store_log_append(r->log, &batches, 1, now_ms) : e;
        writer->written(writer, r, e);
        return;
    }
    r->write = MEM_NEW(struct replica_write);
    *r->write = (struct replica_write){.replica = r, .writer = writer, .write = write};
    pthread_mutex_init(&r->write->lock, NULL);
    net_timer_init(&r->write->patience, r->broker->loop, on_overdue, r);
    net_timer_set(&r->write->patience, PATIENCE_MS);
    net_work_on(queue_of(r), make, on_made, r->write);
}

void replica_writes_start(struct broker_dir *dir)
{
    const struct broker *broker = dir->broker;
    if (broker->bulk != NULL && broker->bulk->count > 0) {
        int threads = settings_int(broker->given, "num.io.threads");
        dir->write_queue = net_work_queue_new(broker->loop, "craft-write", threads);
        dir->follow_queue = net_work_queue_new(broker->loop, "craft-follow", threads);
    }
}

static void stop(struct net_work_queue **of_dir)
{
    struct net_work_queue *queue = *of_dir;
    *of_dir = NULL; /* those who are told of one write may ask for the next */
    net_work_queue_free(queue);
}

void replica_writes_stop(struct broker_dir *dir)
{
    stop(&dir->write_queue);
    stop(&dir->follow_queue);
}
