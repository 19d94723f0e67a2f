/* Markers go to the leaders of their partitions, all that wait for one broker in one request, one
 * request at a time, until each has its answer. */
#include "broker/coordinator/txn_markers.h"

#include "base/mem.h"
#include "broker/link/outbox.h"
#include "proto/kafka/wire.h"

enum { TRANSACTION_V2 = 2 };

#define ANSWERS struct wire_write_txn_markers_response_markers

/* A partition that has to get a marker. */
struct marker_part {
    struct outbox_item item;
    struct list in_host;
    struct txn_host *host;
    uint64_t marker_id;
    int64_t producer_id;
    int16_t producer_epoch;
    bool v2;
    bool commit;
    bool is_last;
    struct txn_partition partition; /* the name is owned */
};

struct txn_markers {
    struct broker *broker;
    /* Connections of their own: a response waits for replication, and responses come in order. */
    struct broker_peers *peers;
    struct outbox *outbox;
};

static void part_free(struct marker_part *part)
{
    outbox_remove(&part->item);
    list_remove(&part->in_host);
    mem_free((void *)(uintptr_t)part->partition.topic.data);
    mem_free(part);
}

/* ---- requests ---- */

static struct wire_write_txn_markers_request_markers *
marker_of(struct wire_write_txn_markers_request *request, const struct marker_part *part,
          const struct marker_part *before)
{
    if (before != NULL && before->host == part->host && before->marker_id == part->marker_id) {
        return &request->markers[request->markers_count - 1];
    }
    struct wire_write_txn_markers_request_markers *marker =
        &request->markers[request->markers_count++];
    marker->producer_id = part->producer_id;
    marker->producer_epoch = part->producer_epoch;
    marker->transaction_result = part->commit;
    marker->coordinator_epoch = part->is_last ? INT32_MAX : part->host->epoch;
    marker->transaction_version = part->v2 ? TRANSACTION_V2 : 0;
    return marker;
}

/* The parts of one marker come together, sorted by topic. */
static const void *build(void *owner, struct outbox_batch *batch)
{
    (void)owner;
    struct arena *arena = &batch->arena;
    int32_t count = batch->capacity;
    struct wire_write_txn_markers_request *request = wire_new(wire_request(batch->api), arena);
    request->markers = wire_new_array(&wire_msg_write_txn_markers_request_markers, arena, count);
    struct wire_write_txn_markers_request_markers_topics *topics =
        wire_new_array(&wire_msg_write_txn_markers_request_markers_topics, arena, count);
    int32_t *indexes = ARENA_ARRAY(arena, (size_t)count, int32_t);
    const struct marker_part *before = NULL;
    for (struct outbox_item *item; (item = outbox_next(batch)) != NULL;) {
        const struct marker_part *part = container_of(item, struct marker_part, item);
        outbox_take(batch, item);
        struct wire_write_txn_markers_request_markers *marker = marker_of(request, part, before);
        bool first = marker->topics_count == 0;
        marker->topics = first ? topics : marker->topics;
        if (first || !slice_eq(before->partition.topic, part->partition.topic)) {
            topics->name = part->partition.topic;
            topics->partition_indexes = indexes;
            topics++;
            marker->topics_count++;
        }
        *indexes++ = part->partition.index;
        marker->topics[marker->topics_count - 1].partition_indexes_count++;
        before = part;
    }
    return request;
}

/* ---- answers ---- */

/* They come in the order of the request, from brokers of ours; others may have another. */
static struct marker_part *find_sent(struct outbox_batch *batch, int64_t producer_id,
                                     const struct txn_partition *partition)
{
    LIST_EACH(node, &batch->items)
    {
        struct marker_part *part = LIST_ENTRY(node, struct marker_part, item.node);
        if (part->producer_id == producer_id && part->partition.index == partition->index &&
            slice_eq(part->partition.topic, partition->topic)) {
            return part;
        }
    }
    return NULL;
}

static void marked(struct marker_part *part)
{
    struct shard_host *host = &part->host->host;
    struct txn_effects out = {0};
    uint64_t id = part->marker_id;
    txn_shard_marked(host->shard, id, &part->partition, txn_now(host->hosts->broker), &out);
    part_free(part);
    shard_host_apply(host, &out);
}

/* The first refusal ends the attempt. Its other parts are dropped, because a response names only
 * the producer and the partition, and could be taken for that of the next attempt. */
static void refused(struct marker_part *part)
{
    struct txn_host *host = part->host;
    struct txn_effects out = {0};
    txn_shard_refused(host->host.shard, part->marker_id, &part->partition,
                      txn_now(host->host.hosts->broker), &out);
    LIST_EACH(node, &host->markers)
    {
        struct marker_part *other = LIST_ENTRY(node, struct marker_part, in_host);
        if (!part->is_last && other != part && other->marker_id == part->marker_id) {
            part_free(other);
        }
    }
    part_free(part);
    shard_host_apply(&host->host, &out);
}

