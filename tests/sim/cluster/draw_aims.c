/* The aimed faults that a seed draws (aim.h), and the loads that lead to their states. */
#include "tests/sim/cluster/draw_dice.h"

enum { ROUNDS = 2 * SIM_AIMED_FAULTS, ROUND_MS = 4000, IDLE_AT_MS = 15000, LAST_ROUND_MS = 8000 };

struct target {
    enum sim_state state;
    enum sim_log_kind kind;
};

static void aim(struct draw *d, struct target t, int64_t fault)
{
    char within[NAME_LEN] = "";
    if (chance(d, 50)) {
        snprintf(within, sizeof within, " within %" PRId64, some(d, 1, 16));
    }
    AT(d, 0, "aim %s %s %s %s%s",
       t.kind == SIM_LOG_METADATA && chance(d, 70) ? "controllers" : "all",
       sim_state_names[t.state], sim_log_kind_names[t.kind], sim_aimed_fault_names[fault], within);
}

/* The possible targets in turn. */
static struct target target_at(uint64_t number)
{
    struct target all[SIM_STATES * SIM_LOG_KINDS];
    size_t count = 0;
    for (enum sim_state state = 0; state < SIM_STATES; state++) {
        for (enum sim_log_kind kind = 0; kind < SIM_LOG_KINDS; kind++) {
            if (sim_state_is_possible(state, kind)) {
                all[count++] = (struct target){state, kind};
            }
        }
    }
    ASSERT(count > 0);
    return all[number % count];
}

/* ---- among other faults ---- */

/* A roll is where a log without flush.messages is synced, so most is at stake there. */
static void aim_at_rolls(struct draw *d, enum sim_log_kind kind)
{
    for (d->now_ms = between(d, 2000, WARM_UP_MS); d->now_ms < d->end_ms;
         d->now_ms += between(d, 3000, 12000)) {
        aim(d, (struct target){SIM_STATE_ROLL, kind}, between(d, SIM_AIM_POWER, SIM_AIM_ERROR));
    }
}

void draw_idle_files(struct draw *d)
{
    d->end_ms = max_i64(d->end_ms, IDLE_AT_MS);
    d->now_ms = 0;
    AT(d, 500, "load client-1 topic topic=i partitions=2");
    AT(d, 1000, "load client-2 produce topic=i until=4000");
    d->now_ms = between(d, IDLE_AT_MS, d->end_ms);
    draw_failed_writeback(d, broker(d), "/i-");
}

void draw_aims(struct draw *d)
{
    if (draw_has_topic(d, "k") && chance(d, 70)) {
        aim_at_rolls(d, SIM_LOG_COMPACTED);
    } else if (chance(d, 30)) {
        aim_at_rolls(d, d->flushed ? SIM_LOG_SYNCED : SIM_LOG_PLAIN);
    }
    if (d->end_ms > IDLE_AT_MS && chance(d, 30)) {
        draw_idle_files(d);
    }
    /* Most of these states never come. */
    for (int64_t left = chance(d, 30) ? between(d, 4, 16) : 0; left > 0; left--) {
        d->now_ms = between(d, WARM_UP_MS, d->end_ms);
        struct target t = target_at(prng_next(&d->p));
        aim(d, t, between(d, 0, SIM_AIMED_FAULTS - 1));
    }
}

/* ---- a seed for one target ---- */

static void load_topic(struct draw *d, struct target t)
{
    bool is_any = t.kind != SIM_LOG_PLAIN && t.state != SIM_STATE_TRIM;
    bool compacts =
        t.kind == SIM_LOG_COMPACTED || t.state == SIM_STATE_SWAP || (is_any && chance(d, 30));
    bool trims = t.state == SIM_STATE_TRIM;
    const char *flush = chance(d, 50) ? " flush.messages=1" : " flush.ms=50";
    AT(d, 500, "load client-1 topic topic=a partitions=2 segment.ms=%" PRId64 "%s%s",
       between(d, 500, 1500), t.kind == SIM_LOG_SYNCED ? flush : "",
       compacts ? " cleanup.policy=compact"
       : trims  ? " retention.ms=3000"
                : "");
    AT(d, 1000, "load client-1 produce topic=a every=50ms..150ms size=%" PRId64, some(d, 12, 500));
    AT(d, 1500, "load client-2 consume topic=a");
    if (t.kind == SIM_LOG_TIERED || (compacts && trims)) {
        draw_tiered_settings(d);
        AT(d, 600, "load client-1 tier topic=a local=%d segment=700", trims ? 300 : 2500);
    }
    if (trims && !compacts && chance(d, 50)) {
        AT(d, 4000, "load client-2 trim topic=a");
    }
}

