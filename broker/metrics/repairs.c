/* Damaged logs, their repair, and the scrub. */
#include "broker/metrics/private.h"
#include "broker/repair/repair.h"

enum { DAMAGED, UNREPAIRABLE, FOUND, REPAIRED, SCRUBBED_BYTES, RECHECKED_BYTES, SCRUB_COMPLETED };

static const struct metric metrics[] = {
    [DAMAGED] = {"craft_log_damaged_replicas", METRIC_GAUGE,
                 "Replicas with damage that is not repaired yet."},
    [UNREPAIRABLE] = {"craft_log_unrepairable_replicas", METRIC_GAUGE,
                      "Damaged replicas whose last repair failed."},
    [FOUND] = {"craft_log_damaged_segments_total", METRIC_COUNTER,
               "Segments in which new damage was found."},
    [REPAIRED] = {"craft_log_repairs_total", METRIC_COUNTER, "Repairs that have succeeded."},
    [SCRUBBED_BYTES] = {"craft_log_scrub_bytes_total", METRIC_COUNTER,
                        "Bytes read to verify segments, by scrubs and after failed reads."},
    [RECHECKED_BYTES] =
        {"craft_log_rechecked_bytes_total", METRIC_COUNTER,
         "Bytes of fetch responses that were checked because a reader repeated its fetch."},
    [SCRUB_COMPLETED] = {"craft_log_scrub_completed_timestamp_seconds", METRIC_GAUGE,
                         "When the last background scrub ended; 0: never."},
};

void broker_metrics_repairs(struct broker_metrics *m, struct metrics_page *page)
{
    struct broker_repair_stats stats = broker_repair_stats(m->broker);
    double *row = metrics_row(metrics_sheet(page, metrics, ARRAY_LEN(metrics)));
    row[DAMAGED] = stats.damaged_replicas;
    row[UNREPAIRABLE] = stats.unrepairable_replicas;
    row[FOUND] = (double)stats.found_segments;
    row[REPAIRED] = (double)stats.repaired_segments;
    row[SCRUBBED_BYTES] = (double)stats.scrubbed_bytes;
    row[RECHECKED_BYTES] = (double)stats.rechecked_bytes;
    row[SCRUB_COMPLETED] = (double)stats.scrub_completed_ms / 1000;
}
