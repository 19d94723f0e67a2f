/* Measures this broker's links when a survey asks; see health.h.
 *
 * broker/link/reachability.h watches the brokers all the time, and is slow to change its mind
 * because elections follow it. A diagnosis needs the state of this moment, the round trip, and the
 * standby controllers, to which a broker otherwise never connects.
 *
 * It also needs new connections: a changed password, a certificate or a connection limit leaves the
 * old ones working. If a new one fails, the long-lived one of reachability.h is tried, which tells
 * those causes from the network, and brings the peer's own account. A controller's account is
 * always requested, since surveys visit only brokers. */
#include "base/mem.h"
#include "broker/delays.h"
#include "broker/health/private.h"
#include "broker/link/lifecycle.h"
#include "broker/link/reachability.h"
#include "broker/replica/logdir/watchdog.h"
#include "broker/replica/replicas.h"
#include "daemon/front/front.h"
#include "daemon/front/secure.h"
#include "metadata/way_back.h"
#include "raft/node/follow.h"
#include "security/acl/guard.h"

enum {
    /* The fastest one counts, so neither a handshake nor a busy moment makes a link slow. */
    ATTEMPTS = 3,
    FAST_MS = 50, /* no further attempt is needed */
    LAG_CONFIRM_MS = 500,
    IDLE_MS = 2 * 60 * 1000,
    /* However often surveys come, a broker makes about one handshake a second for them. */
    CONNECTION_AGE_MS_PER_NODE = 1000,
    CONDITIONS_MAX = 24,
};

struct link_key {
    int32_t id;
    int32_t is_controller; /* a combined node has two addresses */
};

struct link_probe {
    struct link_key key;
    struct broker_health *health;
    struct broker_peers *peers;
    struct net_call *call;
    int64_t dialed_ms;
    int attempts; /* 0: it is not part of this round */
    int64_t sent_ms;
    int64_t round_trip_ms; /* −1: no response */
    struct broker_probe_result result;
    /* Through a broker's old connection, or a controller's new one. */
    bool has_queried_stats;
    struct net_call *stats_call;
    int64_t stats_sent_ms;
    int64_t stats_round_trip_ms;
    struct wire_condition *conditions; /* in the arena of the round */
    int32_t condition_count;
    enum health_authorizer authorizer; /* it cannot change while the connection lasts */
    int64_t follower_lag_ms;
    /* Where it lags most, and the end of that log when the lag was measured. */
    struct uuid lag_topic_id;
    int32_t lag_index;
    int64_t lag_end_offset;
};

struct waiting_request {
    struct list node;
    struct net_request *req;
    void (*respond)(void *broker, struct net_request *req);
};

static void send_probe(struct link_probe *probe);

static void end_probe(struct link_probe *probe)
{
    if (--probe->health->probes.pending == 0 && !probe->health->probes.is_confirming) {
        net_timer_set(&probe->health->probes.deadline, 0);
    }
}

static void on_acls(void *arg, enum err e, const void *body, struct net_response *raw)
{
    (void)raw;
    struct link_probe *probe = arg;
    const struct wire_describe_acls_response *response = body;
    probe->call = NULL;
    e = e == ERR_NONE ? (enum err)response->error_code : e;
    if (e == ERR_SECURITY_DISABLED) {
        probe->authorizer = HEALTH_AUTHORIZER_OFF;
    } else if (e == ERR_NONE || e == ERR_CLUSTER_AUTHORIZATION_FAILED) {
        probe->authorizer = HEALTH_AUTHORIZER_ON;
    }
    end_probe(probe);
}

