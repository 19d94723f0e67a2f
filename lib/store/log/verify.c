/* Finds the damaged ranges of a segment; see damage.h. */

#include "base/mem.h"
#include "store/segment/disk_reader.h"
#include "store/log/index_check.h"
#include "store/log/log_private.h"
#include "store/dir/meta.h"
#include "store/segment/shortened.h"
#include "store/log/txn_index.h"

/* With more unreadable blocks in one segment it is the disk that has failed. */
enum { UNREADABLE_MAX = 1024 };

/* The last batch that was accepted. Only the next one shows whether its base offset and its leader
 * epoch are right. */
struct accepted {
    struct store_batch batch; /* size 0: none since the last damage */
    int64_t from;             /* the lowest base offset that it could have */
    int32_t epoch_before;
    bool follows_gap;
};

struct store_verify {
    const struct store_fs *fs;
    char *dir;
    uint64_t generation;
    uint64_t serial;
    struct segment found; /* only its base, size and damage */
    int64_t limit;        /* no batch reaches it */
    int64_t log_start;
    int32_t last_epoch; /* of the last batch, by the log's list */
    uint64_t known_damaged_bytes;
    struct txn_sum txns;
    bool is_closed;
    bool is_short;     /* of its seal */
    bool is_as_sealed; /* it has that size, and the indexes that it was found with */
    bool gapless;

    struct index_check indexes;
    bool has_rebuilt_indexes;
    struct store_deferred deferred;
    struct disk_reader reader;
    uint32_t position;
    int64_t next_offset;
    int32_t epoch;
    uint32_t gaps;
    struct accepted last;
    struct store_damage open; /* a range whose end is not known yet; without a reason: none */
    bool searches;            /* `position` is only a guess */
    bool done;
    enum err error;
};

static struct store_verify *verify_new(const struct store_log *log, const struct segment *seg,
                                       int64_t limit)
{
    struct store_verify *v = MEM_NEW(struct store_verify);
    *v = (struct store_verify){.fs = log->fs,
                               .dir = mem_strdup(log->dir),
                               .generation = log->generation,
                               .serial = store_file_serial(seg->file),
                               .found = {.base = seg->base, .size = seg->size},
                               .limit = limit,
                               .log_start = log->start,
                               .last_epoch = -1,
                               .known_damaged_bytes = segment_damaged_bytes(seg),
                               .txns = txn_index_sum(&seg->txns),
                               .is_short = seg->size < seg->seal.size &&
                                           seg->base < store_log_active_base(log),
                               .is_as_sealed = seg->size == seg->seal.size && !seg->was_reindexed,
                               .next_offset = seg->base,
                               .epoch = -1};
    v->deferred = store_file_deferred(seg->file, 0, seg->size);
    index_check_init(&v->indexes, log, seg);
    return v;
}

struct store_verify *store_verify_new(const struct store_log *log, int64_t offset, bool gapless)
{
    uint32_t i = log_segment_floor(log, offset);
    struct store_verify *v = verify_new(log, &log->segments[i], log_segment_end(log, i));
    v->is_closed = i + 1 < log->segment_count;
    v->gapless = gapless;
    v->epoch = store_log_epoch_at(log, v->found.base);
    v->last_epoch = store_log_epoch_at(log, v->limit - 1);
    return v;
}

/* ---- ranges ---- */

static void open_range(struct store_verify *v, const char *reason)
{
    if (v->open.reason == NULL) {
        v->open = (struct store_damage){
            .from = v->next_offset, .position = v->position, .reason = reason};
    }
    v->last = (struct accepted){0};
}

static void close_range(struct store_verify *v, int64_t to)
{
    if (v->open.reason != NULL) {
        v->open.to = to;
        v->open.end_position = v->position;
        segment_add_damage(&v->found, v->open);
        v->open.reason = NULL;
    }
}

