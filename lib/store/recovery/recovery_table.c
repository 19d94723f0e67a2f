/* See recovery_table.h. */
#include "store/recovery/recovery_table.h"

#define Y TRUTH_YES
#define N TRUTH_NO
#define _ TRUTH_ANY

/* clang-format off */

/* A wrong base offset or epoch shows only in the batch after it, so a segment that is synced in
 * part is searched even if the scan has stopped above the recovery point. */
static const enum recovery_fact bad_batch_columns[] = {
      FACT_CONTIGUOUS,
         FACT_SYNCED,
            FACT_PADDING,
               FACT_ACTIVE,
                  FACT_LAST_COPY,
                     FACT_BASE_SYNCED,
                        FACT_TORN,
};
static const struct recovery_case bad_batch_cases[] = {
    {{Y, _, _, _, _, _, _}, RECOVERY_END,  "bad batch in a contiguous log"},
    {{N, Y, _, _, _, _, _}, RECOVERY_LOSS, "bad synced batch"},
    {{N, N, Y, Y, _, _, _}, RECOVERY_END,  "padding of the active segment"},
    {{N, N, Y, N, _, _, _}, RECOVERY_TRIM, "padding of a closed segment"},
    {{N, N, N, _, Y, _, _}, RECOVERY_LOSS, "bad unsynced batch in the last copy"},
    {{N, N, N, _, N, N, _}, RECOVERY_END,  "bad batch in an unsynced segment"},
    {{N, N, N, _, N, Y, Y}, RECOVERY_END,  "torn batch behind synced ones"},
    {{N, N, N, _, N, Y, N}, RECOVERY_LOSS, "bad batch behind synced ones"},
};

/* The marker decides for craft's own rolls. The indexes are for directories of other programs, and
 * for checkpoints that are stale or lost. */
static const enum recovery_fact gap_columns[] = {
      FACT_CONTIGUOUS,
         FACT_MARKED,
            FACT_GAP_AT_ROLL,
               FACT_INDEXED_MORE,
                  FACT_COMPACTED,
                     FACT_GAPLESS,
                        FACT_LAST_COPY,
};
static const struct recovery_case gap_cases[] = {
    {{Y, _, _, _, _, _, _}, RECOVERY_END,  "gap in a contiguous log"},
    {{N, Y, Y, _, _, _, _}, RECOVERY_KEEP, "gap that the roll left"},
    {{N, Y, N, _, _, _, _}, RECOVERY_LOSS, "gap behind an unsynced segment"},
    {{N, N, _, Y, _, _, _}, RECOVERY_LOSS, "gap of indexed batches"},
    {{N, N, _, N, Y, _, _}, RECOVERY_KEEP, "gap of compaction"},
    {{N, N, _, N, N, Y, _}, RECOVERY_LOSS, "gap in a log without compaction"},
    {{N, N, _, N, N, N, Y}, RECOVERY_WARN, "doubtful gap in the last copy"},
    {{N, N, _, N, N, N, N}, RECOVERY_END,  "doubtful gap"},
};

/* The last copy must not assign synced offsets again, even if nothing follows them. */
static const enum recovery_fact loss_columns[] = {
      FACT_SYNCED,
         FACT_LATER_DATA,
            FACT_LAST_COPY,
               FACT_FLUSHED,
                  FACT_FOLLOWED,
                     FACT_ZERO_SECTOR,
                        FACT_CHECKPOINTED,
                           FACT_TORN,
};
static const struct recovery_case loss_cases[] = {
    {{Y, Y, _, _, _, _, _, _}, RECOVERY_DAMAGED,     "synced loss before a segment"},
    {{Y, N, _, _, Y, _, _, _}, RECOVERY_DAMAGED,     "synced loss before a batch"},
    {{Y, N, N, _, N, _, _, _}, RECOVERY_END,         "synced end that others have"},
    {{Y, N, Y, _, N, _, N, _}, RECOVERY_END,         "bytes behind a clean end"},
    {{Y, N, Y, _, N, _, Y, Y}, RECOVERY_END,         "shortened end of the last copy"},
    {{Y, N, Y, _, N, _, Y, N}, RECOVERY_DAMAGED_END, "damaged end of the last copy"},
    {{N, _, N, _, _, _, _, _}, RECOVERY_END,         "unsynced loss that others have"},
    {{N, _, Y, Y, _, _, _, _}, RECOVERY_DAMAGED,     "loss in a flushed segment"},
    {{N, _, Y, N, N, _, _, _}, RECOVERY_END,         "unsynced end of a segment"},
    {{N, _, Y, N, Y, Y, _, _}, RECOVERY_END,         "possibly a lost write"},
    {{N, _, Y, N, Y, N, _, _}, RECOVERY_DAMAGED,     "no lost write"},
};

