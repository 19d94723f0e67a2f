/* Compaction and files: what the new segments look like, limits, readers that go on. What is kept
 * of batches is in test_clean_filter, crashes are in test_clean_model. */
#include "store/cleaning/cleaning_private.h"

#include <stdio.h>

#include "base/mem.h"
#include "store/store.h"
#include "tests/sim/fs/sim_fs.h"
#include "tests/unit/unit.h"

enum { WRITTEN_MS = 5000, NOW_MS = 9000 };

struct world {
    struct sim_disk *disk;
    struct store_files *files;
    struct store_log *log;
    uint32_t output_bytes_max; /* 0: as it is */
    int32_t epoch;             /* of what is written */
};

static void open_log(struct world *w)
{
    struct store_error why = {""};
    w->files = store_files_new(sim_disk_store(w->disk), 16);
    struct store_log_options options = {
        .files = w->files, .dir = "/t-0", .config = STORE_LOG_CONFIG_DEFAULT, .now_ms = WRITTEN_MS};
    ck_assert_msg(store_log_open(&options, &w->log, &why) == ERR_NONE, "%s", why.text);
}

static struct world begin(void)
{
    struct world w = {.disk = sim_disk_new_standalone(1)};
    sim_disk_set_time(w.disk, WRITTEN_MS);
    open_log(&w);
    return w;
}

static void end(struct world *w)
{
    store_log_abandon(w->log);
    store_files_free(w->files);
    sim_disk_free(w->disk);
}

/* A record with a value of so many bytes; NULL: without a key. */
static void put(struct world *w, int64_t offset, const char *key, size_t value_bytes)
{
    struct buf out = {0};
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    uint8_t *value = mem_zalloc(value_bytes + 1, 1);
    options.base_offset = offset;
    options.leader_epoch = w->epoch;
    wire_builder_init(&builder, &options, &out);
    wire_builder_add(&builder, &(struct wire_record){.timestamp = WRITTEN_MS,
                                                     .key = slice_str(key),
                                                     .value = slice_of(value, value_bytes)});
    struct slice batch = wire_builder_finish(&builder);
    ck_assert_int_eq(store_log_append(w->log, &batch, 1, WRITTEN_MS), ERR_NONE);
    mem_free(value);
    buf_fini(&out);
}

static void roll(struct world *w)
{
    ck_assert_int_eq(store_log_roll(w->log, WRITTEN_MS), ERR_NONE);
}

static void clean(struct world *w)
{
    struct clean_wishes wishes = {.cleaned_to = -1,
                                  .last_stable_offset = store_log_end_offset(w->log),
                                  .max_lag_ms = INT64_MAX};
    struct store_clean_options options = {.high_watermark = store_log_end_offset(w->log),
                                          .now_ms = NOW_MS,
                                          .map_bytes = 1 << 20,
                                          .map_load = 0.9,
                                          .buffer_bytes = 256};
    sim_disk_set_time(w->disk, NOW_MS);
    ck_assert_int_eq(store_log_clean_range(w->log, &wishes, &options.range), ERR_NONE);
    struct store_cleaning *c = store_cleaning_new(w->log, &options);
    c->output_bytes_max = w->output_bytes_max > 0 ? w->output_bytes_max : c->output_bytes_max;
    while (store_cleaning_state(c) == STORE_CLEANING_WORKS) {
        store_cleaning_run(c, 1);
        if (store_cleaning_state(c) == STORE_CLEANING_SWAPS) {
            store_cleaning_swap(c, w->log);
        }
    }
    ck_assert_int_eq(store_cleaning_error(c), ERR_NONE);
    ck_assert_int_eq(store_cleaning_state(c), STORE_CLEANING_DONE);
    /* KAFKA-8764: nor does a gap before the active segment make it begin again. */
    struct clean_range next;
    wishes.cleaned_to = store_cleaning_end(c);
    ck_assert_int_eq(store_log_clean_range(w->log, &wishes, &next), ERR_NONE);
    ck_assert_int_eq(next.from, next.to);
    store_cleaning_free(c);
}

static struct store_stat stat_file(const struct world *w, const char *name)
{
    struct store_stat st = {0};
    char path[128];
    snprintf(path, sizeof path, "/t-0/%s", name);
    ck_assert_int_eq(store_fs_stat(sim_disk_store(w->disk), path, &st), ERR_NONE);
    return st;
}