/* Opens a range at the last batch, or again the range that this batch has closed. */
static void reject_last(struct store_verify *v, const char *reason)
{
    struct segment *found = &v->found;
    v->open = (struct store_damage){
        .from = v->last.from, .position = v->last.batch.position, .reason = reason};
    if (found->damage_count > 0 &&
        found->damage[found->damage_count - 1].end_position == v->open.position) {
        v->open = found->damage[--found->damage_count];
    }
    v->next_offset = v->last.from;
    v->epoch = v->last.epoch_before;
    v->gaps -= v->last.follows_gap;
    v->last = (struct accepted){0};
}

/* ---- batches ---- */

/* Logs of old Kafka releases have epochs that fall, so only an outlier counts. */
static void check_last_epoch(struct store_verify *v, int32_t epoch_after)
{
    int32_t epoch = v->last.batch.leader_epoch;
    if (v->last.batch.size > 0 && epoch_after >= 0 && v->last.epoch_before == epoch_after &&
        epoch != epoch_after && epoch != -1) {
        reject_last(v, "wrong leader epoch");
    }
}

static bool is_in_segment(const struct store_verify *v, const struct store_batch *batch)
{
    return batch->last_offset < v->limit && batch->last_offset - v->found.base <= INT32_MAX;
}

/* Of two batches that overlap, the first is right if nothing is missing before it, and the second
 * if the first fits exactly before it. Otherwise neither can be trusted. */
static bool check_offsets(struct store_verify *v, const struct store_batch *batch)
{
    const struct accepted last = v->last;
    if (batch->base_offset >= v->next_offset) {
        return is_in_segment(v, batch);
    }
    int64_t shift = last.batch.base_offset - last.from;
    if (shift == 0 || batch->base_offset <= last.batch.last_offset - shift) {
        return false;
    }
    reject_last(v, "wrong base offset");
    return batch->base_offset == last.batch.last_offset - shift + 1 && is_in_segment(v, batch);
}

static void accept(struct store_verify *v, const struct store_batch *batch)
{
    check_last_epoch(v, batch->leader_epoch);
    bool follows_gap =
        v->open.reason == NULL && batch->base_offset > max_i64(v->next_offset, v->log_start);
    close_range(v, batch->base_offset);
    v->last = (struct accepted){*batch, v->next_offset, v->epoch, follows_gap};
    v->last.batch.position = v->position;
    index_check_batch(&v->indexes, &v->last.batch);
    v->gaps += follows_gap;
    v->next_offset = batch->last_offset + 1;
    v->epoch = batch->leader_epoch;
}

/* Could the next batch of the log begin here? */
static bool is_candidate(struct store_verify *v, uint64_t position)
{
    struct store_batch batch;
    return position < v->reader.size &&
           disk_reader_header(&v->reader, (uint32_t)position, &batch) &&
           batch.base_offset >= v->next_offset && is_in_segment(v, &batch) &&
           (batch.magic == WIRE_BATCH_MAGIC || v->epoch < 0);
}

/* Then the zeroes of the open range may have replaced its base offset. */
static bool begins_in_zeroed_sector(struct store_verify *v)
{
    static const uint8_t zeroes[SECTOR_BYTES];
    uint32_t end = (v->position / SECTOR_BYTES + 1) * SECTOR_BYTES;
    uint32_t from = (uint32_t)max_size(end - SECTOR_BYTES, v->open.position);
    return end - v->position <= UNCHECKED_BYTES &&
           slice_eq(disk_reader_view(&v->reader, from, end - from), slice_of(zeroes, end - from));
}

static void step(struct store_verify *v)
{
    struct store_batch batch;
    if (v->searches && (!is_candidate(v, v->position) || begins_in_zeroed_sector(v))) {
        v->position++;
        return;
    }
    const char *reason = disk_reader_batch(&v->reader, v->position, &batch);
    if (reason != NULL) {
        /* Its length is believed if it leads to the very next offset. */
        struct store_batch next;
        uint64_t end = (uint64_t)v->position + batch.size;
        bool has_length = batch.size > 0 && is_candidate(v, end) &&
                          disk_reader_header(&v->reader, (uint32_t)end, &next) &&
                          next.base_offset - 1 == batch.last_offset;
        open_range(v, reason);
        v->searches = !has_length;
        v->position += has_length ? batch.size : 1;
        return;
    }
    if (check_offsets(v, &batch)) {
        accept(v, &batch);
    } else {
        open_range(v, "wrong base offset");
    }
    v->searches = false;
    v->position += batch.size;
}

