/* Reads from the object store, and their cache. */
#include "broker/metrics/private.h"
#include "broker/replica/replicas.h"
#include "broker/tiered/read.h"
#include "broker/tiered/tiered.h"

enum { FETCHES, FETCH_BYTES, FETCH_ERRORS };

#define TOPIC(what) "kafka_server_brokertopicmetrics_" what "_total"
static const struct metric by_topic[] = {
    [FETCHES] = {TOPIC("remotefetchrequests"), METRIC_COUNTER,
                 "Reads from the object store, one for each partition, failed ones too."},
    [FETCH_BYTES] = {TOPIC("remotefetchbytes"), METRIC_COUNTER,
                     "Bytes of records served from the object store."},
    [FETCH_ERRORS] = {TOPIC("remotefetcherrors"), METRIC_COUNTER,
                      "Reads that got nothing because a download had failed."},
};

static void fill(double *row, const struct traffic_counts *counts)
{
    row[FETCHES] = (double)(counts->remote_fetches + counts->remote_fetch_errors);
    row[FETCH_BYTES] = (double)counts->remote_fetch_bytes;
    row[FETCH_ERRORS] = (double)counts->remote_fetch_errors;
}

static bool is_shown(const struct traffic_counts *counts)
{
    return counts->remote_fetches > 0 || counts->remote_fetch_errors > 0;
}

enum {
    QUEUED,
    IDLE,
    DOWNLOADS,
    EXPIRED_FETCHES,
    EXPIRED_LISTINGS,
    THROTTLE_MS,
    CACHE_BYTES,
    CACHE_BYTES_MAX,
    DOWNLOAD_BYTES,
    DOWNLOAD_SECONDS,
    FAILURES,
    DAMAGED,
};

#define READER(what) "org_apache_kafka_storage_internals_log_remotestoragethreadpool_" what
static const struct metric by_broker[] = {
    [QUEUED] = {READER("remotelogreadertaskqueuesize"), METRIC_GAUGE,
                "Downloads that wait for capacity in the cache."},
    [IDLE] = {READER("remotelogreaderavgidlepercent"), METRIC_GAUGE,
              "Share of the cache's capacity for blocks that is not in use, from 0 to 1."},
    [DOWNLOADS] = {"kafka_log_remote_remotelogmanager_remotelogreaderfetchrateandtimems_count",
                   METRIC_COUNTER, "Downloads into the cache."},
    [EXPIRED_FETCHES] = {"kafka_server_delayedremotefetchmetrics_expires_total", METRIC_COUNTER,
                         "Fetches that timed out while waiting for the object store."},
    [EXPIRED_LISTINGS] = {"kafka_server_delayedremotelistoffsetsmetrics_expires_total",
                          METRIC_COUNTER, "Searches by time that timed out in the object store."},
    [THROTTLE_MS] = {"kafka_server_remotelogmanager_remote_fetch_throttle_time_avg", METRIC_GAUGE,
                     "Milliseconds that the fetch quota holds up a remote read at present."},
    [CACHE_BYTES] = {"craft_remote_cache_bytes", METRIC_GAUGE,
                     "Memory of the cache, downloads in flight included."},
    [CACHE_BYTES_MAX] = {"craft_remote_cache_max_bytes", METRIC_GAUGE, "craft.remote.cache.bytes."},
    [DOWNLOAD_BYTES] = {"craft_remote_download_bytes_total", METRIC_COUNTER,
                        "Bytes downloaded into the cache."},
    [DOWNLOAD_SECONDS] = {"craft_remote_download_seconds_total", METRIC_COUNTER,
                          "Total duration of downloads into the cache."},
    [FAILURES] = {"craft_remote_download_failures_total", METRIC_COUNTER,
                  "Downloads that failed, after their retries."},
    [DAMAGED] = {"craft_remote_damaged_objects_total", METRIC_COUNTER,
                 "Downloads of an object that was missing or damaged."},
};

static double throttle_ms(struct broker *broker)
{
    struct broker_throttle *throttle = &tiered_reads(broker)->throttle;
    return broker_throttle_exceeded(throttle, net_now_ms(broker->loop))
               ? (double)token_bucket_wait_ms(&throttle->bucket, 0)
               : 0;
}

void broker_metrics_remote_reads(struct broker_metrics *m, struct metrics_page *page)
{
    const struct tiered_cache *cache = broker_tiered_cache(m->broker);
    if (cache == NULL) {
        return;
    }
    broker_metrics_traffic(m->broker, metrics_sheet(page, by_topic, ARRAY_LEN(by_topic)), is_shown,
                           fill);
    const struct tiered_reads *reads = tiered_reads(m->broker);
    struct tiered_cache_stats stats = tiered_cache_stats(cache);
    double *row = metrics_row(metrics_sheet(page, by_broker, ARRAY_LEN(by_broker)));
    row[QUEUED] = (double)stats.queued;
    row[IDLE] = 1 - stats.utilization;
    row[DOWNLOADS] = (double)stats.downloads;
    row[EXPIRED_FETCHES] = (double)reads->expired_fetches;
    row[EXPIRED_LISTINGS] = (double)reads->expired_listings;
    row[THROTTLE_MS] = throttle_ms(m->broker);
    row[CACHE_BYTES] = (double)stats.bytes;
    row[CACHE_BYTES_MAX] = (double)stats.bytes_max;
    row[DOWNLOAD_BYTES] = (double)stats.downloaded_bytes;
    row[DOWNLOAD_SECONDS] = (double)stats.download_ms / 1000;
    row[FAILURES] = (double)stats.failures;
    row[DAMAGED] = (double)stats.damaged;
}
