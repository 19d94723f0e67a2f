/* Requests: how many by kind and version, and how long they took. */
#include "base/mem.h"
#include "daemon/metrics/metrics.h"

enum { BEFORE_MS = 60 * 1000 /* quantiles are of the last one to two minutes */ };

enum { TOTAL, LOCAL, REMOTE, TIMES };

static const struct metric quantiles[] = {
    [TOTAL] = {"kafka_network_requestmetrics_totaltimems", METRIC_GAUGE,
               "Milliseconds from a request to its response, in the last minutes."},
    [LOCAL] = {"kafka_network_requestmetrics_localtimems", METRIC_GAUGE,
               "Milliseconds that a request was processed locally."},
    [REMOTE] = {"kafka_network_requestmetrics_remotetimems", METRIC_GAUGE,
                "Milliseconds that a request waited for followers, records or other nodes."},
};

static const struct metric versions[] = {
    {"kafka_network_requestmetrics_requests_total", METRIC_COUNTER, "Requests by API and version."},
};

static const struct metric refusals[] = {
    {"craft_unsupported_version_requests_total", METRIC_COUNTER,
     "Requests that were refused because of their version; the log names the clients."},
};

static const struct metric throttled[] = {
    {"craft_quota_throttled_seconds_total", METRIC_COUNTER,
     "Time for which connections were told to wait, by kind of quota; the log names the clients."},
};

static const struct metric seconds[] = {
    {"craft_request_seconds", METRIC_HISTOGRAM, "Time from a request to its response."},
};

static const struct metric work[] = {
    {"craft_request_work_seconds", METRIC_HISTOGRAM, "Time that a request was processed locally."},
};

static void add_histogram(struct histogram *to, const struct histogram *h)
{
    for (int i = 0; i < HISTOGRAM_BUCKETS; i++) {
        to->counts[i] += h->counts[i];
    }
    to->sum_us += h->sum_us;
}

/* Those that were answered at once are all work and no wait. */
static struct daemon_times_before all_times(const struct daemon_door_times *times, int64_t now_ms)
{
    struct daemon_times_before all = {now_ms, times->total, times->local, times->remote};
    add_histogram(&all.total, &times->at_once);
    add_histogram(&all.local, &times->at_once);
    all.remote.counts[0] += histogram_count(&times->at_once);
    return all;
}

static void add_quantiles(struct metrics_sheet *sheet, const char *name,
                          const struct daemon_times_before *now,
                          const struct daemon_times_before *before)
{
    static const struct {
        const char *label;
        double share;
    } shown[] = {{"0.50", 0.5},  {"0.75", 0.75}, {"0.95", 0.95},
                 {"0.98", 0.98}, {"0.99", 0.99}, {"0.999", 0.999}};
    const struct histogram *const times[TIMES] = {&now->total, &now->local, &now->remote};
    const struct histogram *const old[TIMES] = {&before->total, &before->local, &before->remote};
    for (size_t i = 0; i < ARRAY_LEN(shown); i++) {
        metrics_label(sheet, "request", slice_str(name));
        metrics_label(sheet, "quantile", slice_str(shown[i].label));
        double *row = metrics_row(sheet);
        for (int t = 0; t < TIMES; t++) {
            int64_t us = histogram_quantile_us(times[t], old[t], shown[i].share);
            row[t] = us < 0 ? 0 : (double)us / 1000;
        }
    }
}

/* What was so a while ago; the first page is of everything. */
static struct daemon_times_before *before_of(struct daemon_metrics *m, int kind)
{
    if (m->before[kind] == NULL) {
        m->before[kind] = MEM_NEW(struct daemon_times_before);
        m->before[kind]->at_ms = net_now_ms(m->loop);
    }
    return m->before[kind];
}

static void add_versions(struct metrics_sheet *sheet, const char *name,
                         const struct daemon_door_times *times)
{
    for (int version = 0; version < DAEMON_VERSIONS_MAX; version++) {
        if (times->versions[version] > 0) {
            metrics_label(sheet, "request", slice_str(name));
            metrics_label_int(sheet, "version", version);
            metrics_row(sheet)[0] = (double)times->versions[version];
        }
    }
}

void daemon_metrics_requests(struct daemon_metrics *m, struct metrics_page *page)
{
    struct metrics_sheet *by_quantile = metrics_sheet(page, quantiles, ARRAY_LEN(quantiles));
    struct metrics_sheet *by_version = metrics_sheet(page, versions, ARRAY_LEN(versions));
    struct metrics_sheet *total = metrics_sheet(page, seconds, ARRAY_LEN(seconds));
    struct metrics_sheet *local = metrics_sheet(page, work, ARRAY_LEN(work));
    for (int kind = 0; kind < DAEMON_KINDS; kind++) {
        const struct daemon_door_times *times = m->door->times->kinds[kind];
        if (times == NULL) {
            continue;
        }
        const char *name = daemon_kind_name(kind);
        struct daemon_times_before now = all_times(times, net_now_ms(m->loop));
        struct daemon_times_before *before = before_of(m, kind);
        add_quantiles(by_quantile, name, &now, before);
        if (now.at_ms - before->at_ms >= BEFORE_MS) {
            *before = now;
        }
        add_versions(by_version, name, times);
        metrics_label(total, "request", slice_str(name));
        metrics_histogram(total, &now.total);
        metrics_label(local, "request", slice_str(name));
        metrics_histogram(local, &now.local);
    }
    metrics_row(metrics_sheet(page, refusals, ARRAY_LEN(refusals)))[0] =
        (double)m->door->refused.total;
    struct metrics_sheet *by_quota = metrics_sheet(page, throttled, ARRAY_LEN(throttled));
    for (int key = 0; key < METADATA_QUOTA_KEYS; key++) {
        metrics_label(by_quota, "quota",
                      slice_str(metadata_quota_key_name((enum metadata_quota_key)key)));
        metrics_row(by_quota)[0] = (double)m->door->times->throttled_ms[key] / 1000;
    }
}
