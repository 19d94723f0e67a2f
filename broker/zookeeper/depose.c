/* A broker of Apache Kafka that was given up at the takeover may come back. The guard keeps it from
 * electing a controller, so it would lead and route clients by its old metadata for ever. The first
 * of craft's brokers therefore tells it what a controller would: UpdateMetadata, then LeaderAndIsr.
 * It follows from then on, but stays fenced. */
#include "base/mem.h"
#include "broker/link/peers.h"
#include "broker/zookeeper/private.h"

enum {
    /* Every release since 2.1 takes these, and they need no broker epoch. */
    UPDATE_METADATA_VERSION = 4,
    LEADER_AND_ISR_VERSION = 1,
    TIMEOUT_MS = 30000,
    REPEAT_MS = 5000,
};

#define LIVE_BROKER struct wire_update_metadata_request_live_brokers
#define ENDPOINT struct wire_update_metadata_request_live_brokers_endpoints
#define ROUTE struct wire_update_metadata_request_ungrouped_partition_states
#define ROLE struct wire_leader_and_isr_request_ungrouped_partition_states

struct deposal {
    struct broker_zookeeper *owner;
    int32_t broker_id;
    int64_t next_ms; /* INT64_MAX: a request is outstanding */
    bool is_logged;
};

static bool is_deposer(const struct broker *broker)
{
    struct metadata_iter it = metadata_brokers(broker->image);
    const struct metadata_broker *first;
    while ((first = metadata_broker_next(&it)) != NULL && first->fenced) {
    }
    return metadata_migration_stage(broker->image) == METADATA_STAGE_TAKEN_OVER && first != NULL &&
           first->id == broker->id;
}

/* False: the series of requests has ended. */
static bool goes_on(struct deposal *d, enum err e)
{
    const struct broker *broker = d->owner->broker;
    d->next_ms = 0;
    return e == ERR_NONE && is_deposer(broker) &&
           metadata_broker_is_on_zookeeper(broker->image, d->broker_id);
}

static void call(struct deposal *d, struct net_call_args args)
{
    args.timeout_ms = TIMEOUT_MS;
    args.arg = d;
    if (broker_peers_call(d->owner->deposing_peers, d->broker_id, &args) != NULL) {
        d->next_ms = INT64_MAX;
    }
}

/* ---- LeaderAndIsr ---- */

static void on_deposed(void *arg, enum err e, const void *body, struct net_response *raw)
{
    struct deposal *d = arg;
    const struct broker *broker = d->owner->broker;
    const struct wire_leader_and_isr_response *response = body;
    (void)raw;
    if (goes_on(d, e) && !d->is_logged) {
        d->is_logged = true;
        log_warn(broker->log, "zookeeper",
                 response->error_code == ERR_NONE
                     ? "deposed a broker of Apache Kafka after the takeover"
                     : "a broker of Apache Kafka refuses to be deposed: stop it",
                 "broker=%" PRId32 " error=%s", d->broker_id,
                 err_name((enum err)response->error_code));
    }
    d->next_ms = net_now_ms(broker->loop) + REPEAT_MS;
}

static void send_roles(struct deposal *d)
{
    const struct broker *broker = d->owner->broker;
    struct buf roles = {0};
    struct wire_leader_and_isr_request request;
    wire_init(&wire_msg_leader_and_isr_request, &request);
    request.controller_id = broker->id;
    request.controller_epoch = metadata_guard_epoch(broker->image);
    struct metadata_partition_iter it =
        metadata_partition_set(broker->image, METADATA_SET_BROKER(d->broker_id));
    for (const struct metadata_partition *p; (p = metadata_partition_set_next(&it)) != NULL;) {
        ROLE role = {.topic_name = it.topic->name,
                     .partition_index = it.index,
                     .controller_epoch = request.controller_epoch,
                     .leader = p->leader,
                     .leader_epoch = p->leader_epoch,
                     .partition_epoch = p->partition_epoch,
                     .isr = (int32_t *)metadata_isr(p).items,
                     .isr_count = p->isr_count,
                     .replicas = (int32_t *)metadata_replicas(p).items,
                     .replicas_count = p->replica_count};
        if (p->leader != METADATA_NO_LEADER && p->leader != d->broker_id) {
            buf_put(&roles, &role, sizeof role);
        }
    }
    request.ungrouped_partition_states = (void *)roles.data;
    request.ungrouped_partition_states_count = (int32_t)(roles.len / sizeof(ROLE));
    call(d, (struct net_call_args){.api = WIRE_API_LEADER_AND_ISR,
                                   .version = LEADER_AND_ISR_VERSION,
                                   .request = &request,
                                   .done = on_deposed});
    buf_fini(&roles);
}

/* ---- UpdateMetadata ---- */

