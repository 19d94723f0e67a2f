/* The process, in the names that Prometheus' own libraries give it. */
#include <dirent.h>
#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>

#include "daemon/metrics/metrics.h"

enum { CPU, MEMORY, FILES, FILES_MAX, STARTED, CLOCK, DISK_READ, DISK_WRITTEN };

static const struct metric metrics[] = {
    [CPU] = {"process_cpu_seconds_total", METRIC_COUNTER, "User and system CPU time."},
    [MEMORY] = {"process_resident_memory_bytes", METRIC_GAUGE, "Memory in use."},
    [FILES] = {"process_open_fds", METRIC_GAUGE, "Descriptors in use: connections and files."},
    [FILES_MAX] = {"process_max_fds", METRIC_GAUGE, "Descriptors that the process may have."},
    [STARTED] = {"process_start_time_seconds", METRIC_GAUGE,
                 "Start time of the process, in seconds since 1970."},
    [CLOCK] = {"craft_time_seconds", METRIC_GAUGE, "This node's clock, since 1970."},
    [DISK_READ] = {"kafka_server_kafkaserver_linux_disk_read_bytes", METRIC_GAUGE,
                   "Bytes that this process has read from disks."},
    [DISK_WRITTEN] = {"kafka_server_kafkaserver_linux_disk_write_bytes", METRIC_GAUGE,
                      "Bytes that this process has written to disks."},
};

static double cpu_seconds(void)
{
    struct rusage usage;
    if (getrusage(RUSAGE_SELF, &usage) != 0) {
        return 0;
    }
    return (double)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
           (double)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
}

static void add_memory(double *row)
{
    FILE *file = fopen("/proc/self/statm", "re");
    long pages;
    if (file != NULL) {
        if (fscanf(file, "%*s %ld", &pages) == 1) {
            row[MEMORY] = (double)pages * (double)sysconf(_SC_PAGESIZE);
        }
        fclose(file);
    }
}

/* Containers may forbid it: then the lines are missing. */
static void add_disks(double *row)
{
    FILE *file = fopen("/proc/self/io", "re");
    char line[100];
    while (file != NULL && fgets(line, sizeof line, file) != NULL) {
        long long bytes;
        if (sscanf(line, "read_bytes: %lld", &bytes) == 1) {
            row[DISK_READ] = (double)bytes;
        } else if (sscanf(line, "write_bytes: %lld", &bytes) == 1) {
            row[DISK_WRITTEN] = (double)bytes;
        }
    }
    if (file != NULL) {
        fclose(file);
    }
}

static void add_files(double *row)
{
    DIR *dir = opendir("/proc/self/fd");
    if (dir == NULL) {
        return;
    }
    int count = -3; /* ".", "..", and the one that looks */
    while (readdir(dir) != NULL) {
        count++;
    }
    closedir(dir);
    row[FILES] = count;
}

void daemon_metrics_process(struct daemon_metrics *m, struct metrics_page *page)
{
    struct rlimit limit;
    double *row = metrics_row(metrics_sheet(page, metrics, ARRAY_LEN(metrics)));
    row[CPU] = cpu_seconds();
    row[STARTED] = m->started_s;
    row[CLOCK] = (double)net_wall_ms(m->loop) / 1000;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        row[FILES_MAX] = (double)limit.rlim_cur;
    }
    add_memory(row);
    add_disks(row);
    add_files(row);
}
