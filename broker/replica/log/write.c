/* Who makes a write; see write.h. */
#include "broker/replica/log/write.h"

#include <pthread.h>

#include "base/mem.h"
#include "broker/replica/replicas_private.h"

enum {
    LARGE_BYTES = 256 << 10, /* handing over such a write costs a tenth of making it */
    /* A directory is slow when writes take so much of a window of the main loop's time, */
    WINDOW_US = 200 * 1000,
    WINDOW_SPENT_US_MAX = 150 * 1000,
    /* or when a write on a thread takes this long. It counts as slow for a while after that. */
    SLOW_WRITE_US = 100 * 1000,
    SLOW_FOR_US = 2000 * 1000,
    /* The watchdog counts its ticks, so that a pause of the whole process is not a stall. */
    TICK_MS = 500,
    STALL_TICKS = 4,  /* without the end of any write */
    STUCK_TICKS = 60, /* of a single write, while others end */
};

/* The writes that the threads of one directory have been given. */
struct replica_writes {
    struct list pending; /* struct replica_write */
    struct net_timer watchdog;
    int idle_ticks; /* since a write ended */
    bool stalled;
    int64_t slow_until_us;
    int64_t window_start_us;
    int64_t window_spent_us;
};

/* Lives until the queue is done with it, which may be after the replica. */
struct replica_write {
    struct list node;
    struct broker_dir *dir;
    struct replica *replica; /* NULL: it is over */
    struct replica_writer *writer;
    struct replica_claim claim; /* of the replica's name, if it was deleted meanwhile */
    int64_t queued_us;
    int running_ticks;
    atomic_bool taken;    /* by the thread that makes it, or by the loop that cancels it */
    pthread_mutex_t lock; /* held by the thread while it writes */
    struct store_write write;
};

/* ---- the watchdog ---- */

static void set_stalled(struct broker_dir *dir, bool stalled)
{
    struct broker *broker = dir->broker;
    if (dir->writes->stalled == stalled) {
        return;
    }
    dir->writes->stalled = stalled;
    if (stalled) {
        log_warn(broker->log, "replica", "writes stall, heartbeats are held back", "dir=%s",
                 dir->path);
    } else {
        log_info(broker->log, "replica", "writes go on", "dir=%s", dir->path);
        broker->tell(broker, BROKER_NEWS_HEARTBEAT, NULL);
    }
}

static void on_tick(void *arg)
{
    struct broker_dir *dir = arg;
    struct replica_writes *writes = dir->writes;
    bool stuck = false;
    LIST_EACH(node, &writes->pending)
    {
        struct replica_write *w = LIST_ENTRY(node, struct replica_write, node);
        w->running_ticks += w->replica != NULL && atomic_load(&w->taken);
        stuck = stuck || w->running_ticks >= STUCK_TICKS;
    }
    bool busy = !list_empty(&writes->pending);
    writes->idle_ticks = busy ? writes->idle_ticks + 1 : 0;
    set_stalled(dir, stuck || writes->idle_ticks > STALL_TICKS);
    if (busy) {
        net_timer_set(&writes->watchdog, TICK_MS);
    }
}

bool replica_writes_are_stalled(const struct broker *broker)
{
    for (size_t i = 0; i < broker->dirs->count; i++) {
        const struct replica_writes *writes = broker->dirs->items[i]->writes;
        if (writes != NULL && writes->stalled && broker->dirs->items[i]->online) {
            return true;
        }
    }
    return false;
}

/* ---- on a thread ---- */

static void make(void *arg)
{
    struct replica_write *w = arg;
    pthread_mutex_lock(&w->lock);
    if (!atomic_exchange(&w->taken, true)) {
        store_write_run(&w->write);
    }
    pthread_mutex_unlock(&w->lock);
}

static struct replica_write *detach(struct replica *r)
{
    struct replica_write *w = r->write;
    w->replica = NULL;
    r->write = NULL;
    list_remove(&w->claim.node);
    return w;
}

bool replica_write_cancel(struct replica *r, enum err e)
{
    if (replica_is_writing(r) && !atomic_exchange(&r->write->taken, true)) {
        struct replica_write *w = detach(r);
        store_log_write_cancel(r->log, &w->write);
        w->writer->written(w->writer, r, e);
    }
    return !replica_is_writing(r);
}

void replica_write_give_up(struct replica *r, enum err e)
{
    if (!replica_write_cancel(r, e)) {
        struct replica_write *w = detach(r);
        pthread_mutex_lock(&w->lock);
        pthread_mutex_unlock(&w->lock);
        store_write_drop(&w->write);
        w->writer->written(w->writer, r, e);
    }
}

