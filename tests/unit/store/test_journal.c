/* The journal: what it accepts, what a replay restores, and a power cut at every file operation. */
#include "tests/unit/store/test_journal_fixture.h"

/* ---- commits ---- */

START_TEST(one_write_and_one_sync_make_all_logs_durable)
{
    struct world *w = world_with_commits(0);
    uint64_t syncs = sim_disk_calls(w->disk, SIM_OP_SYNC);
    for (int i = 0; i < LOGS; i++) {
        OK(append(&w->at[i]));
        OK(store_journal_stage(w->journal, w->at[i].log, TOPIC_ID));
        ck_assert(store_log_flush_due(w->at[i].log));
    }
    uint64_t writes = sim_disk_calls(w->disk, SIM_OP_WRITE);
    ck_assert(store_journal_commit_begin(w->journal));
    OK(append(&w->at[0])); /* too late for this commit */
    store_journal_commit_run(w->journal);
    OK(store_journal_commit_done(w->journal));
    ck_assert_uint_eq(sim_disk_calls(w->disk, SIM_OP_SYNC), syncs + 1);
    ck_assert_uint_eq(sim_disk_calls(w->disk, SIM_OP_WRITE), writes + 2);
    for (int i = 0; i < LOGS; i++) {
        ck_assert_int_eq(store_log_durable_offset(w->at[i].log), 2);
        ck_assert_int_eq(store_log_recovery_point(w->at[i].log), 1);
    }
    note_acked(w);
    restart(w, SIM_DISK_LOSE);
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
    OK(store_log_sync_truncation(p->log));
    OK(flush(w, p)); /* has no records to sync */
    ck_assert(!store_journal_accepts(w->journal, p->log));
    OK(append(p));
    OK(flush(w, p));
    ck_assert(store_journal_accepts(w->journal, p->log));
    sim_disk_set_rule(w->disk, SIM_OP_WRITE, 0, ERR_NO_SPACE, 1);
    ck_assert_int_eq(append(p), ERR_NO_SPACE);
    ck_assert(!store_journal_accepts(w->journal, p->log));
    OK(append(p));
    OK(flush(w, p));
    struct buf bytes = {0};
    put_record(&bytes, store_log_end_offset(p->log), 0, 10);
    struct slice part = buf_slice(&bytes);
    struct store_write write = {.parts = &part, .count = 1};
    OK(store_log_write_begin(p->log, &write));
    sim_disk_set_rule(w->disk, SIM_OP_WRITE, 0, ERR_NO_SPACE, 1);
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
    ck_assert_int_eq(store_journal_stage(w->journal, w->at[0].log, TOPIC_ID), ERR_UNSUPPORTED);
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
        e = store_journal_stage(w->journal, p->log, TOPIC_ID);
        OK(commit(w));
    }
    ck_assert_int_eq(e, ERR_WOULD_BLOCK);
    for (int i = 0; i < 100; i++) {
        OK(append_to_all(w));
    }
    ck_assert_uint_ge(store_journal_stats(w->journal).checkpoints, 8);
    OK(store_fs_stat(w->fs, JOURNAL, &st));
    ck_assert_uint_eq(st.size, JOURNAL_BYTES);
    restart(w, SIM_DISK_LOSE);
    world_free(w);
}
END_TEST

