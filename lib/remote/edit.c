/* Edits lists of remote segments; see edit.h. */
#include "remote/edit.h"

#include "base/grow.h"

/* ---- editing ---- */

static int64_t edit_base(const struct remote_edit *edit)
{
    if (edit->replaces_prefix) {
        return 0;
    }
    return edit->count == 0 ? INT64_MAX : edit->segments[0].base_offset;
}

static int64_t edit_end(const struct remote_edit *edit)
{
    return edit->count == 0 ? INT64_MAX : edit->segments[edit->count - 1].end_offset;
}

static bool removes(const struct remote_edit *edit, int64_t base_offset, int64_t end_offset)
{
    return end_offset <= edit->start_offset ||
           (base_offset >= edit_base(edit) && end_offset <= edit_end(edit));
}

bool remote_edit_opens(const struct remote_edit *edit, const struct remote_page *page)
{
    bool overlaps = page->base_offset < edit_end(edit) && page->end_offset > edit_base(edit);
    return !removes(edit, page->base_offset, page->end_offset) &&
           (overlaps || page->base_offset < edit->start_offset);
}

/* The new list, built from its oldest segment on. */
struct builder {
    const struct remote_edit *edit;
    struct arena *arena;
    struct remote_page *pages;
    size_t page_count;
    struct remote_manifest *new_pages;
    size_t new_page_count;
    struct remote_segment *loose; /* behind the last page; at most REMOTE_PAGE_SEGMENTS */
    size_t loose_count;
    int64_t end_offset; /* −1: it is empty */
    bool inserted;
    bool broken;
};

static void extend(struct builder *b, int64_t base_offset, int64_t end_offset)
{
    b->broken |= b->end_offset >= 0 && b->end_offset != base_offset;
    b->end_offset = end_offset;
}

static void list_page(struct builder *b, struct remote_page page)
{
    b->pages = GROW(b->arena, b->pages, b->page_count);
    b->pages[b->page_count++] = page;
}

static void close_page(struct builder *b)
{
    if (b->loose_count == 0) {
        return;
    }
    struct remote_manifest page = {
        .id = b->edit->new_id(b->edit->arg), .segments = b->loose, .segment_count = b->loose_count};
    b->new_pages = GROW(b->arena, b->new_pages, b->new_page_count);
    b->new_pages[b->new_page_count++] = page;
    list_page(b, remote_manifest_summary(&page));
    b->loose = NULL;
    b->loose_count = 0;
}

static void add_segment(struct builder *b, const struct remote_segment *segment)
{
    if (b->loose_count == REMOTE_PAGE_SEGMENTS) {
        close_page(b);
    }
    extend(b, segment->base_offset, segment->end_offset);
    b->loose = GROW(b->arena, b->loose, b->loose_count);
    b->loose[b->loose_count++] = *segment;
}

/* Adds the edit's segments if they come before what begins at `offset`. */
static void maybe_insert(struct builder *b, int64_t offset)
{
    if (b->inserted || offset < edit_base(b->edit)) {
        return;
    }
    b->inserted = true;
    for (size_t i = 0; i < b->edit->count; i++) {
        if (b->edit->segments[i].end_offset > b->edit->start_offset) {
            add_segment(b, &b->edit->segments[i]);
        }
    }
}

static void keep_segments(struct builder *b, const struct remote_manifest *from)
{
    for (size_t i = 0; i < from->segment_count; i++) {
        const struct remote_segment *segment = &from->segments[i];
        if (!removes(b->edit, segment->base_offset, segment->end_offset)) {
            maybe_insert(b, segment->base_offset);
            add_segment(b, segment);
        }
    }
}

bool remote_edit_apply(const struct remote_edit *edit, const struct remote_manifest *manifest,
                       struct arena *arena, struct remote_edited *out)
{
    struct builder b = {.edit = edit, .arena = arena, .end_offset = -1};
    const struct remote_manifest *opened = edit->opened;
    for (size_t i = 0; i < manifest->page_count; i++) {
        const struct remote_page *page = &manifest->pages[i];
        if (remote_edit_opens(edit, page)) {
            ASSERT(metadata_object_id_eq(opened->id, page->id));
            keep_segments(&b, opened++);
        } else if (!removes(edit, page->base_offset, page->end_offset)) {
            maybe_insert(&b, page->base_offset);
            close_page(&b);
            extend(&b, page->base_offset, page->end_offset);
            list_page(&b, *page);
        }
    }
    keep_segments(&b, manifest);
    maybe_insert(&b, INT64_MAX);
    *out = (struct remote_edited){.manifest = {.pages = b.pages,
                                               .page_count = b.page_count,
                                               .segments = b.loose,
                                               .segment_count = b.loose_count},
                                  .pages = b.new_pages,
                                  .page_count = b.new_page_count};
    if (b.end_offset >= 0) {
        out->manifest.id = edit->new_id(edit->arg);
    }
    return !b.broken;
}

/* ---- retention ---- */

int64_t remote_segment_newest_ms(const struct remote_segment *segment)
{
    if (segment->bytes == 0) {
        return 0; /* compaction has left nothing that could be too young */
    }
    return segment->max_timestamp >= 0 ? segment->max_timestamp : segment->copied_ms;
}

size_t remote_retention_count(struct remote_retention retention,
                              const struct remote_segment *segments, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        bool fits = retention.excess_bytes > 0 && retention.excess_bytes >= segments[i].bytes;
        if (!fits && remote_segment_newest_ms(&segments[i]) >= retention.expired_before_ms) {
            return i;
        }
        retention.excess_bytes -= segments[i].bytes;
    }
    return count;
}
