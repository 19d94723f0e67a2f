/* Streams groups at random: threads come, go, fall silent and lose responses, batches fail, the
 * coordinator moves, topics and settings change. No task is ever active on two threads or held
 * twice in a process, a reload gives what was in memory, and in the end everything is assigned. */
#include "base/prng.h"
#include "broker/group/private.h"
#include "tests/unit/broker/test_group_streams_fixture.h"

enum { THREADS = 6, STEPS = 250, SEEDS = 18, SESSION_MS = 45000, REBALANCE_MS = 30000 };

struct world {
    struct fix_app app;
    struct prng prng;
    struct fix_thread t[THREADS];
    int64_t heard_ms[THREADS]; /* of its last good response */
    int lives;
    int32_t standbys;
};

static void start_thread(struct world *w, size_t i)
{
    static const char *const processes[THREADS] = {"p", "p", "q", "q", "r", "r"};
    static const char *const instances[THREADS] = {"one", NULL, "two"};
    struct fix *f = w->app.f;
    w->t[i] = (struct fix_thread){f, arena_printf(&f->arena, "m%d", w->lives++), processes[i],
                                  instances[i], .host = i % 2 == 0 ? processes[i] : NULL};
}

/* A thread that has not been heard for its rebalance timeout may have been removed. It is a zombie,
 * which only the fencing of commits stops. */
static bool counts(const struct world *w, size_t i)
{
    return !w->t[i].left && w->app.f->now.mono_ms - w->heard_ms[i] < REBALANCE_MS;
}

static void check_threads(const struct world *w)
{
    for (size_t i = 0; i < THREADS; i++) {
        for (size_t k = 0; k < THREADS && counts(w, i); k++) {
            for (size_t n = 0; k != i && counts(w, k) && n < w->t[i].owned.count; n++) {
                const struct streams_task *task = &w->t[i].owned.at[n];
                ck_assert(task->role != STREAMS_ACTIVE || !streams_tasks_has(&w->t[k].owned, task));
                ck_assert(strcmp(w->t[i].process, w->t[k].process) != 0 ||
                          !streams_tasks_has_in_any_role(&w->t[k].owned, task));
            }
        }
    }
}

static void beat(struct world *w, size_t i)
{
    if (fix_thread_beat(&w->t[i]) == 0) {
        w->heard_ms[i] = w->app.f->now.mono_ms;
    }
}

/* The batch of the heartbeat, if it has one, does not reach the log. */
static void beat_on_a_failing_log(struct world *w, size_t i)
{
    struct fix *f = w->app.f;
    struct wire_streams_group_heartbeat_request body = fix_thread_request(&w->t[i]);
    f->hold = true;
    size_t token = fix_send(f, WIRE_API_STREAMS_GROUP_HEARTBEAT, 1, &body);
    fix_decide(f, ERR_NOT_ENOUGH_REPLICAS);
    f->hold = false;
    fix_thread_receive(&w->t[i], fix_reply(f, token, WIRE_API_STREAMS_GROUP_HEARTBEAT));
}

static void fail_over(struct world *w)
{
    struct fix *f = w->app.f;
    const struct group *g = group_find(f->shard, slice_str("g"));
    f->compacted = prng_next(&w->prng);
    if (g != NULL && g->rewrite) { /* memory is ahead, but no thread has learned of that */
        fix_failover(f);
        fix_topics(f, w->app.topics, ARRAY_LEN(w->app.topics));
    } else {
        fix_app_failover(&w->app);
    }
}

static void change_surroundings(struct world *w)
{
    switch (prng_below(&w->prng, 4)) {
    case 0:
        fix_app_resize(&w->app, (int32_t)prng_range(&w->prng, 1, 6));
        break;
    case 1:
        w->standbys = (int32_t)prng_below(&w->prng, 3);
        fix_app_set(&w->app,
                    arena_printf(&w->app.f->arena, "num.standby.replicas=%d", w->standbys));
        break;
    case 2:
        fix_pass(w->app.f, prng_range(&w->prng, 1, 20000));
        break;
    default:
        fail_over(w);
    }
}

static void step(struct world *w)
{
    size_t i = prng_below(&w->prng, THREADS);
    struct fix_thread *t = &w->t[i];
    uint64_t what = prng_below(&w->prng, 100);
    if (what < 12) {
        change_surroundings(w);
    } else if (t->left) {
        start_thread(w, i);
    } else if (what < 16) {
        fix_thread_leave(t, t->instance != NULL && prng_chance(&w->prng, 2, 3) ? -2 : -1);
    } else if (what < 18) {
        t->left = true; /* it has crashed */
    } else if (what < 24) {
        struct wire_streams_group_heartbeat_request body = fix_thread_request(t);
        fix_app_send(t->f, 1, &body);
        t->report = true;
    } else if (what < 30) {
        beat_on_a_failing_log(w, i);
    } else {
        beat(w, i);
    }
}

static void check_all_is_assigned(struct world *w)
{
    for (int64_t ms = 0; ms <= SESSION_MS + 10000; ms += 5000) {
        for (size_t i = 0; i < THREADS; i++) {
            if (w->t[i].left) {
                start_thread(w, i);
            }
            beat(w, i);
            check_threads(w);
        }
        fix_pass(w->app.f, 5000);
    }
    fix_threads_settle(w->t, THREADS);
    ck_assert_str_eq(fix_app_state(w->app.f), "Stable");
    size_t copies = 0;
    for (size_t i = 0; i < THREADS; i++) {
        copies += w->t[i].owned.count;
    }
    ck_assert_int_eq((int64_t)copies, (int64_t)w->app.topics[0].partitions * (2 + w->standbys));
    fix_app_failover(&w->app);
}

START_TEST(random_histories)
{
    struct world w = {.app = fix_app_new(4)};
    prng_init(&w.prng, (uint64_t)_i);
    fix_app_set(&w.app, _i % 2 == 0 ? "assignment.interval.ms=0" : "assignment.interval.ms=1000");
    fix_app_set(&w.app,
                arena_printf(&w.app.f->arena, "initial.rebalance.delay.ms=%d", _i % 3 * 1500));
    for (size_t i = 0; i < THREADS; i++) {
        start_thread(&w, i);
    }
    for (int i = 0; i < STEPS; i++) {
        step(&w);
        check_threads(&w);
    }
    check_all_is_assigned(&w);
    fix_app_free(&w.app);
}
END_TEST

/* Check prints the seed as the number of the iteration. SEEDS=N searches further. */
int main(void)
{
    const char *seeds = getenv("SEEDS");
    TCase *tc = tcase_create("streams groups at random");
    tcase_add_loop_test(tc, random_histories, 0,
                        seeds == NULL ? SEEDS : (int)strtol(seeds, NULL, 10));
    return fix_run(tc);
}
