/* The window of a share partition, case by case. Numbers such as KAFKA-19476 name a regression of
 * Apache Kafka. */
#include "broker/share/window.h"
#include "broker/share_state/ranges.h"
#include "tests/unit/unit.h"

enum { ANN = 1, BOB = 2, LOCK_MS = 30000, BATCH_BYTES = 100, BATCHES_MAX = 600 };

struct fixture {
    struct share_window w;
    struct share_batch log[BATCHES_MAX];
    size_t batches;
    int64_t end;
    int64_t now;
    struct share_demand demand;
    struct share_acquired acquired;
    struct share_state written;
    struct buf ranges;
    struct buf text;
};

static struct fixture f;

static void load(int64_t start, const struct share_range *ranges, size_t count)
{
    struct share_state state = {.start_offset = start, .ranges = ranges, .ranges_count = count};
    share_window_load(&f.w, &state, true, f.now);
}

static void append(size_t batches, int64_t records)
{
    for (size_t i = 0; i < batches; i++) {
        f.log[f.batches++] = (struct share_batch){f.end, f.end + records - 1, BATCH_BYTES, false};
        f.end += records;
    }
}

static void begin(size_t batches, int64_t records)
{
    share_window_fini(&f.w);
    buf_fini(&f.ranges);
    buf_fini(&f.text);
    f = (struct fixture){
        .w.rules = {.lock_ms = LOCK_MS, .delivery_limit = 5, .locks_max = 100, .may_renew = true},
        .now = 1000,
        .demand = {.range_records = 500, .bytes_max = 1 << 20, .min_one = true}};
    load(0, NULL, 0);
    append(batches, records);
}

/* "0-9x1 12-12x2": offsets and delivery counts, with `states` also the state's number. */
static const char *text_of(const struct share_range *ranges, size_t count, bool states)
{
    buf_reset(&f.text);
    for (size_t i = 0; i < count; i++) {
        buf_printf(&f.text, "%s%" PRId64 "-%" PRId64 "x%d", i > 0 ? " " : "", ranges[i].first,
                   ranges[i].last, ranges[i].delivery_count);
        if (states) {
            buf_printf(&f.text, ":%d", ranges[i].state);
        }
    }
    buf_put_u8(&f.text, 0);
    return (const char *)f.text.data;
}

static const char *fetch(uint64_t owner, int32_t records)
{
    int64_t first = 0;
    int64_t last = 0;
    struct buf ranges = {0};
    f.demand.owner = owner;
    f.demand.records_max = records;
    f.demand.end_offset = f.end;
    f.demand.now_ms = f.now;
    f.acquired = (struct share_acquired){.ranges = &ranges};
    if (share_window_plan(&f.w, &f.demand, &first, &last)) {
        size_t from = 0;
        while (f.log[from].last < first) {
            from++;
        }
        size_t to = from;
        while (to + 1 < f.batches && f.log[to].last < last) {
            to++;
        }
        share_window_acquire(&f.w, &f.demand, &f.log[from], to - from + 1, &f.acquired);
        f.acquired.first_batch += from;
        f.acquired.last_batch += from;
    }
    const char *text =
        text_of((const void *)ranges.data, ranges.len / sizeof(struct share_range), false);
    buf_fini(&ranges);
    return text;
}

static enum err ack_all(uint64_t owner, const struct share_ack *items, size_t count)
{
    struct share_acks acks = {owner, f.now, items, count, true};
    struct share_acked acked;
    enum err e = share_window_acknowledge(&f.w, &acks, &acked);
    ck_assert((e == ERR_NONE) == (acked.why == NULL));
    return e;
}

static enum err ack(uint64_t owner, int64_t first, int64_t last, int8_t type)
{
    return ack_all(owner, &(struct share_ack){first, last, &type, 1}, 1);
}

static const char *write_begin(void)
{
    share_window_write_begin(&f.w, &f.ranges, &f.written);
    return text_of(f.written.ranges, f.written.ranges_count, true);
}

static const char *store(void)
{
    const char *text = write_begin();
    share_window_write_end(&f.w, true, f.now);
    return text;
}

static void settle(uint64_t owner, int64_t first, int64_t last, int8_t type)
{
    ck_assert_int_eq(ack(owner, first, last, type), ERR_NONE);
    store();
}

#define GETS(owner, records, expected) \
    do { \
        const char *got = fetch(owner, records); \
        ck_assert_str_eq(got, expected); \
    } while (0)