/* A log of Apache Kafka that is no longer compacted may keep gaps that nothing but the indexes of
 * their segments explains. */
static bool must_reach_limit(struct store_verify *v)
{
    if (!store_verify_is_dense(v)) {
        return false;
    }
    if (v->found.size == 0) {
        v->error = index_check_read(&v->indexes, v->fs, v->dir);
    }
    return !v->is_as_sealed || index_check_has_failed(&v->indexes);
}

static void finish(struct store_verify *v)
{
    if (v->last.batch.position > 0) {
        check_last_epoch(v, v->last_epoch);
    }
    if (v->position < v->found.size) {
        open_range(v, "the file ends early");
    }
    struct segment_tail tail = {v->found.base, v->found.size, v->next_offset, v->limit};
    int64_t missing = v->limit - max_i64(v->next_offset, v->log_start);
    if (v->is_closed && missing > 0 &&
        ((missing < FAR_OFFSETS && must_reach_limit(v)) ||
         segment_was_shortened(v->fs, v->dir, tail))) {
        open_range(v, "offsets are missing");
    }
    if (v->is_short && missing > 0) {
        open_range(v, v->found.size == 0 ? "the file is missing" : "the file ends early");
    }
    v->position = v->found.size;
    close_range(v, v->limit);
}

/* Its range is empty: only the reads that need a damaged entry fail. */
static enum err check_txn_index(struct store_verify *v)
{
    int64_t base = v->found.base;
    enum err e = txn_index_check(v->fs, v->dir, base, v->txns);
    if (e != ERR_CORRUPT && e != ERR_IO) {
        return e;
    }
    segment_add_damage(&v->found, (struct store_damage){base, base, 0, 0, "wrong .txnindex"});
    return ERR_NONE;
}

static enum err open_file(struct store_verify *v)
{
    char path[STORE_PATH_MAX];
    TRY(index_check_read(&v->indexes, v->fs, v->dir));
    store_segment_path(path, v->dir, v->found.base, SEGMENT_LOG);
    enum err e = disk_reader_open(&v->reader, v->fs, path, v->found.size);
    if (e == ERR_NOT_FOUND && store_fs_exists(v->fs, v->dir)) {
        open_range(v, "the file is missing");
        return ERR_NONE;
    }
    disk_reader_add_deferred(&v->reader, v->deferred);
    return e == ERR_NONE || e == ERR_BUSY ? e : ERR_IO;
}

/* Tells bad blocks from a disk that reads nothing any more. */
static bool has_disk_failed(const struct store_verify *v)
{
    char path[STORE_PATH_MAX];
    struct disk_reader other = {0};
    store_path(path, v->dir, STORE_PARTITION_META_FILE);
    enum err e = disk_reader_open(&other, v->fs, path, 1);
    (void)disk_reader_view(&other, 0, 1);
    bool failed = e == ERR_IO || other.unreadable > 0;
    disk_reader_close(&other);
    return failed;
}

uint64_t store_verify_run(struct store_verify *v, uint64_t bytes_max)
{
    struct disk_reader *reader = &v->reader;
    if (reader->fs == NULL && v->found.size > 0) {
        v->error = open_file(v);
    }
    uint64_t before = reader->bytes_read;
    reader->read_ahead = (uint32_t)min_size(reader->read_ahead, bytes_max);
    while (v->error == ERR_NONE && v->position < reader->size &&
           reader->bytes_read - before < bytes_max) {
        step(v);
        v->error = reader->unreadable > UNREADABLE_MAX ? ERR_IO : ERR_NONE;
    }
    uint64_t bytes = reader->bytes_read - before;
    v->done = v->error != ERR_NONE || v->position >= reader->size;
    if (v->done) {
        v->error = reader->unreadable > 0 && has_disk_failed(v) ? ERR_IO : v->error;
        finish(v);
        disk_reader_close(reader);
        v->error = v->error == ERR_NONE ? check_txn_index(v) : v->error;
    }
    return bytes;
}

