/* The clients of the Kafka workload, and its operations outside of transactions. */
#include "jepsen/client/queue.h"

#include <stdio.h>

#include "base/mem.h"
#include "jepsen/client/admin.h"

enum {
    OPEN_DEADLINE_MS = 30000,
    WRITES_MIN = 1024,
    KEYS_WANTED = 100,
};
static const int64_t ns_per_ms = 1000000;

/* Logs of a long test are longer, so that they do not become too many. */
static int64_t writes_max(const struct options *options)
{
    return max_i64(WRITES_MIN, options->rate * options->time_limit_s / 2 / KEYS_WANTED);
}

bool queue_prepare(struct program *program)
{
    const struct options *options = program->options;
    keys_init(&program->keys, writes_max(options), options->first_process, options->process_step);
    rd_kafka_t *admin = producer_new(options, NULL);
    bool done = true;
    for (int key = 0; done && key < ACTIVE_KEYS; key += PARTITIONS_PER_TOPIC) {
        done = admin_prepare_key(admin, key);
    }
    rd_kafka_destroy(admin);
    return done;
}

void queue_open(struct process *process)
{
    const struct options *options = process->program->options;
    struct queue *queue = MEM_NEW(struct queue);
    process->clients = queue;
    consumer_open(&queue->consumer, options, name_format(queue->group, QUEUE_GROUP));
    if (!process->workload->transactions) {
        queue->producer = producer_new(options, NULL);
        return;
    }
    for (int attempt = 0; queue->producer == NULL; attempt++) {
        char id[NAME_SIZE];
        name_format(id, "jepsen-%lld-%d", (long long)process->number, attempt);
        queue->producer = producer_new(options, id);
        int64_t deadline_ns = clock_ns() + OPEN_DEADLINE_MS * ns_per_ms;
        if (!process->only_reads && !producer_init_transactions(queue->producer, deadline_ns)) {
            rd_kafka_destroy(queue->producer);
            queue->producer = NULL;
        }
    }
}

void queue_close(struct process *process)
{
    struct queue *queue = process->clients;
    consumer_crash(&queue->consumer);
    rd_kafka_destroy(queue->producer);
    mem_free(queue);
    process->clients = NULL;
}

/* Commits what was read, for the group. */
static struct outcome commit_offsets(struct consumer *consumer)
{
    struct outcome outcome = {.type = OP_OK};
    rd_kafka_topic_partition_list_t *offsets = consumer_offsets(consumer);
    if (offsets->cnt > 0) {
        outcome.err = rd_kafka_commit(consumer->rk, offsets, 0);
        snprintf(outcome.text, sizeof outcome.text, "commit: %s", rd_kafka_err2str(outcome.err));
    }
    rd_kafka_topic_partition_list_destroy(offsets);
    return outcome;
}

struct outcome queue_step_run(struct process *process, struct queue_step *step)
{
    struct queue *queue = process->clients;
    struct outcome outcome = {.type = OP_OK};
    if (step->send) {
        outcome = producer_send(queue->producer, step->key, step->value, &step->offset);
        step->done = outcome.type == OP_OK;
        return outcome;
    }
    size_t max = queue->copies ? COPIES_MAX : POLL_RECORDS_MAX;
    step->first = queue->consumer.count;
    if (!consumer_poll(&queue->consumer, process_patience_ms(process), max)) {
        outcome = (struct outcome){OP_INFO, RD_KAFKA_RESP_ERR__FATAL, "the consumer has failed"};
    }
    step->end = queue->consumer.count;
    step->done = true;
    return outcome;
}

struct outcome queue_run(struct process *process)
{
    struct queue *queue = process->clients;
    struct outcome outcome = {.type = OP_OK};
    for (int i = 0; i < queue->count && outcome.type == OP_OK; i++) {
        outcome = queue_step_run(process, &queue->steps[i]);
    }
    if (outcome.type == OP_OK && process->program->options->subscribe) {
        return commit_offsets(&queue->consumer);
    }
    return outcome;
}
