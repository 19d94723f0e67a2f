/* Finds damage in the logs of a broker, and repairs it from other replicas.
 *
 *     a failed read (replica/log/damage.h) ─┐
 *     a stuck reader (served.h) ────────────┤
 *     the scrub (scrub.h) ──────────────────┼─▶ verification (check.h) ─▶ repair (attempt.h)
 *     opening a log ────────────────────────┘
 *
 * A damaged replica stays in the ISR, takes new records and serves what is intact. Heartbeats name
 * it, so the controller moves its leadership to a member of the ISR without damage. It is not
 * compacted. A repair is tried until it succeeds, the range is deleted, or an operator accepts its
 * loss; nothing is truncated. */
#ifndef BROKER_REPAIR_REPAIR_H
#define BROKER_REPAIR_REPAIR_H

#include "broker/broker.h"
#include "proto/kafka/messages.h"

void broker_repairs_start(struct broker *broker);

/* The broker's settings have changed. */
void broker_repairs_configure(struct broker *broker);

/* Waits for the threads. May be called twice. */
void broker_repairs_stop(struct broker *broker);

/* For BROKER_NEWS_READY, _DAMAGE and _GOES. */
void broker_repairs_notify(struct replica *r, enum broker_news news);

struct broker_repair_stats {
    int32_t damaged_replicas;
    int32_t unrepairable_replicas;
    uint64_t found_segments;
    uint64_t repaired_segments;
    uint64_t scrubbed_bytes;
    uint64_t rechecked_bytes;   /* of responses that were repeated */
    int64_t scrub_completed_ms; /* wall clock; 0: never */
};
struct broker_repair_stats broker_repair_stats(const struct broker *broker);

/* Fills in DamagedReplicas and Damage. */
void broker_repairs_describe(const struct broker *broker, struct arena *arena,
                             struct wire_describe_broker_stats_response *response);

/* The handler of ScrubLogs. */
void broker_repairs_scrub_logs(void *arg, struct net_request *req);

#endif
