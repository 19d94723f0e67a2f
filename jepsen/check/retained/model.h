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

enum { NS_PER_MS = 1000000 };

/* A value that was sent to a log, or polled from it. */
struct model_record {
    int64_t value;
    int64_t offset;  /* MODEL_NEVER: unknown */
    int64_t sent_ns; /* when its operation began, so no later than its timestamp */
    /* When the first later record with its key was sent that is committed, or may be. */
    int64_t replaced_ns;
    uint32_t sent_line;     /* MODEL_NONE: nobody sent it */
    uint32_t acked_line;    /* at this offset; the value may have been sent again */
    uint32_t polled_line;   /* the first; MODEL_NONE */
    uint32_t last_reader;   /* the process of one of the last reads that had it; MODEL_NONE */
    bool committed;         /* it was acknowledged or polled */
    bool failed;            /* its operation did not happen */
    bool replaced_for_good; /* by a committed record, or by a tombstone that may be */
    bool unsynced;          /* it was acknowledged or polled just before a blackout */
    bool reported;
};

/* A consumer got `to` next after `from`. */
struct model_gap {
    int64_t from;
    int64_t to;
    int64_t time_ns;
    uint32_t line;
};

/* A member of the group asked to commit an offset, in an operation that lasted for this time. */
struct model_commit {
    int64_t offset;
    int64_t process;
    int64_t invoked_ns;
    int64_t ended_ns;
    bool is_acked;
    bool may_be_late; /* an attempt may have had no response */
    bool
        has_moved; /* the partition; so it may not have been committed, or in the next generation */
};

/* A consumer got `to` first after a rebalance, which it learned of no sooner than `assigned_ns`. */
struct model_resume {
    int64_t from; /* it may also have continued behind this offset; negative: no */
    int64_t to;
    int64_t assigned_ns;
    int64_t time_ns;
    uint32_t line;
};

/* A time in which a broker may not have known that it had been replaced. */
struct model_period {
    int64_t from_ns;
    int64_t to_ns;
};

struct model_position {
    int64_t offset;      /* a process continues behind it in a log */
    int64_t assigned_ns; /* MODEL_NEVER: it has polled a record since the last rebalance */
    uint32_t line;       /* of `offset`; MODEL_NONE: it is not from a poll */
};

struct model_log {
    int64_t name; /* a scalar (op.h) */
    struct model_record *records;
    uint32_t record_count;
    struct numbers by_value;
    struct numbers by_offset; /* committed ones */
    struct model_gap *gaps;
    uint32_t gap_count;
    struct model_commit *commits;
    uint32_t commit_count;
    struct model_resume *resumes;
    uint32_t resume_count;
    int64_t polled_offset; /* the last so far, by anybody */
    uint32_t polled_line;
};

struct model_process {
    int64_t first_ns; /* of its first operation */
    int64_t invoked_ns;
    int64_t rewound_ns; /* of a last reader: when it began */
    int64_t polled_ns;
    bool is_last_reader;
    bool is_member;           /* of the group */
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
    struct model_position *positions;
    uint32_t position_count;
    struct model_period *stale;
    uint32_t stale_count;
    int isolating_faults;  /* that are on */
    int64_t late_until_ns; /* the end of the last fault `late`; 0: none; MODEL_NEVER: it is on */
    int64_t last_read_ns;  /* the end of the last reads; -1: there are none */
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

/* commits.c: takes note of a fault's start or end, and of the offset that an operation commits. */
void model_take_fault(struct model *model, const struct op *op);
void model_take_commit(const struct model *model, struct model_log *log, const struct op *op,
                       struct model_commit commit);

/* Can the group's offset have been above `above` and at most `resume->to` (X-REBALANCE)? */
bool model_may_resume(const struct model *model, const struct model_log *log,
                      const struct model_resume *resume, int64_t above);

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
