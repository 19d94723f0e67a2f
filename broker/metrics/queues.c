/* Share groups. The leader of a partition reports it, so sums over all brokers are right. */
#include "broker/queues/queues.h"

#include "broker/metrics/private.h"

enum { LAG, OLDEST, ACQUIRED, BACKING_OFF, RETRIED, LETTERS_WAITING, CONSUMERS, DELIVERIES };

#define SHARE(what) "craft_share_" what
static const struct metric partitions[] = {
    [LAG] = {SHARE("lag"), METRIC_GAUGE, "Records that the group has not finished."},
    [OLDEST] = {SHARE("oldest_record_age_seconds"), METRIC_GAUGE,
                "Age of the first record that waits for a consumer or is held by one, and is not "
                "retried."},
    [ACQUIRED] = {SHARE("records_acquired"), METRIC_GAUGE, "Records that consumers hold."},
    [BACKING_OFF] = {SHARE("records_backing_off"), METRIC_GAUGE,
                     "Records that wait for the end of their redelivery back-off."},
    [RETRIED] =
        {SHARE("records_retried"), METRIC_GAUGE,
         "Records that have failed five times and are kept, as the group has no delivery limit."},
    [LETTERS_WAITING] = {SHARE("dead_letters_waiting"), METRIC_GAUGE,
                         "Records whose dead letters are not written yet."},
    [CONSUMERS] = {SHARE("consumers"), METRIC_GAUGE, "Share sessions that use the partition."},
    [DELIVERIES] = {SHARE("deliveries_total"), METRIC_COUNTER,
                    "Records delivered, redeliveries included."},
};

enum { SESSIONS, SESSIONS_REFUSED, LOADED, EXPIRED, WRITES_FAILED, LETTERS, WITHOUT_RECORD };

static const struct metric totals[] = {
    [SESSIONS] = {"kafka_server_sharesessioncache_sharesessionscount", METRIC_GAUGE,
                  "Share sessions."},
    [SESSIONS_REFUSED] = {SHARE("sessions_refused_total"), METRIC_COUNTER,
                          "Sessions refused at group.share.max.share.sessions."},
    [LOADED] = {SHARE("partitions"), METRIC_GAUGE, "Share partitions in memory."},
    [EXPIRED] = {"kafka_server_sharepartitionmetrics_acquisitionlocktimeout_total", METRIC_COUNTER,
                 "Records whose lock has expired."},
    [WRITES_FAILED] = {SHARE("state_write_failures_total"), METRIC_COUNTER,
                       "Writes to the share coordinator that have failed."},
    [LETTERS] = {SHARE("dead_letters_total"), METRIC_COUNTER, "Dead letters written."},
    [WITHOUT_RECORD] = {SHARE("dead_letters_without_record_total"), METRIC_COUNTER,
                        "Dead letters whose record was too large or malformed to be copied."},
};

static const struct metric acknowledgements[] = {
    {"kafka_server_sharegroupmetrics_recordacknowledgements_total", METRIC_COUNTER,
     "Records acknowledged, by type."},
};

static const struct metric letter_failures[] = {
    {SHARE("dead_letter_failures_total"), METRIC_COUNTER,
     "Attempts to write dead letters that have failed and will be repeated, by cause."},
};

static void add_partitions(struct broker_queues *queues, struct metrics_page *page)
{
    struct metrics_sheet *sheet = metrics_sheet(page, partitions, ARRAY_LEN(partitions));
    struct queue_report report;
    for (size_t at = 0; broker_queues_next(queues, &at, &report);) {
        metrics_label(sheet, "group", report.group);
        metrics_label(sheet, "topic", report.topic);
        metrics_label_int(sheet, "partition", report.partition);
        double *row = metrics_row(sheet);
        row[LAG] = (double)report.census.lag;
        row[ACQUIRED] = (double)report.census.acquired;
        row[BACKING_OFF] = (double)report.census.backing_off;
        row[RETRIED] = (double)report.census.retried;
        row[LETTERS_WAITING] = (double)report.census.archiving;
        row[CONSUMERS] = report.sessions;
        row[DELIVERIES] = (double)report.deliveries;
        if (report.oldest_age_ms >= 0) {
            row[OLDEST] = (double)report.oldest_age_ms / 1000;
        }
    }
}

void broker_metrics_queues(struct broker_metrics *m, struct metrics_page *page)
{
    static const char *const types[SHARE_ACK_TYPES] = {"Gap", "Accept", "Release", "Reject",
                                                       "Renew"};
    struct queue_totals all = broker_queues_totals(m->broker->queues);
    double *row = metrics_row(metrics_sheet(page, totals, ARRAY_LEN(totals)));
    row[SESSIONS] = (double)all.sessions;
    row[SESSIONS_REFUSED] = (double)all.sessions_refused;
    row[LOADED] = (double)all.partitions;
    row[EXPIRED] = (double)all.locks_expired;
    row[WRITES_FAILED] = (double)all.writes_failed;
    row[LETTERS] = (double)all.letters;
    row[WITHOUT_RECORD] = (double)all.letters_without_record;

    struct metrics_sheet *sheet = metrics_sheet(page, acknowledgements, 1);
    for (int type = 0; type < SHARE_ACK_TYPES; type++) {
        metrics_label(sheet, "ackType", slice_str(types[type]));
        metrics_row(sheet)[0] = (double)all.acknowledged[type];
    }
    sheet = metrics_sheet(page, letter_failures, 1);
    for (enum queue_letter_failure cause = QUEUE_LETTER_OK + 1; cause < QUEUE_LETTER_FAILURES;
         cause++) {
        metrics_label(sheet, "cause", slice_str(queue_letter_failure_name(cause)));
        metrics_row(sheet)[0] = (double)all.letter_failures[cause];
    }
    add_partitions(m->broker->queues, page);
}
