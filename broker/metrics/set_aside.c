/* Files that the broker keeps until an operator deletes them. */
#include "broker/metrics/private.h"
#include "broker/replica/logdir/aside.h"

/* Of each kind: every path is a time series. */
enum { PATHS_MAX = 20 };

enum { FILES, BYTES };

static const struct metric totals[] = {
    [FILES] = {"craft_log_set_aside_files", METRIC_GAUGE,
               "Files and stray directories that craft set-aside list shows."},
    [BYTES] = {"craft_log_set_aside_bytes", METRIC_GAUGE, "The size of all set-aside files."},
};

static const struct metric of_file = {"craft_log_set_aside_file_bytes", METRIC_GAUGE,
                                      "The sizes of the 20 largest set-aside files of each kind."};

void broker_metrics_set_aside(struct broker_metrics *m, struct metrics_page *page)
{
    const struct aside_list *list = broker_aside_list(m->broker);
    struct metrics_sheet *sums = metrics_sheet(page, totals, ARRAY_LEN(totals));
    struct metrics_sheet *files = metrics_sheet(page, &of_file, 1);
    int32_t first = 0;
    for (int kind = 0; kind < WIRE_ASIDE_KINDS; kind++) {
        const struct wire_set_aside_total *total = &list->totals[kind];
        struct slice name = slice_str(wire_aside_kind_name((int8_t)kind));
        metrics_label(sums, "kind", name);
        double *row = metrics_row(sums);
        row[FILES] = total->count;
        row[BYTES] = (double)total->bytes;
        for (int32_t i = 0; i < total->count && i < PATHS_MAX; i++) {
            metrics_label(files, "kind", name);
            metrics_label(files, "path", list->files[first + i].path);
            metrics_row(files)[0] = (double)list->files[first + i].bytes;
        }
        first += total->count;
    }
}
