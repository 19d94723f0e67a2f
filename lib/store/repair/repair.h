/* Replaces the damaged ranges of closed segments (damage.h) by the batches of another replica.
 *
 * New segments are written beside the old ones and swapped in as by compaction (cleaning.h), so
 * nothing is dropped before its replacement is verified and durable. No round of compaction may run
 * meanwhile. The owner acts on store_repair_state() until it is DONE or FAILED.
 *
 * Replicas compact independently. A range of the peer may have a record whose tombstone this log
 * has removed, or lack a tombstone whose record it still has. Hence the scopes:
 *
 *     RANGES   Only the damaged ranges are fetched. Each must have the size that it had here.
 *     SEGMENT  For a dense segment: all of it is fetched, and no offset may be missing.
 *     PREFIX   Everything from the log start to `end` is fetched, and then once more. If both
 *              copies are equal, the peer has not compacted them meanwhile.
 *     LOSS     An operator has accepted a loss. The ranges are fetched from any replicas, piece by
 *              piece, and what none has is given up (loss.h). */
#ifndef STORE_REPAIR_H
#define STORE_REPAIR_H

#include "store/log/log.h"

enum store_repair_scope {
    STORE_REPAIR_RANGES,
    STORE_REPAIR_SEGMENT,
    STORE_REPAIR_PREFIX,
    STORE_REPAIR_LOSS
};

struct store_repair_options {
    enum store_repair_scope scope;
    int64_t base;  /* of the damaged segment, which was verified after it was closed */
    int64_t end;   /* PREFIX: the base of a segment; no compaction has touched what follows */
    bool is_dense; /* store_verify_is_dense() */
    /* LOSS, copied: a struct store_aborted_txn with the producer and first offset of each open one.
     */
    struct slice open_txns;
};

struct store_repair;

/* The first base of a segment that is not below `offset`; there must be one. */
int64_t store_log_base_from(const struct store_log *log, int64_t offset);

/* Would a replay of the journal write to a segment that begins below `offset`? */
bool store_log_is_journaled_below(const struct store_log *log, int64_t offset);

/* The segments are below the recovery point and not in the journal. Touches no file. */
struct store_repair *store_repair_new(struct store_log *log,
                                      const struct store_repair_options *options);

enum store_repair_state {
    STORE_REPAIR_WORKS,   /* store_repair_run() */
    STORE_REPAIR_FETCHES, /* store_repair_give() */
    STORE_REPAIR_SWAPS,   /* store_repair_swap() */
    STORE_REPAIR_DONE,
    STORE_REPAIR_FAILED /* store_repair_discard() */
};
enum store_repair_state store_repair_state(const struct store_repair *repair);

/* ERR_CORRUPT_MESSAGE: the peer's copy is damaged, incomplete or changing. ERR_UNSUPPORTED: this
 * needs a wider scope. ERR_CORRUPT: there is more damage here. Others as store_cleaning_error(). */
enum err store_repair_error(const struct store_repair *repair);

/* Has it failed only because a segment that was taken for dense has a gap on the peer? */
bool store_repair_has_met_gap(const struct store_repair *repair);

/* Any thread. Returns how many bytes it has handled, which is a few MiB at most. */
uint64_t store_repair_run(struct store_repair *repair);

/* A read_committed fetch from store_repair_wanted(), which is copied. Of the aborted transactions
 * only the producer and the first offset count. */
struct store_fetched {
    struct slice batches;
    int64_t high_watermark;
    const struct store_aborted_txn *aborted;
    size_t aborted_count;
};
int64_t store_repair_wanted(const struct store_repair *repair);
void store_repair_give(struct store_repair *repair, const struct store_fetched *fetched);

/* LOSS, in place of a fetch: no replica has an offset from the wanted one up to `to`. */
void store_repair_give_up(struct store_repair *repair, int64_t to);

/* What was given up so far: pairs of int64_t, the first offset and the one behind the last. */
struct slice store_repair_lost(const struct store_repair *repair);

/* As their counterparts in cleaning.h. */
void store_repair_swap(struct store_repair *repair, struct store_log *log);
enum err store_repair_discard(struct store_repair *repair) MUST_USE;
void store_repair_free(struct store_repair *repair);

/* After the repair: removes the producer snapshots and aborted transactions from
 * store_log_skipped_from() on, for the owner to derive them again. Waits for the disk. */
enum err store_log_forget_skipped(struct store_log *log) MUST_USE;

#endif
