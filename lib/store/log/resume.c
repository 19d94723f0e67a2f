/* See resume.h. */
#include "store/log/resume_private.h"

#include "base/crc32c.h"
#include "base/mem.h"
#include "store/segment/seal.h"
#include "store/dir/snapshot_private.h"
#include "store/log/txn_index.h"

enum {
    VERSION = 1,
    CRC_BYTES = 4,
    FILE_BYTES_MAX = 1 << 30,
    GROWTH_DIVISOR =
        256, /* the indexes, which each point reads, are about this part of a segment */
};

static const char *const file_names[] = {STORE_RESUME_FILE, STORE_RESUME_OLD_FILE};

__attribute__((weak)) struct store_resume_limits store_resume_limits(void)
{
    return STORE_RESUME_LIMITS_DEFAULT;
}

void resume_point_fini(struct resume_point *point)
{
    buf_fini(&point->offsets.tail);
    buf_fini(&point->offsets.entries);
    buf_fini(&point->times.tail);
    buf_fini(&point->times.entries);
    buf_fini(&point->producers);
    *point = (struct resume_point){0};
}

/* ---- the file ---- */

static void encode_bytes(struct buf *out, const struct buf *bytes)
{
    buf_put_u32(out, (uint32_t)bytes->len);
    buf_put_slice(out, buf_slice(bytes));
}

static void encode_index(struct buf *out, const struct resume_index *x)
{
    buf_put_u32(out, x->file_bytes);
    buf_put_u32(out, x->crc);
    encode_bytes(out, &x->tail);
}

static void encode(struct buf *out, const struct resume_point *p)
{
    buf_put_u32(out, 0);
    buf_put_i16(out, VERSION);
    buf_put_i64(out, p->base);
    buf_put_i64(out, p->offset);
    buf_put_u32(out, p->position);
    buf_put_i32(out, p->epoch);
    buf_put_u32(out, p->batch_crc);
    buf_put_u32(out, p->bytes_since_index);
    buf_put_i64(out, p->max_timestamp);
    buf_put_i64(out, p->max_timestamp_offset);
    buf_put_u32(out, p->txns.count);
    buf_put_u32(out, p->txns.crc);
    encode_index(out, &p->offsets);
    encode_index(out, &p->times);
    encode_bytes(out, &p->producers);
    store_u32(out->data, crc32c(0, out->data + CRC_BYTES, out->len - CRC_BYTES));
}

static void decode_bytes(struct reader *in, struct buf *bytes)
{
    uint32_t len = reader_u32(in);
    buf_put_slice(bytes, reader_bytes(in, len));
}

static void decode_index(struct reader *in, struct resume_index *x)
{
    x->file_bytes = reader_u32(in);
    x->crc = reader_u32(in);
    decode_bytes(in, &x->tail);
}

static bool decode(struct slice bytes, struct resume_point *p)
{
    struct reader in = reader_of(bytes);
    if (bytes.len <= CRC_BYTES ||
        reader_u32(&in) != crc32c(0, bytes.data + CRC_BYTES, bytes.len - CRC_BYTES) ||
        reader_i16(&in) != VERSION) {
        return false;
    }
    p->base = reader_i64(&in);
    p->offset = reader_i64(&in);
    p->position = reader_u32(&in);
    p->epoch = reader_i32(&in);
    p->batch_crc = reader_u32(&in);
    p->bytes_since_index = reader_u32(&in);
    p->max_timestamp = reader_i64(&in);
    p->max_timestamp_offset = reader_i64(&in);
    p->txns.count = reader_u32(&in);
    p->txns.crc = reader_u32(&in);
    decode_index(&in, &p->offsets);
    decode_index(&in, &p->times);
    decode_bytes(&in, &p->producers);
    return !in.bad && reader_left(&in) == 0;
}

/* ---- what the segment's files say ---- */

