/* The first look at a partition's directory: which segments are there, and what a crash left half
 * done is finished or undone, in the order in which Kafka does it. */
#include "base/text.h"
#include "store/log/log_private.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "store/segment/seal.h"
#include "store/log/txn_index.h"

enum kind {
    KIND_LOG,
    KIND_INDEX,
    KIND_TIMEINDEX,
    KIND_TXNINDEX,
    KIND_SNAPSHOT,
    KIND_MARKER,
    KIND_SEAL /* has no suffix */
};
enum state { STATE_LIVE, STATE_DELETED, STATE_CLEANED, STATE_SWAP, STATE_GONE };

static const char *const kind_suffix[KIND_SEAL] = {SEGMENT_LOG,       SEGMENT_INDEX,
                                                   SEGMENT_TIMEINDEX, SEGMENT_TXNINDEX,
                                                   SEGMENT_SNAPSHOT,  SEGMENT_UNSYNCED};
static const char *const state_suffix[STATE_GONE] = {"", SUFFIX_DELETED, SUFFIX_CLEANED,
                                                     SUFFIX_SWAP};

struct found {
    int64_t base;
    enum kind kind;
    enum state state;
    unsigned number; /* 0: none */
    struct seal seal;
};

struct found_list {
    struct found *at;
    size_t count;
    bool has_witness;
};

/* "00000000000000000042" */
static bool parse_base(const char *name, int64_t *base)
{
    *base = strnlen(name, 20) < 20 ? -1 : text_digits(slice_of(name, 20), INT64_MAX);
    return *base >= 0;
}

/* "", ".swap", ….  Deleted files of one name are numbered: ".1.deleted". */
static bool parse_state(const char *text, struct found *out)
{
    int end = 0;
    out->number = 0;
    for (int s = STATE_LIVE; s < STATE_GONE; s++) {
        if (strcmp(text, state_suffix[s]) == 0) {
            out->state = (enum state)s;
            return true;
        }
    }
    out->state = STATE_DELETED;
    return sscanf(text, ".%u" SUFFIX_DELETED "%n", &out->number, &end) == 1 && end > 0 &&
           text[end] == '\0' && out->number > 0;
}

static bool parse_name(const char *name, struct found *out)
{
    if (!parse_base(name, &out->base)) {
        *out = (struct found){.kind = KIND_SEAL, .state = STATE_LIVE};
        return seal_parse(name, &out->base, &out->seal);
    }
    for (int k = 0; k < KIND_SEAL; k++) {
        size_t len = strlen(kind_suffix[k]);
        if (strncmp(name + 20, kind_suffix[k], len) != 0) {
            continue;
        }
        out->kind = (enum kind)k;
        return parse_state(name + 20 + len, out);
    }
    return false;
}

static void add_found(struct found_list *list, struct found f)
{
    list->at = mem_realloc(list->at, (list->count + 1) * sizeof *list->at);
    list->at[list->count++] = f;
}

static void gather(void *arg, const char *name)
{
    struct found_list *list = arg;
    struct found f = {0};
    if (strcmp(name, SEAL_WITNESS) == 0) {
        list->has_witness = true;
    } else if (parse_name(name, &f)) {
        add_found(list, f);
    }
}

/* By base, then kind: .log first. */
static int compare(const void *a, const void *b)
{
    const struct found *x = a;
    const struct found *y = b;
    if (x->base != y->base) {
        return x->base < y->base ? -1 : 1;
    }
    return x->kind == y->kind ? (int)x->state - (int)y->state : (int)x->kind - (int)y->kind;
}

static void path_of(const struct store_log *log, const struct found *f, char out[STORE_PATH_MAX])
{
    char suffix[32];
    if (f->kind == KIND_SEAL) {
        seal_path(out, log->dir, f->base, &f->seal);
        return;
    }
    if (f->number == 0) {
        snprintf(suffix, sizeof suffix, "%s%s", kind_suffix[f->kind], state_suffix[f->state]);
    } else {
        snprintf(suffix, sizeof suffix, "%s.%u%s", kind_suffix[f->kind], f->number,
                 state_suffix[f->state]);
    }
    store_segment_path(out, log->dir, f->base, suffix);
}

