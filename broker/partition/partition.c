/* Applying what the controller decided. */
#include "broker/partition/partition.h"

#include "broker/partition/private.h"

void partition_init(struct partition *p, int32_t local_id, const struct partition_config *config)
{
    *p = (struct partition){
        .config = *config,
        .local_id = local_id,
        .local_broker_epoch = -1,
        .deposed_epoch = -1,
        .unconfirmed_from = INT64_MAX,
        .role = PARTITION_ROLE_OFFLINE,
        .state = {.leader = PARTITION_NO_LEADER, .leader_epoch = -1, .partition_epoch = -1}};
}

void partition_set_log(struct partition *p, int64_t log_start, int64_t log_end,
                       int64_t high_watermark)
{
    ASSERT(log_start <= log_end);
    p->log_start_offset = log_start;
    p->log_end_offset = log_end;
    p->high_watermark = max_i64(log_start, min_i64(high_watermark, log_end));
}

bool partition_in_isr(const struct partition *p, int32_t id)
{
    return ids_contain(p->state.isr, p->state.isr_count, id);
}

const struct partition_remote *partition_follower(const struct partition *p, int32_t id)
{
    for (int i = 0; i < p->remotes_count; i++) {
        if (p->remotes[i].id == id) {
            return &p->remotes[i];
        }
    }
    return NULL;
}

struct partition_remote *partition_remote_find(struct partition *p, int32_t id)
{
    const struct partition_remote *found = partition_follower(p, id);
    return found == NULL ? NULL : &p->remotes[found - p->remotes];
}

/* A follower about which nothing is known yet. It gets a full lag time to show up: were its last
 * contact "never", a new leader would drop healthy followers from the ISR at its first check. */
static struct partition_remote fresh_remote(int32_t id, int64_t now_ms)
{
    return (struct partition_remote){.id = id,
                                     .broker_epoch = -1,
                                     .log_end_offset = -1,
                                     .log_start_offset = -1,
                                     .synced_start_offset = -1,
                                     .last_fetch_ms = now_ms,
                                     .last_caught_up_ms = now_ms};
}

/* Makes the remotes match the replica list, keeping what is known unless `reset`. */
static void rebuild_remotes(struct partition *p, bool reset, int64_t now_ms)
{
    struct partition_remote fresh[PARTITION_REPLICAS_MAX];
    int count = 0;
    for (int i = 0; i < p->state.replicas_count; i++) {
        int32_t id = p->state.replicas[i];
        if (id == p->local_id) {
            continue;
        }
        const struct partition_remote *old = reset ? NULL : partition_remote_find(p, id);
        fresh[count++] = old == NULL ? fresh_remote(id, now_ms) : *old;
    }
    memcpy(p->remotes, fresh, sizeof(fresh[0]) * (size_t)count);
    p->remotes_count = count;
}

static enum partition_change become_leader(struct partition *p, bool new_epoch, int64_t now_ms,
                                           struct partition_effects *effects)
{
    p->role = PARTITION_ROLE_LEADER;
    rebuild_remotes(p, new_epoch, now_ms);
    if (new_epoch) {
        p->epoch_start_offset = p->log_end_offset;
        p->promised_start = partition_confirmed_start(p);
    }
    partition_maybe_advance(p, now_ms, NULL, effects);
    return new_epoch ? PARTITION_CHANGE_NEW_LEADER : PARTITION_CHANGE_SAME_EPOCH;
}

/* A follower that the controller has removed from the ISR neither holds the high watermark back nor
 * joins again before its next fetch. */
static void expire_removed(struct partition *p, const struct partition_state *state, int64_t now_ms)
{
    int64_t expired_ms = now_ms - min_i64(p->config.replica_lag_time_max_ms, INT64_MAX / 2) - 1;
    for (int i = 0; i < p->remotes_count; i++) {
        struct partition_remote *remote = &p->remotes[i];
        if (partition_in_isr(p, remote->id) &&
            !ids_contain(state->isr, state->isr_count, remote->id)) {
            remote->last_fetch_ms = min_i64(remote->last_fetch_ms, expired_ms);
            remote->last_caught_up_ms = min_i64(remote->last_caught_up_ms, expired_ms);
        }
    }
}

void partition_depose(struct partition *p, int32_t leader_epoch)
{
    p->deposed_epoch = leader_epoch;
}

/* A leader that steps down forgets its proposal, which may yet be accepted. So it must not resume.
 */
void partition_withhold(struct partition *p, bool is_withheld)
{
    p->withheld = is_withheld;
    if (is_withheld && p->proposal_in_flight) {
        partition_depose(p, p->state.leader_epoch);
    }
}

