/* The findings of lib/health about the whole cluster, as this broker sees it.
 *
 * A scrape cannot wait for silent nodes, so it shows the last evaluation and starts the next. */
#include "base/map.h"
#include "broker/health/health.h"
#include "broker/metrics/private.h"
#include "health/exposure.h"

enum {
    /* Every broker that is scraped queries all others, so larger clusters do it less often. */
    INTERVAL_MS_PER_BROKER = 1000,
    INTERVAL_MS_PER_PARTITION = 1,
    STALE_MS = 5 * 60 * 1000, /* after it is due, an evaluation is shown for this long */
};

static const struct metric totals[] = {
    {"craft_health_findings", METRIC_GAUGE, "Findings of the cluster's health check, by severity."},
};

static const struct metric details[] = {
    {"craft_health_finding", METRIC_GAUGE,
     "Findings by check, severity and the node that is blamed; craft doctor explains them."},
};

static const struct metric exposed[] = {
    {"craft_topics_exposed", METRIC_GAUGE,
     "Topics that can lose acknowledged records, chosen or not, by cause: disk, power_cut or "
     "late_replica."},
};

static const char *const severities[] = {
    [HEALTH_UNCHECKED] = "unchecked", [HEALTH_WARNING] = "warning", [HEALTH_ERROR] = "error"};

struct finding_row {
    const struct health_finding *first;
    int32_t node;
    int64_t count;
};

static const char *problem_of(const struct health_finding *finding)
{
    return finding->problem == NULL ? "" : finding->problem;
}

static void count_finding(struct metrics_findings *f, struct map *by_labels,
                          const struct health_finding *finding, int32_t node)
{
    struct slice labels =
        slice_str(arena_printf(&f->arena, "%d %d %d %s %s", finding->check, finding->severity, node,
                               problem_of(finding), finding->target));
    struct finding_row *row = map_get(by_labels, labels);
    if (row == NULL) {
        row = &f->rows[f->row_count++];
        *row = (struct finding_row){finding, node, 0};
        map_put(by_labels, labels, row);
    }
    row->count++;
}

static void on_facts(struct health_waiter *waiter, const struct health_facts *facts)
{
    struct broker_metrics *m = container_of(waiter, struct broker_metrics, findings.waiter);
    struct metrics_findings *f = &m->findings;
    arena_fini(&f->arena);
    *f = (struct metrics_findings){0};
    if (facts == NULL || facts->broker_count == 0) { /* this broker stops, or is starting */
        return;
    }
    f->report.arena = &f->arena;
    health_evaluate(facts, &f->report);
    f->knows_topics = facts->source != NULL;
    f->due_ms = net_now_ms(m->broker->loop) +
                (int64_t)facts->broker_count * INTERVAL_MS_PER_BROKER +
                (int64_t)facts->partition_count * INTERVAL_MS_PER_PARTITION;
    struct map by_labels = {0};
    f->rows = ARENA_ARRAY(&f->arena, f->report.count * ARRAY_LEN(f->report.items->nodes),
                          struct finding_row);
    for (size_t i = 0; i < f->report.count; i++) {
        const struct health_finding *finding = &f->report.items[i];
        if (finding->severity != HEALTH_OK && finding->node_count == 0) {
            count_finding(f, &by_labels, finding, HEALTH_NOBODY);
        }
        for (int32_t k = 0; k < finding->node_count; k++) {
            count_finding(f, &by_labels, finding, finding->nodes[k]);
        }
    }
    map_fini(&by_labels);
}

/* Whether the target may be a group or a topic. No topic has a space, unlike "all topics". */
static bool has_named_target(const struct health_finding *finding)
{
    return finding->check == HEALTH_GROUP ||
           (finding->check == HEALTH_REPLICAS && strchr(finding->target, ' ') == NULL);
}

static void add_rows(const struct metrics_findings *f, struct metrics_page *page)
{
    struct metrics_sheet *sheet = metrics_sheet(page, totals, ARRAY_LEN(totals));
    for (enum health_severity severity = HEALTH_UNCHECKED; severity <= HEALTH_ERROR; severity++) {
        metrics_label(sheet, "severity", slice_str(severities[severity]));
        metrics_row(sheet)[0] = (double)health_count(&f->report, severity);
    }
    sheet = metrics_sheet(page, exposed, ARRAY_LEN(exposed));
    for (enum health_cause cause = 0; f->knows_topics && cause < HEALTH_CAUSES; cause++) {
        metrics_label(sheet, "cause", slice_str(health_causes[cause].label));
        metrics_row(sheet)[0] = (double)f->report.exposed_by[cause];
    }
    sheet = metrics_sheet(page, details, ARRAY_LEN(details));
    for (size_t i = 0; i < f->row_count; i++) {
        const struct finding_row *row = &f->rows[i];
        metrics_label(sheet, "check", slice_str(health_check_name(row->first->check)));
        metrics_label(sheet, "severity", slice_str(severities[row->first->severity]));
        metrics_label(sheet, "problem", slice_str(problem_of(row->first)));
        metrics_label(sheet, "target", slice_str(row->first->target));
        if (has_named_target(row->first)) {
            metrics_mark_named(sheet);
        }
        if (row->node == HEALTH_NOBODY) {
            metrics_label(sheet, "node", slice_str(""));
        } else {
            metrics_label_int(sheet, "node", row->node);
        }
        metrics_row(sheet)[0] = (double)row->count;
    }
}

void broker_metrics_findings(struct broker_metrics *m, struct metrics_page *page)
{
    struct metrics_findings *f = &m->findings;
    int64_t now_ms = net_now_ms(m->broker->loop);
    if (f->report.count > 0 && now_ms < f->due_ms + STALE_MS) {
        add_rows(f, page);
    }
    if (!f->is_waiting && now_ms >= f->due_ms) {
        f->is_waiting = true;
        f->waiter.done = on_facts;
        health_monitor_wait(broker_health_monitor(m->broker->health), &f->waiter);
    }
}