/* Pinned. An index without entries in its file may have no file, and is NULL. */
struct segment_files {
    struct store_file *log;
    struct store_file *offsets;
    struct store_file *times;
};

static bool pin_if(bool is_needed, struct store_file *file, struct store_file **out)
{
    *out = is_needed && store_file_pin(file, STORE_OPEN_WRITE) == ERR_NONE ? file : NULL;
    return !is_needed || *out != NULL;
}

static bool pin_files(const struct segment *seg, const struct resume_point *p,
                      struct segment_files *out)
{
    return pin_if(true, seg->file, &out->log) &&
           pin_if(p->offsets.file_bytes > 0, seg->offsets.file, &out->offsets) &&
           pin_if(p->times.file_bytes > 0, seg->times.file, &out->times);
}

static void unpin_files(const struct segment_files *files)
{
    struct store_file *all[] = {files->log, files->offsets, files->times};
    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        if (all[i] != NULL) {
            store_file_unpin(all[i]);
        }
    }
}

/* The last field of the entries, a position or a relative offset, must rise and stay below `limit`.
 */
static enum err read_index(struct resume_index *x, struct store_file *file, size_t entry_size,
                           int64_t limit)
{
    if (file != NULL) {
        uint8_t *bytes = buf_extend(&x->entries, x->file_bytes);
        TRY(store_file_pread(file, store_room(bytes, x->file_bytes), 0));
        x->crc = crc32c(0, bytes, x->file_bytes);
    }
    buf_put_slice(&x->entries, buf_slice(&x->tail));
    int64_t last = -1;
    for (size_t end = entry_size; end <= x->entries.len; end += entry_size) {
        int64_t value = load_u32(x->entries.data + end - 4);
        if (value <= last || value >= limit) {
            return ERR_CORRUPT;
        }
        last = value;
    }
    return x->entries.len % entry_size == 0 ? ERR_NONE : ERR_CORRUPT;
}

/* From the last index entry on, because the rewrite of again.h may begin there. */
static enum err read_last_batches(struct resume_point *p, struct store_file *file)
{
    const struct buf *index = &p->offsets.entries;
    struct store_batch batch;
    struct walk walk;
    bool got = false;
    bool matches = false;
    walk_pinned(&walk, file, index->len == 0 ? 0 : load_u32(index->data + index->len - 4),
                p->position);
    enum err e = ERR_NONE;
    while (e == ERR_NONE && (e = walk_next(&walk, &batch, &got)) == ERR_NONE && got) {
        matches = batch.last_offset == p->offset - 1 && batch.leader_epoch == p->epoch;
        p->batch_crc = batch.crc;
        e = batch_verify(&batch, false);
    }
    walk_end(&walk);
    return e == ERR_NONE && !matches ? ERR_CORRUPT : e;
}

/* Sets the index entries and the three CRCs. */
static enum err read_files(struct resume_point *p, const struct segment_files *files)
{
    TRY(read_index(&p->offsets, files->offsets, INDEX_OFFSET_ENTRY, p->position));
    TRY(read_index(&p->times, files->times, INDEX_TIME_ENTRY, p->offset - p->base));
    return read_last_batches(p, files->log);
}

/* ---- writing ---- */

struct store_resume {
    struct resume_point point;
    struct segment_files files;
    char *dir;
};

/* Where the last point is, or else the beginning of the active segment. */
static struct store_position last_point(const struct store_log *log)
{
    int64_t base = store_log_active_base(log);
    bool is_current = log->resume.segment_base == base && log->resume.shrinks == log->shrinks;
    return is_current ? log->resume : (struct store_position){.offset = base};
}

static bool is_worthwhile(const struct store_log *log)
{
    const struct segment *seg = &log->segments[log->segment_count - 1];
    int64_t growth = (int64_t)seg->size - last_point(log).position;
    return growth >= max_i64(store_resume_limits().growth_bytes, seg->size / GROWTH_DIVISOR) &&
           seg->loaded && seg->damage_count == 0 && !log->has_skipped && !log->writing &&
           !log->offline;
}

