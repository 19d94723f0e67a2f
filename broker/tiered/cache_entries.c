/* Admission, download and eviction of the cache's entries; cache_private.h has the rules.
 *
 * Getters free nothing, so that what they return stays valid: entries go in timers, completions and
 * the deferred step. */
#include <stdio.h>

#include "base/mem.h"
#include "broker/tiered/cache_private.h"
#include "broker/tiered/tiered.h"

enum {
    RUNNING_MAX = 32, /* downloads of one kind */
    RETRIES_MAX = 4,  /* of those */
    CHECK_THREADS = 2,
    MANIFEST_BYTES_GUESS = 16 << 10,
    /* An entry is reserved for so long after its download; once used, only while it is used again
     * within the shorter time. A queued one waits as long for its reader to ask again. */
    RESERVED_MS = 10000,
    RESERVED_AFTER_USE_MS = 2000,
    /* Blocks that nobody finishes would keep read-ahead off. */
    BLOCK_IDLE_MS = 30000,
    BACKOFF_STEP_MS = 1000,
    BACKOFF_MAX_MS = 5000,
    LOG_INTERVAL_MS = 10000,
    SHARES = 16,
    HELD_PARTS = 4,
    /* So that a long read reuses its memory: fresh pages cost more than receiving their bytes. */
    CONSUMED_PARTS = 8,
};

/* Of the size, in sixteenths. */
static const int64_t shares[CACHE_KINDS] = {
    [CACHE_MANIFEST] = 1, [CACHE_PAGE] = 1, [CACHE_FOOTER] = 1, [CACHE_BLOCK] = 13};

struct cache_pool {
    struct list queue;
    struct list retries;
    int64_t busy_bytes;
    int64_t held_bytes;
    int64_t unconsumed_bytes;
    int64_t consumed_bytes; /* of idle entries */
    int running;
    int retrying;
};

struct tiered_cache {
    struct broker *broker;
    struct net_work_queue *threads;
    struct map partitions;
    struct cache_pool pools[CACHE_KINDS];
    /* The idle entries, in each list the least recently used first. */
    struct list consumed;
    struct list unconsumed;
    struct tiered_cache_stats stats;
    int64_t log_after_ms;
    bool step_deferred;
    bool closing;
};

static void step(void *arg);

static void kick(struct tiered_cache *cache)
{
    if (!cache->step_deferred) {
        cache->step_deferred = true;
        net_defer(cache->broker->loop, step, cache);
    }
}

static int64_t now_ms(const struct tiered_cache *cache)
{
    return net_now_ms(cache->broker->loop);
}

static int64_t bytes_max(const struct tiered_cache *cache)
{
    return settings_long(cache->broker->settings, "craft.remote.cache.bytes");
}

/* Its bytes without the padding at the end. */
static struct slice partition_key(const struct remote_partition *partition)
{
    return slice_of(partition, offsetof(struct remote_partition, index) + sizeof partition->index);
}

/* ---- accounting ---- */

static bool is_idle(const struct cache_entry *entry)
{
    return entry->state == CACHE_READY && entry->holders == 0 && !entry->reserved;
}

/* With −1 before an entry is changed, and with 1 afterwards. */
static void count(struct cache_entry *entry, int sign)
{
    struct tiered_cache_stats *stats = &entry->cache->stats;
    struct cache_pool *pool = &entry->cache->pools[entry->request.kind];
    bool runs = entry->state == CACHE_LOADING || entry->state == CACHE_CHECKING;
    int64_t bytes = runs || entry->state == CACHE_READY ? sign * entry->bytes : 0;
    stats->bytes += bytes;
    stats->queued += entry->state == CACHE_QUEUED ? sign : 0;
    stats->running += runs ? sign : 0;
    pool->running += runs ? sign : 0;
    pool->retrying += runs && entry->failures > 0 ? sign : 0;
    pool->busy_bytes += is_idle(entry) ? 0 : bytes;
    pool->held_bytes += entry->holders > 0 ? bytes : 0;
    pool->unconsumed_bytes += entry->consumed ? 0 : bytes;
    pool->consumed_bytes += entry->consumed && is_idle(entry) ? bytes : 0;
}

