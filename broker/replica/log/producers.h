/* What a log says of its producers and their transactions: read when it is opened or cut, and kept
 * in snapshots beside it, so that little has to be read. Any thread; the caller owns what he gives.
 */
#ifndef BROKER_REPLICA_LOG_PRODUCERS_H
#define BROKER_REPLICA_LOG_PRODUCERS_H

#include "broker/partition/producer.h"
#include "store/store.h"

struct replica_appended {
    struct slice batches;
    int64_t previous_end; /* of the log, before them */
    /* Batches from this offset on were written just now, and their producers age by our clock.
     * Earlier ones are copies of old ones: their producers age by the batches' timestamps. */
    int64_t fresh_from;
    int64_t now_ms;
};

/* Notes batches that were appended to `log` and takes them off `appended->batches`, up to the first
 * that it cannot note: an aborted transaction did not get into the .txnindex. */
enum err replica_producers_note(struct producers *ps, struct store_log *log,
                                struct replica_appended *appended) MUST_USE;

/* From the end of the log, and from the newest usable snapshot for those who are silent there. What
 * was known is forgotten. Producers age by the timestamps of their last batches, and are trimmed
 * meanwhile (producers_trim()). */
enum err replica_producers_load(struct producers *ps, const struct store_fs *fs,
                                struct store_log *log, int64_t now_ms) MUST_USE;

/* The same with this snapshot, whose entries it sorts. */
enum err replica_producers_load_from(struct producers *ps, struct store_log *log,
                                     struct store_snapshot *snapshot, int64_t now_ms) MUST_USE;

/* Replaces `*snapshot` with the state behind `batches`, which are whole, and which follow it in a
 * log. ERR_CORRUPT_MESSAGE and others: a transaction marker cannot be read. */
enum err replica_snapshot_advance(struct store_snapshot *snapshot, struct slice batches,
                                  int64_t end_offset) MUST_USE;

/* A snapshot of the state at `offset`; the caller frees its entries. And writing it.
 * `all_batches`: an entry for each batch that may be retried, not only for a producer's last one.
 * That is for tiered logs, whose disks may no longer have those batches. */
struct store_snapshot replica_producers_snapshot(const struct producers *ps, int64_t offset,
                                                 bool all_batches);
enum err replica_snapshot_write(const struct store_snapshot *snapshot, const struct store_fs *fs,
                                const struct store_log *log) MUST_USE;

/* Adds the entry that stands for the producers that `ps` has evicted, if there are any. */
void replica_snapshot_add_bounds(struct store_snapshot *snapshot, const struct producers *ps);

#endif