static enum partition_role due_role(const struct partition *p)
{
    if (p->withheld || p->state.leader == PARTITION_NO_LEADER) {
        return PARTITION_ROLE_OFFLINE;
    }
    if (p->state.leader != p->local_id) {
        return PARTITION_ROLE_FOLLOWER;
    }
    return p->state.leader_epoch > p->deposed_epoch ? PARTITION_ROLE_LEADER
                                                    : PARTITION_ROLE_OFFLINE;
}

bool partition_must_step_down(const struct partition *p)
{
    return p->role != PARTITION_ROLE_OFFLINE && due_role(p) == PARTITION_ROLE_OFFLINE;
}

enum partition_change partition_apply(struct partition *p, const struct partition_state *state,
                                      int64_t now_ms, struct partition_effects *effects)
{
    if (p->suspended || (p->known && p->role != due_role(p))) {
        /* A response to AlterPartition may have been ahead of the image. */
        state = state->partition_epoch < p->state.partition_epoch ? &p->state : state;
        p->suspended = false;
        p->known = false;
    }
    *effects = (struct partition_effects){0};
    ASSERT(state->replicas_count <= PARTITION_REPLICAS_MAX);
    ASSERT(state->isr_count <= PARTITION_REPLICAS_MAX);
    if (p->known && state->partition_epoch <= p->state.partition_epoch) {
        p->state.adding_count = state->adding_count; /* a response to AlterPartition lacks it */
        return PARTITION_CHANGE_NONE;
    }
    ASSERT(state->leader_epoch >= p->state.leader_epoch);
    bool new_epoch = !p->known || state->leader_epoch > p->state.leader_epoch;
    expire_removed(p, state, now_ms);
    p->state = *state;
    p->known = true;
    p->proposal_in_flight = false; /* every copy has an older epoch: refused from now on */
    p->withdrawing = false;
    if (due_role(p) == PARTITION_ROLE_LEADER) {
        new_epoch = new_epoch || p->role != PARTITION_ROLE_LEADER;
        return become_leader(p, new_epoch, now_ms, effects);
    }
    bool was_follower = p->role == PARTITION_ROLE_FOLLOWER;
    p->remotes_count = 0;
    p->written_end_offset = 0;
    if (due_role(p) == PARTITION_ROLE_OFFLINE) {
        p->role = PARTITION_ROLE_OFFLINE;
        return PARTITION_CHANGE_OFFLINE;
    }
    p->role = PARTITION_ROLE_FOLLOWER;
    return new_epoch || !was_follower ? PARTITION_CHANGE_NEW_FOLLOWER : PARTITION_CHANGE_SAME_EPOCH;
}

void partition_suspend(struct partition *p, const struct partition_state *state)
{
    if (state->partition_epoch > p->state.partition_epoch) {
        p->state = *state;
    }
    p->known = true;
    p->suspended = true;
    p->role = PARTITION_ROLE_OFFLINE;
    p->proposal_in_flight = false;
    p->withdrawing = false;
    p->remotes_count = 0;
    p->written_end_offset = 0;
}

enum err partition_check_epoch(const struct partition *p, int32_t current_leader_epoch)
{
    if (current_leader_epoch == -1 || current_leader_epoch == p->state.leader_epoch) {
        return ERR_NONE;
    }
    return current_leader_epoch < p->state.leader_epoch ? ERR_FENCED_LEADER_EPOCH
                                                        : ERR_UNKNOWN_LEADER_EPOCH;
}

void partition_verify(const struct partition *p)
{
    ASSERT(p->log_start_offset <= p->high_watermark);
    ASSERT(p->high_watermark <= p->log_end_offset);
    ASSERT(p->role != PARTITION_ROLE_LEADER || p->state.leader == p->local_id);
    ASSERT(p->role != PARTITION_ROLE_LEADER || p->epoch_start_offset <= p->log_end_offset);
    ASSERT(!p->proposal_in_flight || p->role == PARTITION_ROLE_LEADER);
    ASSERT(!p->withdrawing || p->proposal_unanswered);
    ASSERT(!p->proposal_in_flight || p->proposal.partition_epoch == p->state.partition_epoch);
    for (int i = 0; i < p->state.isr_count; i++) {
        ASSERT(ids_contain(p->state.replicas, p->state.replicas_count, p->state.isr[i]));
    }
    for (int i = 0; i < p->remotes_count; i++) {
        ASSERT(p->remotes[i].id != p->local_id);
    }
}