/* After a change of an entry that is ready. */
static void recount(struct cache_entry *entry)
{
    count(entry, 1);
    list_remove(&entry->node);
    if (!is_idle(entry)) {
        return;
    }
    list_add_tail(entry->consumed ? &entry->cache->consumed : &entry->cache->unconsumed,
                  &entry->node);
    if (entry->forgotten || entry->request.kind == CACHE_BLOCK) {
        net_timer_set(&entry->timer, entry->forgotten ? 0 : BLOCK_IDLE_MS);
    }
    kick(entry->cache);
}

static void set_state(struct cache_entry *entry, enum cache_state state)
{
    count(entry, -1);
    entry->state = state;
    entry->since_ms = now_ms(entry->cache);
    count(entry, 1);
}

/* ---- the end of an entry ---- */

static void entry_free(struct cache_entry *entry)
{
    buf_fini(&entry->body);
    arena_fini(&entry->arena);
    mem_free(entry);
}

static void drop(struct cache_entry *entry)
{
    struct cache_partition *partition = entry->partition;
    count(entry, -1);
    list_remove(&entry->node);
    net_timer_stop(&entry->timer);
    map_remove(&partition->entries, MAP_KEY(entry->key));
    if (partition->last_manifest == entry) {
        partition->last_manifest = NULL;
    }
    if (partition->entries.count == 0) {
        map_remove(&entry->cache->partitions, partition_key(&partition->key));
        map_fini(&partition->entries);
        mem_free(partition);
    }
    entry_free(entry);
}

static void on_timer(void *arg)
{
    struct cache_entry *entry = arg;
    if (entry->state == CACHE_QUEUED && !list_empty(&entry->waiters)) {
        net_timer_set(&entry->timer, RESERVED_MS);
    } else if (entry->reserved) {
        count(entry, -1);
        entry->reserved = false;
        recount(entry);
    } else if (entry->holders == 0) {
        kick(entry->cache);
        drop(entry);
    }
}

/* ---- downloading ---- */

static void wake(struct cache_entry *entry)
{
    kick(entry->cache);
    while (!list_empty(&entry->waiters)) {
        struct tiered_wait *wait = LIST_ENTRY(entry->waiters.next, struct tiered_wait, node);
        list_remove(&wait->node);
        wait->ready(wait);
    }
}

static void report(struct cache_entry *entry, const char *why)
{
    struct tiered_cache *cache = entry->cache;
    struct remote_key key = remote_key(&entry->request.object);
    cache->stats.failures++;
    if (entry->error != ERR_IO && entry->error != ERR_CONFIG) {
        char sentence[256];
        snprintf(sentence, sizeof sentence, "%s cannot be read: %s", key.text, why);
        objects_report_damage(cache->broker->objects, sentence);
        cache->stats.damaged++;
        broker_tiered_suspect(cache->broker, &entry->request.object);
    }
    if (log_is_due(&cache->log_after_ms, now_ms(cache), LOG_INTERVAL_MS)) {
        log_warn(cache->broker->log, "tiered", "download failed",
                 "key=%s error=%s reason=\"%s\" failures_so_far=%" PRId64, key.text,
                 err_name(entry->error), why, cache->stats.failures);
    }
}

static int64_t backoff_ms(const struct cache_entry *entry)
{
    return min_i64((int64_t)entry->failures * BACKOFF_STEP_MS, BACKOFF_MAX_MS);
}

static void fail(struct cache_entry *entry, const char *why)
{
    report(entry, why);
    buf_fini(&entry->body);
    arena_fini(&entry->arena);
    set_state(entry, CACHE_FAILED);
    entry->failures++;
    entry->was_added = false;
    net_timer_set(&entry->timer, backoff_ms(entry) + RESERVED_MS);
    wake(entry);
}

static void check(void *arg)
{
    struct cache_entry *entry = arg;
    entry->error = entry->request.decode(entry);
}

