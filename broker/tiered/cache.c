/* The getters of the cache: which bytes of an object each needs, and how they are checked. */
#include "broker/tiered/cache_private.h"

/* A read walks over the batch headers in so many bytes. */
enum { MARK_INTERVAL_BYTES = 16 << 10 };

/* ---- manifests and pages ---- */

static enum err decode_manifest(struct cache_entry *entry)
{
    enum err e = remote_manifest_decode(buf_slice(&entry->body), entry->request.object.id,
                                        &entry->arena, &entry->content.manifest);
    buf_fini(&entry->body);
    return e;
}

static struct cache_request manifest_request(const struct remote_object *object)
{
    return (struct cache_request){.kind = object->kind == REMOTE_PAGE ? CACHE_PAGE : CACHE_MANIFEST,
                                  .object = *object,
                                  .decode = decode_manifest};
}

enum err tiered_cache_manifest(struct tiered_cache *cache, const struct remote_object *object,
                               struct tiered_wait *wait, const struct remote_manifest **out)
{
    struct cache_request request = manifest_request(object);
    struct cache_entry *entry = NULL;
    TRY(cache_get(cache, &request, wait, &entry));
    *out = &entry->content.manifest;
    return ERR_NONE;
}

static bool has_offset(const struct remote_manifest *manifest, int64_t offset)
{
    return remote_manifest_page(manifest, offset) != NULL ||
           remote_manifest_segment(manifest, offset) != NULL;
}

static enum err manifest_at(struct tiered_cache *cache, const struct tiered_position *position,
                            struct tiered_wait *wait, const struct remote_manifest **out)
{
    struct remote_object object = {position->partition, REMOTE_MANIFEST, position->manifest};
    enum err e = tiered_cache_manifest(cache, &object, wait, out);
    if (e != ERR_WOULD_BLOCK || !position->older_will_do) {
        return e;
    }
    *out = cache_last_manifest(cache, &position->partition);
    if (*out == NULL || !has_offset(*out, position->offset)) {
        return e;
    }
    if (wait != NULL) {
        list_remove(&wait->node);
    }
    return ERR_NONE;
}

enum err tiered_cache_find(struct tiered_cache *cache, const struct tiered_position *position,
                           struct tiered_wait *wait, struct remote_segment *out)
{
    const struct remote_manifest *manifest = NULL;
    TRY(manifest_at(cache, position, wait, &manifest));
    const struct remote_page *page = remote_manifest_page(manifest, position->offset);
    if (page != NULL) {
        struct remote_object object = {position->partition, REMOTE_PAGE, page->id};
        TRY(tiered_cache_manifest(cache, &object, wait, &manifest));
    }
    const struct remote_segment *segment = remote_manifest_segment(manifest, position->offset);
    if (segment == NULL) {
        return ERR_CORRUPT;
    }
    *out = *segment;
    return ERR_NONE;
}

/* ---- blocks ---- */

static enum err decode_block(struct cache_entry *entry)
{
    struct slice bytes = buf_slice(&entry->body);
    if (!remote_block_is_intact(&entry->request.block, bytes)) {
        return ERR_CORRUPT;
    }
    struct tiered_mark *marks =
        ARENA_ARRAY(&entry->arena, (bytes.len / MARK_INTERVAL_BYTES) + 1, struct tiered_mark);
    size_t count = 0;
    for (size_t at = 0; at < bytes.len;) {
        struct store_batch batch;
        size_t rest = bytes.len - at;
        TRY(store_batch_parse(slice_of(bytes.data + at, min_size(rest, WIRE_BATCH_HEADER)),
                              &batch));
        if (batch.size > rest) {
            return ERR_CORRUPT;
        }
        if (count == 0 || at - marks[count - 1].position >= MARK_INTERVAL_BYTES) {
            marks[count++] = (struct tiered_mark){batch.last_offset, (uint32_t)at};
        }
        at += batch.size;
    }
    entry->content.block = (struct tiered_block){bytes, marks, count};
    return ERR_NONE;
}

