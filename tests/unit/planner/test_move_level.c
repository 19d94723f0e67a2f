/* What every plan of moves keeps to: random clusters with partitions of all sizes. */
#include <errno.h>
#include <stdlib.h>
#include <time.h>

#include "base/prng.h"
#include "planner/mover.h"
#include "tests/unit/unit.h"

enum { BROKERS_MAX = 100, FACTOR_MAX = 4, SEEDS = 30 };

struct fixture {
    struct arena arena;
    struct buf why;
    struct prng prng;
    struct move_broker brokers[BROKERS_MAX];
    struct move_plan plan;
    int32_t factor;
    int32_t racks;
};

static int32_t draw(struct fixture *f, int32_t low, int32_t high)
{
    return (int32_t)prng_range(&f->prng, low, high);
}

/* Brokers 1, 2, … in the racks in turn; 0: in none. */
static void init(struct fixture *f, uint64_t seed, int32_t brokers, int32_t racks)
{
    *f = (struct fixture){.racks = racks};
    prng_init(&f->prng, seed);
    for (int32_t i = 0; i < brokers; i++) {
        f->brokers[i].id = i + 1;
        f->brokers[i].rack =
            racks == 0 ? SLICE_NULL : slice_str(arena_printf(&f->arena, "%d", i % racks));
    }
    f->plan.brokers = f->brokers;
    f->plan.broker_count = brokers;
}

static void fini(struct fixture *f)
{
    arena_fini(&f->arena);
    buf_fini(&f->why);
}

/* Replicas on the first brokers alone. Most partitions are small, some have gigabytes. */
static void add(struct fixture *f, int32_t count, int32_t factor, int32_t brokers)
{
    f->factor = factor;
    f->plan.partitions = ARENA_ARRAY(&f->arena, (size_t)count, struct move_partition);
    f->plan.partition_count = count;
    for (int32_t i = 0; i < count; i++) {
        int32_t *replicas = ARENA_ARRAY(&f->arena, FACTOR_MAX, int32_t);
        int32_t first = draw(f, 0, brokers - 1);
        int32_t step = draw(f, 1, brokers / factor);
        for (int32_t k = 0; k < factor; k++) {
            replicas[k] = 1 + (first + k * step) % brokers;
        }
        f->plan.partitions[i] =
            (struct move_partition){.topic = slice_str("t"),
                                    .partition = i,
                                    .replicas = replicas,
                                    .replica_count = factor,
                                    .bytes = prng_range(&f->prng, 0, INT64_C(1) << draw(f, 0, 36))};
    }
}

static void init_any(struct fixture *f, uint64_t seed, int32_t racks)
{
    struct prng prng;
    prng_init(&prng, ~seed);
    int32_t brokers = (int32_t)prng_range(&prng, 4, 16);
    init(f, seed, brokers, racks);
    add(f, draw(f, 1, 150), draw(f, 1, 3), draw(f, 3, brokers));
}

static void make(struct fixture *f)
{
    ck_assert_int_eq(move_plan_make(&f->plan, &f->arena, &f->why), ERR_NONE);
}

/* The plan is carried out: what was the target is what there is. */
static void carry_out(struct fixture *f)
{
    for (int32_t i = 0; i < f->plan.partition_count; i++) {
        f->plan.partitions[i].replicas = f->plan.partitions[i].target;
    }
}

/* The most less the least that a broker has, of each measure; and what one has on average. */
struct spread {
    int64_t gap[MOVE_MEASURES];
    int64_t mean[MOVE_MEASURES];
    int64_t loads[BROKERS_MAX][MOVE_MEASURES];
};

static struct spread spread_of(const struct fixture *f, bool planned)
{
    struct spread s = {0};
    for (int32_t i = 0; i < f->plan.partition_count; i++) {
        const struct move_partition *part = &f->plan.partitions[i];
        for (int32_t k = 0; k < part->replica_count; k++) {
            int64_t *load = s.loads[(planned ? part->target : part->replicas)[k] - 1];
            load[MOVE_REPLICAS]++;
            load[MOVE_BYTES] += part->bytes;
            load[MOVE_LEADERS] += k == 0;
        }
    }
    for (int m = 0; m < MOVE_MEASURES; m++) {
        int64_t low = INT64_MAX;
        int64_t high = 0;
        for (int32_t i = 0; i < f->plan.broker_count; i++) {
            low = min_i64(low, s.loads[i][m]);
            high = max_i64(high, s.loads[i][m]);
            s.mean[m] += s.loads[i][m];
        }
        s.gap[m] = high - low;
        s.mean[m] /= f->plan.broker_count;
    }
    return s;
}

static int32_t changes(const struct fixture *f)
{
    int32_t count = 0;
    for (int32_t i = 0; i < f->plan.partition_count; i++) {
        count += move_plan_changes(&f->plan.partitions[i]);
    }
    return count;
}

