/* What brokers report of their disks and replicas; see balance.h. */
#include <stdlib.h>

#include "base/mem.h"
#include "controller/balance/private.h"

/* The driver asks far more often. */
enum { REPORT_AGE_MAX_MS = 60000 };

/* Beyond any disk or log. It keeps sums of reported numbers from overflowing. */
#define BYTES_MAX (INT64_C(1) << 52)

static void report_free(struct balance_report *report)
{
    if (report != NULL) {
        mem_free(report->disks);
        mem_free(report->sizes);
        mem_free(report);
    }
}

static void put(struct balance_reports *reports, struct balance_report *report)
{
    report_free(map_put(&reports->by_broker, MAP_KEY(report->broker_id), report));
}

static int64_t within(int64_t value, int64_t low, int64_t high)
{
    return min_i64(max_i64(value, low), high);
}

void balance_reports_note(struct balance_reports *reports,
                          const struct wire_broker_heartbeat_request *request, int64_t now_ms)
{
    if (request->disks_count <= 0) {
        return;
    }
    struct balance_report *report = MEM_NEW(struct balance_report);
    *report = (struct balance_report){.broker_id = request->broker_id,
                                      .broker_epoch = request->broker_epoch,
                                      .received_ms = now_ms,
                                      .disk_count = (size_t)request->disks_count,
                                      .size_count = (size_t)max_i64(request->log_sizes_count, 0)};
    report->disks = mem_zalloc(report->disk_count, sizeof *report->disks);
    report->sizes = mem_zalloc(report->size_count + 1, sizeof *report->sizes);
    for (size_t i = 0; i < report->disk_count; i++) {
        struct wire_broker_heartbeat_request_disks *disk = &report->disks[i];
        *disk = request->disks[i];
        disk->total_bytes = within(disk->total_bytes, 1, BYTES_MAX);
        disk->free_bytes = within(disk->free_bytes, 0, disk->total_bytes);
    }
    for (size_t i = 0; i < report->size_count; i++) {
        report->sizes[i] = request->log_sizes[i];
        report->sizes[i].bytes = within(report->sizes[i].bytes, 0, BYTES_MAX);
    }
    put(reports, report);
}

static struct balance_report *find(const struct balance_reports *reports,
                                   const struct metadata_broker *broker)
{
    struct balance_report *report = map_get(&reports->by_broker, MAP_KEY(broker->id));
    return report != NULL && report->broker_epoch == broker->epoch ? report : NULL;
}

void balance_reports_take(struct balance_reports *to, struct balance_reports *from)
{
    size_t at = 0;
    for (struct balance_report *report; (report = map_next(&from->by_broker, &at)) != NULL;) {
        put(to, report);
    }
    map_fini(&from->by_broker);
    *from = (struct balance_reports){0};
}

void balance_reports_clear(struct balance_reports *reports)
{
    size_t at = 0;
    for (struct balance_report *report; (report = map_next(&reports->by_broker, &at)) != NULL;) {
        report_free(report);
    }
    map_fini(&reports->by_broker);
    *reports = (struct balance_reports){0};
}

static int by_partition(const void *a, const void *b)
{
    const struct wire_broker_heartbeat_request_log_sizes *x = a;
    const struct wire_broker_heartbeat_request_log_sizes *y = b;
    int order = uuid_cmp(x->topic_id, y->topic_id);
    return order != 0 ? order
                      : (x->partition_index > y->partition_index) -
                            (x->partition_index < y->partition_index);
}

const struct balance_report *balance_report_of(struct balance_reports *reports,
                                               const struct metadata_broker *broker, int64_t now_ms)
{
    struct balance_report *report = find(reports, broker);
    if (report == NULL || now_ms - report->received_ms > REPORT_AGE_MAX_MS) {
        return NULL;
    }
    if (!report->is_sorted) { /* here, not on the main loop */
        qsort(report->sizes, report->size_count, sizeof *report->sizes, by_partition);
        report->is_sorted = true;
    }
    return report;
}

int64_t balance_report_bytes(const struct balance_report *report, struct uuid topic_id,
                             int32_t index)
{
    struct wire_broker_heartbeat_request_log_sizes key = {.topic_id = topic_id,
                                                          .partition_index = index};
    const struct wire_broker_heartbeat_request_log_sizes *found =
        report == NULL ? NULL
                       : bsearch(&key, report->sizes, report->size_count, sizeof key, by_partition);
    return found == NULL ? 0 : found->bytes;
}
