/* Operations on logs in transactions.
 *
 * What was not committed has not happened, whatever became of the abort: the coordinator aborts
 * what nobody ends. Once a commit was asked for, only its answer is believed. */
#include <stdio.h>

#include "jepsen/client/queue.h"

enum { ABORT_ONE_IN = 10 };

static struct outcome given_up(const char *why)
{
    struct outcome outcome = {.type = OP_FAIL, .err = RD_KAFKA_RESP_ERR__APPLICATION};
    snprintf(outcome.text, sizeof outcome.text, "%s", why);
    return outcome;
}

/* What was polled is sent on. Nothing, if a rebalance came between: another member of the group may
 * have the records, too, and the offsets would be committed in the name of the new generation. */
static struct outcome copy(struct queue *queue)
{
    if (queue->consumer.moved) {
        return given_up("a rebalance came between");
    }
    for (size_t i = 0; i < queue->consumer.count; i++) {
        const struct record *record = &queue->consumer.records[i];
        queue->steps[queue->count++] =
            (struct queue_step){.send = true, .key = record->key + OUTPUT, .value = record->value};
    }
    return (struct outcome){.type = OP_OK};
}

static struct outcome send_offsets(struct queue *queue)
{
    rd_kafka_topic_partition_list_t *offsets = consumer_offsets(&queue->consumer);
    struct outcome outcome = {.type = OP_OK};
    if (offsets->cnt > 0) {
        rd_kafka_consumer_group_metadata_t *group =
            queue->consumer.grouped ? rd_kafka_consumer_group_metadata(queue->consumer.rk)
                                    : rd_kafka_consumer_group_metadata_new(queue->group);
        outcome = outcome_of(
            rd_kafka_send_offsets_to_transaction(queue->producer, offsets, group, -1), OP_FAIL);
        rd_kafka_consumer_group_metadata_destroy(group);
    }
    rd_kafka_topic_partition_list_destroy(offsets);
    return outcome;
}

/* Now and then it is given up on the way: that is what the isolation level is for. */
static struct outcome run_body(struct process *process)
{
    struct queue *queue = process->clients;
    struct outcome outcome = {.type = OP_OK};
    bool gives_up = prng_chance(&process->random, 1, ABORT_ONE_IN);
    int last = (int)prng_below(&process->random, (uint64_t)queue->count + 1);
    for (int i = 0; i < queue->count && outcome.type == OP_OK; i++) {
        if (gives_up && i == last) {
            return given_up("given up on purpose");
        }
        outcome = queue_step_run(process, &queue->steps[i]);
        if (outcome.type == OP_OK && queue->copies && !queue->steps[i].send) {
            outcome = copy(queue);
        }
    }
    if (outcome.type == OP_OK) {
        outcome = send_offsets(queue);
    }
    return outcome.type == OP_OK && gives_up ? given_up("given up on purpose") : outcome;
}

struct outcome queue_run_transaction(struct process *process, bool *end)
{
    struct queue *queue = process->clients;
    struct outcome outcome = outcome_of(rd_kafka_begin_transaction(queue->producer), OP_FAIL);
    if (outcome.type != OP_OK) {
        *end = true;
        return outcome;
    }
    outcome = run_body(process);
    int64_t began_ns = clock_ns();
    if (outcome.type == OP_OK) {
        outcome = producer_commit(queue->producer);
    } else {
        outcome.type = OP_FAIL;
        *end = !producer_abort(queue->producer) || !consumer_rewind(&queue->consumer);
    }
    *end = *end || clock_ns() - began_ns > PRODUCER_SLOW_MS * (int64_t)1000000;
    return outcome;
}
