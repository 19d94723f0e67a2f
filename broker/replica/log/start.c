/* See start.h. */
#include "broker/replica/log/start.h"

#include "base/grow.h"
#include "base/mem.h"
#include "broker/replica/log/trim.h"
#include "broker/replica/replicas_private.h"
#include "store/log/prefix.h"

enum { AWAITED_MS = 10000, RETRY_MS = 500 };

struct replica_doubt {
    struct list node; /* in broker_replicas.unconfirmed_starts */
    struct replica *replica;
    struct net_timer timer;
    struct replica_peer_range peers[PARTITION_REPLICAS_MAX]; /* the last report of each */
    bool began_earlier[PARTITION_REPLICAS_MAX]; /* than this log, in any of its reports */
    int peer_count;
};

/* ---- what the peers have ---- */

static int index_of(const struct replica_doubt *doubt, int32_t id)
{
    int i = 0;
    while (i < doubt->peer_count && doubt->peers[i].id != id) {
        i++;
    }
    return i;
}

static bool has_reported_none(const struct replica *r, int32_t id)
{
    int i = index_of(r->doubt, id);
    if (i == r->doubt->peer_count) {
        return false;
    }
    const struct replica_peer_range *peer = &r->doubt->peers[i];
    return max_i64(peer->start, r->part.unconfirmed_from) >=
           min_i64(peer->end, replica_local_start(r));
}

static bool have_all_reported_none(const struct replica *r)
{
    const struct partition_state *state = &r->part.state;
    for (int i = 0; i < state->replicas_count; i++) {
        if (state->replicas[i] != r->broker->id && !has_reported_none(r, state->replicas[i])) {
            return false;
        }
    }
    return true;
}

/* A peer that ends below the local start cannot close the gap, and sets its records aside. */
static int64_t lowest_available(const struct replica *r)
{
    int64_t start = replica_local_start(r);
    int64_t lowest = start;
    for (int i = 0; i < r->doubt->peer_count; i++) {
        if (r->doubt->peers[i].end >= start) {
            lowest = min_i64(lowest, r->doubt->peers[i].start);
        }
    }
    return max_i64(lowest, replica_confirmed_start(r));
}

bool replica_start_is_awaited(const struct replica *r)
{
    if (r->doubt == NULL || r->part.role != PARTITION_ROLE_LEADER) {
        return false;
    }
    for (int i = 0; i < r->part.remotes_count; i++) {
        const struct partition_remote *follower = &r->part.remotes[i];
        if (!has_reported_none(r, follower->id) &&
            net_now_ms(r->broker->loop) - follower->last_fetch_ms < AWAITED_MS) {
            return true;
        }
    }
    return false;
}

/* ---- the decision ---- */

static void announce(struct replica *r)
{
    replicas_checkpoints_hurry(r->broker);
    if (r->part.role == PARTITION_ROLE_LEADER) {
        replica_log_start_moved(r);
    }
}

void replica_confirm_start(struct replica *r, int64_t offset)
{
    if (r->doubt == NULL) {
        return;
    }
    if (offset > r->part.unconfirmed_from) {
        r->part.unconfirmed_from = offset;
        announce(r);
    }
    if (r->part.unconfirmed_from >= replica_local_start(r)) {
        replica_start_free(r);
        r->broker->tell(r->broker, BROKER_NEWS_HEARTBEAT, NULL);
    }
}

/* False: not now. */
static bool mark_missing(struct replica *r, int64_t from)
{
    if (!replica_may_lower_start(r)) {
        return false;
    }
    enum err e = store_log_prepend_missing(r->log, from);
    if (e != ERR_NONE) {
        if (!replica_note_no_space(r, e, 0) && replica_is_disk_error(r, e)) {
            replica_offline(r, store_cause(e));
        }
        return false;
    }
    replica_note_local_start(r, store_log_start_offset(r->log));
    replica_tell(r, BROKER_NEWS_DAMAGE);
    replica_tell(r, BROKER_NEWS_START);
    announce(r);
    return true;
}

static void decide(void *arg)
{
    struct replica *r = arg;
    int64_t from = lowest_available(r);
    if (!replica_is_online(r) || (from < replica_local_start(r) && !mark_missing(r, from))) {
        net_timer_set(&r->doubt->timer, RETRY_MS);
        return;
    }
    int64_t start = replica_local_start(r);
    if (r->part.unconfirmed_from < start && have_all_reported_none(r)) {
        log_warn(r->broker->log, "replica", "no replica has the first records, so they are deleted",
                 "partition=%s-%d from=%" PRId64 " to=%" PRId64, r->topic, r->index,
                 r->part.unconfirmed_from, start);
        replica_confirm_start(r, start);
    } else {
        replica_confirm_start(r, r->part.unconfirmed_from);
    }
}

/* A follower of Apache Kafka or of an earlier release takes a start that it has copied from this
 * log for a confirmed one. */
void replica_note_peer_range(struct replica *r, struct replica_peer_range peer)
{
    struct replica_doubt *doubt = r->doubt;
    if (doubt == NULL || peer.start < 0) {
        return;
    }
    int64_t start = replica_local_start(r);
    int i = index_of(doubt, peer.id);
    if (i == PARTITION_REPLICAS_MAX) { /* only after many reassignments; they report again */
        doubt->peer_count = i = 0;
    }
    if (i == doubt->peer_count) {
        doubt->began_earlier[doubt->peer_count++] = false;
    }
    bool may_have_copied = doubt->began_earlier[i] && r->part.role == PARTITION_ROLE_LEADER;
    doubt->peers[i] = peer;
    doubt->began_earlier[i] |= peer.start < start;
    if (!net_timer_is_set(&doubt->timer)) {
        net_timer_set(&doubt->timer, 0);
    }
    if (!may_have_copied) {
        replica_confirm_start(r, min_i64(peer.confirmed_start, start));
    }
}

/* ---- its lifetime ---- */

void replica_doubt_start(struct replica *r, int64_t offset)
{
    replica_start_free(r);
    r->part.unconfirmed_from = offset;
    r->doubt = MEM_NEW(struct replica_doubt);
    r->doubt->replica = r;
    net_timer_init(&r->doubt->timer, r->broker->loop, decide, r);
    list_add_tail(&r->broker->replicas->unconfirmed_starts, &r->doubt->node);
}

void replica_start_free(struct replica *r)
{
    if (r->doubt != NULL) {
        net_timer_stop(&r->doubt->timer);
        list_remove(&r->doubt->node);
        mem_free(r->doubt);
        r->doubt = NULL;
        r->part.unconfirmed_from = INT64_MAX;
    }
}

void broker_unconfirmed_starts_report(const struct broker *broker, struct arena *arena,
                                      struct wire_broker_heartbeat_request *request)
{
    LIST_EACH(node, &broker->replicas->unconfirmed_starts)
    {
        const struct replica *r = LIST_ENTRY(node, struct replica_doubt, node)->replica;
        request->damaged_replicas =
            GROW(arena, request->damaged_replicas, request->damaged_replicas_count);
        request->damaged_replicas[request->damaged_replicas_count++] =
            (struct wire_broker_heartbeat_request_damaged_replicas){r->topic_id, r->index};
    }
}