/* ---- refusals ---- */

START_TEST(malformed_acknowledgements_change_nothing)
{
    static const int8_t two[] = {1, 1};
    static const int8_t accept = SHARE_ACK_ACCEPT;
    static const int8_t renew = SHARE_ACK_RENEW;
    begin(1, 10);
    ck_assert_int_eq(ack(ANN, 0, 0, 1), ERR_INVALID_RECORD_STATE);
    GETS(ANN, 10, "0-9x1");
    ck_assert_int_eq(ack(ANN, 3, 2, 1), ERR_INVALID_REQUEST);
    ck_assert_int_eq(ack(ANN, -1, 2, 1), ERR_INVALID_REQUEST);
    ck_assert_int_eq(ack(ANN, 0, 10, 1), ERR_INVALID_REQUEST);
    ck_assert_int_eq(ack(ANN, 0, INT64_MAX, 1), ERR_INVALID_REQUEST);
    ck_assert_int_eq(ack(ANN, 0, 2, 5), ERR_INVALID_REQUEST);
    ck_assert_int_eq(ack(ANN, 0, 2, -1), ERR_INVALID_REQUEST);
    ck_assert_int_eq(ack_all(ANN, &(struct share_ack){0, 2, two, 2}, 1), ERR_INVALID_REQUEST);
    ck_assert_int_eq(ack_all(ANN, &(struct share_ack){0, 0, two, 0}, 1), ERR_INVALID_REQUEST);
    struct share_ack back[] = {{4, 6, &accept, 1}, {5, 7, &accept, 1}};
    ck_assert_int_eq(ack_all(ANN, back, 2), ERR_INVALID_REQUEST);
    struct share_ack twice[] = {{4, 6, &accept, 1}, {6, 7, &accept, 1}};
    ck_assert_int_eq(ack_all(ANN, twice, 2), ERR_INVALID_RECORD_STATE);
    struct share_acks unannounced = {ANN, f.now, &(struct share_ack){0, 0, &renew, 1}, 1, false};
    struct share_acked acked;
    ck_assert_int_eq(share_window_acknowledge(&f.w, &unannounced, &acked), ERR_INVALID_REQUEST);
    f.w.rules.may_renew = false;
    ck_assert_int_eq(ack(ANN, 0, 0, SHARE_ACK_RENEW), ERR_INVALID_RECORD_STATE);
    ck_assert(!f.w.queued);
}
END_TEST

START_TEST(only_the_holder_of_a_lock_acknowledges)
{
    begin(2, 5);
    GETS(ANN, 5, "0-4x1");
    GETS(BOB, 5, "5-9x1");
    ck_assert_int_eq(ack(ANN, 0, 5, 1), ERR_INVALID_RECORD_STATE);
    ck_assert(!f.w.queued);
    ck_assert_int_eq(ack(ANN, 1, 1, 1), ERR_NONE);
    ck_assert_int_eq(ack(ANN, 1, 1, 1), ERR_INVALID_RECORD_STATE); /* it is being stored */
    f.now += LOCK_MS;
    ck_assert_int_eq(ack(BOB, 5, 9, 1), ERR_INVALID_RECORD_STATE); /* before the timer has run */
}
END_TEST

/* ---- acquiring ---- */

START_TEST(batches_are_taken_whole_unless_records_are_limited)
{
    begin(6, 10);
    GETS(ANN, 3, "0-9x1");
    f.demand.range_records = 15;
    GETS(ANN, 30, "10-29x1 30-39x1");
    f.demand.record_limit = true;
    GETS(BOB, 3, "40-42x1");
    GETS(ANN, 9, "43-51x1");
    ck_assert_uint_eq(f.acquired.first_batch, 4);
    ck_assert_uint_eq(f.acquired.last_batch, 5);
}
END_TEST

/* KAFKA-19808, KAFKA-19823 */
START_TEST(only_what_fits_into_the_response_is_acquired)
{
    begin(5, 10);
    f.demand.bytes_max = 2 * BATCH_BYTES + 1;
    GETS(ANN, 50, "0-19x1");
    f.demand.bytes_max = 1;
    GETS(ANN, 50, "20-29x1");
    f.demand.min_one = false;
    GETS(ANN, 50, "");
}
END_TEST

