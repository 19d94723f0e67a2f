/* The index of aborted transactions: see txn_index.h. */
#include "store/log/txn_index.h"

#include "base/crc32c.h"
#include "base/mem.h"
#include "store/dir/snapshot.h"
#include "store/log/view.h"
#include "base/search.h"

enum {
    ENTRY_BYTES = 34,
    ENTRY_VERSION = 0,
    BLOCK_ENTRIES = TXN_BLOCK_ENTRIES,
    BLOCK_BYTES = BLOCK_ENTRIES * ENTRY_BYTES,
    PIECE_BLOCKS = 256 /* about 1 MiB */
};

/* ---- entries ---- */

static void encode(const struct store_aborted_txn *txn, uint8_t bytes[ENTRY_BYTES])
{
    store_u16(bytes, ENTRY_VERSION);
    store_u64(bytes + 2, (uint64_t)txn->producer_id);
    store_u64(bytes + 10, (uint64_t)txn->first_offset);
    store_u64(bytes + 18, (uint64_t)txn->last_offset);
    store_u64(bytes + 26, (uint64_t)txn->last_stable_offset);
}

static bool decode(const uint8_t bytes[ENTRY_BYTES], struct store_aborted_txn *txn)
{
    txn->producer_id = (int64_t)load_u64(bytes + 2);
    txn->first_offset = (int64_t)load_u64(bytes + 10);
    txn->last_offset = (int64_t)load_u64(bytes + 18);
    txn->last_stable_offset = (int64_t)load_u64(bytes + 26);
    return load_u16(bytes) == ENTRY_VERSION;
}

static uint32_t add_to_crc(uint32_t crc, const struct store_aborted_txn *txn)
{
    uint8_t bytes[ENTRY_BYTES];
    encode(txn, bytes);
    return crc32c(crc, bytes, sizeof bytes);
}

struct block_entries {
    uint8_t bytes[BLOCK_BYTES];
    struct store_aborted_txn at[BLOCK_ENTRIES];
    uint32_t count;
};

/* Reads a block of a pinned file that has `entries` in all. */
static enum err read_block(struct store_file *file, uint32_t entries, uint32_t block, bool nowait,
                           struct block_entries *out)
{
    uint8_t *bytes = out->bytes;
    out->count = (uint32_t)min_size(entries - block * BLOCK_ENTRIES, BLOCK_ENTRIES);
    TRY(store_file_read(file, store_room(bytes, (size_t)out->count * ENTRY_BYTES),
                        (uint64_t)block * BLOCK_BYTES, nowait));
    for (size_t i = 0; i < out->count; i++) {
        if (!decode(bytes + i * ENTRY_BYTES, &out->at[i])) {
            return ERR_CORRUPT;
        }
    }
    return ERR_NONE;
}

static enum err load_block(const struct txn_index *x, uint32_t block, bool nowait,
                           struct block_entries *out)
{
    TRY(store_file_pin_to_read(x->file, nowait));
    enum err e = read_block(x->file, x->count, block, nowait, out);
    store_file_unpin(x->file);
    if (e != ERR_NONE || x->blocks == NULL) { /* a prefetch has no summary */
        return e;
    }
    uint32_t crc = crc32c(block == 0 ? 0 : x->blocks[block - 1].crc, out->bytes,
                          (size_t)out->count * ENTRY_BYTES);
    return crc == x->blocks[block].crc ? ERR_NONE : ERR_CORRUPT;
}

enum err txn_index_scan(const struct store_fs *fs, const char *dir, int64_t base,
                        txn_entry_fn *each, void *arg)
{
    char path[STORE_PATH_MAX];
    uint8_t bytes[BLOCK_BYTES];
    size_t got = sizeof bytes;
    int fd = -1;
    store_segment_path(path, dir, base, SEGMENT_TXNINDEX);
    enum err e = store_fs_open(fs, path, STORE_OPEN_READ, &fd);
    if (e != ERR_NONE) {
        return e == ERR_NOT_FOUND ? ERR_NONE : e;
    }
    for (uint64_t position = 0; e == ERR_NONE && got == sizeof bytes; position += got) {
        e = store_fs_pread(fs, fd, store_room(bytes, sizeof bytes), position, &got);
        for (size_t at = 0; e == ERR_NONE && at + ENTRY_BYTES <= got; at += ENTRY_BYTES) {
            struct store_aborted_txn txn;
            each(arg, decode(bytes + at, &txn) ? &txn : NULL);
        }
    }
    store_fs_close(fs, fd);
    return e;
}

