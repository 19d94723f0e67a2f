/* The life of a share partition, and the step that follows each event of it. */
#include "base/mem.h"
#include "broker/queues/private.h"

/* A pinned file keeps a deleted segment on the disk, so an unclaimed read is given up. */
enum { COLD_READ_KEPT_MS = 1000 };

static struct slice id_of(struct broker_queues *queues, const struct share_key *key)
{
    buf_reset(&queues->scratch);
    buf_put(&queues->scratch, &key->topic_id, sizeof key->topic_id);
    buf_put_i32(&queues->scratch, key->partition);
    buf_put_slice(&queues->scratch, key->group);
    return buf_slice(&queues->scratch);
}

struct queue_partition *queue_partition_find(struct broker_queues *queues,
                                             const struct share_key *key)
{
    return map_get(&queues->partitions, id_of(queues, key));
}

/* ---- the step ---- */

static bool has_records(const struct queue_partition *p, int64_t end_offset)
{
    struct share_demand any = {
        .end_offset = end_offset, .now_ms = queue_now_ms(p), .records_max = 1};
    int64_t first = 0;
    int64_t last = 0;
    return queue_partition_serves(p) && (p->cold == NULL || !p->cold->waiting) &&
           share_window_plan(&p->window, &any, &first, &last);
}

/* Those that are woken and go on waiting move behind the others. */
static void serve(struct queue_partition *p, int64_t end_offset)
{
    struct list woken;
    bool all = p->wake_all;
    p->wake_all = false;
    list_init(&woken);
    while (!list_empty(&p->waiting) && (all || has_records(p, end_offset))) {
        struct queue_use *use = LIST_ENTRY(p->waiting.next, struct queue_use, in_waiting);
        list_remove(&use->in_waiting);
        list_add_tail(&woken, &use->in_waiting);
        use->wake(use);
    }
    list_move_all(&p->waiting, &woken);
}

static int64_t age_cold_read(struct queue_partition *p, int64_t now_ms)
{
    if (p->cold == NULL || p->cold->waiting) {
        p->cold_until_ms = 0;
        return INT64_MAX;
    }
    p->cold_until_ms = p->cold_until_ms == 0 ? now_ms + COLD_READ_KEPT_MS : p->cold_until_ms;
    if (now_ms < p->cold_until_ms) {
        return p->cold_until_ms;
    }
    queue_headers_free(p->cold);
    p->cold = NULL;
    return INT64_MAX;
}

static void step(void *arg)
{
    struct queue_partition *p = arg;
    struct replica *r = NULL;
    int64_t now_ms = queue_now_ms(p);
    p->step_deferred = false;
    enum err e = queue_partition_leader(p, &r);
    if (e != ERR_NONE || p->failure != ERR_NONE) {
        queue_partition_drop(p, e != ERR_NONE ? e : p->failure);
        return;
    }
    if (list_empty(&p->data.node)) {
        replica_wait_data(r, &p->data, true);
    }
    queue_partition_configure(p);
    int64_t due_ms = INT64_MAX;
    if (p->loaded && !p->reading) {
        p->queues->totals.locks_expired += share_window_expire(&p->window, now_ms);
        share_window_retain(&p->window, r->part.log_start_offset);
        due_ms = queue_letters_step(p, r);
    }
    due_ms = min_i64(due_ms, queue_state_step(p, r));
    serve(p, queue_partition_end(p, r));
    due_ms = min_i64(due_ms, age_cold_read(p, now_ms));
    due_ms = min_i64(due_ms, p->reading ? INT64_MAX : share_window_due_ms(&p->window, now_ms));
    /* A timer that fires early costs one step, which is less than moving it at every step. */
    if (due_ms < (net_timer_is_set(&p->timer) ? net_timer_due_ms(&p->timer) : INT64_MAX)) {
        net_timer_set(&p->timer, due_ms - now_ms);
    }
}

static void on_timer(void *arg)
{
    queue_partition_kick(arg);
}

static void on_replica(struct replica_wait *wait)
{
    queue_partition_kick(container_of(wait, struct queue_partition, data));
}

/* ---- life ---- */

struct queue_partition *queue_partition_new(struct broker_queues *queues,
                                            const struct share_key *key, const struct replica *r)
{
    struct slice id = id_of(queues, key);
    struct queue_partition *p = mem_zalloc(1, sizeof *p + id.len);
    memcpy(p->id, id.data, id.len);
    p->id_len = id.len;
    p->queues = queues;
    p->key = *key;
    p->key.group.data = p->id + id.len - key->group.len;
    p->leader_epoch = r->part.state.leader_epoch;
    p->settings_offset = INT64_MIN;
    p->oldest.offset = -1;
    p->step = step;
    p->data = (struct replica_wait){.wake = on_replica, .note = on_replica};
    list_init(&p->data.node);
    list_init(&p->uses);
    list_init(&p->waiting);
    list_init(&p->acks_queued);
    list_init(&p->acks_sent);
    net_timer_init(&p->timer, queues->broker->loop, on_timer, p);
    map_put(&queues->partitions, slice_of(p->id, p->id_len), p);
    queue_partition_kick(p);
    return p;
}

void queue_partition_drop(struct queue_partition *p, enum err e)
{
    map_remove(&p->queues->partitions, slice_of(p->id, p->id_len));
    LIST_EACH(node, &p->uses)
    {
        struct queue_use *use = LIST_ENTRY(node, struct queue_use, in_uses);
        list_remove(node);
        use->partition = NULL;
        use->dropped = e;
    }
    queue_acks_end(&p->acks_sent, e);
    queue_acks_end(&p->acks_queued, e);
    while (!list_empty(&p->waiting)) {
        struct queue_use *use = LIST_ENTRY(p->waiting.next, struct queue_use, in_waiting);
        list_remove(&use->in_waiting);
        use->wake(use);
    }
    if (p->step_deferred) {
        net_undefer(p->queues->broker->loop, step, p);
    }
    list_remove(&p->data.node);
    net_timer_stop(&p->timer);
    queue_state_fini(p);
    queue_letters_fini(p);
    queue_headers_free(p->cold);
    queue_headers_free(p->oldest.read);
    share_window_fini(&p->window);
    mem_free(p);
}
