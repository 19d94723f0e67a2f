/* Operations on any backend: queues, retries and deadlines. See objects.h. */
#include "objects/objects.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/mem.h"
#include "base/prng.h"
#include "metadata/settings/settings.h"
#include "net/net.h"
#include "objects/monitor.h"
#include "objects/store.h"

enum {
    SMALL_BYTES_MAX = 256 * 1024,
    BACKOFF_FIRST_MS = 50,
    BACKOFF_MAX_MS = 5000,
    /* Of a transfer, which may take longer than the time for retries before it fails. */
    ATTEMPTS_MIN = 3,
};

/* One connection to S3 carries 50 to 100 MB/s. */
static const int attempts_max[OBJECTS_LANES] = {
    [OBJECTS_SMALL] = 16, [OBJECTS_UPLOADS] = 4, [OBJECTS_DOWNLOADS] = 16};

struct lane {
    struct list queue;
    int running;
    const char *failure; /* why an attempt has failed; NULL: the last one has not */
};

struct objects {
    struct net_loop *loop;
    struct objects_backend backend;
    char *prefix;
    char *name;
    int64_t timeout_ms;
    struct prng prng;
    struct list ops;
    struct lane lanes[OBJECTS_LANES];
    struct net_timer dispatch;
    struct net_work_queue *frees;
    struct objects_monitor monitor;
};

struct objects_op {
    struct objects *store;
    struct list in_ops;
    struct list in_queue;
    objects_fn *done; /* NULL: cancelled or timed out; freed when the backend lets go */
    void *arg;
    struct objects_attempt attempt;
    struct arena arena; /* of the request */
    struct buf body;
    bool is_running;
    int attempts;
    bool has_moved; /* in this attempt, before the deadline was last extended */
    int64_t retry_until_ms;
    struct net_timer deadline;
    struct net_timer backoff;
};

static struct lane *lane_of(const struct objects_op *op)
{
    return &op->store->lanes[op->attempt.request.lane];
}

/* ---- health ---- */

static void note_outcome(struct objects_op *op, enum err e, const char *why)
{
    struct objects_monitor *monitor = &op->store->monitor;
    objects_monitor_note(monitor, &op->attempt.request, e, why);
    lane_of(op)->failure = e == ERR_NONE || e == ERR_NOT_FOUND ? NULL : monitor->last->why;
}

struct objects_health objects_health(const struct objects *store)
{
    return objects_monitor_health(&store->monitor);
}

void objects_report_damage(struct objects *store, const char *why)
{
    objects_monitor_note_damage(&store->monitor, why);
}

/* ---- the end of an operation ---- */

static void leave_backend(struct objects_op *op)
{
    op->is_running = false;
    lane_of(op)->running--;
    net_timer_set(&op->store->dispatch, 0);
}

static void detach(struct objects_op *op)
{
    op->done = NULL;
    list_remove(&op->in_ops);
    list_remove(&op->in_queue);
    net_timer_stop(&op->deadline);
    net_timer_stop(&op->backoff);
}

/* Unmapping a segment takes milliseconds, for which the loop must not stall. */
static void free_body(struct objects_op *op)
{
    if (op->body.len > SMALL_BYTES_MAX) {
        net_work_on(op->store->frees, mem_free, NULL, op->body.data);
    } else {
        buf_fini(&op->body);
    }
    op->body = (struct buf){0};
}

static void op_free(struct objects_op *op)
{
    objects_outcome_reset(&op->attempt.outcome);
    arena_fini(&op->arena);
    buf_fini(&op->body);
    mem_free(op);
}

void objects_cancel(struct objects_op *op)
{
    if (op == NULL) {
        return;
    }
    detach(op);
    const struct objects_backend *backend = &op->store->backend;
    if (op->is_running && backend->cancel(backend->state, &op->attempt)) {
        leave_backend(op);
    }
    if (!op->is_running) {
        op_free(op);
    }
}

/* The callback may close the store. */
static void finish(struct objects_op *op)
{
    struct objects_outcome *outcome = &op->attempt.outcome;
    struct objects_result result = {.error = outcome->error, .why = outcome->why};
    if (outcome->error == ERR_NONE) {
        for (size_t i = 0; i < outcome->count; i++) {
            outcome->entries[i].key += strlen(op->store->prefix);
        }
        result.body = outcome->body;
        outcome->body = (struct buf){0};
        result.entries = outcome->entries;
        result.count = outcome->count;
        result.next_page = outcome->next_page;
    }
    objects_fn *done = op->done;
    detach(op);
    free_body(op);
    done(op->arg, &result);
    buf_fini(&result.body);
    op_free(op);
}