static void load_coordinators(struct draw *d, enum sim_state state)
{
    sim_scenario_set(d->s, "brokers", "log.roll.ms=%" PRId64, between(d, 700, 2000));
    sim_scenario_set(d->s, "brokers", "offsets.topic.num.partitions=1");
    sim_scenario_set(d->s, "brokers", "transaction.state.log.num.partitions=1");
    AT(d, 1200, "load client-2 txn topic=a every=50ms..300ms offsets=50%s", library(d));
    AT(d, 2000, "load client-1 group topic=a group=g every=50ms..200ms");
    if (state == SIM_STATE_TRIM) { /* only share coordinators trim */
        draw_queue(d);
        sim_scenario_set(d->s, "brokers", "share.coordinator.state.topic.prune.interval.ms=500");
        sim_scenario_set(d->s, "brokers",
                         "share.coordinator.snapshot.update.records.per.snapshot=2");
    }
}

static void load_metadata(struct draw *d)
{
    sim_scenario_set(d->s, "all", "metadata.log.max.record.bytes.between.snapshots=1000");
    sim_scenario_set(d->s, "all", "metadata.log.segment.min.bytes=1000");
    sim_scenario_set(d->s, "all", "metadata.log.segment.bytes=1000");
    sim_scenario_set(d->s, "all", "metadata.max.retention.bytes=2000");
    AT(d, 1000, "load client-2 admin prefix=adm every=100ms..400ms");
}

static void set_intervals(struct draw *d)
{
    static const char *const settings[] = {"log.cleaner.backoff.ms", "log.initial.task.delay.ms",
                                           "log.retention.check.interval.ms",
                                           "log.flush.offset.checkpoint.interval.ms"};
    for (size_t i = 0; i < ARRAY_LEN(settings); i++) {
        sim_scenario_set(d->s, "brokers", "%s=%" PRId64, settings[i], between(d, 300, 2000));
    }
    sim_scenario_set(d->s, "brokers", "log.cleaner.min.cleanable.ratio=0.01");
    sim_scenario_set(d->s, "brokers", "log.cleaner.io.buffer.size=16384");
    sim_scenario_set(d->s, "all", "broker.session.timeout.ms=2000");
    sim_scenario_set(d->s, "all", "broker.heartbeat.interval.ms=400");
}

/* Truncation and replay need another fault first. */
static void provoke(struct draw *d, struct target t)
{
    const char *log = t.kind == SIM_LOG_COORDINATOR ? "__consumer_offsets-0" : "a-0";
    if (t.state == SIM_STATE_REPLAY) {
        AT(d, 0, "crash leader-of:%s %s", log, chance(d, 50) ? "power" : "kill");
    } else if (t.state == SIM_STATE_TRUNCATION && t.kind == SIM_LOG_METADATA) {
        AT(d, 0, "cut active - controllers");
        AT(d, ROUND_MS - 500, "mend all - all");
    } else if (t.state == SIM_STATE_TRUNCATION) {
        AT(d, 0, "cut leader-of:%s - brokers,controllers", log);
        AT(d, ROUND_MS - 1000, "mend all - all");
    }
}

/* Whatever the faults have left, a compacted topic then rolls into a failed sync and power cuts.
 */
static void last_round(struct draw *d)
{
    d->now_ms = d->end_ms - 1000;
    d->end_ms += LAST_ROUND_MS;
    AT(d, 0, "load client-1 topic topic=k partitions=1 cleanup.policy=compact segment.ms=400");
    AT(d, 500, "load client-1 produce topic=k every=30ms..100ms");
    AT(d, 1000, "aim brokers roll compacted error");
    AT(d, 1000, "aim brokers roll compacted power");
    AT(d, 3000, "aim brokers roll compacted power");
}

void draw_aimed(struct draw *d, uint64_t number)
{
    struct target t = target_at(number);
    d->s->controllers = 3;
    d->s->voters = d->s->voters > 0 ? 3 : 0;
    d->s->brokers = 3;
    d->flushed = t.state == SIM_STATE_REPLAY || (d->flushed && t.kind != SIM_LOG_PLAIN);
    d->end_ms = WARM_UP_MS + ROUNDS * ROUND_MS;
    if (d->flushed) {
        sim_scenario_set(d->s, "brokers", "log.flush.interval.messages=1");
    }
    set_intervals(d);
    if (t.kind == SIM_LOG_COORDINATOR) {
        load_topic(d, (struct target){SIM_STATE_ROLL, SIM_LOG_PLAIN});
        load_coordinators(d, t.state);
    } else if (t.kind == SIM_LOG_METADATA) {
        load_metadata(d);
    } else {
        load_topic(d, t);
    }
    d->now_ms = 0;
    if (t.state == SIM_STATE_MOVE) {
        sim_scenario_set(d->s, "brokers", "log.dirs=/data,/data-2");
        AT(d, 3000, "load client-1 logdirs every=100ms..400ms");
    }
    if (chance(d, 50)) { /* more happens while a sync is pending */
        for (int i = 1; i <= d->s->brokers; i++) {
            AT(d, 3000, "work broker-%d 100us..20ms", i);
        }
    }
    int64_t first = between(d, 0, SIM_AIMED_FAULTS - 1);
    for (int64_t round = 0; round < ROUNDS; round++) {
        d->now_ms = WARM_UP_MS - 2000 + round * ROUND_MS;
        aim(d, t, (first + round) % SIM_AIMED_FAULTS);
        provoke(d, t);
    }
    if (!d->flushed) {
        last_round(d);
    }
}
