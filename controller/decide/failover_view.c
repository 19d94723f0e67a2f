/* See failover_view.h. */
#include "controller/decide/failover_view.h"

#include <stdlib.h>

#include "base/grow.h"
#include "controller/decide/elr.h"
#include "metadata/defaults.h"

void failover_add_partition(const struct decide_input *in, const struct metadata_partition_iter *at,
                            struct failover_plan *plan)
{
    plan->partitions = GROW(in->arena, plan->partitions, plan->partition_count);
    plan->partitions[plan->partition_count++] = (struct failover_partition){at->topic, at->index};
}

struct failover_plan failover_leave_isrs(int32_t broker_id, enum wire_failover_kind kind)
{
    return (struct failover_plan){.action = FAILOVER_LEAVE_ISRS,
                                  .node_id = broker_id,
                                  .event = METADATA_EVENT_FAILOVER,
                                  .kind = kind,
                                  .is_brokers_fault = true};
}

bool failover_is_heard(const struct failover_session *session, int64_t now_ms, int64_t session_ms)
{
    return session->is_connected && now_ms - session->heartbeat_ms < session_ms &&
           now_ms - failover_heard_ms(session) < session_ms / 2;
}

/* A disk that is known to be slow stalls in each sync, and is still better than none. If all are
 * slow, one that seems to hang may only have had the longest sync. */
static bool does_disk_work(const struct decide_input *in, int32_t id)
{
    return decide_links_is_healthy(in, id) ||
           (decide_links_speed(in, id) >= WIRE_DISK_RECOVERING &&
            decide_links_hang(in, id) == NULL && decide_links_count_not_slow(in) > 0);
}

struct failover_team failover_team_of(const struct decide_input *in,
                                      const struct failover_view *view, int64_t since_ms)
{
    struct failover_team team = {.in = in};
    team.ids = ARENA_ARRAY(in->arena, view->session_count + 1, int32_t);
    for (size_t i = 0; i < view->session_count; i++) {
        const struct failover_session *s = &view->sessions[i];
        if (failover_is_heard(s, view->now_ms, view->session_ms) &&
            failover_heard_ms(s) >= since_ms && does_disk_work(in, s->broker_id)) {
            team.ids[team.count++] = s->broker_id;
        }
    }
    return team;
}

bool failover_team_has(const struct failover_team *team, int32_t id)
{
    return bsearch(&id, team->ids, team->count, sizeof id, order_i32) != NULL;
}

size_t failover_needed(struct failover_team *team, const struct metadata_topic *topic,
                       const struct metadata_partition *p)
{
    if (team->topic != topic) {
        const struct decide_input *in = team->in;
        struct settings_view view = {in->settings, in->image, -1, 0};
        team->topic = topic;
        team->min_isr = metadata_min_isr_setting(&view, topic->name);
    }
    return (size_t)metadata_min_isr_of(team->in->image, team->min_isr, p);
}

bool failover_can_spare(struct failover_team *team, const struct metadata_topic *topic,
                        const struct metadata_partition *p, int32_t id, enum failover_move move)
{
    const struct decide_input *in = team->in;
    struct metadata_ids isr = metadata_isr(p);
    bool is_leaving = move == FAILOVER_LEAVING;
    ASSERT(metadata_ids_contain(isr, id) == is_leaving);
    size_t needed = failover_needed(team, topic, p);
    /* A follower whose disk hangs counts for the minimum until another has caught up. */
    if (decide_links_hang(in, id) != NULL) {
        return p->leader == id || isr.count - is_leaving >= needed;
    }
    size_t count = 0;
    for (size_t i = 0; i < isr.count; i++) {
        int32_t other = isr.items[i];
        count += other != id && decide_links_follows(in, other, p->leader) &&
                 (!is_leaving || (failover_team_has(team, other) &&
                                  decide_links_speed(in, other) == WIRE_DISK_QUICK));
    }
    return count >= max_size(needed, FAILOVER_SLOW_ISR_MIN);
}

size_t failover_isr_under(const struct failover_team *team, const struct metadata_partition *p,
                          int32_t leader)
{
    if (!failover_team_has(team, leader)) {
        return 0;
    }
    struct metadata_ids replicas = metadata_replicas(p);
    size_t size = 1;
    for (size_t i = 0; i < replicas.count; i++) {
        int32_t id = replicas.items[i];
        size += id != leader && failover_team_has(team, id) &&
                !wire_link_fails(decide_link(team->in, id, leader));
    }
    return size;
}

bool failover_is_eligible(const struct metadata_partition *p, int32_t id)
{
    return metadata_ids_contain(metadata_isr(p), id) || metadata_ids_contain(metadata_elr(p), id);
}
