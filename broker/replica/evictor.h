/* Keeps the producer state of a broker within craft.producer.ids.max, and warns about what that
 * costs. The rules are in broker/partition/producer_evict.h. On the main loop. */
#ifndef BROKER_REPLICA_EVICTOR_H
#define BROKER_REPLICA_EVICTOR_H

#include "broker/broker.h"
#include "broker/replica/log/producer_limit.h"

/* Embedded in its owner. */
struct evictor {
    const struct broker *broker;
    const struct map *replicas; /* struct replica */
    struct producer_limit limit;
    struct net_timer timer;
    int64_t next_search_ms;
    int64_t next_warning_ms;
    int64_t evictions_logged;
    int64_t refusals_logged;
};

void broker_evictor_start(struct evictor *evictor, const struct broker *broker,
                          const struct map *replicas);
void broker_evictor_stop(struct evictor *evictor);

/* The limit, with the broker's current settings. */
struct producer_limit *broker_evictor_limit(struct evictor *evictor);

#endif