/* Nodes of older releases and of Apache Kafka respond to this too. The filter matches no ACL. */
static void query_authorizer(struct link_probe *probe)
{
    struct wire_describe_acls_request request = {.resource_type_filter = METADATA_RESOURCE_CLUSTER,
                                                 .resource_name_filter = slice_str("craft-health"),
                                                 .pattern_type_filter = METADATA_PATTERN_LITERAL,
                                                 .operation = METADATA_OPERATION_ALL,
                                                 .permission_type = METADATA_PERMISSION_DENY};
    struct net_call_args args = {.api = WIRE_API_DESCRIBE_ACLS,
                                 .version = 1,
                                 .request = &request,
                                 .done = on_acls,
                                 .arg = probe};
    probe->call = broker_peers_call(probe->peers, probe->key.id, &args);
    if (probe->call == NULL) {
        end_probe(probe);
    }
}

/* ---- the peer's own account ---- */

static void on_stats(void *arg, enum err e, const void *body, struct net_response *raw)
{
    (void)raw;
    struct link_probe *probe = arg;
    struct arena *arena = &probe->health->probes.arena;
    const struct wire_describe_broker_stats_response *response = body;
    probe->stats_call = NULL;
    if (e == ERR_NONE) {
        probe->stats_round_trip_ms = net_now_ms(probe->health->broker->loop) - probe->stats_sent_ms;
        probe->conditions = ARENA_ARRAY(arena, CONDITIONS_MAX, struct wire_condition);
        for (int32_t i = 0; i < response->conditions_count && i < CONDITIONS_MAX; i++) {
            struct wire_condition *copy = &probe->conditions[probe->condition_count++];
            *copy = response->conditions[i];
            copy->detail = arena_dup(arena, copy->detail);
        }
    }
    end_probe(probe);
}

static void query_stats(struct link_probe *probe)
{
    struct broker *broker = probe->health->broker;
    if (probe->has_queried_stats || (probe->key.is_controller && probe->round_trip_ms < 0)) {
        return;
    }
    struct wire_describe_broker_stats_request request = {0};
    struct net_call_args args = {
        .api = WIRE_API_DESCRIBE_BROKER_STATS, .request = &request, .done = on_stats, .arg = probe};
    probe->has_queried_stats = true;
    probe->stats_sent_ms = net_now_ms(broker->loop);
    probe->stats_call = probe->key.is_controller
                            ? broker_peers_call(probe->peers, probe->key.id, &args)
                            : broker_reachability_call(broker, probe->key.id, &args);
    probe->health->probes.pending += probe->stats_call != NULL;
}

static void on_halftime(void *arg)
{
    struct broker_health *health = arg;
    size_t at = 0;
    for (struct link_probe *probe; (probe = map_next(&health->probes.targets, &at)) != NULL;) {
        if (probe->call != NULL && probe->round_trip_ms < 0) {
            query_stats(probe);
        }
    }
}

/* ---- probes ---- */

static void on_response(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct link_probe *probe = arg;
    int64_t took_ms = net_now_ms(probe->health->broker->loop) - probe->sent_ms;
    probe->call = NULL;
    probe->result = broker_peers_probe_result(probe->peers, probe->key.id, e, response);
    bool works = probe->result.failure == WIRE_FAILURE_NONE;
    if (works && (probe->round_trip_ms < 0 || took_ms < probe->round_trip_ms)) {
        probe->round_trip_ms = took_ms;
    }
    if (works && probe->key.is_controller) {
        query_stats(probe);
    }
    bool is_final = works ? took_ms <= FAST_MS
                          : e == ERR_NONE || probe->result.failure == WIRE_FAILURE_AUTHENTICATION;
    if (!is_final && probe->attempts < ATTEMPTS) {
        send_probe(probe);
    } else if (e == ERR_NONE && probe->result.failure != WIRE_FAILURE_OTHER_NODE &&
               probe->authorizer == HEALTH_AUTHORIZER_UNKNOWN) {
        query_authorizer(probe);
    } else {
        if (e != ERR_NONE) {
            query_stats(probe);
        }
        end_probe(probe);
    }
}