/* KAFKA-19227, KAFKA-19555 */
START_TEST(unfinished_records_are_bounded)
{
    begin(30, 30);
    GETS(ANN, 500, "0-119x1");
    GETS(BOB, 500, "");
    settle(ANN, 0, 9, SHARE_ACK_RELEASE);
    GETS(BOB, 500, "0-9x2");
    f.demand.record_limit = true;
    settle(ANN, 10, 34, SHARE_ACK_ACCEPT);
    GETS(BOB, 500, "120-124x1");
    GETS(BOB, 500, "");
}
END_TEST

START_TEST(a_stuck_record_stalls_nothing_until_the_runs_are_too_many)
{
    begin(400, 10);
    f.demand.record_limit = true;
    GETS(BOB, 1, "0-0x1");
    while (f.w.end < 2000) {
        int64_t first = f.w.end;
        fetch(ANN, 50);
        settle(ANN, first, first + 49, SHARE_ACK_ACCEPT);
    }
    ck_assert_uint_eq(f.w.count, 2);
    ck_assert_int_eq(f.written.start_offset, 0);
    ck_assert_int_eq(f.written.complete_count, f.w.end - 1);
    while (*fetch(ANN, 1) != '\0') {
        settle(ANN, f.w.end - 1, f.w.end - 1, f.w.end % 2 ? SHARE_ACK_ACCEPT : SHARE_ACK_REJECT);
    }
    ck_assert_uint_eq(f.w.count, 100);
    settle(BOB, 0, 0, SHARE_ACK_ACCEPT);
    ck_assert_int_eq(f.w.start, f.w.end);
    ck_assert_uint_le(f.w.capacity, 8);
}
END_TEST

START_TEST(a_response_does_not_reach_far_across_other_records)
{
    begin(12, 10);
    f.w.rules.locks_max = 200;
    GETS(ANN, 110, "0-109x1");
    ck_assert_int_eq(ack(ANN, 3, 3, SHARE_ACK_RELEASE), ERR_NONE);
    settle(ANN, 25, 25, SHARE_ACK_RELEASE);
    GETS(BOB, 50, "3-3x2 25-25x2");
    ck_assert_uint_eq(f.acquired.last_batch, 2);
    GETS(BOB, 50, "110-119x1");
}
END_TEST

/* As Apache Kafka 4.4 was measured to deliver them. KAFKA-19972: a session's end counts. */
START_TEST(suspect_records_go_out_in_smaller_ranges_up_to_their_limit)
{
    static const char *const expected[] = {"0-15x1", "0-15x2", "0-15x3", "0-7x4", "0-0x5", "1-1x5"};
    begin(1, 16);
    for (size_t i = 0; i < ARRAY_LEN(expected); i++) {
        GETS(ANN, 500, expected[i]);
        share_window_release(&f.w, ANN);
        store();
    }
    ck_assert_int_eq(f.w.start, 2);
    append(1, 4);
    for (int i = 2; i < 8; i++) {
        fetch(BOB, 500);
        ck_assert_int_eq(f.acquired.records, 1);
    }
    GETS(BOB, 500, "8-15x4");
    GETS(BOB, 500, "16-19x1");
}
END_TEST

START_TEST(a_range_of_suspect_records_spans_batches)
{
    static const int64_t expected[] = {500, 500, 500, 500, 500, 250, 125, 62, 31, 1};
    begin(125, 4);
    f.w.rules.delivery_limit = 10;
    f.w.rules.locks_max = 2000;
    for (size_t i = 0; i < ARRAY_LEN(expected); i++) {
        fetch(ANN, 500);
        ck_assert_int_eq(f.acquired.records, expected[i]);
        share_window_release(&f.w, ANN);
        store();
    }
}
END_TEST

START_TEST(new_records_do_not_fill_a_range_of_suspect_ones)
{
    begin(8, 1);
    for (int i = 0; i < 3; i++) {
        fetch(ANN, 500);
        share_window_release(&f.w, ANN);
        store();
    }
    append(4, 1);
    GETS(ANN, 2, "0-1x4");
    GETS(ANN, 500, "2-5x4");
    GETS(ANN, 500, "6-7x4");
    GETS(ANN, 500, "8-11x1");
}
END_TEST

START_TEST(aborted_and_compacted_records_are_archived)
{
    begin(2, 3);
    f.log[1].skip = true;
    f.end += 1000;
    append(1, 3);
    GETS(ANN, 500, "0-2x1 1006-1008x1");
    ck_assert_str_eq(store(), "3-1005x0:4");
    settle(ANN, 0, 2, SHARE_ACK_RELEASE);
    f.log[0].skip = true; /* compaction has emptied it since */
    GETS(ANN, 500, "");
    store();
    ck_assert_int_eq(f.w.start, 1006);
}
END_TEST