bool store_log_resume_is_due(const struct store_log *log, int64_t now_ms)
{
    return now_ms >= log->resume_due_ms && is_worthwhile(log);
}

bool store_log_resume_is_overdue(const struct store_log *log, int64_t now_ms)
{
    return store_log_resume_is_due(log, now_ms) &&
           store_log_durable_offset(log) > last_point(log).offset;
}

static struct resume_index capture_index(const struct index *x)
{
    struct resume_index out = {.file_bytes = x->in_file * x->entry_size};
    buf_put(&out.tail, x->tail, (size_t)x->in_tail * x->entry_size);
    return out;
}

static void free_resume(struct store_resume *resume)
{
    unpin_files(&resume->files);
    resume_point_fini(&resume->point);
    mem_free(resume->dir);
    mem_free(resume);
}

struct store_resume *store_log_resume_begin(struct store_log *log, struct store_flush *flush,
                                            const struct store_snapshot *producers, int64_t now_ms)
{
    const struct segment *seg = log_active(log);
    log->resume_due_ms = now_ms + store_resume_limits().interval_ms;
    if (producers == NULL || producers->offset != log->end || !is_worthwhile(log)) {
        return NULL;
    }
    struct store_resume *resume = MEM_NEW(struct store_resume);
    resume->point = (struct resume_point){.base = seg->base,
                                          .offset = log->end,
                                          .position = seg->size,
                                          .epoch = store_log_epoch_at(log, log->end - 1),
                                          .bytes_since_index = seg->bytes_since_index,
                                          .max_timestamp = seg->max_timestamp,
                                          .max_timestamp_offset = seg->max_timestamp_offset,
                                          .txns = txn_index_sum(&seg->txns),
                                          .offsets = capture_index(&seg->offsets),
                                          .times = capture_index(&seg->times)};
    /* Without an epoch, a batch that replaces the last one during the flush could pass for it. */
    if (resume->point.epoch < 0 || !pin_files(seg, &resume->point, &resume->files)) {
        free_resume(resume);
        return NULL;
    }
    flush_include(flush, resume->files.offsets);
    flush_include(flush, resume->files.times);
    store_snapshot_encode(&resume->point.producers, producers->entries, producers->count);
    resume->dir = mem_strdup(log->dir);
    log->resume = log_end_position(log);
    return resume;
}

/* A hint does not get the disk reserve. */
static void write_hint(const struct store_fs *fs, const char *path, const struct buf *content)
{
    struct store_fs plain = *fs;
    plain.reserve_dirs = NULL;
    (void)!store_fs_write_file(&plain, path, buf_slice(content), false);
}

void store_resume_finish(struct store_resume *take_resume, const struct store_flush *flush)
{
    struct store_resume *resume = take_resume;
    if (resume == NULL) {
        return;
    }
    if (flush->result == ERR_NONE && read_files(&resume->point, &resume->files) == ERR_NONE) {
        char path[STORE_PATH_MAX];
        char old[STORE_PATH_MAX];
        struct buf content = {0};
        store_path(path, resume->dir, STORE_RESUME_FILE);
        store_path(old, resume->dir, STORE_RESUME_OLD_FILE);
        encode(&content, &resume->point);
        (void)!store_fs_rename(flush->fs, path, old);
        write_hint(flush->fs, path, &content);
        buf_fini(&content);
    }
    free_resume(resume);
}

enum err resume_flush(struct store_log *log, const struct store_snapshot *producers)
{
    const struct segment *seg = log_active(log);
    if (seg->txns.count > seg->seal.txns.count) {
        log->resume = POSITION_UNKNOWN; /* the seal of this stop may void the last point */
    }
    struct store_flush flush;
    TRY(store_log_flush_begin(log, &flush));
    struct store_resume *resume = store_log_resume_begin(log, &flush, producers, 0);
    store_flush_run(&flush);
    store_resume_finish(resume, &flush);
    return store_log_flush_done(log, &flush);
}

