/* The cluster as the active controller sees it; see metrics.h.
 *
 * The others leave these numbers out, but for the first, so that sums over all nodes are right. */
#include "controller/metrics.h"

#include "controller/server_struct.h"

enum {
    ACTIVE,
    BROKERS,
    FENCED,
    TOPICS,
    PARTITIONS,
    OFFLINE,
    NOT_PREFERRED,
    UNCLEAN,
    SHRINKS,
    EXPANDS
};

#define NAME(what) "kafka_controller_kafkacontroller_" what
static const struct metric metrics[] = {
    [ACTIVE] = {NAME("activecontrollercount"), METRIC_GAUGE,
                "1 on the active controller, 0 on the others."},
    [BROKERS] = {NAME("activebrokercount"), METRIC_GAUGE, "Brokers that are unfenced."},
    [FENCED] = {NAME("fencedbrokercount"), METRIC_GAUGE, "Brokers that are fenced."},
    [TOPICS] = {NAME("globaltopiccount"), METRIC_GAUGE, "Topics of the cluster."},
    [PARTITIONS] = {NAME("globalpartitioncount"), METRIC_GAUGE, "Partitions of the cluster."},
    [OFFLINE] = {NAME("offlinepartitionscount"), METRIC_GAUGE, "Partitions without a leader."},
    [NOT_PREFERRED] = {NAME("preferredreplicaimbalancecount"), METRIC_GAUGE,
                       "Partitions that their preferred replica does not lead, offline ones too."},
    [UNCLEAN] = {"kafka_controller_controllerstats_uncleanleaderelections_total", METRIC_COUNTER,
                 "Unclean leader elections, which may have lost records."},
    [SHRINKS] = {"craft_controller_isr_shrinks_total", METRIC_COUNTER,
                 "ISRs that lost a member while this controller was active, also by fencing."},
    [EXPANDS] = {"craft_controller_isr_expands_total", METRIC_COUNTER,
                 "ISRs that gained a member while this controller was active."},
};

void controller_metrics_init(struct controller_metrics *m, struct controller_server *server)
{
    m->server = server;
    daemon_metrics_init(&m->node, server->options.loop);
    m->node.door = &server->front.door;
    m->node.node = server->node;
    m->node.commits = &m->commits;
    isr_log_init(&m->isr_log, server->options.loop, server->options.log, "controller");
}

void controller_metrics_fini(struct controller_metrics *m)
{
    isr_log_fini(&m->isr_log);
    daemon_metrics_fini(&m->node);
}

void controller_metrics_committed(struct controller_metrics *m, const struct node_batch *batch,
                                  const struct metadata_image *before)
{
    int64_t ms = net_wall_ms(m->server->options.loop) - batch->append_timestamp_ms;
    histogram_add(&m->commits, max_i64(ms, 0) * 1000);
    struct settings_view after = {m->server->options.settings,
                                  controller_committed(m->server->controller), -1, 0};
    isr_log_changes(&m->isr_log, before, &after);
}

static void count_brokers(const struct metadata_image *image, double *row)
{
    struct metadata_iter it = metadata_brokers(image);
    row[BROKERS] = 0;
    row[FENCED] = 0;
    for (const struct metadata_broker *broker; (broker = metadata_broker_next(&it)) != NULL;) {
        row[broker->fenced ? FENCED : BROKERS]++;
    }
}

static void gather_cluster(const struct controller_metrics *m, struct metrics_page *page)
{
    const struct controller *controller = m->server->controller;
    double *row = metrics_row(metrics_sheet(page, metrics, ARRAY_LEN(metrics)));
    row[ACTIVE] = controller_is_active(controller);
    row[UNCLEAN] = (double)m->unclean_elections;
    row[SHRINKS] = (double)(m->isr_log.totals[ISR_SHRUNK] + m->isr_log.totals[ISR_UNDER_MIN]);
    row[EXPANDS] = (double)m->isr_log.totals[ISR_EXPANDED];
    if (!controller_is_active(controller)) {
        return;
    }
    const struct metadata_image *image = controller_committed(controller);
    count_brokers(image, row);
    row[TOPICS] = (double)metadata_topic_count(image);
    row[PARTITIONS] = (double)metadata_partition_count(image);
    row[OFFLINE] = (double)metadata_partition_set_count(image, METADATA_SET_NO_LEADER);
    row[NOT_PREFERRED] =
        row[OFFLINE] + (double)metadata_partition_set_count(image, METADATA_SET_NOT_PREFERRED);
}

