/* The assignor `sticky`: its promises on random groups, and the cases that Kafka got wrong. */
#include "base/prng.h"
#include "broker/group/streams/assign.h"
#include "tests/unit/broker/test_group_streams_fixture.h"

enum { MEMBERS_MAX = 12, SUBTOPOLOGIES = 3, SEEDS = 60 };

/* Subtopology 0 is stateless. */
static const struct fix_sub THREE[] = {{"0", .sources = "a"},
                                       {"1", .sources = "b", .changelogs = "b-log"},
                                       {"2", .sources = "c", .changelogs = "c-log"},
                                       {0}};

struct world {
    struct arena arena;
    struct streams_topology *topology;
    int32_t tasks[SUBTOPOLOGIES];
    int32_t standbys;
    struct streams_assignee members[MEMBERS_MAX];
    struct streams_tasks previous[MEMBERS_MAX];
    size_t count;
    uint64_t seed;
};

static void world_init(struct world *w)
{
    struct slice why;
    ck_assert_int_eq(
        streams_topology_new(fix_topology(&w->arena, THREE), &w->topology, &w->arena, &why),
        ERR_NONE);
}

static void world_fini(struct world *w)
{
    for (size_t i = 0; i < MEMBERS_MAX; i++) {
        streams_tasks_free(&w->previous[i]);
        streams_tasks_free(&w->members[i].target);
    }
    streams_topology_free(w->topology);
    arena_fini(&w->arena);
}

static void add_member(struct world *w, int process)
{
    w->members[w->count++].process_id = slice_str(arena_printf(&w->arena, "p%d", process));
}

static void remove_member(struct world *w, size_t i)
{
    streams_tasks_free(&w->members[i].target);
    w->members[i] = w->members[--w->count];
    w->members[w->count] = (struct streams_assignee){0};
}

/* The targets become the previous ones. */
static void assign(struct world *w)
{
    for (size_t i = 0; i < w->count; i++) {
        streams_tasks_free(&w->previous[i]);
        w->previous[i] = w->members[i].target;
        w->members[i].previous = &w->previous[i];
        w->members[i].target = (struct streams_tasks){0};
    }
    streams_assign_sticky(
        &(struct streams_assign){w->topology, w->tasks, w->standbys, w->members, w->count});
}

static const char *target(struct world *w, size_t i)
{
    return fix_tasks_text(&w->arena, &w->members[i].target);
}

static void give(struct world *w, size_t i, enum streams_role role, int32_t partition)
{
    streams_tasks_add(&w->members[i].target,
                      (struct streams_task){role, slice_str("1"), partition, 0});
}

/* ---- properties ---- */

static size_t count_active(const struct streams_tasks *set, const struct streams_tasks *within)
{
    size_t count = 0;
    for (size_t i = 0; i < set->count; i++) {
        count += set->at[i].role == STREAMS_ACTIVE && streams_tasks_has(within, &set->at[i]);
    }
    return count;
}

static size_t check_copies(struct world *w, size_t sub, int32_t partition)
{
    struct streams_task task = {STREAMS_ACTIVE, slice_str(THREE[sub].id), partition, 0};
    struct map processes = {0};
    struct map holders = {0};
    size_t active = 0;
    for (size_t i = 0; i < w->count; i++) {
        const struct streams_assignee *m = &w->members[i];
        map_put(&processes, m->process_id, w);
        active += streams_tasks_has(&m->target, &task);
        if (streams_tasks_has_in_any_role(&m->target, &task)) {
            ck_assert_msg(map_put(&holders, m->process_id, w) == NULL,
                          "seed %" PRIu64 ": two copies in a process", w->seed);
        }
    }
    size_t copies = sub == 0 ? 1 : min_size(1 + (size_t)w->standbys, processes.count);
    ck_assert_msg(active == 1 && holders.count == copies, "seed %" PRIu64, w->seed);
    map_fini(&processes);
    map_fini(&holders);
    return copies;
}

/* A member loses an active task only if it has its share without it. */
static void check_assignment(struct world *w)
{
    size_t tasks = 0;
    size_t copies = 0;
    for (size_t sub = 0; sub < SUBTOPOLOGIES; sub++) {
        for (int32_t p = 0; p < w->tasks[sub]; p++, tasks++) {
            copies += check_copies(w, sub, p);
        }
    }
    size_t share = tasks / w->count;
    for (size_t i = 0; i < w->count; i++) {
        const struct streams_tasks *now = &w->members[i].target;
        size_t active = count_active(now, now);
        size_t had = count_active(&w->previous[i], &w->previous[i]);
        ck_assert_msg(active == share || active == share + 1, "seed %" PRIu64, w->seed);
        ck_assert_msg(count_active(now, &w->previous[i]) >= min_size(had, share), "seed %" PRIu64,
                      w->seed);
        copies -= now->count;
    }
    ck_assert_uint_eq(copies, 0);
}

