/* A segment in front of a log's first one: see prefix.h.
 *
 * The files are written as compaction writes them, as ".cleaned", and the indexes then become
 * ".swap". Renaming the batches' file is what decides: as long as it is ".cleaned", opening the log
 * removes them all, and afterwards it finishes the indexes (load.c). */
#include <stdio.h>

#include "base/mem.h"
#include "store/cleaning/cleaning_private.h"
#include "store/log/prefix.h"
#include "store/segment/seal.h"
#include "store/log/txn_index.h"

enum { BUFFER_BYTES = 1 << 20 };

struct store_prepend {
    struct store_files *files;
    const char *dir; /* owned */
    int64_t end_offset;
    int32_t index_interval_bytes;
    bool has_files;
    struct clean_output out;
};

/* The last one is not always there. */
static const char *const indexes[] = {SEGMENT_INDEX, SEGMENT_TIMEINDEX, SEGMENT_TXNINDEX};

bool store_log_has_journaled_prefix(const struct store_log *log)
{
    return log_journaled_base(log) < log->segments[0].base;
}

struct store_prepend *store_prepend_new(const struct store_log *log)
{
    struct store_prepend *p = MEM_NEW(struct store_prepend);
    p->files = log->files;
    p->dir = mem_strdup(log->dir);
    p->end_offset = log->segments[0].base;
    p->index_interval_bytes = log->config.index_interval_bytes;
    return p;
}

void store_prepend_free(struct store_prepend *prepend)
{
    if (prepend == NULL) {
        return;
    }
    if (prepend->has_files) {
        clean_output_fini(&prepend->out);
    }
    mem_free((char *)(uintptr_t)prepend->dir);
    mem_free(prepend);
}

static void path_of(const struct store_prepend *p, const char *kind, const char *state,
                    char path[STORE_PATH_MAX])
{
    char suffix[32];
    (void)snprintf(suffix, sizeof suffix, "%s%s", kind, state);
    store_segment_path(path, p->dir, p->out.seg.base, suffix);
}

static enum err rename_file(const struct store_prepend *p, const char *kind, const char *from_state,
                            const char *to_state)
{
    char from[STORE_PATH_MAX];
    char to[STORE_PATH_MAX];
    path_of(p, kind, from_state, from);
    path_of(p, kind, to_state, to);
    return store_fs_rename_away(p->out.fs, from, to);
}

static enum err rename_indexes(const struct store_prepend *p, const char *from_state,
                               const char *to_state)
{
    for (size_t i = 0; i < ARRAY_LEN(indexes) - (p->out.aborted.len == 0 ? 1 : 0); i++) {
        TRY(rename_file(p, indexes[i], from_state, to_state));
    }
    return ERR_NONE;
}

/* Takes batches off the front of `*batches` while they begin below `offset`, and raises `*end` to
 * the offset behind them. */
static enum err skip_below(struct slice *batches, int64_t offset, int64_t *end)
{
    while (batches->len > 0) {
        struct store_batch batch;
        if (store_batch_parse(*batches, &batch) != ERR_NONE || batch.size > batches->len) {
            return ERR_CORRUPT;
        }
        if (batch.base_offset >= offset) {
            break;
        }
        *end = max_i64(*end, batch.last_offset + 1);
        *batches = slice_of(batches->data + batch.size, batches->len - batch.size);
    }
    return ERR_NONE;
}

static enum err add_batches(struct store_prepend *p, struct slice batches)
{
    while (batches.len > 0) {
        struct store_batch batch;
        if (store_batch_parse(batches, &batch) != ERR_NONE || batch.size > batches.len) {
            return ERR_CORRUPT;
        }
        if (batch.last_offset >= p->end_offset) {
            break;
        }
        TRY(clean_output_add(&p->out, slice_of(batches.data, batch.size), BUFFER_BYTES,
                             p->index_interval_bytes));
        batches = slice_of(batches.data + batch.size, batches.len - batch.size);
    }
    return ERR_NONE;
}

/* After DeleteRecords the source may begin inside its first batch. */
static int64_t first_offset(const struct store_prepend_source *source)
{
    struct store_batch batch;
    return store_batch_parse(source->batches, &batch) == ERR_NONE
               ? min_i64(batch.base_offset, source->base_offset)
               : source->base_offset;
}

