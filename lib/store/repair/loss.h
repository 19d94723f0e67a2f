/* What takes the place of offsets that a repair gives up (repair.h). Private.
 *
 * Batches without records cover them, one for each leader epoch. So the log has no gap: consumers
 * pass them, followers copy them, and no verification takes them for a loss.
 *
 * A transaction that was open where the loss begins may have lost its marker. On a replica that
 * copies the log it would then end as its producer's next one does. So the marker is written again:
 *
 *     the transaction                          the .txnindex files   marker
 *     is still open                            any                   none
 *     is listed as aborted                     intact                ABORT, if it was in the range
 *     is not listed                            intact                COMMIT
 *     is not listed                            incomplete            ABORT
 *
 * If there are more of them than offsets, those are left out that the same marker follows anyway.
 */
#ifndef STORE_LOSS_H
#define STORE_LOSS_H

#include "store/repair/repair.h"

struct loss;

/* For the segment at `options->base`. Touches no file; all other functions are for any thread. */
struct loss *loss_new(const struct store_log *log, const struct store_repair_options *options);
void loss_free(struct loss *loss); /* NULL is allowed */

/* Reads which transactions are open where the segment begins. */
enum err loss_begin(struct loss *loss) MUST_USE;

/* The next batch of the new segment. */
void loss_note(struct loss *loss, const struct store_batch *batch);

/* The first offset of the producer's open transaction; INT64_MAX: none. */
int64_t loss_txn_start(const struct loss *loss, int64_t producer_id);

/* Is a peer's batch of the leader epoch that this log has there? */
bool loss_fits_epoch(const struct loss *loss, const struct store_batch *batch);

static inline bool loss_is_filler(const struct store_batch *batch)
{
    return batch->record_count == 0 && batch->producer_id < 0;
}

/* Appends batches without records for [from, to). */
void loss_put_fillers(const struct loss *loss, int64_t from, int64_t to, struct buf *out);

/* The same with the markers that were lost there. */
enum err loss_replace(struct loss *loss, int64_t from, int64_t to, struct buf *out) MUST_USE;

/* Sets the old segment's bytes aside (aside.h). A stand-in has none, and no age of its own either:
 * `*modified_ms` is lowered to that of the next records. */
enum err loss_finish(struct loss *loss, int64_t *modified_ms) MUST_USE;

#endif
