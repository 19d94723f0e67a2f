/* Searching both tiers by time; see search.h.
 *
 * Manifests, pages and footers tell the largest timestamp of their parts, so a step descends to one
 * block, which a thread reads. That timestamp may be of a record below the log start; then the
 * search goes on behind the part. The largest timestamp is looked for in the local log first, where
 * it nearly always is. */
#include "broker/tiered/search.h"

#include "base/mem.h"
#include "broker/tiered/read.h"
#include "broker/tiered/tiered.h"
#include "proto/kafka/list_offsets.h"

/* A page, a segment or a block. */
struct part {
    int64_t base_offset;
    int64_t end_offset;
    int64_t max_timestamp; /* −1: there is no such part */
};

enum { LEVEL_PAGE, LEVEL_SEGMENT, LEVEL_BLOCK, LEVELS };

struct tiered_search {
    const struct net_loop *loop;
    int64_t thread_us; /* in blocks */
    int64_t timestamp;
    net_fn *ready;
    void *arg;
    struct time_found best;
    bool on_thread;
    bool abandoned; /* it was freed while a thread worked for it */

    struct time_search local;
    struct time_found in_local;
    bool local_done;

    struct tiered_reader reader;
    int64_t from; /* what is left of the remote part */
    int64_t to;
    struct part path[LEVELS];
    struct tiered_block *block; /* held, from the descent until its result is taken */
    struct time_found in_block;
    enum err result;
};

static bool wants_max(const struct tiered_search *search)
{
    return search->timestamp == WIRE_OFFSETS_MAX_TIMESTAMP;
}

static void on_ready(void *arg)
{
    struct tiered_search *search = arg;
    search->on_thread = false;
    if (search->abandoned) {
        tiered_search_free(search);
    } else {
        search->ready(search->arg);
    }
}

/* ---- the descent ---- */

/* Takes the part if it is the better one to look into. Parts come in the order of offsets. */
static bool choose(const struct tiered_search *search, struct part *chosen, struct part part)
{
    int64_t at_least = wants_max(search) ? max_i64(search->best.timestamp, 0) : search->timestamp;
    bool is_better = part.end_offset > search->from && part.base_offset < search->to &&
                     part.max_timestamp >= at_least &&
                     (wants_max(search) ? part.max_timestamp > chosen->max_timestamp
                                        : chosen->max_timestamp < 0);
    if (is_better) {
        *chosen = part;
    }
    return is_better;
}

static const struct remote_page *choose_page(const struct tiered_search *search,
                                             const struct remote_manifest *manifest,
                                             struct part *chosen)
{
    const struct remote_page *page = NULL;
    for (size_t i = 0; i < manifest->page_count; i++) {
        const struct remote_page *p = &manifest->pages[i];
        if (choose(search, chosen,
                   (struct part){p->base_offset, p->end_offset, p->max_timestamp})) {
            page = p;
        }
    }
    return page;
}

static const struct remote_segment *choose_segment(const struct tiered_search *search,
                                                   const struct remote_manifest *manifest,
                                                   struct part *chosen)
{
    const struct remote_segment *segment = NULL;
    for (size_t i = 0; i < manifest->segment_count; i++) {
        const struct remote_segment *s = &manifest->segments[i];
        if (choose(search, chosen,
                   (struct part){s->base_offset, s->end_offset, s->max_timestamp})) {
            segment = s;
        }
    }
    return segment;
}

static const struct remote_block *choose_block(const struct tiered_search *search,
                                               const struct remote_footer *footer,
                                               struct part *chosen)
{
    const struct remote_block *block = NULL;
    int64_t base_offset = search->path[LEVEL_SEGMENT].base_offset;
    for (size_t i = 0; i < footer->block_count; i++) {
        const struct remote_block *b = &footer->blocks[i];
        if (choose(search, chosen, (struct part){base_offset, b->end_offset, b->max_timestamp})) {
            block = b;
        }
        base_offset = b->end_offset;
    }
    return block;
}

