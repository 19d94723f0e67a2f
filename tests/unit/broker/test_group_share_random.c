/* Share groups at random. The assignor is balanced and sticky. While members come and go, batches
 * and calls fail and the coordinator moves, no partition without state is assigned, state in use is
 * never reset, and a reload gives what memory had; afterwards every partition has a member. */
#include "base/prng.h"
#include "broker/group/share/share.h"
#include "tests/unit/broker/test_group_share_fixture.h"

enum { MEMBERS = 3, STEPS = 250, SEEDS = 25, SUBSCRIBERS_MAX = 24, ROUNDS = 20 };

/* ---- the assignor ---- */

static const struct group_known_topic KNOWN[] = {{{1, 1}, 0}, {{2, 2}, 0}, {{3, 3}, 0}};

struct assignment {
    struct share_subscriber members[SUBSCRIBERS_MAX];
    struct group_set before[SUBSCRIBERS_MAX];
    size_t count;
    struct group_set partitions;
};

/* Returns how many pairs were taken away. */
static size_t assign(struct assignment *a)
{
    for (size_t i = 0; i < SUBSCRIBERS_MAX; i++) {
        group_set_replace(&a->before[i], a->members[i].target);
        a->members[i].before = &a->before[i];
        a->members[i].target = (struct group_set){0};
    }
    share_group_assign(a->members, a->count, &a->partitions);
    size_t taken = 0;
    for (size_t i = 0; i < a->count; i++) {
        struct group_set lost = group_set_minus(&a->before[i], &a->members[i].target);
        taken += lost.count;
        group_set_free(&lost);
    }
    return taken;
}

static size_t holders(const struct assignment *a, const struct group_partition *p)
{
    size_t count = 0;
    for (size_t i = 0; i < a->count; i++) {
        count += group_set_has(&a->members[i].target, p);
    }
    return count;
}

static void draw_partitions(struct assignment *a, struct prng *prng)
{
    a->partitions.count = 0;
    for (size_t t = 0; t < ARRAY_LEN(KNOWN); t++) {
        for (int32_t p = (int32_t)prng_below(prng, 10); p >= 0; p--) {
            group_set_add(&a->partitions, KNOWN[t].id, p);
        }
    }
    group_set_sort(&a->partitions);
}

static void free_assignment(struct assignment *a)
{
    for (size_t i = 0; i < SUBSCRIBERS_MAX; i++) {
        group_set_free(&a->before[i]);
        group_set_free(&a->members[i].target);
    }
    group_set_free(&a->partitions);
}

static void check_balance(const struct assignment *a)
{
    size_t sharers = (a->count + a->partitions.count - 1) / a->partitions.count;
    size_t quota = sharers * a->partitions.count / a->count;
    for (size_t i = 0; i < a->partitions.count; i++) {
        ck_assert_uint_eq(holders(a, &a->partitions.at[i]), sharers);
    }
    for (size_t i = 0; i < a->count; i++) {
        ck_assert_uint_le(a->members[i].target.count - quota, 1);
        ck_assert(group_set_within(&a->members[i].target, &a->partitions));
    }
}

START_TEST(equal_subscriptions_are_balanced_and_sticky)
{
    struct prng prng;
    struct assignment a = {0};
    prng_init(&prng, (uint64_t)_i);
    for (size_t i = 0; i < SUBSCRIBERS_MAX; i++) {
        a.members[i] = (struct share_subscriber){.topics = KNOWN, .topics_count = ARRAY_LEN(KNOWN)};
    }
    for (int round = 0; round < ROUNDS; round++) {
        draw_partitions(&a, &prng);
        a.count = (size_t)prng_range(&prng, 1, SUBSCRIBERS_MAX - 1);
        assign(&a);
        check_balance(&a);
        ck_assert_uint_eq(assign(&a), 0);
        /* Without sharing, exactly what a new member gets is taken from the others. */
        a.count++;
        size_t taken = assign(&a);
        check_balance(&a);
        ck_assert(a.count > a.partitions.count || taken == a.members[a.count - 1].target.count);
    }
    free_assignment(&a);
}
END_TEST

