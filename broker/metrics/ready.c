/* Is the broker ready? A supervisor that restarts one node after the other waits for that. */
#include "broker/link/lifecycle.h"
#include "broker/metrics/private.h"
#include "broker/replica/logdir/dirs.h"
#include "broker/replica/replicas.h"
#include "daemon/own_controller.h"
#include "raft/node/node.h"

/* Does it lead or follow what the metadata say? */
static const char *look_at_replica(const struct replica *r)
{
    if (replica_is_busy(r)) {
        return "logs are being opened";
    }
    if (!replica_is_online(r)) {
        return NULL; /* its disk is lost: waiting does not mend that, and the others are served */
    }
    return r->part.known ? NULL : "leaders are not known yet";
}

/* Of partitions that have a leader to catch up with. */
static bool is_in_sync(const struct broker *broker)
{
    size_t at = 0;
    for (const struct replica *r; (r = broker_replicas_next(broker, &at)) != NULL;) {
        if (r->part.state.leader >= 0 && replica_is_online(r) &&
            !partition_in_isr(&r->part, broker->id)) {
            return false;
        }
    }
    return true;
}

const char *broker_metrics_unready(void *metrics)
{
    struct broker_metrics *m = metrics;
    const struct broker *broker = m->broker;
    if (broker_dirs_any_full(broker)) {
        return "the disk of a log directory is full";
    }
    if (daemon_space_state(broker->dirs->metadata_space).full) {
        return "the disk of the metadata log is full";
    }
    struct node_glance quorum;
    node_glance(broker->node, &quorum);
    if (quorum.leader_id < 0) {
        return "no active controller is known";
    }
    if (!broker_lifecycle_is_unfenced(broker->lifecycle)) {
        return "the controller does not count on this broker yet, or any more";
    }
    size_t at = 0;
    for (const struct replica *r; (r = broker_replicas_next(broker, &at)) != NULL;) {
        const char *why = look_at_replica(r);
        if (why != NULL) {
            return why;
        }
    }
    /* Once is enough: a follower that falls behind later must not take the others' leader away. */
    m->was_in_sync = m->was_in_sync || is_in_sync(broker);
    if (!m->was_in_sync) {
        return "followers here are catching up";
    }
    return m->controller == NULL ? NULL : m->controller->unready(m->controller->arg);
}