/* KAFKA-19630, KAFKA-19859 */
START_TEST(retention_archives_all_that_is_available_and_leaves_locks)
{
    begin(500, 10);
    GETS(ANN, 30, "0-29x1");
    ck_assert_int_eq(ack(ANN, 0, 9, SHARE_ACK_RELEASE), ERR_NONE);
    settle(ANN, 20, 29, SHARE_ACK_RELEASE);
    share_window_retain(&f.w, 4000);
    ck_assert_str_eq(store(), "20-29x1:4 30-3999x0:4");
    GETS(BOB, 10, "4000-4009x1");
    ck_assert_int_eq(share_window_census(&f.w, f.end, f.now).oldest, 4000);
    settle(ANN, 10, 19, SHARE_ACK_ACCEPT);
    ck_assert_int_eq(f.w.start, 4000);
    ck_assert_int_eq(ack(ANN, 10, 19, SHARE_ACK_RELEASE), ERR_NONE);
    ck_assert(!f.w.queued);
    ck_assert_int_eq(f.w.start, 4000);
}
END_TEST

/* ---- ending locks ---- */

START_TEST(each_offset_has_its_own_verdict)
{
    static const int8_t types[] = {1, 1, 2, 3, 0, 4, 1};
    begin(1, 7);
    GETS(ANN, 7, "0-6x1");
    f.now += 10;
    ck_assert_int_eq(ack_all(ANN, &(struct share_ack){0, 6, types, 7}, 1), ERR_NONE);
    ck_assert_str_eq(store(), "2-2x1:0 3-4x1:4 6-6x1:2");
    ck_assert_int_eq(f.written.start_offset, 2);
    ck_assert_int_eq(f.written.complete_count, 3);
    ck_assert_int_eq(share_window_due_ms(&f.w, f.now), f.now + LOCK_MS);
    struct share_census census = share_window_census(&f.w, 20, f.now);
    ck_assert_int_eq(census.lag, 15);
    ck_assert_int_eq(census.acquired, 1);
    ck_assert_int_eq(census.oldest, 2);
}
END_TEST

/* KAFKA-19953 */
START_TEST(a_session_releases_all_of_its_own_and_nothing_else)
{
    begin(3, 5);
    GETS(ANN, 5, "0-4x1");
    GETS(BOB, 5, "5-9x1");
    GETS(ANN, 5, "10-14x1");
    share_window_release(&f.w, ANN);
    ck_assert(!share_window_has_locks_of(&f.w, ANN));
    ck_assert(share_window_has_locks_of(&f.w, BOB));
    ck_assert_str_eq(store(), "0-4x1:0 10-14x1:0");
}
END_TEST

/* KAFKA-19436, KAFKA-19463 */
START_TEST(nothing_moves_before_it_is_stored)
{
    begin(2, 5);
    GETS(ANN, 10, "0-9x1");
    ck_assert_int_eq(ack(ANN, 0, 4, SHARE_ACK_ACCEPT), ERR_NONE);
    write_begin();
    ck_assert_int_eq(ack(ANN, 5, 9, SHARE_ACK_RELEASE), ERR_NONE);
    ck_assert_int_eq(f.w.start, 0);
    share_window_write_end(&f.w, true, f.now);
    ck_assert_int_eq(f.w.start, 5);
    GETS(BOB, 10, "");
    store();
    GETS(BOB, 10, "5-9x2");
}
END_TEST

/* KAFKA-19476 */
START_TEST(a_failed_write_restores_locks_with_their_deadlines)
{
    begin(3, 5);
    f.w.rules.delivery_limit = 1;
    GETS(ANN, 10, "0-9x1");
    GETS(BOB, 5, "10-14x1");
    ck_assert_int_eq(ack(ANN, 0, 9, SHARE_ACK_ACCEPT), ERR_NONE);
    ck_assert_int_eq(ack(BOB, 10, 14, SHARE_ACK_ACCEPT), ERR_NONE);
    write_begin();
    share_window_release(&f.w, BOB);
    share_window_write_end(&f.w, false, f.now);
    ck_assert_int_eq(share_window_expire(&f.w, f.now), 5);
    ck_assert_int_eq(ack(ANN, 0, 4, SHARE_ACK_ACCEPT), ERR_NONE);
    write_begin();
    f.now += LOCK_MS;
    ck_assert_int_eq(share_window_expire(&f.w, f.now), 5);
    share_window_write_end(&f.w, false, f.now);
    ck_assert_int_eq(share_window_expire(&f.w, f.now), 5);
    store();
    ck_assert_int_eq(f.w.start, 15);
}
END_TEST

