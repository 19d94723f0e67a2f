/* See clock.h. */
#include "broker/clock.h"

#include "base/mem.h"

/* While a cluster starts, it is normal that no other node has reported its time. */
enum { AWAITED_WARNING_MS = 60 * 1000 };

enum cluster_time { CLUSTER_TIME_AWAITED, CLUSTER_TIME_KNOWN, CLUSTER_TIME_NOT_OFFERED };

struct broker_clock {
    enum cluster_time state;
    struct wire_cluster_time time; /* if known */
    int64_t received_ms;           /* monotonic: when that arrived */
    int64_t skew_max_ms;           /* −1: any */
    int64_t confirmed_ms; /* monotonic: the last review that found it confirmed, or the start */
    bool warned;
};

static int64_t read_skew_max_ms(const struct broker *broker)
{
    return settings_long(broker->settings, "craft.log.clock.skew.max.ms");
}

struct broker_clock *broker_clock_new(const struct broker *broker)
{
    struct broker_clock *clock = MEM_NEW(struct broker_clock);
    clock->skew_max_ms = read_skew_max_ms(broker);
    clock->confirmed_ms = net_now_ms(broker->loop);
    return clock;
}

void broker_clock_free(struct broker_clock *clock)
{
    mem_free(clock);
}

/* One reading of the wall clock, which may jump between two. */
struct clock_reading {
    int64_t own_ms;
    int64_t cluster_ms; /* own_ms if that is confirmed; −1: unknown */
};

static struct clock_reading read_clocks(const struct broker *broker)
{
    const struct broker_clock *clock = broker->clock;
    int64_t own_ms = net_wall_ms(broker->loop);
    if (clock == NULL || clock->skew_max_ms < 0 || clock->state == CLUSTER_TIME_NOT_OFFERED) {
        return (struct clock_reading){own_ms, own_ms};
    }
    if (clock->state == CLUSTER_TIME_AWAITED) {
        return (struct clock_reading){own_ms, -1};
    }
    int64_t cluster_ms = clock->time.median_ms + net_now_ms(broker->loop) - clock->received_ms;
    int64_t skew_ms = max_i64(own_ms - cluster_ms, cluster_ms - own_ms);
    return (struct clock_reading){own_ms, skew_ms <= clock->skew_max_ms ? own_ms : cluster_ms};
}

bool broker_clock_is_confirmed(const struct broker *broker)
{
    struct clock_reading now = read_clocks(broker);
    return now.own_ms == now.cluster_ms;
}

struct broker_time broker_clock_now(const struct broker *broker)
{
    struct clock_reading now = read_clocks(broker);
    if (now.own_ms == now.cluster_ms || now.cluster_ms < 0) {
        return (struct broker_time){now.cluster_ms, now.own_ms};
    }
    const struct wire_cluster_time *others = &broker->clock->time;
    if (wire_is_time(others->slowest_ms) && wire_is_time(others->fastest_ms)) {
        int64_t elapsed_ms = now.cluster_ms - others->median_ms;
        now.own_ms = max_i64(now.own_ms, others->slowest_ms + elapsed_ms);
        now.own_ms = min_i64(now.own_ms, others->fastest_ms + elapsed_ms);
    }
    return (struct broker_time){min_i64(now.own_ms, now.cluster_ms),
                                max_i64(now.own_ms, now.cluster_ms)};
}

int64_t broker_clock_earliest_ms(const struct broker *broker)
{
    return broker_clock_now(broker).earliest_ms;
}

int64_t broker_clock_latest_ms(const struct broker *broker)
{
    return broker_clock_now(broker).latest_ms;
}

void broker_clock_note(struct broker *broker, struct wire_cluster_time time)
{
    struct broker_clock *clock = broker->clock;
    if (wire_is_time(time.median_ms)) {
        clock->state = CLUSTER_TIME_KNOWN;
        clock->time = time;
        clock->received_ms = net_now_ms(broker->loop);
    } else if (time.median_ms == WIRE_TIME_NONE) {
        clock->state = CLUSTER_TIME_NOT_OFFERED;
    } else if (clock->state == CLUSTER_TIME_NOT_OFFERED) {
        clock->state = CLUSTER_TIME_AWAITED;
    }
}

void broker_clock_review(struct broker *broker)
{
    struct broker_clock *clock = broker->clock;
    clock->skew_max_ms = read_skew_max_ms(broker);
    struct clock_reading now = read_clocks(broker);
    if (now.own_ms == now.cluster_ms) {
        if (clock->warned) {
            log_info(broker->log, "clock", "confirmed, deletion by age is on time", "broker=%d",
                     broker->id);
        }
        clock->warned = false;
        clock->confirmed_ms = net_now_ms(broker->loop);
    } else if (!clock->warned && clock->state == CLUSTER_TIME_KNOWN) {
        clock->warned = true;
        log_warn(broker->log, "clock", "far from the other nodes, deletion by age may be late",
                 "ahead_ms=%" PRId64 " craft.log.clock.skew.max.ms=%" PRId64,
                 now.own_ms - now.cluster_ms, clock->skew_max_ms);
    } else if (!clock->warned &&
               net_now_ms(broker->loop) - clock->confirmed_ms >= AWAITED_WARNING_MS) {
        clock->warned = true;
        log_warn(broker->log, "clock", "no other node confirms it, deletion by age is suspended",
                 "broker=%d remedy=\"start or unregister the other brokers, or set "
                 "craft.log.clock.skew.max.ms=-1\"",
                 broker->id);
    }
}

int64_t broker_clock_lag_ms(const struct broker *broker)
{
    return max_i64(0, broker_clock_earliest_ms(broker) - net_wall_ms(broker->loop));
}
