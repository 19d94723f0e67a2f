/* The journal: what it accepts, what a replay restores, and a power cut at every file operation. */
#include "store/journal.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/prng.h"
#include "store/journal_file.h"
#include "store/store.h"
#include "tests/lib/batches.h"
#include "tests/lib/fault_fs.h"

#define ROOT "/data"
#define JOURNAL ROOT "/" STORE_JOURNAL_FILE
#define OK(call) ck_assert_int_eq((call), ERR_NONE)

enum {
    LOGS = 3,
    JOURNAL_BYTES = 100 << 10,
    OFFSETS_MAX = 2000,
    FAR = 1 << 30,
    CHANGES = FAULT_WRITE | FAULT_SYNC | FAULT_TRUNCATE | FAULT_RENAME | FAULT_UNLINK |
              FAULT_MKDIR | FAULT_SYNC_DIR | FAULT_OPEN,
};

/* A log, and what its owner knows of it. Every batch has one record. */
struct partition {
    char dir[32];
    struct store_log *log;
    int32_t epoch;
    int32_t epochs[OFFSETS_MAX]; /* of the record that was last written at that offset */
    int64_t start;               /* records below it may be gone */
    int64_t acked;               /* records below it must survive */
    int64_t recovery_point;      /* as a checkpoint file would have it */
    bool is_changing; /* truncated at `acked`; a crash may undo that until the next ack */
};

struct world {
    struct fault_fs *disk;
    const struct store_fs *fs;
    struct store_files *files;
    struct store_journal *journal;
    struct partition at[LOGS];
    struct store_replay replay;
    struct store_error why;
    int32_t segment_bytes;
};

/* ---- the owner's part ---- */

static enum err open_log(struct world *w, struct partition *p)
{
    struct store_log_options options = {.files = w->files,
                                        .dir = p->dir,
                                        .config = STORE_LOG_CONFIG_DEFAULT,
                                        .recovery_point = p->recovery_point,
                                        .gapless = true};
    options.config.segment_bytes = w->segment_bytes;
    options.config.index_bytes_max = 4096;
    options.config.flush_messages = 1;
    return store_log_open(&options, &p->log, &w->why);
}

static enum err start(struct world *w)
{
    TRY(store_journal_replay(w->fs, ROOT, &w->replay, &w->why));
    w->journal = store_journal_new(w->fs, ROOT, JOURNAL_BYTES, NULL);
    for (int i = 0; i < LOGS; i++) {
        TRY(open_log(w, &w->at[i]));
    }
    return ERR_NONE;
}

static void drop_all(struct world *w)
{
    store_journal_free(w->journal);
    w->journal = NULL;
    for (int i = 0; i < LOGS; i++) {
        store_log_abandon(w->at[i].log);
        w->at[i].log = NULL;
    }
    store_files_free(w->files);
}

static void crash(struct world *w, enum fault_crash how)
{
    drop_all(w);
    fault_fs_crash(w->disk, how);
    w->files = store_files_new(w->fs, 8);
}

static void note_acked(struct world *w)
{
    for (int i = 0; i < LOGS; i++) {
        struct partition *p = &w->at[i];
        if (p->log != NULL && store_log_durable_offset(p->log) > p->acked) {
            p->is_changing = false;
            p->acked = store_log_durable_offset(p->log);
            p->recovery_point = store_log_recovery_point(p->log);
        }
    }
}

static enum err commit(struct world *w)
{
    if (!store_journal_commit_begin(w->journal)) {
        return ERR_NONE;
    }
    store_journal_commit_run(w->journal);
    enum err e = store_journal_commit_done(w->journal);
    note_acked(w);
    return e;
}

static enum err checkpoint_step(struct world *w)
{
    if (!store_journal_checkpoint_begin(w->journal)) {
        return ERR_NONE;
    }
    store_journal_checkpoint_run(w->journal);
    enum err e = store_journal_checkpoint_done(w->journal);
    note_acked(w);
    return e;
}

static enum err release(struct world *w, const struct partition *p)
{
    for (int i = 0; store_log_is_journaled(p->log); i++) {
        ck_assert_int_lt(i, 10);
        store_journal_request_checkpoint(w->journal);
        TRY(checkpoint_step(w));
        TRY(commit(w));
    }
    return ERR_NONE;
}

