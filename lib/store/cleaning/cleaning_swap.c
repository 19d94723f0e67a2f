/* A round of compaction: see cleaning.h. What the owner of the log does. */
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "store/cleaning/cleaning_private.h"
#include "store/segment/seal.h"
#include "store/log/txn_index.h"

/* ---- the range ---- */

/* Timestamps are on the disk; they are asked for only where somebody wants to know. */
static enum err describe(struct store_log *log, uint32_t i, const struct clean_wishes *wishes,
                         struct clean_segment *out)
{
    struct segment *seg = &log->segments[i];
    *out = (struct clean_segment){
        .base = seg->base, .bytes = seg->size, .first_ms = -1, .newest_ms = -1};
    bool is_dirty = wishes != NULL && i + 1 < log->segment_count &&
                    log_segment_end(log, i) > wishes->cleaned_to;
    if (is_dirty && wishes->min_lag_ms > 0) {
        TRY(segment_load(log, seg));
        out->newest_ms = segment_newest_ms(seg);
    }
    if (is_dirty && wishes->max_lag_ms < INT64_MAX) {
        TRY(segment_first_timestamp(log, seg, &out->first_ms));
    }
    return ERR_NONE;
}

static enum err describe_all(struct store_log *log, const struct clean_wishes *wishes,
                             struct clean_segment **out)
{
    *out = mem_alloc(log->segment_count * sizeof **out);
    for (uint32_t i = 0; i < log->segment_count; i++) {
        enum err e = describe(log, i, wishes, &(*out)[i]);
        if (e != ERR_NONE) {
            mem_free(*out);
            *out = NULL;
            return e;
        }
    }
    return ERR_NONE;
}

enum err store_log_clean_range(struct store_log *log, const struct clean_wishes *wishes,
                               struct clean_range *range)
{
    struct clean_segment *segments = NULL;
    int64_t from = max_i64(wishes->cleaned_to, log->start);
    *range = (struct clean_range){.from = from, .to = from};
    if (log->offline) {
        return ERR_IO;
    }
    if (log_active(log)->base <= from) {
        return ERR_NONE;
    }
    TRY(describe_all(log, wishes, &segments));
    /* A segment with entries in the journal is left alone like the active one. */
    uint32_t count = log_segment_floor(log, log_journaled_base(log)) + 1;
    *range = clean_range_of(wishes, log->start, segments, count);
    mem_free(segments);
    return ERR_NONE;
}

/* ---- the round ---- */

struct store_cleaning *store_cleaning_new(struct store_log *log,
                                          const struct store_clean_options *options)
{
    struct store_cleaning *c = MEM_NEW(struct store_cleaning);
    ASSERT(options->range.from < options->range.to);
    ASSERT(options->range.to <= max_i64(log_journaled_base(log), log->segments[0].base));
    c->files = log->files;
    c->fs = log->fs;
    c->dir = mem_strdup(log->dir);
    c->options = *options;
    c->config = log->config;
    c->output_bytes_max = INT32_MAX;
    c->generation = log->generation;
    if (options->producers_count > 0) {
        qsort(options->take_producers, options->producers_count, sizeof *options->take_producers,
              order_i64); /* a producer begins with its id */
    }
    enum err e = describe_all(log, NULL, &c->segments);
    ASSERT(e == ERR_NONE); /* nothing was asked of the disk */
    c->txn_sums = mem_alloc(log->segment_count * sizeof *c->txn_sums);
    for (uint32_t i = 0; i < log->segment_count; i++) {
        const struct segment *seg = &log->segments[i];
        c->txn_sums[i] = seg->txns.is_lost ? seg->seal.txns : txn_index_sum(&seg->txns);
    }
    c->last = log->segment_count - 1;
    while (c->segments[c->count].base < options->range.to) {
        c->count++;
    }
    ASSERT(c->count <= c->last);
    return c;
}