static void on_checked(void *arg)
{
    struct cache_entry *entry = arg;
    if (entry->cache->closing) {
        return;
    }
    if (entry->error != ERR_NONE) {
        fail(entry, entry->error == ERR_UNSUPPORTED ? "a later release has written it"
                                                    : "its checksum or its content is wrong");
        return;
    }
    if (entry->request.decoded != NULL) {
        entry->request.decoded(entry);
    }
    count(entry, -1);
    entry->state = CACHE_READY;
    entry->since_ms = now_ms(entry->cache);
    entry->bytes = (int64_t)(sizeof *entry + entry->body.len + entry->arena.total);
    entry->reserved = entry->was_awaited;
    recount(entry);
    if (entry->reserved) {
        net_timer_set(&entry->timer, entry->forgotten ? 0 : RESERVED_MS);
    }
    /* One that was added may never be committed. */
    if (entry->request.kind == CACHE_MANIFEST && !entry->was_added) {
        entry->partition->last_manifest = entry;
    }
    wake(entry);
}

static void take_body(struct cache_entry *entry, struct buf *body)
{
    entry->body = *body;
    *body = (struct buf){0};
    set_state(entry, CACHE_CHECKING);
    net_work_on(entry->cache->threads, check, on_checked, entry);
}

static void on_downloaded(void *arg, struct objects_result *result)
{
    struct cache_entry *entry = arg;
    struct tiered_cache *cache = entry->cache;
    entry->op = NULL;
    entry->error = result->error;
    cache->stats.downloads++;
    cache->stats.download_ms += now_ms(cache) - entry->since_ms;
    if (result->error != ERR_NONE) {
        fail(entry, result->why);
        return;
    }
    cache->stats.downloaded_bytes += (int64_t)result->body.len;
    take_body(entry, &result->body);
}

static void start(struct cache_entry *entry)
{
    list_remove(&entry->node);
    net_timer_stop(&entry->timer);
    set_state(entry, CACHE_LOADING);
    entry->op = objects_get(entry->cache->broker->objects, remote_key(&entry->request.object).text,
                            entry->request.range, on_downloaded, entry);
}

/* ---- admission and eviction ---- */

static int64_t expected_bytes(const struct cache_request *request)
{
    return request->range.length > 0 ? (int64_t)request->range.length : MANIFEST_BYTES_GUESS;
}

static int64_t share_of(const struct tiered_cache *cache, enum cache_kind kind)
{
    return bytes_max(cache) / SHARES * shares[kind];
}

static bool admits(const struct tiered_cache *cache, const struct cache_entry *entry)
{
    const struct cache_pool *pool = &cache->pools[entry->request.kind];
    return pool->running < RUNNING_MAX && (entry->failures == 0 || pool->retrying < RETRIES_MAX) &&
           (pool->busy_bytes == 0 ||
            pool->busy_bytes + entry->bytes <= share_of(cache, entry->request.kind));
}

/* Blocks that are yet to be read count, or slow readers would have theirs displaced and downloaded
 * again and again. */
bool cache_has_spare(const struct tiered_cache *cache, enum cache_kind kind, int64_t bytes)
{
    const struct cache_pool *pool = &cache->pools[kind];
    int64_t taken = max_i64(pool->busy_bytes, kind == CACHE_BLOCK ? pool->unconsumed_bytes : 0);
    return taken + bytes <= share_of(cache, kind) / 2;
}

/* Read-ahead leaves half of everything to readers that wait. */
static bool admits_ahead(const struct tiered_cache *cache, const struct cache_request *request)
{
    const struct cache_pool *pool = &cache->pools[request->kind];
    return list_empty(&pool->queue) && pool->running < RUNNING_MAX / 2 &&
           cache_has_spare(cache, request->kind, expected_bytes(request));
}

static void admit_from(struct tiered_cache *cache, struct list *queue)
{
    LIST_EACH(node, queue)
    {
        struct cache_entry *entry = LIST_ENTRY(node, struct cache_entry, node);
        if (!admits(cache, entry)) {
            break;
        }
        start(entry);
    }
}

/* The newest consumed block stays even if it alone exceeds their part of the cache: a reader may
 * request its end again, and other readers may be just behind. */
static void evict(struct tiered_cache *cache)
{
    int64_t limit = bytes_max(cache);
    LIST_EACH(node, &cache->consumed)
    {
        bool is_surplus = cache->pools[CACHE_BLOCK].consumed_bytes > limit / CONSUMED_PARTS &&
                          node != cache->consumed.prev;
        if (cache->stats.bytes <= limit && !is_surplus) {
            break;
        }
        drop(LIST_ENTRY(node, struct cache_entry, node));
    }
    LIST_EACH(node, &cache->unconsumed)
    {
        if (cache->stats.bytes <= limit) {
            break;
        }
        drop(LIST_ENTRY(node, struct cache_entry, node));
    }
}