static void put_record(struct buf *out, int64_t offset, int32_t epoch, uint32_t value_bytes)
{
    batch_put(out, &(struct batch_spec){offset, 1, epoch, 1000, value_bytes});
}

static enum err append_sized(struct partition *p, uint32_t value_bytes)
{
    struct buf bytes = {0};
    int64_t offset = store_log_end_offset(p->log);
    ck_assert_int_lt(offset, OFFSETS_MAX);
    put_record(&bytes, offset, p->epoch, value_bytes);
    p->epochs[offset] = p->epoch;
    struct slice part = buf_slice(&bytes);
    enum err e = store_log_append(p->log, &part, 1, 1000);
    buf_fini(&bytes);
    return e;
}

/* All records have one size, so that a stale entry fits over a later record and only its epoch
 * shows it. */
static enum err append(struct partition *p)
{
    return append_sized(p, 300);
}

static enum err flush(struct world *w, struct partition *p)
{
    TRY(store_log_flush(p->log));
    note_acked(w);
    return ERR_NONE;
}

static enum err stage(struct world *w, struct partition *p)
{
    enum err e;
    while ((e = store_journal_stage(w->journal, p->log)) == ERR_WOULD_BLOCK) {
        TRY(checkpoint_step(w));
        TRY(commit(w));
    }
    return e == ERR_NONE ? e : flush(w, p);
}

static enum err append_to_all(struct world *w)
{
    for (int i = 0; i < LOGS; i++) {
        TRY(append(&w->at[i]));
        TRY(stage(w, &w->at[i]));
    }
    return commit(w);
}

static enum err create_file(struct world *w)
{
    store_journal_request_file(w->journal);
    return commit(w);
}

static struct world *world_new(uint64_t seed, int32_t segment_bytes)
{
    struct world *w = MEM_NEW(struct world);
    w->disk = fault_fs_new(seed);
    w->fs = fault_fs_store(w->disk);
    w->files = store_files_new(w->fs, 8);
    w->segment_bytes = segment_bytes;
    struct store_meta meta = {.version = 1, .node_id = 1, .cluster_id = "c"};
    OK(store_fs_mkdir(w->fs, ROOT));
    OK(store_fs_sync_dir(w->fs, "/"));
    OK(store_meta_write(w->fs, ROOT, &meta, NULL));
    for (int i = 0; i < LOGS; i++) {
        snprintf(w->at[i].dir, sizeof w->at[i].dir, ROOT "/topic-%d", i);
    }
    OK(start(w));
    return w;
}

/* Each log has one flushed record, and `commits` more that only the journal has made durable. */
static struct world *world_with_commits(int commits)
{
    struct world *w = world_new(1, 1 << 20);
    OK(create_file(w));
    for (int i = 0; i <= commits; i++) {
        OK(append_to_all(w));
    }
    ck_assert_uint_eq(store_journal_stats(w->journal).commits, (uint64_t)commits);
    return w;
}

static void world_free(struct world *w)
{
    drop_all(w);
    ck_assert_uint_eq(fault_fs_open_count(w->disk), 0);
    fault_fs_free(w->disk);
    mem_free(w);
}

/* ---- checks ---- */

static bool check_batch(void *arg, const struct store_batch *batch)
{
    const struct partition *p = arg;
    if (batch->base_offset < p->acked || !p->is_changing) {
        ck_assert_msg(batch->leader_epoch == p->epochs[batch->base_offset],
                      "%s has a stale record at offset %" PRId64, p->dir, batch->base_offset);
    }
    return true;
}

static void check_logs(struct world *w)
{
    for (int i = 0; i < LOGS; i++) {
        struct partition *p = &w->at[i];
        ck_assert_msg(store_log_end_offset(p->log) >= p->acked || p->start >= p->acked,
                      "%s ends at %" PRId64 ", acknowledged: %" PRId64, p->dir,
                      store_log_end_offset(p->log), p->acked);
        ck_assert_int_le(store_log_start_offset(p->log), p->start);
        OK(store_log_scan(p->log, store_log_start_offset(p->log), check_batch, p));
    }
}

static void restart(struct world *w, enum fault_crash how)
{
    crash(w, how);
    enum err e = start(w);
    ck_assert_msg(e == ERR_NONE, "%s", w->why.text);
    check_logs(w);
}

