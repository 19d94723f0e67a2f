/* The consumer's topics: their keys, their records, and the dead letters that name them. */
#include <stdio.h>
#include <stdlib.h>

#include "jepsen/queue/consumer/private.h"

enum { METADATA_VERSION = 12 };

struct net_call *queue_ask_metadata(const struct queue_consumer *c, struct net_client *net,
                                    net_call_done *done, void *arg)
{
    struct wire_metadata_request_topics topics[QUEUE_KEYS_MAX + 1] = {0};
    struct wire_metadata_request request;
    wire_init(&wire_msg_metadata_request, &request);
    request.allow_auto_topic_creation = false;
    request.topics = topics;
    request.topics_count = 0;
    for (int i = 0; i < c->options.topic_count; i++) {
        topics[request.topics_count++].name = slice_str(c->options.topics[i]);
    }
    if (c->options.letters != NULL) {
        topics[request.topics_count++].name = slice_str(c->options.letters);
    }
    return net_call(net, &(struct net_call_args){.api = WIRE_API_METADATA,
                                                 .version = METADATA_VERSION,
                                                 .request = &request,
                                                 .timeout_ms = QUEUE_CALL_MS,
                                                 .done = done,
                                                 .arg = arg});
}

static int key_of(const struct queue_consumer *c, int topic, int32_t partition)
{
    bool is_ours =
        topic < c->options.topic_count && partition >= 0 && partition < c->options.partitions;
    return is_ours ? topic * c->options.partitions + partition : -1;
}

int queue_key_by_name(const struct queue_consumer *c, struct slice topic, int32_t partition)
{
    int i = 0;
    while (i < c->options.topic_count && !slice_eq_str(topic, c->options.topics[i])) {
        i++;
    }
    return key_of(c, i, partition);
}

int queue_key_by_id(const struct queue_consumer *c, struct uuid topic_id, int32_t partition)
{
    int i = 0;
    while (i < c->options.topic_count && !uuid_eq(topic_id, c->topic_ids[i])) {
        i++;
    }
    return key_of(c, i, partition);
}

static enum err each_of_batch(const struct wire_batch *batch, struct arena *arena,
                              void (*take)(void *arg, const struct wire_record *record), void *arg)
{
    struct wire_records records;
    struct wire_record record;
    TRY(wire_batch_check_crc(batch));
    TRY(wire_records_open(&records, batch, QUEUE_BATCH_BYTES_MAX, arena));
    for (bool got = !wire_batch_has(batch, WIRE_BATCH_CONTROL); got;) {
        TRY(wire_record_next(&records, &record, &got));
        if (got) {
            take(arg, &record);
        }
    }
    return ERR_NONE;
}

enum err queue_each_record(struct slice batches,
                           void (*take)(void *arg, const struct wire_record *record), void *arg)
{
    struct wire_batches it = wire_batches_of(batches);
    struct wire_batch batch;
    struct arena arena = {0};
    enum err e = ERR_NONE;
    for (bool got = true; got && e == ERR_NONE;) {
        e = wire_batch_next(&it, &batch, &got);
        if (e == ERR_NONE && got) {
            e = each_of_batch(&batch, &arena, take, arg);
        }
    }
    arena_fini(&arena);
    return e;
}

/* Null: the record has no such header. */
static struct slice header_of(const struct wire_record *record, const char *name)
{
    struct reader r = reader_of(record->headers);
    for (int32_t i = 0; i < record->header_count; i++) {
        struct wire_record_header header = wire_record_header_next(&r);
        if (slice_eq_str(header.key, name)) {
            return header.value;
        }
    }
    return SLICE_NULL;
}

static int64_t number_of(const struct wire_record *record, const char *header)
{
    char text[24];
    char *end;
    snprintf(text, sizeof text, "%.*s", SLICE_ARG(header_of(record, header)));
    int64_t number = strtoll(text, &end, 10);
    return end != text && *end == 0 ? number : -1;
}

/* A letter that names no partition of the consumer has the key -1, where nothing explains it. */
static void take_letter(void *arg, const struct wire_record *record)
{
    struct queue_consumer *c = arg;
    if (record->offset < c->letters_position) {
        return;
    }
    c->letters_position = record->offset + 1;
    struct wire_record copy = {.key = record->key, .value = record->value};
    int key = queue_key_by_name(c, header_of(record, "__dlq.errors.topic"),
                                (int32_t)number_of(record, "__dlq.errors.partition"));
    queue_emit(c,
               &(struct queue_event){.kind = QUEUE_LETTER,
                                     .key = key,
                                     .offset = number_of(record, "__dlq.errors.offset"),
                                     .value = c->options.value_of(c->options.arg, key, &copy, true),
                                     .count = number_of(record, "__dlq.errors.delivery.count")});
}

enum err queue_read_letters(struct queue_consumer *c, struct slice batches)
{
    return queue_each_record(batches, take_letter, c);
}
