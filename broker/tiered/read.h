/* Reading a replica's log where it is only in the object store.
 *
 * A store that is slow, away or wrong looks the same to a reader: nothing can be read yet. So a
 * consumer never jumps, and is served as soon as the store has recovered. */
#ifndef BROKER_TIERED_READ_H
#define BROKER_TIERED_READ_H

#include "broker/replica/log/remote.h"
#include "broker/tiered/cache.h"

/* Embedded in its owner. ready(arg) says that a read is worth repeating; it may be called more
 * often than that. */
struct tiered_reader {
    struct tiered_wait wait;
    struct net_timer retry;
    net_fn *ready;
    void *arg;
};

void tiered_reader_init(struct tiered_reader *reader, struct net_loop *loop, net_fn *ready,
                        void *arg);

/* `ready` is not called until the reader is used again. A download goes on. */
void tiered_reader_stop(struct tiered_reader *reader);

/* After a failed download: has `ready` called a little later. */
void tiered_reader_retry(struct tiered_reader *reader);

/* False after a read that has failed or was throttled. */
static inline bool tiered_reader_is_downloading(const struct tiered_reader *reader)
{
    return !list_empty(&reader->wait.node);
}

/* Where a reader finds an offset of the replica's remote part. */
struct tiered_position tiered_reader_position(const struct replica *r, int64_t offset);

struct tiered_read {
    struct store_read_query query;
    /* Out, unless NULL: the struct store_aborted_txn that a read_committed consumer needs. */
    struct buf *aborted;
    struct tiered_reader *reader; /* NULL: only what is cached, and nobody is called */
    bool may_go_local;            /* the caller handles ERR_NOT_FOUND */
    bool needs_record;            /* the client fails on a piece that has only empty batches */
};

/* store_log_read() for an offset that replica_is_remote(). The piece has whole batches of one
 * block; give it back on the main loop. It holds that block in the cache, or is a copy if too many
 * are held.
 *
 * Compaction may have left nothing between the offset and the end of the remote part. The piece is
 * then one empty batch that ends there. As some clients fail on that, a caller with `may_go_local`
 * gets ERR_NOT_FOUND instead if it can read on in the local log. The only other error is
 * ERR_WOULD_BLOCK.
 *
 * Empty batches count as a gap, and a piece ends before one. With `needs_record`, the batch for a
 * gap at the end begins with an empty record just below the offset, which every client skips. */
enum err tiered_read(struct replica *r, const struct tiered_read *read,
                     struct store_read *out) MUST_USE;

/* Offsets without records, up to the end of what a consumer can read. */
struct tiered_gap {
    int64_t offset;
    int64_t end_offset;
    int32_t leader_epoch;
    bool needs_record; /* as above */
};

/* One batch in memory that moves a client behind the gap, also in a local log. */
struct store_read tiered_gap_piece(const struct tiered_gap *gap);

/* The memory that the pieces of a response hold. */
struct tiered_held {
    size_t block_bytes; /* in the cache */
    size_t copy_bytes;  /* outside of it */
};

/* Adds a piece to `held`. A local piece holds nothing. */
void tiered_held_add(struct tiered_held *held, const struct store_read *piece);

/* Does a response hold an eighth of the cache's size in blocks, or a 512th in copies? Then it takes
 * no more, as its client may never read it. */
bool tiered_response_is_full(const struct broker *broker, struct tiered_held held);

/* The piece, or the part that it was trimmed to, goes to a consumer: counts it for the metrics and
 * for remote.log.manager.fetch.max.bytes.per.second. Does nothing for a local piece. */
void tiered_piece_sent(struct replica *r, const struct store_read *piece);

/* What all reads of a broker share. */
struct tiered_reads {
    struct broker_throttle throttle;
    int64_t expired_fetches; /* whose time was up while they waited for the store */
    int64_t expired_listings;
};

/* broker_tiered_cache() is not NULL. */
struct tiered_reads *tiered_reads(const struct broker *broker);

#endif