START_TEST(a_close_leaves_only_kafkas_files)
{
    struct world *w = world_with_commits(3);
    ck_assert(is_marked(w));
    OK(store_journal_close(w->journal));
    crash(w, SIM_DISK_LOSE);
    check_no_journal(w);
    restart(w, SIM_DISK_LOSE);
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

/* ---- releases ---- */

static enum err truncate_log(struct world *w, struct partition *p, int64_t offset);
static enum err create_again(struct world *w, struct partition *p);

/* Takes and completes the next flush, which is that of the first log. */
static void flush_first_log(struct world *w)
{
    struct store_journal_flush f;
    ck_assert(store_journal_flush_take(w->journal, &f));
    ck_assert_str_eq(f.log_name, "topic-0");
    ck_assert(store_journal_flush_begin(&f));
    store_flush_run(&f.flush);
    OK(store_journal_flush_done(w->journal, &f));
}

/* With `_i`, a checkpoint has not got to any log yet, and this one has entries in both halves. */
START_TEST(a_release_takes_one_flush_and_two_commits)
{
    struct world *w = world_with_commits(2);
    struct store_log *log = w->at[0].log;
    if (_i) {
        store_journal_request_checkpoint(w->journal);
        OK(append_to_all(w));
    }
    ck_assert(!store_journal_next_flush_releases(w->journal));
    store_journal_request_release(w->journal, log);
    ck_assert(store_journal_next_flush_releases(w->journal));
    ck_assert(!store_journal_accepts(w->journal, log));
    ck_assert(!store_journal_commit_begin(w->journal));
    flush_first_log(w);
    OK(commit(w));
    ck_assert(store_log_is_journaled(log));
    OK(commit(w));
    ck_assert(!store_log_is_journaled(log));
    ck_assert(store_journal_accepts(w->journal, log));
    ck_assert_int_eq(store_log_recovery_point(w->at[1].log), 1);
    restart(w, SIM_DISK_LOSE);
    ck_assert_uint_eq(w->replay.entries, (LOGS - 1) * (2 + (uint64_t)_i));
    world_free(w);
}
END_TEST

START_TEST(a_flush_that_began_before_the_last_entry_releases_nothing)
{
    struct world *w = world_with_commits(1);
    struct store_journal_flush early;
    store_journal_request_checkpoint(w->journal);
    ck_assert(store_journal_flush_take(w->journal, &early));
    ck_assert(store_journal_flush_begin(&early));
    store_flush_run(&early.flush);
    OK(append_to_all(w));
    store_journal_request_release(w->journal, w->at[0].log);
    OK(store_journal_flush_done(w->journal, &early));
    ck_assert(!store_journal_commit_begin(w->journal));
    flush_first_log(w);
    ck_assert(store_journal_commit_begin(w->journal));
    store_journal_commit_run(w->journal);
    OK(store_journal_commit_done(w->journal));
    restart(w, SIM_DISK_LOSE);
    world_free(w);
}
END_TEST

/* The second generation's half comes first in the file, and the third's second. */
START_TEST(entries_behind_a_cancellation_are_replayed)
{
    struct world *w = world_with_commits(2);
    struct partition *p = &w->at[0];
    for (int i = 0; i < 3; i++) {
        OK(_i ? create_again(w, p) : truncate_log(w, p, 1));
        OK(append_to_all(w));
        OK(append_to_all(w));
        store_journal_request_checkpoint(w->journal);
        OK(append_to_all(w));
    }
    ck_assert_int_lt(store_log_recovery_point(p->log), p->acked);
    restart(w, SIM_DISK_LOSE);
    world_free(w);
}
END_TEST

START_TEST(releases_alone_do_not_fill_the_journal)
{
    struct world *w = world_with_commits(0);
    for (int i = 0; i < 40; i++) {
        OK(append(&w->at[0]));
        OK(stage(w, &w->at[0]));
        OK(commit(w));
        OK(release(w, &w->at[0]));
    }
    ck_assert_uint_ge(store_journal_stats(w->journal).checkpoints, 8);
    restart(w, SIM_DISK_LOSE);
    world_free(w);
}
END_TEST

/* ---- failures ---- */

START_TEST(a_failed_sync_is_final)
{
    struct world *w = world_with_commits(2);
    sim_disk_set_rule(w->disk, SIM_OP_SYNC, 0, _i == 0 ? ERR_IO : ERR_NO_SPACE, 1);
    ck_assert_int_eq(append_to_all(w), ERR_IO);
    ck_assert_ptr_nonnull(strstr(store_journal_error(w->journal), "cannot sync " JOURNAL));
    ck_assert_int_eq(store_log_durable_offset(w->at[0].log), 3);
    ck_assert(!store_journal_accepts(w->journal, w->at[0].log));
    ck_assert_int_eq(store_journal_close(w->journal), ERR_IO);
    ck_assert(is_marked(w));
    restart(w, SIM_DISK_LOSE);
    world_free(w);
}
END_TEST

/* The second sync would succeed, and prove nothing. */
START_TEST(entries_stay_when_a_segment_cannot_be_synced)
{
    struct world *w = world_with_commits(2);
    sim_disk_set_rule(w->disk, SIM_OP_SYNC, 0, ERR_IO, 1);
    if (_i == 1) {
        ck_assert_int_eq(store_log_flush(w->at[0].log), ERR_IO);
    }
    ck_assert_int_eq(release(w, &w->at[0]), ERR_IO);
    ck_assert(!store_journal_commit_begin(w->journal));
    restart(w, SIM_DISK_LOSE);
    ck_assert_uint_eq(w->replay.entries, 2 * (uint64_t)LOGS);
    world_free(w);
}
END_TEST

START_TEST(without_space_for_the_file_logs_are_flushed)
{
    struct world *w = world_new(1, 1 << 20);
    sim_disk_set_rule(w->disk, SIM_OP_WRITE, (uint32_t)_i, ERR_NO_SPACE, 1);
    ck_assert_int_eq(create_file(w), ERR_NO_SPACE);
    check_no_journal(w);
    OK(append_to_all(w));
    OK(append_to_all(w));
    ck_assert_int_eq(w->at[0].acked, 2);
    OK(create_file(w));
    OK(append_to_all(w));
    restart(w, SIM_DISK_LOSE);
    ck_assert_uint_eq(w->replay.entries, LOGS);
    world_free(w);
}
END_TEST

START_TEST(without_space_for_a_commit_the_file_is_removed)
{
    struct world *w = world_with_commits(2);
    OK(append(&w->at[0]));
    OK(stage(w, &w->at[0]));
    sim_disk_set_rule(w->disk, SIM_OP_WRITE, 0, ERR_NO_SPACE, 1);
    ck_assert_int_eq(commit(w), ERR_NO_SPACE);
    ck_assert_int_eq(store_log_durable_offset(w->at[0].log), 3);
    OK(release(w, &w->at[0]));
    check_no_journal(w);
    restart(w, SIM_DISK_LOSE);
    world_free(w);
}
END_TEST

START_TEST(a_replay_without_space_can_be_repeated)
{
    struct world *w = world_with_commits(4);
    crash(w, SIM_DISK_LOSE);
    sim_disk_set_rule(w->disk, SIM_OP_WRITE, 1, ERR_NO_SPACE, SIM_FOR_EVER);
    ck_assert_int_eq(start(w), ERR_NO_SPACE);
    ck_assert(is_marked(w));
    restart(w, SIM_DISK_POWER);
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
    restart(w, SIM_DISK_LOSE);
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
    flip_byte(w, 512 + 10); /* the header's copy */
    flip_byte(w, places[_i]);
    crash(w, SIM_DISK_LOSE);
    uint64_t writes = sim_disk_calls(w->disk, SIM_OP_WRITE);
    ck_assert_int_eq(start(w), ERR_CORRUPT);
    ck_assert_ptr_nonnull(strstr(w->why.text, "damaged"));
    ck_assert_ptr_nonnull(strstr(w->why.text, "craft log replay " ROOT " --skip-damage"));
    ck_assert_uint_eq(sim_disk_calls(w->disk, SIM_OP_WRITE), writes);
    w->replay.skip_damage = true;
    for (int i = 0; i < LOGS; i++) {
        w->at[i].acked = max_i64(_i, 1); /* what precedes the damage */
    }
    restart(w, SIM_DISK_LOSE);
    ck_assert(w->replay.damaged);
    check_no_journal(w);
    world_free(w);
}
END_TEST

START_TEST(a_missing_file_stops_the_replay)
{
    struct world *w = world_with_commits(1);
    crash(w, SIM_DISK_LOSE);
    OK(store_fs_unlink(w->fs, JOURNAL));
    ck_assert_int_eq(start(w), ERR_CORRUPT);
    ck_assert_ptr_nonnull(strstr(w->why.text, JOURNAL " is missing"));
    world_free(w);
}
END_TEST

/* Without commits it is what an interrupted creation leaves. */
START_TEST(a_file_that_has_lost_its_mark_is_kept)
{
    struct store_meta meta;
    struct world *w = world_with_commits(_i);
    crash(w, SIM_DISK_LOSE);
    OK(store_meta_read(w->fs, ROOT, &meta, NULL));
    meta.has_journal = false;
    OK(store_meta_write(w->fs, ROOT, &meta, NULL));
    store_meta_fini(&meta);
    if (_i > 0) {
        check_refused(w, "meta.properties was replaced");
        w->replay.skip_damage = true;
    }
    restart(w, SIM_DISK_LOSE);
    ck_assert(!store_fs_exists(w->fs, JOURNAL));
    world_free(w);
}
END_TEST

/* They were retired, or with `_i` cancelled. */
START_TEST(damage_to_the_last_commit_revives_no_entries)
{
    struct world *w = world_with_commits(3);
    OK(_i ? release(w, &w->at[0]) : retire(w, &w->at[0]));
    OK(truncate_log(w, &w->at[0], 1));
    OK(append(&w->at[0]));
    OK(flush(w, &w->at[0]));
    uint32_t commits = (uint32_t)store_journal_stats(w->journal).commits - 3;
    flip_byte(w, _i ? commit_offset(1, 3 + commits - 1) : commit_offset(2, commits - 1));
    restart(w, SIM_DISK_LOSE);
    ck_assert_uint_eq(w->replay.entries, _i ? 3 * (LOGS - 1) : 0);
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
    ck_assert(journal_entry_decode(&reader, JOURNAL_VERSION, &entry, &data) == (_i == 0));
    buf_fini(&bytes);
}
END_TEST

START_TEST(an_unreadable_block_is_damage_that_can_be_skipped)
{
    struct world *w = world_with_commits(3);
    crash(w, SIM_DISK_LOSE);
    OK(store_fs_write_file(w->fs, ROOT "/" STORE_SYNCED_LOGS_FILE, slice_str("x"), true));
    sim_disk_set_rule(w->disk, SIM_OP_READ, 5, ERR_IO, 1); /* in the half that is not used */
    check_refused(w, "cannot be read at byte");
    sim_disk_set_rule(w->disk, SIM_OP_READ, 5, ERR_IO, 1);
    w->replay.skip_damage = true;
    OK(start(w));
    check_logs(w);
    ck_assert(!store_fs_exists(w->fs, ROOT "/" STORE_SYNCED_LOGS_FILE));
    world_free(w);
}
END_TEST

/* ---- partitions that an operator has changed ---- */

START_TEST(a_moved_partition_is_restored_where_it_is)
{
    static const char *const roots[] = {ROOT, "/other", NULL};
    struct world *w = world_with_commits(3);
    crash(w, SIM_DISK_LOSE);
    OK(store_fs_mkdir(w->fs, "/other"));
    OK(store_fs_rename(w->fs, w->at[0].dir, "/other/topic-0"));
    snprintf(w->at[0].dir, sizeof w->at[0].dir, "/other/topic-0");
    check_refused(w, ROOT "/topic-0, which is missing");
    w->replay.roots = roots;
    OK(start(w));
    check_logs(w);
    world_free(w);
}
END_TEST

/* The journal has offsets 1 to 3. */
static const struct {
    const char *offsets; /* in the first segment; NULL: it is gone */
    const char *other_segment;
    uint64_t topic;
    const char *reason;
} copies[] = {
    {"0", NULL, 8, "belongs to another topic"},
    {"", NULL, 7, "lacks the bytes that preceded them"},
    {"3", NULL, 7, "lacks the bytes that preceded them"},
    {"0134", NULL, 7, "has other records in their place"},
    {"01", ROOT "/topic-0/00000000000000000002.log", 7, "overlaps them"},
    {NULL, NULL, 7, ".log, which is missing"},
};

START_TEST(another_copy_of_a_partition_is_never_written)
{
    struct world *w = world_with_commits(3);
    struct buf copy = {0};
    struct buf after = {0};
    crash(w, SIM_DISK_LOSE);
    OK(store_fs_unlink(w->fs, SEGMENT));
    if (copies[_i].offsets != NULL) {
        for (const char *at = copies[_i].offsets; *at != '\0'; at++) {
            put_record(&copy, *at - '0', 0, 300);
        }
        OK(store_fs_write_file(w->fs, SEGMENT, buf_slice(&copy), true));
    }
    if (copies[_i].other_segment != NULL) {
        OK(store_fs_write_file(w->fs, copies[_i].other_segment, slice_str(""), true));
    }
    OK(store_partition_meta_write(w->fs, w->at[0].dir, (struct uuid){7, copies[_i].topic}, true));
    check_refused(w, copies[_i].reason);
    w->replay.skip_damage = true;
    OK(store_journal_replay(w->fs, ROOT, &w->replay, NULL));
    ck_assert_int_eq(store_fs_read_file(w->fs, SEGMENT, FAR, &after),
                     copies[_i].offsets == NULL ? ERR_NOT_FOUND : ERR_NONE);
    ck_assert(after.len == copy.len &&
              (copy.len == 0 || memcmp(after.data, copy.data, copy.len) == 0));
    w->at[0].acked = 0;
    restart(w, SIM_DISK_LOSE);
    buf_fini(&copy);
    buf_fini(&after);
    world_free(w);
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
    TRY(store_log_sync_truncation(p->log));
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
    case 8: /* appends go on meanwhile */
        if (store_log_is_journaled(p->log)) {
            store_journal_request_release(w->journal, p->log);
        }
        return ERR_NONE;
    case 9:
        store_journal_request_growth(w->journal, 3 * store_journal_stats(w->journal).file_bytes);
        return ERR_NONE;
    case 4:
    case 5:
        return checkpoint_step(w);
    case 6:
        TRY(append(p));
        return flush(w, p);
    case 7:
        store_journal_request_erasure(w->journal);
        return commit(w);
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

/* After a kill, the cache still has the pages that a failed sync has dropped. */
START_TEST(a_power_cut_at_any_operation_loses_nothing_acknowledged)
{
    static const enum sim_disk_crash kinds[] = {SIM_DISK_KILL, SIM_DISK_LOSE, SIM_DISK_POWER};
    uint64_t replayed = 0;
    bool struck = true;
    for (uint32_t n = 0; struck; n++) {
        struct world *w = world_new(n, 4 << 10);
        sim_disk_set_rule(w->disk, CHANGES, n, ERR_IO, SIM_FOR_EVER);
        enum err e = run_life(w, (uint64_t)_i);
        struck = sim_disk_struck(w->disk);
        ck_assert(struck || e == ERR_NONE);
        restart(w, kinds[(n + (uint32_t)_i) % 3]);
        replayed += w->replay.entries;
        check_no_journal(w);
        OK(create_file(w));
        OK(append_to_all(w));
        restart(w, SIM_DISK_LOSE);
        world_free(w);
    }
    ck_assert_uint_gt(replayed, 1000);
}
END_TEST

/* A kill leaves unsynced bytes in the page cache, which a later power cut takes. */
START_TEST(a_replay_may_be_interrupted_at_any_operation)
{
    static const enum sim_disk_crash kinds[] = {SIM_DISK_KILL, SIM_DISK_LOSE, SIM_DISK_POWER};
    bool struck = true;
    for (uint32_t n = 0; struck; n++) {
        struct world *w = world_with_commits(3);
        store_journal_request_checkpoint(w->journal);
        OK(append_to_all(w));
        crash(w, kinds[_i % 3]);
        sim_disk_set_rule(w->disk, CHANGES, n, ERR_IO, SIM_FOR_EVER);
        enum err e = store_journal_replay(w->fs, ROOT, &w->replay, NULL);
        struck = sim_disk_struck(w->disk);
        ck_assert(struck || e == ERR_NONE);
        crash(w, kinds[_i / 3]);
        OK(store_journal_replay(w->fs, ROOT, &w->replay, NULL));
        restart(w, SIM_DISK_LOSE);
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
    TCase *releases = tcase_create("releases");
    tcase_add_loop_test(releases, a_release_takes_one_flush_and_two_commits, 0, 2);
    tcase_add_test(releases, a_flush_that_began_before_the_last_entry_releases_nothing);
    tcase_add_loop_test(releases, entries_behind_a_cancellation_are_replayed, 0, 2);
    tcase_add_test(releases, releases_alone_do_not_fill_the_journal);
    suite_add_tcase(suite, releases);
    TCase *failures = tcase_create("failures");
    tcase_add_loop_test(failures, a_failed_sync_is_final, 0, 2);
    tcase_add_loop_test(failures, entries_stay_when_a_segment_cannot_be_synced, 0, 2);
    tcase_add_loop_test(failures, without_space_for_the_file_logs_are_flushed, 0, 2);
    tcase_add_test(failures, without_space_for_a_commit_the_file_is_removed);
    tcase_add_test(failures, a_replay_without_space_can_be_repeated);
    suite_add_tcase(suite, failures);
    TCase *damage = tcase_create("damage");
    tcase_add_loop_test(damage, a_torn_last_commit_is_ignored, 0, 2);
    tcase_add_loop_test(damage, damage_before_the_last_commit_stops_the_replay, 0, 5);
    tcase_add_test(damage, a_missing_file_stops_the_replay);
    tcase_add_loop_test(damage, a_file_that_has_lost_its_mark_is_kept, 0, 2);
    tcase_add_loop_test(damage, damage_to_the_last_commit_revives_no_entries, 0, 2);
    tcase_add_loop_test(damage, an_entry_names_only_a_partition, 0, 5);
    tcase_add_test(damage, an_unreadable_block_is_damage_that_can_be_skipped);
    tcase_add_test(damage, a_moved_partition_is_restored_where_it_is);
    tcase_add_loop_test(damage, another_copy_of_a_partition_is_never_written, 0,
                        (int)ARRAY_LEN(copies));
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
