/* What the journal does to its file beside the commits. */
#include "tests/unit/store/test_journal_fixture.h"
#include "tests/unit/unit.h"

/* ---- erasure ---- */

enum { LARGE_JOURNAL_BYTES = 516 << 10, ERASE_STEP_BYTES = 64 << 10 };

/* Both halves have several steps of retired entries. The current one begins with live entries, and
 * with `is_flushing` the previous one does too. */
static struct world *world_with_old_entries(uint64_t seed, bool is_flushing)
{
    struct world *w = world_new(seed, 1 << 20);
    store_journal_free(w->journal);
    w->journal = store_journal_new(w->fs, ROOT, LARGE_JOURNAL_BYTES, NULL);
    OK(create_file(w));
    OK(append_to_all(w));
    for (int half = 0; half < 2; half++) {
        for (int i = 0; i < 4; i++) {
            OK(append_sized(&w->at[0], 50000));
            OK(stage(w, &w->at[0]));
            OK(commit(w));
        }
        OK(retire(w, &w->at[0]));
    }
    OK(append_to_all(w));
    if (is_flushing) {
        store_journal_request_checkpoint(w->journal);
        OK(append_to_all(w));
    }
    store_journal_request_erasure(w->journal);
    return w;
}

static size_t journal_nonzero_bytes(const struct world *w)
{
    struct buf file = {0};
    size_t count = 0;
    OK(store_fs_read_file(w->fs, JOURNAL, FAR, &file));
    for (size_t i = JOURNAL_BLOCK; i < file.len; i++) {
        count += file.data[i] != 0;
    }
    buf_fini(&file);
    return count;
}

/* With `_i`, records are committed all the while. */
START_TEST(an_erasure_takes_small_steps_and_adds_no_sync_to_a_commit)
{
    struct world *w = world_with_old_entries(1, false);
    ck_assert_uint_gt(journal_nonzero_bytes(w), 4 * (size_t)ERASE_STEP_BYTES);
    for (int i = 0; i < 8; i++) {
        size_t before = journal_nonzero_bytes(w);
        uint64_t syncs = sim_disk_calls(w->disk, SIM_OP_SYNC);
        OK(_i ? append_to_all(w) : commit(w));
        ck_assert(!store_log_flush_due(w->at[0].log));
        ck_assert_uint_le(sim_disk_calls(w->disk, SIM_OP_SYNC), syncs + 1);
        ck_assert_uint_le(before, journal_nonzero_bytes(w) + ERASE_STEP_BYTES + JOURNAL_BLOCK);
    }
    ck_assert(!store_journal_commit_begin(w->journal));
    size_t live_bytes = store_journal_stats(w->journal).live_bytes;
    crash(w, SIM_DISK_LOSE);
    ck_assert_uint_le(journal_nonzero_bytes(w), live_bytes);
    restart(w, SIM_DISK_LOSE);
    ck_assert_uint_eq(w->replay.entries, (_i ? 9 : 1) * (uint64_t)LOGS);
    world_free(w);
}
END_TEST

START_TEST(entries_that_were_live_are_erased_when_they_are_retired)
{
    struct world *w = world_with_old_entries(1, _i);
    for (int i = 0; i < 2 * 8; i++) {
        OK(i == 8 ? retire(w, &w->at[0]) : commit(w));
    }
    /* The commits that confirm a retirement have no entries. */
    ck_assert_uint_le(journal_nonzero_bytes(w), 4 * (size_t)JOURNAL_COMMIT_HEADER);
    world_free(w);
}
END_TEST

/* No log has live entries then, and still the checkpoint must retire them. */
START_TEST(cancelled_entries_are_erased)
{
    struct world *w = world_with_commits(2);
    for (int i = 0; i < LOGS; i++) {
        OK(release(w, &w->at[i]));
    }
    store_journal_request_checkpoint(w->journal);
    store_journal_request_erasure(w->journal);
    for (int i = 0; i < 4; i++) {
        OK(commit(w));
    }
    ck_assert_uint_le(journal_nonzero_bytes(w), 2 * (size_t)JOURNAL_COMMIT_HEADER);
    world_free(w);
}
END_TEST

