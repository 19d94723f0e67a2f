/* Damage that opening a log finds without a recovery: by its seals and checkpoints. */
#ifndef STORE_SALVAGE_H
#define STORE_SALVAGE_H

#include "store/log/log_private.h"

/* Before recovery: what closed segments lack of their seals (seal.h) is a damaged range. */
enum err salvage_short_segments(struct store_log *log) MUST_USE;

/* After recovery: a .txnindex that contradicts its seal is left to the owner to rebuild. */
enum err salvage_txn_indexes(struct store_log *log) MUST_USE;

/* After a clean stop: the last batch is damaged if only its base offset, which no CRC covers, keeps
 * the log from ending at `end`. */
enum err salvage_last_offset(struct store_log *log, int64_t end) MUST_USE;

#endif
