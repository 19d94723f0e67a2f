/* Objects of the store, downloaded once for all who wait, checked, and kept in memory of a bounded
 * size (craft.remote.cache.bytes). Objects never change, so nothing here is ever stale.
 *
 * A getter returns what is cached. Otherwise it begins the download, returns ERR_WOULD_BLOCK, and
 * calls wait->ready when it has ended; the caller then asks again. A download outlives its waiters.
 * Any other error is that of a download that has just failed; a call some seconds later tries
 * again.
 *
 * Results are borrowed until the caller returns to the loop. cache_private.h has the rules of
 * admission and eviction. */
#ifndef BROKER_TIERED_CACHE_H
#define BROKER_TIERED_CACHE_H

#include "base/list.h"
#include "remote/remote.h"

struct broker;
struct tiered_cache;

/* Embedded in its owner, who calls list_init(&wait->node) first, and may stop waiting with
 * list_remove(&wait->node). One download at a time. */
struct tiered_wait {
    struct list node;
    void (*ready)(struct tiered_wait *wait);
};

/* `broker->objects` is not NULL, and outlives the cache. */
struct tiered_cache *tiered_cache_new(struct broker *broker);

/* Waiters are not called. Blocks that are held stay until they are released. NULL is allowed. */
void tiered_cache_free(struct tiered_cache *cache);

/* The partition's replica has gone: its entries go as soon as nobody uses them. */
void tiered_cache_forget(struct tiered_cache *cache, const struct remote_partition *partition);

/* ---- what describes the records ---- */

/* The manifest or page `object`. In all getters `wait` may be NULL, to read ahead: the download
 * then begins only if the cache has capacity to spare. */
enum err tiered_cache_manifest(struct tiered_cache *cache, const struct remote_object *object,
                               struct tiered_wait *wait,
                               const struct remote_manifest **out) MUST_USE;

struct tiered_position {
    struct remote_partition partition;
    struct metadata_object_id manifest; /* of the pointer */
    int64_t offset;
    /* While that manifest is on its way, the one before may stand in if it has the offset. For
     * readers of a partition that was never compacted, which would else stall at each commit. */
    bool older_will_do;
};

/* The segment whose range has the offset, through the manifest and its pages. ERR_CORRUPT also if
 * there is none. */
enum err tiered_cache_find(struct tiered_cache *cache, const struct tiered_position *position,
                           struct tiered_wait *wait, struct remote_segment *out) MUST_USE;

enum err tiered_cache_footer(struct tiered_cache *cache, const struct remote_partition *partition,
                             const struct remote_segment *segment, struct tiered_wait *wait,
                             const struct remote_footer **out) MUST_USE;

/* The same for a caller that will read the records too: a small segment comes in one request. */
enum err tiered_cache_open(struct tiered_cache *cache, const struct remote_partition *partition,
                           const struct remote_segment *segment, struct tiered_wait *wait,
                           const struct remote_footer **out) MUST_USE;

/* These copy what the next commit will need of an object that is being uploaded. So a result of the
 * cache is no evidence of what the store has. */
void tiered_cache_add_manifest(struct tiered_cache *cache, const struct remote_object *object,
                               struct slice bytes);
void tiered_cache_add_footer(struct tiered_cache *cache, const struct remote_partition *partition,
                             const struct remote_segment *segment, struct slice object);

/* ---- records ---- */

struct tiered_block_ref {
    struct remote_partition partition;
    struct metadata_object_id segment;
    struct remote_block block; /* of the segment's footer */
};

/* A batch of a block. */
struct tiered_mark {
    int64_t last_offset;
    uint32_t position;
};

struct tiered_block {
    struct slice bytes;              /* whole batches; the CRC was right */
    const struct tiered_mark *marks; /* the first batch, and one in every few kilobytes */
    size_t mark_count;
};

enum err tiered_cache_block(struct tiered_cache *cache, const struct tiered_block_ref *ref,
                            struct tiered_wait *wait, struct tiered_block **out) MUST_USE;

/* Keeps the block, and lets any thread read it, until it is released on the main loop. It counts
 * against the cache's size, so a caller must not hold one while it waits for another. */
void tiered_block_hold(struct tiered_block *block);
void tiered_block_release(struct tiered_block *block);

/* For a holder that may never let go, as a response to a client that has stopped reading: would the
 * held blocks stay within a quarter of the cache? */
bool tiered_block_may_hold(struct tiered_block *block);

/* A reader has got to its end: it is the first to be evicted. */
void tiered_block_consumed(struct tiered_block *block);

/* ---- metrics ---- */

struct tiered_cache_stats {
    int64_t bytes_max;
    int64_t bytes;      /* downloads in flight and held blocks included */
    int64_t queued;     /* downloads that wait for capacity */
    int64_t running;    /* downloads in flight */
    double utilization; /* of the capacity for blocks, from 0 to 1; at 1 readers take turns */
    int64_t downloads;
    int64_t downloaded_bytes;
    int64_t download_ms; /* the sum of their durations */
    int64_t failures;
    int64_t damaged; /* of the failures: the object was missing, or not as it was written */
};

struct tiered_cache_stats tiered_cache_stats(const struct tiered_cache *cache);

#endif