START_TEST(without_space_for_an_erasure_the_file_is_removed)
{
    struct world *w = world_with_old_entries(1, false);
    sim_disk_set_rule(w->disk, SIM_OP_WRITE, 0, ERR_NO_SPACE, 1);
    ck_assert_int_eq(commit(w), ERR_NO_SPACE);
    OK(release(w, &w->at[0]));
    check_no_journal(w);
    OK(create_file(w));
    ck_assert(!store_journal_commit_begin(w->journal));
    restart(w, SIM_DISK_LOSE);
    world_free(w);
}
END_TEST

static enum err erase_beside_commits(struct world *w)
{
    for (int i = 0; i < 12; i++) {
        TRY(i % 2 == 0 ? commit(w) : append_to_all(w));
        TRY(i == 6 ? checkpoint_step(w) : ERR_NONE);
    }
    return ERR_NONE;
}

START_TEST(a_power_cut_in_an_erasure_loses_nothing_acknowledged)
{
    bool struck = true;
    for (uint32_t n = 0; struck; n++) {
        struct world *w = world_with_old_entries(n, _i % 2);
        sim_disk_set_rule(w->disk, CHANGES, n, ERR_IO, SIM_FOR_EVER);
        enum err e = erase_beside_commits(w);
        struck = sim_disk_struck(w->disk);
        ck_assert(struck || e == ERR_NONE);
        restart(w, _i / 2 == 0 ? SIM_DISK_POWER : SIM_DISK_LOSE);
        ck_assert_uint_gt(w->replay.entries, 0);
        world_free(w);
    }
}
END_TEST

/* ---- creation and growth ---- */

enum { GROWN_BYTES = 4 * JOURNAL_BYTES + JOURNAL_BLOCK };

static uint64_t file_bytes(const struct world *w)
{
    return store_journal_stats(w->journal).file_bytes;
}

START_TEST(a_creation_writes_only_the_header)
{
    struct world *w = world_new(1, 1 << 20);
    struct store_space before;
    struct store_space after;
    store_journal_free(w->journal);
    w->journal = store_journal_new(w->fs, ROOT, LARGE_JOURNAL_BYTES, NULL);
    store_journal_request_growth(w->journal, 16 * LARGE_JOURNAL_BYTES);
    OK(store_fs_space(w->fs, ROOT, &before));
    OK(create_file(w));
    OK(store_fs_space(w->fs, ROOT, &after));
    ck_assert_uint_gt(file_bytes(w), 15 * LARGE_JOURNAL_BYTES);
    ck_assert_uint_le(before.free_bytes - after.free_bytes, 4 * JOURNAL_BLOCK);
    restart(w, SIM_DISK_LOSE);
    world_free(w);
}
END_TEST

/* It is requested in either half, with the other one retired or not. */
static struct world *world_that_grows(int variant)
{
    struct world *w = world_with_commits(2);
    for (int i = 0; i < variant; i++) {
        OK(i % 2 == 0 ? ERR_NONE : checkpoint_step(w));
        if (i % 2 == 0) {
            store_journal_request_checkpoint(w->journal);
        }
        OK(append_to_all(w));
        OK(append_to_all(w));
    }
    store_journal_request_growth(w->journal, GROWN_BYTES);
    return w;
}

START_TEST(growth_holds_up_no_commit_and_adds_no_sync_to_one)
{
    struct world *w = world_that_grows(_i);
    for (int i = 0; file_bytes(w) < GROWN_BYTES; i++) {
        ck_assert_int_lt(i, 7);
        uint64_t syncs = sim_disk_calls(w->disk, SIM_OP_SYNC);
        OK(append(&w->at[0]));
        OK(store_journal_stage(w->journal, w->at[0].log, TOPIC_ID));
        OK(commit(w));
        ck_assert(!store_log_flush_due(w->at[0].log));
        ck_assert_uint_eq(sim_disk_calls(w->disk, SIM_OP_SYNC), syncs + 1);
        OK(checkpoint_step(w));
    }
    for (int i = 0; i < GROWN_BYTES / JOURNAL_BLOCK * 3 / 4; i++) { /* no checkpoint ends */
        OK(append(&w->at[0]));
        OK(store_journal_stage(w->journal, w->at[0].log, TOPIC_ID));
        OK(commit(w));
    }
    restart(w, SIM_DISK_LOSE);
    world_free(w);
}
END_TEST

