/* A page of metrics as Prometheus reads it (text format 0.0.4): numbers are gathered at once, and
 * written in pieces.
 *
 * A subject has a table of metrics, and rows that have a value for each of them:
 *
 *     enum { LEADERS, SIZE };
 *     static const struct metric metrics[] = {
 *         [LEADERS] = {"kafka_server_replicamanager_leadercount", METRIC_GAUGE, "Partitions …"},
 *         …};
 *     struct metrics_sheet *sheet = metrics_sheet(&page, metrics, ARRAY_LEN(metrics));
 *     metrics_label(sheet, "topic", name);        none or several, then the row that they name
 *     double *row = metrics_row(sheet);
 *     row[LEADERS] = 7;                           what is not set is left out
 *
 * The lines of a metric stand together, as they must; a name is in one sheet of a page only, and no
 * two rows of a sheet have the same labels. Text of users stays text.
 *
 *     while (metrics_write(&page, &out)) {…}      `out` has the next piece each time
 *     metrics_fini(&page); */
#ifndef BASE_METRICS_H
#define BASE_METRICS_H

#include "base/buf.h"
#include "base/histogram.h"
#include "base/list.h"

enum metric_type { METRIC_GAUGE, METRIC_COUNTER, METRIC_HISTOGRAM };

struct metric {
    const char *name; /* NULL: a gap in the table */
    enum metric_type type;
    const char *help; /* one line without a backslash */
};

struct metrics_sheet;

/* Where the writing is; begins as `struct metrics_page page = {0};`. */
struct metrics_page {
    struct metrics_sheet *first;
    struct metrics_sheet *last;
    struct metrics_sheet *at;
    size_t metric; /* of that sheet */
    size_t row;
    bool begun;
    bool withholds_names; /* set it first: rows that name a topic, group or client are left out */
};

/* The table is borrowed for the life of the page, which has the sheet. */
struct metrics_sheet *metrics_sheet(struct metrics_page *page, const struct metric *metrics,
                                    size_t count);

/* A label of the next row. */
void metrics_label(struct metrics_sheet *sheet, const char *name, struct slice value);
void metrics_label_int(struct metrics_sheet *sheet, const char *name, int64_t value);

/* The next row names a topic, group or client in a label that is not called so. */
void metrics_mark_named(struct metrics_sheet *sheet);

/* Its values, one for each metric of the table, until the next call. */
double *metrics_row(struct metrics_sheet *sheet);

/* Rows that are gathered while the page is written, as all of them at once would hold up the loop.
 */
struct metrics_later {
    /* Adds a row, or none; false: there are no more. */
    bool (*add)(void *arg, struct metrics_sheet *sheet);
    void (*done)(void *arg); /* once, when the page goes */
    void *arg;
};
void metrics_rows_later(struct metrics_sheet *sheet, const struct metrics_later *later);

/* In a sheet of one METRIC_HISTOGRAM, in place of metrics_row(): in seconds. */
void metrics_histogram(struct metrics_sheet *sheet, const struct histogram *h);

/* Appends some 128 KiB. False: that was all. */
bool metrics_write(struct metrics_page *page, struct buf *out);

void metrics_fini(struct metrics_page *page);

/* ---- a rate for those who want one as a gauge ---- */

/* How much a counter grows in a second, over half a minute or more. Begins as zeros. */
struct metrics_rate {
    int64_t since_ms;
    double since;
    int64_t next_ms; /* what takes the place of `since` when it is old */
    double next;
};

double metrics_rate(struct metrics_rate *rate, int64_t now_ms, double count);

#endif
