/* Reading. */
#include "jepsen/client/consumer.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/mem.h"
#include "jepsen/client/payload.h"

enum { SEEK_TIMEOUT_MS = 5000, DESTROY_TIMEOUT_S = 5, BUSY_RATE = 1000 };

static const struct setting settings[] = {
    {"enable.auto.commit", "false"},
    {"auto.commit.enable", "false"}, /* of the simple consumer */
    {"auto.offset.reset", "earliest"},
    {"check.crcs", "true"},
    {"isolation.level", "read_committed"},
    {"session.timeout.ms", "6000"},
    {"heartbeat.interval.ms", "300"},
    {"fetch.wait.max.ms", "200"},
    {"fetch.error.backoff.ms", "100"},
    {NULL, NULL},
};

static void on_rebalance(rd_kafka_t *rk, rd_kafka_resp_err_t err,
                         rd_kafka_topic_partition_list_t *partitions, void *opaque)
{
    struct consumer *consumer = opaque;
    consumer->moved = consumer->moved || consumer->count > 0;
    bool gained = err == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS;
    if (consumer->subscription == (gained ? SUBSCRIPTION_AWAITS_JOIN : SUBSCRIPTION_CHANGED)) {
        consumer->subscription = gained ? SUBSCRIPTION_APPLIED : SUBSCRIPTION_AWAITS_JOIN;
    }
    buf_printf(&consumer->rebalances, "{:type :%s :keys [", gained ? "assigned" : "revoked");
    for (int i = 0; i < partitions->cnt; i++) {
        const rd_kafka_topic_partition_t *partition = &partitions->elems[i];
        buf_printf(&consumer->rebalances, "%s%d", i == 0 ? "" : " ",
                   key_of(partition->topic, partition->partition));
    }
    buf_put_str(&consumer->rebalances, "]}");
    rd_kafka_assign(rk, gained ? partitions : NULL);
}

void consumer_open(struct consumer *consumer, const struct options *options, const char *group,
                   const char *instance)
{
    *consumer = (struct consumer){.options = options,
                                  .next = mem_alloc(KEYS_MAX * sizeof *consumer->next),
                                  .parts = mem_zalloc(KEYS_MAX, sizeof *consumer->parts),
                                  .drained_ns = clock_ns()};
    for (int i = 0; i < KEYS_MAX; i++) {
        consumer->next[i] = -1;
    }
    rd_kafka_conf_t *conf = kafka_conf(options, settings);
    kafka_conf_set(conf, "group.id", group);
    if (options->rate == 0 || options->rate > BUSY_RATE) {
        kafka_conf_set(conf, "fetch.min.bytes", "100000"); /* no answer for each record */
        kafka_conf_set(conf, "fetch.wait.max.ms", "50");
    }
    if (instance != NULL) {
        kafka_conf_set(conf, "group.instance.id", instance);
    }
    if (options->from_start) { /* the last record of a log may be gone before it is read */
        kafka_conf_set(conf, "enable.partition.eof", "true");
    }
    kafka_conf_set_pairs(conf, &options->consumer);
    rd_kafka_conf_set_opaque(conf, consumer);
    rd_kafka_conf_set_rebalance_cb(conf, on_rebalance);
    consumer->rk = kafka_start(RD_KAFKA_CONSUMER, conf);
    consumer->queue = rd_kafka_queue_new(consumer->rk);
}

/* Returns when nothing more comes of it. */
static void stop(struct consumer *consumer, int key)
{
    if (consumer->parts[key] != NULL) {
        rd_kafka_consume_stop(consumer->parts[key], key % PARTITIONS_PER_TOPIC);
        rd_kafka_topic_destroy(consumer->parts[key]);
        consumer->parts[key] = NULL;
        consumer->next[key] = -1;
    }
}

static void *destroy(void *rk)
{
    rd_kafka_destroy_flags(rk, RD_KAFKA_DESTROY_F_NO_CONSUMER_CLOSE);
    return NULL;
}

/* librdkafka 2.0.2 never finishes destroying a client if a broker reported a topic as unknown while
 * the queue of a stopped partition was not empty: the two refer to each other (its #4187 and
 * #4724). A broker of Apache Kafka on ZooKeeper reports that for all topics while it starts.
 * An abandoned client fetches nothing and calls no callback. */
