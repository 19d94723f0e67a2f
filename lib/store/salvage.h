/* Whether bad bytes that recovery finds end the log, or are damage with records behind it.
 *
 * A crash can tear only what was not synced. The log ends there, and the rest is fetched again.
 * Everything else is kept as a damaged range (damage.h): bad bytes below the recovery point, and in
 * the last copy also those that a power cut cannot explain. What the last copy does truncate is
 * saved beside the log, as "<offset>.log.truncated". */
#ifndef STORE_SALVAGE_H
#define STORE_SALVAGE_H

#include "store/log_private.h"

/* Is the file nothing but zeroes from `position` on, as one that Kafka has preallocated? */
enum err segment_ends_in_zeroes(struct segment *seg, uint32_t position, bool *out) MUST_USE;

/* Was the file extended at `position` by an append whose bytes never reached the disk? */
enum err segment_ends_unwritten(struct segment *seg, uint32_t position, bool *out) MUST_USE;

/* After a scan that stopped early: records the ranges to keep. `*tail` is the first that is not
 * kept, and has no reason if all are. The segment must then be scanned again. */
enum err salvage_segment(struct store_log *log, const struct store_log_options *options,
                         struct segment *seg, const struct segment_scan *scan,
                         struct store_damage *tail) MUST_USE;

/* Before the last copy is truncated where the scan has stopped: saves the rest of the segment,
 * unless that is only zeroes or one torn batch that was never synced. */
enum err salvage_save_tail(struct store_log *log, struct segment *seg,
                           const struct segment_scan *scan) MUST_USE;

/* Are the segments kept that follow this one, which has lost the offsets from `from` on? */
enum err salvage_keeps_gap(const struct store_log *log, const struct store_log_options *options,
                           const struct segment *seg, int64_t from, bool *out) MUST_USE;

/* Before recovery: what closed segments lack of their seals (seal.h) is a damaged range. */
enum err salvage_short_segments(struct store_log *log) MUST_USE;

/* After recovery: a .txnindex that contradicts its seal is left to the owner to rebuild. */
enum err salvage_txn_indexes(struct store_log *log) MUST_USE;

/* If the log's first segments are missing, puts an empty one with a damaged range in their place.
 */
enum err salvage_start(struct store_log *log, const struct store_log_options *options) MUST_USE;

/* After a clean stop: the last batch is damaged if only its base offset, which no CRC covers, keeps
 * the log from ending at `end`. */
enum err salvage_last_offset(struct store_log *log, int64_t end) MUST_USE;

#endif
