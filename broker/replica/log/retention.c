/* The timer that looks for old segments; see retention.h. */
#include "broker/replica/log/retention.h"

#include "broker/replica/log/trim.h"
#include "broker/replica/replicas_private.h"

/* Some microseconds each on the loop, with room for other work between the rounds. */
enum { LOGS_MAX = 64, PAUSE_MS = 10 };

/* On a full disk, an operator who lowers retention waits for the result. */
enum { FULL_INTERVAL_MS = 1000 };

static uint32_t segments_of(const struct replica *r)
{
    return replica_is_online(r) ? store_log_segment_count(r->log) : 0;
}

/* Returns how many segments it has removed. */
static int64_t retain(struct replica *r)
{
    int64_t before = segments_of(r);
    replica_retain(r);
    return max_i64(before - segments_of(r), 0);
}

static void look(void *arg)
{
    struct broker *broker = arg;
    struct broker_replicas *replicas = broker->replicas;
    int64_t removed = 0;
    replicas->retention_again = replicas->retention_again && replicas->retention_at > 0;
    for (int i = 0; i < LOGS_MAX && removed < REPLICA_REMOVALS_MAX; i++) {
        size_t before = replicas->retention_at;
        struct replica *r = broker_replicas_next(broker, &replicas->retention_at);
        if (r == NULL) {
            int64_t interval_ms =
                settings_long(broker->settings, "log.retention.check.interval.ms");
            replicas->retention_at = 0;
            if (broker_dirs_any_full(broker)) {
                interval_ms = min_i64(interval_ms, FULL_INTERVAL_MS);
            }
            net_timer_set(&replicas->retention_timer,
                          replicas->retention_again ? PAUSE_MS : interval_ms);
            return;
        }
        int64_t count = retain(r);
        removed += count;
        if (count >= REPLICA_REMOVALS_MAX) {
            replicas->retention_at = before; /* it may have more */
        }
    }
    net_timer_set(&replicas->retention_timer, PAUSE_MS);
}

void replicas_retention_start(struct broker *broker)
{
    struct net_timer *timer = &broker->replicas->retention_timer;
    net_timer_init(timer, broker->loop, look, broker);
    net_timer_set(timer, settings_long(broker->settings, "log.initial.task.delay.ms"));
}

void replicas_retention_hurry(struct broker *broker)
{
    net_timer_set(&broker->replicas->retention_timer, 0);
}

void replicas_retention_stop(struct broker *broker)
{
    net_timer_stop(&broker->replicas->retention_timer);
}