static void destroy_or_abandon(rd_kafka_t *rk)
{
    if (!kafka_returns_within(DESTROY_TIMEOUT_S, destroy, rk)) {
        fprintf(stderr, "jepsen-client: abandoned a consumer that librdkafka does not destroy\n");
    }
}

void consumer_crash(struct consumer *consumer)
{
    for (int key = 0; key < KEYS_MAX; key++) {
        stop(consumer, key);
    }
    rd_kafka_queue_destroy(consumer->queue);
    /* librdkafka 2.0.2 may apply a postponed subscription while the group terminates, and then
     * fails an assertion in rd_kafka_cgrp_destroy_final(). Unsubscribing cancels it. A member with
     * partitions would leave only after the callback that revokes them, which is never called. */
    if (consumer->subscription != SUBSCRIPTION_APPLIED) {
        rd_kafka_unsubscribe(consumer->rk);
    }
    destroy_or_abandon(consumer->rk);
    mem_free(consumer->parts);
    mem_free(consumer->next);
    mem_free(consumer->records);
    buf_fini(&consumer->rebalances);
    *consumer = (struct consumer){0};
}

static rd_kafka_topic_partition_t *add(rd_kafka_topic_partition_list_t *list, int key)
{
    char topic[TOPIC_NAME_MAX];
    key_topic(key, topic);
    return rd_kafka_topic_partition_list_add(list, topic, key % PARTITIONS_PER_TOPIC);
}

static void start(struct consumer *consumer, const struct start *start)
{
    char topic[TOPIC_NAME_MAX];
    key_topic(start->key, topic);
    consumer->parts[start->key] = rd_kafka_topic_new(consumer->rk, topic, NULL);
    consumer->next[start->key] = start->offset;
    /* A number, not RD_KAFKA_OFFSET_BEGINNING: librdkafka asks a broker for that, and when the
     * answer comes after a seek it takes the beginning for what was wanted. */
    int begun =
        rd_kafka_consume_start_queue(consumer->parts[start->key], start->key % PARTITIONS_PER_TOPIC,
                                     start->offset, consumer->queue);
    ASSERT(begun == 0);
}

void consumer_assign(struct consumer *consumer, const struct start *starts, int count)
{
    bool wanted[KEYS_MAX] = {false};
    for (int i = 0; i < count; i++) {
        wanted[starts[i].key] = true;
    }
    for (int key = 0; key < KEYS_MAX; key++) {
        if (!wanted[key]) {
            stop(consumer, key);
        }
    }
    for (int i = 0; i < count; i++) {
        if (consumer->parts[starts[i].key] == NULL) {
            start(consumer, &starts[i]);
        }
    }
    consumer->assigned = true;
}

bool consumer_subscribe(struct consumer *consumer, const int *keys, int count)
{
    rd_kafka_poll_set_consumer(consumer->rk);
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(count);
    for (int i = 0; i < count; i++) {
        char topic[TOPIC_NAME_MAX];
        key_topic(keys[i], topic);
        if (rd_kafka_topic_partition_list_find(list, topic, RD_KAFKA_PARTITION_UA) == NULL) {
            rd_kafka_topic_partition_list_add(list, topic, RD_KAFKA_PARTITION_UA);
        }
    }
    rd_kafka_resp_err_t err = rd_kafka_subscribe(consumer->rk, list);
    rd_kafka_topic_partition_list_destroy(list);
    consumer->subscription = consumer->grouped ? SUBSCRIPTION_CHANGED : SUBSCRIPTION_APPLIED;
    consumer->grouped = err == RD_KAFKA_RESP_ERR_NO_ERROR;
    consumer->assigned = consumer->grouped;
    return consumer->grouped;
}

void consumer_forget(struct consumer *consumer)
{
    consumer->count = 0;
    consumer->moved = false;
    buf_reset(&consumer->rebalances);
}

/* The number in a record of ours; -1, which nobody sends: it is none, or it is damaged. */
static int64_t value_of(const struct options *options, const rd_kafka_message_t *message)
{
    const void *data = message->payload;
    size_t len = message->len;
    rd_kafka_headers_t *headers;
    if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR) {
        return -1;
    }
    if (data == NULL &&
        (rd_kafka_message_headers(message, &headers) != RD_KAFKA_RESP_ERR_NO_ERROR ||
         rd_kafka_header_get_last(headers, PAYLOAD_HEADER, &data, &len) !=
             RD_KAFKA_RESP_ERR_NO_ERROR)) {
        return -1;
    }
    return payload_value(options, slice_of(data, len));
}