/* The offset of the first batch at or behind `offset`; `offset` itself if there is none. */
static int64_t next_batch(struct world *w, int64_t offset)
{
    struct store_read read;
    struct store_read_query query = {offset, INT64_MAX, 100, true};
    ck_assert_int_eq(store_log_read(w->log, &query, &read), ERR_NONE);
    int64_t base = read.base_offset;
    store_read_done(&read);
    return base;
}

/* KAFKA-5316, 6834: batches are larger than the buffers. KAFKA-5431: files end with their last
 * entry. They are as old as what they replace. */
START_TEST(new_segments_are_whole_and_old)
{
    struct world w = begin();
    put(&w, 0, "a", 100000);
    put(&w, 1, "b", 10);
    roll(&w);
    put(&w, 2, "a", 50000);
    roll(&w);
    clean(&w);
    ck_assert_uint_eq(store_log_segment_count(w.log), 2);
    struct store_stat st = stat_file(&w, "00000000000000000000.log");
    ck_assert_uint_eq(st.size, store_log_size(w.log));
    ck_assert_int_eq(st.modified_ms, WRITTEN_MS);
    ck_assert_uint_eq(stat_file(&w, "00000000000000000000.index").size % 8, 0);
    ck_assert_uint_eq(stat_file(&w, "00000000000000000000.timeindex").size, 12);
    ck_assert_int_eq(next_batch(&w, 0), 1);
    ck_assert_int_eq(next_batch(&w, 2), 2);
    end(&w);
}
END_TEST

/* KAFKA-5413, 6264: 4 billion records, of which some are left. */
START_TEST(offsets_of_a_segment_keep_to_31_bits)
{
    struct world w = begin();
    const int64_t step = INT64_C(1) << 30;
    for (int64_t i = 0; i < 8; i++) {
        put(&w, i * step, i % 2 == 0 ? "a" : "b", 10);
        roll(&w);
    }
    clean(&w);
    ck_assert_uint_ge(store_log_segment_count(w.log), 4);
    ck_assert_int_eq(next_batch(&w, 0), 6 * step);
    ck_assert_int_eq(next_batch(&w, 6 * step + 1), 7 * step);
    ck_assert_int_eq(store_log_end_offset(w.log), 7 * step + 1);
    end(&w);
    w = begin();
    put(&w, 0, "a", 10);
    put(&w, INT32_MAX, "b", 10);
    roll(&w);
    put(&w, INT64_C(1) << 31, "c", 10);
    roll(&w);
    clean(&w);
    ck_assert_uint_eq(store_log_segment_count(w.log), 3);
    end(&w);
}
END_TEST

/* KAFKA-20036: what was compressed anew may need more room than a segment has. */
START_TEST(a_group_may_need_several_segments)
{
    struct world w = begin();
    for (int i = 0; i < 10; i++) {
        char key[2] = {(char)('a' + i), '\0'};
        put(&w, i, key, 900);
    }
    roll(&w);
    w.output_bytes_max = 3500;
    clean(&w);
    ck_assert_uint_eq(store_log_segment_count(w.log), 5);
    for (int i = 0; i < 10; i++) {
        ck_assert_int_eq(next_batch(&w, i), i);
    }
    store_log_abandon(w.log);
    store_files_free(w.files);
    sim_disk_crash(w.disk, SIM_DISK_KILL);
    open_log(&w);
    ck_assert_uint_eq(store_log_segment_count(w.log), 5);
    ck_assert_int_eq(store_log_end_offset(w.log), 10);
    end(&w);
}
END_TEST

/* KAFKA-7385: offsets come from headers where no record is left. */
START_TEST(a_log_may_lose_all_its_records)
{
    struct world w = begin();
    put(&w, 0, NULL, 10);
    put(&w, 1, NULL, 10);
    roll(&w);
    clean(&w);
    ck_assert_uint_eq(store_log_size(w.log), WIRE_BATCH_HEADER); /* the end of what is replicated */
    ck_assert_int_eq(next_batch(&w, 0), 1);
    put(&w, 2, "a", 10);
    roll(&w);
    clean(&w);
    ck_assert_int_eq(next_batch(&w, 0), 2);
    ck_assert_int_eq(store_log_end_offset(w.log), 3);
    struct store_batch batch;
    struct store_read read;
    bool found = false;
    ck_assert_int_eq(store_log_find_max_timestamp(w.log, &batch, &read, &found), ERR_NONE);
    ck_assert(found);
    ck_assert_int_eq(batch.last_offset, 2);
    store_read_done(&read);
    end(&w);
}
END_TEST

