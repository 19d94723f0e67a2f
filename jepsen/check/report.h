/* What a checker has found: for people on standard output, for programs as JSON.
 *
 * `struct report report = {.title = …}; … return report_end(&report);` Of each kind of anomaly all
 * are counted and the first ones told, with the operations that prove them. */
#ifndef JEPSEN_CHECK_REPORT_H
#define JEPSEN_CHECK_REPORT_H

#include "base/buf.h"

/* Exit codes. */
enum verdict {
    VERDICT_VALID,
    VERDICT_ANOMALIES,
    VERDICT_UNKNOWN, /* also: the history cannot be read */
};

/* Told of each kind; an operation or two each proves enough. */
#define REPORT_TOLD 8
#define REPORT_OPS 16

struct finding {
    struct buf key; /* what it is about, as the history writes it; may be empty */
    struct buf text;
    int64_t ops[REPORT_OPS]; /* indexes of lines */
    uint32_t op_count;
};

struct anomaly {
    const char *type;    /* Jepsen's name, where it has one */
    const char *meaning; /* "an acknowledged value that …" */
    uint64_t count;
    struct finding told[REPORT_TOLD];
    uint32_t told_count;
    struct report_record {
        int64_t key;
        int64_t op;
    } * records;
    uint32_t record_count;
    bool allowed; /* systems like this one do it by design: told, and no failure */
};

struct report {
    const char *title;
    const char *json_path; /* NULL: none is written */
    struct anomaly *anomalies;
    uint32_t anomaly_count;
    struct report_count {
        const char *name; /* "acks" */
        int64_t value;
    } * counts;
    uint32_t count_count;
    const char *unknown; /* why there is no verdict, if nothing is wrong; NULL: there is one */
};

/* Counts one more anomaly of the type; the finding to fill, or NULL: enough are told. */
struct finding *report_find(struct report *report, const char *type, const char *meaning);
void finding_add_op(struct finding *finding, int64_t index);

/* Lists, in the JSON only, a record that has an anomaly of the type, and the operation that has
 * acknowledged or polled it. Unlike findings, all are listed. */
void report_record(struct report *report, const char *type, int64_t key, int64_t op);

/* So many anomalies are of records that consumers are seen to have passed: last reads that have
 * stopped early do not explain them. */
void report_passed_over(struct report *report, int64_t count);

/* Anomalies of the type are told, and no failure. */
void report_allow(struct report *report, const char *type);

/* A figure of the run. */
void report_count(struct report *report, const char *name, int64_t value);

/* Writes the verdict, and frees all; the exit code. */
enum verdict report_end(struct report *report);

#endif