/* librdkafka also reports errors that it handles by itself; a damaged batch is not one of them. */
static bool is_record(const rd_kafka_message_t *message)
{
    return message->err == RD_KAFKA_RESP_ERR_NO_ERROR ||
           message->err == RD_KAFKA_RESP_ERR__BAD_MSG ||
           message->err == RD_KAFKA_RESP_ERR__BAD_COMPRESSION;
}

static void take(struct consumer *consumer, const rd_kafka_message_t *message)
{
    int key =
        message->rkt == NULL ? -1 : key_of(rd_kafka_topic_name(message->rkt), message->partition);
    if (key >= 0 && message->err == RD_KAFKA_RESP_ERR__PARTITION_EOF) {
        consumer->next[key] = message->offset;
    }
    if (key < 0 || !is_record(message)) {
        return;
    }
    if (message->err == RD_KAFKA_RESP_ERR__BAD_MSG && consumer->options->expect_damage) {
        consumer->is_damaged = true;
        consumer->damage =
            (struct damage){key, rd_kafka_message_broker_id(message), consumer->drained_ns};
        return;
    }
    if (consumer->count == consumer->capacity) {
        consumer->capacity = max_size(64, 2 * consumer->capacity);
        consumer->records =
            mem_realloc(consumer->records, consumer->capacity * sizeof *consumer->records);
    }
    consumer->records[consumer->count++] =
        (struct record){key, message->offset, value_of(consumer->options, message)};
    consumer->next[key] = message->offset + 1;
}

bool consumer_poll(struct consumer *consumer, int timeout_ms, size_t max)
{
    if (!consumer->assigned) {
        return true;
    }
    char why[256];
    size_t end = consumer->count + max;
    for (int wait_ms = timeout_ms; consumer->count < end && !consumer->is_damaged; wait_ms = 0) {
        int64_t began_ns = clock_ns();
        rd_kafka_message_t *message = consumer->grouped
                                          ? rd_kafka_consumer_poll(consumer->rk, wait_ms)
                                          : rd_kafka_consume_queue(consumer->queue, wait_ms);
        if (message == NULL) {
            consumer->drained_ns = began_ns;
            break;
        }
        take(consumer, message);
        rd_kafka_message_destroy(message);
    }
    return !consumer->is_damaged &&
           rd_kafka_fatal_error(consumer->rk, why, sizeof why) == RD_KAFKA_RESP_ERR_NO_ERROR;
}

bool consumer_rewind(struct consumer *consumer)
{
    if (consumer->moved) { /* who has the partitions now begins at what is committed */
        return true;
    }
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(4);
    for (size_t i = consumer->count; i > 0; i--) {
        /* The first offset of a key is set last, and stays. */
        const struct record *record = &consumer->records[i - 1];
        char topic[TOPIC_NAME_MAX];
        key_topic(record->key, topic);
        rd_kafka_topic_partition_t *partition =
            rd_kafka_topic_partition_list_find(list, topic, record->key % PARTITIONS_PER_TOPIC);
        partition = partition != NULL ? partition : add(list, record->key);
        partition->offset = record->offset;
        consumer->next[record->key] = record->offset;
    }
    rd_kafka_error_t *error =
        list->cnt == 0 ? NULL : rd_kafka_seek_partitions(consumer->rk, list, SEEK_TIMEOUT_MS);
    bool done = error == NULL;
    for (int i = 0; i < list->cnt; i++) {
        done = done && list->elems[i].err == RD_KAFKA_RESP_ERR_NO_ERROR;
    }
    if (error != NULL) {
        rd_kafka_error_destroy(error);
    }
    rd_kafka_topic_partition_list_destroy(list);
    return done;
}

rd_kafka_topic_partition_list_t *consumer_offsets(const struct consumer *consumer)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(4);
    for (size_t i = 0; i < consumer->count; i++) {
        const struct record *record = &consumer->records[i];
        if (i + 1 < consumer->count && record[1].key == record->key) {
            continue;
        }
        char topic[TOPIC_NAME_MAX];
        key_topic(record->key, topic);
        rd_kafka_topic_partition_t *partition =
            rd_kafka_topic_partition_list_find(list, topic, record->key % PARTITIONS_PER_TOPIC);
        partition = partition != NULL ? partition : add(list, record->key);
        partition->offset = record->offset + 1;
    }
    return list;
}
