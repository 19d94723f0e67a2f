/* Findings about wall clocks. Each is compared with the median of all, the observer's included, so
 * a wrong clock at the observer blames no node. Standby controllers report no time. */
#include <stdlib.h>

#include "health/private.h"

enum { SKEW_MAX_MS = 5000 }; /* more than a response may have been under way */

struct clock {
    int32_t id; /* HEALTH_NOBODY: a client that observes */
    int64_t ahead_ms;
};

static int compare_clocks(const void *a, const void *b)
{
    const struct clock *x = a;
    const struct clock *y = b;
    return (x->ahead_ms > y->ahead_ms) - (x->ahead_ms < y->ahead_ms);
}

static bool has_leader_clock(const struct health_facts *facts)
{
    return facts->quorum.error == ERR_NONE && facts->quorum.now_ms >= 0;
}

static size_t collect(const struct health_facts *facts, struct clock *clocks)
{
    size_t count = 0;
    if (!facts->by_node) {
        clocks[count++] = (struct clock){HEALTH_NOBODY, 0};
    }
    if (has_leader_clock(facts)) {
        clocks[count++] = (struct clock){facts->quorum.leader_id, facts->quorum.clock_ahead_ms};
    }
    for (size_t i = 0; i < facts->broker_count; i++) {
        const struct health_broker *broker = &facts->brokers[i];
        if (broker->stats != NULL &&
            !(has_leader_clock(facts) && broker->id == facts->quorum.leader_id)) {
            clocks[count++] = (struct clock){broker->id, broker->clock_ahead_ms};
        }
    }
    return count;
}

void health_check_clocks(const struct evaluation *e)
{
    struct clock *clocks = ARENA_ARRAY(e->arena, e->facts->broker_count + 2, struct clock);
    size_t count = collect(e->facts, clocks);
    if (count < 2) {
        return;
    }
    qsort(clocks, count, sizeof *clocks, compare_clocks);
    int64_t low_ms = clocks[(count - 1) / 2].ahead_ms;
    int64_t high_ms = clocks[count / 2].ahead_ms;
    int64_t median_ms = llabs(low_ms) <= llabs(high_ms) ? low_ms : high_ms;
    bool is_tie = high_ms - low_ms > SKEW_MAX_MS;
    size_t count_before = e->report->count;
    for (size_t i = 0; i < count; i++) {
        int32_t id = clocks[i].id;
        int64_t skew_ms = clocks[i].ahead_ms - median_ms;
        if (llabs(skew_ms) > SKEW_MAX_MS) {
            health_warn(
                health_add(e->report, HEALTH_CLOCK,
                           id == HEALTH_NOBODY ? "this machine" : health_node_name(e, id),
                           "its clock is %lld s %s %s", llabs(skew_ms) / 1000,
                           skew_ms < 0 ? "behind" : "ahead of",
                           is_tie ? "this machine's" : "the others"),
                "clock", is_tie ? HEALTH_NOBODY : id,
                "retention and timestamps depend on the clocks: see timedatectl. Records, "
                "tombstones, consumer offsets and transactional ids may expire that much later");
            health_name_problem(e->report, "clock");
        }
    }
    if (e->report->count == count_before && has_leader_clock(e->facts)) {
        health_add(e->report, HEALTH_CLOCK,
                   arena_printf(e->arena, "controller %" PRId32, e->facts->quorum.leader_id),
                   "in sync with this machine");
    }
}
