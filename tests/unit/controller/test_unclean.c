/* Unclean elections: who is asked, whose answer counts, who is waited for, what is lost. */
#include "controller/decide/unclean.h"
#include "controller/decide/leaders.h"
#include "controller/decide/reassign.h"
#include "tests/unit/controller/asking.h"

/* 1 is alone in the ISR and dies; 2 and 3 live. */
static void lose_leader(struct asking *a)
{
    set_up_with(a, false);
    ck_assert_int_eq(world_alter_isr(&a->w, a->t, 0, "1"), 0);
    world_fence(&a->w, 1);
}

static bool told(struct asking *a, int32_t id, int32_t last_epoch, int64_t end, int64_t hw)
{
    return told_by(a, id, metadata_broker(a->w.image, id)->epoch,
                   (struct decide_unclean_log){
                       .last_epoch = last_epoch, .end_offset = end, .high_watermark = hw});
}

static void lost(const struct asking *a, const char *text)
{
    struct arena arena = {0};
    ck_assert_uint_eq(a->w.decision.losses_count, 1);
    ck_assert_str_eq(arena_str(&arena, decide_unclean_text(&arena, a->w.decision.losses)), text);
    ck_assert_msg(memmem(a->w.decision.reason.data, a->w.decision.reason.len, text, strlen(text)) !=
                      NULL,
                  "the log of the metadata says it, too");
    arena_fini(&arena);
}

START_TEST(the_longest_log_of_the_newest_epoch_leads)
{
    struct asking a;
    lose_leader(&a);
    ck_assert_str_eq(world_show(&a.w, a.t, 0), "-1/1/2 isr=1");
    ck_assert_uint_eq(ask(&a), 2);
    ck_assert_str_eq(elect_again(&a), "-1/1/2 isr=1");
    ck_assert(told(&a, 2, 0, 10, 8));
    ck_assert_str_eq(elect_again(&a), "-1/1/2 isr=1");
    ck_assert(told(&a, 3, 0, 17, 8));
    ck_assert_str_eq(elect_again(&a), "3/2/3 isr=3 recovering");
    lost(&a, "records from offset 17 on may be lost");
    tear_down(&a);
}
END_TEST

START_TEST(a_newer_epoch_counts_more_than_a_longer_log)
{
    struct asking a;
    set_up_with(&a, false);
    world_fence(&a.w, 1); /* 2 leads epoch 1 */
    world_beat(&a.w, 1, (struct beat){0});
    world_fence(&a.w, 2);
    world_beat(&a.w, 2, (struct beat){0}); /* 3 leads epoch 2 */
    ck_assert_str_eq(world_show(&a.w, a.t, 0), "3/2/2 isr=3");
    world_fence(&a.w, 3);
    ask(&a);
    ck_assert(told(&a, 1, 0, 900, 7));
    ck_assert(told(&a, 2, 1, 20, 12));
    ck_assert_str_eq(elect_again(&a), "2/4/4 isr=2 recovering");
    /* What 3 wrote may have taken the place of all that 2 does not know to be committed. */
    lost(&a, "records from offset 12 on may be lost");
    tear_down(&a);
}
END_TEST

START_TEST(a_log_that_retention_has_emptied_beats_one_that_ends_earlier)
{
    for (int64_t end = 192; end <= 214; end += 22) {
        struct asking a;
        lose_leader(&a);
        ask(&a);
        ck_assert(told(&a, 2, 0, end, 190));
        ck_assert(told(&a, 3, -1, 213, 213));
        elect_again(&a);
        ck_assert_int_eq(partition_of(a.w.image, a.t, 0)->leader, end < 213 ? 3 : 2);
        tear_down(&a);
    }
}
END_TEST

START_TEST(the_first_of_equals_leads)
{
    struct asking a;
    lose_leader(&a);
    ask(&a);
    ck_assert(told(&a, 3, 0, 10, 10));
    ck_assert(told(&a, 2, 0, 10, 10));
    ck_assert_str_eq(elect_again(&a), "2/2/3 isr=2 recovering");
    tear_down(&a);
}
END_TEST

