/* What the subjects of broker/metrics/ share. */
#ifndef BROKER_METRICS_PRIVATE_H
#define BROKER_METRICS_PRIVATE_H

#include "broker/metrics/metrics.h"
#include "health/survey/monitor.h"

enum { METRICS_LISTENERS_MAX = 8 };

/* The last evaluation of the cluster's health (findings.c). */
struct metrics_findings {
    struct health_waiter waiter;
    bool is_waiting;
    int64_t due_ms; /* of the next one */
    struct arena arena;
    struct health_report report;
    bool knows_topics; /* some broker has described them */
    struct finding_row *rows;
    size_t row_count;
};

struct broker_metrics {
    struct broker *broker;
    const struct daemon_own_controller *controller; /* in this process; NULL: none */
    struct daemon_metrics node;
    struct broker_log_ends *log_ends;
    struct daemon_listener_rates listeners[METRICS_LISTENERS_MAX];
    struct metrics_findings findings;
};

/* The subjects, one a file. */
void broker_metrics_findings(struct broker_metrics *m, struct metrics_page *page);
void broker_metrics_topics(struct broker_metrics *m, struct metrics_page *page);
void broker_metrics_replicas(struct broker_metrics *m, struct metrics_page *page);
void broker_metrics_partitions(struct broker_metrics *m, struct metrics_page *page);
void broker_metrics_groups(struct broker_metrics *m, struct metrics_page *page);
void broker_metrics_producers(struct broker_metrics *m, struct metrics_page *page);
void broker_metrics_share_states(struct broker_metrics *m, struct metrics_page *page);
void broker_metrics_queues(struct broker_metrics *m, struct metrics_page *page);
void broker_metrics_repairs(struct broker_metrics *m, struct metrics_page *page);
void broker_metrics_set_aside(struct broker_metrics *m, struct metrics_page *page);
void broker_metrics_mirrors(struct broker_metrics *m, struct metrics_page *page);
void broker_metrics_rebuilds(struct broker_metrics *m, struct metrics_page *page);
void broker_metrics_remote_reads(struct broker_metrics *m, struct metrics_page *page);
void broker_metrics_remote_copies(struct broker_metrics *m, struct metrics_page *page);
void broker_metrics_disks(struct broker_metrics *m, struct metrics_page *page);
void broker_metrics_clients(struct broker_metrics *m, struct metrics_page *page);
void broker_metrics_cluster(struct broker_metrics *m, struct metrics_page *page);

/* kafka_exporter's series say what a Metadata response says, once in the cluster. A partition's
 * leader reports them; without one, the unfenced broker with the lowest id does. Is it this one? */
bool broker_metrics_reports_leaderless(const struct broker *broker);

/* A row for each topic that `is_shown` (NULL: all), then one without a label for the broker's
 * total, which is returned. */
struct traffic_counts
broker_metrics_traffic(const struct broker *broker, struct metrics_sheet *sheet,
                       bool (*is_shown)(const struct traffic_counts *counts),
                       void (*fill_row)(double *row, const struct traffic_counts *counts));

/* Replicas that the metadata want in the ISR of a partition led here, and what it has. */
static inline bool metrics_is_leader(const struct replica *r)
{
    return r->part.role == PARTITION_ROLE_LEADER && replica_is_online(r);
}

/* As in Kafka's beans, the replicas that a reassignment is adding do not count. */
static inline int metrics_replication_factor(const struct replica *r)
{
    const struct metadata_topic *topic = metadata_topic_by_id(r->broker->image, r->topic_id);
    const struct metadata_partition *p = topic == NULL ? NULL : metadata_partition(topic, r->index);
    return p == NULL ? r->part.state.replicas_count : p->replica_count - p->adding_count;
}

#endif