START_TEST(the_backoff_doubles_up_to_its_cap_while_other_records_flow)
{
    static const int64_t delays[] = {100, 200, 400, 500, 500};
    begin(1, 1);
    f.w.rules = (struct share_rules){LOCK_MS, 10, 100, 100, 500, true, false, false};
    GETS(ANN, 1, "0-0x1");
    for (size_t i = 0; i < ARRAY_LEN(delays); i++) {
        settle(ANN, 0, 0, SHARE_ACK_RELEASE);
        ck_assert_int_eq(share_window_due_ms(&f.w, f.now), f.now + delays[i]);
        ck_assert_int_eq(share_window_census(&f.w, f.end, f.now).backing_off, 1);
        f.now += delays[i] - 1;
        append(1, 150);
        fetch(BOB, 500);
        ck_assert_int_eq(f.acquired.records, 150);
        settle(BOB, f.end - 150, f.end - 1, SHARE_ACK_ACCEPT);
        GETS(ANN, 1, "");
        f.now++;
        fetch(ANN, 1);
        ck_assert_int_eq(f.acquired.records, 1);
    }
}
END_TEST

START_TEST(a_backoff_survives_a_reload_and_restarts_at_a_new_leader)
{
    const struct share_range stored = {0, 0, SHARE_AVAILABLE, 2};
    begin(1, 1);
    f.w.rules.backoff_ms = 100;
    f.w.rules.backoff_max_ms = 1000;
    load(0, &stored, 1);
    ck_assert_int_eq(share_window_due_ms(&f.w, f.now), f.now + 200);
    f.now += 150;
    load(0, &stored, 1);
    ck_assert_int_eq(share_window_due_ms(&f.w, f.now), f.now + 50);
    share_window_fini(&f.w);
    load(0, &stored, 1);
    ck_assert_int_eq(share_window_due_ms(&f.w, f.now), f.now + 200);
}
END_TEST

START_TEST(neighbours_keep_their_own_backoffs_across_a_reload)
{
    begin(1, 2);
    f.w.rules.backoff_ms = 100;
    f.w.rules.backoff_max_ms = 1000;
    GETS(ANN, 2, "0-1x1");
    settle(ANN, 0, 0, SHARE_ACK_RELEASE);
    f.now += 60;
    settle(ANN, 1, 1, SHARE_ACK_RELEASE);
    load(0, &(struct share_range){0, 1, SHARE_AVAILABLE, 1}, 1);
    f.now += 40;
    GETS(BOB, 2, "0-0x2");
    f.now += 60;
    GETS(BOB, 2, "1-1x2");
}
END_TEST

/* The share coordinator refuses more than 40,000 ranges, and would do so at every retry. */
START_TEST(a_huge_batch_is_acquired_in_parts)
{
    begin(1, 100000);
    GETS(ANN, 500, "0-10099x1");
    GETS(BOB, 500, "");
    settle(ANN, 0, 10099, SHARE_ACK_ACCEPT);
    GETS(BOB, 500, "10100-20199x1");
}
END_TEST

START_TEST(a_record_stays_archiving_until_its_letter_is_written)
{
    begin(1, 3);
    f.w.rules.dead_letters = true;
    f.w.rules.delivery_limit = 1;
    GETS(ANN, 3, "0-2x1");
    ck_assert_int_eq(ack(ANN, 0, 1, SHARE_ACK_REJECT), ERR_NONE);
    ck_assert_int_eq(ack(ANN, 2, 2, SHARE_ACK_RELEASE), ERR_NONE);
    ck_assert(!share_run_needs_letters(&f.w.runs[0]));
    ck_assert_str_eq(store(), "0-2x1:3");
    ck_assert(f.w.runs[0].rejected && !f.w.runs[1].rejected);
    share_window_retain(&f.w, 3);
    ck_assert(!f.w.queued);
    share_window_archive(&f.w, 0, 0);
    write_begin();
    share_window_write_end(&f.w, false, f.now);
    ck_assert(!share_run_needs_letters(&f.w.runs[0])); /* a failed write makes no second letter */
    store();
    ck_assert_int_eq(f.w.start, 1);
    ck_assert_int_eq(share_window_census(&f.w, f.end, f.now).archiving, 2);
}
END_TEST

