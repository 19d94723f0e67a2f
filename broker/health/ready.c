/* The facts about this broker that health/probes.h judges. */
#include "broker/health/private.h"
#include "broker/link/lifecycle.h"
#include "broker/link/successors.h"
#include "broker/replica/logdir/dirs.h"
#include "broker/replica/logdir/slowness.h"
#include "broker/replica/logdir/watchdog.h"
#include "broker/replica/replicas.h"
#include "daemon/front/front.h"
#include "daemon/own_controller.h"
#include "health/probes.h"
#include "raft/node/follow.h"

/* It has copied all that was committed, but the leader has moved on before each sync ends. */
static bool lags_only_by_slow_syncs(const struct replica *r)
{
    return r->log != NULL && r->leader_hw > 0 && store_log_end_offset(r->log) >= r->leader_hw &&
           disk_watchdog_sync_ms(r->dir) >= WIRE_DISK_LONG_SYNC_MS;
}

/* A partition without a leader does not count, or the first broker of a cold start would wait for
 * the others. Nor does a replica that a reassignment is adding, which may take hours. */
static bool is_catching_up(const struct broker *broker, const struct replica *r)
{
    if (r->part.state.leader < 0 || partition_in_isr(&r->part, broker->id) ||
        lags_only_by_slow_syncs(r)) {
        return false;
    }
    const struct metadata_topic *topic = metadata_topic_by_id(broker->image, r->topic_id);
    const struct metadata_partition *p = topic == NULL ? NULL : metadata_partition(topic, r->index);
    return p != NULL && !metadata_ids_contain(metadata_adding_replicas(p), broker->id);
}

static void observe_replicas(struct broker_health *health, struct health_own_broker *own)
{
    bool is_in_sync = true;
    own->knows_leaders = true;
    size_t at = 0;
    for (const struct replica *r; (r = broker_replicas_next(health->broker, &at)) != NULL;) {
        own->is_opening_logs |= replica_is_busy(r);
        if (replica_is_online(r)) { /* waiting does not bring a lost disk back */
            own->knows_leaders &= r->part.known;
            is_in_sync = is_in_sync && !is_catching_up(health->broker, r);
        }
    }
    struct disk_status disk = disk_watchdog_slowest(health->broker);
    is_in_sync |= disk_is_slow(&disk); /* the ISRs do not take it */
    /* Once is enough: a follower that falls behind later must not take the others' leader away. */
    health->was_in_sync |= is_in_sync && own->knows_leaders && !own->is_opening_logs;
    own->was_in_sync = health->was_in_sync;
}

static struct health_own_broker observe(const struct broker_health *health)
{
    const struct broker *broker = health->broker;
    const struct metadata_broker *registration =
        health->is_listening ? metadata_broker(broker->image, broker->id) : NULL;
    struct node_glance quorum;
    node_glance(node_source(broker->node), &quorum);
    return (struct health_own_broker){
        .is_listening = health->is_listening,
        .is_stopping = broker_lifecycle_is_leaving(broker->lifecycle),
        .has_full_log_dir = broker_dirs_any_full(broker),
        .has_full_metadata_dir = daemon_space_state(broker->dirs->metadata_space).full,
        .has_hung_disk = disk_watchdog_worst(broker).is_hung,
        .lacks_descriptors =
            health->is_listening &&
            net_server_shortage(broker->front->server, net_now_ms(broker->loop)).lacks_descriptors,
        .knows_controller = quorum.leader_id >= 0,
        .has_session = broker_lifecycle_is_unfenced(broker->lifecycle),
        .is_superseded =
            registration == NULL || registration->fenced || broker_is_superseded(broker),
        .is_reached = broker_lifecycle_is_reached(broker->lifecycle)};
}

const char *broker_health_unready(void *arg)
{
    struct broker_health *health = arg;
    struct health_own_broker own = observe(health);
    if (own.has_session && !own.is_superseded) {
        observe_replicas(health, &own);
    }
    const char *why = health_broker_unready(&own);
    return why != NULL || health->controller == NULL
               ? why
               : health->controller->unready(health->controller->server);
}

const char *broker_health_not_serving(void *health)
{
    struct health_own_broker own = observe(health);
    return health_broker_not_serving(&own);
}
