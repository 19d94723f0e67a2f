/* Brokers stop and start one at a time, so that elections give up waiting for some of them. Records
 * are written in short bursts, because only the follower of an idle leader takes over. */
#include "tests/sim/cluster/draw_dice.h"

enum { BROKERS = 3, WAIT_MS = 700, BURST_MS = 400, STEP_MS = 2000 };

static void burst(struct draw *d)
{
    AT(d, 0, "load client-1 acks1 topic=a every=5ms..20ms until=%" PRId64, d->now_ms + BURST_MS);
    d->now_ms += BURST_MS + 100;
}

static void step(struct draw *d, const char *format, int64_t id)
{
    AT(d, 0, format, id);
    d->now_ms += STEP_MS;
}

/* Broker 1 has records that broker 2 lacks, and returns after the election. */
static void draw_first_takeover(struct draw *d)
{
    step(d, "down broker-%" PRId64 " stop", 3);
    step(d, "down broker-%" PRId64 " stop", 2);
    burst(d);
    step(d, "down broker-%" PRId64 " stop", 1);
    step(d, "start broker-%" PRId64, 2);
    d->now_ms += STEP_MS;
    step(d, "start broker-%" PRId64, 1);
    d->now_ms += STEP_MS;
    AT(d, 0, "expect-takeovers 1");
}

void draw_takeovers(struct draw *d)
{
    bool runs[BROKERS + 1] = {false, true, true, false};
    int running = 2;
    int64_t bursts = 8;
    d->s->brokers = BROKERS;
    d->s->combined = false;
    d->s->may_lose = false;
    d->end_ms = INT32_MAX;
    sim_scenario_set(d->s, "all", "broker.session.timeout.ms=1500");
    sim_scenario_set(d->s, "all", "broker.heartbeat.interval.ms=300");
    sim_scenario_set(d->s, "all", "craft.unclean.recovery.wait.ms=%d", WAIT_MS);
    AT(d, 500, "load client-1 topic topic=a partitions=3 min.insync.replicas=2");
    AT(d, 1000, "load client-1 produce topic=a until=4000");
    AT(d, 1000, "load client-2 consume topic=a");
    d->now_ms = WARM_UP_MS;
    draw_first_takeover(d);
    for (int64_t steps = between(d, 10, 25); steps > 0;) {
        int64_t id = between(d, 1, BROKERS);
        if (!runs[id] && chance(d, 40 * running)) { /* mostly one or two run */
            continue;
        }
        step(d,
             !runs[id]       ? "start broker-%" PRId64
             : chance(d, 15) ? "down broker-%" PRId64 " kill"
                             : "down broker-%" PRId64 " stop",
             id);
        runs[id] = !runs[id];
        running += runs[id] ? 1 : -1;
        steps--;
        if (running == 1 && chance(d, 60) && bursts-- > 0) {
            burst(d);
        }
    }
    d->end_ms = d->now_ms;
}
