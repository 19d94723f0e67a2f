/* Objects of the store, downloaded once for all who wait, checked, and kept in memory of a bounded
 * size (craft.remote.cache.bytes). Objects never change, so nothing here is ever stale.
 *
 * A getter returns what is cached. Otherwise it begins the download, returns ERR_WOULD_BLOCK, and
 * calls wait->ready when it has ended; the caller then asks again. A download outlives its waiters.
 * Any other error is that of a download that has just failed; a later call tries again.
 *
 * Results are borrowed until the caller returns to the loop. */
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

/* `broker->objects` is not NULL. */
struct tiered_cache *tiered_cache_new(struct broker *broker);
void tiered_cache_free(struct tiered_cache *cache); /* NULL is allowed */

/* The manifest or page `object`. In all getters `wait` may be NULL, to read ahead. */
enum err tiered_cache_manifest(struct tiered_cache *cache, const struct remote_object *object,
                               struct tiered_wait *wait,
                               const struct remote_manifest **out) MUST_USE;

/* The segment whose range has `offset`, through the pointer's manifest and its pages. */
enum err tiered_cache_find(struct tiered_cache *cache, const struct remote_partition *partition,
                           const struct metadata_remote *pointer, int64_t offset,
                           struct tiered_wait *wait, struct remote_segment *out) MUST_USE;

enum err tiered_cache_footer(struct tiered_cache *cache, const struct remote_partition *partition,
                             const struct remote_segment *segment, struct tiered_wait *wait,
                             const struct remote_footer **out) MUST_USE;

#endif
