/* What recovery does with what it finds, as tables. Pure: evidence.h establishes the facts, and
 * recover.c applies the actions.
 *
 * A crash can tear only what was not synced. The log ends there, and the rest is fetched again.
 * Everything else is kept as a damaged range (damage.h): bad bytes below the recovery point, and in
 * the last copy also those that a power cut cannot explain. What the last copy does truncate it
 * sets aside first (aside.h). A read error never truncates: the open fails instead. */
#ifndef STORE_RECOVERY_TABLE_H
#define STORE_RECOVERY_TABLE_H

#include "base/base.h"

/* Each has a table. */
enum recovery_finding {
    FINDING_BAD_BATCH, /* the scan has stopped before the end of the segment */
    FINDING_GAP,       /* a closed segment's batches end below the next segment */
    FINDING_LOSS,      /* one range of bad bytes or lost offsets */
    FINDING_END,       /* the log cannot continue here */
    FINDING_TXN_INDEX, /* a recovered segment has a .txnindex */
    FINDING_COUNT
};

enum recovery_fact {
    /* Of the log: see struct store_log_options. */
    FACT_CONTIGUOUS,
    FACT_LAST_COPY,
    FACT_CLEAN,
    FACT_GAPLESS,
    /* Of the place. */
    FACT_SYNCED,       /* it is below the recovery point, or the stop was clean */
    FACT_CHECKPOINTED, /* it is below the recovery point of the checkpoint file */
    FACT_PROMISED,     /* it is below promised_end */
    FACT_TORN,         /* the file ends early: inside this batch, or before this gap */
    FACT_ZEROES,       /* the rest of the file is zeroes, or empty */
    FACT_PADDING,      /* and no offset is missing before a later segment */
    FACT_FOLLOWED,     /* the segment has an intact batch behind the range */
    FACT_ZERO_SECTOR,  /* the range has a sector of zeroes, as a lost write leaves it */
    /* Of the segment. */
    FACT_ACTIVE,
    FACT_BASE_SYNCED,  /* it begins below the recovery point */
    FACT_END_SYNCED,   /* it is closed, and ends at or below the recovery point */
    FACT_LATER_DATA,   /* a later segment is not empty */
    FACT_FLUSHED,      /* and the files of this one show that it was synced after its roll */
    FACT_MARKED,       /* as unsynced (roll_marker.h) */
    FACT_GAP_AT_ROLL,  /* its marker says that the roll left the gap */
    FACT_INDEXED_MORE, /* its indexes name batches that it lacks */
    FACT_COMPACTED,    /* the cleaner's checkpoint or its own synced files explain the gap */
    FACT_SEALED,       /* it is closed, and has a seal with a size */
    FACT_SEALED_TXNS,  /* its seal counts aborted transactions */
    FACT_DAMAGED,      /* it has a damaged range */
    FACT_COUNT
};

enum recovery_action {
    RECOVERY_KEEP,
    RECOVERY_WARN,        /* keep, with a warning */
    RECOVERY_TRIM,        /* remove the padding, or the index entries that cannot be right */
    RECOVERY_LOSS,        /* FINDING_LOSS decides, for each range */
    RECOVERY_DAMAGED,     /* keep it as a damaged range */
    RECOVERY_DAMAGED_END, /* the same, and the range reaches to the checkpointed recovery point */
    RECOVERY_END,         /* FINDING_END decides */
    RECOVERY_TRUNCATE,
    RECOVERY_SAVE,       /* set the rest of the log aside, then truncate */
    RECOVERY_SAVE_LATER, /* the same, but only the later segments: this one has no more batch */
    RECOVERY_REFUSE,     /* the open fails */
    RECOVERY_REBUILD     /* remove the index; the owner derives it from the markers */
};

enum recovery_truth { TRUTH_ANY, TRUTH_NO, TRUTH_YES };

/* A zeroed structure knows nothing. */
struct recovery_evidence {
    enum recovery_truth of[FACT_COUNT];
};

enum { RECOVERY_COLUMNS_MAX = 8 };

struct recovery_case {
    enum recovery_truth when[RECOVERY_COLUMNS_MAX];
    enum recovery_action action;
    const char *name;
};

/* Each combination of the columns matches exactly one case. */
struct recovery_table {
    const enum recovery_fact *columns;
    size_t column_count;
    const struct recovery_case *cases;
    size_t case_count;
};

const struct recovery_table *recovery_table(enum recovery_finding finding);

/* The case that the evidence proves. NULL: `*needed` must be established first. So the disk is read
 * only for facts that matter. */
const struct recovery_case *recovery_case(enum recovery_finding finding,
                                          const struct recovery_evidence *evidence,
                                          enum recovery_fact *needed);

#endif
