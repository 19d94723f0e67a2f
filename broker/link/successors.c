/* See successors.h. */
#include "broker/link/successors.h"

#include "base/mem.h"
#include "broker/link/peers.h"
#include "broker/link/reachability.h"
#include "broker/replica/replicas.h"
#include "raft/node/follow.h"
#include "metadata/way_back.h"

enum {
    POLL_MS = 400,
    SILENCE_MS = 1000, /* twice the long poll of the metadata log */
    TIMEOUT_MS = 5000,
};

#define TOPIC struct wire_offset_for_leader_epoch_request_topics
#define PARTITION struct wire_offset_for_leader_epoch_request_topics_partitions

/* The series of requests to one peer. */
struct query {
    struct broker_successors *owner;
    int32_t peer_id;
    struct net_call *call;     /* NULL: none is running */
    int64_t own_offset;        /* of the image that the peer was found to be ahead of */
    int64_t peer_offset;       /* its last, once that is ahead; else 0 */
    int64_t advances_since_ms; /* 0: that has not changed yet */
    int64_t silent_from_ms;    /* unless it shows newer metadata again by then */
};

struct broker_successors {
    struct broker *broker;
    struct broker_peers *peers;
    struct map queries;     /* by peer id; empty while the controller responds */
    int64_t leaders_offset; /* of the newest peer that was sent a Metadata request */
    bool superseded;
    bool quorum_works;
    int64_t disconnect_at_ms;
    int64_t disconnect_interval_ms; /* 0: clients were not disconnected yet */
    struct net_timer timer;
};

bool broker_has_lost_controller(const struct broker *broker)
{
    return node_leader_silence_ms(node_source(broker->node)) > SILENCE_MS;
}

bool broker_is_superseded(const struct broker *broker)
{
    return broker->successors != NULL && broker->successors->superseded &&
           broker_has_lost_controller(broker);
}

bool broker_is_cut_off_from_quorum(const struct broker *broker)
{
    return broker->successors != NULL && broker->successors->quorum_works &&
           broker_has_lost_controller(broker);
}

static void supersede(const struct query *query, const char *evidence)
{
    struct broker_successors *s = query->owner;
    if (!s->superseded) {
        log_warn(s->broker->log, "successors", "replaced while cut off from the active controller",
                 "peer=%d evidence=\"%s\"", query->peer_id, evidence);
    }
    s->superseded = true;
}

/* A response says nothing about leaderships that have begun here since it was requested. */
static bool end_call(struct query *query, enum err e)
{
    query->call = NULL;
    return e == ERR_NONE && query->own_offset == metadata_image_offset(query->owner->broker->image);
}

/* Not the replica's own state, which can be behind the image while it writes. */
static const struct metadata_partition *led_partition(const struct replica *r)
{
    const struct metadata_partition *p = replica_in_image(r);
    return p != NULL && p->leader == r->broker->id ? p : NULL;
}

/* ---- does the peer know of a successor that this broker cannot query? ---- */

static void on_leaders(void *arg, enum err e, const void *body, struct net_response *raw)
{
    (void)raw;
    struct query *query = arg;
    struct broker *broker = query->owner->broker;
    const struct wire_metadata_response *response = body;
    if (!end_call(query, e)) {
        query->owner->leaders_offset = 0;
        return;
    }
    for (int32_t t = 0; t < response->topics_count; t++) {
        const struct wire_metadata_response_topics *topic = &response->topics[t];
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            const struct wire_metadata_response_topics_partitions *newer = &topic->partitions[i];
            struct replica *r = broker_replica(broker, topic->topic_id, newer->partition_index);
            const struct metadata_partition *own = r == NULL ? NULL : led_partition(r);
            if (own != NULL && newer->leader_epoch > own->leader_epoch && newer->leader_id >= 0 &&
                newer->leader_id != broker->id) {
                supersede(query, "it names another leader of a later epoch");
                replica_depose(r);
            }
        }
    }
}

static bool has_silent_replica(const struct broker_successors *s,
                               const struct metadata_partition *p)
{
    struct metadata_ids replicas = metadata_replicas(p);
    for (size_t i = 0; i < replicas.count; i++) {
        int32_t id = replicas.items[i];
        const struct query *query = map_get(&s->queries, MAP_KEY(id));
        if (query != NULL && net_now_ms(s->broker->loop) >= query->silent_from_ms) {
            return true;
        }
    }
    return false;
}

/* The response has whole topics, so only one of the peers with the same metadata is queried. */
static void query_leaders(struct query *query)
{
    struct broker_successors *s = query->owner;
    if (query->peer_offset <= s->leaders_offset) {
        return;
    }
    struct map listed = {0};
    struct buf topics = {0};
    size_t at = 0;
    for (struct replica *r; (r = broker_replicas_next(s->broker, &at)) != NULL;) {
        const struct metadata_partition *p = led_partition(r);
        if (p != NULL && has_silent_replica(s, p) &&
            map_get(&listed, MAP_KEY(r->topic_id)) == NULL) {
            struct wire_metadata_request_topics topic = {.name = slice_str(r->topic)};
            buf_put(&topics, &topic, sizeof topic);
            map_put(&listed, MAP_KEY(r->topic_id), r);
        }
    }
    struct wire_metadata_request request = {.topics = (void *)topics.data,
                                            .topics_count = (int32_t)listed.count};
    struct net_call_args args = {.api = WIRE_API_METADATA,
                                 .version = 10, /* the first with topic ids */
                                 .request = &request,
                                 .timeout_ms = TIMEOUT_MS,
                                 .done = on_leaders,
                                 .arg = query};
    if (request.topics_count > 0) {
        s->leaders_offset = query->peer_offset;
        query->call = broker_peers_call(s->peers, query->peer_id, &args);
    }
    buf_fini(&topics);
    map_fini(&listed);
}

