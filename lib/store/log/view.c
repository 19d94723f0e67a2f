/* Views of a log for other threads; see view.h. */
#include "store/log/view.h"

#include "base/mem.h"
#include "store/log/log_private.h"

struct store_view {
    struct store_log copy;          /* its segments have files only during the run */
    struct store_deferred deferred; /* of its last segment */
    struct epochs epochs;           /* that begin in its segments */
    uint64_t serials[];             /* of the log's own .log files, one for each segment */
};

void store_log_nowait_begin(struct store_log *log)
{
    log->nowait = true;
    log->lacks_only_check = false;
}

bool store_log_lacks_only_check(const struct store_log *log)
{
    return log->lacks_only_check;
}

int64_t store_log_nowait_end(struct store_log *log)
{
    log->nowait = false;
    return log->missed;
}

static struct segment copy_segment(const struct segment *seg)
{
    return (struct segment){.base = seg->base,
                            .size = seg->size,
                            .file_size = seg->file_size,
                            .trust = {seg->trust.appended, seg->trust.from, seg->trust.to, 0},
                            .offsets = index_copy(&seg->offsets),
                            .times = index_copy(&seg->times),
                            .first_timestamp = seg->first_timestamp,
                            .written_ms = seg->written_ms,
                            .max_timestamp = seg->max_timestamp,
                            .max_timestamp_offset = seg->max_timestamp_offset,
                            .last_time = seg->last_time,
                            .newest_unchecked = seg->newest_unchecked,
                            .loaded = seg->loaded};
}

struct store_view *store_log_view(const struct store_log *log, int64_t offset,
                                  uint32_t segments_max)
{
    ASSERT(segments_max > 0);
    uint32_t first = log_segment_floor(log, offset);
    uint32_t count = (uint32_t)min_size(segments_max, log->segment_count - first);
    struct store_view *view = mem_zalloc(1, sizeof *view + count * sizeof view->serials[0]);
    struct store_log *copy = &view->copy;
    *copy = (struct store_log){.files = log->files,
                               .fs = log->fs,
                               .dir = mem_strdup(log->dir),
                               .config = log->config,
                               .segments = mem_zalloc(count, sizeof *copy->segments),
                               .segment_count = count,
                               .start = max_i64(log->start, log->segments[first].base),
                               .end = log_segment_end(log, first + count - 1),
                               .generation = log->generation,
                               .index_rebuilds = log->index_rebuilds,
                               .offline = log->offline,
                               .is_view = true};
    for (uint32_t i = 0; i < count; i++) {
        const struct segment *seg = &log->segments[first + i];
        copy->segments[i] = copy_segment(seg);
        for (uint32_t k = 0; k < seg->damage_count; k++) {
            segment_add_damage(&copy->segments[i], seg->damage[k]);
        }
        copy->size += seg->size;
        view->serials[i] = store_file_serial(seg->file);
    }
    const struct segment *last = &log->segments[first + count - 1];
    view->deferred = store_file_deferred(last->file, 0, last->size);
    for (uint32_t i = 0; i < log->epochs.count && log->epochs.at[i].start < copy->end; i++) {
        if (log->epochs.at[i].start >= copy->start) {
            epochs_assign(&view->epochs, log->epochs.at[i].epoch, log->epochs.at[i].start);
        }
    }
    return view;
}

const struct epochs *log_batch_epochs(const struct store_log *log)
{
    return log->is_view ? &((const struct store_view *)log)->epochs : &log->epochs;
}

int64_t store_view_end(const struct store_view *view)
{
    return view->copy.end;
}

static void drop_file(struct store_file **file)
{
    store_file_drop(*file);
    *file = NULL;
}

void store_view_run(struct store_view *view, store_view_fn *read, void *arg)
{
    struct store_log *copy = &view->copy;
    for (uint32_t i = 0; i < copy->segment_count; i++) {
        struct segment *seg = &copy->segments[i];
        seg->file = store_file_new(copy->files, &copy->dir, seg->base, SEGMENT_LOG);
        seg->offsets.file = store_file_new(copy->files, &copy->dir, seg->base, SEGMENT_INDEX);
        seg->times.file = store_file_new(copy->files, &copy->dir, seg->base, SEGMENT_TIMEINDEX);
    }
    store_file_set_deferred(log_active(copy)->file, view->deferred);
    read(arg, copy);
    for (uint32_t i = 0; i < copy->segment_count; i++) {
        drop_file(&copy->segments[i].file);
        drop_file(&copy->segments[i].offsets.file);
        drop_file(&copy->segments[i].times.file);
    }
}

