/* The share coordinators of this broker. */
#include "broker/coordinator/share_states.h"
#include "broker/metrics/private.h"

enum { ACTIVE, LOADING, KEYS, WAITING, COUNT };

#define NAME(what) "craft_share_coordinator_" what
static const struct metric metrics[COUNT] = {
    [ACTIVE] = {NAME("active_partitions"), METRIC_GAUGE,
                "Partitions of the share state topic that are led and loaded here."},
    [LOADING] = {NAME("loading_partitions"), METRIC_GAUGE,
                 "Partitions of the share state topic that are loading."},
    [KEYS] = {NAME("share_partitions"), METRIC_GAUGE, "Share partitions whose state is kept here."},
    [WAITING] = {NAME("waiting_calls"), METRIC_GAUGE,
                 "Reads and writes of share state that wait for replication."},
};

void broker_metrics_share_states(struct broker_metrics *m, struct metrics_page *page)
{
    double sums[COUNT] = {0};
    size_t at = 0;
    for (const struct share_state_shard *shard;
         (shard = broker_share_states_next(m->broker->share_states, &at)) != NULL;) {
        struct share_state_stats stats = share_state_shard_stats(shard);
        sums[stats.is_loaded ? ACTIVE : LOADING]++;
        sums[KEYS] += stats.is_loaded ? (double)stats.keys : 0;
        sums[WAITING] += (double)stats.waiting;
    }
    memcpy(metrics_row(metrics_sheet(page, metrics, COUNT)), sums, sizeof sums);
}