/* Holds the block to look into; or, where a level has no candidate, moves `from` behind it. */
static enum err descend(struct tiered_search *search, const struct replica *r)
{
    struct tiered_cache *cache = broker_tiered_cache(r->broker);
    struct remote_object object = {tiered_partition(r), REMOTE_MANIFEST,
                                   r->remote->pointer.manifest};
    const struct remote_manifest *manifest = NULL;
    const struct remote_footer *footer = NULL;
    struct part *path = search->path;
    TRY(cache == NULL ? ERR_CONFIG
                      : tiered_cache_manifest(cache, &object, &search->reader.wait, &manifest));
    path[LEVEL_PAGE] = path[LEVEL_SEGMENT] = path[LEVEL_BLOCK] = (struct part){.max_timestamp = -1};
    const struct remote_page *page = choose_page(search, manifest, &path[LEVEL_PAGE]);
    const struct remote_segment *segment = choose_segment(search, manifest, &path[LEVEL_PAGE]);
    if (segment != NULL) {
        path[LEVEL_SEGMENT] = path[LEVEL_PAGE];
    } else if (page != NULL) {
        object = (struct remote_object){object.partition, REMOTE_PAGE, page->id};
        TRY(tiered_cache_manifest(cache, &object, &search->reader.wait, &manifest));
        segment = choose_segment(search, manifest, &path[LEVEL_SEGMENT]);
    }
    if (segment == NULL) {
        search->from = page != NULL ? page->end_offset : search->to;
        return ERR_NONE;
    }
    TRY(tiered_cache_footer(cache, &object.partition, segment, &search->reader.wait, &footer));
    const struct remote_block *block = choose_block(search, footer, &path[LEVEL_BLOCK]);
    if (block == NULL) {
        search->from = segment->end_offset;
        return ERR_NONE;
    }
    struct tiered_block_ref ref = {object.partition, segment->id, *block};
    TRY(tiered_cache_block(cache, &ref, &search->reader.wait, &search->block));
    tiered_block_hold(search->block);
    return ERR_NONE;
}

/* ---- in a block ---- */

/* On a thread. Opens only the batches whose header promises a better record. */
static enum err search_batches(struct tiered_search *search)
{
    struct slice rest = search->block->bytes;
    struct time_found *found = &search->in_block;
    int64_t enough =
        wants_max(search) ? search->path[LEVEL_BLOCK].max_timestamp : search->timestamp;
    bool is_whole = search->path[LEVEL_BLOCK].base_offset >= search->from;
    *found = (struct time_found){-1, -1};
    while (rest.len > 0 && found->timestamp < enough) {
        struct store_batch batch;
        TRY(store_batch_parse(slice_of(rest.data, min_size(rest.len, WIRE_BATCH_HEADER)), &batch));
        bool promises = wants_max(search) && !is_whole ? batch.max_timestamp > found->timestamp
                                                       : batch.max_timestamp >= enough;
        if (promises && batch.last_offset >= search->from) {
            TRY(time_search_batch(slice_of(rest.data, batch.size), search->timestamp, search->from,
                                  found));
        }
        rest = slice_of(rest.data + batch.size, rest.len - batch.size);
    }
    return ERR_NONE;
}

static void search_block(void *arg)
{
    struct tiered_search *search = arg;
    int64_t since_us = net_now_us(search->loop);
    search->result = search_batches(search);
    search->thread_us += net_now_us(search->loop) - since_us;
}

/* Of equal timestamps the first counts. */
static void take_found(struct tiered_search *search, struct time_found found)
{
    const struct time_found *best = &search->best;
    bool is_first = best->offset < 0 || found.offset < best->offset;
    bool is_better = wants_max(search) && found.timestamp != best->timestamp
                         ? found.timestamp > best->timestamp
                         : is_first;
    if (found.offset >= 0 && is_better) {
        search->best = found;
    }
}