START_TEST(who_is_silent_is_waited_for_until_the_time_is_up)
{
    struct asking a;
    lose_leader(&a);
    ask(&a);
    ck_assert(told(&a, 3, 0, 5, 5));
    ck_assert_int_eq(decide_unclean_due_ms(&a.unclean), a.now_ms + WAIT_MS);
    ck_assert(!decide_unclean_expire(&a.unclean, a.now_ms + WAIT_MS - 1));
    ck_assert_str_eq(elect_again(&a), "-1/1/2 isr=1");
    ck_assert(decide_unclean_expire(&a.unclean, a.now_ms + WAIT_MS));
    ck_assert_int_eq(decide_unclean_due_ms(&a.unclean), INT64_MAX);
    ck_assert_str_eq(elect_again(&a), "3/2/3 isr=3 recovering");
    tear_down(&a);
}
END_TEST

START_TEST(if_nobody_answers_the_first_live_one_leads)
{
    struct asking a;
    lose_leader(&a);
    ask(&a);
    decide_unclean_expire(&a.unclean, a.now_ms + WAIT_MS);
    ck_assert_str_eq(elect_again(&a), "2/2/3 isr=2 recovering");
    lost(&a, "records may be lost, the new leader did not say how many it has");
    tear_down(&a);
}
END_TEST

START_TEST(who_dies_is_not_waited_for)
{
    struct asking a;
    lose_leader(&a);
    ask(&a);
    ck_assert(told(&a, 3, 0, 5, 5));
    world_fence(&a.w, 2);
    ck_assert_str_eq(elect_again(&a), "3/2/3 isr=3 recovering");
    tear_down(&a);
}
END_TEST

/* An answer of an incarnation before, or about another epoch, may be about another log. */
START_TEST(old_answers_do_not_count)
{
    struct asking a;
    lose_leader(&a);
    ask(&a);
    int64_t before = metadata_broker(a.w.image, 2)->epoch;
    ck_assert(told(&a, 3, 0, 5, 5));
    ck_assert(told(&a, 2, 0, 100, 5));
    ck_assert_msg(!told(&a, 2, 0, 200, 5), "it has said so");
    world_fence(&a.w, 3);
    world_broker(&a.w, 2, NULL); /* another process, which may have lost the end of its log */
    ck_assert_uint_eq(ask(&a), 1);
    ck_assert_str_eq(elect_again(&a), "-1/1/2 isr=1");
    ck_assert(!told_by(&a, 2, before, (struct decide_unclean_log){.end_offset = 100}));
    struct decide_unclean_wanted other = {a.t,   0,     0, 2, metadata_broker(a.w.image, 2)->epoch,
                                          false, {0, 0}};
    ck_assert(
        !decide_unclean_told(&a.unclean, &other, &(struct decide_unclean_log){.end_offset = 100}));
    ck_assert_str_eq(elect_again(&a), "-1/1/2 isr=1");
    ck_assert(told(&a, 2, 0, 3, 3));
    ck_assert_str_eq(elect_again(&a), "2/2/3 isr=2 recovering");
    lost(&a, "records from offset 3 on may be lost");
    tear_down(&a);
}
END_TEST

START_TEST(who_comes_back_meanwhile_is_asked_too)
{
    struct asking a;
    set_up_with(&a, false);
    world_alter_isr(&a.w, a.t, 0, "1");
    world_fence(&a.w, 3);
    world_fence(&a.w, 1);
    ck_assert_uint_eq(ask(&a), 1);
    world_beat(&a.w, 3, (struct beat){0});
    ck_assert_uint_eq(ask(&a), 2);
    ck_assert(told(&a, 2, 0, 5, 5));
    ck_assert_str_eq(elect_again(&a), "-1/1/2 isr=1");
    ck_assert(told(&a, 3, 0, 6, 5));
    ck_assert_str_eq(elect_again(&a), "3/2/3 isr=3 recovering");
    tear_down(&a);
}
END_TEST

START_TEST(who_was_in_sync_leads_when_it_is_back)
{
    struct asking a;
    lose_leader(&a);
    ask(&a);
    ck_assert(told(&a, 2, 0, 5, 5));
    world_beat(&a.w, 1, (struct beat){0});
    ck_assert_str_eq(world_show(&a.w, a.t, 0), "1/2/3 isr=1");
    ck_assert_uint_eq(a.w.decision.losses_count, 0);
    struct decide_unclean_wanted wanted[4];
    ck_assert_uint_eq(decide_unclean_of_broker(&a.unclean, a.w.image, 3, 4, wanted), 0);
    ck_assert_uint_eq(a.unclean.partitions.count, 0);
    tear_down(&a);
}
END_TEST