/* Counts down the entries that are still to be added. */
static void add_to_sum(void *arg, const struct store_aborted_txn *txn)
{
    struct txn_sum *left = arg;
    if (left->count > 0 && txn != NULL) {
        *left = (struct txn_sum){left->count - 1, add_to_crc(left->crc, txn)};
    }
}

enum err txn_index_check(const struct store_fs *fs, const char *dir, int64_t base,
                         struct txn_sum sum)
{
    struct txn_sum left = {.count = sum.count};
    TRY(sum.count == 0 ? ERR_NONE : txn_index_scan(fs, dir, base, add_to_sum, &left));
    return left.count == 0 && left.crc == sum.crc ? ERR_NONE : ERR_CORRUPT;
}

/* ---- the summary ---- */

static uint32_t block_count(const struct txn_index *x)
{
    return (x->count + BLOCK_ENTRIES - 1) / BLOCK_ENTRIES;
}

static int64_t last_marker(const struct txn_index *x)
{
    return x->count == 0 ? -1 : x->blocks[block_count(x) - 1].last_marker;
}

/* The first block with a marker at or behind `offset`, or block_count(). */
static uint32_t find_block(const struct txn_index *x, int64_t offset)
{
    return BISECT(i, block_count(x), x->blocks[i].last_marker < offset);
}

static void summarize(struct txn_index *x, const struct store_aborted_txn *txn)
{
    uint32_t i = x->count / BLOCK_ENTRIES;
    if (i == x->blocks_cap) {
        x->blocks_cap += x->blocks_cap / 2 + 1;
        x->blocks = mem_realloc(x->blocks, x->blocks_cap * sizeof *x->blocks);
    }
    struct txn_block *block = &x->blocks[i];
    if (x->count % BLOCK_ENTRIES == 0) {
        *block = (struct txn_block){last_marker(x), INT64_MAX, -1, txn_index_sum(x).crc};
    }
    block->crc = add_to_crc(block->crc, txn);
    block->last_marker = max_i64(block->last_marker, txn->last_offset);
    block->lowest_first = min_i64(block->lowest_first, txn->first_offset);
    block->stable_offset = max_i64(block->stable_offset, txn->last_stable_offset);
    x->count++;
}

void txn_index_attach(struct txn_index *x, struct store_log *log, int64_t base)
{
    x->file = store_file_new(log->files, &log->dir, base, SEGMENT_TXNINDEX);
}

struct loading {
    struct txn_index *index;
    struct store_aborted_txn unknown; /* stands for a damaged entry, which may concern any read */
};

static void load_entry(void *arg, const struct store_aborted_txn *txn)
{
    struct loading *loading = arg;
    summarize(loading->index, txn != NULL ? txn : &loading->unknown);
}

enum err txn_indexes_load(struct store_log *log)
{
    for (uint32_t i = 0; i < log->segment_count; i++) {
        struct segment *seg = &log->segments[i];
        if (seg->txns.file != NULL) {
            struct loading loading = {&seg->txns, {.last_offset = log_segment_end(log, i) - 1}};
            TRY(txn_index_scan(log->fs, log->dir, seg->base, load_entry, &loading));
            log->last_aborted = max_i64(log->last_aborted, last_marker(&seg->txns));
        }
    }
    return ERR_NONE;
}

/* ---- writing ---- */

void txn_index_put(struct txn_index *x, const struct store_aborted_txn *txn, struct buf *out)
{
    encode(txn, buf_extend(out, ENTRY_BYTES));
    summarize(x, txn);
}

enum err txn_index_write(const struct txn_index *x, const struct store_aborted_txn *txn)
{
    uint8_t bytes[ENTRY_BYTES];
    encode(txn, bytes);
    TRY(store_file_pin(x->file, STORE_OPEN_WRITE | (x->count == 0 ? STORE_OPEN_CREATE : 0)));
    enum err e =
        store_file_pwrite(x->file, slice_of(bytes, sizeof bytes), (uint64_t)x->count * ENTRY_BYTES);
    store_file_unpin(x->file);
    return e;
}

void txn_index_note(struct store_log *log, struct segment *seg, const struct store_aborted_txn *txn)
{
    summarize(&seg->txns, txn);
    seg->txn_index_synced = false;
    log_note_unsynced(log, seg);
    log->last_aborted = max_i64(log->last_aborted, txn->last_offset);
}