enum store_cleaning_state store_cleaning_state(const struct store_cleaning *c)
{
    return c->phase == CLEAN_SWAPS    ? STORE_CLEANING_SWAPS
           : c->phase == CLEAN_DONE   ? STORE_CLEANING_DONE
           : c->phase == CLEAN_FAILED ? STORE_CLEANING_FAILED
                                      : STORE_CLEANING_WORKS;
}

enum err store_cleaning_error(const struct store_cleaning *c)
{
    return c->error;
}

int64_t store_cleaning_unreadable(const struct store_cleaning *c)
{
    return c->reads ? c->segments[c->next].base : -1;
}

int64_t store_cleaning_end(const struct store_cleaning *c)
{
    return c->map_end;
}

int64_t store_cleaning_tombstones_from(const struct store_cleaning *c)
{
    return c->tombstones_from;
}

const struct store_cleaning_sums *store_cleaning_sums(const struct store_cleaning *c)
{
    return &c->sums;
}

/* Frees them; the files stay. */
static void leave_outputs(struct store_cleaning *c)
{
    while (c->outputs_count > 0) {
        clean_output_fini(&c->outputs[--c->outputs_count]);
    }
}

void store_cleaning_free(struct store_cleaning *c)
{
    if (c == NULL) {
        return;
    }
    leave_outputs(c);
    clean_map_fini(&c->map);
    clean_txns_fini(&c->txns);
    clean_reader_fini(&c->reader);
    arena_fini(&c->arena);
    buf_fini(&c->made);
    mem_free(c->outputs);
    mem_free(c->segments);
    mem_free(c->txn_sums);
    mem_free(c->options.take_producers);
    mem_free((char *)(uintptr_t)c->dir);
    mem_free(c);
}

/* ---- the exchange ---- */

/* The last one is not always there. */
static const char *const kinds[] = {SEGMENT_LOG, SEGMENT_INDEX, SEGMENT_TIMEINDEX,
                                    SEGMENT_TXNINDEX};

static void output_path(const struct store_log *log, const struct clean_output *out,
                        const char *kind, const char *state, char path[STORE_PATH_MAX])
{
    char suffix[32];
    snprintf(suffix, sizeof suffix, "%s%s", kind, state);
    store_segment_path(path, log->dir, out->seg.base, suffix);
}

enum err clean_output_rename(const struct store_log *log, const struct clean_output *out,
                             const char *from_state, const char *to_state)
{
    size_t count = ARRAY_LEN(kinds) - (out->aborted.len == 0 ? 1 : 0);
    for (size_t i = 0; i < count; i++) {
        char from[STORE_PATH_MAX];
        char to[STORE_PATH_MAX];
        output_path(log, out, kinds[i], from_state, from);
        output_path(log, out, kinds[i], to_state, to);
        TRY(store_fs_rename_away(log->fs, from, to));
    }
    return ERR_NONE;
}

static bool has_output_at(const struct store_cleaning *c, int64_t base)
{
    for (size_t i = 0; i < c->outputs_count; i++) {
        if (c->outputs[i].seg.base == base) {
            return true;
        }
    }
    return false;
}

/* Each step is made for all files before the next begins; a start after a crash goes by that. */
static enum err exchange_files(struct store_cleaning *c, struct store_log *log)
{
    for (size_t i = c->outputs_count; i > 0; i--) {
        TRY(clean_output_rename(log, &c->outputs[i - 1], SUFFIX_CLEANED, SUFFIX_SWAP));
    }
    for (size_t i = 0; i < c->group_count; i++) {
        int64_t base = c->segments[c->group + i].base;
        TRY(log_trash_segment(log, base, !has_output_at(c, base)));
    }
    for (size_t i = 0; i < c->outputs_count; i++) {
        TRY(clean_output_rename(log, &c->outputs[i], SUFFIX_SWAP, ""));
    }
    return ERR_NONE;
}