enum err store_prepend_write(struct store_prepend *prepend,
                             const struct store_prepend_source *source)
{
    struct store_prepend *p = prepend;
    const struct store_fs *fs = store_files_fs(p->files);
    struct slice batches = source->batches;
    /* The offsets of a segment are at most 31 bits apart. The rest is left to the next one. */
    int64_t base = max_i64(first_offset(source), p->end_offset - INT32_MAX);
    TRY(skip_below(&batches, base, &base));
    if (base >= p->end_offset) {
        return ERR_CORRUPT;
    }
    TRY(store_fs_sync_dir(fs, p->dir)); /* the segment before must not be lost behind this one */
    p->has_files = true;
    TRY(clean_output_open(&p->out, p->files, &p->dir, base));
    TRY(add_batches(p, batches));
    for (size_t i = 0; i < source->aborted_count; i++) {
        const struct store_aborted_txn *txn = &source->aborted[i];
        if (txn->last_offset >= base && txn->last_offset < p->end_offset) {
            clean_output_add_aborted(&p->out, txn);
        }
    }
    TRY(clean_output_finish(&p->out, source->modified_ms));
    if (base == source->base_offset && source->producer_count > 0) {
        TRY(store_snapshot_write(fs, p->dir, base, source->producers, source->producer_count));
    }
    TRY(rename_indexes(p, SUFFIX_CLEANED, SUFFIX_SWAP));
    return store_fs_sync_dir(fs, p->dir);
}

static struct segment *insert_first(struct store_log *log, int64_t base)
{
    struct segment seg = *segment_push(log, base);
    memmove(log->segments + 1, log->segments, (log->segment_count - 1) * sizeof seg);
    log->segments[0] = seg;
    log->dir_version++;
    return log->segments;
}

static void push_front(struct store_log *log, struct clean_output *out)
{
    struct segment *seg = insert_first(log, out->seg.base);
    seg->size = out->seg.size;
    seg->file_size = seg->size;
    seg->created_ms = out->modified_ms;
    seg->written_ms = out->modified_ms;
    if (out->aborted.len > 0) {
        seg->txns = out->seg.txns;
        out->seg.txns = (struct txn_index){0};
        txn_index_attach(&seg->txns, log, seg->base);
        log->last_aborted = max_i64(log->last_aborted, seg[1].base - 1);
    }
    seal_update(log, seg);
    log->size += seg->size;
}

enum err store_prepend_commit(struct store_prepend *prepend, struct store_log *log)
{
    if (log->offline) {
        return ERR_IO;
    }
    if (log->segments[0].base != prepend->end_offset || strcmp(log->dir, prepend->dir) != 0 ||
        store_log_has_journaled_prefix(log)) {
        return ERR_NOT_FOUND;
    }
    TRY(rename_file(prepend, SEGMENT_LOG, SUFFIX_CLEANED, ""));
    enum err e = rename_indexes(prepend, SUFFIX_SWAP, "");
    if (e == ERR_NONE) {
        push_front(log, &prepend->out);
    }
    /* The files that discard must leave alone, since opening the log will need them. */
    clean_output_fini(&prepend->out);
    prepend->has_files = false;
    return e == ERR_NONE ? e : log_go_offline(log, "prepend a segment", e);
}

static void remove_file(const struct store_prepend *p, const char *kind, const char *state)
{
    char path[STORE_PATH_MAX];
    path_of(p, kind, state, path);
    (void)!store_fs_unlink(p->out.fs, path);
}

void store_prepend_discard(struct store_prepend *prepend)
{
    if (!prepend->has_files) {
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(indexes); i++) {
        remove_file(prepend, indexes[i], SUFFIX_CLEANED);
        remove_file(prepend, indexes[i], SUFFIX_SWAP);
    }
    remove_file(prepend, SEGMENT_LOG, SUFFIX_CLEANED);
}

/* The seal comes first: it makes the empty segment a damaged range at every later start too. */
enum err store_log_prepend_missing(struct store_log *log, int64_t from)
{
    char path[STORE_PATH_MAX];
    int64_t base = log->segments[0].base;
    if (log->offline || store_log_has_journaled_prefix(log)) {
        return log->offline ? ERR_IO : ERR_BUSY;
    }
    if (from < base) {
        struct segment *seg = insert_first(log, from);
        segment_add_damage(seg, (struct store_damage){from, base, 0, 0, "the file is missing"});
        seal_update(log, seg);
        store_segment_path(path, log->dir, from, SEGMENT_LOG);
        enum err e = seg->seal.exists ? store_fs_create(log->fs, path) : ERR_BUSY;
        if (e != ERR_NONE) {
            (void)!seal_remove(log, seg);
            segment_fini(seg);
            memmove(seg, seg + 1, --log->segment_count * sizeof *seg);
            return e;
        }
        seg->created_ms = seg[1].created_ms;
        seg->written_ms = seg[1].written_ms;
        log->skipped_from = from;
        log->has_skipped = true;
    }
    store_log_lower_start(log, from);
    return ERR_NONE;
}
