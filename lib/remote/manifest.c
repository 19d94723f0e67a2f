/* Encodes, decodes and searches manifests. */
#include "remote/manifest.h"

#include "remote/frame.h"
#include "base/search.h"

#define MAGIC "CRMF"

enum { PAGE_BYTES = 52, SEGMENT_BYTES = 56 };

/* `*end` is that of the range before, or −1. */
static bool follows(int64_t *end, int64_t base_offset, int64_t end_offset)
{
    bool meets = base_offset >= 0 && base_offset < end_offset && (*end < 0 || *end == base_offset);
    *end = end_offset;
    return meets;
}

static bool is_contiguous(const struct remote_manifest *m)
{
    int64_t end = -1;
    for (size_t i = 0; i < m->page_count; i++) {
        if (!follows(&end, m->pages[i].base_offset, m->pages[i].end_offset)) {
            return false;
        }
    }
    for (size_t i = 0; i < m->segment_count; i++) {
        if (!follows(&end, m->segments[i].base_offset, m->segments[i].end_offset)) {
            return false;
        }
    }
    return true;
}

/* So that their sum cannot overflow. */
static bool has_possible_sizes(const struct remote_manifest *m)
{
    int64_t left = INT64_MAX / 2;
    for (size_t i = 0; i < m->page_count; i++) {
        if (m->pages[i].bytes < 0 || m->pages[i].bytes > left) {
            return false;
        }
        left -= m->pages[i].bytes;
    }
    return true;
}

static void put_id(struct buf *out, struct metadata_object_id id)
{
    buf_put_i32(out, id.generation);
    buf_put_i32(out, id.leader_epoch);
    buf_put_u64(out, id.random);
}

static struct metadata_object_id read_id(struct reader *in)
{
    struct metadata_object_id id;
    id.generation = reader_i32(in);
    id.leader_epoch = reader_i32(in);
    id.random = reader_u64(in);
    return id;
}

void remote_manifest_encode(const struct remote_manifest *manifest, struct buf *out)
{
    ASSERT(is_contiguous(manifest));
    size_t begin = remote_frame_begin(out, MAGIC);
    put_id(out, manifest->id);
    buf_put_u32(out, (uint32_t)manifest->page_count);
    for (size_t i = 0; i < manifest->page_count; i++) {
        const struct remote_page *page = &manifest->pages[i];
        put_id(out, page->id);
        buf_put_i64(out, page->base_offset);
        buf_put_i64(out, page->end_offset);
        buf_put_i64(out, page->max_timestamp);
        buf_put_i64(out, page->bytes);
        buf_put_u32(out, page->segments);
    }
    buf_put_u32(out, (uint32_t)manifest->segment_count);
    for (size_t i = 0; i < manifest->segment_count; i++) {
        const struct remote_segment *segment = &manifest->segments[i];
        put_id(out, segment->id);
        buf_put_i64(out, segment->base_offset);
        buf_put_i64(out, segment->end_offset);
        buf_put_i64(out, segment->max_timestamp);
        buf_put_i64(out, segment->copied_ms);
        buf_put_u32(out, segment->bytes);
        buf_put_u32(out, segment->footer_bytes);
    }
    remote_frame_end(out, begin);
}

enum err remote_manifest_decode(struct slice bytes, struct metadata_object_id id,
                                struct arena *arena, struct remote_manifest *out)
{
    struct reader in;
    TRY(remote_frame_open(bytes, MAGIC, &in));
    out->id = read_id(&in);
    out->page_count = remote_frame_count(&in, PAGE_BYTES);
    struct remote_page *pages = arena_array(arena, out->page_count, sizeof *pages);
    for (size_t i = 0; i < out->page_count; i++) {
        pages[i].id = read_id(&in);
        pages[i].base_offset = reader_i64(&in);
        pages[i].end_offset = reader_i64(&in);
        pages[i].max_timestamp = reader_i64(&in);
        pages[i].bytes = reader_i64(&in);
        pages[i].segments = reader_u32(&in);
    }
    out->segment_count = remote_frame_count(&in, SEGMENT_BYTES);
    struct remote_segment *segments = arena_array(arena, out->segment_count, sizeof *segments);
    for (size_t i = 0; i < out->segment_count; i++) {
        segments[i].id = read_id(&in);
        segments[i].base_offset = reader_i64(&in);
        segments[i].end_offset = reader_i64(&in);
        segments[i].max_timestamp = reader_i64(&in);
        segments[i].copied_ms = reader_i64(&in);
        segments[i].bytes = reader_u32(&in);
        segments[i].footer_bytes = reader_u32(&in);
    }
    out->pages = pages;
    out->segments = segments;
    TRY(remote_frame_close(&in));
    return metadata_object_id_eq(out->id, id) && is_contiguous(out) && has_possible_sizes(out)
               ? ERR_NONE
               : ERR_CORRUPT;
}

static void add(struct remote_page *sum, const struct remote_page *part)
{
    if (sum->base_offset < 0) {
        sum->base_offset = part->base_offset;
    }
    sum->end_offset = part->end_offset;
    sum->max_timestamp = max_i64(sum->max_timestamp, part->max_timestamp);
    sum->bytes += part->bytes;
    sum->segments += part->segments;
}

struct remote_page remote_manifest_summary(const struct remote_manifest *manifest)
{
    struct remote_page sum = {
        .id = manifest->id, .base_offset = -1, .end_offset = -1, .max_timestamp = -1};
    for (size_t i = 0; i < manifest->page_count; i++) {
        add(&sum, &manifest->pages[i]);
    }
    for (size_t i = 0; i < manifest->segment_count; i++) {
        const struct remote_segment *s = &manifest->segments[i];
        add(&sum, &(struct remote_page){s->id, s->base_offset, s->end_offset, s->max_timestamp,
                                        s->bytes, 1});
    }
    return sum;
}

const struct remote_page *remote_manifest_page(const struct remote_manifest *manifest,
                                               int64_t offset)
{
    size_t low = BISECT(i, manifest->page_count, manifest->pages[i].end_offset <= offset);
    bool found = low < manifest->page_count && manifest->pages[low].base_offset <= offset;
    return found ? &manifest->pages[low] : NULL;
}

const struct remote_segment *remote_manifest_segment(const struct remote_manifest *manifest,
                                                     int64_t offset)
{
    for (size_t i = 0; i < manifest->segment_count; i++) {
        const struct remote_segment *segment = &manifest->segments[i];
        if (segment->base_offset <= offset && offset < segment->end_offset) {
            return segment;
        }
    }
    return NULL;
}
