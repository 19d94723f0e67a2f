/* Encodes a new list from a report; see rewrite.h. */
#include "remote/upkeep/rewrite.h"

#include "base/grow.h"
#include "proto/kafka/batch.h"

struct writer {
    const struct remote_report *report;
    struct metadata_object_id id;
    struct prng *prng;
    struct arena *arena;
    struct remote_upload *uploads;
    size_t count;
};

static struct metadata_object_id new_id(void *arg)
{
    struct writer *w = arg;
    w->id.random = prng_next(w->prng);
    return w->id;
}

static void take_body(struct writer *w, enum remote_kind kind, struct metadata_object_id id,
                      struct buf *body)
{
    struct remote_object object = {w->report->partition, kind, id};
    w->uploads = GROW(w->arena, w->uploads, w->count);
    w->uploads[w->count++] =
        (struct remote_upload){remote_key(&object), arena_dup(w->arena, buf_slice(body))};
    buf_fini(body);
}

static void add_list(struct writer *w, enum remote_kind kind, const struct remote_manifest *list)
{
    struct buf body = {0};
    remote_manifest_encode(list, &body);
    take_body(w, kind, list->id, &body);
}

/* It has no producers: their state before the range would refuse their next batches, and keep
 * transactions open whose markers are lost. Replicas compare the last epoch with the pointer's. */
static struct remote_state state_behind(const struct writer *w, struct remote_range lost)
{
    const struct remote_state *known = &w->report->last;
    const struct metadata_remote *pointer = &w->report->pointer;
    struct remote_epoch *epochs =
        ARENA_ARRAY(w->arena, known->epoch_count + 1, struct remote_epoch);
    bool is_end = lost.to == pointer->end_offset && pointer->end_epoch >= 0;
    size_t count = 0;
    while (count < known->epoch_count &&
           known->epochs[count].start_offset < (is_end ? lost.from : lost.to)) {
        epochs[count] = known->epochs[count];
        count++;
    }
    if (is_end && (count == 0 || epochs[count - 1].epoch < pointer->end_epoch)) {
        epochs[count++] = (struct remote_epoch){pointer->end_epoch, lost.to - 1};
    }
    return (struct remote_state){.epochs = epochs, .epoch_count = count};
}

/* Without its marker, a local log would not index an abort, and a consumer would take the
 * producer's later records for aborted. Transactions whose markers lie behind the range stay open.
 */
static void carry_aborts(const struct remote_state *open, const struct remote_segment *last,
                         struct remote_state *state, struct buf *body)
{
    size_t ended = 0;
    for (int64_t next = 0;
         ended < open->aborted_count && open->aborted[ended].last_offset < last->end_offset;
         ended++) {
        const struct store_producer_entry *p = &open->producers[ended];
        int64_t offset = open->aborted[ended].last_offset;
        size_t at = body->len;
        if (offset >= next) { /* nothing keeps a footer from listing one twice */
            wire_txn_marker_build(
                (struct wire_txn_marker){p->producer_id, p->producer_epoch,
                                         .timestamp = remote_segment_newest_ms(last)},
                body);
            wire_batch_stamp(body->data + at, offset, remote_state_epoch_at(state, offset));
        }
        next = offset + 1;
    }
    state->aborted = open->aborted;
    state->aborted_count = open->aborted_count;
    state->producer_count = open->producer_count - ended;
    state->producers = state->producer_count == 0 ? NULL : &open->producers[ended];
}

/* `last` is the last segment of the lost range with that index. */
static struct remote_segment give_up(struct writer *w, size_t index,
                                     const struct remote_segment *last)
{
    struct remote_range lost = w->report->lost[index];
    struct remote_segment segment = {new_id(w), lost.from, lost.to, .copied_ms = last->copied_ms};
    struct remote_state state = state_behind(w, lost);
    struct buf body = {0};
    carry_aborts(&w->report->open_aborts[index], last, &state, &body);
    enum err e = remote_segment_seal(&body, &state, &segment);
    ASSERT(e == ERR_NONE);
    take_body(w, REMOTE_SEGMENT, segment.id, &body);
    return segment;
}

struct remote_rewrite remote_rewrite(const struct remote_report *report,
                                     struct metadata_object_id writer, struct prng *prng,
                                     struct arena *arena)
{
    struct writer w = {.report = report, .id = writer, .prng = prng, .arena = arena};
    struct remote_segment *segments = ARENA_ARRAY(arena, report->count, struct remote_segment);
    struct remote_edit edit = {.segments = segments, .new_id = new_id, .arg = &w};
    size_t lost = 0;
    for (size_t i = 0; i < report->count; i++) {
        const struct remote_segment *segment = &report->segments[i];
        if (lost == report->lost_count || segment->end_offset <= report->lost[lost].from) {
            segments[edit.count++] = *segment;
        } else if (segment->end_offset == report->lost[lost].to) {
            segments[edit.count++] = give_up(&w, lost++, segment);
        }
    }
    struct remote_edited edited;
    bool meet = remote_edit_apply(&edit, &(struct remote_manifest){0}, arena, &edited);
    ASSERT(meet);
    for (size_t i = 0; i < edited.page_count; i++) {
        add_list(&w, REMOTE_PAGE, &edited.pages[i]);
    }
    add_list(&w, REMOTE_MANIFEST, &edited.manifest);
    struct remote_page sum = remote_manifest_summary(&edited.manifest);
    struct remote_rewrite out = {w.uploads, w.count, report->pointer};
    out.pointer.manifest = sum.id;
    out.pointer.bytes = sum.bytes;
    out.pointer.segments = sum.segments;
    out.pointer.damage = (struct metadata_damage){0};
    return out;
}
