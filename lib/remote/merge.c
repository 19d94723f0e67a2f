/* Which small segments are merged, and how; see merge.h. */
#include "remote/merge.h"

#include "remote/edit.h"
#include "store/cleaning/cleaning.h"
#include "remote/segment.h"

enum { GROWING_GROUP_MIN = 8, CLOSED_GROUP_MIN = 4 };

/* ---- choosing ---- */

bool remote_merge_opens(const struct remote_merge_limits *limits, const struct remote_page *page)
{
    return page->end_offset > limits->from && page->segments >= CLOSED_GROUP_MIN &&
           page->bytes / page->segments < REMOTE_BLOCK_BYTES;
}

/* Beside one with timestamps, a segment without any would lose the time that it expires by. */
static bool expire_together(const struct remote_merge_limits *limits,
                            const struct remote_segment *a, const struct remote_segment *b)
{
    return (a->max_timestamp < 0) == (b->max_timestamp < 0) &&
           clean_same_period(limits->period_ms, remote_segment_newest_ms(a),
                             remote_segment_newest_ms(b));
}

/* It is empty if the first segment stays as it is. */
static struct remote_run first_group(const struct remote_merge_limits *limits,
                                     struct remote_run rest)
{
    int64_t left = min_i64(limits->bytes, REMOTE_BLOCK_BYTES);
    size_t count = 0;
    for (; count < rest.count; count++) {
        const struct remote_segment *segment = &rest.segments[count];
        left -= (int64_t)remote_segment_object_bytes(segment);
        if (left < 0 || !remote_segment_is_small(segment) || segment->base_offset < limits->from ||
            !expire_together(limits, rest.segments, segment)) {
            break;
        }
    }
    return (struct remote_run){rest.segments, count};
}

static struct remote_run longest_balanced_suffix(struct remote_run group)
{
    struct remote_run longest = {0};
    int64_t total = 0;
    int64_t largest = 0;
    for (size_t i = group.count; i-- > 0;) {
        total += group.segments[i].bytes;
        largest = max_i64(largest, group.segments[i].bytes);
        if (3 * largest <= 2 * total) {
            longest = (struct remote_run){&group.segments[i], group.count - i};
        }
    }
    return longest;
}

struct remote_run remote_merge_choose(const struct remote_merge_limits *limits,
                                      const struct remote_manifest *list, bool grows)
{
    for (size_t at = 0; at < list->segment_count;) {
        struct remote_run group =
            first_group(limits, (struct remote_run){&list->segments[at], list->segment_count - at});
        at += max_size(group.count, 1);
        bool is_growing = grows && at == list->segment_count;
        if (group.count >= (is_growing ? GROWING_GROUP_MIN : CLOSED_GROUP_MIN)) {
            return is_growing ? longest_balanced_suffix(group) : group;
        }
    }
    return (struct remote_run){0};
}

/* ---- merging ---- */

static bool lists(const struct remote_state *state, const struct store_aborted_txn *txn)
{
    for (size_t i = 0; i < state->aborted_count; i++) {
        if (state->aborted[i].producer_id == txn->producer_id &&
            state->aborted[i].first_offset == txn->first_offset) {
            return true;
        }
    }
    return false;
}

/* Does `other` list all that `one` has aborted across their boundary? */
static bool agrees(const struct remote_state *one, const struct remote_state *other,
                   int64_t boundary)
{
    for (size_t i = 0; i < one->aborted_count; i++) {
        if (remote_is_open_at(&one->aborted[i], boundary) && !lists(other, &one->aborted[i])) {
            return false;
        }
    }
    return true;
}

struct merger {
    struct remote_merged *out;
    struct arena arena;
    struct remote_state last; /* of the input that was added last */
    struct buf aborted;       /* struct store_aborted_txn, with their markers in those before */
};

static void keep_aborted(struct merger *m, int64_t markers_below)
{
    for (size_t i = 0; i < m->last.aborted_count; i++) {
        if (m->last.aborted[i].last_offset < markers_below) {
            buf_put(&m->aborted, &m->last.aborted[i], sizeof m->last.aborted[i]);
        }
    }
}

static enum err add_input(struct merger *m, const struct remote_segment *input, struct slice object)
{
    struct remote_footer footer;
    struct slice batches = slice_of(object.data, input->bytes);
    if (object.len != remote_segment_object_bytes(input)) {
        return ERR_CORRUPT;
    }
    TRY(remote_footer_decode(slice_of(object.data + input->bytes, input->footer_bytes), input,
                             &m->arena, &footer));
    if (footer.block_count != 1 || !remote_block_is_intact(footer.blocks, batches)) {
        return ERR_CORRUPT;
    }
    if (m->out->input > 0 && (!agrees(&m->last, &footer.state, input->base_offset) ||
                              !agrees(&footer.state, &m->last, input->base_offset))) {
        return ERR_UNSUPPORTED;
    }
    keep_aborted(m, input->base_offset);
    m->last = footer.state;
    buf_put_slice(&m->out->object, batches);
    m->out->segment.end_offset = input->end_offset;
    m->out->segment.copied_ms = max_i64(m->out->segment.copied_ms, input->copied_ms);
    return ERR_NONE;
}

/* The epochs and the producers are those at the end of the last input. */
static enum err merge_all(struct merger *m, struct remote_run run, const struct buf *objects)
{
    for (size_t i = 0; i < run.count; i++) {
        m->out->input = i;
        TRY(add_input(m, &run.segments[i], buf_slice(&objects[i])));
    }
    keep_aborted(m, INT64_MAX);
    struct remote_state state = m->last;
    state.aborted = (const void *)m->aborted.data;
    state.aborted_count = m->aborted.len / sizeof *state.aborted;
    return remote_segment_seal(&m->out->object, &state, &m->out->segment);
}

enum err remote_merge(struct remote_run run, const struct buf *objects, struct remote_merged *out)
{
    struct merger m = {.out = out};
    *out = (struct remote_merged){.segment.base_offset = run.segments[0].base_offset};
    enum err e = merge_all(&m, run, objects);
    buf_fini(&m.aborted);
    arena_fini(&m.arena);
    return e;
}
