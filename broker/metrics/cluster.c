/* The cluster as a whole: its brokers and topics, as kafka_exporter has them, and its time. */
#include "broker/clock.h"
#include "broker/link/lifecycle.h"
#include "broker/link/reachability.h"
#include "broker/metrics/private.h"

static const struct metric brokers[] = {
    {"kafka_brokers", METRIC_GAUGE, "Brokers that are unfenced. Every broker reports it."},
};

static const struct metric clock_state[] = {
    {"craft_clock_unconfirmed", METRIC_GAUGE,
     "1 while the other nodes do not confirm this broker's clock: deletion by age may be late."},
};

static const struct metric info[] = {
    {"kafka_broker_info", METRIC_GAUGE, "Always 1; the labels identify this broker."},
};

static const struct metric topics[] = {
    {"kafka_topic_partitions", METRIC_GAUGE, "Partitions of the topic. One broker reports it."},
};

enum { FAILURES, AGE };

static const struct metric heartbeats[] = {
    [FAILURES] = {"craft_broker_heartbeat_failures_total", METRIC_COUNTER,
                  "Heartbeats that were refused or got no response."},
    [AGE] = {"craft_broker_heartbeat_age_seconds", METRIC_GAUGE,
             "Time since the active controller accepted a heartbeat."},
};

static void add_heartbeats(const struct broker *broker, struct metrics_page *page)
{
    const struct heartbeat_stats *stats = broker_lifecycle_heartbeats(broker->lifecycle);
    double *row = metrics_row(metrics_sheet(page, heartbeats, ARRAY_LEN(heartbeats)));
    row[FAILURES] = (double)stats->failures;
    row[AGE] = (double)(net_now_ms(broker->loop) - stats->accepted_ms) / 1000;
}

static const struct metric peers[] = {
    {"craft_broker_peer_unreachable", METRIC_GAUGE,
     "1 if the unfenced peer does not respond to this broker."},
};

static void add_peers(const struct broker *broker, struct metrics_page *page)
{
    struct metrics_sheet *sheet = metrics_sheet(page, peers, ARRAY_LEN(peers));
    struct metadata_iter it = metadata_brokers(broker->image);
    for (const struct metadata_broker *peer; (peer = metadata_broker_next(&it)) != NULL;) {
        if (peer->id != broker->id && !peer->fenced) {
            metrics_label_int(sheet, "peer", peer->id);
            metrics_row(sheet)[0] = broker_peer_is_unreachable(broker, peer->id);
        }
    }
}

static void add_info(const struct broker *broker, struct metrics_page *page)
{
    const struct metadata_address *at = &broker->listeners[0].advertised;
    struct buf address = {0};
    buf_printf(&address, "%s:%d", at->host, at->port);
    struct metrics_sheet *sheet = metrics_sheet(page, info, ARRAY_LEN(info));
    metrics_label_int(sheet, "id", broker->id);
    metrics_label(sheet, "address", buf_slice(&address));
    metrics_row(sheet)[0] = 1;
    buf_fini(&address);
}

bool broker_metrics_reports_leaderless(const struct broker *broker)
{
    struct metadata_iter it = metadata_brokers(broker->image);
    int64_t lowest = INT64_MAX;
    for (const struct metadata_broker *each; (each = metadata_broker_next(&it)) != NULL;) {
        lowest = each->fenced ? lowest : min_i64(lowest, each->id);
    }
    return lowest == broker->id;
}

/* Adds the topics whose partition 0 is in that set of the image, and has that leader. */
static void add_topics(const struct broker *broker, struct metrics_sheet *sheet, int64_t set,
                       int32_t leader)
{
    struct metadata_partition_iter it = metadata_partition_set(broker->image, set);
    for (const struct metadata_partition *p; (p = metadata_partition_set_next(&it)) != NULL;) {
        if (it.index == 0 && p->leader == leader) {
            metrics_label(sheet, "topic", it.topic->name);
            metrics_row(sheet)[0] = it.topic->partition_count;
        }
    }
}

void broker_metrics_cluster(struct broker_metrics *m, struct metrics_page *page)
{
    const struct broker *broker = m->broker;
    struct metadata_iter it = metadata_brokers(broker->image);
    int unfenced = 0;
    for (const struct metadata_broker *each; (each = metadata_broker_next(&it)) != NULL;) {
        unfenced += !each->fenced;
    }
    metrics_row(metrics_sheet(page, brokers, ARRAY_LEN(brokers)))[0] = unfenced;
    metrics_row(metrics_sheet(page, clock_state, ARRAY_LEN(clock_state)))[0] =
        !broker_clock_is_confirmed(broker);
    add_heartbeats(broker, page);
    add_peers(broker, page);
    add_info(broker, page);
    struct metrics_sheet *sheet = metrics_sheet(page, topics, ARRAY_LEN(topics));
    add_topics(broker, sheet, METADATA_SET_BROKER(broker->id), broker->id);
    if (broker_metrics_reports_leaderless(broker)) {
        add_topics(broker, sheet, METADATA_SET_NO_LEADER, METADATA_NO_LEADER);
    }
}
