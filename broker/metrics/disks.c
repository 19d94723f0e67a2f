/* Log directories: what is free, what has failed, how long flushes take. */
#include "broker/metrics/private.h"
#include "broker/replica/log/journal.h"
#include "broker/replica/logdir/dirs.h"
#include "broker/replica/logdir/watchdog.h"
#include "broker/replica/replicas.h"

enum { OFFLINE_DIRS };

static const struct metric sums[] = {
    [OFFLINE_DIRS] = {"kafka_log_logmanager_offlinelogdirectorycount", METRIC_GAUGE,
                      "Log directories that have failed."},
};

enum { TOTAL, FREE, FULL, LOGS, LOADING, SYNC };

static const struct metric metrics[] = {
    [TOTAL] = {"craft_log_directory_total_bytes", METRIC_GAUGE,
               "Size of the log directory's file system."},
    [FREE] = {"craft_log_directory_free_bytes", METRIC_GAUGE,
              "Free bytes in the log directory's file system."},
    [FULL] = {"craft_log_directory_full", METRIC_GAUGE,
              "1 if the log directory refuses writes because its disk is full."},
    [LOGS] = {"craft_log_directory_logs", METRIC_GAUGE, "Replicas in the log directory."},
    [LOADING] = {"craft_log_directory_loading_logs", METRIC_GAUGE,
                 "Logs that the broker has still to open or recover after its start."},
    [SYNC] = {"craft_log_directory_sync_seconds", METRIC_GAUGE,
              "Median time of the log directory's last five syncs, without large ones in the "
              "background. 0: under a millisecond, or there was none."},
};

enum { JOURNAL_FILE, JOURNAL_LIVE, COMMITS, ENTRIES, WRITTEN, CHECKPOINTS };

static const struct metric journals[] = {
    [JOURNAL_FILE] = {"craft_journal_size_bytes", METRIC_GAUGE,
                      "Size of the journal. 0: there is none, and each log is synced by itself."},
    [JOURNAL_LIVE] =
        {"craft_journal_used_bytes", METRIC_GAUGE,
         "Journal bytes that a restart would replay. Near the journal's size, commits wait."},
    [COMMITS] = {"craft_journal_commits_total", METRIC_COUNTER, "Syncs of the journal."},
    [ENTRIES] = {"craft_journal_entries_total", METRIC_COUNTER,
                 "Syncs of logs that journal commits have replaced."},
    [WRITTEN] = {"craft_journal_written_bytes_total", METRIC_COUNTER,
                 "Bytes committed to the journal."},
    [CHECKPOINTS] = {"craft_journal_checkpoints_total", METRIC_COUNTER,
                     "Times that the segments were synced to free half of the journal."},
};

static const struct metric flushes[] = {
    {"craft_log_flush_seconds", METRIC_HISTOGRAM,
     "Time from a request to sync records until they are durable."},
};

enum { OLDEST, HUNG };

static const struct metric stalls[] = {
    [OLDEST] = {"craft_disk_oldest_operation_seconds", METRIC_GAUGE,
                "Age of the oldest disk operation that an acknowledgement waits for."},
    [HUNG] = {"craft_disk_hung", METRIC_GAUGE,
              "1 if a disk operation has taken longer than broker.session.timeout.ms."},
};

static void add_stalls(const struct broker *broker, struct metrics_page *page)
{
    struct metrics_sheet *sheet = metrics_sheet(page, stalls, ARRAY_LEN(stalls));
    struct disk_status status;
    for (size_t i = 0; disk_watchdog_status(broker, i, &status); i++) {
        metrics_label(sheet, "directory", slice_str(status.path));
        double *row = metrics_row(sheet);
        row[OLDEST] = (double)status.oldest_ms / 1000;
        row[HUNG] = status.is_hung;
    }
}

static void add_journals(const struct broker_dirs *dirs, struct metrics_page *page)
{
    struct metrics_sheet *sheet = metrics_sheet(page, journals, ARRAY_LEN(journals));
    for (size_t i = 0; i < dirs->count; i++) {
        struct store_journal_stats stats;
        if (dirs->items[i]->online && broker_journal_stats(dirs->items[i], &stats)) {
            metrics_label(sheet, "directory", slice_str(dirs->items[i]->path));
            double *row = metrics_row(sheet);
            row[JOURNAL_FILE] = (double)stats.file_bytes;
            row[JOURNAL_LIVE] = (double)stats.live_bytes;
            row[COMMITS] = (double)stats.commits;
            row[ENTRIES] = (double)stats.entries;
            row[WRITTEN] = (double)stats.written_bytes;
            row[CHECKPOINTS] = (double)stats.checkpoints;
        }
    }
}

void broker_metrics_disks(struct broker_metrics *m, struct metrics_page *page)
{
    const struct broker_dirs *dirs = m->broker->dirs;
    struct metrics_sheet *sheet = metrics_sheet(page, metrics, ARRAY_LEN(metrics));
    int offline = 0;
    for (size_t i = 0; i < dirs->count; i++) {
        const struct broker_dir *dir = dirs->items[i];
        struct store_space space;
        offline += !dir->online;
        if (dir->online && store_fs_space(m->broker->fs, dir->path, &space) == ERR_NONE) {
            metrics_label(sheet, "directory", slice_str(dir->path));
            double *row = metrics_row(sheet);
            row[TOTAL] = (double)space.total_bytes;
            row[FREE] = (double)space.free_bytes;
            row[FULL] = broker_dir_is_full(dir);
            row[LOGS] = (double)dir->logs;
            row[LOADING] = (double)disk_watchdog_backlog(dir, dir->load_queue).count;
            row[SYNC] = (double)max_i64(disk_watchdog_sync_ms(dir), 0) / 1000;
        }
    }
    add_stalls(m->broker, page);
    add_journals(dirs, page);
    metrics_row(metrics_sheet(page, sums, ARRAY_LEN(sums)))[OFFLINE_DIRS] = offline;
    metrics_histogram(metrics_sheet(page, flushes, ARRAY_LEN(flushes)),
                      broker_replicas_flushes(m->broker));
}