/* Each half is full before the other is retired. */
START_TEST(a_journal_that_is_always_full_grows)
{
    struct world *w = world_that_grows(_i);
    for (int i = 0; file_bytes(w) < GROWN_BYTES; i++) {
        ck_assert_int_lt(i, 3 * JOURNAL_BYTES / JOURNAL_BLOCK);
        OK(append_to_all(w));
    }
    restart(w, SIM_DISK_LOSE);
    world_free(w);
}
END_TEST

START_TEST(what_was_the_second_half_is_erased_after_growth)
{
    struct world *w = world_with_commits(3);
    if (_i) {
        store_journal_request_erasure(w->journal);
    }
    store_journal_request_growth(w->journal, GROWN_BYTES);
    for (int i = 0; i < 12; i++) {
        OK(commit(w));
        OK(checkpoint_step(w));
        if (i == 6 && !_i) {
            store_journal_request_erasure(w->journal);
        }
    }
    ck_assert_uint_eq(file_bytes(w), GROWN_BYTES);
    ck_assert_uint_le(journal_nonzero_bytes(w), 2 * (size_t)JOURNAL_COMMIT_HEADER);
    world_free(w);
}
END_TEST

START_TEST(a_journal_that_cannot_grow_goes_on)
{
    struct world *w = world_with_commits(2);
    store_journal_request_growth(w->journal, _i ? GROWN_BYTES : JOURNAL_BYTES * 3 / 2);
    sim_disk_set_rule(w->disk, SIM_OP_TRUNCATE, 0, ERR_NO_SPACE, (uint32_t)_i);
    for (int i = 0; i < 40; i++) {
        OK(append_to_all(w));
    }
    ck_assert_uint_eq(file_bytes(w), JOURNAL_BYTES);
    restart(w, SIM_DISK_LOSE);
    world_free(w);
}
END_TEST

static enum err grow_beside_commits(struct world *w)
{
    for (int i = 0; i < 10; i++) {
        if (i == 7) {
            store_journal_request_checkpoint(w->journal);
        }
        TRY(append_to_all(w));
        TRY(checkpoint_step(w));
    }
    ck_assert_uint_eq(file_bytes(w), GROWN_BYTES);
    return ERR_NONE;
}

START_TEST(a_power_cut_during_growth_loses_nothing_acknowledged)
{
    bool struck = true;
    for (uint32_t n = 0; struck; n++) {
        struct world *w = world_that_grows(_i / 2);
        sim_disk_set_rule(w->disk, CHANGES, n, ERR_IO, SIM_FOR_EVER);
        enum err e = grow_beside_commits(w);
        struck = sim_disk_struck(w->disk);
        ck_assert(struck || e == ERR_NONE);
        restart(w, _i % 2 ? SIM_DISK_POWER : SIM_DISK_LOSE);
        world_free(w);
    }
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("upkeep");
    tcase_set_timeout(tc, 120);
    tcase_add_loop_test(tc, an_erasure_takes_small_steps_and_adds_no_sync_to_a_commit, 0, 2);
    tcase_add_loop_test(tc, entries_that_were_live_are_erased_when_they_are_retired, 0, 2);
    tcase_add_test(tc, cancelled_entries_are_erased);
    tcase_add_test(tc, without_space_for_an_erasure_the_file_is_removed);
    tcase_add_loop_test(tc, a_power_cut_in_an_erasure_loses_nothing_acknowledged, 0, 4);
    tcase_add_test(tc, a_creation_writes_only_the_header);
    tcase_add_loop_test(tc, growth_holds_up_no_commit_and_adds_no_sync_to_one, 0, 4);
    tcase_add_loop_test(tc, a_journal_that_is_always_full_grows, 0, 4);
    tcase_add_loop_test(tc, what_was_the_second_half_is_erased_after_growth, 0, 2);
    tcase_add_loop_test(tc, a_journal_that_cannot_grow_goes_on, 0, 2);
    tcase_add_loop_test(tc, a_power_cut_during_growth_loses_nothing_acknowledged, 0, 8);
    return unit_run(suite_create("store/journal_upkeep"), tc);
}
