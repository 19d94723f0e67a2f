/* Weighted interval scheduling over segments; see cover.h.
 *
 * The lost manifest of a compacted topic stays unproven if there are rounds of compaction from
 * before and after it, and no other manifest of its own round is in the store. For more than 256
 * segments it may be so even then. */
#include "remote/cover.h"

#include <stdlib.h>

#include "base/grow.h"
#include "base/mem.h"
#include "base/search.h"

struct candidates {
    const struct remote_hole *hole;
    struct remote_segment *items; /* by base offset */
    size_t count;
};

/* The best choice among a candidate and all behind it. */
struct choice {
    int64_t offsets;
    int64_t bytes;
    bool takes_it;
};

static int by_base(const void *left, const void *right)
{
    const struct remote_segment *a = left;
    const struct remote_segment *b = right;
    if (a->base_offset != b->base_offset) {
        return a->base_offset < b->base_offset ? -1 : 1;
    }
    /* The last of equal segments is chosen: the one to which a restore has added aborts. */
    if (a->footer_bytes != b->footer_bytes) {
        return a->footer_bytes < b->footer_bytes ? -1 : 1;
    }
    return (a->id.random > b->id.random) - (a->id.random < b->id.random);
}

static size_t first_from(const struct candidates *c, int64_t offset)
{
    return BISECT(i, c->count, c->items[i].base_offset < offset);
}

/* A list keeps segments below the log start for a while, and their size counts. */
static bool has_size(const struct candidates *c, int64_t base_offset, int64_t bytes)
{
    for (size_t i = first_from(c, base_offset); i-- > 0 && bytes < c->hole->bytes;) {
        if (c->items[i].end_offset == base_offset) {
            base_offset = c->items[i].base_offset;
            bytes += c->items[i].bytes;
        }
    }
    return bytes == c->hole->bytes;
}

static struct remote_cover choose(const struct candidates *c, bool smallest, struct arena *arena)
{
    struct remote_range range = c->hole->range;
    struct choice *best = mem_zalloc(c->count + 1, sizeof *best);
    for (size_t i = c->count; i-- > 0;) {
        const struct remote_segment *s = &c->items[i];
        const struct choice *rest = &best[first_from(c, s->end_offset)];
        int64_t offsets = s->end_offset - max_i64(s->base_offset, range.from);
        struct choice with = {rest->offsets + offsets, rest->bytes + s->bytes, true};
        struct choice without = {best[i + 1].offsets, best[i + 1].bytes, false};
        bool has_better_size = smallest ? with.bytes < without.bytes : with.bytes > without.bytes;
        bool is_better =
            with.offsets == without.offsets ? has_better_size : with.offsets > without.offsets;
        best[i] = offsets > 0 && is_better ? with : without;
    }
    struct remote_segment *chosen = NULL;
    size_t count = 0;
    for (size_t i = 0; i < c->count;) {
        if (best[i].takes_it) {
            chosen = GROW(arena, chosen, count);
            chosen[count++] = c->items[i];
            i = first_from(c, c->items[i].end_offset);
        } else {
            i++;
        }
    }
    bool has_gaps = count == 0 || best[0].offsets < range.to - range.from;
    bool is_exact = !has_gaps && has_size(c, chosen[0].base_offset, best[0].bytes);
    mem_free(best);
    return (struct remote_cover){chosen, count, has_gaps, is_exact};
}

struct remote_cover remote_cover(const struct remote_hole *hole, const struct remote_segment *found,
                                 size_t count, struct arena *arena)
{
    struct candidates c = {hole, mem_zalloc(count + 1, sizeof *found), 0};
    for (size_t i = 0; i < count; i++) {
        if (found[i].end_offset <= hole->range.to &&
            (hole->is_log_start || found[i].base_offset >= hole->range.from)) {
            c.items[c.count++] = found[i];
        }
    }
    qsort(c.items, c.count, sizeof *c.items, by_base);
    struct remote_cover preferred = choose(&c, hole->is_compacted, arena);
    struct remote_cover other = choose(&c, !hole->is_compacted, arena);
    mem_free(c.items);
    return other.is_exact && !preferred.is_exact ? other : preferred;
}

struct remote_segment remote_placeholder(struct remote_range range, int64_t now_ms)
{
    /* Retention would take an empty segment at once. */
    return (struct remote_segment){.id = {.generation = 1, .random = (uint64_t)range.from},
                                   .base_offset = range.from,
                                   .end_offset = range.to,
                                   .max_timestamp = -1,
                                   .copied_ms = now_ms,
                                   .bytes = 1};
}