static struct segment new_segment(struct store_log *log, struct clean_output *out)
{
    struct segment seg = *segment_push(log, out->seg.base);
    log->segment_count--;
    seg.size = out->seg.size;
    seg.file_size = out->seg.size;
    seg.created_ms = out->modified_ms;
    seg.written_ms = out->modified_ms;
    if (out->aborted.len > 0) {
        seg.txns = out->seg.txns;
        out->seg.txns = (struct txn_index){0};
        txn_index_attach(&seg.txns, log, seg.base);
    }
    log->size += seg.size;
    return seg;
}

/* Makes the segments [first, first + removed) `added` slots, which the caller fills. Compaction
 * goes from the oldest on and mostly merges, so the front is what moves. */
static void resize_range(struct store_log *log, uint32_t first, uint32_t removed, uint32_t added)
{
    uint32_t behind = log->segment_count - first - removed;
    uint32_t count = first + added + behind;
    if (added < removed) {
        uint32_t gone = removed - added;
        memmove(log->segments + gone, log->segments, first * sizeof *log->segments);
        log->segments += gone;
        log->segments_dropped += gone;
        log->segment_cap -= gone;
    } else if (added > removed) {
        struct segment *segments = mem_zalloc(count, sizeof *segments);
        memcpy(segments, log->segments, first * sizeof *segments);
        memcpy(segments + count - behind, log->segments + first + removed,
               behind * sizeof *segments);
        segments_free(log);
        log->segments = segments;
        log->segment_cap = count;
    }
    log->segment_count = count;
}

/* Segments [first, first + group_count) become the outputs. */
static void exchange_segments(struct store_cleaning *c, struct store_log *log, uint32_t first)
{
    for (uint32_t i = first; i < first + c->group_count; i++) {
        log->size -= log->segments[i].size;
        segment_fini(&log->segments[i]);
    }
    resize_range(log, first, (uint32_t)c->group_count, (uint32_t)c->outputs_count);
    for (uint32_t i = 0; i < c->outputs_count; i++) {
        struct segment made = new_segment(log, &c->outputs[i]); /* may move the array */
        log->segments[first + i] = made;
        clean_output_fini(&c->outputs[i]);
    }
    for (uint32_t i = 0; i < c->outputs_count; i++) {
        seal_update(log, &log->segments[first + i]);
    }
    c->outputs_count = 0;
}

bool store_cleaning_is_of(const struct store_cleaning *c, const struct store_log *log)
{
    return c->generation == log->generation && strcmp(c->dir, log->dir) == 0;
}

/* Are the segments that were read still there, and the same? */
static bool finds_group(const struct store_cleaning *c, const struct store_log *log,
                        uint32_t *first)
{
    if (!store_cleaning_is_of(c, log)) {
        return false;
    }
    *first = log_segment_floor(log, c->segments[c->group].base);
    for (size_t i = 0; i < c->group_count; i++) {
        const struct clean_segment *old = &c->segments[c->group + i];
        if (*first + i + 1 >= log->segment_count || log->segments[*first + i].base != old->base) {
            return false;
        }
    }
    return true;
}

void store_cleaning_swap(struct store_cleaning *c, struct store_log *log)
{
    uint32_t first = 0;
    ASSERT(c->phase == CLEAN_SWAPS);
    c->phase = CLEAN_FAILED;
    if (log->offline) {
        c->error = ERR_IO;
    } else if (!finds_group(c, log, &first)) {
        c->error = ERR_NOT_FOUND;
    } else {
        enum err e = exchange_files(c, log);
        if (e != ERR_NONE) {
            c->error = log_go_offline(log, "exchange compacted segments", e);
            /* Some have their next names: the next start needs all of them to make that whole. */
            leave_outputs(c);
            return;
        }
        exchange_segments(c, log, first);
        log->dir_version++;
        c->phase = CLEAN_SWAPPED;
    }
}