static struct cache_request block_request(const struct tiered_block_ref *ref)
{
    return (struct cache_request){.kind = CACHE_BLOCK,
                                  .object = {ref->partition, REMOTE_SEGMENT, ref->segment},
                                  .range = {ref->block.position, ref->block.size},
                                  .decode = decode_block,
                                  .block = ref->block};
}

enum err tiered_cache_block(struct tiered_cache *cache, const struct tiered_block_ref *ref,
                            struct tiered_wait *wait, struct tiered_block **out)
{
    struct cache_request request = block_request(ref);
    struct cache_entry *entry = NULL;
    TRY(cache_get(cache, &request, wait, &entry));
    *out = &entry->content.block;
    return ERR_NONE;
}

/* ---- footers ---- */

/* The body may begin with the segment's batches. */
static enum err decode_footer(struct cache_entry *entry)
{
    const struct remote_segment *segment = &entry->request.segment;
    entry->body.len -= segment->footer_bytes;
    return remote_footer_decode(slice_of(entry->body.data + entry->body.len, segment->footer_bytes),
                                segment, &entry->arena, &entry->content.footer);
}

static void pass_on_batches(struct cache_entry *entry)
{
    const struct remote_object *object = &entry->request.object;
    if (entry->body.len > 0 && entry->content.footer.block_count == 1 && !entry->forgotten) {
        struct cache_request request = block_request(&(struct tiered_block_ref){
            object->partition, object->id, entry->content.footer.blocks[0]});
        cache_add(entry->cache, &request, &entry->body);
    }
    buf_fini(&entry->body);
}

static struct cache_request footer_request(const struct remote_partition *partition,
                                           const struct remote_segment *segment)
{
    return (struct cache_request){.kind = CACHE_FOOTER,
                                  .object = {*partition, REMOTE_SEGMENT, segment->id},
                                  .range = {segment->bytes, segment->footer_bytes},
                                  .decode = decode_footer,
                                  .decoded = pass_on_batches,
                                  .segment = *segment};
}

static enum err get_footer(struct tiered_cache *cache, const struct cache_request *request,
                           struct tiered_wait *wait, const struct remote_footer **out)
{
    struct cache_entry *entry = NULL;
    TRY(cache_get(cache, request, wait, &entry));
    *out = &entry->content.footer;
    return ERR_NONE;
}

enum err tiered_cache_footer(struct tiered_cache *cache, const struct remote_partition *partition,
                             const struct remote_segment *segment, struct tiered_wait *wait,
                             const struct remote_footer **out)
{
    struct cache_request request = footer_request(partition, segment);
    return get_footer(cache, &request, wait, out);
}

enum err tiered_cache_open(struct tiered_cache *cache, const struct remote_partition *partition,
                           const struct remote_segment *segment, struct tiered_wait *wait,
                           const struct remote_footer **out)
{
    struct cache_request request = footer_request(partition, segment);
    uint64_t bytes = remote_segment_object_bytes(segment);
    if (remote_segment_is_small(segment) && cache_has_spare(cache, CACHE_FOOTER, (int64_t)bytes) &&
        cache_has_spare(cache, CACHE_BLOCK, (int64_t)bytes)) {
        request.range = (struct objects_range){0, bytes};
    }
    return get_footer(cache, &request, wait, out);
}

/* ---- uploads ---- */

static void add_copy(struct tiered_cache *cache, struct cache_request request, struct slice bytes)
{
    struct buf body = {0};
    buf_put_slice(&body, bytes);
    cache_add(cache, &request, &body);
}

void tiered_cache_add_manifest(struct tiered_cache *cache, const struct remote_object *object,
                               struct slice bytes)
{
    add_copy(cache, manifest_request(object), bytes);
}

void tiered_cache_add_footer(struct tiered_cache *cache, const struct remote_partition *partition,
                             const struct remote_segment *segment, struct slice object)
{
    add_copy(cache, footer_request(partition, segment),
             slice_of(object.data + segment->bytes, segment->footer_bytes));
}