static void change_something(struct world *w, struct prng *prng)
{
    uint64_t what = prng_below(prng, 8);
    if (w->count == 0 || (what < 4 && w->count < MEMBERS_MAX)) {
        add_member(w, (int)prng_below(prng, 5));
    } else if (what < 6 && w->count > 1) {
        remove_member(w, prng_below(prng, w->count));
    } else if (what == 6) {
        w->standbys = (int32_t)prng_below(prng, 4);
    } else {
        w->tasks[prng_below(prng, SUBTOPOLOGIES)] += (int32_t)prng_below(prng, 4);
    }
}

START_TEST(random_groups_are_complete_balanced_and_sticky)
{
    struct world w = {.seed = (uint64_t)_i};
    struct prng prng;
    prng_init(&prng, w.seed);
    world_init(&w);
    for (size_t sub = 0; sub < SUBTOPOLOGIES; sub++) {
        w.tasks[sub] = (int32_t)prng_range(&prng, 1, 8);
    }
    w.standbys = (int32_t)prng_below(&prng, 3);
    for (int step = 0; step < 20; step++) {
        change_something(&w, &prng);
        assign(&w);
        check_assignment(&w);
        assign(&w); /* nothing has changed, so no active task moves */
        for (size_t i = 0; i < w.count; i++) {
            const struct streams_tasks *now = &w.members[i].target;
            ck_assert_uint_eq(count_active(now, &w.previous[i]), count_active(now, now));
        }
    }
    world_fini(&w);
}
END_TEST

/* ---- cases ---- */

START_TEST(each_subtopology_is_spread)
{
    struct world w = {.tasks = {2, 2, 2}};
    world_init(&w);
    add_member(&w, 0);
    assign(&w);
    add_member(&w, 1);
    assign(&w);
    ck_assert_str_eq(target(&w, 0), "a0_0 a1_0 a2_0");
    ck_assert_str_eq(target(&w, 1), "a0_1 a1_1 a2_1");
    world_fini(&w);
}
END_TEST

START_TEST(a_standby_takes_over_from_a_lost_process)
{
    struct world w = {.tasks = {0, 3, 0}, .standbys = 1};
    world_init(&w);
    for (int i = 0; i < 3; i++) {
        add_member(&w, i);
    }
    assign(&w);
    struct streams_task lost = w.members[2].target.at[0];
    size_t heir = streams_tasks_has_in_any_role(&w.members[0].target, &lost) ? 0 : 1;
    remove_member(&w, 2);
    assign(&w);
    ck_assert(streams_tasks_has(&w.members[heir].target, &lost));
    world_fini(&w);
}
END_TEST

/* KAFKA-20719 */
START_TEST(after_a_restart_tasks_return_to_their_state)
{
    struct wire_streams_task_offset offsets[] = {{slice_str("1"), 1, 100},
                                                 {slice_str("1"), 0, 5}, /* the first member's */
                                                 {slice_str("1"), 0, 90},
                                                 {slice_str("1"), 7, 1},
                                                 {slice_str("gone"), 0, 1}};
    struct world w = {.tasks = {0, 2, 0}};
    world_init(&w);
    add_member(&w, 0);
    add_member(&w, 1);
    w.members[0].offsets = offsets;
    w.members[0].offsets_count = 2;
    w.members[1].offsets = offsets + 2;
    w.members[1].offsets_count = 3;
    assign(&w);
    ck_assert_str_eq(target(&w, 0), "a1_1");
    ck_assert_str_eq(target(&w, 1), "a1_0");
    world_fini(&w);
}
END_TEST

/* KAFKA-20899: the first holder of a standby is full, and the second is not. */
START_TEST(every_holder_of_a_standby_is_tried)
{
    struct world w = {.tasks = {0, 3, 0}};
    world_init(&w);
    for (int i = 0; i < 3; i++) {
        add_member(&w, i);
    }
    give(&w, 0, STREAMS_ACTIVE, 0);
    give(&w, 0, STREAMS_STANDBY, 1);
    give(&w, 2, STREAMS_STANDBY, 1);
    assign(&w);
    ck_assert_str_eq(target(&w, 2), "a1_1");
    world_fini(&w);
}
END_TEST

START_TEST(the_most_tasks_are_assigned)
{
    struct world w = {.tasks = {0, STREAMS_TASKS_MAX, 0}, .standbys = 2};
    world_init(&w);
    for (int i = 0; i < 10; i++) {
        add_member(&w, i);
    }
    assign(&w);
    for (size_t i = 0; i < w.count; i++) {
        ck_assert_uint_le(w.members[i].target.count, STREAMS_TASKS_MAX * 3 / 10 + 1);
    }
    world_fini(&w);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("streams assignor");
    tcase_add_loop_test(tc, random_groups_are_complete_balanced_and_sticky, 0, SEEDS);
    tcase_add_test(tc, each_subtopology_is_spread);
    tcase_add_test(tc, a_standby_takes_over_from_a_lost_process);
    tcase_add_test(tc, after_a_restart_tasks_return_to_their_state);
    tcase_add_test(tc, every_holder_of_a_standby_is_tried);
    tcase_add_test(tc, the_most_tasks_are_assigned);
    return fix_run(tc);
}