START_TEST(every_subscriber_gets_some_of_its_topics_and_no_other)
{
    struct prng prng;
    struct assignment a = {0};
    prng_init(&prng, (uint64_t)_i);
    for (int round = 0; round < ROUNDS; round++) {
        bool subscribed[ARRAY_LEN(KNOWN) + 1] = {0};
        draw_partitions(&a, &prng);
        a.count = (size_t)prng_range(&prng, 1, SUBSCRIBERS_MAX);
        for (size_t i = 0; i < a.count; i++) {
            size_t first = (size_t)prng_below(&prng, ARRAY_LEN(KNOWN));
            a.members[i].topics = &KNOWN[first];
            a.members[i].topics_count = 1 + (size_t)prng_below(&prng, ARRAY_LEN(KNOWN) - first);
        }
        assign(&a);
        for (size_t i = 0; i < a.count; i++) {
            const struct share_subscriber *m = &a.members[i];
            ck_assert_uint_gt(m->target.count, 0);
            for (size_t k = 0; k < m->target.count; k++) {
                ck_assert(group_topics_have(m->topics, m->topics_count, m->target.at[k].topic));
            }
            for (size_t k = 0; k < m->topics_count; k++) {
                subscribed[m->topics[k].id.hi] = true;
            }
        }
        for (size_t i = 0; i < a.partitions.count; i++) {
            const struct group_partition *p = &a.partitions.at[i];
            ck_assert((holders(&a, p) > 0) == subscribed[p->topic.hi]);
        }
    }
    free_assignment(&a);
}
END_TEST

/* ---- the group ---- */

struct world {
    struct fix_share s;
    struct prng prng;
    struct fix_topic topics[2];
    struct fix_sharer members[MEMBERS];
    /* Assigned since the last admin request: how often it had been initialized by then. */
    int in_use[SHARE_TOPICS][SHARE_PARTITIONS];
    bool ahead; /* a batch was lost, so memory may be ahead of the log */
};

static void beat(struct world *w, struct fix_sharer *m)
{
    if (fix_share_beat(w->s.f, m) != ERR_NONE) {
        return;
    }
    w->ahead = false;
    for (int t = 0; t < SHARE_TOPICS; t++) {
        for (int p = 0; p < SHARE_PARTITIONS; p++) {
            const struct fix_share_state *state = &w->s.states[t][p];
            if ((m->owned[t] >> p & 1) == 0) {
                continue;
            }
            ck_assert(state->exists);
            ck_assert(w->in_use[t][p] == 0 || w->in_use[t][p] == state->initializations);
            w->in_use[t][p] = w->s.f->share_call == NULL ? state->initializations : w->in_use[t][p];
        }
    }
}

static void administer(struct world *w)
{
    struct fix *f = w->s.f;
    const char *topic = w->topics[prng_below(&w->prng, 2)].name;
    memset(w->in_use, 0, sizeof w->in_use);
    switch (prng_below(&w->prng, 3)) {
    case 0:
        fix_alter(f, topic, (int32_t)prng_below(&w->prng, 2), 5);
        break;
    case 1:
        fix_delete_offsets(f, topic);
        break;
    default:
        fix_delete_share_group(f);
    }
}

static void fail_over(struct world *w)
{
    struct fix *f = w->s.f;
    const struct group_share_call *call = f->share_call;
    for (size_t i = 0; call != NULL && i < call->partitions_count; i++) {
        if (prng_chance(&w->prng, 1, 2)) {
            fix_state_apply(&w->s, call, &call->partitions[i]);
        }
    }
    f->compacted = prng_next(&w->prng) | 1;
    if (w->ahead) {
        fix_failover(f);
        fix_topics(f, w->topics, 2);
    } else {
        fix_failover_same(f, w->topics, 2);
    }
    w->ahead = false;
}

