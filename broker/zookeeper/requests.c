/* Requests that only Apache Kafka on ZooKeeper sends to a broker. */
#include "broker/link/channel.h"
#include "broker/zookeeper/private.h"
#include "daemon/migration.h"
#include "security/acl/guard.h"
#include "base/mem.h"
#include "broker/replica/replica.h"
#include "metadata/image/delta.h"

enum { SYNC_TIMEOUT_MS = 20000 }; /* Kafka's controller waits for 30 s, and then sends it again */

/* UpdateMetadata: the same comes by the metadata log. */
static void acknowledge(void *arg, struct net_request *req)
{
    (void)arg;
    net_reply(req, wire_new(wire_response(req->header.api_key), &req->arena));
}

/* Kafka's brokers keep the address of a former controller until it responds so. If it lacked these
 * APIs they would retry there for ever, and their ISRs would freeze. */
static void refuse(void *arg, struct net_request *req)
{
    struct acl_request request = {.api = req->header.api_key,
                                  .version = req->header.api_version,
                                  .body = req->body,
                                  .arena = &req->arena};
    (void)arg;
    net_reply(req, acl_refuse(&request, &(struct acl_refusal){.error = ERR_NOT_CONTROLLER}));
}

/* A deposed controller's request can arrive after its successor's. */
static bool is_current(struct broker_zookeeper *z, int32_t controller_epoch)
{
    z->controller_epoch = (int32_t)max_i64(z->controller_epoch, controller_epoch);
    return controller_epoch == z->controller_epoch;
}

/* ---- LeaderAndIsr ---- */

static void obey_states(struct broker_zookeeper *z, const struct wire_leader_and_isr_request *in)
{
    for (int32_t i = 0; i < in->ungrouped_partition_states_count; i++) {
        const struct wire_leader_and_isr_request_ungrouped_partition_states *p =
            &in->ungrouped_partition_states[i];
        struct broker_order order = {p->topic_name, p->partition_index, p->leader, p->leader_epoch,
                                     .isr = {p->isr, (size_t)p->isr_count}};
        broker_zookeeper_obey(z, &order);
    }
    for (int32_t t = 0; t < in->topic_states_count; t++) {
        const struct wire_leader_and_isr_request_topic_states *topic = &in->topic_states[t];
        for (int32_t i = 0; i < topic->partition_states_count; i++) {
            const struct wire_leader_and_isr_request_topic_states_partition_states *p =
                &topic->partition_states[i];
            struct broker_order order = {topic->topic_name, p->partition_index, p->leader,
                                         p->leader_epoch, .isr = {p->isr, (size_t)p->isr_count}};
            broker_zookeeper_obey(z, &order);
        }
    }
}

static void leader_and_isr(void *arg, struct net_request *req)
{
    struct broker *broker = arg;
    const struct wire_leader_and_isr_request *in = req->body;
    if (is_current(broker->zookeeper, in->controller_epoch)) {
        obey_states(broker->zookeeper, in);
    }
    acknowledge(arg, req);
}

/* ---- StopReplica ----
 * Before it deletes a topic, Kafka's controller leaves its partitions without leaders. The response
 * waits until this broker knows that. Fetches go by name, so it could otherwise take a new topic of
 * the same name for the old one. */

/* In the arena of its request. */
struct deletion {
    struct list node;
    struct broker *broker;
    struct net_request *req;
    struct wire_stop_replica_response response;
    int64_t offset; /* of the metadata log, to wait for */
};

/* Only counts while the response has no array. */
static void add(struct wire_stop_replica_response *out, struct slice topic, int32_t index)
{
    if (out->partition_errors != NULL) {
        out->partition_errors[out->partition_errors_count].topic_name = topic;
        out->partition_errors[out->partition_errors_count].partition_index = index;
    }
    out->partition_errors_count++;
}

/* Returns whether one of the partitions is to be deleted. */
static bool add_all(const struct wire_stop_replica_request *in,
                    struct wire_stop_replica_response *out)
{
    bool deletes = in->delete_partitions;
    out->partition_errors_count = 0;
    for (int32_t i = 0; i < in->ungrouped_partitions_count; i++) {
        add(out, in->ungrouped_partitions[i].topic_name,
            in->ungrouped_partitions[i].partition_index);
    }
    for (int32_t t = 0; t < in->topics_count; t++) {
        for (int32_t i = 0; i < in->topics[t].partition_indexes_count; i++) {
            add(out, in->topics[t].name, in->topics[t].partition_indexes[i]);
        }
    }
    for (int32_t t = 0; t < in->topic_states_count; t++) {
        const struct wire_stop_replica_request_topic_states *topic = &in->topic_states[t];
        for (int32_t i = 0; i < topic->partition_states_count; i++) {
            add(out, topic->topic_name, topic->partition_states[i].partition_index);
            deletes |= topic->partition_states[i].delete_partition;
        }
    }
    return deletes;
}

static void drop(void *arg)
{
    struct deletion *d = arg;
    list_remove(&d->node);
    broker_channel_cancel(d->broker->channel, d);
    net_request_close(d->req);
}

static void on_synced(void *arg, enum err e, const void *body, struct net_response *raw)
{
    struct deletion *d = arg;
    const struct wire_migrate_response *response = body;
    (void)raw;
    if (e != ERR_NONE || response->error_code != ERR_NONE) {
        list_remove(&d->node);
        net_request_close(d->req);
        return;
    }
    d->offset = response->offset;
    broker_zookeeper_end_deletions(d->broker->zookeeper);
}