enum err store_log_add_aborted(struct store_log *log, const struct store_aborted_txn *txn)
{
    if (log->offline) {
        return ERR_IO;
    }
    struct segment *seg = &log->segments[log_segment_floor(log, txn->last_offset)];
    struct txn_index *x = &seg->txns;
    if (txn->last_offset <= last_marker(x)) {
        return ERR_NONE;
    }
    bool is_new = x->file == NULL;
    if (is_new) {
        txn_index_attach(x, log, seg->base);
        log->dir_version++;
    }
    enum err e = txn_index_write(x, txn);
    if (e == ERR_NONE) {
        txn_index_note(log, seg, txn);
        seg->txn_index_rebuilt |= txn->last_offset < log->recovery_point;
    } else if (is_new) {
        txn_index_fini(x);
    }
    return e;
}

static enum err sync_rebuilt(struct store_log *log, struct segment *seg)
{
    TRY(store_file_pin(seg->txns.file, STORE_OPEN_WRITE));
    enum err e = store_file_sync(seg->txns.file);
    store_file_unpin(seg->txns.file);
    return e == ERR_NONE ? store_fs_sync_dir(log->fs, log->dir) : e;
}

enum err store_log_sync_aborted(struct store_log *log)
{
    for (uint32_t i = 0; i < log->segment_count; i++) {
        struct segment *seg = &log->segments[i];
        enum err e =
            seg->txn_index_rebuilt && seg->txns.file != NULL ? sync_rebuilt(log, seg) : ERR_NONE;
        if (e != ERR_NONE) {
            return e == ERR_BUSY ? e : log_go_offline(log, "sync aborted transactions", e);
        }
        seg->txn_index_rebuilt = false;
    }
    return ERR_NONE;
}

/* The file is cut even if no entry goes: a write that failed may have left bytes behind them. */
enum err txn_index_truncate(struct store_log *log, struct segment *seg, int64_t offset)
{
    struct txn_index *x = &seg->txns;
    x->is_lost = x->is_lost && offset > seg->base;
    if (x->file == NULL) {
        return ERR_NONE;
    }
    uint32_t block = find_block(x, offset);
    if (offset <= seg->base) {
        x->count = 0;
    } else if (block < block_count(x)) {
        struct block_entries entries;
        TRY(load_block(x, block, false, &entries));
        x->count = block * BLOCK_ENTRIES;
        for (uint32_t i = 0; i < entries.count && entries.at[i].last_offset < offset; i++) {
            summarize(x, &entries.at[i]);
        }
    }
    return txn_index_truncate_file(log, seg, x->count);
}

enum err txn_index_truncate_file(struct store_log *log, struct segment *seg, uint32_t count)
{
    struct store_file *file = seg->txns.file;
    TRY(store_file_pin(file, STORE_OPEN_WRITE));
    enum err e = store_fs_truncate(log->fs, store_file_fd(file), (uint64_t)count * ENTRY_BYTES);
    store_file_unpin(file);
    seg->txn_index_synced = false;
    return e;
}

/* The owner must not be able to begin behind any of the segment's batches. So those snapshots go
 * first, as this may end in between. */
enum err txn_index_discard(struct store_log *log, struct segment *seg)
{
    char path[STORE_PATH_MAX];
    TRY(store_snapshot_remove(log->fs, log->dir, seg->base + 1, INT64_MAX));
    store_segment_path(path, log->dir, seg->base, SEGMENT_TXNINDEX);
    TRY(seg->txns.file == NULL ? ERR_NONE : store_fs_unlink(log->fs, path));
    txn_index_fini(&seg->txns);
    return ERR_NONE;
}

/* ---- for a fetch ---- */

struct block_place {
    int64_t base;
    uint32_t entries;
    uint32_t block;
};

struct search {
    int64_t from;
    int64_t to;
    store_aborted_fn *each;
    void *arg;
    bool nowait;
    struct buf *blocks; /* not NULL: they are listed here, as struct block_place, and not read */
    bool done;          /* all later transactions start at or behind `to` */
};

