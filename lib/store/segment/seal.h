/* A seal records what a segment had when it was synced, so that a start can tell a missing or
 * shortened file from compaction, and a lost .txnindex from a segment without aborted transactions.
 *
 * It is an empty file, "sealed-<base>-<bytes>-<aborted transactions>-<their CRC>-<end>". So a start
 * reads nothing but the directory, and a seal changes in order with the names of its segment. Bytes
 * and transactions are lower bounds. The end is the base of the next segment, whose loss therefore
 * shows even if its own seal is gone too. Release 0.3.0 writes no end, and ignores seals with one.
 * A seal is removed before its segment is replaced or deleted, and loses its size in a truncation.
 * One that cannot be written only leaves the segment without this evidence until the next start.
 *
 * Apache Kafka and older releases ignore seals, and may compact or delete their segments. But they
 * remove an index without a segment when they open the log. So sizes count only beside the
 * *witness*, an empty .txnindex at an offset that no segment has, or for an empty .log without an
 * .index. */
#ifndef STORE_SEAL_H
#define STORE_SEAL_H

#include "store/log/log_private.h"

#define SEAL_WITNESS "09223372036854775807" SEGMENT_TXNINDEX

/* False: it is not the name of a seal. */
bool seal_parse(const char *name, int64_t *base, struct seal *out);
void seal_path(char out[STORE_PATH_MAX], const char *dir, int64_t base, const struct seal *seal);

/* Seals a closed segment whose files are synced. */
void seal_update(struct store_log *log, struct segment *seg);

/* The same for all that end between `from` and the recovery point. */
void seals_update(struct store_log *log, int64_t from);

/* After the last flush: seals the aborted transactions of every segment, also of the active one. */
void seals_close(struct store_log *log);

/* Before the segment is deleted, and before recovery cuts it. */
enum err seal_remove(struct store_log *log, struct segment *seg) MUST_USE;
enum err seal_remove_durably(struct store_log *log, struct segment *seg) MUST_USE;

/* A sealed segment is active again if those behind it are lost or truncated. Its seal keeps only
 * the aborted transactions, as a size would say that later appends are synced. */
enum err seal_reopen_active(struct store_log *log) MUST_USE;

/* When recovery or a truncation leaves a snapshot inside the active segment. No replay reads the
 * markers below that, so the loss of their entries, `txns`, has to show. */
enum err seal_active_txns(struct store_log *log, struct txn_sum txns) MUST_USE;

#endif
