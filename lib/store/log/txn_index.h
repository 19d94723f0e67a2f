/* The .txnindex of a segment: 34 bytes for each aborted transaction whose marker lies in it, in the
 * order of the markers.
 *
 * Memory holds a summary of each block of 128 entries, 32 bytes. So an append reads nothing, and a
 * fetch reads only the blocks that can concern it, even while a long transaction makes all later
 * entries candidates. The file has no checksum, so the summary and the seal (seal.h) have one. */
#ifndef STORE_TXN_INDEX_H
#define STORE_TXN_INDEX_H

#include "store/clean/txns.h"
#include "store/log/log_private.h"

/* The file of the segment exists. `x` may have a summary already. */
void txn_index_attach(struct txn_index *x, struct store_log *log, int64_t base);

/* Builds the summaries of all segments from their files. A damaged entry is no error here, but
 * ERR_CORRUPT for the reads that may need it. */
enum err txn_indexes_load(struct store_log *log) MUST_USE;

/* For a writer of a whole file: encodes the next entry into `out` and adds it to the summary. */
void txn_index_put(struct txn_index *x, const struct store_aborted_txn *txn, struct buf *out);

/* Any thread: writes the next entry, and creates the file if need be. The owner then takes note. */
enum err txn_index_write(const struct txn_index *x, const struct store_aborted_txn *txn) MUST_USE;
void txn_index_note(struct store_log *log, struct segment *seg,
                    const struct store_aborted_txn *txn);

/* Forgets aborted transactions whose marker lies at or behind `offset`. */
enum err txn_index_truncate(struct store_log *log, struct segment *seg, int64_t offset) MUST_USE;

/* Before the summary is loaded: the file keeps its first `count` entries. */
enum err txn_index_truncate_file(struct store_log *log, struct segment *seg,
                                 uint32_t count) MUST_USE;

/* Any thread. Calls `each` for the entries of a segment's file, if there is one. `txn` is NULL for
 * a damaged entry; a partial one at the end is left out. */
typedef void txn_entry_fn(void *arg, const struct store_aborted_txn *txn);
enum err txn_index_scan(const struct store_fs *fs, const char *dir, int64_t base,
                        txn_entry_fn *each, void *arg) MUST_USE;

/* Any thread. ERR_CORRUPT: the file does not begin with the entries of `sum`. */
enum err txn_index_check(const struct store_fs *fs, const char *dir, int64_t base,
                         struct txn_sum sum) MUST_USE;

/* Removes the file, which the owner writes again when it loads the producer state. */
enum err txn_index_discard(struct store_log *log, struct segment *seg) MUST_USE;

#endif
