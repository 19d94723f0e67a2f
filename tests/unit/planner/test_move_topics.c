/* Every topic is spread, in random clusters. What racks and disks allow is found by enumerating
 * sets of brokers, which shares nothing with the planner's search. */
#include <stdlib.h>

#include "base/prng.h"
#include "planner/plan.h"
#include "tests/unit/unit.h"
#include "base/search.h"

enum { BROKERS_MAX = 8, SETS = 1 << BROKERS_MAX, TOPICS_MAX = 130, SEEDS = 100, ALL = -1 };
enum count { REPLICAS, LEADERS };

#define ENDLESS (INT64_C(1) << 60)

/* Broker ids start at 0, and a set of brokers has a bit for each. */
struct fixture {
    struct arena arena;
    struct prng prng;
    uint64_t seed;
    struct move_broker brokers[BROKERS_MAX];
    struct move_space spaces[BROKERS_MAX];
    struct move_plan plan;
    int32_t first[TOPICS_MAX + 1]; /* partition of each topic */
    int32_t topic_count;
    unsigned full;
    int crowding[SETS]; /* pairs of brokers in the set that share a rack */
};

/* Check records every assertion that passes, which is too slow for these loops. */
#define EXPECT(f, condition) \
    do { \
        if (!(condition)) { \
            ck_abort_msg("seed %" PRIu64 ": %s", (f)->seed, #condition); \
        } \
    } while (0)

static int32_t draw(struct fixture *f, int32_t low, int32_t high)
{
    return (int32_t)prng_range(&f->prng, low, high);
}

static bool has(unsigned set, int32_t broker)
{
    return (set >> broker & 1) != 0;
}

/* A letter for each broker, which is its rack. */
static void set_racks(struct fixture *f, const char *racks)
{
    int32_t count = (int32_t)strlen(racks);
    f->plan = (struct move_plan){.brokers = f->brokers, .broker_count = count, .spaces = f->spaces};
    for (int32_t a = 0; a < count; a++) {
        f->brokers[a] = (struct move_broker){a, arena_dup(&f->arena, slice_of(racks + a, 1))};
        f->spaces[a].free_bytes = ENDLESS;
        for (int32_t b = 0; b < a; b++) {
            for (unsigned set = 0; set < SETS; set++) {
                f->crowding[set] += racks[a] == racks[b] && has(set, a) && has(set, b);
            }
        }
    }
}

/* On the first `brokers`, at random. */
static void add_topic(struct fixture *f, int32_t partitions, int32_t factor, int32_t brokers,
                      int64_t bytes)
{
    struct slice name = slice_str(arena_printf(&f->arena, "t%d", f->topic_count));
    for (int32_t i = 0; i < partitions; i++) {
        int32_t *ids = ARENA_ARRAY(&f->arena, BROKERS_MAX, int32_t);
        for (int32_t k = 0; k < factor; k += !ids_contain(ids, k, ids[k])) {
            ids[k] = draw(f, 0, brokers - 1);
        }
        struct move_partition part = {.topic = name,
                                      .partition = i,
                                      .replicas = ids,
                                      .replica_count = factor,
                                      .bytes = prng_range(&f->prng, bytes / 2, bytes)};
        move_plan_add(&f->plan, &part, &f->arena);
    }
    f->first[++f->topic_count] = f->plan.partition_count;
}

/* With `factor` 0 each topic has its own. */
static void add_topics(struct fixture *f, int32_t factor, bool has_bytes)
{
    int32_t brokers = draw(f, 3, f->plan.broker_count);
    int32_t singles = draw(f, 0, 1) * draw(f, 0, 40);
    for (int32_t i = singles + draw(f, 1, 6); i > 0; i--) {
        int32_t partitions = i <= singles ? 1 : draw(f, 2, 20);
        int64_t bytes = has_bytes ? INT64_C(1) << draw(f, 20, 34) : 0;
        add_topic(f, partitions, factor > 0 ? factor : draw(f, 1, 3), brokers, bytes);
    }
}

static void fill_uneven_racks(struct fixture *f)
{
    char racks[BROKERS_MAX + 1] = {0};
    int32_t last = draw(f, 0, 3);
    for (int32_t i = draw(f, 3, BROKERS_MAX - 1); i >= 0; i--) {
        racks[i] = (char)('a' + draw(f, 0, last));
    }
    set_racks(f, racks);
    add_topics(f, 0, true);
}

struct cost {
    int32_t copies;
    int32_t changes;
};

/* Makes a plan and carries it out. */
static struct cost apply(struct fixture *f)
{
    struct buf why = {0};
    struct cost cost = {0};
    EXPECT(f, move_plan_make(&f->plan, &f->arena, &why) == ERR_NONE);
    for (int32_t i = 0; i < f->plan.partition_count; i++) {
        struct move_partition *part = &f->plan.partitions[i];
        EXPECT(f, part->target_count == part->replica_count);
        EXPECT(f, move_plan_changes(part) == (part->reasons != 0));
        for (int32_t k = 0; k < part->target_count; k++) {
            int32_t id = part->target[k];
            EXPECT(f, id < f->plan.broker_count && !ids_contain(part->target, k, id));
            EXPECT(f, !has(f->full, id) || ids_contain(part->replicas, part->replica_count, id));
            bool stays = ids_contain(part->target, part->target_count, part->replicas[k]);
            f->spaces[id].free_bytes -= part->bytes;
            f->spaces[part->replicas[k]].free_bytes +=
                f->plan.frees_no_space && !stays ? 0 : part->bytes;
        }
        cost.copies += move_plan_copies(part);
        cost.changes += move_plan_changes(part);
        part->replicas = part->target;
    }
    return cost;
}

/* ---- checks ---- */

static unsigned holders(const struct move_partition *part, enum count what)
{
    unsigned set = 0;
    for (int32_t k = 0; k < (what == LEADERS ? 1 : part->replica_count); k++) {
        set |= 1U << part->replicas[k];
    }
    return set;
}

static int32_t count_on(const struct fixture *f, int32_t topic, enum count what, int32_t broker)
{
    int32_t count = 0;
    int32_t end = f->first[topic == ALL ? f->topic_count : topic + 1];
    for (int32_t i = topic == ALL ? 0 : f->first[topic]; i < end; i++) {
        count += has(holders(&f->plan.partitions[i], what), broker);
    }
    return count;
}

static int32_t gap_of(const struct fixture *f, int32_t topic, enum count what)
{
    int64_t low = INT32_MAX;
    int64_t high = 0;
    for (int32_t i = 0; i < f->plan.broker_count; i++) {
        low = min_i64(low, count_on(f, topic, what, i));
        high = max_i64(high, count_on(f, topic, what, i));
    }
    return (int32_t)(high - low);
}

/* Marks the sets of brokers of which a permitted placement uses more than the present one. */
static void mark_unsaturated(const struct fixture *f, const struct move_partition *part,
                             enum count what, bool *unsaturated)
{
    unsigned now = holders(part, what);
    unsigned usable = what == LEADERS ? holders(part, REPLICAS) : now | ~f->full;
    unsigned end = 1U << f->plan.broker_count;
    for (unsigned other = 0; other < end; other++) {
        if ((other & ~usable) != 0 || __builtin_popcount(other) != __builtin_popcount(now)) {
            continue;
        }
        EXPECT(f, f->crowding[other] >= f->crowding[now]);
        for (unsigned set = 0; f->crowding[other] == f->crowding[now] && set < end; set++) {
            unsaturated[set] =
                unsaturated[set] || __builtin_popcount(set & other) > __builtin_popcount(set & now);
        }
    }
}

/* A broker may have two less than another only if it is in a set, without the other, that already
 * has all that it can get of every partition. */
static void check_topic(const struct fixture *f, int32_t topic, enum count what)
{
    bool unsaturated[SETS] = {0};
    for (int32_t i = f->first[topic]; i < f->first[topic + 1]; i++) {
        mark_unsaturated(f, &f->plan.partitions[i], what, unsaturated);
    }
    for (int32_t a = 0; a < f->plan.broker_count; a++) {
        for (int32_t b = 0; b < f->plan.broker_count; b++) {
            bool is_spread = count_on(f, topic, what, a) - count_on(f, topic, what, b) <= 1;
            for (unsigned set = 0; !is_spread && set < 1U << f->plan.broker_count; set++) {
                is_spread = has(set, b) && !has(set, a) && !unsaturated[set];
            }
            EXPECT(f, is_spread);
        }
    }
}

static void check(struct fixture *f)
{
    for (int32_t topic = 0; topic < f->topic_count; topic++) {
        check_topic(f, topic, REPLICAS);
        check_topic(f, topic, LEADERS);
        EXPECT(f, f->full != 0 || gap_of(f, topic, LEADERS) <= 1);
    }
    for (int32_t a = 0; a < f->plan.broker_count; a++) {
        for (int32_t b = 0; b < f->plan.broker_count; b++) {
            if (slice_eq(f->brokers[a].rack, f->brokers[b].rack) && !has(f->full, b)) {
                EXPECT(f, count_on(f, ALL, REPLICAS, a) - count_on(f, ALL, REPLICAS, b) <= 1);
            }
        }
    }
    EXPECT(f, apply(f).changes == 0);
}

/* ---- scenarios ---- */

static void uneven_racks(struct fixture *f)
{
    fill_uneven_racks(f);
    apply(f);
    check(f);
}

static void full_disks(struct fixture *f)
{
    fill_uneven_racks(f);
    for (int i = 0; i < 2; i++) {
        int32_t broker = draw(f, 0, f->plan.broker_count - 1);
        f->full |= 1U << broker;
        f->spaces[broker].free_bytes = -ENDLESS;
    }
    apply(f);
    check(f);
}

static void small_disks_do_not_overflow(struct fixture *f)
{
    fill_uneven_racks(f);
    for (int32_t i = 0; i < f->plan.broker_count; i++) {
        f->spaces[i].free_bytes = INT64_C(1) << draw(f, 24, 36);
    }
    f->plan.frees_no_space = f->seed % 2 == 0;
    apply(f);
    for (int32_t i = 0; i < f->plan.broker_count; i++) {
        EXPECT(f, f->spaces[i].free_bytes >= 0);
    }
    EXPECT(f, apply(f).changes == 0);
}

static void equal_racks_have_even_totals(struct fixture *f)
{
    static const char *const racks[] = {"aaaaa", "aaaaaaaa", "ababab", "abcabc", "aabbccdd"};
    set_racks(f, racks[f->seed % ARRAY_LEN(racks)]);
    add_topics(f, draw(f, 0, 3), true);
    apply(f);
    check(f);
    EXPECT(f, gap_of(f, ALL, REPLICAS) <= 1);
    EXPECT(f, gap_of(f, ALL, LEADERS) <= 1);
}

static void a_drain(struct fixture *f)
{
    fill_uneven_racks(f);
    apply(f);
    int32_t leaving = count_on(f, ALL, REPLICAS, --f->plan.broker_count);
    f->plan.only_needed = true;
    EXPECT(f, apply(f).copies == leaving);
    EXPECT(f, apply(f).changes == 0);
}

/* What the new brokers get must be copied, and hardly more is. */
static void an_expansion_copies_little(struct fixture *f)
{
    set_racks(f, "aaaaaaaa");
    int32_t old = f->plan.broker_count = draw(f, 3, BROKERS_MAX - 1);
    add_topics(f, draw(f, 0, 3), false);
    apply(f);
    f->plan.broker_count = draw(f, old + 1, BROKERS_MAX);
    int32_t copies = apply(f).copies;
    int32_t needed = 0;
    for (int32_t i = old; i < f->plan.broker_count; i++) {
        needed += count_on(f, ALL, REPLICAS, i);
    }
    EXPECT(f, copies <= needed * 11 / 10 + 2);
    check(f);
}

/* The smallest partitions are the first to move, and these can have only one leader. */
static void single_replicas_do_not_pile_up_leaders(struct fixture *f)
{
    set_racks(f, "aaaaaa");
    for (int i = 0; i < 120; i++) {
        add_topic(f, 1, i < 90 ? 1 : 3, 3, i < 90 ? 0 : 100);
    }
    apply(f);
    EXPECT(f, gap_of(f, ALL, REPLICAS) == 0 && gap_of(f, ALL, LEADERS) == 0);
}

static void (*const scenarios[])(struct fixture *) = {
    uneven_racks,
    full_disks,
    small_disks_do_not_overflow,
    equal_racks_have_even_totals,
    a_drain,
    an_expansion_copies_little,
    single_replicas_do_not_pile_up_leaders,
};

START_TEST(random_clusters)
{
    const char *runs = getenv("CRAFT_RUNS");
    for (uint64_t seed = 1; seed <= (runs == NULL ? SEEDS : strtoull(runs, NULL, 10)); seed++) {
        struct fixture f = {.seed = seed};
        prng_init(&f.prng, seed);
        scenarios[_i](&f);
        arena_fini(&f.arena);
    }
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("move_topics");
    tcase_add_loop_test(tc, random_clusters, 0, ARRAY_LEN(scenarios));
    return unit_run(suite_create("move_topics"), tc);
}
