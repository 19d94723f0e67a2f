/* Asking leaders where their logs end; see log_ends.h. */
#include "broker/coordinator/log_ends.h"

#include "base/mem.h"
#include "broker/coordinator/groups.h"
#include "broker/link/outbox.h"
#include "proto/kafka/list_offsets.h"
#include "proto/kafka/messages.h"

enum {
    LOOK_MS = 5000,
    SOON_MS = 50,
    LOOKS_KEPT = 12, /* for whoever has asked, and may ask again */
    CONSUMER = -1
};

/* A partition that some group here has committed for. */
struct watched {
    struct buf key; /* index, name */
    uint64_t look;  /* the last one that it is of interest for */
    struct log_end end;
    struct outbox_item item;
};

struct broker_log_ends {
    struct broker *broker;
    struct map partitions; /* struct watched */
    struct net_timer timer;
    uint64_t look;
    struct outbox *outbox;
};

static void put_key(struct buf *key, struct slice topic, int32_t partition)
{
    buf_reset(key);
    buf_put_i32(key, partition);
    buf_put_slice(key, topic);
}

static struct slice topic_of(const struct watched *watched)
{
    return slice_of(watched->key.data + sizeof(int32_t), watched->key.len - sizeof(int32_t));
}

static int32_t index_of(const struct watched *watched)
{
    return (int32_t)load_u32(watched->key.data);
}

static struct watched *find(const struct broker_log_ends *ends, struct slice topic,
                            int32_t partition)
{
    struct buf key = {0};
    put_key(&key, topic, partition);
    struct watched *watched = map_get(&ends->partitions, buf_slice(&key));
    buf_fini(&key);
    return watched;
}

const struct log_end *broker_log_end(const struct broker_log_ends *ends, struct slice topic,
                                     int32_t partition)
{
    const struct watched *watched = find(ends, topic, partition);
    return watched == NULL || watched->end.count == 0 ? NULL : &watched->end;
}

static void forget(struct broker_log_ends *ends, struct watched *watched)
{
    map_remove(&ends->partitions, buf_slice(&watched->key));
    outbox_remove(&watched->item);
    buf_fini(&watched->key);
    mem_free(watched);
}

/* ---- what is watched ---- */

static void watch_until(struct broker_log_ends *ends, struct slice topic, int32_t partition,
                        uint64_t look)
{
    struct watched *watched = find(ends, topic, partition);
    if (watched == NULL) {
        watched = MEM_NEW(struct watched);
        put_key(&watched->key, topic, partition);
        map_put(&ends->partitions, buf_slice(&watched->key), watched);
    }
    watched->look = watched->look > look ? watched->look : look;
}

static void watch(void *arg, const struct group_committed *committed)
{
    struct broker_log_ends *ends = arg;
    watch_until(ends, committed->topic, committed->partition, ends->look);
}

void broker_log_ends_watch(struct broker_log_ends *ends, struct slice topic, int32_t partition)
{
    watch_until(ends, topic, partition, ends->look + LOOKS_KEPT);
    if (broker_log_end(ends, topic, partition) == NULL &&
        net_timer_due_ms(&ends->timer) > net_now_ms(ends->broker->loop) + SOON_MS) {
        net_timer_set(&ends->timer, SOON_MS);
    }
}

static void watch_all(struct broker_log_ends *ends)
{
    const struct broker_groups *groups = ends->broker->groups;
    struct group_visitor visitor = {.offset = watch, .arg = ends};
    ends->look++;
    size_t at = 0;
    for (struct group_shard *shard; (shard = broker_groups_next(groups, &at)) != NULL;) {
        if (group_shard_is_active(shard)) {
            group_shard_visit(shard, &visitor);
        }
    }
    at = 0;
    for (struct watched *watched; (watched = map_next(&ends->partitions, &at)) != NULL;) {
        if (watched->look < ends->look) {
            forget(ends, watched);
        }
    }
}

/* ---- questions ---- */