static void send_probe(struct link_probe *probe)
{
    probe->attempts++;
    probe->sent_ms = net_now_ms(probe->health->broker->loop);
    probe->call = broker_peers_probe(probe->peers, probe->key.id, 0, on_response, probe);
    if (probe->call == NULL) {
        end_probe(probe);
    }
}

static void start_probe(struct broker_health *health, struct link_key key)
{
    struct link_probes *probes = &health->probes;
    int64_t now_ms = net_now_ms(health->broker->loop);
    struct link_probe *probe = map_get(&probes->targets, MAP_KEY(key));
    if (key.id == health->broker->id || (probe != NULL && probe->attempts > 0)) {
        return;
    }
    if (probe == NULL) {
        probe = MEM_NEW(struct link_probe);
        probe->key = key;
        probe->health = health;
        probe->peers = key.is_controller ? probes->controllers : probes->brokers;
        map_put(&probes->targets, MAP_KEY(probe->key), probe);
    }
    int64_t age_max_ms = (int64_t)probes->targets.count * CONNECTION_AGE_MS_PER_NODE;
    if (now_ms - probe->dialed_ms >= age_max_ms || !broker_peers_is_open(probe->peers, key.id)) {
        broker_peers_close(probe->peers, key.id);
        probe->dialed_ms = now_ms;
        probe->authorizer = HEALTH_AUTHORIZER_UNKNOWN;
    }
    probe->round_trip_ms = -1;
    probe->result.failure = WIRE_FAILURE_NONE;
    probe->has_queried_stats = false;
    probe->stats_round_trip_ms = -1;
    probe->condition_count = 0;
    probe->follower_lag_ms = 0;
    probes->pending++;
    send_probe(probe);
}

static void start_round(struct broker_health *health)
{
    const struct broker *broker = health->broker;
    health->probes.pending = 0;
    struct metadata_iter it = metadata_brokers(broker->image);
    for (const struct metadata_broker *b; (b = metadata_broker_next(&it)) != NULL;) {
        const struct metadata_endpoint *at =
            metadata_endpoint_find(b->endpoints, slice_str(broker->inter_broker_listener));
        if (at != NULL && !b->fenced) {
            start_probe(health, (struct link_key){b->id, false});
        }
    }
    const struct node_voter *voters;
    int count = node_voters(node_source(broker->node), &voters);
    for (int i = 0; i < count; i++) {
        if (voters[i].host != NULL && voters[i].id >= 0) {
            start_probe(health, (struct link_key){voters[i].id, true});
        }
    }
    net_timer_set(&health->probes.halftime, HEALTH_PROBE_TIMEOUT_MS / 2);
    net_timer_set(&health->probes.deadline,
                  health->probes.pending == 0 ? 0 : HEALTH_PROBE_TIMEOUT_MS);
}

/* A follower of an idle partition was last seen caught up when its fetch began to wait. True if
 * any follower seems to lag. */
static bool measure_followers(struct broker_health *health)
{
    bool has_lag = false;
    const struct broker *broker = health->broker;
    int64_t due_ms =
        net_now_ms(broker->loop) - settings_int(broker->settings, "replica.fetch.wait.max.ms");
    size_t at = 0;
    for (const struct replica *r; (r = broker_replicas_next(broker, &at)) != NULL;) {
        const struct partition *p = &r->part;
        for (int i = 0; p->role == PARTITION_ROLE_LEADER && i < p->remotes_count; i++) {
            const struct partition_remote *follower = &p->remotes[i];
            struct link_key key = {follower->id, false};
            bool delays = follower->log_end_offset >= 0 &&
                          follower->log_end_offset < p->log_end_offset &&
                          partition_in_isr(p, follower->id);
            struct link_probe *probe =
                delays ? map_get(&health->probes.targets, MAP_KEY(key)) : NULL;
            if (probe != NULL && due_ms - follower->last_caught_up_ms > probe->follower_lag_ms) {
                probe->follower_lag_ms = due_ms - follower->last_caught_up_ms;
                probe->lag_topic_id = r->topic_id;
                probe->lag_index = r->index;
                probe->lag_end_offset = p->log_end_offset;
                has_lag = true;
            }
        }
    }
    return has_lag;
}