static enum err discard(struct store_log *log, struct found *f)
{
    char path[STORE_PATH_MAX];
    path_of(log, f, path);
    enum err e = store_fs_unlink(log->fs, path);
    f->state = STATE_GONE;
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

/* Removes .deleted and .cleaned, and swap files of a split that had not finished: those at or
 * behind the first .cleaned (KAFKA-6264). */
static enum err discard_leftovers(struct store_log *log, struct found_list *list)
{
    int64_t cleaned_min = INT64_MAX;
    for (size_t i = 0; i < list->count; i++) {
        if (list->at[i].state == STATE_CLEANED) {
            cleaned_min = min_i64(cleaned_min, list->at[i].base);
        }
    }
    for (size_t i = 0; i < list->count; i++) {
        struct found *f = &list->at[i];
        /* Before the .cleaned files, without which another start would swap them in. */
        if (f->state == STATE_SWAP && f->base >= cleaned_min) {
            TRY(discard(log, f));
        }
    }
    for (size_t i = 0; i < list->count; i++) {
        struct found *f = &list->at[i];
        if (f->state == STATE_DELETED || f->state == STATE_CLEANED) {
            TRY(discard(log, f));
        }
    }
    return ERR_NONE;
}

/* A size without an end shows that release 0.3.0 has opened the log. It has left the other seals in
 * place, whatever it did to their segments. */
static enum err discard_outdated_seals(struct store_log *log, struct found_list *list)
{
    bool was_downgraded = false;
    size_t kept = 0;
    for (size_t i = 0; i < list->count; i++) {
        was_downgraded |= list->at[i].seal.size > 0 && list->at[i].seal.end == 0;
    }
    for (size_t i = 0; i < list->count; i++) {
        if (was_downgraded && list->at[i].seal.end > 0) {
            TRY(discard(log, &list->at[i]));
        } else {
            list->at[kept++] = list->at[i];
        }
    }
    list->count = kept;
    return ERR_NONE;
}

/* Where the batches of a .log or .log.swap end. */
static enum err batches_end(struct store_log *log, const struct found *f, int64_t *end)
{
    struct store_file *file =
        store_file_new(log->files, &log->dir, f->base,
                       f->state == STATE_SWAP ? SEGMENT_LOG SUFFIX_SWAP : SEGMENT_LOG);
    struct walk walk;
    struct store_batch batch;
    uint64_t size = 0;
    bool got = false;
    *end = f->base;
    enum err e = store_file_pin(file, STORE_OPEN_WRITE);
    if (e == ERR_NONE) {
        e = store_file_size(file, &size);
        store_file_unpin(file);
    }
    if (e == ERR_NONE) {
        e = walk_begin(&walk, file, 0, (uint32_t)min_size(size, INT32_MAX));
    }
    if (e == ERR_NONE) {
        while ((e = walk_next(&walk, &batch, &got)) == ERR_NONE && got) {
            *end = batch.last_offset + 1;
        }
        walk_end(&walk);
    }
    store_file_drop(file);
    return e == ERR_CORRUPT ? ERR_NONE : e;
}

static enum err replace_by_swap(struct store_log *log, struct found_list *list,
                                const struct found *swap)
{
    int64_t end = 0;
    TRY(batches_end(log, swap, &end));
    for (size_t i = 0; i < list->count; i++) {
        struct found *f = &list->at[i];
        bool inside = f->base > swap->base && f->base < end;
        /* A segment begins at the swap's base as before, and its snapshot says what was so there.
         */
        bool replaced = f->base == swap->base && f->kind != KIND_SNAPSHOT;
        if (f->state == STATE_LIVE && (inside || replaced)) {
            TRY(discard(log, f));
        }
    }
    log_info(log->log, "store", "finished swap", "dir=%s segment=%" PRId64 " end=%" PRId64,
             log->dir, swap->base, end);
    return ERR_NONE;
}

/* What compaction had made ready: the segments that it replaces go, then it takes their place. */
static enum err finish_swaps(struct store_log *log, struct found_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        if (list->at[i].state == STATE_SWAP && list->at[i].kind == KIND_LOG) {
            TRY(replace_by_swap(log, list, &list->at[i]));
        }
    }
    for (size_t i = 0; i < list->count; i++) {
        struct found *f = &list->at[i];
        if (f->state == STATE_SWAP) {
            char from[STORE_PATH_MAX];
            char to[STORE_PATH_MAX];
            path_of(log, f, from);
            f->state = STATE_LIVE;
            path_of(log, f, to);
            TRY(store_fs_rename(log->fs, from, to));
        }
    }
    return ERR_NONE;
}

/* The nearest .log from `i` on, in steps of 1 or -1; or NULL. */
static const struct found *nearest_log(const struct found_list *list, size_t i, int step)
{
    for (; i < list->count; i += (size_t)step) {
        if (list->at[i].kind == KIND_LOG && list->at[i].state == STATE_LIVE) {
            return &list->at[i];
        }
    }
    return NULL;
}