static void apply_to_part(struct txn_markers *markers, struct marker_part *part, enum err e)
{
    switch ((int)e) {
    case ERR_NONE:
    case ERR_UNSUPPORTED_FOR_MESSAGE_FORMAT: /* such a log has no record of the transaction */
        marked(part);
        return;
    case ERR_INVALID_PRODUCER_EPOCH:
    case ERR_TRANSACTION_COORDINATOR_FENCED:
        log_warn(markers->broker->log, "txns", "marker refused",
                 "partition=%.*s-%d producer=%" PRId64 " epoch=%d error=%s",
                 SLICE_ARG(part->partition.topic), part->partition.index, part->producer_id,
                 part->producer_epoch, err_name(e));
        refused(part);
        return;
    default:
        log_debug(markers->broker->log, "txns", "marker not written",
                  "partition=%.*s-%d producer=%" PRId64 " error=%s",
                  SLICE_ARG(part->partition.topic), part->partition.index, part->producer_id,
                  err_name(e));
        outbox_retry(markers->outbox, &part->item);
    }
}

static void apply_answers(struct txn_markers *markers, struct outbox_batch *batch,
                          const ANSWERS *answers)
{
    for (int32_t t = 0; t < answers->topics_count; t++) {
        const struct wire_write_txn_markers_response_markers_topics *topic = &answers->topics[t];
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            struct txn_partition partition = {topic->name, topic->partitions[i].partition_index};
            struct marker_part *part = find_sent(batch, answers->producer_id, &partition);
            if (part != NULL) {
                apply_to_part(markers, part, (enum err)topic->partitions[i].error_code);
            }
        }
    }
}

static void apply(void *owner, struct outbox_batch *batch, enum err e, const void *response)
{
    const struct wire_write_txn_markers_response *answer = response;
    for (int32_t i = 0; e == ERR_NONE && i < answer->markers_count; i++) {
        apply_answers(owner, batch, &answer->markers[i]);
    }
}

/* ---- where they go ---- */

/* A partition that was deleted needs none. One whose leader is down keeps waiting. */
static void route(void *owner, struct outbox_item *item)
{
    struct txn_markers *markers = owner;
    struct marker_part *part = container_of(item, struct marker_part, item);
    const struct metadata_image *image = markers->broker->image;
    const struct metadata_topic *topic = metadata_topic_by_name(image, part->partition.topic);
    if (topic == NULL || part->partition.index >= topic->partition_count) {
        marked(part);
        return;
    }
    const struct metadata_partition *p = metadata_partition(topic, part->partition.index);
    if (p->leader < 0) {
        outbox_retry(markers->outbox, item);
    } else {
        outbox_queue(markers->outbox, item, p->leader);
    }
}

static const struct outbox_type write_markers = {
    .api = WIRE_API_WRITE_TXN_MARKERS,
    .version = 2,
    .timeout_ms = 10000,
    .backoff_max_ms = 50,
    .batch_max = 10000,
    .in_flight_max = 1,
    .route = route,
    .build = build,
    .apply = apply,
};

void txn_markers_publish(struct txn_markers *markers)
{
    outbox_retry_now(markers->outbox);
}

void txn_markers_send(struct txn_markers *markers, struct txn_host *host,
                      const struct txn_marker *marker)
{
    for (size_t i = 0; i < marker->partitions_count; i++) {
        const struct txn_partition *p = &marker->partitions[i];
        struct marker_part *part = MEM_NEW(struct marker_part);
        part->host = host;
        part->marker_id = marker->id;
        part->producer_id = marker->producer_id;
        part->producer_epoch = marker->producer_epoch;
        part->is_last = marker->is_last;
        part->v2 = marker->v2;
        part->commit = marker->commit;
        part->partition =
            (struct txn_partition){slice_of(slice_dup_str(p->topic), p->topic.len), p->index};
        list_add_tail(&host->markers, &part->in_host);
        outbox_add(markers->outbox, &part->item);
    }
}

void txn_markers_drop(struct txn_host *host)
{
    while (!list_empty(&host->markers)) {
        part_free(LIST_ENTRY(host->markers.next, struct marker_part, in_host));
    }
}

/* ---- life ---- */

struct txn_markers *txn_markers_new(struct broker *broker)
{
    struct txn_markers *markers = MEM_NEW(struct txn_markers);
    markers->broker = broker;
    markers->peers = broker_peers_new(broker, "txn-markers");
    markers->outbox = outbox_new(broker, markers->peers, &write_markers, markers);
    return markers;
}

void txn_markers_free(struct txn_markers *markers)
{
    outbox_free(markers->outbox);
    broker_peers_free(markers->peers);
    mem_free(markers);
}
