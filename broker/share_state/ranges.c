/* See ranges.h. */
#include "broker/share_state/ranges.h"

#include "base/mem.h"
#include "proto/kafka/wire.h"

void share_ranges_fini(struct share_ranges *ranges)
{
    mem_free(ranges->items);
    *ranges = (struct share_ranges){0};
}

bool share_ranges_are_valid(const struct share_range *items, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct share_range *r = &items[i];
        if (r->first < 0 || r->last < r->first || r->last == INT64_MAX ||
            r->state < SHARE_AVAILABLE || r->state > SHARE_ARCHIVED) {
            return false;
        }
    }
    return true;
}

/* A position in ranges that ascend. */
struct cursor {
    const struct share_range *items;
    size_t count;
};

/* The first range that ends at `offset` or later; behind the last one, one that never begins. */
static struct share_range seek(struct cursor *c, int64_t offset)
{
    while (c->count > 0 && c->items->last < offset) {
        c->items++;
        c->count--;
    }
    return c->count > 0 ? *c->items : (struct share_range){.first = INT64_MAX, .last = INT64_MAX};
}

static bool wins(struct share_range a, struct share_range b)
{
    return a.delivery_count != b.delivery_count ? a.delivery_count > b.delivery_count
                                                : a.state > b.state;
}

static void append(struct share_ranges *out, struct share_range next)
{
    struct share_range *last = &out->items[out->count > 0 ? out->count - 1 : 0];
    if (out->count > 0 && last->last + 1 == next.first && last->state == next.state &&
        last->delivery_count == next.delivery_count) {
        last->last = next.last;
    } else {
        out->items[out->count++] = next;
    }
}

/* One sweep over both, from boundary to boundary. */
static struct share_ranges overlay(struct cursor old, struct cursor added, int64_t offset)
{
    struct share_ranges out = {mem_alloc(2 * (old.count + added.count) * sizeof *out.items), 0};
    for (;;) {
        struct share_range a = seek(&old, offset);
        struct share_range b = seek(&added, offset);
        offset = max_i64(offset, min_i64(a.first, b.first));
        if (offset == INT64_MAX) {
            break;
        }
        bool in_a = a.first <= offset;
        bool in_b = b.first <= offset;
        struct share_range piece = in_a && (!in_b || wins(a, b)) ? a : b;
        piece.first = offset;
        piece.last = min_i64(in_a ? a.last : a.first - 1, in_b ? b.last : b.first - 1);
        append(&out, piece);
        offset = piece.last + 1;
    }
    if (out.count == 0) {
        share_ranges_fini(&out);
    } else {
        out.items = mem_realloc(out.items, out.count * sizeof *out.items);
    }
    return out;
}

void share_ranges_merge(struct share_ranges *ranges, const struct share_range *items, size_t count,
                        int64_t start_offset)
{
    size_t done = 0;
    do {
        size_t end = min_size(done + 1, count);
        while (end < count && items[end].first > items[end - 1].last) {
            end++;
        }
        struct cursor run = {done < count ? &items[done] : NULL, end - done};
        struct share_ranges merged =
            overlay((struct cursor){ranges->items, ranges->count}, run, start_offset);
        share_ranges_fini(ranges);
        *ranges = merged;
        done = end;
    } while (done < count);
}

void share_state_advance(struct share_state *state, const struct share_state *write)
{
    bool counts_more =
        write->start_offset == state->start_offset && write->complete_count > state->complete_count;
    if (write->start_offset > state->start_offset || counts_more) {
        state->start_offset = write->start_offset;
        state->complete_count = write->complete_count;
    }
}

struct share_range *share_ranges_copy(const struct share_range *items, size_t count,
                                      struct arena *arena)
{
    return count == 0 ? NULL
                      : memcpy(ARENA_ARRAY(arena, count, struct share_range), items,
                               count * sizeof *items);
}

struct wire_state_batch *share_ranges_to_wire(const struct share_range *items, size_t count,
                                              struct arena *arena)
{
    struct wire_state_batch *batches = ARENA_ARRAY(arena, count, struct wire_state_batch);
    for (size_t i = 0; i < count; i++) {
        batches[i] = (struct wire_state_batch){items[i].first, items[i].last, items[i].state,
                                               items[i].delivery_count};
    }
    return batches;
}

struct share_range *share_ranges_from_wire(const struct wire_state_batch *batches, size_t count,
                                           struct arena *arena)
{
    struct share_range *items = ARENA_ARRAY(arena, count, struct share_range);
    for (size_t i = 0; i < count; i++) {
        items[i] = (struct share_range){batches[i].first_offset, batches[i].last_offset,
                                        batches[i].delivery_state, batches[i].delivery_count};
    }
    return items;
}