static void step(void *arg)
{
    struct tiered_cache *cache = arg;
    cache->step_deferred = false;
    for (int kind = 0; kind < CACHE_KINDS; kind++) {
        struct cache_pool *pool = &cache->pools[kind];
        admit_from(cache, &pool->retries);
        admit_from(cache, &pool->queue);
    }
    evict(cache);
}

/* ---- getting ---- */

static struct cache_key key_of(const struct cache_request *request)
{
    uint32_t position = request->kind == CACHE_BLOCK ? request->block.position : 0;
    return (struct cache_key){request->object.id, request->kind, position};
}

static struct cache_entry *entry_new(struct tiered_cache *cache,
                                     const struct cache_request *request)
{
    struct cache_partition *partition =
        map_get(&cache->partitions, partition_key(&request->object.partition));
    if (partition == NULL) {
        partition = MEM_NEW(struct cache_partition);
        partition->key = request->object.partition;
        map_put(&cache->partitions, partition_key(&partition->key), partition);
    }
    struct cache_entry *entry = MEM_NEW(struct cache_entry);
    entry->cache = cache;
    entry->partition = partition;
    entry->key = key_of(request);
    entry->request = *request;
    entry->bytes = expected_bytes(request);
    list_init(&entry->waiters);
    net_timer_init(&entry->timer, cache->broker->loop, on_timer, entry);
    map_put(&partition->entries, MAP_KEY(entry->key), entry);
    list_add_tail(&cache->pools[request->kind].queue, &entry->node);
    count(entry, 1);
    kick(cache);
    return entry;
}

static void use(struct cache_entry *entry)
{
    int64_t left_ms = entry->since_ms + RESERVED_MS - now_ms(entry->cache);
    count(entry, -1);
    entry->reserved = left_ms > 0 && !entry->forgotten && entry->was_awaited;
    entry->consumed = false;
    if (entry->reserved) {
        net_timer_set(&entry->timer, min_i64(left_ms, RESERVED_AFTER_USE_MS));
    } else {
        net_timer_stop(&entry->timer);
    }
    recount(entry);
}

static struct cache_entry *find(const struct tiered_cache *cache,
                                const struct cache_request *request)
{
    const struct cache_partition *partition =
        map_get(&cache->partitions, partition_key(&request->object.partition));
    struct cache_key key = key_of(request);
    return partition == NULL ? NULL : map_get(&partition->entries, MAP_KEY(key));
}

void cache_add(struct tiered_cache *cache, const struct cache_request *request, struct buf *body)
{
    if (find(cache, request) != NULL) {
        buf_fini(body);
        return;
    }
    struct cache_entry *entry = entry_new(cache, request);
    entry->was_added = true;
    list_remove(&entry->node);
    take_body(entry, body);
}

enum err cache_get(struct tiered_cache *cache, const struct cache_request *request,
                   struct tiered_wait *wait, struct cache_entry **out)
{
    struct cache_entry *entry = find(cache, request);
    if (entry == NULL && wait == NULL) {
        if (admits_ahead(cache, request)) {
            start(entry_new(cache, request));
        }
        return ERR_WOULD_BLOCK;
    }
    entry = entry != NULL ? entry : entry_new(cache, request);
    if (entry->state == CACHE_FAILED) {
        if (now_ms(cache) < entry->since_ms + backoff_ms(entry)) {
            return entry->error;
        }
        set_state(entry, CACHE_QUEUED);
        list_add_tail(&cache->pools[request->kind].retries, &entry->node);
        kick(cache);
    }
    if (entry->state == CACHE_READY) {
        if (wait != NULL) {
            use(entry);
        }
        *out = entry;
        return ERR_NONE;
    }
    if (entry->state == CACHE_QUEUED) {
        net_timer_set(&entry->timer, RESERVED_MS);
    }
    if (wait != NULL) {
        list_remove(&wait->node);
        entry->was_awaited = true;
        list_add_tail(&entry->waiters, &wait->node);
    }
    return ERR_WOULD_BLOCK;
}

