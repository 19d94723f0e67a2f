/* Each partition here, or each topic with craft.metrics.partitions=false. Of most things only its
 * leader speaks, so that sums over all brokers are right. */
#include "base/mem.h"
#include "broker/metrics/private.h"
#include "broker/replica/replicas.h"
#include "broker/replica/log/txn.h"
#include "store/store.h"

enum {
    SIZE,
    LOG_START,
    LOG_END,
    SEGMENTS,
    REPLICAS,
    IN_SYNC,
    UNDER_REPLICATED,
    UNDER_MIN_ISR,
    AT_MIN_ISR,
    STABLE_LAG,
    OLDEST,
    CURRENT,
    PREFERRED,
    TOPIC_REPLICAS,
    TOPIC_IN_SYNC,
    TOPIC_UNDER_REPLICATED,
    COLUMNS
};

#define LOG(what) "kafka_log_log_" what
#define PARTITION(what) "kafka_cluster_partition_" what
#define TOPIC(what) "kafka_topic_partition_" what
static const struct metric metrics[COLUMNS] = {
    [SIZE] = {LOG("size"), METRIC_GAUGE, "Bytes of the log on this broker."},
    [LOG_START] = {LOG("logstartoffset"), METRIC_GAUGE, "Log start offset of the replica."},
    [LOG_END] = {LOG("logendoffset"), METRIC_GAUGE, "Log end offset of the replica."},
    [SEGMENTS] = {LOG("numlogsegments"), METRIC_GAUGE, "Its segments."},
    [REPLICAS] = {PARTITION("replicascount"), METRIC_GAUGE, "Replicas of the partition."},
    [IN_SYNC] = {PARTITION("insyncreplicascount"), METRIC_GAUGE,
                 "In-sync replicas of the partition."},
    [UNDER_REPLICATED] = {PARTITION("underreplicated"), METRIC_GAUGE,
                          "1 if the partition is under-replicated."},
    [UNDER_MIN_ISR] = {PARTITION("underminisr"), METRIC_GAUGE,
                       "1 if the ISR is below min.insync.replicas."},
    [AT_MIN_ISR] = {PARTITION("atminisr"), METRIC_GAUGE, "1 if the ISR is at min.insync.replicas."},
    [STABLE_LAG] = {PARTITION("laststableoffsetlag"), METRIC_GAUGE,
                    "Records that wait for the end of a transaction."},
    [OLDEST] = {TOPIC("oldest_offset"), METRIC_GAUGE, "The first offset that can be read."},
    [CURRENT] = {TOPIC("current_offset"), METRIC_GAUGE, "The offset of the next record."},
    [PREFERRED] = {TOPIC("leader_is_preferred"), METRIC_GAUGE,
                   "1 if the preferred replica is the leader."},
    [TOPIC_REPLICAS] = {TOPIC("replicas"), METRIC_GAUGE, "Replicas of the partition."},
    [TOPIC_IN_SYNC] = {TOPIC("in_sync_replica"), METRIC_GAUGE,
                       "In-sync replicas of the partition."},
    [TOPIC_UNDER_REPLICATED] = {TOPIC("under_replicated_partition"), METRIC_GAUGE,
                                "1 if the partition is under-replicated."},
};

static void fill_leader(struct replica *r, double *row)
{
    const struct partition_state *state = &r->part.state;
    int min_isr = metrics_min_isr(r);
    row[REPLICAS] = state->replicas_count;
    row[IN_SYNC] = state->isr_count;
    row[UNDER_REPLICATED] = state->isr_count < state->replicas_count;
    row[UNDER_MIN_ISR] = state->isr_count < min_isr;
    row[AT_MIN_ISR] = state->isr_count == min_isr;
    row[STABLE_LAG] = (double)(r->part.high_watermark - replica_last_stable_offset(r));
    row[OLDEST] = (double)r->part.log_start_offset;
    row[CURRENT] = (double)r->part.high_watermark;
    row[PREFERRED] = state->replicas_count > 0 && state->replicas[0] == r->broker->id;
    row[TOPIC_REPLICAS] = row[REPLICAS];
    row[TOPIC_IN_SYNC] = row[IN_SYNC];
    row[TOPIC_UNDER_REPLICATED] = row[UNDER_REPLICATED];
}