static bool is_marked(const struct world *w)
{
    bool marked = false;
    OK(journal_file_is_marked(w->fs, ROOT, &marked, NULL));
    return marked;
}

static void check_no_journal(const struct world *w)
{
    ck_assert(!store_fs_exists(w->fs, JOURNAL));
    ck_assert(!is_marked(w));
}

static void flip_byte(const struct world *w, uint64_t offset)
{
    int fd = -1;
    uint8_t byte = 0;
    size_t got = 0;
    OK(store_fs_open(w->fs, JOURNAL, STORE_OPEN_WRITE, &fd));
    OK(store_fs_pread(w->fs, fd, store_room(&byte, 1), offset, &got));
    byte ^= 1;
    OK(store_fs_pwrite(w->fs, fd, slice_of(&byte, 1), offset));
    OK(store_fs_sync(w->fs, fd));
    store_fs_close(w->fs, fd);
}

/* Of a commit of one block. */
static uint64_t commit_offset(uint64_t generation, uint32_t index)
{
    struct journal_header header = {.half_bytes = (JOURNAL_BYTES - JOURNAL_BLOCK) / 2};
    return journal_file_offset(&header, generation, index * JOURNAL_BLOCK);
}

/* ---- commits ---- */

START_TEST(one_write_and_one_sync_make_all_logs_durable)
{
    struct world *w = world_with_commits(0);
    uint64_t syncs = fault_fs_calls(w->disk, FAULT_SYNC);
    for (int i = 0; i < LOGS; i++) {
        OK(append(&w->at[i]));
        OK(store_journal_stage(w->journal, w->at[i].log));
        ck_assert(store_log_flush_due(w->at[i].log));
    }
    uint64_t writes = fault_fs_calls(w->disk, FAULT_WRITE);
    ck_assert(store_journal_commit_begin(w->journal));
    OK(append(&w->at[0])); /* too late for this commit */
    store_journal_commit_run(w->journal);
    OK(store_journal_commit_done(w->journal));
    ck_assert_uint_eq(fault_fs_calls(w->disk, FAULT_SYNC), syncs + 1);
    ck_assert_uint_eq(fault_fs_calls(w->disk, FAULT_WRITE), writes + 2);
    for (int i = 0; i < LOGS; i++) {
        ck_assert_int_eq(store_log_durable_offset(w->at[i].log), 2);
        ck_assert_int_eq(store_log_recovery_point(w->at[i].log), 1);
    }
    note_acked(w);
    restart(w, FAULT_CRASH_LOSE);
    ck_assert_uint_eq(w->replay.entries, LOGS);
    ck_assert_uint_eq(w->replay.segments, LOGS);
    check_no_journal(w);
    world_free(w);
}
END_TEST

START_TEST(a_log_needs_a_flush_after_open_roll_and_truncation)
{
    struct world *w = world_new(1, 1 << 20);
    struct partition *p = &w->at[0];
    OK(append(p));
    OK(flush(w, p));
    ck_assert(!store_journal_accepts(w->journal, p->log));
    check_no_journal(w);
    OK(create_file(w));
    ck_assert(store_journal_accepts(w->journal, p->log));
    ck_assert(!store_journal_accepts(w->journal, w->at[1].log));
    OK(store_log_roll(p->log, 1000));
    ck_assert(!store_journal_accepts(w->journal, p->log));
    OK(append(p));
    OK(flush(w, p));
    ck_assert(store_journal_accepts(w->journal, p->log));
    OK(store_log_truncate_to(p->log, 1));
    OK(flush(w, p)); /* has no records to sync */
    ck_assert(!store_journal_accepts(w->journal, p->log));
    OK(append(p));
    OK(flush(w, p));
    ck_assert(store_journal_accepts(w->journal, p->log));
    fault_fs_fail(w->disk, FAULT_WRITE, 0, ERR_NO_SPACE, 1);
    ck_assert_int_eq(append(p), ERR_NO_SPACE);
    ck_assert(!store_journal_accepts(w->journal, p->log));
    OK(append(p));
    OK(flush(w, p));
    struct buf bytes = {0};
    put_record(&bytes, store_log_end_offset(p->log), 0, 10);
    struct slice part = buf_slice(&bytes);
    struct store_write write = {.parts = &part, .count = 1};
    OK(store_log_write_begin(p->log, &write));
    fault_fs_fail(w->disk, FAULT_WRITE, 0, ERR_NO_SPACE, 1);
    store_write_run(&write);
    ck_assert_int_eq(store_log_write_done(p->log, &write), ERR_NO_SPACE);
    ck_assert(!store_journal_accepts(w->journal, p->log));
    buf_fini(&bytes);
    world_free(w);
}
END_TEST

