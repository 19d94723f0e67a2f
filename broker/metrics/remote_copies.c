/* What leaders copy to the object store and delete there, and the health of the store. */
#include "broker/metrics/private.h"
#include "broker/replica/replicas.h"
#include "broker/tiered/stats.h"
#include "objects/objects.h"

enum {
    COPIES,
    COPY_BYTES,
    COPY_ERRORS,
    DELETES,
    DELETE_ERRORS,
    COPY_LAG_BYTES,
    COPY_LAG_SEGMENTS,
    DELETE_LAG_BYTES,
    DELETE_LAG_SEGMENTS,
    SIZE,
    COUNT,
};

#define TOPIC(what) "kafka_server_brokertopicmetrics_" what
static const struct metric by_topic[] = {
    [COPIES] = {TOPIC("remotecopyrequests_total"), METRIC_COUNTER, "Uploads of segments."},
    [COPY_BYTES] = {TOPIC("remotecopybytes_total"), METRIC_COUNTER,
                    "Bytes of records whose copy was committed."},
    [COPY_ERRORS] = {TOPIC("remotecopyerrors_total"), METRIC_COUNTER,
                     "Segment uploads that failed."},
    [DELETES] = {TOPIC("remotedeleterequests_total"), METRIC_COUNTER,
                 "Requests to delete a segment from the object store."},
    [DELETE_ERRORS] = {TOPIC("remotedeleteerrors_total"), METRIC_COUNTER,
                       "Failed attempts to delete from the object store."},
    [COPY_LAG_BYTES] = {TOPIC("remotecopylagbytes"), METRIC_GAUGE,
                        "Bytes of records that are not in the store yet."},
    [COPY_LAG_SEGMENTS] = {TOPIC("remotecopylagsegments"), METRIC_GAUGE,
                           "Closed local segments that are not in the store yet."},
    [DELETE_LAG_BYTES] = {TOPIC("remotedeletelagbytes"), METRIC_GAUGE,
                          "Bytes of the segments that wait to be deleted from the store."},
    [DELETE_LAG_SEGMENTS] = {TOPIC("remotedeletelagsegments"), METRIC_GAUGE,
                             "Segments that wait to be deleted from the store."},
    [SIZE] = {TOPIC("remotelogsizebytes"), METRIC_GAUGE,
              "Bytes of records in the store, of the partitions led here."},
    [COUNT] = {TOPIC("remotelogmetadatacount"), METRIC_GAUGE,
               "Segments in the store, of the partitions led here."},
};

static void fill(double *row, const struct traffic_counts *counts, const struct tiered_stats *stats)
{
    row[COPIES] = (double)counts->remote_copies;
    row[COPY_BYTES] = (double)counts->remote_copy_bytes;
    row[COPY_ERRORS] = (double)counts->remote_copy_errors;
    row[DELETES] = (double)counts->remote_deletes;
    row[DELETE_ERRORS] = (double)counts->remote_delete_errors;
    row[COPY_LAG_BYTES] = (double)stats->copy_lag_bytes;
    row[COPY_LAG_SEGMENTS] = (double)stats->copy_lag_segments;
    row[DELETE_LAG_BYTES] = (double)stats->delete_lag_bytes;
    row[DELETE_LAG_SEGMENTS] = (double)stats->delete_lag_segments;
    row[SIZE] = (double)stats->remote_bytes;
    row[COUNT] = (double)stats->remote_segments;
}

static struct tiered_stats stats_of_topic(struct broker *broker, struct uuid id)
{
    const struct metadata_topic *topic = metadata_topic_by_id(broker->image, id);
    struct tiered_stats sum = {0};
    if (topic == NULL || !metadata_topic_has_pointers(broker->image, id)) {
        return sum;
    }
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct replica *r = broker_replica(broker, id, i);
        if (r != NULL) {
            tiered_stats_add(&sum, r);
        }
    }
    return sum;
}

static void gather_topics(struct broker *broker, const struct tiered_stats *total,
                          struct metrics_page *page)
{
    const struct traffic *traffic = broker_replicas_traffic(broker);
    struct traffic_counts all = traffic->gone;
    struct metrics_sheet *sheet = metrics_sheet(page, by_topic, ARRAY_LEN(by_topic));
    size_t at = 0;
    for (const struct topic_traffic *topic; (topic = map_next(&traffic->topics, &at)) != NULL;) {
        struct tiered_stats stats = stats_of_topic(broker, topic->topic_id);
        traffic_add(&all, &topic->counts);
        if (stats.partitions > 0 || topic->counts.remote_copies > 0) {
            metrics_label(sheet, "topic", slice_str(topic->topic));
            fill(metrics_row(sheet), &topic->counts, &stats);
        }
    }
    fill(metrics_row(sheet), &all, total);
}

enum { THROTTLE_MS, LAG, FAILING_PARTITIONS, FOREIGN, MISSING, FAILING, REQUESTS, ERRORS };

static const struct metric by_broker[] = {
    [THROTTLE_MS] = {"kafka_server_remotelogmanager_remote_copy_throttle_time_avg", METRIC_GAUGE,
                     "Milliseconds that the copy quota holds up the next upload at present."},
    [LAG] = {"craft_remote_copy_lag_seconds", METRIC_GAUGE,
             "How long the oldest record that is not in the store has waited, at most."},
    [FAILING_PARTITIONS] = {"craft_remote_copy_failing_partitions", METRIC_GAUGE,
                            "Partitions led here whose last copy has failed."},
    [FOREIGN] = {"craft_remote_foreign_objects", METRIC_GAUGE,
                 "Objects that craft has not written, among those of the partitions led here."},
    [MISSING] = {"craft_remote_store_missing", METRIC_GAUGE,
                 "1: the cluster has an archive, and this broker has no object store."},
    [FAILING] = {"craft_remote_store_failing_seconds", METRIC_GAUGE,
                 "For how long requests to the object store have failed. 0: they succeed."},
    [REQUESTS] = {"craft_remote_store_requests_total", METRIC_COUNTER,
                  "Requests to the object store, retries included."},
    [ERRORS] = {"craft_remote_store_errors_total", METRIC_COUNTER,
                "Requests to the object store that failed."},
};

void broker_metrics_remote_copies(struct broker_metrics *m, struct metrics_page *page)
{
    struct broker *broker = m->broker;
    if (broker->objects == NULL && metadata_archive(broker->image) == NULL) {
        return;
    }
    struct tiered_stats total = tiered_stats_of_broker(broker);
    gather_topics(broker, &total, page);
    struct objects_health health = {.failing_since_ms = -1};
    if (broker->objects != NULL) {
        health = objects_health(broker->objects);
    }
    int64_t failing_ms = max_i64(net_wall_ms(broker->loop) - health.failing_since_ms, 1);
    double *row = metrics_row(metrics_sheet(page, by_broker, ARRAY_LEN(by_broker)));
    row[THROTTLE_MS] = (double)tiered_copy_throttle_ms(broker);
    row[LAG] = (double)total.copy_lag_ms / 1000;
    row[FAILING_PARTITIONS] = (double)total.failing_partitions;
    row[FOREIGN] = (double)total.foreign_keys;
    row[MISSING] = broker->objects == NULL;
    row[FAILING] = health.failing_since_ms < 0 ? 0 : (double)failing_ms / 1000;
    row[REQUESTS] = (double)health.requests;
    row[ERRORS] = (double)health.errors;
}