/* What is left of a producer, or at the end of what is replicated, has no record to be found. */
START_TEST(no_time_leads_to_an_empty_batch)
{
    struct world w = begin();
    struct store_batch batch;
    struct store_read read;
    bool found = true;
    put(&w, 0, NULL, 10);
    roll(&w);
    clean(&w);
    ck_assert_int_eq(next_batch(&w, 0), 0);
    for (int reopened = 0; reopened < 2; reopened++) {
        ck_assert_int_eq(store_log_find_timestamp(w.log, 1, &batch, &read, &found), ERR_NONE);
        ck_assert(!found);
        ck_assert_int_eq(store_log_find_max_timestamp(w.log, &batch, &read, &found), ERR_NONE);
        ck_assert(!found);
        store_log_abandon(w.log);
        store_files_free(w.files);
        open_log(&w); /* recovers, so that indexes are made anew */
    }
    put(&w, 1, "a", 10);
    ck_assert_int_eq(store_log_find_timestamp(w.log, 1, &batch, &read, &found), ERR_NONE);
    ck_assert(found);
    ck_assert_int_eq(batch.base_offset, 1);
    store_read_done(&read);
    end(&w);
}
END_TEST

START_TEST(readers_keep_the_segment_that_they_have)
{
    struct world w = begin();
    put(&w, 0, "a", 300);
    roll(&w);
    put(&w, 1, "a", 10);
    roll(&w);
    struct store_read read;
    struct store_read_query query = {0, 2, 1, true};
    uint8_t bytes[1000];
    ck_assert_int_eq(store_log_read(w.log, &query, &read), ERR_NONE);
    clean(&w);
    ck_assert_int_eq(next_batch(&w, 0), 1);
    store_trash_empty(store_log_take_trash(w.log));
    ck_assert_uint_lt(read.length, sizeof bytes);
    ck_assert_int_eq(store_read_copy(&read, bytes), ERR_NONE);
    struct wire_batch batch;
    ck_assert_int_eq(wire_batch_parse(slice_of(bytes, read.length), &batch), ERR_NONE);
    ck_assert_int_eq(wire_batch_check_crc(&batch), ERR_NONE);
    ck_assert_int_eq(batch.base_offset, 0);
    store_read_done(&read);
    end(&w);
}
END_TEST

/* Old files wait for their removal, those of a second round beside those of the first. */
START_TEST(old_files_have_names_of_their_own)
{
    struct world w = begin();
    for (int i = 0; i < 3; i++) {
        put(&w, i, "a", 10);
        roll(&w);
        clean(&w);
    }
    stat_file(&w, "00000000000000000000.log.deleted");
    stat_file(&w, "00000000000000000000.log.1.deleted");
    store_trash_drop(store_log_take_trash(w.log)); /* the broker ends before */
    store_log_abandon(w.log);
    store_files_free(w.files);
    open_log(&w);
    struct store_names names;
    ck_assert_int_eq(store_fs_names(sim_disk_store(w.disk), "/t-0", &names), ERR_NONE);
    for (size_t i = 0; i < names.count; i++) {
        ck_assert_msg(strstr(names.at[i], ".deleted") == NULL, "%s is left", names.at[i]);
    }
    store_names_fini(&names);
    end(&w);
}
END_TEST

/* A log that was cut, or lost segments, is not touched by the round that began before. */
START_TEST(a_log_that_has_changed_keeps_its_files)
{
    struct world w = begin();
    put(&w, 0, "a", 10);
    roll(&w);
    put(&w, 1, "a", 10);
    roll(&w);
    put(&w, 2, "a", 10);
    struct store_clean_options options = {
        .range = {.from = 0, .to = 2}, .map_bytes = 1 << 20, .map_load = 0.9, .buffer_bytes = 256};
    for (int i = 0; i < 2; i++) {
        options.range.from = store_log_base_offset(w.log);
        struct store_cleaning *c = store_cleaning_new(w.log, &options);
        while (store_cleaning_state(c) == STORE_CLEANING_WORKS) {
            store_cleaning_run(c, 1);
        }
        ck_assert_int_eq(store_cleaning_state(c), STORE_CLEANING_SWAPS);
        enum err e = i == 0 ? store_log_set_start(w.log, 1) : store_log_truncate_to(w.log, 2);
        ck_assert_int_eq(e, ERR_NONE);
        store_cleaning_swap(c, w.log);
        ck_assert_int_eq(store_cleaning_state(c), STORE_CLEANING_FAILED);
        ck_assert_int_eq(store_cleaning_error(c), ERR_NOT_FOUND);
        ck_assert_int_eq(store_cleaning_discard(c), ERR_NONE);
        store_cleaning_free(c);
        ck_assert_int_eq(next_batch(&w, 1), 1);
    }
    end(&w);
}
END_TEST

