/* How the partitions here are, in all. */
#include "broker/link/lifecycle.h"
#include "broker/metrics/private.h"
#include "broker/replica/replicas.h"
#include "proto/kafka/mirror.h"
#include "raft/node/follow.h"

enum {
    STATE,
    LEADERS,
    PARTITIONS,
    UNDER_REPLICATED,
    UNDER_MIN_ISR,
    AT_MIN_ISR,
    OFFLINE,
    LATE_TRANSACTIONS,
    METADATA_LAG
};

#define NAME(what) "kafka_server_replicamanager_" what
static const struct metric metrics[] = {
    [STATE] = {"kafka_server_kafkaserver_brokerstate", METRIC_GAUGE,
               "Broker state: 1 starting, 2 recovery, 3 running, 6 controlled shutdown, 7 shutting "
               "down."},
    [LEADERS] = {NAME("leadercount"), METRIC_GAUGE, "Partitions led here."},
    [PARTITIONS] = {NAME("partitioncount"), METRIC_GAUGE, "Replicas here."},
    [UNDER_REPLICATED] = {NAME("underreplicatedpartitions"), METRIC_GAUGE,
                          "Partitions led here whose ISR is smaller than the replication factor."},
    [UNDER_MIN_ISR] = {NAME("underminisrpartitioncount"), METRIC_GAUGE,
                       "Partitions led here whose ISR is below min.insync.replicas."},
    [AT_MIN_ISR] = {NAME("atminisrpartitioncount"), METRIC_GAUGE,
                    "Partitions led here whose ISR is at min.insync.replicas."},
    [OFFLINE] = {NAME("offlinereplicacount"), METRIC_GAUGE, "Replicas whose disk failed."},
    [LATE_TRANSACTIONS] = {NAME("partitionswithlatetransactionscount"), METRIC_GAUGE,
                           "Partitions with a transaction that is open for longer than "
                           "transaction.max.timeout.ms."},
    [METADATA_LAG] = {"kafka_server_brokermetadatametrics_last_applied_record_lag", METRIC_GAUGE,
                      "Committed metadata records that this broker has not applied."},
};

enum { MAX_LAG };

static const struct metric fetching[] = {
    [MAX_LAG] = {"kafka_server_replicafetchermanager_maxlag", METRIC_GAUGE,
                 "Most records that a follower here is behind its leader."},
};

struct sums {
    int partitions;
    int leaders;
    int under_replicated;
    int under_min_isr;
    int at_min_isr;
    int offline;
    int late;
    int64_t late_before_ms;
    int64_t lag;
};

/* Transactions end by themselves after transaction.max.timeout.ms: one that is open for longer has
 * lost its coordinator's word, and holds up all who read only what is committed. */
enum { LATE_AFTER_MS = 5 * 60 * 1000 };

static bool has_late_transaction(const struct replica *r, int64_t before_ms)
{
    if (producers_first_unstable(&r->producers) == INT64_MAX) {
        return false;
    }
    size_t at = 0;
    for (const struct producer *p; (p = producers_next(&r->producers, &at)) != NULL;) {
        if (p->txn != NULL && p->last_used_ms < before_ms && !wire_producer_is_mirrored(p->id)) {
            return true;
        }
    }
    return false;
}

static void add(struct sums *sums, const struct replica *r)
{
    const struct partition_state *state = &r->part.state;
    sums->partitions++;
    if (metrics_is_leader(r)) {
        int min_isr = partition_min_isr(&r->part);
        sums->leaders++;
        sums->under_replicated += state->isr_count < state->replicas_count &&
                                  state->isr_count < metrics_replication_factor(r);
        sums->under_min_isr += state->isr_count < min_isr;
        sums->at_min_isr += state->isr_count == min_isr;
        sums->late += has_late_transaction(r, sums->late_before_ms);
    } else if (replica_is_online(r)) {
        bool fetches = r->part.role == PARTITION_ROLE_FOLLOWER && state->leader >= 0;
        sums->lag = max_i64(sums->lag, fetches ? r->leader_hw - r->part.log_end_offset : 0);
    } else if (!replica_is_busy(r)) {
        sums->offline++;
    }
}

static double metadata_lag(const struct broker *broker)
{
    struct node_glance quorum;
    node_glance(node_source(broker->node), &quorum);
    return (double)max_i64(quorum.high_watermark - 1 - broker->metadata_offset, 0);
}

static struct sums sum_up(const struct broker *broker)
{
    struct sums sums = {.late_before_ms =
                            net_wall_ms(broker->loop) - LATE_AFTER_MS -
                            settings_int(broker->settings, "transaction.max.timeout.ms")};
    size_t at = 0;
    for (const struct replica *r; (r = broker_replicas_next(broker, &at)) != NULL;) {
        add(&sums, r);
    }
    return sums;
}

int32_t broker_metrics_late_transactions(const struct broker *broker)
{
    return sum_up(broker).late;
}

void broker_metrics_replicas(struct broker_metrics *m, struct metrics_page *page)
{
    const struct broker *broker = m->broker;
    struct sums sums = sum_up(broker);
    double *row = metrics_row(metrics_sheet(page, metrics, ARRAY_LEN(metrics)));
    row[STATE] = broker_lifecycle_number(broker->lifecycle);
    row[LEADERS] = sums.leaders;
    row[PARTITIONS] = sums.partitions;
    row[UNDER_REPLICATED] = sums.under_replicated;
    row[UNDER_MIN_ISR] = sums.under_min_isr;
    row[AT_MIN_ISR] = sums.at_min_isr;
    row[OFFLINE] = sums.offline;
    row[LATE_TRANSACTIONS] = sums.late;
    row[METADATA_LAG] = metadata_lag(broker);
    struct metrics_sheet *sheet = metrics_sheet(page, fetching, ARRAY_LEN(fetching));
    metrics_label(sheet, "clientId", slice_str("Replica"));
    metrics_row(sheet)[MAX_LAG] = (double)sums.lag;
}
