/* What compaction keeps of a batch.
 *
 * Offsets, sequence numbers and the batch's end never change; only records go, and a batch that has
 * none left. A deleted key's marker (a record without value) and a transaction's marker stay for
 * delete.retention.ms after the first round that finds nothing older that they are needed for: the
 * time when they may go, the *horizon*, is written into their batch then, once (KIP-534). So who
 * reads the log from its start within that time misses no deletion. A horizon in the dirty part was
 * copied from another replica and says nothing about this one's older records: it is set anew.
 * Pure. */
#ifndef STORE_CLEAN_FILTER_H
#define STORE_CLEAN_FILTER_H

#include "store/clean/key_map.h"
#include "store/clean/txns.h"

/* A producer whose state must be found again in the log: a sequence number, or its epoch. */
struct clean_producer {
    int64_t id;
    int64_t retry_from; /* the last offset of the oldest batch that it may retry; −1: a marker came
                           last */
    int16_t epoch;
};

/* Producers that were evicted from memory and have not expired. Any batch with a lower producer id
 * and no older timestamp may be the last of one. */
struct clean_evicted {
    int64_t id_end; /* 0: none */
    int64_t since_ms;
};

/* Tombstones that stay however old they are, because the leader still has them. */
struct clean_held {
    bool any;
    int64_t from; /* an offset */
};

struct clean_filter {
    struct clean_map *map;
    int64_t dirty_from; /* earlier rounds have compacted everything below */
    int64_t map_end;    /* the map knows everything that is compacted below */
    struct clean_txns *txns;
    const struct clean_producer *producers; /* by id */
    size_t producers_count;
    struct clean_evicted evicted;
    int64_t high_watermark;
    int32_t leader_epoch; /* of the last batch that had one; at first 0 */
    int64_t now_ms;       /* −1: unknown, so no horizon is set or reached */
    int64_t delete_retention_ms;
    bool replicas_lag; /* another replica may not have them yet: no tombstone or marker goes */
    struct clean_held held;
};

/* The next batch of the walk, whose CRC is right. `*kept` is what takes its place: the same bytes,
 * others at the end of `out`, or null when it goes. `*aborted` as in clean_txns_marker().
 * `arena` is reset. Errors: those of wire_records_open() and wire_record_next(). */
struct clean_kept {
    struct slice bytes;
    const struct store_aborted_txn *aborted;
    bool has_tombstone; /* below map_end */
};
enum err clean_filter_batch(const struct clean_filter *filter, const struct wire_batch *batch,
                            struct arena *arena, struct buf *out, struct clean_kept *kept) MUST_USE;

/* For the map: notes the keys of a batch that may replace older records, from offset `from` on.
 * `*fits` false: there is no room for all of them, and some are noted, which does no harm. */
enum err clean_filter_note(const struct clean_filter *filter, const struct wire_batch *batch,
                           int64_t from, struct arena *arena, bool *fits) MUST_USE;

#endif
