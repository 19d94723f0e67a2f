/* See heartbeat_stats.h. */
#include "broker/link/heartbeat_stats.h"

#include "broker/link/channel.h"

enum { LOG_INTERVAL_MS = 10 * 1000 };

void heartbeat_stats_note(struct heartbeat_stats *stats, const struct broker *broker, enum err e)
{
    int64_t now_ms = net_now_ms(broker->loop);
    int64_t gap_ms = now_ms - stats->accepted_ms;
    if (e == ERR_NONE) {
        if (stats->streak > 0) {
            log_info(broker->log, "lifecycle", "heartbeats succeed again",
                     "failures=%" PRId64 " since_success_ms=%" PRId64, stats->streak, gap_ms);
        }
        stats->streak = 0;
        stats->next_warning_ms = 0;
        stats->accepted_ms = now_ms;
        return;
    }
    stats->failures++;
    stats->streak++;
    if (log_is_due(&stats->next_warning_ms, now_ms, LOG_INTERVAL_MS)) {
        log_warn(broker->log, "lifecycle", "heartbeat failed",
                 "error=%s failures=%" PRId64 " since_success_ms=%" PRId64 " %s", err_name(e),
                 stats->streak, gap_ms, broker_channel_explain(broker->channel, e).text);
    }
}
