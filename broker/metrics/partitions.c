/* Each partition here, or each topic with craft.metrics.partitions=false. Every replica reports
 * its log, and one broker all else, so that sums over all brokers are right. */
#include <math.h>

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
    [REPLICAS] = {PARTITION("replicascount"), METRIC_GAUGE,
                  "Replicas of the partition, without those that are being added."},
    [IN_SYNC] = {PARTITION("insyncreplicascount"), METRIC_GAUGE,
                 "In-sync replicas of the partition."},
    [UNDER_REPLICATED] = {PARTITION("underreplicated"), METRIC_GAUGE,
                          "1 if the ISR is smaller than the replication factor."},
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
                                "1 if the ISR lacks a replica, also one that is being added."},
};

static void fill_leader(struct replica *r, double *row)
{
    const struct partition_state *state = &r->part.state;
    int min_isr = partition_min_isr(&r->part);
    row[REPLICAS] = metrics_replication_factor(r);
    row[IN_SYNC] = state->isr_count;
    row[UNDER_REPLICATED] = row[IN_SYNC] < row[REPLICAS];
    row[UNDER_MIN_ISR] = state->isr_count < min_isr;
    row[AT_MIN_ISR] = state->isr_count == min_isr;
    row[STABLE_LAG] = (double)(r->part.high_watermark - replica_last_stable_offset(r));
    row[OLDEST] = (double)r->part.log_start_offset;
    row[CURRENT] = (double)r->part.high_watermark;
}

static void fill_metadata(const struct metadata_partition *p, double *row)
{
    row[PREFERRED] = p->replica_count > 0 && metadata_replicas(p).items[0] == p->leader;
    row[TOPIC_REPLICAS] = p->replica_count;
    row[TOPIC_IN_SYNC] = p->isr_count;
    row[TOPIC_UNDER_REPLICATED] = p->isr_count < p->replica_count;
}

static void fill_log(struct replica *r, double *row)
{
    row[SIZE] = (double)store_log_size(r->log);
    row[LOG_START] = (double)r->part.log_start_offset;
    row[LOG_END] = (double)r->part.log_end_offset;
    row[SEGMENTS] = store_log_segment_count(r->log);
}

/* ---- one after the other ---- */

/* Visits this broker's partitions, and then those without a leader if it reports them. */
struct walk {
    struct broker *broker;
    const struct metadata_image *image; /* one for all, so that none comes twice */
    struct metadata_partition_iter it;
    bool reports_leaderless;
    bool leaderless_follow; /* `it` has yet to turn to them */
};

static struct walk *begin_walk(struct broker *broker)
{
    struct walk *w = MEM_NEW(struct walk);
    w->broker = broker;
    w->image = metadata_image_ref(broker->image);
    w->it = metadata_partition_set(w->image, METADATA_SET_BROKER(broker->id));
    w->leaderless_follow = broker_metrics_reports_leaderless(broker);
    w->reports_leaderless = w->leaderless_follow;
    return w;
}

static const struct metadata_partition *next_partition(struct walk *w)
{
    const struct metadata_partition *p = metadata_partition_set_next(&w->it);
    while (w->leaderless_follow && p != NULL && p->leader == METADATA_NO_LEADER) {
        p = metadata_partition_set_next(&w->it);
    }
    if (w->leaderless_follow && p == NULL) {
        w->leaderless_follow = false;
        w->it = metadata_partition_set(w->image, METADATA_SET_NO_LEADER);
        p = metadata_partition_set_next(&w->it);
    }
    return p;
}

/* Sets the columns that this broker reports of the walk's current partition. */
static void fill(const struct walk *w, const struct metadata_partition *p, double *row)
{
    struct replica *r = broker_replica(w->broker, w->it.topic->id, w->it.index);
    if (r != NULL && replica_is_online(r)) {
        fill_log(r, row);
    }
    if (r != NULL && metrics_is_leader(r)) {
        fill_leader(r, row);
    }
    if (p->leader == METADATA_NO_LEADER ? w->reports_leaderless : p->leader == w->broker->id) {
        fill_metadata(p, row);
    }
}

static void end_walk(void *arg)
{
    struct walk *w = arg;
    metadata_image_unref(w->image);
    mem_free(w);
}

static bool add_next(void *arg, struct metrics_sheet *sheet)
{
    struct walk *w = arg;
    const struct metadata_partition *p = next_partition(w);
    if (p != NULL) {
        metrics_label(sheet, "topic", w->it.topic->name);
        metrics_label_int(sheet, "partition", w->it.index);
        fill(w, p, metrics_row(sheet));
    }
    return p != NULL;
}

/* ---- sums by topic ---- */

struct topic_sum {
    struct slice topic;
    bool is_set[COLUMNS];
    double sums[COLUMNS];
};

static void add_to_sum(struct topic_sum *sum, const struct walk *w,
                       const struct metadata_partition *p)
{
    double row[COLUMNS];
    for (int i = 0; i < COLUMNS; i++) {
        row[i] = NAN;
    }
    fill(w, p, row);
    for (int i = 0; i < COLUMNS; i++) {
        sum->is_set[i] |= !isnan(row[i]);
        sum->sums[i] += isnan(row[i]) ? 0 : row[i];
    }
}

static void add_topics(struct walk *w, struct metrics_sheet *sheet)
{
    struct arena arena = {0};
    struct map topics = {0};
    for (const struct metadata_partition *p; (p = next_partition(w)) != NULL;) {
        struct topic_sum *sum = map_get(&topics, w->it.topic->name);
        if (sum == NULL) {
            sum = ARENA_NEW(&arena, struct topic_sum);
            sum->topic = w->it.topic->name;
            map_put(&topics, sum->topic, sum);
        }
        add_to_sum(sum, w, p);
    }
    size_t at = 0;
    for (const struct topic_sum *sum; (sum = map_next(&topics, &at)) != NULL;) {
        metrics_label(sheet, "topic", sum->topic);
        metrics_label(sheet, "partition", slice_str("all"));
        double *row = metrics_row(sheet);
        for (int i = 0; i < COLUMNS; i++) {
            row[i] = sum->is_set[i] ? sum->sums[i] : NAN;
        }
    }
    map_fini(&topics);
    arena_fini(&arena);
}

void broker_metrics_partitions(struct broker_metrics *m, struct metrics_page *page)
{
    struct metrics_sheet *sheet = metrics_sheet(page, metrics, ARRAY_LEN(metrics));
    struct walk *w = begin_walk(m->broker);
    if (settings_bool(m->broker->settings, "craft.metrics.partitions")) {
        metrics_rows_later(sheet, &(struct metrics_later){add_next, end_walk, w});
    } else {
        add_topics(w, sheet);
        end_walk(w);
    }
}