void replica_write_claim_name(struct replica *r)
{
    if (list_empty(&r->write->claim.node)) {
        r->write->claim.dir = r->dir;
        r->write->claim.name = store_dir_format(slice_str(r->topic), r->index);
        list_add_tail(&r->broker->replicas->claims, &r->write->claim.node);
    }
}

static void finish(struct replica *r)
{
    struct replica_write *w = detach(r);
    enum err e = store_log_write_done(r->log, &w->write);
    w->writer->written(w->writer, r, replica_is_online(r) ? e : ERR_IO);
    if (r->change_waits || r->move != NULL) {
        r->broker->replicas->write_ended(r);
    }
}

static void on_made(void *arg)
{
    struct replica_write *w = arg;
    struct replica_writes *writes = w->dir->writes;
    int64_t now_us = net_now_us(w->dir->broker->loop);
    if (now_us - w->queued_us > SLOW_WRITE_US) {
        writes->slow_until_us = now_us + SLOW_FOR_US;
    }
    list_remove(&w->node);
    writes->idle_ticks = 0;
    if (w->replica != NULL) {
        finish(w->replica);
    }
    pthread_mutex_destroy(&w->lock);
    mem_free(w);
}

/* ---- who writes ---- */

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

/* A move to another directory ends at a moment without a write: the sooner, the fewer there are. */
static bool is_large(const struct replica *r, size_t bytes)
{
    const struct net_bulk *bulk = r->broker->bulk;
    return bulk != NULL && bulk->count > 0 && r->move == NULL &&
           (bytes >= LARGE_BYTES || store_log_append_allocates(r->log, bytes) ||
            loop_needs_relief(r->broker, bytes));
}

static void note_loop_write(struct broker_dir *dir, int64_t start_us)
{
    struct replica_writes *writes = dir->writes;
    int64_t now_us = net_now_us(dir->broker->loop);
    if (start_us - writes->window_start_us > WINDOW_US) {
        writes->window_start_us = start_us;
        writes->window_spent_us = 0;
    }
    writes->window_spent_us += now_us - start_us;
    if (writes->window_spent_us > WINDOW_SPENT_US_MAX) {
        writes->slow_until_us = now_us + SLOW_FOR_US;
    }
}

static void give_to_thread(struct replica *r, const struct store_write *write,
                           struct replica_writer *writer, int64_t now_us)
{
    struct replica_writes *writes = r->dir->writes;
    struct replica_write *w = MEM_NEW(struct replica_write);
    *w = (struct replica_write){
        .dir = r->dir, .replica = r, .writer = writer, .queued_us = now_us, .write = *write};
    pthread_mutex_init(&w->lock, NULL);
    list_init(&w->claim.node);
    list_add_tail(&writes->pending, &w->node);
    if (!net_timer_is_set(&writes->watchdog)) {
        net_timer_set(&writes->watchdog, TICK_MS);
    }
    r->write = w;
    net_work_on(queue_of(r), make, on_made, w);
}

void replica_write(struct replica *r, struct slice batches, int64_t now_ms,
                   struct replica_writer *writer)
{
    ASSERT(!replica_is_writing(r));
    if (replica_lacks_space(r)) {
        writer->written(writer, r, ERR_KAFKA_STORAGE_ERROR);
        return;
    }
    if (queue_of(r) == NULL) {
        writer->written(writer, r, store_log_append(r->log, &batches, 1, now_ms));
        return;
    }
    const struct replica_writes *writes = r->dir->writes;
    int64_t start_us = net_now_us(r->broker->loop);
    bool is_slow = start_us < writes->slow_until_us || writes->idle_ticks > 1;
    struct store_write write;
    enum err e = is_slow || is_large(r, batches.len)
                     ? store_log_write_begin(r->log, batches, now_ms, &write)
                     : ERR_UNSUPPORTED;
    if (e == ERR_NONE) {
        give_to_thread(r, &write, writer, start_us);
        return;
    }
    if (e == ERR_UNSUPPORTED) {
        e = store_log_append(r->log, &batches, 1, now_ms);
        note_loop_write(r->dir, start_us);
    }
    writer->written(writer, r, e);
}

/* ---- start and end ---- */

void replica_writes_start(struct broker_dir *dir)
{
    const struct broker *broker = dir->broker;
    if (broker->bulk != NULL) {
        int threads = settings_int(broker->given, "num.io.threads");
        dir->write_queue = net_work_queue_new(broker->loop, "craft-write", threads);
        dir->follow_queue = net_work_queue_new(broker->loop, "craft-follow", threads);
        dir->writes = MEM_NEW(struct replica_writes);
        list_init(&dir->writes->pending);
        net_timer_init(&dir->writes->watchdog, broker->loop, on_tick, dir);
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
    if (dir->writes != NULL) {
        net_timer_stop(&dir->writes->watchdog);
        mem_free(dir->writes);
        dir->writes = NULL;
    }
}