/* Apache Kafka's brokers, and ours of before. */
START_TEST(brokers_that_do_not_know_the_question_are_not_waited_for)
{
    struct asking a;
    set_up_with(&a, false);
    heard(&a, 2, false);
    world_alter_isr(&a.w, a.t, 0, "1");
    world_fence(&a.w, 1);
    ck_assert_uint_eq(ask(&a), 1);
    ck_assert(told(&a, 3, 0, 5, 5));
    ck_assert_str_eq(elect_again(&a), "3/2/3 isr=3 recovering");
    tear_down(&a);

    set_up_with(&a, false);
    heard(&a, 2, false);
    heard(&a, 3, false);
    world_alter_isr(&a.w, a.t, 0, "1");
    world_fence(&a.w, 1);
    ck_assert_str_eq(world_show(&a.w, a.t, 0), "2/1/2 isr=2 recovering");
    tear_down(&a);
}
END_TEST

/* It knows nothing of what the one before was told, nor who answers. */
START_TEST(the_next_controller_asks_anew)
{
    struct asking a;
    lose_leader(&a);
    ask(&a);
    ck_assert(told(&a, 2, 0, 5, 5));
    decide_unclean_clear(&a.unclean);
    ck_assert_str_eq(elect_again(&a), "-1/1/2 isr=1");
    ck_assert_uint_eq(a.w.decision.wanted_count, 2);
    heard(&a, 3, false);
    ck_assert(told(&a, 2, 0, 5, 5));
    ck_assert_str_eq(elect_again(&a), "2/2/3 isr=2 recovering");
    tear_down(&a);
}
END_TEST

START_TEST(each_broker_is_asked_for_what_it_has_not_told)
{
    struct asking a;
    struct decide_unclean_wanted wanted[4];
    lose_leader(&a);
    ask(&a);
    ck_assert_uint_eq(decide_unclean_of_broker(&a.unclean, a.w.image, 1, 4, wanted), 0);
    ck_assert_uint_eq(decide_unclean_of_broker(&a.unclean, a.w.image, 2, 4, wanted), 1);
    ck_assert(uuid_eq(wanted[0].topic_id, a.t));
    ck_assert_int_eq(wanted[0].leader_epoch, 1);
    ck_assert_uint_eq(decide_unclean_of_broker(&a.unclean, a.w.image, 2, 0, wanted), 0);
    ck_assert(told(&a, 2, 0, 5, 5));
    ck_assert_uint_eq(decide_unclean_of_broker(&a.unclean, a.w.image, 2, 4, wanted), 0);
    ck_assert_uint_eq(decide_unclean_of_broker(&a.unclean, a.w.image, 3, 4, wanted), 1);
    tear_down(&a);
}
END_TEST

START_TEST(an_operator_is_answered_when_the_replicas_have_been_asked)
{
    struct asking a;
    lose_leader(&a);
    world_config(&a.w, "t", "unclean.leader.election.enable", "false");
    ck_assert_ptr_null(elect_by_hand(&a));
    ck_assert_uint_eq(a.w.decision.count, 0);
    ck_assert(told(&a, 2, 0, 5, 5));
    ck_assert_ptr_null(elect_by_hand(&a));
    ck_assert(told(&a, 3, 0, 6, 5));
    ck_assert_msg(strcmp(elect_again(&a), "-1/1/2 isr=1") == 0, "nobody else may let it lead");
    const struct wire_elect_leaders_response *response = elect_by_hand(&a);
    ck_assert_ptr_nonnull(response);
    ck_assert_str_eq(world_show(&a.w, a.t, 0), "3/2/3 isr=3 recovering");
    struct slice message = response->replica_election_results[0].partition_result[0].error_message;
    ck_assert_int_eq(response->replica_election_results[0].partition_result[0].error_code, 0);
    ck_assert(slice_eq_str(message, "records from offset 6 on may be lost"));
    tear_down(&a);
}
END_TEST