const struct remote_manifest *cache_last_manifest(struct tiered_cache *cache,
                                                  const struct remote_partition *partition)
{
    const struct cache_partition *known = map_get(&cache->partitions, partition_key(partition));
    const struct cache_entry *last = known == NULL ? NULL : known->last_manifest;
    return last != NULL && now_ms(cache) < last->since_ms + RESERVED_MS ? &last->content.manifest
                                                                        : NULL;
}

/* ---- blocks in use ---- */

static struct cache_entry *entry_of(struct tiered_block *block)
{
    return container_of(block, struct cache_entry, content.block);
}

bool tiered_block_may_hold(struct tiered_block *block)
{
    const struct cache_entry *entry = entry_of(block);
    return entry->holders > 0 || entry->cache->pools[CACHE_BLOCK].held_bytes + entry->bytes <=
                                     bytes_max(entry->cache) / HELD_PARTS;
}

void tiered_block_hold(struct tiered_block *block)
{
    struct cache_entry *entry = entry_of(block);
    count(entry, -1);
    entry->holders++;
    recount(entry);
}

void tiered_block_release(struct tiered_block *block)
{
    struct cache_entry *entry = entry_of(block);
    if (entry->cache != NULL) {
        count(entry, -1);
        entry->holders--;
        recount(entry);
    } else if (--entry->holders == 0) {
        entry_free(entry);
    }
}

void tiered_block_consumed(struct tiered_block *block)
{
    struct cache_entry *entry = entry_of(block);
    if (entry->cache != NULL) {
        count(entry, -1);
        entry->consumed = true;
        entry->reserved = false;
        recount(entry);
    }
}

/* ---- life ---- */

void tiered_cache_forget(struct tiered_cache *cache, const struct remote_partition *partition)
{
    const struct cache_partition *known = map_get(&cache->partitions, partition_key(partition));
    size_t at = 0;
    struct cache_entry *entry = NULL;
    while (known != NULL && (entry = map_next(&known->entries, &at)) != NULL) {
        entry->forgotten = true;
        if (entry->state == CACHE_READY || entry->state == CACHE_QUEUED) {
            net_timer_set(&entry->timer, 0);
        }
    }
}

struct tiered_cache_stats tiered_cache_stats(const struct tiered_cache *cache)
{
    struct tiered_cache_stats stats = cache->stats;
    int64_t share = share_of(cache, CACHE_BLOCK);
    stats.bytes_max = bytes_max(cache);
    stats.utilization =
        (double)min_i64(cache->pools[CACHE_BLOCK].busy_bytes, share) / (double)share;
    return stats;
}

struct tiered_cache *tiered_cache_new(struct broker *broker)
{
    struct tiered_cache *cache = MEM_NEW(struct tiered_cache);
    cache->broker = broker;
    cache->threads = net_work_queue_new(broker->loop, "craft-cache", CHECK_THREADS);
    list_init(&cache->consumed);
    list_init(&cache->unconsumed);
    for (int kind = 0; kind < CACHE_KINDS; kind++) {
        list_init(&cache->pools[kind].queue);
        list_init(&cache->pools[kind].retries);
    }
    return cache;
}

static void partition_free(struct cache_partition *partition)
{
    size_t at = 0;
    struct cache_entry *entry = NULL;
    while ((entry = map_next(&partition->entries, &at)) != NULL) {
        objects_cancel(entry->op);
        net_timer_stop(&entry->timer);
        while (!list_empty(&entry->waiters)) {
            list_remove(entry->waiters.next);
        }
        entry->cache = NULL;
        if (entry->holders == 0) {
            entry_free(entry);
        }
    }
    map_fini(&partition->entries);
    mem_free(partition);
}

void tiered_cache_free(struct tiered_cache *cache)
{
    if (cache == NULL) {
        return;
    }
    cache->closing = true;
    net_work_queue_free(cache->threads);
    size_t at = 0;
    struct cache_partition *partition = NULL;
    while ((partition = map_next(&cache->partitions, &at)) != NULL) {
        partition_free(partition);
    }
    if (cache->step_deferred) {
        net_undefer(cache->broker->loop, step, cache);
    }
    map_fini(&cache->partitions);
    mem_free(cache);
}