/* The time since a follower was caught up overstates its lag if the records that it lacks have
 * just come. So the lag counts only if it still lacks them a little later. */
static void confirm_followers(struct broker_health *health)
{
    size_t at = 0;
    for (struct link_probe *probe; (probe = map_next(&health->probes.targets, &at)) != NULL;) {
        const struct replica *r =
            broker_replica(health->broker, probe->lag_topic_id, probe->lag_index);
        bool leads = r != NULL && r->part.role == PARTITION_ROLE_LEADER;
        const struct partition_remote *follower =
            leads ? partition_follower(&r->part, probe->key.id) : NULL;
        if (follower == NULL || follower->log_end_offset >= probe->lag_end_offset) {
            probe->follower_lag_ms = 0;
        }
    }
}

/* Only connections that work are kept, so that a link that has healed is seen at once. */
static void end_probes(struct link_probes *probes, bool keeps_connections)
{
    size_t at = 0;
    for (struct link_probe *probe; (probe = map_next(&probes->targets, &at)) != NULL;) {
        bool works = probe->attempts > 0 && probe->call == NULL && probe->round_trip_ms >= 0;
        probe->attempts = 0;
        if (probe->call != NULL) {
            net_call_cancel(probe->call);
        }
        if (probe->stats_call != NULL) {
            net_call_cancel(probe->stats_call);
            probe->stats_call = NULL;
        }
        if (!works || !keeps_connections) {
            map_remove(&probes->targets, MAP_KEY(probe->key));
            broker_peers_close(probe->peers, probe->key.id);
            mem_free(probe);
        }
    }
    net_timer_stop(&probes->halftime);
    arena_fini(&probes->arena);
    probes->arena = (struct arena){0};
}

static void respond_to_all(struct broker_health *health)
{
    LIST_EACH(at, &health->probes.waiting)
    {
        struct waiting_request *waiting = LIST_ENTRY(at, struct waiting_request, node);
        waiting->respond(health->broker, waiting->req);
        list_remove(at);
        mem_free(waiting);
    }
}

static void end_round(void *arg)
{
    struct broker_health *health = arg;
    health->probes.is_confirming = !health->probes.is_confirming && measure_followers(health);
    if (health->probes.is_confirming) {
        net_timer_set(&health->probes.deadline, LAG_CONFIRM_MS);
        return;
    }
    confirm_followers(health);
    while (!list_empty(&health->probes.waiting)) { /* a response may let the next request in */
        respond_to_all(health);
    }
    end_probes(&health->probes, true);
}

void broker_health_probe(struct broker_health *health, struct net_request *req,
                         void (*respond)(void *broker, struct net_request *req))
{
    if (!health->is_listening) {
        respond(health->broker, req);
        return;
    }
    if (list_empty(&health->probes.waiting)) {
        start_round(health);
    }
    struct waiting_request *waiting = MEM_NEW(struct waiting_request);
    waiting->req = req;
    waiting->respond = respond;
    list_add_tail(&health->probes.waiting, &waiting->node);
}

