/* What went in and out, by topic and in all. */
#include "broker/metrics/private.h"
#include "broker/replica/replicas.h"

enum {
    BYTES_IN,
    BYTES_OUT,
    MESSAGES_IN,
    PRODUCES,
    FETCHES,
    FAILED_PRODUCES,
    FAILED_FETCHES,
    REPLICATED_IN,
    REPLICATED_OUT,
};

#define NAME(what) "kafka_server_brokertopicmetrics_" what "_total"
static const struct metric metrics[] = {
    [BYTES_IN] = {NAME("bytesin"), METRIC_COUNTER, "Bytes that producers wrote."},
    [BYTES_OUT] = {NAME("bytesout"), METRIC_COUNTER, "Bytes sent to consumers."},
    [MESSAGES_IN] = {NAME("messagesin"), METRIC_COUNTER, "Records that producers wrote."},
    [PRODUCES] = {NAME("totalproducerequests"), METRIC_COUNTER,
                  "Produce requests, counted once for each partition."},
    [FETCHES] = {NAME("totalfetchrequests"), METRIC_COUNTER,
                 "Fetch requests of consumers and followers, counted once for each partition."},
    [FAILED_PRODUCES] = {NAME("failedproducerequests"), METRIC_COUNTER,
                         "Produce requests that failed with an unexpected error."},
    [FAILED_FETCHES] = {NAME("failedfetchrequests"), METRIC_COUNTER, "Fetch requests that failed."},
    [REPLICATED_IN] = {NAME("replicationbytesin"), METRIC_COUNTER, "Bytes fetched from leaders."},
    [REPLICATED_OUT] = {NAME("replicationbytesout"), METRIC_COUNTER, "Bytes sent to followers."},
};

static void fill(double *row, const struct traffic_counts *counts)
{
    row[BYTES_IN] = (double)counts->bytes_in;
    row[BYTES_OUT] = (double)counts->bytes_out;
    row[MESSAGES_IN] = (double)counts->messages_in;
    row[PRODUCES] = (double)counts->produces;
    row[FETCHES] = (double)counts->fetches;
    row[FAILED_PRODUCES] = (double)counts->failed_produces;
    row[FAILED_FETCHES] = (double)counts->failed_fetches;
    row[REPLICATED_IN] = (double)counts->replicated_in;
    row[REPLICATED_OUT] = (double)counts->replicated_out;
}

enum { ISR_SHRINKS, ISR_EXPANDS };

static const struct metric isr[] = {
    [ISR_SHRINKS] =
        {"kafka_server_replicamanager_isrshrinks_total", METRIC_COUNTER,
         "Times that this leader removed followers from an ISR. Fencing does not count."},
    [ISR_EXPANDS] = {"kafka_server_replicamanager_isrexpands_total", METRIC_COUNTER,
                     "Times that this leader added followers to an ISR."},
};

struct traffic_counts
broker_metrics_traffic(const struct broker *broker, struct metrics_sheet *sheet,
                       bool (*is_shown)(const struct traffic_counts *counts),
                       void (*fill_row)(double *row, const struct traffic_counts *counts))
{
    const struct traffic *traffic = broker_replicas_traffic(broker);
    struct traffic_counts all = traffic->gone;
    size_t at = 0;
    for (const struct topic_traffic *topic; (topic = map_next(&traffic->topics, &at)) != NULL;) {
        traffic_add(&all, &topic->counts);
        if (is_shown == NULL || is_shown(&topic->counts)) {
            metrics_label(sheet, "topic", slice_str(topic->topic));
            fill_row(metrics_row(sheet), &topic->counts);
        }
    }
    fill_row(metrics_row(sheet), &all); /* boards tell it by the label that it does not have */
    return all;
}

void broker_metrics_topics(struct broker_metrics *m, struct metrics_page *page)
{
    struct metrics_sheet *sheet = metrics_sheet(page, metrics, ARRAY_LEN(metrics));
    struct traffic_counts all = broker_metrics_traffic(m->broker, sheet, NULL, fill);
    double *row = metrics_row(metrics_sheet(page, isr, ARRAY_LEN(isr)));
    row[ISR_SHRINKS] = (double)all.isr_shrinks;
    row[ISR_EXPANDS] = (double)all.isr_expands;
}
