/* Expires the state of producers that have gone away, in all replicas. */
#include "broker/clock.h"
#include "broker/replica/replicas.h"
#include "broker/replica/replicas_private.h"
#include "net/loop/stalls.h"

static void set_expiry_timer(struct broker *broker)
{
    net_timer_set(&broker->replicas->expiry_timer,
                  settings_int(broker->settings, "producer.id.expiration.check.interval.ms"));
}

static void expire_producers(void *arg)
{
    struct broker *broker = arg;
    net_loop_set_cause(broker->loop, "task", "producer expiry");
    int64_t before_ms = broker_clock_earliest_ms(broker) -
                        settings_int(broker->settings, "producer.id.expiration.ms");
    /* A batch that was just copied or loaded has only its timestamp for an age, and its producer
     * may still retry it. */
    int64_t idle_ms = settings_int(broker->settings, "craft.producer.eviction.idle.ms");
    int64_t idle_since_ms = max_i64(before_ms, broker_clock_earliest_ms(broker) - idle_ms);
    size_t at = 0;
    for (struct replica *r = broker_replicas_next(broker, &at); r != NULL;
         r = broker_replicas_next(broker, &at)) {
        if (r->producers.estimated_ms <= idle_since_ms) {
            producers_expire(&r->producers, before_ms);
        }
    }
    set_expiry_timer(broker);
}

void replicas_expiry_start(struct broker *broker)
{
    net_timer_init(&broker->replicas->expiry_timer, broker->loop, expire_producers, broker);
    set_expiry_timer(broker);
}
