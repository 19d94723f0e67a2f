/* Replicas that get something from the object store: rebuilds and recalls. */
#include "broker/metrics/private.h"
#include "broker/replica/log/remote.h"
#include "broker/replica/replicas.h"
#include "broker/tiered/recall.h"

enum { REBUILDS, REBUILD_ERRORS, RECALLED_BYTES };

#define TOPIC(what) "kafka_server_brokertopicmetrics_" what "_total"
static const struct metric by_topic[] = {
    [REBUILDS] = {TOPIC("buildremotelogauxstaterequests"), METRIC_COUNTER,
                  "Attempts to rebuild a log from the end of its remote part."},
    [REBUILD_ERRORS] = {TOPIC("buildremotelogauxstateerrors"), METRIC_COUNTER,
                        "Failed attempts to rebuild a log from the end of its remote part."},
    [RECALLED_BYTES] = {"craft_remote_recall_bytes_total", METRIC_COUNTER,
                        "Bytes of records that were brought back to the disks."},
};

static void fill(double *row, const struct traffic_counts *counts)
{
    row[REBUILDS] = (double)counts->rebuilds;
    row[REBUILD_ERRORS] = (double)counts->rebuild_errors;
    row[RECALLED_BYTES] = (double)counts->recalled_bytes;
}

static bool is_shown(const struct traffic_counts *counts)
{
    return counts->rebuilds > 0 || counts->recalled_bytes > 0;
}

enum { SUSPENDED, RECALLING, RECALL_LAG };

static const struct metric by_broker[] = {
    [SUSPENDED] = {"craft_remote_rebuilding_replicas", METRIC_GAUGE,
                   "Replicas that neither lead nor follow until they have read the object store."},
    [RECALLING] = {"craft_remote_recall_replicas", METRIC_GAUGE,
                   "Replicas of recalled topics whose remote part has not been dropped yet."},
    [RECALL_LAG] = {"craft_remote_recall_lag_offsets", METRIC_GAUGE,
                    "Offsets that replicas of recalled topics still have to download."},
};

void broker_metrics_rebuilds(struct broker_metrics *m, struct metrics_page *page)
{
    if (m->broker->objects == NULL && metadata_archive(m->broker->image) == NULL) {
        return;
    }
    broker_metrics_traffic(m->broker, metrics_sheet(page, by_topic, ARRAY_LEN(by_topic)), is_shown,
                           fill);
    double *row = metrics_row(metrics_sheet(page, by_broker, ARRAY_LEN(by_broker)));
    row[SUSPENDED] = row[RECALLING] = row[RECALL_LAG] = 0;
    size_t at = 0;
    for (const struct replica *r; (r = broker_replicas_next(m->broker, &at)) != NULL;) {
        row[SUSPENDED] += r->part.suspended;
        row[RECALLING] += r->recall.state != NULL;
        row[RECALL_LAG] += (double)tiered_recall_lag(r);
    }
}