/* ---- does the peer lead a later epoch? ---- */

static void on_epochs(void *arg, enum err e, const void *body, struct net_response *raw)
{
    (void)raw;
    struct query *query = arg;
    const struct wire_offset_for_leader_epoch_response *response = body;
    if (!end_call(query, e)) {
        return;
    }
    for (int32_t t = 0; t < response->topics_count; t++) {
        const struct wire_offset_for_leader_epoch_response_topics *topic = &response->topics[t];
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            struct replica *r;
            if (topic->partitions[i].error_code == 0 && topic->partitions[i].end_offset >= 0 &&
                broker_replica_find(query->owner->broker, topic->topic,
                                    topic->partitions[i].partition, &r) == ERR_NONE) {
                supersede(query, "it leads a partition in a later epoch");
                replica_depose(r);
            }
        }
    }
    query_leaders(query);
}

/* Only a leader responds, and only one of the epoch after ours, or a later one, has its end. */
static void query_epochs(struct query *query)
{
    struct broker *broker = query->owner->broker;
    struct arena arena = {0};
    struct buf topics = {0};
    size_t at = 0;
    for (const struct replica *r; (r = broker_replicas_next(broker, &at)) != NULL;) {
        const struct metadata_partition *p = led_partition(r);
        if (p != NULL && metadata_ids_contain(metadata_replicas(p), query->peer_id)) {
            TOPIC topic = {slice_str(r->topic), ARENA_NEW(&arena, PARTITION), 1};
            *topic.partitions = (PARTITION){.partition = r->index,
                                            .current_leader_epoch = -1,
                                            .leader_epoch = p->leader_epoch + 1};
            buf_put(&topics, &topic, sizeof topic);
        }
    }
    struct wire_offset_for_leader_epoch_request request = {
        .replica_id = broker->id,
        .topics = (void *)topics.data,
        .topics_count = (int32_t)(topics.len / sizeof(TOPIC))};
    struct net_call_args args = {.api = WIRE_API_OFFSET_FOR_LEADER_EPOCH,
                                 .version = 4,
                                 .request = &request,
                                 .timeout_ms = TIMEOUT_MS,
                                 .done = on_epochs,
                                 .arg = query};
    if (request.topics_count > 0) {
        query->call = broker_peers_call(query->owner->peers, query->peer_id, &args);
    } else {
        query_leaders(query);
    }
    buf_fini(&topics);
    arena_fini(&arena);
}

/* ---- is this broker fenced? ---- */

static bool lists(const struct wire_describe_cluster_response *response, int32_t broker_id)
{
    for (int32_t i = 0; i < response->brokers_count; i++) {
        if (response->brokers[i].broker_id == broker_id) {
            return true;
        }
    }
    return false;
}

static void on_brokers(void *arg, enum err e, const void *body, struct net_response *raw)
{
    (void)raw;
    struct query *query = arg;
    struct broker *broker = query->owner->broker;
    const struct wire_describe_cluster_response *response = body;
    if (!end_call(query, e) || response->error_code != 0 ||
        slice_cmp(response->cluster_id, broker->cluster_id) != 0) {
        return;
    }
    /* Apache Kafka's controller may leave a fenced broker its leader epochs. */
    if (lists(response, broker->id) || metadata_follows_zookeeper(broker->image)) {
        query_epochs(query);
        return;
    }
    supersede(query, "this broker is fenced");
    size_t at = 0;
    for (struct replica *r; (r = broker_replicas_next(broker, &at)) != NULL;) {
        replica_depose(r);
    }
}

/* ---- has the peer newer metadata? ---- */

static void note_peer_offset(struct query *query, int64_t offset)
{
    const struct broker *broker = query->owner->broker;
    int64_t now_ms = net_now_ms(broker->loop);
    if (query->peer_offset > 0 && offset > query->peer_offset) {
        if (query->advances_since_ms == 0) {
            query->advances_since_ms = now_ms;
        }
        query->owner->quorum_works |= now_ms - query->advances_since_ms >=
                                      settings_int(broker->settings, "broker.session.timeout.ms");
    }
    query->peer_offset = offset;
}