/* ---- loading ---- */

/* KAFKA-19632, KAFKA-19954 */
START_TEST(stored_ranges_need_not_match_batches)
{
    const struct share_range stored[] = {{0, 6, SHARE_AVAILABLE, 1},
                                         {4, 8, SHARE_ACKNOWLEDGED, 1},
                                         {12, 13, SHARE_ARCHIVED, 2},
                                         {14, 14, SHARE_ARCHIVING, 1}};
    begin(2, 10);
    load(5, stored, ARRAY_LEN(stored));
    GETS(ANN, 500, "5-6x2 9-11x1 15-19x1");
    ck_assert_int_eq(share_window_census(&f.w, f.end, f.now).archiving, 1);
}
END_TEST

START_TEST(a_chosen_start_is_stored_before_anything_is_delivered)
{
    begin(2, 10);
    share_window_load(&f.w, &(struct share_state){.start_offset = 10}, false, f.now);
    write_begin();
    share_window_write_end(&f.w, false, f.now);
    GETS(ANN, 10, "");
    ck_assert_str_eq(store(), "");
    ck_assert_int_eq(f.written.start_offset, 10);
    GETS(ANN, 10, "10-19x1");
}
END_TEST

static bool matches(int64_t start, size_t ranges_count)
{
    struct share_state stored = {.start_offset = start, .ranges_count = ranges_count};
    return share_window_matches(&f.w, &stored);
}

START_TEST(a_state_that_others_have_replaced_does_not_match)
{
    begin(2, 10);
    share_window_load(&f.w, &(struct share_state){.start_offset = 10}, false, f.now);
    ck_assert(matches(-1, 0));
    store();
    ck_assert(!matches(-1, 0));
    GETS(ANN, 10, "10-19x1");
    ck_assert(matches(10, 0));
    ck_assert(!matches(11, 0));
    ck_assert_int_eq(ack(ANN, 10, 14, SHARE_ACK_ACCEPT), ERR_NONE);
    write_begin();
    share_window_write_end(&f.w, false, f.now); /* it may have taken effect */
    ck_assert(matches(10, 0));
    ck_assert(matches(15, 0));
    settle(ANN, 10, 14, SHARE_ACK_ACCEPT);
    ck_assert(!matches(10, 0));
    settle(ANN, 17, 17, SHARE_ACK_ACCEPT);
    ck_assert(matches(15, 1));
    ck_assert(!matches(15, 0));
    load(0, &(struct share_range){0, 4, SHARE_ACKNOWLEDGED, 1}, 1); /* Kafka's start trails */
    ck_assert(matches(0, 1));
}
END_TEST

/* ---- retries ---- */

static void begin_with_retries(size_t batches, int64_t records)
{
    begin(batches, records);
    f.w.rules.retries = true;
    f.w.rules.backoff_max_ms = 60000;
}

START_TEST(a_retried_record_backs_off_from_its_fifth_delivery_until_it_is_rejected)
{
    static const int64_t delays_s[] = {0, 0, 0, 0, 1, 2, 4, 8, 16, 32, 60, 60};
    begin_with_retries(1, 1);
    for (size_t i = 0; i < ARRAY_LEN(delays_s); i++) {
        f.now = 240000 * (int64_t)i; /* a multiple of every half delay */
        fetch(ANN, 10);
        ck_assert_int_eq(f.w.runs->delivery_count, i + 1);
        if (i % 2 == 0) {
            share_window_release(&f.w, ANN); /* as after a lost fetch */
            store();
        } else {
            settle(ANN, 0, 0, SHARE_ACK_RELEASE);
        }
        ck_assert_int_eq(f.w.retried, i >= 4);
        ck_assert_int_eq(f.w.runs->due_ms, delays_s[i] == 0 ? 0 : f.now + 1000 * delays_s[i]);
        f.now += 1000 * delays_s[i];
    }
    GETS(ANN, 10, "0-0x13");
    settle(ANN, 0, 0, SHARE_ACK_REJECT);
    ck_assert_int_eq(f.w.start, 1);
}
END_TEST