/* Has the seal at `i` lost its segment, which leaves a hole? At its end a log just gets shorter.
 * At its start that would make the other replicas delete their copies, if this one leads. */
static enum err leaves_hole(struct store_log *log, const struct store_log_options *options,
                            const struct found_list *list, size_t i, bool *out)
{
    int64_t base = list->at[i].base;
    const struct found *before = nearest_log(list, i, -1);
    const struct found *after = nearest_log(list, i, 1);
    int64_t end = base;
    *out = false;
    if (before != NULL && before->base == base) {
        return ERR_NONE;
    }
    TRY(before == NULL ? ERR_NONE : batches_end(log, before, &end));
    if (end <= base && (after == NULL || after->base > options->log_start_offset)) {
        log_error(log->log, "store", "a segment is missing", "dir=%s segment=%" PRId64, log->dir,
                  base);
        *out =
            after != NULL && (before != NULL || !(options->only_replica || options->keeps_epochs));
    }
    return ERR_NONE;
}

/* An empty file stands in for a lost segment. Its seal makes it a damaged range. */
static enum err fill_holes(struct store_log *log, const struct store_log_options *options,
                           struct found_list *list)
{
    size_t count = list->count;
    for (size_t i = 0; i < count; i++) {
        struct found_list sorted = {.at = list->at, .count = count};
        struct found empty = {.base = list->at[i].base, .kind = KIND_LOG, .state = STATE_LIVE};
        char path[STORE_PATH_MAX];
        bool is_hole = false;
        if (list->at[i].state == STATE_LIVE && list->at[i].seal.size > 0) {
            TRY(leaves_hole(log, options, &sorted, i, &is_hole));
        }
        if (is_hole && list->at[list->count - 1].base != empty.base) {
            path_of(log, &empty, path);
            TRY(store_fs_create(log->fs, path));
            add_found(list, empty);
        }
    }
    return ERR_NONE;
}

/* How many files of a kind were found with the base of the one at `i`. */
static size_t count_kind(const struct found_list *list, size_t i, enum kind kind)
{
    int64_t base = list->at[i].base;
    size_t count = 0;
    while (i > 0 && list->at[i - 1].base == base) {
        i--;
    }
    for (; i < list->count && list->at[i].base == base; i++) {
        count += list->at[i].kind == kind;
    }
    return count;
}

/* Without the witness only the checksum counts: if that is outdated, an index is rebuilt in vain.
 * So it is with several seals, as when another replica's files were copied over these. But an empty
 * .log without an .index is no result of compaction: it stands in for a lost segment. */
static enum err take_seal(struct store_log *log, struct found_list *list, size_t i)
{
    struct segment *seg = log_active(log);
    struct found *f = &list->at[i];
    bool is_lost = f->seal.size > 0 && seg->size == 0 && count_kind(list, i, KIND_INDEX) == 0;
    bool is_current =
        count_kind(list, i, KIND_SEAL) == 1 && (log->has_witness || f->seal.size == 0);
    if (seg->seal.exists) {
        return discard(log, f);
    }
    if (is_lost || is_current) {
        seg->seal = f->seal;
        return ERR_NONE;
    }
    seg->seal.txns = f->seal.txns;
    return discard(log, f);
}

static enum err push_segment(struct store_log *log, int64_t base)
{
    char path[STORE_PATH_MAX];
    struct store_stat st;
    store_segment_path(path, log->dir, base, SEGMENT_LOG);
    TRY(store_fs_stat(log->fs, path, &st));
    if (st.size > INT32_MAX) {
        return ERR_CORRUPT;
    }
    struct segment *seg = segment_push(log, base);
    seg->size = (uint32_t)st.size;
    seg->file_size = seg->size;
    seg->created_ms = st.modified_ms;
    seg->written_ms = st.modified_ms;
    log->size += st.size;
    return ERR_NONE;
}

/* Are both indexes at `i` live, with no trace of their .log? Removal and compaction rename it. */
static bool lacks_log(const struct found_list *list, size_t i)
{
    const struct found *f = &list->at[i];
    return f->kind == KIND_INDEX && (i == 0 || f[-1].base != f->base) && i + 1 < list->count &&
           f[1].base == f->base && f[1].kind == KIND_TIMEINDEX && f[1].state == STATE_LIVE;
}

