/* Markers go to the leaders of their partitions, all that wait for one broker in one request, one
 * request at a time, until each has its answer. */
#include "broker/coordinator/txn_markers.h"

#include "base/mem.h"
#include "broker/link/peers.h"
#include "proto/kafka/wire.h"

enum {
    MARKERS_VERSION = 2,
    TIMEOUT_MS = 10000,
    AGAIN_MS = 50,     /* until a marker that found no leader, or was refused, is tried again */
    PARTS_MAX = 10000, /* partitions in one request */
    TRANSACTION_V2 = 2
};

#define ANSWERS struct wire_write_txn_markers_response_markers

/* A partition that has to get a marker. */
struct marker_part {
    struct list node;    /* of a target's `waiting` or `sent`, or of `homeless` */
    struct list in_host; /* alone: the host has gone */
    struct txn_host *host;
    uint64_t marker_id;
    int64_t producer_id;
    int16_t producer_epoch;
    bool v2;
    bool commit;
    struct txn_partition partition; /* the name is owned */
};

struct marker_target {
    struct txn_markers *markers;
    int32_t broker_id;
    struct list waiting;
    struct list sent;
    struct net_call *call; /* NULL: none is on its way */
    bool deferred;
};

struct txn_markers {
    struct broker *broker;
    /* Connections of their own: a response waits for replication, and responses come in order. */
    struct broker_peers *peers;
    struct map targets;   /* struct marker_target, by broker id */
    struct list homeless; /* without a leader, or refused */
    struct net_timer again;
};

static void part_free(struct marker_part *part)
{
    list_remove(&part->node);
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
    marker->coordinator_epoch = part->host->epoch;
    marker->transaction_version = part->v2 ? TRANSACTION_V2 : 0;
    return marker;
}