static void sync_log(struct broker *broker, struct deletion *d)
{
    struct wire_migrate_request sync;
    wire_init(&wire_msg_migrate_request, &sync);
    sync.action = DAEMON_MIGRATE_SYNC;
    sync.cluster_id = broker->cluster_id;
    broker_channel_send(broker->channel,
                        &(struct broker_channel_call){.line = BROKER_CHANNEL_FORWARDED,
                                                      .api = WIRE_API_MIGRATE,
                                                      .request = &sync,
                                                      .timeout_ms = SYNC_TIMEOUT_MS,
                                                      .done = on_synced,
                                                      .arg = d});
}

static void stop_replica(void *arg, struct net_request *req)
{
    struct broker *broker = arg;
    const struct wire_stop_replica_request *in = req->body;
    struct deletion *d = ARENA_NEW(&req->arena, struct deletion);
    *d = (struct deletion){.broker = broker, .req = req, .offset = INT64_MAX};
    (void)add_all(in, &d->response);
    d->response.partition_errors = wire_new_array(&wire_msg_stop_replica_response_partition_errors,
                                                  &req->arena, d->response.partition_errors_count);
    bool deletes = add_all(in, &d->response);
    bool counts = is_current(broker->zookeeper, in->controller_epoch);
    for (int32_t i = 0; counts && i < d->response.partition_errors_count; i++) {
        broker_zookeeper_obey(
            broker->zookeeper,
            &(struct broker_order){.topic = d->response.partition_errors[i].topic_name,
                                   .index = d->response.partition_errors[i].partition_index,
                                   .stops = true});
    }
    if (!deletes) {
        net_reply(req, &d->response);
        return;
    }
    list_add_tail(&broker->zookeeper->deletions, &d->node);
    net_request_on_close(req, drop, d);
    sync_log(broker, d);
}

/* A replica that is only being reassigned still has a leader. */
static void note_deleted(struct broker_zookeeper *z,
                         const struct wire_stop_replica_response *stopped)
{
    for (int32_t i = 0; i < stopped->partition_errors_count; i++) {
        const struct metadata_topic *topic =
            metadata_topic_by_name(z->broker->image, stopped->partition_errors[i].topic_name);
        const struct metadata_partition *p =
            topic == NULL ? NULL
                          : metadata_partition(topic, stopped->partition_errors[i].partition_index);
        if (p != NULL && p->leader == METADATA_NO_LEADER) {
            struct uuid *id = MEM_NEW(struct uuid);
            *id = topic->id;
            mem_free(map_put(&z->deleted, MAP_KEY(*id), id));
        }
    }
}

static void keep_if_vanished(void *arg, const struct metadata_topic *before,
                             const struct metadata_topic *after)
{
    struct broker_zookeeper *z = arg;
    if (after != NULL) {
        return;
    }
    struct uuid *deleted = map_remove(&z->deleted, MAP_KEY(before->id));
    for (int32_t i = 0; deleted == NULL && i < before->partition_count; i++) {
        struct replica *r = broker_replica(z->broker, before->id, i);
        if (r != NULL) {
            r->change.becomes_stray = true;
        }
    }
    mem_free(deleted);
}

void broker_zookeeper_keep_vanished(struct broker_zookeeper *z, const struct metadata_image *before)
{
    if (z != NULL && metadata_follows_zookeeper(z->broker->image)) {
        metadata_diff(before, z->broker->image,
                      &(struct metadata_visitor){.arg = z, .topic = keep_if_vanished});
    }
}

void broker_zookeeper_end_deletions(struct broker_zookeeper *z)
{
    LIST_EACH(node, &z->deletions)
    {
        struct deletion *d = LIST_ENTRY(node, struct deletion, node);
        if (d->offset <= metadata_image_offset(z->broker->image)) {
            list_remove(node);
            note_deleted(z, &d->response);
            net_reply(d->req, &d->response);
        }
    }
}

void broker_zookeeper_drop_deletions(struct broker_zookeeper *z)
{
    map_free_values(&z->deleted);
    while (!list_empty(&z->deletions)) {
        drop(LIST_ENTRY(z->deletions.next, struct deletion, node));
    }
}

/* ---- the table ---- */

void broker_zookeeper_add_apis(struct broker_zookeeper *z, struct net_server_options *server,
                               struct arena *arena)
{
    static const struct net_api added[] = {
        {WIRE_API_LEADER_AND_ISR, .handle = leader_and_isr},
        {WIRE_API_STOP_REPLICA, .handle = stop_replica},
        {WIRE_API_UPDATE_METADATA, .handle = acknowledge},
        {WIRE_API_CONTROLLED_SHUTDOWN, 1, .handle = refuse},
        {WIRE_API_ALTER_PARTITION, .handle = refuse},
        {WIRE_API_ALLOCATE_PRODUCER_IDS, .handle = refuse},
    };
    if (z == NULL) {
        return;
    }
    struct net_api *all =
        ARENA_ARRAY(arena, (size_t)server->api_count + ARRAY_LEN(added), struct net_api);
    for (int i = 0; i < server->api_count; i++) {
        all[i] = server->apis[i];
        if (all[i].key == WIRE_API_WRITE_TXN_MARKERS) {
            all[i].min_version = 0; /* coordinators before 2.8 */
        }
    }
    memcpy(all + server->api_count, added, sizeof added);
    server->apis = all;
    server->api_count += (int)ARRAY_LEN(added);
}