/* A rebuild rewrites index files in place, so the view may have loaded half of one. */
bool store_view_is_current(const struct store_view *view, const struct store_log *log)
{
    const struct store_log *copy = &view->copy;
    uint32_t first = log_segment_floor(log, copy->segments[0].base);
    if (copy->generation != log->generation || copy->index_rebuilds != log->index_rebuilds ||
        copy->segment_count > log->segment_count - first || strcmp(copy->dir, log->dir) != 0) {
        return false;
    }
    for (uint32_t i = 0; i < copy->segment_count; i++) {
        if (view->serials[i] != store_file_serial(log->segments[first + i].file)) {
            return false;
        }
    }
    return true;
}

void segment_adopt_indexes(struct store_log *log, struct segment *seg, struct segment *from)
{
    bool was_rebuilt = !from->offsets.exact;
    index_take(&seg->offsets, &from->offsets);
    index_take(&seg->times, &from->times);
    seg->max_timestamp = from->max_timestamp;
    seg->max_timestamp_offset = from->max_timestamp_offset;
    seg->last_time = from->last_time;
    seg->bytes_since_index = from->bytes_since_index;
    seg->newest_unchecked = from->newest_unchecked;
    seg->loaded = true;
    /* The old indexes of a damaged segment may be the only evidence of what it has lost. */
    if (was_rebuilt && seg->damage_count == 0) {
        /* If they cannot be written they serve from memory. */
        enum err e = segment_store_rebuilt(log, seg);
        log_warn(log->log, "store", "rebuilt indexes", "dir=%s segment=%" PRId64 " written=%s",
                 log->dir, seg->base, e == ERR_NONE ? "yes" : err_name(e));
    }
}

/* The segment may have grown since the view was taken. */
static void adopt_newest(struct segment *seg, const struct segment *from)
{
    seg->newest_unchecked = false;
    if (from->max_timestamp > seg->max_timestamp) {
        seg->max_timestamp = from->max_timestamp;
        seg->max_timestamp_offset = from->max_timestamp_offset;
    }
}

bool store_log_view_done(struct store_log *log, struct store_view *view)
{
    struct store_log *copy = &view->copy;
    if (!store_view_is_current(view, log)) {
        return false;
    }
    uint32_t first = log_segment_floor(log, copy->segments[0].base);
    for (uint32_t i = 0; i < copy->segment_count && !log->offline; i++) {
        struct segment *seg = &log->segments[first + i];
        struct segment *from = &copy->segments[i];
        seg->offsets.hint = from->offsets.hint;
        empties_merge(&seg->empties, &from->empties);
        if (from->trust.missed > 0) {
            trust_note_miss(&seg->trust, from->trust.missed - 1);
        }
        if (seg->first_timestamp == TIMESTAMP_UNKNOWN) {
            seg->first_timestamp = from->first_timestamp;
        }
        if (from->loaded && !seg->loaded) {
            segment_adopt_indexes(log, seg, from);
        } else if (from->loaded && !from->newest_unchecked) {
            adopt_newest(seg, from);
        }
    }
    copy->index_rebuilds = log->index_rebuilds;
    return true;
}

void store_view_free(struct store_view *view)
{
    if (view == NULL) {
        return;
    }
    for (uint32_t i = 0; i < view->copy.segment_count; i++) {
        segment_fini(&view->copy.segments[i]);
    }
    mem_free(view->copy.segments);
    epochs_fini(&view->epochs);
    mem_free((char *)(uintptr_t)view->copy.dir);
    store_block_unref(view->deferred.block);
    mem_free(view);
}

enum err store_log_load_timestamps(struct store_log *copy, int64_t until_ms, bool *whole)
{
    *whole = false;
    for (uint32_t i = 0; i < copy->segment_count; i++) {
        struct segment *seg = &copy->segments[i];
        int64_t first_ms;
        enum err e = segment_load(copy, seg);
        if (e != ERR_NONE || segment_newest_ms(seg) > until_ms) {
            return i == 0 ? e : ERR_NONE;
        }
        e = until_ms == INT64_MAX ? segment_first_timestamp(copy, seg, &first_ms)
                                  : segment_check_newest(copy, seg);
        if (e != ERR_NONE) {
            return i == 0 ? e : ERR_NONE;
        }
    }
    *whole = true;
    return ERR_NONE;
}

/* ---- choosing segments ---- */

int64_t store_log_skip_older(const struct store_log *log, int64_t offset, int64_t timestamp)
{
    for (uint32_t i = log_segment_floor(log, offset); i < log->segment_count; i++) {
        const struct segment *seg = &log->segments[i];
        if (seg->size > 0 && (!seg->loaded || seg->max_timestamp >= timestamp)) {
            return max_i64(offset, seg->base);
        }
    }
    return log->end;
}

int64_t store_log_known_timestamp(const struct store_log *log)
{
    int64_t known = -1;
    for (uint32_t i = log->segment_count; i > 0 && log->segments[i - 1].base >= log->start; i--) {
        const struct segment *seg = &log->segments[i - 1];
        known = seg->loaded ? max_i64(known, seg->max_timestamp) : known;
    }
    return known;
}