START_TEST(counts_are_even_and_nothing_gets_worse)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct fixture f;
        init_any(&f, seed, 0);
        make(&f);
        struct spread before = spread_of(&f, false);
        struct spread after = spread_of(&f, true);
        for (int m = 0; m < MOVE_MEASURES; m++) {
            /* Sizes are even that differ by a tenth or a megabyte. */
            bool is_size = m == MOVE_BYTES;
            int64_t even = is_size ? max_i64(before.mean[m] / 10, 1 << 20) : 0;
            ck_assert_msg(after.gap[m] <= max_i64(before.gap[m], 1) + even,
                          "seed %" PRIu64 ", measure %d: %" PRId64 ", was %" PRId64, seed, m,
                          after.gap[m], before.gap[m]);
        }
        fini(&f);
    }
}
END_TEST

START_TEST(replicas_are_on_different_brokers_and_racks)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct fixture f;
        init_any(&f, seed, 2 + (int32_t)(seed % 3));
        make(&f);
        int32_t shared_max = (f.factor + f.racks - 1) / f.racks;
        for (int32_t i = 0; i < f.plan.partition_count; i++) {
            int32_t in_rack[4] = {0};
            const struct move_partition *part = &f.plan.partitions[i];
            ck_assert_int_eq(part->target_count, f.factor);
            for (int32_t k = 0; k < f.factor; k++) {
                int32_t *count = &in_rack[(part->target[k] - 1) % f.racks];
                ck_assert_msg(++*count <= shared_max, "seed %" PRIu64 ", partition %d", seed, i);
                ck_assert(part->target[k] >= 1 && part->target[k] <= f.plan.broker_count);
                for (int32_t n = 0; n < k; n++) {
                    ck_assert_int_ne(part->target[k], part->target[n]);
                }
            }
        }
        fini(&f);
    }
}
END_TEST

START_TEST(what_is_as_planned_stays)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct fixture f;
        init_any(&f, seed, (int32_t)(seed % 4));
        make(&f);
        carry_out(&f);
        make(&f);
        ck_assert_msg(changes(&f) == 0, "seed %" PRIu64 ": %d change", seed, changes(&f));
        fini(&f);
    }
}
END_TEST

/* What some have above the average, rounded up, or others lack below it, rounded down, must be
 * copied. Hardly more is when sizes do not matter: where one has only what the other has, too, a
 * third one must take and give. */
START_TEST(as_few_as_can_be_are_copied)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct fixture f;
        init_any(&f, seed, 0);
        for (int32_t i = 0; i < f.plan.partition_count; i++) {
            f.plan.partitions[i].bytes = 0;
        }
        make(&f);
        struct spread s = spread_of(&f, false);
        int64_t all = f.plan.partition_count * f.factor;
        int64_t above = 0;
        int64_t below = 0;
        for (int32_t i = 0; i < f.plan.broker_count; i++) {
            int64_t load = s.loads[i][MOVE_REPLICAS];
            bool is_whole = all % f.plan.broker_count == 0;
            above += max_i64(load - s.mean[MOVE_REPLICAS] - !is_whole, 0);
            below += max_i64(s.mean[MOVE_REPLICAS] - load, 0);
        }
        int64_t copies = 0;
        for (int32_t i = 0; i < f.plan.partition_count; i++) {
            copies += move_plan_copies(&f.plan.partitions[i]);
        }
        ck_assert_msg(copies <= max_i64(above, below) * 11 / 10 + 1,
                      "seed %" PRIu64 ": %" PRId64 " copies, %" PRId64 " needed", seed, copies,
                      max_i64(above, below));
        fini(&f);
    }
}
END_TEST

START_TEST(sizes_are_spread_when_counts_are_even)
{
    struct fixture f;
    init(&f, 1, 3, 0);
    add(&f, 60, 1, 3);
    for (int32_t i = 0; i < 60; i++) {
        int32_t *replicas = ARENA_ARRAY(&f.arena, 1, int32_t);
        *replicas = 1 + i / 20;
        f.plan.partitions[i].replicas = replicas;
        f.plan.partitions[i].bytes = (int64_t)(i < 18 ? 10 : 1) << 30; /* all large ones on 1 */
    }
    make(&f);
    struct spread s = spread_of(&f, true);
    ck_assert_int_le(s.gap[MOVE_REPLICAS], 1);
    ck_assert_int_le(s.gap[MOVE_BYTES], s.mean[MOVE_BYTES] / 10);
    fini(&f);
}
END_TEST

START_TEST(closed_brokers_get_nothing_and_keep_what_they_have)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct fixture f;
        init_any(&f, seed, (int32_t)(seed % 3));
        f.plan.closed_count = 1;
        struct spread before = spread_of(&f, false);
        make(&f);
        struct spread after = spread_of(&f, true);
        int32_t last = f.plan.broker_count - 1;
        ck_assert_int_eq(after.loads[last][MOVE_REPLICAS], before.loads[last][MOVE_REPLICAS]);
        fini(&f);
    }
}
END_TEST

