/* See compact.h. */
#include "remote/compact.h"

#include <stdlib.h>

#include "base/mem.h"
#include "proto/kafka/legacy.h"
#include "remote/edit.h"

enum { UNFOLDED_BYTES_MAX = 128 << 20 };

/* The segments that become one. It always ends where an old one did, whose footer has the epochs
 * and the producers at that offset. */
struct output {
    struct buf object;
    struct buf aborted; /* struct store_aborted_txn, of the markers in it */
    struct remote_segment segment;
    size_t inputs;
    bool changed;
    int64_t newest_ms; /* of the first input that has left a batch in it */
};

struct remote_compaction {
    struct remote_compaction_options options;
    enum remote_compaction_need need;
    bool copies;    /* the map is complete */
    int64_t offset; /* the segments below it have been read, in this pass */

    struct clean_map map;
    struct clean_txns txns;
    struct clean_filter filter;
    struct arena batch_memory;
    struct buf converted;
    struct buf filtered;

    /* The segment that is being read, or was read last. */
    struct remote_segment input;
    struct remote_footer footer;
    struct arena footer_memory;
    size_t block;

    struct output output;
    struct store_cleaning_sums sums;
};

static int by_id(const void *a, const void *b)
{
    int64_t x = ((const struct clean_producer *)a)->id;
    int64_t y = ((const struct clean_producer *)b)->id;
    return (x > y) - (x < y);
}

struct remote_compaction *remote_compaction_new(const struct remote_compaction_options *options)
{
    const struct store_clean_options *o = &options->clean;
    ASSERT(options->start_offset <= o->range.from);
    ASSERT(o->range.from < o->range.to);
    struct remote_compaction *c = MEM_NEW(struct remote_compaction);
    c->options = *options;
    c->offset = o->range.from;
    clean_map_init(&c->map,
                   &(struct clean_map_options){.keys = (uint64_t)(o->range.to - o->range.from),
                                               .bytes_max = o->map_bytes,
                                               .load_max = o->map_load,
                                               .secret = o->secret});
    if (o->producers_count > 0) {
        qsort(o->take_producers, o->producers_count, sizeof *o->take_producers, by_id);
    }
    c->filter = (struct clean_filter){.map = &c->map,
                                      .dirty_from = o->range.from,
                                      .map_end = o->range.from,
                                      .txns = &c->txns,
                                      .producers = o->take_producers,
                                      .producers_count = o->producers_count,
                                      .evicted = o->evicted,
                                      .high_watermark = o->range.to,
                                      .now_ms = o->now_ms,
                                      .delete_retention_ms = o->delete_retention_ms};
    return c;
}

static void output_reset(struct output *output)
{
    buf_fini(&output->object);
    buf_fini(&output->aborted);
    *output = (struct output){0};
}

void remote_compaction_free(struct remote_compaction *c)
{
    if (c == NULL) {
        return;
    }
    output_reset(&c->output);
    clean_map_fini(&c->map);
    clean_txns_fini(&c->txns);
    arena_fini(&c->batch_memory);
    arena_fini(&c->footer_memory);
    buf_fini(&c->converted);
    buf_fini(&c->filtered);
    mem_free(c->options.clean.take_producers);
    mem_free(c);
}

struct remote_compaction_step remote_compaction_step(const struct remote_compaction *c)
{
    struct remote_compaction_step step = {.need = c->need, .offset = c->offset};
    if (c->need == REMOTE_COMPACTION_BLOCK) {
        step.segment = c->input.id;
        step.blocks = &c->footer.blocks[c->block];
        step.block_count = c->footer.block_count - c->block;
    }
    return step;
}

const struct store_cleaning_sums *remote_compaction_sums(const struct remote_compaction *c)
{
    return &c->sums;
}

/* ---- from segment to segment ---- */

static void begin_copying(struct remote_compaction *c)
{
    c->copies = true;
    c->offset = c->options.start_offset;
    c->need = REMOTE_COMPACTION_SEGMENT;
}