static void lose_batches(struct world *w, const struct fix_sharer *m)
{
    struct fix *f = w->s.f;
    f->hold = true;
    if (f->share_call != NULL) {
        fix_serve_but(&w->s, 0);
    } else if (prng_chance(&w->prng, 1, 2)) {
        fix_share_send(f, m);
    } else {
        administer(w);
    }
    fix_decide(f, ERR_NOT_ENOUGH_REPLICAS);
    f->hold = false;
    fix_absorb(f);
    w->ahead = true;
}

static void step(struct world *w)
{
    static const char *const SUBSCRIPTIONS[] = {"t", "u", "tu"};
    struct fix *f = w->s.f;
    struct fix_sharer *m = &w->members[prng_below(&w->prng, MEMBERS)];
    uint64_t choice = prng_below(&w->prng, 20);
    if (choice == 0) {
        for (size_t i = 0; i < MEMBERS; i++) {
            fix_share_leave(f, &w->members[i]);
        }
        administer(w);
    } else if (choice == 1) {
        m->topics = SUBSCRIPTIONS[prng_below(&w->prng, ARRAY_LEN(SUBSCRIPTIONS))];
    } else if (choice == 2 && w->topics[1].partitions < SHARE_PARTITIONS) {
        w->topics[1].partitions++;
        fix_topics(f, w->topics, 2);
    } else if (choice == 3) {
        fail_over(w);
    } else if (choice == 4) {
        lose_batches(w, m);
    } else if (choice == 5) {
        fix_share_send(f, m); /* the response is lost */
    } else if (choice == 6) {
        administer(w);
    } else if (choice < 13 && f->share_call != NULL) {
        fix_serve_but(&w->s, prng_chance(&w->prng, 1, 3) ? prng_next(&w->prng) : 0);
    } else {
        beat(w, m);
    }
    fix_pass(f, (int64_t)prng_below(&w->prng, 600));
}

static void settle(struct world *w)
{
    for (int round = 0; round < ROUNDS; round++) {
        for (size_t i = 0; i < MEMBERS; i++) {
            w->members[i].topics = "tu";
            beat(w, &w->members[i]);
        }
        fix_pass(w->s.f, 5000);
        fix_serve(&w->s);
    }
    for (size_t t = 0; t < 2; t++) {
        uint32_t owned = 0;
        for (size_t i = 0; i < MEMBERS; i++) {
            owned |= w->members[i].owned[w->topics[t].id];
        }
        ck_assert_uint_eq(owned, (1U << w->topics[t].partitions) - 1);
    }
}

START_TEST(only_partitions_with_state_are_assigned)
{
    struct world w = {.s.f = fix_new(),
                      .topics = {{"t", 1, 2}, {"u", 2, 1}},
                      .members = {{.id = "a", .topics = "t"},
                                  {.id = "b", .topics = "u"},
                                  {.id = "c", .topics = "tu"}}};
    struct fix *f = w.s.f;
    prng_init(&w.prng, (uint64_t)_i);
    fix_topics(f, w.topics, 2);
    for (int n = 0; n < STEPS; n++) {
        step(&w);
    }
    settle(&w);
    fail_over(&w);
    for (size_t i = 0; i < MEMBERS; i++) {
        ck_assert_int_eq(fix_share_leave(f, &w.members[i]), ERR_NONE);
    }
    size_t token = fix_delete_share_group(f);
    fix_serve(&w.s);
    ck_assert_int_eq(fix_admin_error(f, token), ERR_NONE);
    for (int p = 0; p < SHARE_PARTITIONS; p++) {
        ck_assert(!w.s.states[1][p].exists && !w.s.states[2][p].exists);
    }
    fail_over(&w);
    for (size_t i = 1; i < f->tokens; i++) {
        ck_assert_ptr_nonnull(f->replies[i]);
    }
    fix_free(f);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("share_random");
    tcase_add_loop_test(tc, equal_subscriptions_are_balanced_and_sticky, 0, ROUNDS);
    tcase_add_loop_test(tc, every_subscriber_gets_some_of_its_topics_and_no_other, 0, ROUNDS);
    tcase_add_loop_test(tc, only_partitions_with_state_are_assigned, 0, SEEDS);
    return fix_run(tc);
}