/* An operation may wait in the queue of a store that works, and a transfer may be slow. */
static void on_deadline(void *arg)
{
    struct objects_op *op = arg;
    struct objects *store = op->store;
    if (op->is_running ? atomic_exchange(&op->attempt.has_moved, false)
                       : op->attempts == 0 && lane_of(op)->failure == NULL) {
        op->has_moved = op->is_running;
        net_timer_set(&op->deadline, store->timeout_ms);
        return;
    }
    if (!op->is_running && op->attempts > 0) {
        finish(op); /* with the error of its last attempt */
        return;
    }
    char why[OBJECTS_WHY_MAX];
    if (op->is_running) {
        snprintf(why, sizeof why, "no response within %" PRId64 " ms (craft.remote.timeout.ms)",
                 store->timeout_ms);
        note_outcome(op, ERR_IO, why);
    } else {
        snprintf(why, sizeof why, "%s", lane_of(op)->failure);
    }
    objects_fn *done = op->done;
    void *done_arg = op->arg;
    objects_cancel(op);
    done(done_arg, &(struct objects_result){.error = ERR_IO, .why = why});
}

/* ---- attempts ---- */

static void enqueue(void *arg)
{
    struct objects_op *op = arg;
    struct list *queue = &lane_of(op)->queue;
    list_add_before(op->attempts > 0 ? queue->next : queue, &op->in_queue);
    net_timer_set(&op->store->dispatch, 0);
}

static void restart_clock(struct objects_op *op)
{
    op->retry_until_ms = net_now_ms(op->store->loop) + op->store->timeout_ms;
    net_timer_set(&op->deadline, op->store->timeout_ms);
}

static void start_attempt(struct objects_op *op)
{
    struct objects *store = op->store;
    list_remove(&op->in_queue);
    if (op->attempts++ == 0) {
        restart_clock(op);
    }
    objects_outcome_reset(&op->attempt.outcome);
    op->attempt.has_moved = false;
    op->has_moved = false;
    op->is_running = true;
    lane_of(op)->running++;
    store->monitor.requests++;
    store->backend.start(store->backend.state, &op->attempt);
}

static void dispatch(void *arg)
{
    struct objects *store = arg;
    for (int i = 0; i < OBJECTS_LANES; i++) {
        struct lane *lane = &store->lanes[i];
        while (lane->running < attempts_max[i] && !list_empty(&lane->queue)) {
            start_attempt(LIST_ENTRY(lane->queue.next, struct objects_op, in_queue));
        }
    }
}

/* A backend's success must be what was requested. */
static void check_outcome(const struct objects_request *request, struct objects_outcome *outcome)
{
    if (request->verb == OBJECTS_GET && outcome->body.len < request->range.length) {
        objects_fail(outcome, ERR_CORRUPT, "%s ends before byte %" PRIu64, request->key,
                     request->range.position + request->range.length);
    }
    for (size_t i = 0; i < outcome->count; i++) {
        if (strncmp(outcome->entries[i].key, request->key, strlen(request->key)) != 0) {
            objects_fail(outcome, ERR_IO, "the listing of %s has other keys", request->key);
        }
    }
}

static bool maybe_retry(struct objects_op *op)
{
    struct objects *store = op->store;
    int64_t cap_ms =
        min_i64((int64_t)BACKOFF_FIRST_MS << min_i64(op->attempts - 1, 10), BACKOFF_MAX_MS);
    int64_t wait_ms = prng_range(&store->prng, cap_ms / 2, cap_ms);
    if (op->attempts < ATTEMPTS_MIN && (op->has_moved || op->attempt.has_moved)) {
        restart_clock(op);
    }
    if (net_now_ms(store->loop) + wait_ms >= op->retry_until_ms) {
        return false;
    }
    net_timer_set(&op->backoff, wait_ms);
    return true;
}

void objects_attempt_done(struct objects_attempt *attempt)
{
    struct objects_op *op = container_of(attempt, struct objects_op, attempt);
    struct objects_outcome *outcome = &attempt->outcome;
    leave_backend(op);
    if (op->done == NULL) {
        op_free(op);
        return;
    }
    if (outcome->error == ERR_NONE) {
        check_outcome(&attempt->request, outcome);
    }
    note_outcome(op, outcome->error, outcome->why);
    if (outcome->error == ERR_NONE || !outcome->retriable || !maybe_retry(op)) {
        finish(op);
    }
}

/* ---- the start of an operation ---- */

bool objects_key_is_plain(const char *key)
{
    while (*key != '\0') {
        size_t len = strcspn(key, "/");
        if (len <= 2 && strspn(key, ".") == len) {
            return false;
        }
        key += len + (key[len] == '/');
    }
    return true;
}

static struct objects_op *op_new(struct objects *store, enum objects_verb verb, objects_fn *done,
                                 void *arg)
{
    struct objects_op *op = MEM_NEW(struct objects_op);
    op->store = store;
    op->done = done;
    op->arg = arg;
    op->attempt.loop = store->loop;
    op->attempt.request.verb = verb;
    list_add_tail(&store->ops, &op->in_ops);
    list_init(&op->in_queue);
    net_timer_init(&op->deadline, store->loop, on_deadline, op);
    net_timer_init(&op->backoff, store->loop, enqueue, op);
    return op;
}

