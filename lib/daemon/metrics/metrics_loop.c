/* The event loops: how busy they are, and how long the turns of the one that decides hold others
 * up.
 */
#include "daemon/metrics/metrics.h"
#include "net/server/failures.h"
#include "net/loop/stalls.h"

enum { NETWORK_IDLE, HANDLERS_IDLE };

static const struct metric idle[] = {
    [NETWORK_IDLE] = {"kafka_network_socketserver_networkprocessoravgidle_percent", METRIC_GAUGE,
                      "Fraction of the time (0 to 1) that the network threads were idle."},
    [HANDLERS_IDLE] = {"kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent",
                       METRIC_GAUGE,
                       "Fraction of the time (0 to 1) that the main loop was idle. With "
                       "num.network.threads=1 it also serves the sockets."},
};

static const struct metric turns[] = {
    {"craft_loop_turn_seconds", METRIC_HISTOGRAM,
     "Duration of main loop iterations; a request that arrives during one waits for its end."},
};

enum { STALLS, STALL_SECONDS, STALL_CPU_MAX };

static const struct metric stalls[] = {
    [STALLS] = {"craft_loop_stalls_total", METRIC_COUNTER,
                "Main loop iterations of 50 ms or more, by what took most of their time."},
    [STALL_SECONDS] = {"craft_loop_stall_seconds_total", METRIC_COUNTER,
                       "Elapsed time of the main loop's iterations of 50 ms or more."},
    [STALL_CPU_MAX] = {"craft_loop_stall_cpu_seconds_max", METRIC_GAUGE,
                       "The most CPU time of one iteration of 50 ms or more, since the start."},
};

static void add_stalls(const struct net_loop *loop, struct metrics_page *page)
{
    struct metrics_sheet *sheet = metrics_sheet(page, stalls, ARRAY_LEN(stalls));
    size_t at = 0;
    for (const struct net_stalls *each; (each = net_loop_next_stalls(loop, &at)) != NULL;) {
        metrics_label(sheet, "cause", slice_str(each->cause));
        double *row = metrics_row(sheet);
        row[STALLS] = (double)each->count;
        row[STALL_SECONDS] = (double)each->total_us / 1e6;
        row[STALL_CPU_MAX] = (double)each->cpu_us_max / 1e6;
    }
}

static double idle_share(struct metrics_rate *rate, int64_t now_ms, int64_t busy_us, int threads)
{
    double busy = metrics_rate(rate, now_ms, (double)busy_us / 1e6) / threads;
    return busy >= 1 ? 0 : 1 - busy;
}

void daemon_metrics_loop(struct daemon_metrics *m, struct metrics_page *page)
{
    const struct histogram *all = net_loop_turns(m->loop);
    struct net_server_loops sockets = {0};
    int64_t now_ms = net_now_ms(m->loop);
    if (m->server != NULL) {
        sockets = net_server_loops(m->server);
    }
    double *row = metrics_row(metrics_sheet(page, idle, ARRAY_LEN(idle)));
    row[HANDLERS_IDLE] = idle_share(&m->busy, now_ms, (int64_t)all->sum_us, 1);
    row[NETWORK_IDLE] = sockets.count == 0
                            ? row[HANDLERS_IDLE]
                            : idle_share(&m->sockets_busy, now_ms, sockets.busy_us, sockets.count);
    metrics_histogram(metrics_sheet(page, turns, ARRAY_LEN(turns)), all);
    add_stalls(m->loop, page);
}

/* ---- connections ---- */

enum { OPEN, OPENED_RATE, CLOSED_RATE, OPENED, REFUSED, UNAVAILABLE };

static const struct metric connections[] = {
    [OPEN] = {"kafka_server_socket_server_metrics_connection_count", METRIC_GAUGE,
              "Connections that are open."},
    [OPENED_RATE] = {"kafka_server_socket_server_metrics_connection_creation_rate", METRIC_GAUGE,
                     "Connections opened per second."},
    [CLOSED_RATE] = {"kafka_server_socket_server_metrics_connection_close_rate", METRIC_GAUGE,
                     "Connections closed per second."},
    [OPENED] = {"kafka_server_socket_server_metrics_connection_creation_total", METRIC_COUNTER,
                "Connections opened since the start."},
    [REFUSED] = {"kafka_server_socket_server_metrics_failed_authentication_total", METRIC_COUNTER,
                 "Authentications that TLS or SASL has refused."},
    [UNAVAILABLE] = {"craft_ldap_unavailable_total", METRIC_COUNTER,
                     "Authentications that failed because no LDAP server decided them."},
};

struct metrics_sheet *daemon_metrics_listeners(struct metrics_page *page)
{
    return metrics_sheet(page, connections, ARRAY_LEN(connections));
}

void daemon_metrics_listener(struct metrics_sheet *sheet, const char *name,
                             struct net_listener *listener, struct daemon_listener_rates *rates,
                             int64_t now_ms)
{
    struct net_listener_stats stats = net_listener_stats(listener);
    metrics_label(sheet, "listener", slice_str(name));
    metrics_label_int(sheet, "networkProcessor", 0);
    double *row = metrics_row(sheet);
    row[OPEN] = (double)stats.open;
    row[OPENED] = (double)stats.opened;
    row[REFUSED] = (double)net_listener_failures(listener, NET_AUTH_REFUSED);
    row[UNAVAILABLE] = (double)net_listener_failures(listener, NET_AUTH_UNAVAILABLE);
    row[OPENED_RATE] = metrics_rate(&rates->opened, now_ms, (double)stats.opened);
    row[CLOSED_RATE] = metrics_rate(&rates->closed, now_ms, (double)(stats.opened - stats.open));
}