void resume_assume(struct store_log *log)
{
    char path[STORE_PATH_MAX];
    store_path(path, log->dir, STORE_RESUME_FILE);
    if (log_active(log)->size >= store_resume_limits().growth_bytes &&
        store_fs_exists(log->fs, path)) {
        log->resume = log_end_position(log);
    }
}

enum err resume_points_remove(struct store_log *log)
{
    log->resume = POSITION_UNKNOWN;
    for (size_t i = 0; i < ARRAY_LEN(file_names); i++) {
        char path[STORE_PATH_MAX];
        store_path(path, log->dir, file_names[i]);
        TRY(store_fs_exists(log->fs, path) ? store_fs_unlink(log->fs, path) : ERR_NONE);
    }
    return ERR_NONE;
}

/* ---- recovery ---- */

/* The epochs of the skipped batches come from their file, unless the log starts behind them. */
static bool has_epochs(const struct store_log *log, const struct resume_point *p)
{
    return log->epochs.count > 0 && (log->epochs.at[0].start >= p->offset ||
                                     store_log_epoch_at(log, p->offset - 1) == p->epoch);
}

static bool is_usable(struct store_log *log, struct resume_point *p)
{
    const struct segment *seg = log_active(log);
    if (p->base != seg->base || p->offset <= seg->base || p->offset > log->recovery_point ||
        p->position > seg->size || p->offsets.file_bytes > seg->size ||
        p->times.file_bytes > seg->size || p->txns.count < seg->seal.txns.count ||
        !has_epochs(log, p)) {
        return false;
    }
    const struct resume_point stored = *p;
    struct segment_files files = {0};
    bool was_read = pin_files(seg, p, &files) && read_files(p, &files) == ERR_NONE;
    unpin_files(&files);
    return was_read && p->batch_crc == stored.batch_crc && p->offsets.crc == stored.offsets.crc &&
           p->times.crc == stored.times.crc &&
           txn_index_check(log->fs, log->dir, seg->base, p->txns) == ERR_NONE;
}

void resume_point_load(struct store_log *log, struct resume_point *out)
{
    const struct segment *seg = log_active(log);
    *out = (struct resume_point){0};
    if (seg->size < store_resume_limits().growth_bytes || store_log_damage(log, 0).count > 0) {
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(file_names) && out->position == 0; i++) {
        char path[STORE_PATH_MAX];
        struct buf content = {0};
        store_path(path, log->dir, file_names[i]);
        if (store_fs_read_file(log->fs, path, FILE_BYTES_MAX, &content) != ERR_NONE ||
            !decode(buf_slice(&content), out) || !is_usable(log, out)) {
            resume_point_fini(out);
        }
        buf_fini(&content);
    }
}

/* The snapshots go first: the owner must not begin behind a marker whose entry is gone. */
static enum err truncate_txn_index(struct store_log *log, const struct resume_point *point)
{
    TRY(store_snapshot_remove(log->fs, log->dir, point->offset + 1, INT64_MAX));
    return txn_index_truncate_file(log, log_active(log), point->txns.count);
}

enum err resume_restore_producers(struct store_log *log, const struct resume_point *point)
{
    char path[STORE_PATH_MAX];
    TRY(log_active(log)->txns.file == NULL ? ERR_NONE : truncate_txn_index(log, point));
    TRY(seal_active_txns(log, point->txns));
    store_segment_path(path, log->dir, point->offset, SEGMENT_SNAPSHOT);
    if (!store_fs_exists(log->fs, path)) {
        write_hint(log->fs, path, &point->producers);
    }
    log->resume =
        (struct store_position){point->offset, point->base, point->position, log->shrinks};
    return ERR_NONE;
}