static void go_to_block(struct remote_compaction *c, size_t block)
{
    c->block = block;
    if (block < c->footer.block_count) {
        c->need = REMOTE_COMPACTION_BLOCK;
        return;
    }
    c->offset = c->input.end_offset;
    c->need = REMOTE_COMPACTION_SEGMENT;
    if (!c->copies) {
        c->filter.map_end = c->offset;
        if (c->offset >= c->options.clean.range.to) {
            begin_copying(c);
        }
    } else if (c->offset >= c->filter.map_end) {
        c->need = REMOTE_COMPACTION_SEAL;
    }
}

static bool can_merge(const struct remote_compaction *c, const struct remote_segment *segment)
{
    const struct output *output = &c->output;
    return output->object.len == 0 || segment->bytes == 0 ||
           ((int64_t)(output->object.len + segment->bytes) <= c->options.segment_bytes &&
            clean_same_period(c->options.clean.period_ms, output->newest_ms,
                              remote_segment_newest_ms(segment)));
}

static void merge(struct remote_compaction *c, const struct remote_segment *segment)
{
    struct output *output = &c->output;
    if (output->inputs++ == 0) {
        output->segment.base_offset = segment->base_offset;
    }
    if (output->object.len == 0) {
        output->newest_ms = remote_segment_newest_ms(segment);
    }
    output->segment.end_offset = segment->end_offset;
    output->segment.copied_ms = max_i64(output->segment.copied_ms, segment->copied_ms);
    c->sums.segments_read++;
}

static const void *keep(struct remote_compaction *c, const void *items, size_t count, size_t size)
{
    void *copy = arena_array(&c->footer_memory, count, size);
    return count == 0 ? copy : memcpy(copy, items, count * size);
}

static void keep_footer(struct remote_compaction *c, const struct remote_footer *footer)
{
    const struct remote_state *from = &footer->state;
    struct remote_state *to = &c->footer.state;
    arena_reset(&c->footer_memory);
    c->footer = *footer;
    c->footer.blocks = keep(c, footer->blocks, footer->block_count, sizeof *footer->blocks);
    to->epochs = keep(c, from->epochs, from->epoch_count, sizeof *from->epochs);
    to->aborted = keep(c, from->aborted, from->aborted_count, sizeof *from->aborted);
    to->producers = keep(c, from->producers, from->producer_count, sizeof *from->producers);
}

/* Each footer lists all that its batches need. Which producers have data goes on from segment to
 * segment. */
static void load_aborted(struct clean_txns *txns, const struct remote_state *state)
{
    struct store_aborted_txn *list = mem_zalloc(state->aborted_count + 1, sizeof *list);
    for (size_t i = 0; i < state->aborted_count; i++) {
        list[i] = state->aborted[i];
    }
    struct map seen = txns->seen;
    txns->seen = (struct map){0};
    clean_txns_fini(txns);
    clean_txns_init(txns, list, state->aborted_count);
    txns->seen = seen;
}

void remote_compaction_enter(struct remote_compaction *c, const struct remote_segment *segment,
                             const struct remote_footer *footer)
{
    ASSERT(c->need == REMOTE_COMPACTION_SEGMENT);
    if (c->copies && !can_merge(c, segment)) {
        c->need = REMOTE_COMPACTION_SEAL; /* then the segment is asked for again */
        return;
    }
    if (c->copies) {
        merge(c, segment);
    }
    c->input = *segment;
    keep_footer(c, footer);
    load_aborted(&c->txns, &footer->state);
    go_to_block(c, c->copies ? 0 : remote_footer_find(footer, c->offset));
}

/* ---- batches ---- */

static enum err note_batch(struct remote_compaction *c, const struct wire_batch *batch, bool *fits)
{
    int64_t from = c->options.clean.range.from;
    if (wire_batch_last_offset(batch) < from) {
        return ERR_NONE;
    }
    TRY(clean_filter_note(&c->filter, batch, from, &c->batch_memory, fits));
    /* One batch has more keys than the map takes: without it no round would get on. */
    while (!*fits && c->filter.map_end == from) {
        clean_map_exceed(&c->map);
        TRY(clean_filter_note(&c->filter, batch, from, &c->batch_memory, fits));
    }
    if (*fits) {
        c->filter.map_end = wire_batch_last_offset(batch) + 1;
    }
    return ERR_NONE;
}