START_TEST(fixed_partitions_stay_and_count)
{
    struct fixture f;
    init(&f, 1, 3, 0);
    add(&f, 30, 1, 3);
    for (int32_t i = 0; i < 30; i++) {
        int32_t *replicas = ARENA_ARRAY(&f.arena, 1, int32_t);
        *replicas = i < 10 ? 1 : 2;
        f.plan.partitions[i].replicas = replicas;
        f.plan.partitions[i].bytes = 0;
        f.plan.partitions[i].is_fixed = i < 10;
    }
    make(&f);
    for (int32_t i = 0; i < 10; i++) {
        ck_assert(!move_plan_changes(&f.plan.partitions[i]));
    }
    struct spread s = spread_of(&f, true);
    ck_assert_int_eq(s.gap[MOVE_REPLICAS], 0);
    fini(&f);
}
END_TEST

/* A broker is emptied: nothing else is copied, though others are uneven. */
START_TEST(only_what_must_leave_does)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct fixture f;
        init_any(&f, seed, 0);
        int64_t there = spread_of(&f, false).loads[f.plan.broker_count - 1][MOVE_REPLICAS];
        f.plan.broker_count--;
        f.plan.only_needed = true;
        make(&f);
        int64_t copies = 0;
        for (int32_t i = 0; i < f.plan.partition_count; i++) {
            copies += move_plan_copies(&f.plan.partitions[i]);
        }
        ck_assert_int_eq(copies, there);
        fini(&f);
    }
}
END_TEST

/* An optimized program takes 0.04 s; this one has sanitizers. */
START_TEST(ten_thousand_partitions_are_planned_at_once)
{
    struct fixture f;
    init(&f, 1, 30, 3);
    add(&f, 10000, 3, 29);
    clock_t start = clock(); /* of this process alone */
    make(&f);
    double seconds = (double)(clock() - start) / CLOCKS_PER_SEC;
    ck_assert_msg(seconds < 2, "%.1f s", seconds);
    fini(&f);
}
END_TEST

/* Like the controller, this puts a topic on adjacent brokers of each rack. */
static void add_striped_topic(struct fixture *f, int32_t factor)
{
    struct slice name = slice_str(arena_printf(&f->arena, "t%d", f->plan.partition_count));
    int64_t bytes = INT64_C(1) << draw(f, 20, 32);
    int32_t next = draw(f, 0, f->plan.broker_count - 1);
    for (int32_t i = 0, count = draw(f, 1, 50); i < count; i++) {
        int32_t *replicas = ARENA_ARRAY(&f->arena, FACTOR_MAX, int32_t);
        for (int32_t k = 0; k < factor; k++) {
            replicas[k] = 1 + next++ % f->plan.broker_count;
        }
        struct move_partition part = {.topic = name,
                                      .partition = i,
                                      .replicas = replicas,
                                      .replica_count = factor,
                                      .bytes = prng_range(&f->prng, bytes / 2, bytes)};
        move_plan_add(&f->plan, &part, &f->arena);
    }
}

/* The racks have 11, 10 and 10 brokers, and a fifth of the topics have two replicas. A build with
 * sanitizers plans fewer partitions. */
START_TEST(uneven_racks_and_mixed_factors_are_planned_in_time)
{
    struct fixture f;
    init(&f, 1, 31, 3);
    bool is_optimized = strstr(program_invocation_name, "opt/tests/") != NULL;
    while (f.plan.partition_count < (is_optimized ? 100000 : 10000)) {
        add_striped_topic(&f, draw(&f, 0, 4) == 0 ? 2 : 3);
    }
    clock_t start = clock();
    make(&f);
    double seconds = (double)(clock() - start) / CLOCKS_PER_SEC;
    ck_assert_msg(seconds < 15, "%.1f s", seconds);
    struct spread s = spread_of(&f, true);
    ck_assert_int_le(s.gap[MOVE_LEADERS], 1);
    for (int32_t i = 3; i < f.plan.broker_count; i++) {
        ck_assert_int_le(llabs(s.loads[i][MOVE_REPLICAS] - s.loads[i % 3][MOVE_REPLICAS]), 1);
    }
    carry_out(&f);
    make(&f);
    ck_assert_int_eq(changes(&f), 0);
    fini(&f);
}
END_TEST

UNIT_MAIN("move_level", uneven_racks_and_mixed_factors_are_planned_in_time,
          counts_are_even_and_nothing_gets_worse, replicas_are_on_different_brokers_and_racks,
          what_is_as_planned_stays, as_few_as_can_be_are_copied,
          sizes_are_spread_when_counts_are_even, closed_brokers_get_nothing_and_keep_what_they_have,
          fixed_partitions_stay_and_count, only_what_must_leave_does,
          ten_thousand_partitions_are_planned_at_once)