/* With eligible leader replicas: all of them crashed, the last leader among them. */
START_TEST(the_last_leader_leads_if_it_has_the_most)
{
    for (int longest = 1; longest <= 3; longest += 2) {
        struct asking a;
        set_up_with(&a, true);
        world_config(&a.w, "t", "min.insync.replicas", "2");
        world_fence(&a.w, 3);
        world_fence(&a.w, 2);
        world_fence(&a.w, 1);
        ck_assert_str_eq(world_show(&a.w, a.t, 0), "-1/1/3 isr= elr=2,1 last=1");
        /* All lost what they had not synced. */
        world_config(&a.w, "t", "unclean.leader.election.enable", "false");
        world_broker(&a.w, 3, NULL);
        ck_assert_int_eq(world_register(&a.w, 1, NULL, (struct uuid){5, 5}, false), 0);
        ck_assert_int_eq(world_register(&a.w, 2, NULL, (struct uuid){6, 6}, false), 0);
        ck_assert_str_eq(world_show(&a.w, a.t, 0), "-1/1/5 isr= elr= last=1");
        world_config(&a.w, "t", "unclean.leader.election.enable", "true");
        world_beat(&a.w, 1, (struct beat){0});
        ck_assert_uint_eq(ask(&a), 2);
        ck_assert(told(&a, 1, 0, 10, 5));
        ck_assert(told(&a, 3, 0, longest == 3 ? 11 : 9, 5));
        elect_again(&a);
        ck_assert_int_eq(partition_of(a.w.image, a.t, 0)->leader, longest);
        tear_down(&a);
    }
}
END_TEST

START_TEST(a_replica_without_a_log_does_not_win)
{
    struct asking a;
    lose_leader(&a);
    ask(&a);
    heard(&a, 2, false);
    ck_assert(told(&a, 3, -1, -1, -1));
    ck_assert_str_eq(elect_again(&a), "2/2/3 isr=2 recovering");
    tear_down(&a);
}
END_TEST

/* ---- recoveries: the topic allows no unclean election ---- */

/* A new process that cannot vouch for its log; it stays fenced. */
static void restart_crashed(struct asking *a, int32_t id)
{
    struct uuid incarnation = {(uint64_t)id, (uint64_t)++a->now_ms};
    ck_assert_int_eq(world_register(&a->w, id, NULL, incarnation, false), 0);
    ask(a);
}

/* All brokers have lost their power; 3 led last, and is back. */
static void cut_power(struct asking *a)
{
    set_up_with(a, true);
    world_config(&a->w, "t", "unclean.leader.election.enable", "false");
    world_config(&a->w, "t", "min.insync.replicas", "1");
    for (int32_t id = 1; id <= 3; id++) {
        world_fence(&a->w, id);
    }
    restart_crashed(a, 3);
    unfence(a, 3);
}

START_TEST(after_a_power_cut_the_longest_log_leads)
{
    for (int32_t longest = 1; longest <= 3; longest++) {
        struct asking a;
        cut_power(&a);
        for (int32_t id = 3; id >= 1; id--) {
            ck_assert_int_eq(leader_now(&a), METADATA_NO_LEADER);
            if (id != 3) {
                restart_crashed(&a, id);
                ck_assert_int_eq(leader_now(&a), METADATA_NO_LEADER);
                unfence(&a, id);
            }
            ck_assert(told(&a, id, 0, id == longest ? 10 : 4, 4));
        }
        ck_assert_int_eq(leader_now(&a), longest);
        ck_assert_uint_eq(a.w.decision.losses_count, 1);
        tear_down(&a);
    }
}
END_TEST

/* Broker 3 led last, in epoch 2; its log has 100 records of epoch 0. */
START_TEST(a_log_that_has_diverged_from_the_last_leaders_does_not_win)
{
    static const struct {
        struct decide_unclean_log of_2;
        int32_t leader;
    } cases[] = {
        {{1, 98, 90, {{0, 0}, {1, 96}}, 2, false, false}, 3},
        {{1, 200, 90, {{0, 0}, {1, 99}}, 2, false, false}, 3},
        {{1, 200, 90, {{0, 0}, {1, 100}}, 2, false, false}, 2}, /* it contains the leader's */
        {{1, 98, 96, {{0, 0}, {1, 96}}, 2, false, false}, 3},
        {{1, 98, 97, {{0, 0}, {1, 96}}, 2, false, false}, 3}, /* whatever it has committed */
        {{1, 200, 150, {{0, 0}, {1, 96}}, 2, false, false}, 3},
        {{2, 98, 90, {{0, 0}, {2, 96}}, 2, false, false}, 3},
        {{1, 200, 90, {{1, 150}}, 1, false, false}, 3}, /* its epochs do not reach back so far */
        {{1, 200, 150, {{1, 150}}, 1, false, false}, 2},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct asking a;
        cut_power(&a);
        for (int32_t id = 1; id <= 2; id++) {
            restart_crashed(&a, id);
            unfence(&a, id);
        }
        ck_assert(told(&a, 1, 0, 95, 90));
        ck_assert(told_by(&a, 2, metadata_broker(a.w.image, 2)->epoch, cases[i].of_2));
        ck_assert(told(&a, 3, 0, 100, 90));
        ck_assert_msg(leader_now(&a) == cases[i].leader, "case %zu", i);
        tear_down(&a);
    }
}
END_TEST