static void on_updated(void *arg, enum err e, const void *body, struct net_response *raw)
{
    (void)body;
    (void)raw;
    if (goes_on(arg, e)) {
        send_roles(arg);
    }
}

static void add_brokers(const struct metadata_image *image, struct arena *arena,
                        struct wire_update_metadata_request *out)
{
    struct metadata_iter it = metadata_brokers(image);
    out->live_brokers = ARENA_ARRAY(arena, metadata_broker_count(image), LIVE_BROKER);
    for (const struct metadata_broker *broker; (broker = metadata_broker_next(&it)) != NULL;) {
        size_t count = broker->record.endpoints.count;
        ENDPOINT *endpoints = ARENA_ARRAY(arena, count, ENDPOINT);
        for (size_t i = 0; i < count; i++) {
            const struct metadata_endpoint *e = &broker->record.endpoints.items[i];
            endpoints[i] = (ENDPOINT){.port = e->port,
                                      .host = e->host,
                                      .listener = e->name,
                                      .security_protocol = e->security_protocol};
        }
        if (!broker->fenced) {
            out->live_brokers[out->live_brokers_count++] =
                (LIVE_BROKER){.id = broker->id,
                              .endpoints = endpoints,
                              .endpoints_count = (int32_t)count,
                              .rack = broker->record.rack};
        }
    }
}

static void add_partitions(const struct metadata_image *image, struct arena *arena,
                           struct wire_update_metadata_request *out)
{
    struct metadata_iter it = metadata_topics(image);
    out->ungrouped_partition_states = ARENA_ARRAY(arena, metadata_partition_count(image), ROUTE);
    for (const struct metadata_topic *topic; (topic = metadata_topic_next(&it)) != NULL;) {
        for (int32_t i = 0; i < topic->partition_count; i++) {
            const struct metadata_partition *p = metadata_partition(topic, i);
            out->ungrouped_partition_states[out->ungrouped_partition_states_count++] =
                (ROUTE){.topic_name = topic->name,
                        .partition_index = i,
                        .controller_epoch = out->controller_epoch,
                        .leader = p->leader,
                        .leader_epoch = p->leader_epoch,
                        .isr = (int32_t *)metadata_isr(p).items,
                        .isr_count = p->isr_count,
                        .replicas = (int32_t *)metadata_replicas(p).items,
                        .replicas_count = p->replica_count};
        }
    }
}

static void on_reached(void *arg, enum err e, const void *body, struct net_response *raw)
{
    struct deposal *d = arg;
    const struct broker *broker = d->owner->broker;
    struct arena arena = {0};
    struct wire_update_metadata_request request;
    (void)body;
    (void)raw;
    if (!goes_on(d, e)) {
        return;
    }
    wire_init(&wire_msg_update_metadata_request, &request);
    request.controller_id = broker->id;
    request.controller_epoch = metadata_guard_epoch(broker->image);
    add_brokers(broker->image, &arena, &request);
    add_partitions(broker->image, &arena, &request);
    call(d, (struct net_call_args){.api = WIRE_API_UPDATE_METADATA,
                                   .version = UPDATE_METADATA_VERSION,
                                   .request = &request,
                                   .done = on_updated});
    arena_fini(&arena);
}

/* ---- when ---- */

static void probe(struct broker_zookeeper *z, int32_t broker_id)
{
    struct deposal *d = map_get(&z->deposals, MAP_KEY(broker_id));
    if (d == NULL) {
        d = MEM_NEW(struct deposal);
        *d = (struct deposal){.owner = z, .broker_id = broker_id};
        (void)map_put(&z->deposals, MAP_KEY(d->broker_id), d);
    }
    if (z->deposing_peers == NULL) {
        z->deposing_peers = broker_peers_new(z->broker, "takeover");
    }
    int64_t timeout_ms = settings_int(z->broker->settings, "broker.session.timeout.ms") / 2;
    if (net_now_ms(z->broker->loop) >= d->next_ms &&
        broker_peers_probe(z->deposing_peers, broker_id, timeout_ms, on_reached, d) != NULL) {
        d->next_ms = INT64_MAX;
    }
}

void broker_zookeeper_depose_kafka(struct broker_zookeeper *z)
{
    if (!is_deposer(z->broker)) {
        return;
    }
    struct metadata_iter it = metadata_brokers(z->broker->image);
    for (const struct metadata_broker *broker; (broker = metadata_broker_next(&it)) != NULL;) {
        if (broker->is_migrating_zk_broker) {
            probe(z, broker->id);
        }
    }
}

void broker_zookeeper_drop_deposals(struct broker_zookeeper *z)
{
    if (z->deposing_peers != NULL) {
        broker_peers_free(z->deposing_peers);
    }
    map_free_values(&z->deposals);
}