static enum err search_index(const struct segment *seg, struct search *s)
{
    const struct txn_index *x = &seg->txns;
    uint32_t blocks = block_count(x);
    if (x->is_lost) {
        return ERR_CORRUPT;
    }
    for (uint32_t b = find_block(x, s->from); b < blocks && !s->done; b++) {
        s->done = x->blocks[b].stable_offset >= s->to;
        if (x->blocks[b].lowest_first >= s->to) {
            continue;
        }
        if (s->blocks != NULL) {
            buf_put(s->blocks, &(struct block_place){seg->base, x->count, b},
                    sizeof(struct block_place));
            continue;
        }
        struct block_entries entries;
        TRY(load_block(x, b, s->nowait, &entries));
        for (uint32_t i = 0; i < entries.count; i++) {
            if (entries.at[i].last_offset >= s->from && entries.at[i].first_offset < s->to) {
                s->each(s->arg, &entries.at[i]);
            }
        }
    }
    return ERR_NONE;
}

/* Behind the last segment that can have a marker of an aborted transaction from `offset` on. */
static uint32_t segments_end(const struct store_log *log, int64_t offset)
{
    return offset > log->last_aborted ? 0 : log_segment_floor(log, log->last_aborted) + 1;
}

static enum err search_log(const struct store_log *log, struct search *s)
{
    if (log->offline) {
        return ERR_IO;
    }
    uint32_t end = segments_end(log, s->from);
    for (uint32_t i = log_segment_floor(log, s->from); i < end && !s->done; i++) {
        TRY(search_index(&log->segments[i], s));
    }
    return ERR_NONE;
}

enum err store_log_aborted(struct store_log *log, int64_t from, int64_t to, store_aborted_fn *each,
                           void *arg)
{
    struct search search = {
        .from = from, .to = to, .each = each, .arg = arg, .nowait = log->nowait};
    return search_log(log, &search);
}

enum err store_log_aborted_blocks(const struct store_log *log, int64_t from, int64_t to,
                                  struct buf *blocks)
{
    return search_log(log, &(struct search){.from = from, .to = to, .blocks = blocks});
}

void store_log_prefetch_aborted(struct store_log *copy, const struct buf *blocks)
{
    const struct block_place *places = (const void *)blocks->data;
    for (size_t i = 0; i < blocks->len / sizeof *places; i++) {
        struct txn_index x = {.count = places[i].entries};
        struct block_entries entries;
        txn_index_attach(&x, copy, places[i].base);
        (void)!load_block(&x, places[i].block, false, &entries);
        txn_index_fini(&x);
    }
}

/* ---- for a copy of the log ---- */

enum err store_log_aborted_piece(struct store_log *log, int64_t offset,
                                 struct store_aborted_piece *out)
{
    *out = (struct store_aborted_piece){.from = log->end, .to = log->end};
    if (log->offline) {
        return ERR_IO;
    }
    uint32_t end = segments_end(log, offset);
    uint32_t i = log_segment_floor(log, offset);
    while (i < end && !log->segments[i].txns.is_lost &&
           last_marker(&log->segments[i].txns) < offset) {
        i++;
    }
    if (i >= end) {
        return ERR_NONE;
    }
    const struct txn_index *x = &log->segments[i].txns;
    if (x->is_lost) {
        return ERR_CORRUPT;
    }
    uint32_t block = find_block(x, offset);
    uint32_t behind = block + PIECE_BLOCKS;
    bool is_rest = behind >= block_count(x);
    TRY(store_file_pin(x->file, STORE_OPEN_WRITE));
    *out = (struct store_aborted_piece){.from = max_i64(offset, log->segments[i].base),
                                        .to = is_rest ? log_segment_end(log, i)
                                                      : x->blocks[behind - 1].last_marker + 1,
                                        .file = x->file,
                                        .first_block = block,
                                        .entries_end = is_rest ? x->count : behind * BLOCK_ENTRIES};
    return ERR_NONE;
}

enum err store_aborted_piece_read(const struct store_aborted_piece *piece, int64_t end,
                                  struct buf *out)
{
    for (uint32_t b = piece->first_block; b * BLOCK_ENTRIES < piece->entries_end; b++) {
        struct block_entries entries;
        TRY(read_block(piece->file, piece->entries_end, b, false, &entries));
        for (uint32_t i = 0; i < entries.count; i++) {
            if (entries.at[i].last_offset >= end) {
                return ERR_NONE;
            }
            if (entries.at[i].last_offset >= piece->from) {
                buf_put(out, &entries.at[i], sizeof entries.at[i]);
            }
        }
    }
    return ERR_NONE;
}

void store_aborted_piece_done(struct store_aborted_piece *piece)
{
    if (piece->file != NULL) {
        store_file_unpin(piece->file);
        piece->file = NULL;
    }
}
