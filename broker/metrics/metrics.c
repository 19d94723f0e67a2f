/* The list of subjects; see metrics.h. */
#include "broker/metrics/metrics.h"

#include "base/mem.h"
#include "broker/clients/listening.h"
#include "broker/metrics/private.h"
#include "daemon/own_controller.h"

struct broker_metrics *broker_metrics_new(struct broker *broker,
                                          const struct daemon_own_controller *controller,
                                          double started_s)
{
    struct broker_metrics *m = MEM_NEW(struct broker_metrics);
    m->broker = broker;
    m->controller = controller;
    daemon_metrics_init(&m->node, broker->loop);
    m->node.server = broker->front->server;
    m->node.door = broker->door;
    m->node.node = broker->node;
    m->node.started_s = started_s;
    m->log_ends = broker_log_ends_new(broker, true);
    return m;
}

void broker_metrics_free(struct broker_metrics *metrics)
{
    if (metrics != NULL) {
        broker_log_ends_free(metrics->log_ends);
        daemon_metrics_fini(&metrics->node);
        arena_fini(&metrics->findings.arena);
        mem_free(metrics);
    }
}

struct broker_log_ends *broker_metrics_log_ends(const struct broker_metrics *metrics)
{
    return metrics->log_ends;
}

static void gather_listeners(struct broker_metrics *m, struct metrics_page *page)
{
    const struct broker *broker = m->broker;
    struct metrics_sheet *sheet = daemon_metrics_listeners(page);
    for (int i = 0; i < broker->listeners_count && i < METRICS_LISTENERS_MAX; i++) {
        struct net_listener *socket = broker_listening_socket(broker, i);
        if (socket != NULL) {
            daemon_metrics_listener(sheet, broker->listeners[i].name, socket, &m->listeners[i],
                                    net_now_ms(broker->loop));
        }
    }
    daemon_secure_metrics(broker->front->secure, "broker", page);
}

void broker_metrics_gather(void *metrics, struct metrics_page *page)
{
    static void (*const subjects[])(struct broker_metrics *, struct metrics_page *) = {
        gather_listeners,        broker_metrics_replicas,     broker_metrics_cluster,
        broker_metrics_disks,    broker_metrics_topics,       broker_metrics_rebuilds,
        broker_metrics_repairs,  broker_metrics_groups,       broker_metrics_partitions,
        broker_metrics_clients,  broker_metrics_producers,    broker_metrics_share_states,
        broker_metrics_queues,   broker_metrics_remote_reads, broker_metrics_remote_copies,
        broker_metrics_findings, broker_metrics_set_aside,    broker_metrics_mirrors,
    };
    struct broker_metrics *m = metrics;
    if (m->controller != NULL) {
        m->controller->gather(m->controller->arg, page); /* with what both have in common */
    } else {
        daemon_metrics_gather(&m->node, page);
    }
    daemon_front_metrics(m->broker->front, "broker", page);
    for (size_t i = 0; i < ARRAY_LEN(subjects); i++) {
        subjects[i](m, page);
    }
}