/* ---- results ---- */

bool store_verify_is_done(const struct store_verify *v)
{
    return v->done;
}

int64_t store_verify_base(const struct store_verify *v)
{
    return v->found.base;
}

int64_t store_verify_end(const struct store_verify *v)
{
    return v->limit;
}

int64_t store_verify_batches_end(const struct store_verify *v)
{
    return max_i64(v->next_offset, v->open.to);
}

bool store_verify_is_dense(const struct store_verify *v)
{
    return v->gapless && v->gaps == 0;
}

bool store_verify_has_new_damage(const struct store_verify *v)
{
    return segment_damaged_bytes(&v->found) > v->known_damaged_bytes;
}

/* Offsets without bytes stay damaged, as no verification can refute that. */
static void adopt_findings(struct segment *seg, const struct store_verify *v)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < seg->damage_count; i++) {
        const struct store_damage *old = &seg->damage[i];
        if ((old->position == old->end_position && old->from < old->to) ||
            old->end_position > v->found.size) {
            seg->damage[kept++] = *old;
        }
    }
    seg->damage_count = kept;
    for (uint32_t i = 0; i < v->found.damage_count; i++) {
        segment_add_damage(seg, v->found.damage[i]);
    }
}

static bool is_current(const struct store_verify *v, const struct store_log *log)
{
    const struct segment *seg = &log->segments[log_segment_floor(log, v->found.base)];
    ASSERT(v->done);
    return v->generation == log->generation && v->serial == store_file_serial(seg->file) &&
           strcmp(v->dir, log->dir) == 0;
}

bool store_verify_first_damage(const struct store_verify *v, const struct store_log *log,
                               struct store_damage *out)
{
    *out = v->found.damage_count > 0 ? v->found.damage[0]
                                     : (struct store_damage){.from = v->found.base,
                                                             .to = v->limit,
                                                             .reason = "unreadable block"};
    return is_current(v, log) &&
           (v->error == ERR_IO || (v->error == ERR_NONE && v->found.damage_count > 0));
}

enum err store_log_verified(struct store_log *log, struct store_verify *v)
{
    struct segment *seg = &log->segments[log_segment_floor(log, v->found.base)];
    if (!is_current(v, log)) {
        return ERR_NOT_FOUND;
    }
    TRY(v->error);
    adopt_findings(seg, v);
    seg->verified_to = v->is_closed && seg->damage_count == 0 ? v->limit : 0;
    if (seg->damage_count > 0) {
        log->index_rebuilds++; /* views that do not know the ranges are void */
    }
    /* An active segment that has grown is left to a later verification. */
    bool is_same = seg->size == v->found.size && !(log->writing && seg == log_active(log));
    v->has_rebuilt_indexes =
        is_same && seg->damage_count == 0 && index_check_has_failed(&v->indexes);
    if (v->has_rebuilt_indexes) {
        segment_adopt_indexes(log, seg, &v->indexes.rebuilt);
    }
    return ERR_NONE;
}

bool store_verify_has_rebuilt_indexes(const struct store_verify *v)
{
    return v->has_rebuilt_indexes;
}

enum err segment_find_damage(struct store_log *log, struct segment *seg, int64_t limit)
{
    struct store_verify *v = verify_new(log, seg, limit);
    (void)store_verify_run(v, UINT64_MAX);
    enum err e = v->error;
    if (e == ERR_NONE) {
        adopt_findings(seg, v);
    }
    store_verify_free(v);
    return e;
}

void store_verify_free(struct store_verify *v)
{
    if (v != NULL) {
        disk_reader_close(&v->reader);
        store_block_unref(v->deferred.block);
        index_check_fini(&v->indexes);
        mem_free(v->found.damage);
        mem_free(v->dir);
        mem_free(v);
    }
}
