/* See clock.h.
 *
 * While the clock is unconfirmed, producers expire and are evicted by the earlier of the two times;
 * by the broker's own if their last batch may have been compacted away. LogAppendTime, the check of
 * record timestamps, and the times of commits and of producers' last writes use the later one. */
#include "broker/clock.h"

#include "base/mem.h"
#include "proto/kafka/cluster_time.h"

/* While a cluster starts, it is normal that no other node has reported its time. */
enum { AWAITED_WARNING_MS = 60 * 1000 };

enum cluster_time { CLUSTER_TIME_AWAITED, CLUSTER_TIME_KNOWN, CLUSTER_TIME_NOT_OFFERED };

struct broker_clock {
    enum cluster_time state;
    int64_t offset_ms;    /* if known: the cluster's time less the monotonic clock */
    int64_t skew_max_ms;  /* −1: any */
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
    int64_t cluster_ms = net_now_ms(broker->loop) + clock->offset_ms;
    int64_t skew_ms = max_i64(own_ms - cluster_ms, cluster_ms - own_ms);
    return (struct clock_reading){own_ms, skew_ms <= clock->skew_max_ms ? own_ms : cluster_ms};
}

int64_t broker_clock_confirmed_ms(const struct broker *broker)
{
    struct clock_reading now = read_clocks(broker);
    return now.own_ms == now.cluster_ms ? now.own_ms : -1;
}

bool broker_clock_is_confirmed(const struct broker *broker)
{
    return broker_clock_confirmed_ms(broker) >= 0;
}

int64_t broker_clock_latest_ms(const struct broker *broker)
{
    struct clock_reading now = read_clocks(broker);
    return max_i64(now.own_ms, now.cluster_ms);
}

int64_t broker_clock_earliest_ms(const struct broker *broker)
{
    struct clock_reading now = read_clocks(broker);
    return min_i64(now.own_ms, now.cluster_ms);
}

void broker_clock_note(struct broker *broker, int64_t cluster_ms)
{
    struct broker_clock *clock = broker->clock;
    if (wire_is_time(cluster_ms)) {
        clock->state = CLUSTER_TIME_KNOWN;
        clock->offset_ms = cluster_ms - net_now_ms(broker->loop);
    } else if (cluster_ms == WIRE_TIME_NONE) {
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
            log_info(broker->log, "clock", "confirmed, deletion by age resumes", "broker=%d",
                     broker->id);
        }
        clock->warned = false;
        clock->confirmed_ms = net_now_ms(broker->loop);
    } else if (!clock->warned && clock->state == CLUSTER_TIME_KNOWN) {
        clock->warned = true;
        log_warn(broker->log, "clock", "far from the other nodes, deletion by age is suspended",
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