START_TEST(a_deposed_leaders_log_does_not_beat_an_emptied_one)
{
    for (int64_t hw = 99; hw <= 100; hw++) {
        struct asking a;
        cut_power(&a);
        for (int32_t id = 1; id <= 2; id++) {
            restart_crashed(&a, id);
            unfence(&a, id);
        }
        ck_assert(told_by(&a, 1, metadata_broker(a.w.image, 1)->epoch,
                          (struct decide_unclean_log){0, 200, hw, {{0, 0}}, 1, false, false}));
        ck_assert(told(&a, 2, 1, 95, 90));
        ck_assert(told(&a, 3, -1, 100, 100));
        ck_assert_int_eq(leader_now(&a), hw < 100 ? 3 : 1);
        tear_down(&a);
    }
}
END_TEST

/* Broker 1 left an ISR that could still commit, 2 was eligible, and the last leader stays away. */
START_TEST(an_intact_replica_of_the_former_elr_is_elected_cleanly)
{
    static const struct {
        int32_t intact;
        int64_t hw_of_1;
        int32_t leader;
    } cases[] = {{2, 100, 2}, {2, 101, -1}, {1, 100, -1}, {0, 100, -1}};
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct asking a;
        set_up_with(&a, true);
        world_config(&a.w, "t", "unclean.leader.election.enable", "false");
        world_config(&a.w, "t", "min.insync.replicas", "2");
        for (int32_t id = 1; id <= 3; id++) {
            world_fence(&a.w, id);
        }
        for (int32_t id = 1; id <= 2; id++) {
            restart_crashed(&a, id);
            heard(&a, id, true);
            ck_assert(decide_unclean_offers_intact(&a.unclean, id, true));
            unfence(&a, id);
        }
        for (int32_t id = 2; id >= 1; id--) {
            struct decide_unclean_log log = {.end_offset = id == 1 ? 110 : 100,
                                             .high_watermark = id == 1 ? cases[i].hw_of_1 : 90,
                                             .intact = id == cases[i].intact};
            ck_assert_int_eq(leader_now(&a), METADATA_NO_LEADER);
            ck_assert(told_by(&a, id, metadata_broker(a.w.image, id)->epoch, log));
        }
        ck_assert_msg(leader_now(&a) == cases[i].leader, "case %zu", i);
        ck_assert(!partition_of(a.w.image, a.t, 0)->recovering);
        ck_assert_uint_eq(a.w.decision.losses_count + a.w.decision.wanted_count, 0);
        tear_down(&a);
    }
}
END_TEST

START_TEST(a_recovery_waits_a_limited_time_for_fenced_replicas)
{
    struct asking a;
    cut_power(&a);
    int64_t due_ms = a.now_ms + FENCED_WAIT_MS;
    ck_assert(told(&a, 3, 0, 4, 4));
    ck_assert_int_eq(decide_unclean_due_ms(&a.unclean), due_ms);
    restart_crashed(&a, 1); /* a crash loop does not prolong the wait */
    ck_assert(!decide_unclean_expire(&a.unclean, due_ms - 1));
    ck_assert_int_eq(leader_now(&a), METADATA_NO_LEADER);
    ck_assert(decide_unclean_expire(&a.unclean, due_ms));
    ck_assert_int_eq(leader_now(&a), 3);
    ck_assert_uint_eq(a.w.decision.losses_count, 1);
    tear_down(&a);
}
END_TEST