static void on_probe(void *arg, enum err e, const void *body, struct net_response *raw)
{
    (void)raw;
    struct query *query = arg;
    const struct wire_api_versions_response *response = body;
    if (!end_call(query, e) || response->finalized_features_epoch <= query->own_offset ||
        broker_peers_probe_result(query->owner->peers, query->peer_id, e, response).failure ==
            WIRE_FAILURE_OTHER_NODE) {
        return;
    }
    note_peer_offset(query, response->finalized_features_epoch);
    query->silent_from_ms = net_now_ms(query->owner->broker->loop) + SILENCE_MS;
    struct wire_describe_cluster_request request;
    wire_init(&wire_msg_describe_cluster_request, &request);
    struct net_call_args args = {.api = WIRE_API_DESCRIBE_CLUSTER,
                                 .request = &request,
                                 .timeout_ms = TIMEOUT_MS,
                                 .done = on_brokers,
                                 .arg = query};
    query->call = broker_peers_call(query->owner->peers, query->peer_id, &args);
}

static void begin_query(struct broker_successors *s, int32_t peer_id)
{
    struct query *query = map_get(&s->queries, MAP_KEY(peer_id));
    if (query == NULL) {
        query = MEM_NEW(struct query);
        *query = (struct query){.owner = s, .peer_id = peer_id};
        map_put(&s->queries, MAP_KEY(query->peer_id), query);
    }
    if (query->call != NULL) {
        return;
    }
    query->own_offset = metadata_image_offset(s->broker->image);
    if (metadata_broker_is_on_zookeeper(s->broker->image, peer_id)) {
        query_epochs(query);
    } else {
        int64_t timeout_ms = settings_int(s->broker->settings, "broker.session.timeout.ms") / 2;
        query->call = broker_peers_probe(s->peers, peer_id, timeout_ms, on_probe, query);
    }
}

/* ---- when ---- */

static void reset(struct broker_successors *s)
{
    size_t at = 0;
    for (struct query *query; (query = map_next(&s->queries, &at)) != NULL;) {
        if (query->call != NULL) {
            net_call_cancel(query->call);
        }
        broker_peers_close(s->peers, query->peer_id);
        map_remove(&s->queries, MAP_KEY(query->peer_id));
        mem_free(query);
    }
    s->superseded = false;
    s->quorum_works = false;
    s->disconnect_at_ms = 0;
    s->disconnect_interval_ms = 0;
}

/* These writes would keep their connections open until they time out. A coordinator would take the
 * error for the end of its leadership. */
static void fail_stalled_writes(struct broker *broker)
{
    size_t at = 0;
    for (struct replica *r; (r = broker_replicas_next(broker, &at)) != NULL;) {
        bool is_stalled = false;
        for (int i = 0; i < r->part.state.isr_count; i++) {
            is_stalled = is_stalled || broker_peer_is_unreachable(broker, r->part.state.isr[i]);
        }
        if (is_stalled && !broker_topic_is_internal(slice_str(r->topic))) {
            replica_end_waits(r, ERR_NOT_LEADER_OR_FOLLOWER);
        }
    }
}

static void maybe_disconnect_clients(struct broker_successors *s)
{
    struct broker *broker = s->broker;
    int64_t now_ms = net_now_ms(broker->loop);
    if (s->superseded || now_ms < max_i64(s->disconnect_at_ms, broker->session_until_ms) ||
        !broker_may_be_partitioned(broker)) {
        return;
    }
    s->disconnect_interval_ms =
        max_i64(2 * s->disconnect_interval_ms,
                settings_int(broker->settings, "broker.heartbeat.interval.ms"));
    s->disconnect_at_ms = now_ms + s->disconnect_interval_ms;
    log_warn(broker->log, "successors",
             "cut off from the active controller and other brokers, disconnecting clients",
             "again_in_ms=%" PRId64, s->disconnect_interval_ms);
    broker->tell(broker, BROKER_NEWS_PARTITIONED, NULL);
    fail_stalled_writes(broker);
}

static void on_timer(void *arg)
{
    struct broker_successors *s = arg;
    int64_t silence_ms = node_leader_silence_ms(node_source(s->broker->node));
    if (silence_ms <= SILENCE_MS) {
        reset(s);
        net_timer_set(&s->timer, max_i64(SILENCE_MS + 1 - silence_ms, POLL_MS));
        return;
    }
    net_timer_set(&s->timer, POLL_MS);
    /* Fenced ones too: they may have returned since. */
    struct metadata_iter it = metadata_brokers(s->broker->image);
    for (const struct metadata_broker *peer; (peer = metadata_broker_next(&it)) != NULL;) {
        if (peer->id != s->broker->id) {
            begin_query(s, peer->id);
        }
    }
    maybe_disconnect_clients(s);
}

void broker_successors_start(struct broker *broker)
{
    struct broker_successors *s = MEM_NEW(struct broker_successors);
    s->broker = broker;
    s->peers = broker_peers_new(broker, "successors");
    net_timer_init(&s->timer, broker->loop, on_timer, s);
    net_timer_set(&s->timer, POLL_MS);
    broker->successors = s;
}

void broker_successors_stop(struct broker *broker)
{
    struct broker_successors *s = broker->successors;
    if (s == NULL) {
        return;
    }
    reset(s);
    map_fini(&s->queries);
    broker_peers_free(s->peers);
    net_timer_stop(&s->timer);
    mem_free(s);
    broker->successors = NULL;
}
