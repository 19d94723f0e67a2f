/* Logs that must have no batch without records.
 *
 * Compaction keeps such a batch where a leader epoch begins, and a repair writes one for lost
 * offsets. Apache Kafka up to 3.9.1 never finishes loading a partition of __transaction_state if a
 * segment ends with one (KAFKA-17941). Those inside a segment go too, because a follower may roll
 * behind them. */
#ifndef STORE_EMPTY_BATCHES_H
#define STORE_EMPTY_BATCHES_H

#include "store/cleaning/cleaning.h"

/* Call it before the round runs. It then keeps no batch only because an epoch begins there. */
void store_cleaning_drop_epoch_starts(struct store_cleaning *c);

/* Rewrites the segments of a compacted log that end at or below `end`, if they have empty batches
 * of no producer. The log must not be open, and its journal must be replayed. Whoever opens it
 * rebuilds their indexes. Damaged segments stay as they are, and so does the active one. A closed
 * one with the last batch, by which followers reach the log end, changes only for INT64_MAX.
 * After an error or a crash the log is intact, and the call can be repeated. */
enum err store_dir_drop_empty_batches(const struct store_fs *fs, const char *dir,
                                      int64_t end) MUST_USE;

#endif