static struct wire_probed_link describe_link(const struct link_probe *probe, struct arena *arena)
{
    struct wire_probed_link link = {.node_id = probe->key.id,
                                    .is_controller = probe->key.is_controller,
                                    .round_trip_ms = (int32_t)probe->round_trip_ms,
                                    .follower_lag_ms = probe->follower_lag_ms,
                                    .authorizer = (int8_t)probe->authorizer};
    const struct broker *broker = probe->health->broker;
    if (!probe->key.is_controller) {
        struct broker_delay_cause cause = {BROKER_DELAY_FOLLOWER, probe->key.id};
        link.ack_wait_ms =
            broker_delays_typical_ms(broker->delays, cause, net_now_ms(broker->loop));
    }
    if (probe->round_trip_ms >= 0) {
        link.conditions = probe->conditions;
        link.conditions_count = probe->key.is_controller ? probe->condition_count : 0;
        return link;
    }
    /* While a probe waits, the failure of the one before it says more. */
    struct broker_probe_result result =
        probe->result.failure != WIRE_FAILURE_NONE
            ? probe->result
            : broker_peers_probe_result(probe->peers, probe->key.id, ERR_TIMED_OUT, NULL);
    link.failure = (int8_t)result.failure;
    link.reason = arena_dup(arena, slice_str(result.reason));
    if (result.failure != WIRE_FAILURE_PERMISSION && result.failure != WIRE_FAILURE_OTHER_NODE) {
        link.round_trip_ms = (int32_t)probe->stats_round_trip_ms;
        link.conditions = probe->conditions;
        link.conditions_count = probe->condition_count;
    }
    return link;
}

/* Those that Metadata lists for a client that may see all topics. */
static int64_t count_listed_partitions(const struct metadata_image *image)
{
    int64_t count = (int64_t)metadata_partition_count(image);
    if (!metadata_follows_zookeeper(image)) {
        return count;
    }
    struct metadata_iter it = metadata_topics(image);
    for (const struct metadata_topic *topic; (topic = metadata_topic_next(&it)) != NULL;) {
        count -= metadata_topic_is_being_deleted(image, topic->id) ? topic->partition_count : 0;
    }
    return count;
}

void broker_health_describe(const struct broker_health *health, struct net_request *req,
                            struct wire_describe_broker_stats_response *response)
{
    const struct broker *broker = health->broker;
    const struct wire_describe_broker_stats_request *request = req->body;
    const struct map *targets = &health->probes.targets;
    response->node_id = broker->id;
    response->authorizer =
        broker->guard->authorizer != NULL ? HEALTH_AUTHORIZER_ON : HEALTH_AUTHORIZER_OFF;
    response->metadata_offset = metadata_image_offset(broker->image);
    response->partition_count = count_listed_partitions(broker->image);
    response->is_stopping = broker_lifecycle_is_leaving(broker->lifecycle);
    response->disk_wait_ms = disk_watchdog_worst(broker).oldest_ms;
    int64_t expiry_ms = daemon_secure_expiry_ms(broker->front->secure);
    response->certificate_expiry_ms =
        expiry_ms < net_wall_ms(broker->loop) + DAEMON_EXPIRY_WARN_MS ? expiry_ms : -1;
    describe_conditions(broker, &req->arena, response);
    response->links = ARENA_ARRAY(&req->arena, targets->count + 1, struct wire_probed_link);
    size_t at = 0;
    for (const struct link_probe *probe;
         request->probe && (probe = map_next(targets, &at)) != NULL;) {
        if (probe->attempts > 0) {
            response->links[response->links_count++] = describe_link(probe, &req->arena);
        }
    }
}

void link_probes_init(struct broker_health *health)
{
    struct broker_peers_options options = {
        .client_id = "craft-health", .is_quiet = true, .idle_ms = IDLE_MS};
    health->probes.brokers = broker_peers_new_with(health->broker, &options);
    options.are_controllers = true;
    health->probes.controllers = broker_peers_new_with(health->broker, &options);
    list_init(&health->probes.waiting);
    net_timer_init(&health->probes.halftime, health->broker->loop, on_halftime, health);
    net_timer_init(&health->probes.deadline, health->broker->loop, end_round, health);
}

void link_probes_stop(struct broker_health *health)
{
    net_timer_stop(&health->probes.deadline);
    end_probes(&health->probes, false);
    map_fini(&health->probes.targets);
    health->probes.targets = (struct map){0};
    respond_to_all(health);
}

void link_probes_fini(struct broker_health *health)
{
    broker_peers_free(health->probes.brokers);
    broker_peers_free(health->probes.controllers);
}