static void fill_log(struct replica *r, double *row)
{
    row[SIZE] = (double)store_log_size(r->log);
    row[LOG_START] = (double)r->part.log_start_offset;
    row[LOG_END] = (double)r->part.log_end_offset;
    row[SEGMENTS] = store_log_segment_count(r->log);
}

static void add_partition(struct metrics_sheet *sheet, struct replica *r)
{
    metrics_label(sheet, "topic", slice_str(r->topic));
    metrics_label_int(sheet, "partition", r->index);
    double *row = metrics_row(sheet);
    fill_log(r, row);
    if (metrics_is_leader(r)) {
        fill_leader(r, row);
    }
}

/* ---- one after the other ---- */

struct telling {
    struct broker *broker;
    const struct metadata_image *image; /* one for all, so that none comes twice */
    struct metadata_partition_iter it;
};

static bool add_next(void *arg, struct metrics_sheet *sheet)
{
    struct telling *t = arg;
    if (metadata_partition_set_next(&t->it) == NULL) {
        return false;
    }
    struct replica *r = broker_replica(t->broker, t->it.topic->id, t->it.index);
    if (r != NULL && replica_is_online(r)) {
        add_partition(sheet, r);
    }
    return true;
}

static void end_telling(void *arg)
{
    struct telling *t = arg;
    metadata_image_unref(t->image);
    mem_free(t);
}

static void add_partitions(struct broker *broker, struct metrics_sheet *sheet)
{
    struct telling *t = MEM_NEW(struct telling);
    t->broker = broker;
    t->image = metadata_image_ref(broker->image);
    t->it = metadata_partition_set(t->image, METADATA_SET_BROKER(broker->id));
    metrics_rows_later(sheet, &(struct metrics_later){add_next, end_telling, t});
}

/* ---- sums by topic ---- */

struct topic_sum {
    struct slice topic;
    bool led; /* some partition of it, here */
    double sums[COLUMNS];
};

static void add_to_sum(struct topic_sum *sum, struct replica *r)
{
    double row[COLUMNS] = {0};
    fill_log(r, row);
    if (metrics_is_leader(r)) {
        sum->led = true;
        fill_leader(r, row);
    }
    for (int i = 0; i < COLUMNS; i++) {
        sum->sums[i] += row[i];
    }
}

static void add_topics(struct broker_metrics *m, struct metrics_sheet *sheet)
{
    struct arena arena = {0};
    struct map topics = {0};
    size_t at = 0;
    for (struct replica *r; (r = broker_replicas_next(m->broker, &at)) != NULL;) {
        struct topic_sum *sum = map_get(&topics, slice_str(r->topic));
        if (sum == NULL) {
            sum = ARENA_NEW(&arena, struct topic_sum);
            sum->topic = slice_str(r->topic);
            map_put(&topics, sum->topic, sum);
        }
        if (replica_is_online(r)) {
            add_to_sum(sum, r);
        }
    }
    at = 0;
    for (const struct topic_sum *sum; (sum = map_next(&topics, &at)) != NULL;) {
        metrics_label(sheet, "topic", sum->topic);
        metrics_label(sheet, "partition", slice_str("all"));
        double *row = metrics_row(sheet);
        memcpy(row, sum->sums, (sum->led ? COLUMNS : REPLICAS) * sizeof *row);
    }
    map_fini(&topics);
    arena_fini(&arena);
}

void broker_metrics_partitions(struct broker_metrics *m, struct metrics_page *page)
{
    struct metrics_sheet *sheet = metrics_sheet(page, metrics, ARRAY_LEN(metrics));
    if (settings_bool(m->broker->settings, "craft.metrics.partitions")) {
        add_partitions(m->broker, sheet);
    } else {
        add_topics(m, sheet);
    }
}
