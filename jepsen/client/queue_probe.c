/* After the last fault each partition, transactional id and group takes a write (G-WRITABLE). */
#include <stdio.h>
#include <string.h>

#include "jepsen/client/admin.h"
#include "jepsen/client/queue_draw.h"

/* An ordinary operation, so its record has to be in the last reads. Its offset replaces the known
 * end of the log, which a power cut may have shortened. */
static bool write_key(struct process *process, int key)
{
    struct queue *queue = process->clients;
    int64_t highest = keys_forget(&process->program->keys, key);
    queue->steps[0] = queue_draw_send(process, key);
    queue->count = 1;
    bool may_go_on = queue_operate(process);
    bool written = queue->ended == OP_OK;
    if (!written || queue->steps[0].offset < 0) {
        keys_saw(&process->program->keys, key, highest, true);
    }
    if (!may_go_on) {
        process_crash(process);
    }
    return written;
}

void queue_write_last(struct process *process, int end)
{
    /* A poll that ends after the last write would bring back an offset that a power cut lost. */
    pthread_barrier_wait(&process->program->barrier);
    for (int key = process->index; key < end; key += (int)process->program->options->concurrency) {
        if (!keys_exists(&process->program->keys, key)) {
            continue;
        }
        bool written = write_key(process, key);
        while (!written && process_may_retry(process)) {
            written = write_key(process, key);
        }
        char topic[TOPIC_NAME_MAX];
        char name[TOPIC_NAME_MAX + 16];
        key_topic(key, topic);
        snprintf(name, sizeof name, "%s-%d", topic, key % PARTITIONS_PER_TOPIC);
        process_probe(process, "partition", name, written);
    }
}

static bool commit_as(struct process *process, const char *id)
{
    const struct options *options = process->program->options;
    struct send send = {.key = PROBE_KEY, .value = 1};
    rd_kafka_t *producer = producer_new(options, id);
    bool done = producer_init_transactions(producer, process->program->final_ns) &&
                outcome_of(rd_kafka_begin_transaction(producer), OP_FAIL).type == OP_OK &&
                producer_send(producer, options, &send, 1).type == OP_OK &&
                producer_commit(producer).type == OP_OK;
    rd_kafka_destroy(producer);
    return done;
}

/* As no member: that is refused until the sessions of those that crashed have expired. */
static bool commit_offset(struct process *process, const char *group)
{
    char topic[TOPIC_NAME_MAX];
    key_topic(PROBE_KEY, topic);
    rd_kafka_t *client = admin_offsets_client(process->program->options);
    bool done = admin_commit(client, group, &(struct place){.topic = topic}).type == OP_OK;
    rd_kafka_destroy(client);
    return done;
}

static void probe(struct process *process, const char *what, const char *name,
                  bool (*attempt)(struct process *process, const char *name))
{
    bool passed = attempt(process, name);
    while (!passed && process_may_retry(process)) {
        passed = attempt(process, name);
    }
    process_probe(process, what, name, passed);
}

void queue_probe(struct process *process)
{
    struct queue *queue = process->clients;
    admin_prepare_key(queue->producer, process->program->options, PROBE_KEY);
    const char *ids = (const char *)process->ids.data;
    for (size_t at = 0; at < process->ids.len; at += strlen(ids + at) + 1) {
        probe(process, "transactional-id", ids + at, commit_as);
    }
    if (process->index == 0) {
        probe(process, "group", queue->group, commit_offset);
    }
}