START_TEST(a_large_append_is_not_written_twice)
{
    struct world *w = world_with_commits(1);
    OK(append_sized(&w->at[0], JOURNAL_BYTES / 4));
    ck_assert_int_eq(store_journal_stage(w->journal, w->at[0].log), ERR_UNSUPPORTED);
    world_free(w);
}
END_TEST

START_TEST(the_file_keeps_its_size_and_waits_for_the_checkpoint)
{
    struct world *w = world_with_commits(0);
    struct partition *p = &w->at[0];
    struct store_stat st;
    enum err e = ERR_NONE;
    for (int i = 0; i < 100 && e == ERR_NONE; i++) {
        OK(append(p));
        e = store_journal_stage(w->journal, p->log);
        OK(commit(w));
    }
    ck_assert_int_eq(e, ERR_WOULD_BLOCK);
    for (int i = 0; i < 100; i++) {
        OK(append_to_all(w));
    }
    ck_assert_uint_ge(store_journal_stats(w->journal).checkpoints, 8);
    OK(store_fs_stat(w->fs, JOURNAL, &st));
    ck_assert_uint_eq(st.size, JOURNAL_BYTES);
    restart(w, FAULT_CRASH_LOSE);
    world_free(w);
}
END_TEST

START_TEST(a_close_leaves_only_kafkas_files)
{
    struct world *w = world_with_commits(3);
    ck_assert(is_marked(w));
    OK(store_journal_close(w->journal));
    crash(w, FAULT_CRASH_LOSE);
    check_no_journal(w);
    restart(w, FAULT_CRASH_LOSE);
    ck_assert(!w->replay.found);
    world_free(w);
}
END_TEST

START_TEST(compaction_leaves_out_segments_with_entries)
{
    struct world *w = world_with_commits(2);
    struct partition *p = &w->at[0];
    struct clean_wishes wishes = {
        .cleaned_to = -1, .last_stable_offset = 3, .max_lag_ms = INT64_MAX};
    struct clean_range range;
    OK(store_log_roll(p->log, 1000));
    OK(flush(w, p));
    ck_assert(store_log_has_journaled_closed_segment(p->log));
    OK(store_log_clean_range(p->log, &wishes, &range));
    ck_assert(!range.is_due);
    store_journal_request_checkpoint(w->journal);
    OK(checkpoint_step(w));
    OK(append_to_all(w));
    OK(append_to_all(w));
    ck_assert(store_log_is_journaled(p->log));
    ck_assert(!store_log_has_journaled_closed_segment(p->log));
    OK(store_log_clean_range(p->log, &wishes, &range));
    ck_assert_int_eq(range.to, 3);
    world_free(w);
}
END_TEST

/* ---- failures ---- */

START_TEST(a_failed_sync_is_final)
{
    struct world *w = world_with_commits(2);
    fault_fs_fail(w->disk, FAULT_SYNC, 0, _i == 0 ? ERR_IO : ERR_NO_SPACE, 1);
    ck_assert_int_eq(append_to_all(w), ERR_IO);
    ck_assert_ptr_nonnull(strstr(store_journal_error(w->journal), "cannot sync " JOURNAL));
    ck_assert_int_eq(store_log_durable_offset(w->at[0].log), 3);
    ck_assert(!store_journal_accepts(w->journal, w->at[0].log));
    ck_assert_int_eq(store_journal_close(w->journal), ERR_IO);
    ck_assert(is_marked(w));
    restart(w, FAULT_CRASH_LOSE);
    world_free(w);
}
END_TEST

