/* Draws operations on logs, and does them. */
#include "jepsen/client/queue_draw.h"

#include <inttypes.h>

#include "jepsen/client/admin.h"
#include "jepsen/client/payload.h"

enum {
    ASSIGN_ONE_IN = 64,
    SUBSCRIBE_MAX_S = 120,
    ASSIGNED_MAX = 16,
    /* Who comes new to a log reads it from the beginning, unless it is long. */
    REREAD_MAX = 2000,
    /* Record keys come from a window that moves on, so that each gets a last record. */
    ROW_WINDOW = 8,
    WRITES_PER_ROW = 4,
};

static const int64_t ns_per_s = 1000000000;

static int draw_key(struct process *process)
{
    struct queue *queue = process->clients;
    struct keys *keys = &process->program->keys;
    bool due;
    int key = keys_draw(keys, &process->random, &due);
    int next = due ? keys_next(keys) : -1;
    if (next >= 0 && admin_create_key(queue->producer, process->program->options, next)) {
        keys_renew(keys, key, next);
    }
    return key;
}

static int add_key(int *keys, int count, int key)
{
    for (int i = 0; i < count; i++) {
        if (keys[i] == key) {
            return count;
        }
    }
    keys[count] = key;
    return count + 1;
}

/* The keys of an operation, and sometimes those of which nobody has read the end. */
static int draw_keys(struct process *process, int *keys)
{
    int unread[ASSIGNED_MAX - TXN_STEPS_MAX];
    int count = 0;
    for (int i = (int)prng_range(&process->random, 1, TXN_STEPS_MAX); i > 0; i--) {
        bool due;
        count = add_key(keys, count, keys_draw(&process->program->keys, &process->random, &due));
    }
    if (prng_chance(&process->random, 1, 3)) {
        int more = keys_unread(&process->program->keys, unread, (int)ARRAY_LEN(unread));
        for (int i = 0; i < more; i++) {
            count = add_key(keys, count, unread[i]);
        }
    }
    return count;
}

static void put_keys(struct buf *out, const int *keys, int count)
{
    for (int i = 0; i < count; i++) {
        buf_printf(out, "%s%d", i == 0 ? "[" : " ", keys[i]);
    }
    buf_put_str(out, "]");
}

/* Of the keys that the consumer does not have yet. */
static void put_starts(struct buf *out, const struct consumer *consumer, const struct start *starts,
                       int count)
{
    const char *separator = "";
    buf_put_str(out, " :start-offsets {");
    for (int i = 0; i < count; i++) {
        if (consumer->parts[starts[i].key] == NULL) {
            buf_printf(out, "%s%d %" PRId64, separator, starts[i].key, starts[i].offset);
            separator = " ";
        }
    }
    buf_put_str(out, "}");
}

/* A new subscription keeps the whole group from reading for a while: those go by time. */
static bool is_due(struct process *process)
{
    struct queue *queue = process->clients;
    if (!process->program->options->subscribe) {
        return !queue->consumer.assigned || prng_chance(&process->random, 1, ASSIGN_ONE_IN);
    }
    int64_t now_ns = clock_ns();
    if (now_ns < queue->stays_ns) {
        return false;
    }
    queue->stays_ns = now_ns + prng_range(&process->random, 1, SUBSCRIBE_MAX_S * ns_per_s);
    return true;
}

bool queue_draw_assignment(struct process *process)
{
    struct queue *queue = process->clients;
    if (!is_due(process)) {
        return false;
    }
    bool subscribe = process->program->options->subscribe;
    const char *f = subscribe ? "subscribe" : "assign";
    int keys[ASSIGNED_MAX];
    struct start starts[ASSIGNED_MAX];
    int count = draw_keys(process, keys);
    for (int i = 0; i < count; i++) {
        int64_t polled = keys_polled(&process->program->keys, keys[i]);
        bool rereads = polled < REREAD_MAX || process->program->options->from_start;
        starts[i] = (struct start){keys[i], rereads ? 0 : polled + 1};
    }
    put_keys(&process->value, keys, count);
    process_write(process, OP_INVOKE, f);
    bool done = true;
    if (subscribe) {
        done = consumer_subscribe(&queue->consumer, keys, count);
    } else {
        put_starts(&process->more, &queue->consumer, starts, count);
        consumer_assign(&queue->consumer, starts, count);
    }
    put_keys(&process->value, keys, count);
    process_write(process, done ? OP_OK : OP_FAIL, f);
    return true;
}