/* A segment at `base` is missing before the one just pushed, unless it was merged into another. */
static enum err note_missing(struct store_log *log, int64_t base)
{
    struct place place;
    bool merged = false;
    log->recovery.was_foreign &= base < 0 || log->segment_count > 1; /* Kafka leaves no index */
    if (base < 0 || log->segment_count < 2 || log->contiguous) {
        return ERR_NONE;
    }
    struct segment *seg = log_active(log) - 1;
    enum err e = segment_locate(log, log->segment_count - 2, base, &place, &merged);
    if (e == ERR_NONE && !merged) {
        segment_add_damage(seg, (struct store_damage){base, seg[1].base, seg->size, seg->size,
                                                      "the file is missing"});
    }
    return e == ERR_CORRUPT ? ERR_NONE : e;
}

/* What the seals say of the last segment that was pushed. */
struct chain {
    const struct found *segment;
    int64_t end;       /* by a seal that has its size; 0: there is none */
    int64_t sealed_to; /* the highest end of all seals so far */
};

/* Sets `missing` if the segment ends before `next`. One that lies in a sealed range, but fits no
 * seal, was copied in from another time or replica: it vouches only for its batches. So does a
 * synced one whose seal was removed, unless compaction may explain a gap. */
static enum err check_chain(struct store_log *log, const struct store_log_options *options,
                            const struct chain *chain, int64_t next, int64_t *missing)
{
    const struct segment *seg = log_active(log);
    int64_t end = chain->end;
    bool is_synced = options->clean || next <= options->recovery_point;
    bool lost_seal = options->gapless && seg->size > 0 && !seg->seal.exists && is_synced;
    if (end == 0 && (seg->base < chain->sealed_to || lost_seal) && seg->size >= seg->seal.size) {
        TRY(batches_end(log, chain->segment, &end));
    }
    if (end > 0 && end < next) {
        *missing = end;
    }
    return ERR_NONE;
}

/* Segments in order; index files that have no .log go. A missing index is found by segment_load().
 */
static enum err push_segments(struct store_log *log, const struct store_log_options *options,
                              struct found_list *list)
{
    int64_t missing = -1;
    struct chain chain = {0};
    /* An only replica has no source for a segment that was removed with its seal. */
    bool checks_chain = log->has_witness && !options->only_replica;
    for (size_t i = 0; i < list->count; i++) {
        struct found *f = &list->at[i];
        bool has_log = log->segment_count > 0 && log_active(log)->base == f->base;
        if (f->state != STATE_LIVE || f->kind == KIND_SNAPSHOT) {
            continue;
        }
        if (f->kind == KIND_LOG) {
            if (checks_chain && chain.segment != NULL && f->base > options->log_start_offset) {
                TRY(check_chain(log, options, &chain, f->base, &missing));
            }
            chain = (struct chain){.segment = f, .sealed_to = chain.sealed_to};
            TRY(push_segment(log, f->base));
            TRY(note_missing(log, missing));
            missing = -1;
        } else if (f->kind == KIND_SEAL) {
            if (has_log && f->seal.size == log_active(log)->size) {
                chain.end = max_i64(chain.end, f->seal.end);
            }
            chain.sealed_to = max_i64(chain.sealed_to, f->seal.end);
            TRY(has_log ? take_seal(log, list, i) : discard(log, f));
        } else if (!has_log) {
            missing = missing < 0 && lacks_log(list, i) ? f->base : missing;
            log_warn(log->log, "store", "removed index without log", "dir=%s segment=%" PRId64,
                     log->dir, f->base);
            TRY(discard(log, f));
        } else if (f->kind == KIND_MARKER) {
            log_active(log)->has_marker = true;
        } else if (f->kind == KIND_TXNINDEX) {
            txn_index_attach(&log_active(log)->txns, log, f->base);
        }
    }
    return ERR_NONE;
}

enum err log_load_files(struct store_log *log, const struct store_log_options *options)
{
    struct found_list list = {0};
    enum err e = store_fs_list(log->fs, log->dir, gather, &list);
    if (e == ERR_NONE && list.count > 0) {
        /* A swap's .log is renamed first, or another start would discard its renamed indexes. */
        qsort(list.at, list.count, sizeof *list.at, compare);
        e = discard_leftovers(log, &list);
    }
    if (e == ERR_NONE) {
        e = discard_outdated_seals(log, &list);
    }
    if (e == ERR_NONE) {
        e = finish_swaps(log, &list);
    }
    log->has_witness = list.has_witness;
    log->recovery.was_foreign = !list.has_witness;
    if (e == ERR_NONE && list.has_witness) {
        e = fill_holes(log, options, &list);
    }
    if (e == ERR_NONE && list.count > 0) {
        qsort(list.at, list.count, sizeof *list.at, compare);
        e = push_segments(log, options, &list);
    }
    mem_free(list.at);
    return e;
}
