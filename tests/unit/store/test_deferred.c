/* Appends that the journal makes durable before their segment has them. */
#include "store/fs/deferred.h"

#include <pthread.h>

#include "store/fs/tail.h"
#include "store/log/view.h"
#include "tests/unit/store/test_journal_fixture.h"
#include "tests/unit/unit.h"

enum { BLOCK = 8192, VALUE_BYTES = 300, FIRST_VALUE_BYTES = 2 * BLOCK };

static enum err write_sized(struct partition *p, uint32_t value_bytes)
{
    struct buf bytes = {0};
    put_record(&bytes, store_log_end_offset(p->log), p->epoch, value_bytes);
    p->epochs[store_log_end_offset(p->log)] = p->epoch;
    struct slice part = buf_slice(&bytes);
    struct store_write write = {.parts = &part, .count = 1, .now_ms = 1000};
    enum err e = store_log_write_begin(p->log, &write);
    if (e == ERR_NONE) {
        store_write_run(&write);
        e = store_log_write_done(p->log, &write);
    }
    buf_fini(&bytes);
    return e;
}

static enum err write_durably(struct world *w, uint32_t value_bytes)
{
    TRY(write_sized(w->at, value_bytes));
    TRY(stage(w, w->at));
    return commit(w);
}

/* Of a log with one segment. */
static uint64_t deferred_bytes(const struct world *w)
{
    struct store_stat st;
    OK(store_fs_stat(w->fs, SEGMENT, &st));
    return store_log_size(w->at->log) - st.size;
}

/* The first log is journaled, and large enough to defer its next append. */
static struct world *world_ready(uint64_t seed)
{
    struct world *w = world_new(seed, 5 * BLOCK);
    store_files_defer_writes(w->files, BLOCK);
    OK(create_file(w));
    OK(write_durably(w, FIRST_VALUE_BYTES));
    OK(write_durably(w, VALUE_BYTES));
    ck_assert_uint_eq(deferred_bytes(w), 0);
    return w;
}

static struct world *world_deferring(uint64_t seed)
{
    struct world *w = world_ready(seed);
    OK(write_durably(w, BLOCK / 3));
    OK(write_durably(w, BLOCK / 3));
    ck_assert_uint_gt(deferred_bytes(w), BLOCK / 2);
    return w;
}

static bool count_intact(void *count, const struct store_batch *batch)
{
    uint8_t *bytes = mem_alloc(batch->size);
    OK(store_file_pread(batch->file, store_room(bytes, batch->size), batch->position));
    *(int64_t *)count += store_batch_is_intact(batch, bytes);
    mem_free(bytes);
    return true;
}

static void check_readable(void *arg, struct store_log *log)
{
    int64_t count = 0;
    (void)arg;
    OK(store_log_scan(log, 0, count_intact, &count));
    ck_assert_int_eq(count, store_log_end_offset(log));
}

START_TEST(a_failed_write_keeps_the_journal)
{
    for (int i = 0; i < 4; i++) {
        struct world *w = world_deferring(1);
        sim_disk_set_rule(w->disk, SIM_OP_WRITE, 0, i % 2 == 0 ? ERR_IO : ERR_NO_SPACE, 1);
        if (i < 2) {
            ck_assert_int_eq(write_sized(w->at, BLOCK / 3), ERR_IO);
        }
        ck_assert_int_eq(release(w, w->at), ERR_IO);
        ck_assert(store_log_is_offline(w->at->log));
        restart(w, SIM_DISK_KILL);
        check_readable(NULL, w->at->log);
        world_free(w);
    }
}
END_TEST

START_TEST(a_full_disk_stops_no_checkpoint)
{
    struct world *w = world_deferring(1);
    sim_disk_set_free(w->disk, 0);
    OK(release(w, w->at));
    ck_assert_uint_eq(deferred_bytes(w), 0);
    world_free(w);
}
END_TEST

START_TEST(nothing_is_deferred_without_space)
{
    struct world *w = world_ready(1);
    sim_disk_set_free(w->disk, 0);
    OK(write_durably(w, VALUE_BYTES));
    ck_assert_uint_eq(deferred_bytes(w), 0);
    ck_assert_int_eq(write_sized(w->at, BLOCK / 2 - VALUE_BYTES), ERR_NO_SPACE);
    ck_assert(!store_log_is_offline(w->at->log));
    world_free(w);
}
END_TEST

START_TEST(deferred_records_stay_due_when_the_setting_changes)
{
    struct world *w = world_deferring(1);
    OK(write_sized(w->at, VALUE_BYTES));
    store_log_configure(w->at->log, &STORE_LOG_CONFIG_DEFAULT);
    ck_assert(store_log_flush_due(w->at->log));
    OK(stage(w, w->at));
    OK(commit(w));
    OK(write_sized(w->at, VALUE_BYTES));
    ck_assert(!store_log_flush_due(w->at->log));
    ck_assert_uint_eq(deferred_bytes(w), 0);
    world_free(w);
}
END_TEST

START_TEST(a_truncation_keeps_what_is_below_it)
{
    struct world *w = world_deferring(1);
    OK(write_sized(w->at, VALUE_BYTES));
    OK(write_sized(w->at, VALUE_BYTES));
    OK(store_log_truncate_to(w->at->log, w->at->acked + 1));
    OK(store_log_sync_truncation(w->at->log));
    ck_assert_uint_eq(deferred_bytes(w), 0);
    w->at->epoch++;
    OK(write_sized(w->at, BLOCK / 8));
    check_readable(NULL, w->at->log);
    OK(flush(w, w->at));
    restart(w, SIM_DISK_LOSE);
    world_free(w);
}
END_TEST