/* The search goes on behind the smallest part that has not kept its promise. */
static enum err take_block(struct tiered_search *search)
{
    tiered_block_consumed(search->block);
    tiered_block_release(search->block);
    search->block = NULL;
    TRY(search->result);
    take_found(search, search->in_block);
    search->from = search->to;
    for (int level = 0; level < LEVELS; level++) {
        const struct part *part = &search->path[level];
        if (search->in_block.timestamp < (wants_max(search) ? part->max_timestamp : 0)) {
            search->from = part->end_offset;
        }
    }
    return ERR_NONE;
}

/* ---- the two tiers ---- */

static bool is_over(const struct tiered_search *search)
{
    return !wants_max(search) && search->best.offset >= 0;
}

static enum err search_remote(struct tiered_search *search, struct replica *r)
{
    if (search->block != NULL) {
        TRY(take_block(search));
    }
    search->from = max_i64(search->from, r->part.log_start_offset);
    search->to = tiered_local_start(r);
    while (!is_over(search) && search->block == NULL && replica_is_remote(r, search->from)) {
        enum err e = descend(search, r);
        if (e != ERR_NONE && e != ERR_WOULD_BLOCK) {
            tiered_reader_retry(&search->reader);
        }
        if (e != ERR_NONE) {
            return ERR_WOULD_BLOCK;
        }
    }
    if (search->block == NULL) {
        return ERR_NONE;
    }
    search->on_thread = true;
    replica_read_on_thread(r->broker, search_block, on_ready, search);
    return ERR_WOULD_BLOCK;
}

static enum err search_local(struct tiered_search *search, struct replica *r)
{
    if (search->local_done) {
        return ERR_NONE;
    }
    enum err e = time_search_step(&search->local, r, &search->in_local);
    search->on_thread = e == ERR_WOULD_BLOCK;
    search->local_done = e == ERR_NONE;
    return e;
}

/* Segments may leave the disk while it is searched, so the remote part has the last word. */
enum err tiered_search_step(struct tiered_search *search, struct replica *r, struct time_found *out)
{
    tiered_reader_stop(&search->reader);
    if (!wants_max(search) && !search->local.begun) {
        TRY(search_remote(search, r));
    }
    if (!is_over(search)) {
        TRY(search_local(search, r));
    }
    if (wants_max(search)) {
        take_found(search, search->in_local);
    }
    TRY(search_remote(search, r));
    take_found(search, search->in_local);
    *out = search->best;
    return ERR_NONE;
}

/* ---- life ---- */

struct tiered_search *tiered_search_new(struct net_loop *loop, int64_t timestamp, net_fn *ready,
                                        void *arg)
{
    struct tiered_search *search = MEM_NEW(struct tiered_search);
    *search =
        (struct tiered_search){.loop = loop,
                               .timestamp = timestamp,
                               .ready = ready,
                               .arg = arg,
                               .best = {-1, -1},
                               .local = {.timestamp = timestamp, .ready = on_ready, .arg = search},
                               .in_local = {-1, -1}};
    tiered_reader_init(&search->reader, loop, on_ready, search);
    return search;
}

bool tiered_search_is_downloading(const struct tiered_search *search)
{
    return !search->on_thread;
}

int64_t tiered_search_end(const struct tiered_search *search)
{
    return search->local.to;
}

int64_t tiered_search_thread_us(const struct tiered_search *search)
{
    return search->thread_us + search->local.thread_us;
}

void tiered_search_free(struct tiered_search *search)
{
    if (search != NULL && search->on_thread) {
        search->abandoned = true;
    } else if (search != NULL) {
        tiered_reader_stop(&search->reader);
        if (search->block != NULL) {
            tiered_block_release(search->block);
        }
        time_search_fini(&search->local);
        mem_free(search);
    }
}
