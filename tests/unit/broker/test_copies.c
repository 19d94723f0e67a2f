/* Which copy of a partition becomes the log, for all that two or three directories can hold; and
 * which of the others may be deleted. */
#include "broker/replica/copies.h"
#include "tests/unit/unit.h"

enum { DIRS = 3, NOWHERE = DIRS, COPIES_MAX = 2 * DIRS };

/* A directory has a log of some age or none, and a future log, a cancelled one or none. A log of a
 * higher age has more: first a later end, then a later epoch, then a higher high watermark. */
enum { AGES = 4, LOGS = AGES + 1, FUTURES = 3, CONTENTS = LOGS * FUTURES };

struct world {
    struct log_copy copies[COPIES_MAX];
    int ages[COPIES_MAX];
    int count;
};

static struct world world_of(int number, int assigned)
{
    static const struct log_copy by_age[AGES] = {
        {.extent = {.epoch = 1, .end_offset = 5}},
        {.extent = {.epoch = 1, .end_offset = 9}},
        {.extent = {.epoch = 2, .end_offset = 7}},
        {.extent = {.epoch = 1, .end_offset = 6}, .checkpoint.high_watermark = 6}};
    struct world w = {0};
    for (int dir = 0; dir < DIRS; dir++, number /= CONTENTS) {
        int age = number % LOGS;
        int future = number % CONTENTS / LOGS;
        if (future > 0) { /* it looks better than any log */
            w.copies[w.count++] = (struct log_copy){.is_future = true,
                                                    .is_cancelled = future == 2,
                                                    .is_assigned = dir == assigned,
                                                    .extent = {.epoch = 9, .end_offset = 99},
                                                    .checkpoint.high_watermark = 99};
        }
        if (age < AGES) {
            w.ages[w.count] = age;
            w.copies[w.count] = by_age[age];
            w.copies[w.count++].is_assigned = dir == assigned;
        }
    }
    return w;
}

static bool is_right(const struct world *w, int chosen)
{
    int assigned_log = -1;
    int assigned_future = COPY_NONE;
    int newest = -1;
    for (int i = 0; i < w->count; i++) {
        const struct log_copy *c = &w->copies[i];
        if (c->is_future) {
            assigned_future = c->is_assigned ? i : assigned_future;
        } else {
            assigned_log = c->is_assigned ? i : assigned_log;
            newest = newest < 0 || w->ages[i] > w->ages[newest] ? i : newest;
        }
    }
    return chosen == (assigned_log >= 0 ? assigned_log : newest >= 0 ? newest : assigned_future);
}

START_TEST(the_assigned_log_wins_then_the_newest_then_the_assigned_future_log)
{
    for (int number = 0; number < CONTENTS * CONTENTS * CONTENTS; number++) {
        for (int assigned = 0; assigned <= NOWHERE; assigned++) {
            struct world w = world_of(number, assigned);
            int chosen = log_copies_choose(w.copies, w.count, false);
            if (!is_right(&w, chosen) ||
                log_copies_choose(w.copies, w.count, true) != COPY_OFFLINE) {
                ck_abort_msg("world %d, assigned %d: chosen %d", number, assigned, chosen);
            }
        }
    }
}
END_TEST

START_TEST(a_cancelled_future_log_gives_way_to_another)
{
    struct log_copy copies[2] = {{.is_future = true, .is_assigned = true, .is_cancelled = true},
                                 {.is_future = true, .is_assigned = true}};
    ck_assert_int_eq(log_copies_choose(copies, 2, false), 1);
}
END_TEST

/* The copy has the offsets from 10 to 20, committed and synced below 15. */
START_TEST(a_copy_is_redundant_only_if_the_log_has_what_it_is_needed_for)
{
    static const struct {
        struct opened_log log;
        bool covers_all;       /* enough for a second log, and for an assigned future log */
        bool covers_committed; /* enough for another future log */
    } rows[] = {
        {{true, false, 10, 10, 20, 20}, true, true},
        {{true, false, 0, 0, 30, 25}, true, true},
        {{true, false, 12, 12, 20, 20}, true, true},  /* records were deleted */
        {{true, false, 12, 10, 20, 20}, false, true}, /* it has lost its beginning */
        {{true, false, 10, 10, 19, 19}, false, true}, /* it is shorter */
        {{true, false, 10, 10, 30, 19}, false, true}, /* it has other records */
        {{true, false, 10, 10, 30, -1}, false, true}, /* it was made anew */
        {{true, false, 10, 10, 15, 15}, false, true},
        {{true, false, 10, 10, 14, 14}, false, false},  /* it lacks committed records */
        {{true, true, 10, 10, 20, 20}, false, false},   /* it is damaged */
        {{false, false, 20, 20, 20, 20}, false, false}, /* it is empty */
    };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        for (int kind = 0; kind < 4; kind++) {
            struct log_copy copy = {.is_future = (kind & 1) != 0,
                                    .is_assigned = (kind & 2) != 0,
                                    .extent = {.bytes = 1, .base_offset = 10, .end_offset = 20},
                                    .checkpoint = {.high_watermark = 17, .recovery_point = 15}};
            bool expected = kind == 1 ? rows[i].covers_committed : rows[i].covers_all;
            ck_assert_msg(log_copy_is_redundant(&copy, &rows[i].log) == expected,
                          "row %zu, kind %d", i, kind);
            copy.extent.bytes = 0;
            ck_assert(log_copy_is_redundant(&copy, &rows[i].log));
        }
    }
}
END_TEST

/* Its first batch is damaged, and its recovery point shows that there are more. */
START_TEST(a_copy_whose_end_was_not_found_is_not_redundant)
{
    struct opened_log log = {.has_records = true, .end_offset = 20, .epoch_end = -1};
    struct log_copy copy = {.extent = {.bytes = 1, .epoch = -1, .has_rest = true},
                            .checkpoint.recovery_point = 5};
    ck_assert(!log_copy_is_redundant(&copy, &log));
}
END_TEST

UNIT_MAIN("copies", the_assigned_log_wins_then_the_newest_then_the_assigned_future_log,
          a_cancelled_future_log_gives_way_to_another,
          a_copy_is_redundant_only_if_the_log_has_what_it_is_needed_for,
          a_copy_whose_end_was_not_found_is_not_redundant)