/* The second sync would succeed, and prove nothing. */
START_TEST(entries_stay_when_a_segment_cannot_be_synced)
{
    struct world *w = world_with_commits(2);
    fault_fs_fail(w->disk, FAULT_SYNC, 0, ERR_IO, 1);
    if (_i == 1) {
        ck_assert_int_eq(store_log_flush(w->at[0].log), ERR_IO);
    }
    ck_assert_int_eq(release(w, &w->at[0]), ERR_IO);
    ck_assert(!store_journal_commit_begin(w->journal));
    restart(w, FAULT_CRASH_LOSE);
    ck_assert_uint_eq(w->replay.entries, 2 * (uint64_t)LOGS);
    world_free(w);
}
END_TEST

START_TEST(without_space_for_the_file_logs_are_flushed)
{
    struct world *w = world_new(1, 1 << 20);
    fault_fs_fail(w->disk, FAULT_WRITE, (uint32_t)_i, ERR_NO_SPACE, 1);
    ck_assert_int_eq(create_file(w), ERR_NO_SPACE);
    check_no_journal(w);
    OK(append_to_all(w));
    OK(append_to_all(w));
    ck_assert_int_eq(w->at[0].acked, 2);
    OK(create_file(w));
    OK(append_to_all(w));
    restart(w, FAULT_CRASH_LOSE);
    ck_assert_uint_eq(w->replay.entries, LOGS);
    world_free(w);
}
END_TEST

START_TEST(without_space_for_a_commit_the_file_is_removed)
{
    struct world *w = world_with_commits(2);
    OK(append(&w->at[0]));
    OK(stage(w, &w->at[0]));
    fault_fs_fail(w->disk, FAULT_WRITE, 0, ERR_NO_SPACE, 1);
    ck_assert_int_eq(commit(w), ERR_NO_SPACE);
    ck_assert_int_eq(store_log_durable_offset(w->at[0].log), 3);
    OK(release(w, &w->at[0]));
    check_no_journal(w);
    restart(w, FAULT_CRASH_LOSE);
    world_free(w);
}
END_TEST

START_TEST(a_replay_without_space_can_be_repeated)
{
    struct world *w = world_with_commits(4);
    crash(w, FAULT_CRASH_LOSE);
    fault_fs_fail(w->disk, FAULT_WRITE, 5, ERR_NO_SPACE, FAULT_FOREVER);
    ck_assert_int_eq(start(w), ERR_NO_SPACE);
    ck_assert(is_marked(w));
    restart(w, FAULT_CRASH_RANDOM);
    world_free(w);
}
END_TEST

/* ---- damage ---- */

START_TEST(a_torn_last_commit_is_ignored)
{
    struct world *w = world_with_commits(3);
    flip_byte(w, commit_offset(1, 2) + (_i == 0 ? 20 : 700));
    for (int i = 0; i < LOGS; i++) {
        w->at[i].acked--;
    }
    restart(w, FAULT_CRASH_LOSE);
    ck_assert(!w->replay.damaged);
    ck_assert_int_eq(store_log_end_offset(w->at[0].log), 3);
    world_free(w);
}
END_TEST

START_TEST(damage_before_the_last_commit_stops_the_replay)
{
    const uint64_t places[] = {10, commit_offset(1, 0), commit_offset(1, 1) + 700,
                               commit_offset(1, 2) + 700, commit_offset(2, 0) + 20};
    struct world *w = world_with_commits(3);
    store_journal_request_checkpoint(w->journal);
    OK(append_to_all(w));
    OK(append_to_all(w));
    flip_byte(w, places[_i]);
    crash(w, FAULT_CRASH_LOSE);
    uint64_t writes = fault_fs_calls(w->disk, FAULT_WRITE);
    ck_assert_int_eq(start(w), ERR_CORRUPT);
    ck_assert_ptr_nonnull(strstr(w->why.text, "damaged"));
    ck_assert_ptr_nonnull(strstr(w->why.text, "craft log replay --skip-damage " ROOT));
    ck_assert_uint_eq(fault_fs_calls(w->disk, FAULT_WRITE), writes);
    w->replay.skip_damage = true;
    for (int i = 0; i < LOGS; i++) {
        w->at[i].acked = max_i64(_i, 1); /* what precedes the damage */
    }
    restart(w, FAULT_CRASH_LOSE);
    ck_assert(w->replay.damaged);
    check_no_journal(w);
    world_free(w);
}
END_TEST

