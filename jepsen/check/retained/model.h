/* The logs as a history shows them, and the ranges of offsets that consumers passed over.
 *
 * Whether a consumer was right to pass over a range is known only at the end of the history, when
 * all records are. So read.c builds this model, and retained.c checks it. */
#ifndef JEPSEN_CHECK_RETAINED_MODEL_H
#define JEPSEN_CHECK_RETAINED_MODEL_H

#include "jepsen/check/check.h"
#include "jepsen/check/numbers.h"
#include "jepsen/check/op.h"

#define MODEL_NONE UINT32_MAX
#define MODEL_NEVER INT64_MAX

/* A value that was sent to a log, or polled from it. */
struct model_record {
    int64_t value;
    int64_t offset;  /* MODEL_NEVER: unknown */
    int64_t sent_ns; /* when its operation began, so no later than its timestamp */
    /* When the first later record with its key was sent that is committed, or may be. */
    int64_t replaced_ns;
    uint32_t sent_line;     /* MODEL_NONE: nobody sent it */
    uint32_t polled_line;   /* the first; MODEL_NONE */
    uint32_t last_reader;   /* the process of one of the last reads that had it; MODEL_NONE */
    bool committed;         /* it was acknowledged or polled */
    bool failed;            /* its operation did not happen */
    bool replaced_for_good; /* by a committed record, or by a tombstone that may be */
    bool reported;
};

/* A consumer got `to` next after `from`. */
struct model_gap {
    int64_t from;
    int64_t to;
    int64_t time_ns;
    uint32_t line;
};

struct model_log {
    int64_t name; /* a scalar (op.h) */
    struct model_record *records;
    uint32_t record_count;
    struct numbers by_value;
    struct numbers by_offset; /* committed ones */
    struct model_gap *gaps;
    uint32_t gap_count;
};

struct model_process {
    int64_t invoked_ns;
    int64_t rewound_ns; /* of a last reader: when it began */
    int64_t polled_ns;
    bool is_last_reader;
    struct numbers positions; /* by log: where in `model.positions` */
};

struct model {
    const struct check_options *options;
    struct report *report;
    struct edn edn;
    struct model_log *logs;
    uint32_t log_count;
    struct numbers logs_by_name;
    struct model_process *processes;
    uint32_t process_count;
    struct numbers processes_by_number;
    int64_t *positions; /* the offset that a process polled last from a log */
    uint32_t position_count;
    int64_t last_read_ns; /* the end of the last reads; -1: there are none */
    int64_t acks;
    int64_t polls; /* that returned records, before the last reads */
};

/* Reads all of `model->edn`; reports what contradicts an earlier line. */
void model_read(struct model *model);
void model_fini(struct model *model);

/* Reports an anomaly of a record. `line` is one more operation that proves it, or MODEL_NONE. */
void model_report(struct model *model, const struct model_log *log,
                  const struct model_record *record, const char *const type_and_meaning[2],
                  uint32_t line);

/* The values of compacted topics, as jepsen/client/payload.h makes them. */
static inline int64_t model_row(const struct model_record *record)
{
    return record->value / 10 % 100000;
}

static inline bool model_is_tombstone(const struct model_record *record)
{
    return record->value % 10 == 0;
}

#endif