START_TEST(retried_records_take_turns_with_each_other_and_with_new_ones)
{
    begin_with_retries(3, 10);
    f.w.rules.backoff_max_ms = 1;
    load(0, (struct share_range[]){{0, 1, SHARE_AVAILABLE, 5}, {2, 9, SHARE_ACKNOWLEDGED, 1}}, 2);
    static const char *const turns[] = {"0-0x6", "10-19x1", "1-1x6", "20-29x1", "0-1x7"};
    for (size_t i = 0; i < ARRAY_LEN(turns); i++) {
        f.now += 10;
        GETS(ANN, 10, turns[i]);
        if (f.acquired.records == 1) {
            settle(ANN, turns[i][0] - '0', turns[i][0] - '0', SHARE_ACK_RELEASE);
        }
    }
}
END_TEST

static int8_t even_ones_fail(int64_t offset)
{
    return offset % 2 == 0 ? SHARE_ACK_RELEASE : SHARE_ACK_ACCEPT;
}

/* Takes a millisecond for each fetch, until nothing is due. Returns the number of fetches. */
static int consume_due(int8_t (*verdict)(int64_t offset))
{
    int fetches = 0;
    for (fetch(ANN, 500); f.acquired.records > 0; fetch(ANN, 500)) {
        ck_assert_uint_eq(f.acquired.first_batch, f.acquired.last_batch);
        for (int64_t at = f.log[f.acquired.first_batch].first;
             at <= f.log[f.acquired.first_batch].last; at++) {
            enum err e = ack(ANN, at, at, verdict(at));
            ck_assert(e == ERR_NONE || e == ERR_INVALID_RECORD_STATE);
        }
        store();
        f.now++;
        fetches++;
    }
    return fetches;
}

START_TEST(the_retried_records_of_a_batch_are_fetched_together)
{
    begin_with_retries(2, 100);
    load(0, &(struct share_range){0, 199, SHARE_AVAILABLE, 4}, 1);
    ck_assert_int_eq(consume_due(even_ones_fail), 200);
    for (int delivery = 6; delivery <= 33; delivery++) {
        int64_t failed_ms = f.now;
        f.now = share_window_due_ms(&f.w, f.now);
        ck_assert_int_le(f.now - failed_ms, 60000);
        ck_assert_int_ge(f.now - failed_ms, delivery > 11 ? 30000 : 500);
        ck_assert_int_eq(consume_due(even_ones_fail), delivery % 16 == 0 ? 100 : 2);
        ck_assert_int_eq(f.w.retried, 100);
    }
}
END_TEST

START_TEST(a_record_that_may_have_crashed_its_consumer_is_retried_alone)
{
    begin_with_retries(1, 4);
    f.w.rules.backoff_max_ms = 1;
    load(0, &(struct share_range){0, 3, SHARE_AVAILABLE, 4}, 1);
    for (int64_t at = 0; at < 4; at++) {
        fetch(ANN, 10);
        settle(ANN, at, at, SHARE_ACK_RELEASE);
    }
    f.now++;
    f.demand.record_limit = true;
    GETS(ANN, 2, "0-1x6");
    f.demand.record_limit = false;
    GETS(BOB, 1, "2-3x6");
    share_window_release(&f.w, ANN);
    f.now += LOCK_MS;
    ck_assert_int_eq(share_window_expire(&f.w, f.now), 2);
    store();
    f.now++;
    GETS(ANN, 10, "0-0x7");
    GETS(ANN, 10, "1-1x7");
    GETS(ANN, 10, "2-2x7");
    settle(ANN, 0, 0, SHARE_ACK_RELEASE);
    settle(ANN, 2, 2, SHARE_ACK_RELEASE);
    f.now++;
    GETS(ANN, 10, "3-3x7");
    share_window_release(&f.w, ANN);
    store();
    f.now++;
    GETS(ANN, 10, "0-0x8 2-2x8");
}
END_TEST

START_TEST(a_retry_is_never_due_within_the_backoff_that_is_set)
{
    begin_with_retries(1, 1);
    f.w.rules.backoff_ms = 50;
    f.now = 1499;
    load(0, &(struct share_range){0, 0, SHARE_AVAILABLE, 5}, 1);
    ck_assert_int_eq(f.w.runs->due_ms, f.now + 800);
}
END_TEST