START_TEST(a_missing_file_stops_the_replay)
{
    struct world *w = world_with_commits(1);
    crash(w, FAULT_CRASH_LOSE);
    OK(store_fs_unlink(w->fs, JOURNAL));
    ck_assert_int_eq(start(w), ERR_CORRUPT);
    ck_assert_ptr_nonnull(strstr(w->why.text, JOURNAL " is missing"));
    world_free(w);
}
END_TEST

/* Without commits it is what an interrupted creation leaves. */
START_TEST(a_file_that_has_lost_its_mark_is_reported_as_discarded)
{
    struct store_meta meta;
    struct world *w = world_with_commits(_i);
    crash(w, FAULT_CRASH_LOSE);
    OK(store_meta_read(w->fs, ROOT, &meta, NULL));
    meta.has_journal = false;
    OK(store_meta_write(w->fs, ROOT, &meta, NULL));
    store_meta_fini(&meta);
    OK(start(w));
    ck_assert(w->replay.discarded == (_i > 0));
    ck_assert_uint_eq(w->replay.entries, 0);
    ck_assert(!store_fs_exists(w->fs, JOURNAL));
    world_free(w);
}
END_TEST

static enum err truncate_log(struct world *w, struct partition *p, int64_t offset);

START_TEST(damage_to_the_last_commit_revives_no_entries)
{
    struct world *w = world_with_commits(3);
    OK(truncate_log(w, &w->at[0], 1));
    OK(append(&w->at[0]));
    OK(flush(w, &w->at[0]));
    uint32_t commits = (uint32_t)store_journal_stats(w->journal).commits - 3;
    flip_byte(w, commit_offset(2, commits - 1));
    restart(w, FAULT_CRASH_LOSE);
    ck_assert_uint_eq(w->replay.entries, 0);
    world_free(w);
}
END_TEST

START_TEST(an_entry_names_only_a_partition)
{
    static const char *const names[] = {"t-0", "t-0/t-0", "..", "", "t-0.abc-delete"};
    struct buf bytes = {0};
    struct journal_entry entry = {.name = slice_str(names[_i])};
    struct slice data;
    (void)journal_entry_encode(&entry, &bytes);
    struct reader reader = reader_of(buf_slice(&bytes));
    ck_assert(journal_entry_decode(&reader, &entry, &data) == (_i == 0));
    buf_fini(&bytes);
}
END_TEST

/* ---- a crash at every file operation ---- */

static enum err truncate_log(struct world *w, struct partition *p, int64_t offset)
{
    TRY(release(w, p));
    TRY(flush(w, p));
    p->is_changing = true;
    p->acked = offset;
    p->recovery_point = 0;
    p->epoch++;
    TRY(store_log_truncate_to(p->log, offset));
    return store_log_flush(p->log); /* which does not sync a segment that is empty now */
}

static enum err create_again(struct world *w, struct partition *p)
{
    char *path = NULL;
    TRY(release(w, p));
    p->is_changing = true;
    p->acked = 0;
    p->recovery_point = 0;
    p->epoch++;
    struct store_log *log = p->log;
    p->log = NULL;
    enum err e = store_log_delete(log, (struct uuid){1, (uint64_t)p->epoch}, &path);
    mem_free(path);
    TRY(e);
    TRY(open_log(w, p));
    TRY(store_log_flush(p->log));
    p->start = 0;
    return ERR_NONE;
}

static enum err trim(struct partition *p)
{
    p->start = max_i64(p->start, min_i64(p->acked, store_log_active_base(p->log)));
    return store_log_set_start(p->log, p->start);
}

static enum err act(struct world *w, struct prng *prng)
{
    struct partition *p = &w->at[prng_below(prng, LOGS)];
    int64_t end = store_log_end_offset(p->log);
    switch (prng_below(prng, 20)) {
    case 0:
        return truncate_log(w, p, max_i64(p->start, end - 3));
    case 1:
        return create_again(w, p);
    case 2:
        return trim(p);
    case 3:
        return append(p);
    case 4:
    case 5:
        return checkpoint_step(w);
    case 6:
        TRY(append(p));
        return flush(w, p);
    default:
        return append_to_all(w);
    }
}