/* `stored` are the batch's bytes in the segment. */
static enum err copy_batch(struct remote_compaction *c, const struct wire_batch *batch,
                           struct slice stored)
{
    struct output *output = &c->output;
    struct clean_kept kept;
    buf_reset(&c->filtered);
    TRY(clean_filter_batch(&c->filter, batch, &c->batch_memory, &c->filtered, &kept));
    c->filter.leader_epoch =
        batch->leader_epoch >= 0 ? batch->leader_epoch : c->filter.leader_epoch;
    output->changed = output->changed || kept.bytes.data != stored.data;
    buf_put_slice(&output->object, kept.bytes);
    if (kept.aborted != NULL) {
        buf_put(&output->aborted, kept.aborted, sizeof *kept.aborted);
    }
    c->sums.bytes_read += stored.len;
    c->sums.bytes_written += kept.bytes.len;
    return ERR_NONE;
}

static enum err parse(struct remote_compaction *c, struct slice stored, struct wire_batch *batch)
{
    if (!wire_is_legacy(stored)) {
        return wire_batch_parse(stored, batch);
    }
    buf_reset(&c->converted);
    TRY(wire_legacy_convert(stored, c->input.base_offset, UNFOLDED_BYTES_MAX, &c->converted));
    return wire_batch_parse(buf_slice(&c->converted), batch);
}

enum err remote_compaction_read(struct remote_compaction *c, struct slice block)
{
    ASSERT(c->need == REMOTE_COMPACTION_BLOCK);
    bool fits = true;
    while (block.len > 0 && fits) {
        size_t size = block.len < WIRE_BATCH_PREFIX
                          ? 0
                          : wire_batch_size(slice_of(block.data, WIRE_BATCH_PREFIX));
        if (size == 0 || size > block.len) {
            return ERR_CORRUPT;
        }
        struct slice stored = slice_of(block.data, size);
        struct wire_batch batch;
        TRY(parse(c, stored, &batch));
        TRY(c->copies ? copy_batch(c, &batch, stored) : note_batch(c, &batch, &fits));
        block = slice_of(block.data + size, block.len - size);
    }
    if (fits) {
        go_to_block(c, c->block + 1);
    } else {
        begin_copying(c);
    }
    return ERR_NONE;
}

/* ---- outputs ---- */

/* An aborted transaction that ends within the output is listed only while its marker is sure to be
 * there: without the marker, a consumer would take the producer's later transactions for aborted.
 * One that ends behind it stays listed, or a new leader would commit it. */
static enum err seal(struct remote_compaction *c, struct remote_compacted *out)
{
    struct output *output = &c->output;
    struct remote_state state = c->footer.state;
    for (size_t i = 0; i < state.aborted_count; i++) {
        if (state.aborted[i].last_offset >= output->segment.end_offset) {
            buf_put(&output->aborted, &state.aborted[i], sizeof state.aborted[i]);
        }
    }
    state.aborted = (const void *)output->aborted.data;
    state.aborted_count = output->aborted.len / sizeof *state.aborted;
    TRY(remote_segment_seal(&output->object, &state, &out->segment));
    out->object = output->object;
    output->object = (struct buf){0};
    return ERR_NONE;
}

enum err remote_compaction_seal(struct remote_compaction *c, struct remote_compacted *out)
{
    ASSERT(c->need == REMOTE_COMPACTION_SEAL);
    *out = (struct remote_compacted){.segment = c->output.segment,
                                     .cleaned_offset = min_i64(c->offset, c->filter.map_end)};
    if (c->output.changed || c->output.inputs > 1) {
        TRY(seal(c, out));
    }
    output_reset(&c->output);
    c->sums.segments_written++;
    c->need = c->offset >= c->filter.map_end ? REMOTE_COMPACTION_DONE : REMOTE_COMPACTION_SEGMENT;
    return ERR_NONE;
}
