/* The state that producers make a broker keep. */
#include "broker/coordinator/txns.h"
#include "broker/metrics/private.h"
#include "broker/replica/log/producer_limit.h"
#include "broker/replica/replicas.h"

enum { IDS, IDS_MAX, EVICTIONS, REFUSALS, VERIFICATIONS, TRANSACTIONAL_IDS };

static const struct metric metrics[] = {
    [IDS] = {"kafka_server_replicamanager_produceridcount", METRIC_GAUGE,
             "Producer ids known here, summed over the replicas."},
    [IDS_MAX] = {"craft_producer_ids_max", METRIC_GAUGE, "craft.producer.ids.max."},
    [EVICTIONS] = {"craft_producer_evictions_total", METRIC_COUNTER,
                   "Idle producers evicted because a replica reached its limit of producer ids."},
    [REFUSALS] = {"craft_producer_refused_batches_total", METRIC_COUNTER,
                  "Batches refused as possible retries of an evicted producer."},
    [VERIFICATIONS] = {"craft_transaction_verifications", METRIC_GAUGE,
                       "Producers that tried to open a transaction in a replica and have not yet."},
    [TRANSACTIONAL_IDS] = {"craft_transactional_ids", METRIC_GAUGE,
                           "Transactional ids coordinated here."},
};

void broker_metrics_producers(struct broker_metrics *m, struct metrics_page *page)
{
    const struct producer_limit *limit = broker_replicas_producer_limit(m->broker);
    size_t verifications = 0;
    size_t transactional_ids = 0;
    size_t at = 0;
    for (const struct replica *r; (r = broker_replicas_next(m->broker, &at)) != NULL;) {
        verifications += r->producers.guards.count;
    }
    at = 0;
    for (const struct txn_shard *shard; (shard = broker_txns_next(m->broker->txns, &at)) != NULL;) {
        transactional_ids += txn_shard_count(shard);
    }
    double *row = metrics_row(metrics_sheet(page, metrics, ARRAY_LEN(metrics)));
    row[IDS] = (double)limit->entries;
    row[IDS_MAX] = (double)limit->entries_max;
    row[EVICTIONS] = (double)limit->evictions;
    row[REFUSALS] = (double)limit->refusals;
    row[VERIFICATIONS] = (double)verifications;
    row[TRANSACTIONAL_IDS] = (double)transactional_ids;
}