START_TEST(a_recovery_waits_for_a_live_replica_until_an_operator_ends_it)
{
    struct asking a;
    cut_power(&a);
    restart_crashed(&a, 1);
    unfence(&a, 1); /* it checks its log, and does not answer */
    ck_assert(told(&a, 3, 0, 4, 4));
    ck_assert(decide_unclean_expire(&a.unclean, a.now_ms + 100 * FENCED_WAIT_MS));
    ck_assert_int_eq(leader_now(&a), METADATA_NO_LEADER);
    ck_assert_ptr_nonnull(elect_by_hand(&a));
    ck_assert_int_eq(partition_of(a.w.image, a.t, 0)->leader, 3);
    tear_down(&a);
}
END_TEST

START_TEST(a_last_leader_that_cannot_be_asked_leads)
{
    struct asking a;
    cut_power(&a);
    restart_crashed(&a, 1);
    unfence(&a, 1);
    ck_assert(told(&a, 1, 0, 1, 1));
    heard(&a, 3, false);
    ck_assert_int_eq(leader_now(&a), 3);
    lost(&a, "records may be lost, the new leader did not say how many it has");
    tear_down(&a);
}
END_TEST

START_TEST(a_reassignment_does_not_end_a_recovery)
{
    struct asking a;
    int32_t replicas[] = {3, 2, 1};
    struct wire_alter_partition_reassignments_request_topics_partitions p = {0, replicas, 3};
    struct wire_alter_partition_reassignments_request_topics topic = {slice_str("t"), &p, 1};
    struct wire_alter_partition_reassignments_request request = {.topics = &topic,
                                                                 .topics_count = 1};
    cut_power(&a);
    restart_crashed(&a, 1);
    restart_crashed(&a, 2);
    struct decision *out = world_begin(&a.w);
    struct decide_input in = world_input(&a.w);
    decide_alter_reassignments(&in, &request, out);
    ck_assert_uint_eq(world_apply(&a.w), 1);
    ck_assert_int_eq(partition_of(a.w.image, a.t, 0)->leader, METADATA_NO_LEADER);
    tear_down(&a);
}
END_TEST

START_TEST(a_recovery_waits_for_a_replica_in_controlled_shutdown)
{
    struct asking a;
    cut_power(&a);
    restart_crashed(&a, 1);
    unfence(&a, 1);
    world_topic(&a.w, "led", "1"); /* without a leadership it would be fenced at once */
    world_beat(&a.w, 1, (struct beat){.want_shut_down = true});
    ck_assert(!metadata_broker(a.w.image, 1)->fenced);
    restart_crashed(&a, 2);
    unfence(&a, 2);
    ck_assert(told(&a, 2, 0, 4, 4));
    ck_assert(told(&a, 3, 0, 4, 4));
    ck_assert_int_eq(leader_now(&a), METADATA_NO_LEADER);
    tear_down(&a);
}
END_TEST

UNIT_MAIN("unclean", a_reassignment_does_not_end_a_recovery,
          a_recovery_waits_for_a_replica_in_controlled_shutdown,
          a_replica_without_a_log_does_not_win, after_a_power_cut_the_longest_log_leads,
          a_log_that_has_diverged_from_the_last_leaders_does_not_win,
          a_deposed_leaders_log_does_not_beat_an_emptied_one,
          an_intact_replica_of_the_former_elr_is_elected_cleanly,
          a_recovery_waits_a_limited_time_for_fenced_replicas,
          a_recovery_waits_for_a_live_replica_until_an_operator_ends_it,
          a_last_leader_that_cannot_be_asked_leads, the_longest_log_of_the_newest_epoch_leads,
          a_newer_epoch_counts_more_than_a_longer_log, the_first_of_equals_leads,
          a_log_that_retention_has_emptied_beats_one_that_ends_earlier,
          who_is_silent_is_waited_for_until_the_time_is_up,
          if_nobody_answers_the_first_live_one_leads, who_dies_is_not_waited_for,
          old_answers_do_not_count, who_comes_back_meanwhile_is_asked_too,
          who_was_in_sync_leads_when_it_is_back,
          brokers_that_do_not_know_the_question_are_not_waited_for, the_next_controller_asks_anew,
          each_broker_is_asked_for_what_it_has_not_told,
          an_operator_is_answered_when_the_replicas_have_been_asked,
          the_last_leader_leads_if_it_has_the_most)