/* A synced batch that seems torn may only have a damaged length. */
static const enum recovery_fact end_columns[] = {
      FACT_PROMISED,
         FACT_LAST_COPY,
            FACT_CLEAN,
               FACT_ZEROES,
                  FACT_TORN,
                     FACT_SYNCED,
};
static const struct recovery_case end_cases[] = {
    {{Y, _, _, _, _, _}, RECOVERY_REFUSE,     "end below the promise"},
    {{N, N, N, _, _, _}, RECOVERY_TRUNCATE,   "end after a crash"},
    {{N, N, Y, Y, _, _}, RECOVERY_SAVE_LATER, "zeroes after a clean stop"},
    {{N, N, Y, N, _, _}, RECOVERY_SAVE,       "bytes after a clean stop"},
    {{N, Y, _, Y, _, _}, RECOVERY_SAVE_LATER, "zeroes in the last copy"},
    {{N, Y, _, N, Y, N}, RECOVERY_SAVE_LATER, "torn append in the last copy"},
    {{N, Y, _, N, Y, Y}, RECOVERY_SAVE,       "torn synced batch in the last copy"},
    {{N, Y, _, N, N, _}, RECOVERY_SAVE,       "bytes in the last copy"},
};

/* An open that flushes seals a segment before the owner has rebuilt its entries. Markers in a
 * damaged range cannot be read again, and without them a committed transaction would be taken for a
 * part of the next aborted one. */
static const enum recovery_fact txn_index_columns[] = {
      FACT_END_SYNCED,
         FACT_SEALED,
            FACT_SEALED_TXNS,
               FACT_DAMAGED,
};
static const struct recovery_case txn_index_cases[] = {
    {{Y, Y, _, _}, RECOVERY_KEEP,    "synced and sealed index"},
    {{Y, N, _, _}, RECOVERY_TRIM,    "synced index"},
    {{N, Y, Y, _}, RECOVERY_KEEP,    "sealed index"},
    {{N, Y, N, Y}, RECOVERY_TRIM,    "index newer than its seal, with damage"},
    {{N, Y, N, N}, RECOVERY_REBUILD, "index newer than its seal"},
    {{N, N, _, Y}, RECOVERY_TRIM,    "unsynced index, with damage"},
    {{N, N, _, N}, RECOVERY_REBUILD, "unsynced index"},
};

#define TABLE(x) {x##_columns, ARRAY_LEN(x##_columns), x##_cases, ARRAY_LEN(x##_cases)}

static const struct recovery_table tables[FINDING_COUNT] = {
    [FINDING_BAD_BATCH] = TABLE(bad_batch),
    [FINDING_GAP] = TABLE(gap),
    [FINDING_LOSS] = TABLE(loss),
    [FINDING_END] = TABLE(end),
    [FINDING_TXN_INDEX] = TABLE(txn_index),
};

/* clang-format on */

const struct recovery_table *recovery_table(enum recovery_finding finding)
{
    return &tables[finding];
}

const struct recovery_case *recovery_case(enum recovery_finding finding,
                                          const struct recovery_evidence *evidence,
                                          enum recovery_fact *needed)
{
    const struct recovery_table *table = recovery_table(finding);
    const struct recovery_case *c = table->cases;
    for (size_t i = 0; i < table->column_count;) {
        ASSERT(c < table->cases + table->case_count);
        enum recovery_truth known = evidence->of[table->columns[i]];
        if (c->when[i] == TRUTH_ANY || c->when[i] == known) {
            i++;
        } else if (known == TRUTH_ANY) {
            *needed = table->columns[i];
            return NULL;
        } else {
            c++;
            i = 0;
        }
    }
    return c;
}