START_TEST(readers_views_and_verifications_see_deferred_bytes)
{
    struct world *w = world_deferring(1);
    for (int i = 0; i < 12; i++) {
        struct store_view *view = store_log_view(w->at->log, 0, 1);
        struct store_verify *verify = store_verify_new(w->at->log, 0, true);
        OK(write_durably(w, 1000));
        check_readable(NULL, w->at->log);
        store_view_run(view, check_readable, NULL);
        while (!store_verify_is_done(verify)) {
            (void)store_verify_run(verify, 1);
        }
        OK(store_log_verified(w->at->log, verify));
        ck_assert(!store_verify_has_new_damage(verify));
        store_verify_free(verify);
        store_view_free(view);
    }
    world_free(w);
}
END_TEST

START_TEST(a_segment_gets_one_write_for_a_block)
{
    struct world *w = world_deferring(1);
    uint64_t writes = sim_disk_calls(w->disk, SIM_OP_WRITE);
    while (store_log_size(w->at->log) / BLOCK < 4) {
        OK(write_sized(w->at, VALUE_BYTES));
    }
    ck_assert_uint_eq(sim_disk_calls(w->disk, SIM_OP_WRITE) - writes, 2);
    ck_assert_uint_eq(deferred_bytes(w), store_log_size(w->at->log) % BLOCK);
    world_free(w);
}
END_TEST

/* Small and large appends, rolls and checkpoints, until a call fails. */
START_TEST(a_crash_at_any_call_loses_nothing_durable)
{
    static const enum sim_disk_crash crashes[] = {SIM_DISK_KILL, SIM_DISK_LOSE, SIM_DISK_POWER};
    struct world *w = world_deferring((uint64_t)_i);
    uint32_t count = 0;
    sim_disk_set_rule(w->disk, CHANGES, (uint32_t)_i, ERR_IO, FAR);
    while (write_durably(w, ++count % 9 == 0 ? BLOCK : 1100) == ERR_NONE) {
        ck_assert_uint_lt(count, 100);
    }
    sim_disk_heal(w->disk);
    restart(w, crashes[_i % 3]);
    check_readable(NULL, w->at->log);
    world_free(w);
}
END_TEST

START_TEST(blocks_that_readers_hold_are_limited)
{
    enum { LARGE = 1 << 20, WHOLE = STORE_DEFERRED_BYTES_MAX / 4 / LARGE };
    enum { COUNT = WHOLE + (STORE_DEFERRED_BYTES_MAX - WHOLE * LARGE) / (LARGE / 4) };
    struct world *w = world_new(1, LARGE);
    struct tail_pool *pool = tail_pool_new(w->fs, LARGE);
    struct tail *tail = tail_new(pool);
    struct store_deferred held[COUNT];
    struct slice byte = slice_str("x");
    int fd = -1;
    OK(store_fs_open(w->fs, SEGMENT, STORE_OPEN_WRITE, &fd));
    for (uint32_t i = 0; i < COUNT; i++) {
        tail_plan(tail, true, i, 1);
        ck_assert(tail_prepare(tail, fd));
        OK(tail_append(tail, fd, &byte, 1));
        held[i] = tail_get(tail, i, 1);
        OK(tail_write_out(tail, fd));
    }
    tail_plan(tail, true, COUNT, 1);
    ck_assert(!tail_prepare(tail, fd));
    store_block_unref(held[0].block);
    tail_plan(tail, true, COUNT, 1);
    ck_assert(tail_prepare(tail, fd));
    tail_free(tail);
    tail_pool_unref(pool);
    for (int i = 1; i < COUNT; i++) {
        ck_assert_int_eq(slice_cmp(held[i].bytes, byte), 0);
        store_block_unref(held[i].block);
    }
    store_fs_close(w->fs, fd);
    world_free(w);
}
END_TEST

static void *run_flush(void *flush)
{
    store_flush_run(flush);
    return NULL;
}

START_TEST(a_flush_runs_beside_appends)
{
    struct world *w = world_deferring(1);
    for (int round = 0; round < 50; round++) {
        struct store_flush running;
        pthread_t thread;
        OK(store_log_flush_begin(w->at->log, &running));
        ck_assert_int_eq(pthread_create(&thread, NULL, run_flush, &running), 0);
        for (int i = 0; i < 20; i++) {
            OK(write_sized(w->at, VALUE_BYTES));
        }
        ck_assert_int_eq(pthread_join(thread, NULL), 0);
        OK(store_log_flush_done(w->at->log, &running));
    }
    check_readable(NULL, w->at->log);
    note_acked(w);
    restart(w, SIM_DISK_LOSE);
    check_readable(NULL, w->at->log);
    world_free(w);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("deferred");
    tcase_set_timeout(tc, 60);
    tcase_add_test(tc, a_failed_write_keeps_the_journal);
    tcase_add_test(tc, a_full_disk_stops_no_checkpoint);
    tcase_add_test(tc, nothing_is_deferred_without_space);
    tcase_add_test(tc, deferred_records_stay_due_when_the_setting_changes);
    tcase_add_test(tc, a_truncation_keeps_what_is_below_it);
    tcase_add_test(tc, readers_views_and_verifications_see_deferred_bytes);
    tcase_add_test(tc, a_segment_gets_one_write_for_a_block);
    tcase_add_loop_test(tc, a_crash_at_any_call_loses_nothing_durable, 0, 90);
    tcase_add_test(tc, blocks_that_readers_hold_are_limited);
    tcase_add_test(tc, a_flush_runs_beside_appends);
    return unit_run(suite_create("deferred"), tc);
}