/* The parts of one marker come together, sorted by topic. */
static void fill_request(struct marker_target *target, struct arena *arena,
                         struct wire_write_txn_markers_request *request)
{
    int32_t count = 0;
    LIST_EACH(node, &target->sent)
    {
        count++;
    }
    request->markers = wire_new_array(&wire_msg_write_txn_markers_request_markers, arena, count);
    struct wire_write_txn_markers_request_markers_topics *topics =
        wire_new_array(&wire_msg_write_txn_markers_request_markers_topics, arena, count);
    int32_t *indexes = ARENA_ARRAY(arena, (size_t)count, int32_t);
    const struct marker_part *before = NULL;
    LIST_EACH(node, &target->sent)
    {
        const struct marker_part *part = LIST_ENTRY(node, struct marker_part, node);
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
}

static void on_answer(void *arg, enum err e, const void *response, struct net_response *raw);

static void send_waiting(void *arg)
{
    struct marker_target *target = arg;
    target->deferred = false;
    if (target->call != NULL || list_empty(&target->waiting)) {
        return;
    }
    for (int i = 0; i < PARTS_MAX && !list_empty(&target->waiting); i++) {
        struct list *node = target->waiting.next;
        list_remove(node);
        list_add_tail(&target->sent, node);
    }
    struct arena arena = {0};
    struct wire_write_txn_markers_request request;
    wire_init(wire_request(WIRE_API_WRITE_TXN_MARKERS), &request);
    fill_request(target, &arena, &request);
    struct net_call_args args = {.api = WIRE_API_WRITE_TXN_MARKERS,
                                 .version = MARKERS_VERSION,
                                 .request = &request,
                                 .timeout_ms = TIMEOUT_MS,
                                 .done = on_answer,
                                 .arg = target};
    target->call = broker_peers_call(target->markers->peers, target->broker_id, &args);
    arena_fini(&arena);
    if (target->call == NULL) {
        on_answer(target, ERR_CLOSED, NULL, NULL);
    }
}

static void want_send(struct marker_target *target)
{
    if (!target->deferred && target->call == NULL) {
        target->deferred = true;
        net_defer(target->markers->broker->loop, send_waiting, target);
    }
}

/* ---- answers ---- */

/* They come in the order of the request, from brokers of ours; others may have another. */
static struct marker_part *find_sent(struct marker_target *target, int64_t producer_id,
                                     const struct txn_partition *partition)
{
    LIST_EACH(node, &target->sent)
    {
        struct marker_part *part = LIST_ENTRY(node, struct marker_part, node);
        if (part->producer_id == producer_id && part->partition.index == partition->index &&
            slice_eq(part->partition.topic, partition->topic)) {
            return part;
        }
    }
    return NULL;
}

static void try_again(struct txn_markers *markers, struct marker_part *part)
{
    list_remove(&part->node);
    list_add_tail(&markers->homeless, &part->node);
    if (!net_timer_is_set(&markers->again)) {
        net_timer_set(&markers->again, AGAIN_MS);
    }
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

static void apply(struct txn_markers *markers, struct marker_part *part, enum err e)
{
    switch ((int)e) {
    case ERR_NONE:
    case ERR_UNSUPPORTED_FOR_MESSAGE_FORMAT: /* such a log has no record of the transaction */
        marked(part);
        return;
    case ERR_INVALID_PRODUCER_EPOCH:
    case ERR_TRANSACTION_COORDINATOR_FENCED:
        /* Somebody newer is at work: it is no longer ours to end. */
        log_warn(markers->broker->log, "txns", "marker refused",
                 "partition=%.*s-%d producer=%" PRId64 " epoch=%d error=%s",
                 SLICE_ARG(part->partition.topic), part->partition.index, part->producer_id,
                 part->producer_epoch, err_name(e));
        part_free(part);
        return;
    default:
        log_debug(markers->broker->log, "txns", "marker not written",
                  "partition=%.*s-%d producer=%" PRId64 " error=%s",
                  SLICE_ARG(part->partition.topic), part->partition.index, part->producer_id,
                  err_name(e));
        try_again(markers, part);
    }
}

static void apply_answers(struct marker_target *target, const ANSWERS *answers)
{
    for (int32_t t = 0; t < answers->topics_count; t++) {
        const struct wire_write_txn_markers_response_markers_topics *topic = &answers->topics[t];
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            struct txn_partition partition = {topic->name, topic->partitions[i].partition_index};
            struct marker_part *part = find_sent(target, answers->producer_id, &partition);
            if (part != NULL) {
                apply(target->markers, part, (enum err)topic->partitions[i].error_code);
            }
        }
    }
}

static void on_answer(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct marker_target *target = arg;
    const struct wire_write_txn_markers_response *answer = response;
    target->call = NULL;
    for (int32_t i = 0; e == ERR_NONE && i < answer->markers_count; i++) {
        apply_answers(target, &answer->markers[i]);
    }
    /* What has no answer, and a broker that could not be asked. */
    while (!list_empty(&target->sent)) {
        try_again(target->markers, LIST_ENTRY(target->sent.next, struct marker_part, node));
    }
    want_send(target);
}

/* ---- where they go ---- */

static struct marker_target *target_of(struct txn_markers *markers, int32_t broker_id)
{
    struct marker_target *target = map_get(&markers->targets, MAP_KEY(broker_id));
    if (target == NULL) {
        target = MEM_NEW(struct marker_target);
        target->markers = markers;
        target->broker_id = broker_id;
        list_init(&target->waiting);
        list_init(&target->sent);
        map_put(&markers->targets, MAP_KEY(target->broker_id), target);
    }
    return target;
}

/* A partition that was deleted needs none. One whose leader is down keeps waiting. */
static void route(struct txn_markers *markers, struct marker_part *part)
{
    const struct metadata_image *image = markers->broker->image;
    const struct metadata_topic *topic = metadata_topic_by_name(image, part->partition.topic);
    if (topic == NULL || part->partition.index >= topic->partition_count) {
        marked(part);
        return;
    }
    const struct metadata_partition *p = metadata_partition(topic, part->partition.index);
    if (p->leader < 0) {
        try_again(markers, part);
        return;
    }
    struct marker_target *target = target_of(markers, p->leader);
    list_remove(&part->node);
    list_add_tail(&target->waiting, &part->node);
    want_send(target);
}

static void route_homeless(void *arg)
{
    struct txn_markers *markers = arg;
    struct list parts;
    list_init(&parts);
    /* Taken out first: some come back at once. */
    while (!list_empty(&markers->homeless)) {
        struct list *node = markers->homeless.next;
        list_remove(node);
        list_add_tail(&parts, node);
    }
    while (!list_empty(&parts)) {
        route(markers, LIST_ENTRY(parts.next, struct marker_part, node));
    }
}

void txn_markers_publish(struct txn_markers *markers)
{
    route_homeless(markers);
}

void txn_markers_send(struct txn_markers *markers, struct txn_host *host,
                      const struct txn_marker *marker)
{
    struct list parts;
    list_init(&parts);
    for (size_t i = 0; i < marker->partitions_count; i++) {
        const struct txn_partition *p = &marker->partitions[i];
        struct marker_part *part = MEM_NEW(struct marker_part);
        part->host = host;
        part->marker_id = marker->id;
        part->producer_id = marker->producer_id;
        part->producer_epoch = marker->producer_epoch;
        part->v2 = marker->v2;
        part->commit = marker->commit;
        part->partition =
            (struct txn_partition){slice_of(slice_dup_str(p->topic), p->topic.len), p->index};
        list_add_tail(&parts, &part->node);
        list_add_tail(&host->markers, &part->in_host);
    }
    while (!list_empty(&parts)) {
        route(markers, LIST_ENTRY(parts.next, struct marker_part, node));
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
    list_init(&markers->homeless);
    net_timer_init(&markers->again, broker->loop, route_homeless, markers);
    return markers;
}

void txn_markers_free(struct txn_markers *markers)
{
    size_t at = 0;
    net_timer_stop(&markers->again);
    for (struct marker_target *target; (target = map_next(&markers->targets, &at)) != NULL;) {
        if (target->call != NULL) {
            net_call_cancel(target->call);
        }
        net_undefer(markers->broker->loop, send_waiting, target);
        mem_free(target);
    }
    map_fini(&markers->targets);
    broker_peers_free(markers->peers);
    mem_free(markers);
}
