/* See authority.h. */
#include "broker/replica/log/authority.h"

/* A successor would be an in-sync follower, or without one any other replica. This keeps retention
 * going while the quorum is lost. */
static bool have_successors_fetched_since(struct replica *r, int64_t since_ms)
{
    const struct partition *part = &r->part;
    replica_state_changed(r); /* updates last_fetch_ms of idle followers */
    for (int i = 0; i < part->remotes_count; i++) {
        const struct partition_remote *follower = &part->remotes[i];
        if ((part->state.isr_count == 1 || partition_in_isr(part, follower->id)) &&
            (follower->log_end_offset < 0 || follower->last_fetch_ms < since_ms)) {
            return false;
        }
    }
    return true;
}

bool replica_has_authority(struct replica *r)
{
    const struct broker *broker = r->broker;
    if (r->part.known && r->part.state.replicas_count == 1) {
        return true;
    }
    if (r->part.role != PARTITION_ROLE_LEADER) {
        return false;
    }
    int64_t now_ms = net_now_ms(broker->loop);
    return now_ms < broker->session_until_ms ||
           have_successors_fetched_since(
               r, now_ms - settings_int(broker->settings, "broker.session.timeout.ms"));
}

/* The controller may have accepted a proposed member, and elects eligible replicas (KIP-966). */
static bool may_be_elected(const struct replica *r, int32_t id)
{
    const struct metadata_partition *p = replica_in_image(r);
    return partition_in_maximal_isr(&r->part, id) ||
           (p != NULL && metadata_ids_contain(metadata_elr(p), id) && replica_is_active_on(r, id));
}

/* A replica outside the ISR can be overdue for good. So a client waits for one session, by when a
 * deposed leader has learned of its successor or lost the session. Retries then have as long to get
 * their error, before the next wait can begin. */
static bool waits_for_successor(struct replica *r)
{
    int64_t now_ms = net_now_ms(r->broker->loop);
    int64_t session_ms = settings_int(r->broker->settings, "broker.session.timeout.ms");
    if (r->successor_due_ms == 0 || now_ms >= r->successor_due_ms + session_ms) {
        r->successor_due_ms = now_ms + session_ms;
    }
    return now_ms < r->successor_due_ms;
}

bool replica_may_have_successor(struct replica *r)
{
    const struct broker *broker = r->broker;
    int64_t since_ms = net_now_ms(broker->loop) -
                       settings_int(broker->settings, "replica.fetch.wait.max.ms") -
                       settings_int(broker->settings, "broker.heartbeat.interval.ms");
    replica_state_changed(r); /* updates last_fetch_ms of idle followers */
    for (int i = 0; i < r->part.remotes_count; i++) {
        const struct partition_remote *follower = &r->part.remotes[i];
        if (follower->last_fetch_ms < since_ms && may_be_elected(r, follower->id) &&
            (partition_in_isr(&r->part, follower->id) || waits_for_successor(r))) {
            return true;
        }
    }
    return !replica_has_authority(r);
}
