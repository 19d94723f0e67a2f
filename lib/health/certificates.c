/* Findings about brokers' TLS certificates that expire. */
#include "health/private.h"

enum { DAY_MS = 24 * 3600 * 1000 };

void health_check_certificates(const struct evaluation *e)
{
    static const char advice[] = "renew it; the broker's log names it";
    for (size_t i = 0; i < e->facts->broker_count; i++) {
        const struct health_broker *broker = &e->facts->brokers[i];
        if (broker->stats == NULL || broker->stats->certificate_expiry_ms <= 0) {
            continue;
        }
        const char *target = health_node_name(e, broker->id);
        int64_t left_ms = broker->stats->certificate_expiry_ms - max_i64(broker->stats->now_ms, 0);
        if (left_ms <= 0) {
            health_fail(health_add(e->report, HEALTH_CERTIFICATE, target, "one has expired"),
                        "certificate_expired", broker->id, advice);
        } else {
            health_warn(health_add(e->report, HEALTH_CERTIFICATE, target,
                                   "one expires within %" PRId64 " days", left_ms / DAY_MS + 1),
                        "certificate_expires", broker->id, advice);
        }
        health_name_problem(e->report, "certificate");
    }
}
