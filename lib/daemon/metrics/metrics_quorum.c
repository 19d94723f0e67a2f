/* The metadata log and this node's part in its quorum. */
#include <math.h>

#include "daemon/metrics/metrics.h"
#include "raft/node/node.h"
#include "raft/node/scrub.h"

enum { LEADER, EPOCH, VOTE, HIGH_WATERMARK, LOG_END, APPEND_RATE, FETCH_RATE, COMMIT_MS, DAMAGE };

static const struct metric metrics[] = {
    [LEADER] = {"kafka_server_raftmetrics_current_leader", METRIC_GAUGE,
                "Id of the active controller; -1: none is known here."},
    [EPOCH] = {"kafka_server_raftmetrics_current_epoch", METRIC_GAUGE, "Epoch of the quorum."},
    [VOTE] = {"kafka_server_raftmetrics_current_vote", METRIC_GAUGE,
              "The candidate that this node voted for in the epoch; -1: none."},
    [HIGH_WATERMARK] = {"kafka_server_raftmetrics_high_watermark", METRIC_GAUGE,
                        "High watermark of the metadata log."},
    [LOG_END] = {"kafka_server_raftmetrics_log_end_offset", METRIC_GAUGE,
                 "End of this node's metadata log."},
    [APPEND_RATE] = {"kafka_server_raftmetrics_append_records_rate", METRIC_GAUGE,
                     "Metadata records that the leader appended per second."},
    [FETCH_RATE] = {"kafka_server_raftmetrics_fetch_records_rate", METRIC_GAUGE,
                    "Metadata records that a follower or broker fetched per second."},
    [COMMIT_MS] = {"kafka_server_raftmetrics_commit_latency_avg", METRIC_GAUGE,
                   "Milliseconds from an append to its commit, at the leader."},
    [DAMAGE] = {"craft_metadata_damage_total", METRIC_COUNTER,
                "Scrubs that have found damage in this node's metadata log or newest snapshot."},
};

static const struct metric states[] = {
    {"kafka_server_raftmetrics_current_state", METRIC_GAUGE,
     "1 for this node's current Raft state."},
};

static const struct metric syncs[] = {
    {"craft_metadata_sync_seconds", METRIC_HISTOGRAM,
     "Time from a request to sync metadata until it is durable."},
};

static double mean_ms(struct daemon_mean *mean, const struct histogram *h, int64_t now_ms)
{
    double us = metrics_rate(&mean->sum, now_ms, (double)h->sum_us);
    double count = metrics_rate(&mean->count, now_ms, (double)histogram_count(h));
    return count > 0 ? us / count / 1000 : 0;
}

void daemon_metrics_quorum(struct daemon_metrics *m, struct metrics_page *page)
{
    struct node_state state;
    struct node_glance glance;
    int64_t now_ms = net_now_ms(m->loop);
    node_describe(m->node, &state);
    node_glance(m->node, &glance);
    double rate = metrics_rate(&m->records, now_ms, (double)state.log_end_offset);
    double *row = metrics_row(metrics_sheet(page, metrics, ARRAY_LEN(metrics)));
    row[LEADER] = state.leader_id;
    row[EPOCH] = state.epoch;
    row[VOTE] = glance.saved_epoch == state.epoch ? glance.saved_vote : -1;
    row[HIGH_WATERMARK] = (double)state.high_watermark;
    row[LOG_END] = (double)state.log_end_offset;
    row[APPEND_RATE] = glance.leads ? rate : 0;
    row[FETCH_RATE] = glance.leads ? 0 : rate;
    row[DAMAGE] = (double)node_scrub_state(m->node).found;
    if (m->commits != NULL) {
        double mean = mean_ms(&m->commit, m->commits, now_ms);
        row[COMMIT_MS] = glance.leads ? mean : NAN;
    }
    struct metrics_sheet *sheet = metrics_sheet(page, states, ARRAY_LEN(states));
    metrics_label(sheet, "current_state", slice_str(state.role));
    metrics_row(sheet)[0] = 1;
    metrics_histogram(metrics_sheet(page, syncs, ARRAY_LEN(syncs)), node_syncs(m->node));
}