/* Every fourth record fails. The others finish in different ways, as beside transaction markers. */
static void consume_scattered(struct share_ranges *stored)
{
    static const int8_t types[] = {SHARE_ACK_RELEASE, SHARE_ACK_ACCEPT, SHARE_ACK_GAP,
                                   SHARE_ACK_ACCEPT};
    for (fetch(ANN, 500); f.acquired.records > 0; fetch(ANN, 500)) {
        struct buf acks = {0};
        for (size_t i = 0; i < f.w.count; i++) {
            const struct share_run *run = &f.w.runs[i];
            for (int64_t at = run->first; run->state == SHARE_ACQUIRED && at <= run->last; at++) {
                buf_put(&acks, &(struct share_ack){at, at, &types[at % 4], 1},
                        sizeof(struct share_ack));
            }
        }
        ASSERT(ack_all(ANN, (const void *)acks.data, acks.len / sizeof(struct share_ack)) ==
               ERR_NONE);
        buf_fini(&acks);
        share_window_write_begin(&f.w, &f.ranges, &f.written);
        share_ranges_merge(stored, f.written.ranges, f.written.ranges_count, 0);
        share_window_write_end(&f.w, true, f.now);
    }
}

START_TEST(five_thousand_scattered_records_do_not_stop_the_queue)
{
    struct share_ranges stored = {0};
    begin_with_retries(200, 100);
    f.w.rules.locks_max = 2000;
    consume_scattered(&stored);
    ck_assert_int_eq(f.w.end, f.end);
    ck_assert_int_eq(f.w.retried, 5000);
    ck_assert_int_eq(f.w.unfinished, 5000);
    /* Only what has finished before the first retry is not joined, and the locks bound that. */
    ck_assert_uint_le(stored.count, 2 * 5000 + (size_t)f.w.rules.locks_max);
    load(0, stored.items, stored.count);
    ck_assert_int_eq(f.w.retried, 5000);
    append(1, 100);
    GETS(BOB, 500, "20000-20099x1");
    share_ranges_fini(&stored);
}
END_TEST

START_TEST(retried_records_stop_the_queue_at_their_bound)
{
    begin_with_retries(1, SHARE_RETRY_PLACES);
    append(1, 10);
    load(0, &(struct share_range){0, SHARE_RETRY_PLACES - 1, SHARE_AVAILABLE, 5}, 1);
    GETS(ANN, 10, "");
    ck_assert(share_window_census(&f.w, f.end, f.now).is_full);
    f.now += 1000;
    GETS(ANN, 10, "0-0x6");
    settle(ANN, 0, 0, SHARE_ACK_ACCEPT);
    GETS(ANN, 10, "20000-20009x1");
}
END_TEST

UNIT_MAIN("share window", a_state_that_others_have_replaced_does_not_match,
          malformed_acknowledgements_change_nothing, only_the_holder_of_a_lock_acknowledges,
          batches_are_taken_whole_unless_records_are_limited,
          only_what_fits_into_the_response_is_acquired, unfinished_records_are_bounded,
          a_stuck_record_stalls_nothing_until_the_runs_are_too_many,
          a_response_does_not_reach_far_across_other_records,
          suspect_records_go_out_in_smaller_ranges_up_to_their_limit,
          a_range_of_suspect_records_spans_batches, new_records_do_not_fill_a_range_of_suspect_ones,
          aborted_and_compacted_records_are_archived,
          retention_archives_all_that_is_available_and_leaves_locks,
          each_offset_has_its_own_verdict, a_session_releases_all_of_its_own_and_nothing_else,
          nothing_moves_before_it_is_stored, a_failed_write_restores_locks_with_their_deadlines,
          the_backoff_doubles_up_to_its_cap_while_other_records_flow,
          a_backoff_survives_a_reload_and_restarts_at_a_new_leader,
          neighbours_keep_their_own_backoffs_across_a_reload, a_huge_batch_is_acquired_in_parts,
          a_record_stays_archiving_until_its_letter_is_written,
          stored_ranges_need_not_match_batches,
          a_chosen_start_is_stored_before_anything_is_delivered,
          a_retried_record_backs_off_from_its_fifth_delivery_until_it_is_rejected,
          retried_records_take_turns_with_each_other_and_with_new_ones,
          the_retried_records_of_a_batch_are_fetched_together,
          a_record_that_may_have_crashed_its_consumer_is_retried_alone,
          a_retry_is_never_due_within_the_backoff_that_is_set,
          five_thousand_scattered_records_do_not_stop_the_queue,
          retried_records_stop_the_queue_at_their_bound)
