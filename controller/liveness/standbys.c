/* See standbys.h. */
#include "controller/liveness/standbys.h"

#include "controller/decide/unreachable.h"

/* Below the interval of an idle standby's fetches. So the hand-over comes before a broker is fenced
 * for having closed its connection. */
enum { CHECK_INTERVAL_MS = 400 };

void controller_standbys_begin(struct standbys *s)
{
    s->active_since_ms = net_now_ms(s->heartbeats->loop);
    s->fault_seen_ms = s->active_since_ms;
    s->chosen = NULL;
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

void controller_standbys_on_leader(struct standbys *s, int32_t leader_id)
{
    struct standby *winner = s->chosen == NULL ? NULL : standby_of(s, leader_id);
    if (winner != NULL && !winner->was_tried) {
        s->chosen->was_tried = false;
        winner->was_tried = true;
    }
    s->chosen = NULL;
}

static struct decide_standby sort_brokers(const struct standbys *s, const struct decide_input *in,
                                          struct metadata_ids seekers)
{
    int32_t *heard = ARENA_ARRAY(in->arena, metadata_broker_count(in->image), int32_t);
    int32_t *cut_off = ARENA_ARRAY(in->arena, metadata_broker_count(in->image), int32_t);
    struct decide_standby sorted = {.heard = {heard, 0}, .cut_off = {cut_off, 0}};
    int64_t active_ms = net_now_ms(s->heartbeats->loop) - s->active_since_ms;
    struct metadata_iter it = metadata_brokers(in->image);
    for (const struct metadata_broker *broker; (broker = metadata_broker_next(&it)) != NULL;) {
        int64_t age_ms = controller_heartbeats_view(s->heartbeats, broker->id).age_ms;
        if ((age_ms < 0 ? active_ms : age_ms) < s->heartbeats->session_timeout_ms / 2) {
            heard[sorted.heard.count++] = broker->id;
        } else if (metadata_ids_contain(seekers, broker->id)) {
            cut_off[sorted.cut_off.count++] = broker->id;
        }
    }
    return sorted;
}

static void check(struct standbys *s, struct node *node, struct standby *standby,
                  struct metadata_ids seekers)
{
    struct arena arena = {0};
    struct decide_input in = {.image = controller_latest(s->controller),
                              .settings = s->settings,
                              .links = s->links,
                              .arena = &arena};
    struct decide_standby evidence = sort_brokers(s, &in, seekers);
    evidence.was_tried = standby->was_tried;
    if (decide_standby_should_lead(&in, &evidence)) {
        log_warn(s->heartbeats->log, "controller",
                 "handing over: brokers reach a standby but not this controller",
                 "standby=%d cut_off=%zu heard=%zu first_broker=%d", standby->id,
                 evidence.cut_off.count, evidence.heard.count, evidence.cut_off.items[0]);
        standby->was_tried = true;
        s->chosen = standby;
        node_hand_over(node, controller_epoch(s->controller), standby->id);
    }
    arena_fini(&arena);
}

void controller_standbys_on_fetch(struct standbys *s, struct node *node,
                                  const struct wire_fetch_request *request)
{
    int32_t id = request->replica_state.replica_id;
    if (request->seekers_count <= 0 || !controller_is_active(s->controller) ||
        !is_voter(node, id)) {
        return;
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
    if (now_ms >= standby->next_check_ms) {
        standby->next_check_ms = now_ms + CHECK_INTERVAL_MS;
        check(s, node, standby,
              (struct metadata_ids){request->seekers, (size_t)request->seekers_count});
    }
}
