/* Log directories: what is free, what has failed, how long flushes take. */
#include "broker/metrics/private.h"
#include "broker/replica/logdir/dirs.h"
#include "broker/replica/replicas.h"

enum { OFFLINE_DIRS };

static const struct metric sums[] = {
    [OFFLINE_DIRS] = {"kafka_log_logmanager_offlinelogdirectorycount", METRIC_GAUGE,
                      "Log directories that have failed."},
};

enum { TOTAL, FREE, FULL, LOGS };

static const struct metric metrics[] = {
    [TOTAL] = {"craft_log_directory_total_bytes", METRIC_GAUGE, "Size of its file system."},
    [FREE] = {"craft_log_directory_free_bytes", METRIC_GAUGE, "What is free there."},
    [FULL] = {"craft_log_directory_full", METRIC_GAUGE,
              "1: it takes no records for lack of space."},
    [LOGS] = {"craft_log_directory_logs", METRIC_GAUGE, "Replicas in the log directory."},
};

static const struct metric flushes[] = {
    {"craft_log_flush_seconds", METRIC_HISTOGRAM,
     "From the wish to have records on the disk until they are there."},
};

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
        }
    }
    metrics_row(metrics_sheet(page, sums, ARRAY_LEN(sums)))[OFFLINE_DIRS] = offline;
    metrics_histogram(metrics_sheet(page, flushes, ARRAY_LEN(flushes)),
                      broker_replicas_flushes(m->broker));
}