static enum err run_life(struct world *w, uint64_t seed)
{
    struct prng prng;
    prng_init(&prng, seed);
    TRY(create_file(w));
    for (int i = 0; i < 45; i++) {
        TRY(act(w, &prng));
    }
    return store_journal_close(w->journal);
}

START_TEST(a_power_cut_at_any_operation_loses_nothing_acknowledged)
{
    uint64_t replayed = 0;
    bool struck = true;
    for (uint32_t n = 0; struck; n++) {
        struct world *w = world_new(n, 4 << 10);
        fault_fs_fail(w->disk, CHANGES, n, ERR_IO, FAULT_FOREVER);
        enum err e = run_life(w, (uint64_t)_i);
        struck = fault_fs_struck(w->disk);
        ck_assert(struck || e == ERR_NONE);
        restart(w, (n + (uint32_t)_i) % 2 == 0 ? FAULT_CRASH_RANDOM : FAULT_CRASH_LOSE);
        replayed += w->replay.entries;
        check_no_journal(w);
        world_free(w);
    }
    ck_assert_uint_gt(replayed, 1000);
}
END_TEST

/* A kill leaves unsynced bytes in the page cache, which a later power cut takes. */
START_TEST(a_replay_may_be_interrupted_at_any_operation)
{
    static const enum fault_crash kinds[] = {FAULT_CRASH_PROCESS, FAULT_CRASH_LOSE,
                                             FAULT_CRASH_RANDOM};
    bool struck = true;
    for (uint32_t n = 0; struck; n++) {
        struct world *w = world_with_commits(3);
        store_journal_request_checkpoint(w->journal);
        OK(append_to_all(w));
        crash(w, kinds[_i % 3]);
        fault_fs_fail(w->disk, CHANGES, n, ERR_IO, FAULT_FOREVER);
        enum err e = store_journal_replay(w->fs, ROOT, &w->replay, NULL);
        struck = fault_fs_struck(w->disk);
        ck_assert(struck || e == ERR_NONE);
        crash(w, kinds[_i / 3]);
        OK(store_journal_replay(w->fs, ROOT, &w->replay, NULL));
        restart(w, FAULT_CRASH_LOSE);
        world_free(w);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("store/journal");
    TCase *commits = tcase_create("commits");
    tcase_add_test(commits, one_write_and_one_sync_make_all_logs_durable);
    tcase_add_test(commits, a_log_needs_a_flush_after_open_roll_and_truncation);
    tcase_add_test(commits, a_large_append_is_not_written_twice);
    tcase_add_test(commits, the_file_keeps_its_size_and_waits_for_the_checkpoint);
    tcase_add_test(commits, a_close_leaves_only_kafkas_files);
    tcase_add_test(commits, compaction_leaves_out_segments_with_entries);
    suite_add_tcase(suite, commits);
    TCase *failures = tcase_create("failures");
    tcase_add_loop_test(failures, a_failed_sync_is_final, 0, 2);
    tcase_add_loop_test(failures, entries_stay_when_a_segment_cannot_be_synced, 0, 2);
    tcase_add_loop_test(failures, without_space_for_the_file_logs_are_flushed, 0, 3);
    tcase_add_test(failures, without_space_for_a_commit_the_file_is_removed);
    tcase_add_test(failures, a_replay_without_space_can_be_repeated);
    suite_add_tcase(suite, failures);
    TCase *damage = tcase_create("damage");
    tcase_add_loop_test(damage, a_torn_last_commit_is_ignored, 0, 2);
    tcase_add_loop_test(damage, damage_before_the_last_commit_stops_the_replay, 0, 5);
    tcase_add_test(damage, a_missing_file_stops_the_replay);
    tcase_add_loop_test(damage, a_file_that_has_lost_its_mark_is_reported_as_discarded, 0, 2);
    tcase_add_test(damage, damage_to_the_last_commit_revives_no_entries);
    tcase_add_loop_test(damage, an_entry_names_only_a_partition, 0, 5);
    suite_add_tcase(suite, damage);
    TCase *crashes = tcase_create("crashes");
    tcase_set_timeout(crashes, 120);
    tcase_add_loop_test(crashes, a_power_cut_at_any_operation_loses_nothing_acknowledged, 0, 3);
    tcase_add_loop_test(crashes, a_replay_may_be_interrupted_at_any_operation, 0, 9);
    suite_add_tcase(suite, crashes);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
