/* See standbys.h. */
#include "controller/liveness/standbys.h"

enum { CATCH_UP_MS = 1000 };

void controller_standbys_begin(struct standbys *s)
{
    s->fault_seen_ms = net_now_ms(s->heartbeats->loop);
    s->chosen = NULL;
    for (int i = 0; i < s->count; i++) {
        s->known[i].seeker_count = 0;
        s->known[i].awaited_until_ms = 0;
    }
}

static bool is_voter(struct node *node, int32_t id)
{
    const struct node_voter *voters;
    for (int i = node_voters(node, &voters) - 1; i >= 0; i--) {
        if (voters[i].id == id) {
            return true;
        }
    }
    return false;
}

/* Changes when a voter restarts. */
static uint64_t hash_incarnations(const struct metadata_image *image, struct node *node)
{
    const struct node_voter *voters;
    uint64_t hash = 0;
    for (int i = node_voters(node, &voters) - 1; i >= 0; i--) {
        const struct metadata_controller *voter = metadata_controller(image, voters[i].id);
        hash ^= voter == NULL ? 0 : voter->record.incarnation_id.lo;
    }
    return hash;
}

static struct standby *standby_of(struct standbys *s, int32_t id)
{
    for (int i = 0; i < s->count; i++) {
        if (s->known[i].id == id) {
            return &s->known[i];
        }
    }
    s->count %= NODE_VOTERS_MAX; /* full only if voters were replaced */
    s->known[s->count] = (struct standby){.id = id};
    return &s->known[s->count++];
}

static bool is_behind(struct node *node, int32_t id)
{
    struct node_state state;
    node_describe(node, &state);
    for (int i = 0; i < state.voter_count; i++) {
        if (state.voters[i].id == id) {
            return state.voters[i].log_end_offset < state.log_end_offset;
        }
    }
    return false;
}

bool controller_standbys_await(struct standbys *s, struct node *node, int32_t id)
{
    struct standby *standby = standby_of(s, id);
    int64_t now_ms = net_now_ms(s->heartbeats->loop);
    if (standby->awaited_until_ms == 0) {
        standby->awaited_until_ms = now_ms + CATCH_UP_MS;
    }
    return now_ms < standby->awaited_until_ms && is_behind(node, id);
}

void controller_standbys_choose(struct standbys *s, int32_t id)
{
    s->chosen = standby_of(s, id);
    s->chosen->was_tried = true;
}

void controller_standbys_on_leader(struct standbys *s, int32_t leader_id)
{
    struct standby *winner = s->chosen == NULL ? NULL : standby_of(s, leader_id);
    if (winner != NULL && !winner->was_tried) {
        s->chosen->was_tried = false;
        winner->was_tried = true;
    }
    s->chosen = NULL;
}

bool controller_standbys_on_fetch(struct standbys *s, struct node *node, int32_t id,
                                  const struct wire_fetch_request *request)
{
    if (request->seekers_count <= 0) {
        for (int i = 0; i < s->count; i++) {
            s->known[i].seeker_count = s->known[i].id == id ? 0 : s->known[i].seeker_count;
        }
        return false;
    }
    if (!is_voter(node, id)) {
        return false;
    }
    int64_t now_ms = net_now_ms(s->heartbeats->loop);
    int64_t quiet_ms = s->heartbeats->session_timeout_ms + 2 * s->heartbeats->discovery_ms;
    uint64_t incarnations = hash_incarnations(controller_latest(s->controller), node);
    if (now_ms - s->fault_seen_ms > quiet_ms || incarnations != s->incarnations) {
        s->count = 0; /* another fault */
    }
    s->fault_seen_ms = now_ms;
    s->incarnations = incarnations;
    struct standby *standby = standby_of(s, id);
    standby->fetch_ms = now_ms;
    standby->seeker_count = min_size((size_t)request->seekers_count, STANDBY_SEEKERS_MAX);
    memcpy(standby->seekers, request->seekers, standby->seeker_count * sizeof(int32_t));
    return true;
}

void controller_standbys_view(const struct standbys *s, struct arena *arena,
                              struct failover_view *view)
{
    struct failover_standby *all = ARENA_ARRAY(arena, NODE_VOTERS_MAX, struct failover_standby);
    view->standbys = all;
    for (int i = 0; i < s->count; i++) {
        const struct standby *known = &s->known[i];
        if (known->seeker_count > 0 &&
            view->now_ms - known->fetch_ms < s->heartbeats->discovery_ms / 2) {
            all[view->standby_count++] = (struct failover_standby){
                known->id, {known->seekers, known->seeker_count}, known->was_tried};
        }
    }
}
