/* Workload eos: what is sent to some keys is consumed by a group and sent on to others, each value
 * once, whatever happens. */
#include "base/mem.h"
#include "jepsen/client/admin.h"
#include "jepsen/client/queue_draw.h"

enum { COMMITTED_TIMEOUT_MS = 5000 };

static bool prepare(struct program *program)
{
    bool done = queue_prepare(program);
    rd_kafka_t *client = producer_new(program->options, NULL);
    for (int key = OUTPUT; done && key < OUTPUT + ACTIVE_KEYS; key += PARTITIONS_PER_TOPIC) {
        done = admin_prepare_key(client, program->options, key);
    }
    rd_kafka_destroy(client);
    return done;
}

static void open(struct process *process)
{
    queue_open(process);
    struct queue *queue = process->clients;
    queue->copies = true;
}

static void subscribe(struct process *process)
{
    struct queue *queue = process->clients;
    int keys[ACTIVE_KEYS];
    for (int i = 0; i < ACTIVE_KEYS; i++) {
        keys[i] = i;
    }
    buf_put_str(&process->value, "[0 1 2 3 4 5 6 7 8 9]");
    process_write(process, OP_INVOKE, "subscribe");
    consumer_subscribe(&queue->consumer, keys, ACTIVE_KEYS);
    buf_put_str(&process->value, "[0 1 2 3 4 5 6 7 8 9]");
    process_write(process, OP_OK, "subscribe");
}

/* Consumes and sends on. */
static bool pass_on(struct process *process)
{
    struct queue *queue = process->clients;
    if (!queue->consumer.assigned) {
        subscribe(process);
    }
    queue->steps[0] = (struct queue_step){0};
    queue->count = 1;
    return queue_operate(process);
}

static bool step(struct process *process)
{
    struct queue *queue = process->clients;
    if (queue->repeats ? !queue->steps[0].send : prng_chance(&process->random, 1, 2)) {
        return pass_on(process);
    }
    if (queue_draw_again(process)) {
        return queue_operate(process);
    }
    queue->count = (int)prng_range(&process->random, 1, TXN_STEPS_MAX);
    for (int i = 0; i < queue->count; i++) {
        queue->steps[i] = queue_draw_send(process, (int)prng_below(&process->random, ACTIVE_KEYS));
    }
    return queue_operate(process);
}

/* Has the group passed on everything of which this program knows? */
static bool is_drained(struct process *process, const int64_t *targets)
{
    struct queue *queue = process->clients;
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(ACTIVE_KEYS);
    for (int key = 0; key < ACTIVE_KEYS; key++) {
        char topic[TOPIC_NAME_MAX];
        key_topic(key, topic);
        rd_kafka_topic_partition_list_add(list, topic, key % PARTITIONS_PER_TOPIC);
    }
    bool drained = rd_kafka_committed(queue->consumer.rk, list, COMMITTED_TIMEOUT_MS) ==
                   RD_KAFKA_RESP_ERR_NO_ERROR;
    for (int key = 0; key < ACTIVE_KEYS; key++) {
        drained = drained && (targets[key] < 0 || list->elems[key].offset > targets[key]);
    }
    rd_kafka_topic_partition_list_destroy(list);
    return drained;
}

static bool final(struct process *process)
{
    struct program *program = process->program;
    int64_t *targets = mem_alloc(KEYS_MAX * sizeof *targets);
    queue_write_last(process, ACTIVE_KEYS); /* the outputs take the copies of these */
    pthread_barrier_wait(&program->barrier);
    keys_targets(&program->keys, targets);
    while (!is_drained(process, targets) && clock_ns() < program->final_ns) {
        if (!pass_on(process)) {
            process_crash(process);
        }
    }
    mem_free(targets);
    bool done = queue_read_last(process);
    queue_probe(process);
    return done;
}

const struct workload workload_eos = {
    .name = "eos",
    .help = "a group consumes and sends on, each value exactly once",
    .transactions = true,
    .impatient = true,
    .stand_ins = ACTIVE_KEYS,
    .prepare = prepare,
    .open = open,
    .close = queue_close,
    .step = step,
    .final = final,
};