/* Else a replica with records that only an old leader had would keep them. */
START_TEST(epochs_begin_where_they_did_after_a_crash)
{
    struct world w = begin();
    w.epoch = 1;
    put(&w, 0, "a", 10);
    w.epoch = 2;
    put(&w, 1, "b", 10);
    roll(&w);
    w.epoch = 3;
    put(&w, 2, "b", 10);
    put(&w, 3, "b", 10);
    put(&w, 4, "b", 10);
    roll(&w);
    ck_assert_int_eq(store_log_flush(w.log), ERR_NONE);
    clean(&w);
    /* The first batch of each epoch stays, for replicas that copy the log. */
    ck_assert_int_eq(next_batch(&w, 1), 1);
    ck_assert_int_eq(next_batch(&w, 2), 2);
    ck_assert_int_eq(next_batch(&w, 3), 4);
    store_log_abandon(w.log);
    store_files_free(w.files);
    sim_disk_crash(w.disk, SIM_DISK_KILL);
    open_log(&w);
    for (int32_t epoch = 1; epoch <= 2; epoch++) {
        struct store_epoch_end end = store_log_epoch_end(w.log, epoch);
        ck_assert_int_eq(end.epoch, epoch);
        ck_assert_int_eq(end.end_offset, epoch);
    }
    end(&w);
}
END_TEST

/* The disk fails between any two names: what is left there of the round is whole at the next start,
 * and a discard does not take half of it away. */
START_TEST(an_exchange_that_fails_loses_nothing)
{
    enum { RECORDS = 10, RENAMES = 30 };
    struct store_clean_options options = {.range = {.from = 0, .to = RECORDS},
                                          .high_watermark = RECORDS,
                                          .map_bytes = 1 << 20,
                                          .map_load = 0.9,
                                          .buffer_bytes = 256};
    for (uint32_t after = 0; after < RENAMES; after++) {
        struct world w = begin();
        for (int i = 0; i < RECORDS; i++) {
            put(&w, i, (char[]){(char)('a' + i), '\0'}, 900);
            if (i == RECORDS / 2) {
                roll(&w);
            }
        }
        roll(&w);
        struct store_cleaning *c = store_cleaning_new(w.log, &options);
        c->output_bytes_max = 3500;
        while (store_cleaning_state(c) == STORE_CLEANING_WORKS) {
            store_cleaning_run(c, 1);
        }
        sim_disk_set_rule(w.disk, SIM_OP_RENAME, after, ERR_IO, 1);
        store_cleaning_swap(c, w.log);
        ck_assert(sim_disk_struck(w.disk) == (store_cleaning_state(c) == STORE_CLEANING_FAILED));
        ck_assert_int_eq(store_cleaning_discard(c), ERR_NONE);
        store_cleaning_free(c);
        store_log_abandon(w.log);
        store_files_free(w.files);
        sim_disk_crash(w.disk, SIM_DISK_KILL);
        open_log(&w);
        ck_assert_int_eq(store_log_end_offset(w.log), RECORDS);
        for (int i = 0; i < RECORDS; i++) {
            ck_assert_msg(next_batch(&w, i) == i, "record %d, rename %u", i, after);
        }
        end(&w);
    }
}
END_TEST

UNIT_MAIN("clean", new_segments_are_whole_and_old, offsets_of_a_segment_keep_to_31_bits,
          a_group_may_need_several_segments, a_log_may_lose_all_its_records,
          no_time_leads_to_an_empty_batch, readers_keep_the_segment_that_they_have,
          old_files_have_names_of_their_own, a_log_that_has_changed_keeps_its_files,
          epochs_begin_where_they_did_after_a_crash, an_exchange_that_fails_loses_nothing)
