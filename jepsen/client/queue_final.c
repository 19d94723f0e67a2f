/* The last phase of the Kafka workload: new clients read everything. */
#include <inttypes.h>

#include "base/mem.h"
#include "jepsen/client/queue.h"

enum {
    FINAL_POLL_MS = 1000,
    FINAL_RECORDS_MAX = 10000, /* of a poll */
    READ_MAX = 5000000,        /* records of all readers together, but two always read */
    METADATA_TIMEOUT_MS = 5000,
};

static void put_ids(struct buf *out, const int32_t *ids, int count)
{
    for (int i = 0; i < count; i++) {
        buf_printf(out, "%s%" PRId32, i == 0 ? "" : " ", ids[i]);
    }
}

/* Where the partitions are, for people. */
static void debug_partitions(struct process *process, const int *keys, int count)
{
    struct queue *queue = process->clients;
    const struct rd_kafka_metadata *metadata;
    buf_put_str(&process->value, "[");
    put_ids(&process->value, keys, count);
    buf_put_str(&process->value, "]");
    process_write(process, OP_INVOKE, "debug-topic-partitions");
    rd_kafka_resp_err_t err =
        rd_kafka_metadata(queue->consumer.rk, 1, NULL, &metadata, METADATA_TIMEOUT_MS);
    if (err != RD_KAFKA_RESP_ERR_NO_ERROR) {
        error_put(&process->more, err, rd_kafka_err2str(err));
        process_write(process, OP_FAIL, "debug-topic-partitions");
        return;
    }
    buf_put_str(&process->value, "{:partitions {");
    for (int i = 0; i < metadata->topic_cnt; i++) {
        const struct rd_kafka_metadata_topic *topic = &metadata->topics[i];
        for (int j = 0; j < topic->partition_cnt; j++) {
            const struct rd_kafka_metadata_partition *partition = &topic->partitions[j];
            int key = key_of(topic->topic, partition->id);
            if (key >= 0) {
                buf_printf(&process->value, "%d {:leader %" PRId32 " :replicas [", key,
                           partition->leader);
                put_ids(&process->value, partition->replicas, partition->replica_cnt);
                buf_put_str(&process->value, "] :isr [");
                put_ids(&process->value, partition->isrs, partition->isr_cnt);
                buf_put_str(&process->value, "]} ");
            }
        }
    }
    buf_put_str(&process->value, "}}");
    rd_kafka_metadata_destroy(metadata);
    process_write(process, OP_OK, "debug-topic-partitions");
}

static void assign_all(struct process *process, const int *keys, int count)
{
    struct queue *queue = process->clients;
    struct start *starts = mem_zalloc((size_t)count, sizeof *starts);
    for (int i = 0; i < count; i++) {
        starts[i].key = keys[i];
    }
    for (int type = OP_INVOKE; type <= OP_OK; type++) {
        if (type == OP_OK) {
            consumer_assign(&queue->consumer, starts, count);
        }
        buf_put_str(&process->value, "[");
        put_ids(&process->value, keys, count);
        buf_put_str(&process->value, "]");
        buf_put_str(&process->more, " :seek-to-beginning? true");
        process_write(process, (enum op_type)type, "assign");
    }
    mem_free(starts);
}

/* How many keys have not been read to their targets. */
static int missing(const struct consumer *consumer, const int *keys, const int64_t *targets,
                   int count)
{
    int found = 0;
    for (int i = 0; i < count; i++) {
        found += consumer->next[keys[i]] <= targets[keys[i]];
    }
    return found;
}

static bool poll_all(struct process *process, const int *keys, const int64_t *targets, int count)
{
    struct queue *queue = process->clients;
    bool alive = true;
    while (alive && missing(&queue->consumer, keys, targets, count) > 0 &&
           clock_ns() < process->program->final_ns) {
        struct queue_step *step = &queue->steps[0];
        *step = (struct queue_step){0};
        queue->count = 1;
        consumer_forget(&queue->consumer);
        queue_put(&process->value, queue);
        process_write(process, OP_INVOKE, "poll");
        alive = consumer_poll(&queue->consumer, FINAL_POLL_MS, FINAL_RECORDS_MAX);
        step->done = true;
        step->end = queue->consumer.count;
        queue_put(&process->value, queue);
        queue_put_damage(process);
        process_write(process, alive ? OP_OK : OP_INFO, "poll");
    }
    return missing(&queue->consumer, keys, targets, count) == 0;
}

bool queue_read_last(struct process *process)
{
    struct program *program = process->program;
    pthread_barrier_wait(&program->barrier);
    int64_t *targets = mem_alloc(KEYS_MAX * sizeof *targets);
    int *keys = mem_alloc(KEYS_MAX * sizeof *keys);
    int64_t records = 0;
    int count = 0;
    int all = keys_targets(&program->keys, targets);
    for (int key = 0; key < all; key++) {
        if (targets[key] >= 0) {
            keys[count++] = key;
            records += targets[key] + 1;
        }
    }
    process->only_reads = true;
    process_crash(process); /* its consumer leaves the group */
    bool done = process->index >= 2 && (process->index + 1) * records > READ_MAX;
    for (int attempt = 0; !done && clock_ns() < program->final_ns; attempt++) {
        if (attempt > 0) {
            process_crash(process);
        }
        debug_partitions(process, keys, count);
        assign_all(process, keys, count);
        done = poll_all(process, keys, targets, count);
    }
    pthread_barrier_wait(&program->barrier);
    mem_free(targets);
    mem_free(keys);
    return done;
}

bool queue_final(struct process *process)
{
    queue_write_last(process, PROBE_KEY);
    bool done = queue_read_last(process);
    queue_probe(process);
    return done;
}