/* What has failed waits for the next look. */
static void apply(void *owner, struct outbox_batch *batch, enum err e, const void *response)
{
    (void)batch;
    struct broker_log_ends *ends = owner;
    const struct wire_list_offsets_response *answer = response;
    int64_t now_ms = net_now_ms(ends->broker->loop);
    for (int t = 0; e == ERR_NONE && t < answer->topics_count; t++) {
        const struct wire_list_offsets_response_topics *topic = &answer->topics[t];
        for (int i = 0; i < topic->partitions_count; i++) {
            struct watched *watched = find(ends, topic->name, topic->partitions[i].partition_index);
            if (watched != NULL && topic->partitions[i].error_code == ERR_NONE) {
                log_end_note(&watched->end, topic->partitions[i].offset, now_ms);
            }
        }
    }
}

/* One `topics` entry for each partition. */
static const void *build(void *owner, struct outbox_batch *batch)
{
    (void)owner;
    struct arena *arena = &batch->arena;
    struct wire_list_offsets_request *request = wire_new(wire_request(batch->api), arena);
    request->replica_id = CONSUMER;
    request->topics = wire_new_array(&wire_msg_list_offsets_request_topics, arena, batch->capacity);
    for (struct outbox_item *item; (item = outbox_next(batch)) != NULL;) {
        const struct watched *watched = container_of(item, struct watched, item);
        struct wire_list_offsets_request_topics *topic = &request->topics[request->topics_count++];
        outbox_take(batch, item);
        topic->name = topic_of(watched);
        topic->partitions = wire_new(&wire_msg_list_offsets_request_topics_partitions, arena);
        topic->partitions_count = 1;
        topic->partitions[0].partition_index = index_of(watched);
        topic->partitions[0].timestamp = WIRE_OFFSETS_LATEST;
    }
    return request;
}

static void route(void *owner, struct outbox_item *item)
{
    struct broker_log_ends *ends = owner;
    struct watched *watched = container_of(item, struct watched, item);
    struct broker *broker = ends->broker;
    const struct metadata_topic *topic = metadata_topic_by_name(broker->image, topic_of(watched));
    if (topic == NULL || index_of(watched) >= topic->partition_count) {
        return;
    }
    int32_t leader = metadata_partition(topic, index_of(watched))->leader;
    const struct replica *r = broker_replica(broker, topic->id, index_of(watched));
    if (leader == broker->id && r != NULL && r->part.role == PARTITION_ROLE_LEADER) {
        log_end_note(&watched->end, r->part.high_watermark, net_now_ms(broker->loop));
    } else if (leader >= 0 && leader != broker->id) {
        outbox_queue(ends->outbox, item, leader);
    }
}

static const struct outbox_type list_offsets = {
    .api = WIRE_API_LIST_OFFSETS,
    .version = 5,
    .timeout_ms = 4000, /* over before the next look */
    .backoff_max_ms = LOOK_MS,
    .batch_max = 1000,
    .in_flight_max = 8, /* what a broker handles of one connection at a time */
    .idle_in_flight = true,
    .route = route,
    .build = build,
    .apply = apply,
};

static void look(void *arg)
{
    struct broker_log_ends *ends = arg;
    if (ends->broker->image != NULL) {
        watch_all(ends);
    }
    size_t at = 0;
    for (struct watched *watched; (watched = map_next(&ends->partitions, &at)) != NULL;) {
        outbox_add(ends->outbox, &watched->item);
    }
    net_timer_set(&ends->timer, LOOK_MS);
}

/* ---- life ---- */

struct broker_log_ends *broker_log_ends_new(struct broker *broker)
{
    struct broker_log_ends *ends = MEM_NEW(struct broker_log_ends);
    ends->broker = broker;
    ends->outbox = outbox_new(broker, broker->peers, &list_offsets, ends);
    net_timer_init(&ends->timer, broker->loop, look, ends);
    net_timer_set(&ends->timer, 0);
    return ends;
}

void broker_log_ends_free(struct broker_log_ends *ends)
{
    if (ends == NULL) {
        return;
    }
    net_timer_stop(&ends->timer);
    outbox_free(ends->outbox);
    size_t at = 0;
    for (struct watched *watched; (watched = map_next(&ends->partitions, &at)) != NULL;) {
        forget(ends, watched);
    }
    map_fini(&ends->partitions);
    mem_free(ends);
}