static void gather_migration(const struct controller_server *s, struct metrics_page *page)
{
    static const struct metric families[] = {
        {"craft_migration_kafka_brokers", METRIC_GAUGE,
         "Brokers that a rolling migration has yet to replace."},
        {"craft_migration_problems", METRIC_GAUGE,
         "Problems that `craft migrate status` lists, such as an unreachable ZooKeeper."}};
    const struct metadata_image *image = controller_latest(s->controller);
    if (s->rolling == NULL || image == NULL || !metadata_is_rolling(image)) {
        return;
    }
    struct arena arena = {0};
    struct metadata_iter it = metadata_brokers(image);
    double *row = metrics_row(metrics_sheet(page, families, ARRAY_LEN(families)));
    row[0] = 0;
    for (const struct metadata_broker *broker; (broker = metadata_broker_next(&it)) != NULL;) {
        row[0] += broker->is_migrating_zk_broker;
    }
    row[1] = (double)controller_rolling_problems(s->rolling, &arena).count;
    arena_fini(&arena);
}

static void gather_listeners(struct controller_metrics *m, struct metrics_page *page)
{
    const struct controller_server *s = m->server;
    struct metrics_sheet *sheet = daemon_metrics_listeners(page);
    for (int i = 0; i < s->config.listener_count && i < CONTROLLER_LISTENERS_RATED; i++) {
        daemon_metrics_listener(sheet, s->config.listeners[i].name, s->front.listeners[i],
                                &m->listeners[i], net_now_ms(s->options.loop));
    }
}

/* The quorum's traffic: all that its members ask of this one. */
enum { REQUESTS, ANSWERS, BYTES_IN, BYTES_OUT };

#define CHANNEL(what) "kafka_server_raftchannelmetrics_" what "_total"
static const struct metric channel[] = {
    [REQUESTS] = {CHANNEL("request"), METRIC_COUNTER, "Raft requests."},
    [ANSWERS] = {CHANNEL("response"), METRIC_COUNTER, "Raft responses."},
    [BYTES_IN] = {CHANNEL("incoming_byte"), METRIC_COUNTER, "Bytes of Raft requests."},
    [BYTES_OUT] = {CHANNEL("outgoing_byte"), METRIC_COUNTER, "Bytes of Raft responses."},
};

static void gather_channel(const struct controller_metrics *m, struct metrics_page *page)
{
    static const int16_t apis[] = {WIRE_API_FETCH, WIRE_API_VOTE, WIRE_API_BEGIN_QUORUM_EPOCH,
                                   WIRE_API_END_QUORUM_EPOCH, WIRE_API_FETCH_SNAPSHOT};
    double *row = metrics_row(metrics_sheet(page, channel, ARRAY_LEN(channel)));
    memset(row, 0, ARRAY_LEN(channel) * sizeof *row);
    for (size_t i = 0; i < ARRAY_LEN(apis); i++) {
        const struct daemon_door_count *count = daemon_door_count(&m->server->front.door, apis[i]);
        row[REQUESTS] += (double)count->requests;
        row[ANSWERS] += (double)count->answered;
        row[BYTES_IN] += (double)count->bytes_in;
        row[BYTES_OUT] += (double)count->bytes_out;
    }
}

void controller_metrics_gather(void *metrics_of, struct metrics_page *page)
{
    struct controller_metrics *m = metrics_of;
    daemon_metrics_gather(&m->node, page);
    gather_listeners(m, page);
    daemon_secure_metrics(m->server->front.secure, "controller", page);
    daemon_front_metrics(&m->server->front, "controller", page);
    gather_cluster(m, page);
    gather_migration(m->server, page);
    gather_channel(m, page);
    controller_archive_gather(m->server->archive, page);
    controller_balancer_gather(m->server->balancer, page);
}