/* The prefix of a listing may come from an earlier listing, and so from anybody. */
static const char *whole_key(struct objects_op *op, const char *key)
{
    if (!objects_key_is_plain(key)) {
        objects_fail(&op->attempt.outcome, ERR_IO, "%s is not a valid key", key);
    }
    return arena_printf(&op->arena, "%s%s", op->store->prefix, key);
}

static struct objects_op *submit(struct objects_op *op)
{
    const struct objects_request *request = &op->attempt.request;
    if (op->attempt.outcome.error != ERR_NONE ||
        (request->verb == OBJECTS_DELETE && request->count == 0)) {
        op->attempts = 1; /* it ends with this outcome, without the backend */
        net_timer_set(&op->deadline, 0);
    } else {
        net_timer_set(&op->deadline, op->store->timeout_ms);
        enqueue(op);
    }
    return op;
}

struct objects_op *objects_put(struct objects *store, const char *key, struct buf *body,
                               objects_fn *done, void *arg)
{
    struct objects_op *op = op_new(store, OBJECTS_PUT, done, arg);
    struct objects_request *request = &op->attempt.request;
    op->body = *body;
    *body = (struct buf){0};
    request->key = whole_key(op, key);
    request->body = buf_slice(&op->body);
    request->lane = op->body.len > SMALL_BYTES_MAX ? OBJECTS_UPLOADS : OBJECTS_SMALL;
    return submit(op);
}

struct objects_op *objects_get(struct objects *store, const char *key, struct objects_range range,
                               objects_fn *done, void *arg)
{
    struct objects_op *op = op_new(store, OBJECTS_GET, done, arg);
    struct objects_request *request = &op->attempt.request;
    request->key = whole_key(op, key);
    request->range = range.length == 0 ? (struct objects_range){0} : range;
    request->lane = range.length > SMALL_BYTES_MAX ? OBJECTS_DOWNLOADS : OBJECTS_SMALL;
    if (range.length > OBJECTS_BODY_MAX || range.position > INT64_MAX - OBJECTS_BODY_MAX) {
        objects_fail(&op->attempt.outcome, ERR_CORRUPT, "%s cannot have such a range", key);
    }
    return submit(op);
}

struct objects_op *objects_list(struct objects *store, const struct objects_listing *listing,
                                objects_fn *done, void *arg)
{
    struct objects_op *op = op_new(store, OBJECTS_LIST, done, arg);
    struct objects_request *request = &op->attempt.request;
    request->key = whole_key(op, listing->prefix);
    request->shallow = listing->shallow;
    request->page = arena_str(&op->arena, slice_str(listing->page));
    return submit(op);
}

struct objects_op *objects_delete(struct objects *store, const char *const *keys, size_t count,
                                  objects_fn *done, void *arg)
{
    ASSERT(count <= OBJECTS_KEYS_MAX);
    struct objects_op *op = op_new(store, OBJECTS_DELETE, done, arg);
    const char **whole = ARENA_ARRAY(&op->arena, count, const char *);
    for (size_t i = 0; i < count; i++) {
        whole[i] = whole_key(op, keys[i]);
    }
    op->attempt.request.keys = whole;
    op->attempt.request.count = count;
    return submit(op);
}

/* ---- life ---- */

struct objects *objects_new(const struct objects_options *options,
                            const struct objects_backend *backend, const char *prefix)
{
    struct objects *store = MEM_NEW(struct objects);
    store->loop = options->loop;
    store->backend = *backend;
    store->prefix = mem_strdup(prefix);
    store->name = mem_strdup(backend->name);
    store->timeout_ms = settings_int(options->settings, "craft.remote.timeout.ms");
    store->monitor =
        (struct objects_monitor){.loop = store->loop, .log = options->log, .name = store->name};
    prng_init(&store->prng, options->seed);
    store->frees = net_work_queue_new(store->loop, "objects-free", 1);
    list_init(&store->ops);
    for (int i = 0; i < OBJECTS_LANES; i++) {
        list_init(&store->lanes[i].queue);
    }
    net_timer_init(&store->dispatch, store->loop, dispatch, store);
    return store;
}

void objects_close(struct objects *store)
{
    if (store == NULL) {
        return;
    }
    LIST_EACH(node, &store->ops)
    {
        objects_cancel(LIST_ENTRY(node, struct objects_op, in_ops));
    }
    if (store->backend.close != NULL) {
        store->backend.close(store->backend.state);
    }
    net_work_queue_free(store->frees);
    net_timer_stop(&store->dispatch);
    mem_free(store->prefix);
    mem_free(store->name);
    mem_free(store);
}