struct queue_step queue_draw_send(struct process *process, int key)
{
    const struct options *options = process->program->options;
    const struct queue *queue = process->clients;
    /* Values that are copied to other keys are unique among all. */
    int64_t value = keys_next_value(&process->program->keys, queue->copies ? 0 : key);
    if (options->keyed) {
        int64_t row = value / options->process_step / WRITES_PER_ROW +
                      prng_range(&process->random, 0, ROW_WINDOW - 1);
        value = payload_keyed(value, row, prng_chance(&process->random, 1, 3));
    }
    return (struct queue_step){.send = true, .key = key, .value = value};
}

static void add_burst(struct process *process)
{
    struct queue *queue = process->clients;
    int64_t burst = queue->burst;
    if (queue->steps[queue->count - 1].send && burst > 1) {
        for (int64_t end = prng_range(&process->random, 1, burst); queue->count < end;) {
            queue->steps[queue->count++] = queue_draw_send(process, draw_key(process));
        }
    }
}

bool queue_draw_again(struct process *process)
{
    struct queue *queue = process->clients;
    for (int i = 0; queue->repeats && i < queue->count; i++) {
        queue->steps[i] = queue->steps[i].send ? queue_draw_send(process, queue->steps[i].key)
                                               : (struct queue_step){0};
    }
    return queue->repeats;
}

void queue_draw(struct process *process, int count)
{
    struct queue *queue = process->clients;
    if (queue_draw_again(process)) {
        return;
    }
    queue->count = count;
    for (int i = 0; i < count; i++) {
        queue->steps[i] = prng_chance(&process->random, 1, 2)
                              ? queue_draw_send(process, draw_key(process))
                              : (struct queue_step){0};
    }
    add_burst(process);
}

/* :send or :poll, if all steps are; else :txn. */
static const char *name_of(const struct queue *queue)
{
    int sends = 0;
    for (int i = 0; i < queue->count; i++) {
        sends += queue->steps[i].send;
    }
    if (queue->copies && sends == 0) {
        return "txn";
    }
    return sends == queue->count ? "send" : sends == 0 ? "poll" : "txn";
}

/* What others may count on, and must read in the end. */
static void publish(struct keys *keys, const struct queue *queue)
{
    for (int i = 0; i < queue->count; i++) {
        if (queue->steps[i].send && queue->steps[i].done) {
            keys_saw(keys, queue->steps[i].key, queue->steps[i].offset, true);
        }
    }
    const struct record *records = queue->consumer.records;
    for (size_t i = 0; i < queue->consumer.count; i++) {
        if (i + 1 == queue->consumer.count || records[i + 1].key != records[i].key) {
            keys_saw(keys, records[i].key, records[i].offset, false);
        }
    }
}

bool queue_operate(struct process *process)
{
    struct queue *queue = process->clients;
    const char *f = name_of(queue);
    bool end = false;
    queue->repeats = false;
    consumer_forget(&queue->consumer);
    queue_put(&process->value, queue);
    process_write(process, OP_INVOKE, f);
    struct outcome outcome =
        process->workload->transactions ? queue_run_transaction(process, &end) : queue_run(process);
    queue_put(&process->value, queue);
    queue_put_rebalances(&process->more, queue);
    queue_put_damage(process);
    if (outcome.err != RD_KAFKA_RESP_ERR_NO_ERROR) {
        error_put(&process->more, outcome.err, outcome.text);
    }
    if (error_put_fatal(&process->more, queue->producer)) {
        end = true;
        process->survivor = NULL;
    }
    if (outcome.type == OP_OK || !process->workload->transactions) {
        publish(&process->program->keys, queue);
    }
    process_write(process, outcome.type, f);
    queue->ended = outcome.type;
    if (queue->zombie != NOT_FENCED) {
        process_probe(process, "fenced", queue->id, queue->zombie == FENCED);
    }
    return outcome.type != OP_INFO && !end && !queue->consumer.is_damaged;
}
