/* The rules of controller/decide/unreachable.h. */
#include "tests/unit/controller/world.h"

#include "controller/decide/leaders.h"
#include "controller/decide/unreachable.h"

static struct world world;
static struct decide_links links;
static struct uuid topic;
static int32_t stalled_broker;

/* A heartbeat with a letter for each of the brokers 1, 2, …; returns the number of records. */
static size_t report(int32_t from, const char *states)
{
    static const char letters[] = "-+rsL"; /* in the order of enum wire_link_state */
    struct wire_broker_heartbeat_request_links rows[8];
    struct wire_broker_heartbeat_request request = {.broker_id = from,
                                                    .broker_epoch =
                                                        metadata_broker(world.image, from)->epoch,
                                                    .links = rows};
    request.disk_stalls = from == stalled_broker;
    request.links_count = states == NULL ? -1 : (int32_t)strlen(states);
    for (int32_t i = 0; i < request.links_count; i++) {
        rows[i] = (struct wire_broker_heartbeat_request_links){
            i + 1, metadata_broker(world.image, i + 1)->epoch,
            (int8_t)(strchr(letters, states[i]) - letters)};
    }
    decide_links_note(&links, &request);
    world_beat(&world, from, (struct beat){0});
    return world.decision.count;
}

static void set_up(int32_t brokers, const char *replicas, const char *min_isr)
{
    world_init_with(&world, 1, true);
    world.links = &links;
    for (int32_t id = 1; id <= brokers; id++) {
        world_broker(&world, id, NULL);
    }
    topic = world_topic(&world, "t", replicas);
    world_config(&world, "t", "min.insync.replicas", min_isr);
}

static void tear_down(void)
{
    decide_links_clear(&links);
    world_fini(&world);
}

static const char *state(void)
{
    return world_show(&world, topic, 0);
}

static size_t balance(void)
{
    struct decision *out = world_begin(&world);
    struct decide_input in = world_input(&world);
    decide_balance_leaders(&in, out);
    return world_apply(&world);
}

START_TEST(a_leader_that_two_brokers_cannot_reach_hands_over_until_they_can)
{
    set_up(3, "1,2,3", "2");
    ck_assert_uint_eq(report(2, "s-+") + report(3, "s+-"), 0);
    ck_assert_uint_eq(report(3, "L+-"), 1);
    ck_assert(slice_eq_str(world.decision.reason, "brokers 2, 3 cannot reach leader 1"));
    ck_assert_str_eq(state(), "2/1/1 isr=2,3");
    ck_assert_int_eq(world_alter_isr(&world, topic, 0, "2,3,1"), 0);
    ck_assert_uint_eq(balance(), 0);
    ck_assert_uint_eq(report(2, "r-+") + report(3, "r+-"), 0);
    ck_assert_uint_eq(balance(), 0);
    decide_links_clear(&links); /* another controller */
    ck_assert_uint_eq(balance(), 0);
    report(2, "+-+");
    ck_assert_uint_eq(balance(), 1);
    ck_assert_str_eq(state(), "1/2/3 isr=2,3,1");
    tear_down();
}
END_TEST

START_TEST(one_broken_follower_leaves_the_isr_and_deposes_nobody)
{
    set_up(3, "1,2,3", "2");
    struct uuid pair = world_topic(&world, "pair", "1,3");
    world_config(&world, "pair", "min.insync.replicas", "2");
    report(1, "-++");
    report(2, "+-+");
    ck_assert_uint_eq(report(3, "L+-"), 0); /* both may have died since */
    report(2, "+-+");
    ck_assert_uint_eq(report(3, "L+-"), 0);
    report(1, NULL); /* an older release */
    ck_assert_uint_eq(report(3, "L+-"), 0);
    report(1, "-++");
    ck_assert_uint_eq(report(3, "L+-"), 1);
    ck_assert(slice_eq_str(world.decision.reason, "broker 3 cannot reach leader 1"));
    ck_assert_str_eq(state(), "1/0/1 isr=1,2");
    ck_assert_str_eq(world_show(&world, pair, 0), "1/0/0 isr=1,3");
    tear_down();
}
END_TEST

START_TEST(the_last_follower_stays_while_the_disk_of_its_leader_stalls)
{
    set_up(3, "1,2", "1");
    stalled_broker = 1;
    report(2, "L-+");
    ck_assert_uint_eq(report(1, "-s+") + report(3, "++-"), 0);
    ck_assert_uint_eq(report(2, "L-+"), 0);
    stalled_broker = 0;
    report(1, "-s+");
    ck_assert_uint_eq(report(2, "L-+"), 1);
    ck_assert_str_eq(state(), "1/0/1 isr=1");
    tear_down();
}
END_TEST

START_TEST(nothing_changes_if_nobody_reaches_anybody)
{
    set_up(3, "1,2,3", "2");
    ck_assert_uint_eq(report(1, "-ss") + report(2, "s-s") + report(3, "ss-"), 0);
    ck_assert_uint_eq(report(1, "-LL") + report(2, "L-L") + report(3, "LL-"), 0);
    world_config(&world, "t", "min.insync.replicas", "1"); /* unless the leader alone suffices */
    ck_assert_uint_eq(report(1, "-LL") + report(2, "L-L") + report(3, "LL-"), 2);
    ck_assert_str_eq(state(), "1/0/2 isr=1");
    tear_down();
}
END_TEST

START_TEST(the_second_witness_may_be_an_outsider_or_the_leader)
{
    for (int32_t brokers = 2; brokers <= 3; brokers++) {
        set_up(brokers, "1,2", "1");
        ck_assert_uint_eq(report(2, "L"), 0);
        report(brokers == 2 ? 1 : 3, "s+");
        report(2, "L");
        ck_assert_str_eq(state(), "2/1/1 isr=2");
        tear_down();
    }
}
END_TEST

START_TEST(a_leader_that_is_alone_in_the_isr_hands_over_only_cleanly)
{
    for (int eligible = 0; eligible <= 1; eligible++) {
        set_up(3, "1,2,3", eligible ? "2" : "1");
        world_config(&world, "t", "unclean.leader.election.enable", "true");
        ck_assert_int_eq(world_alter_isr(&world, topic, 0, "1"), 0);
        report(2, "L-+");
        report(3, "L+-");
        ck_assert_int_eq(partition_of(world.image, topic, 0)->leader, eligible ? 2 : 1);
        ck_assert(!partition_of(world.image, topic, 0)->recovering);
        tear_down();
    }
}
END_TEST

START_TEST(two_broken_brokers_do_not_make_an_unproven_replica_lead)
{
    set_up(4, "1,2,3", "3");
    report(1, "--LL");
    ck_assert_uint_eq(report(4, "L-L-") + report(3, "L--L"), 0);
    tear_down();
}
END_TEST

/* One that a new controller has not heard, or whose disk stalls, may be about to be fenced. */
START_TEST(a_leader_hands_over_only_to_a_broker_that_reports_health)
{
    set_up(4, "1,2,3", "2");
    ck_assert_uint_eq(report(4, "s++-") + report(3, "L+-+"), 0);
    stalled_broker = 2;
    ck_assert_uint_eq(report(2, "L-++") + report(3, "L+-+"), 0);
    stalled_broker = 0;
    report(2, NULL);
    ck_assert_uint_eq(report(3, "L+-+"), 1);
    ck_assert_str_eq(state(), "2/1/1 isr=2,3");
    tear_down();
}
END_TEST

START_TEST(a_failover_skips_an_unreachable_replica)
{
    set_up(3, "1,2,3", "1");
    report(3, "+s-");
    world_fence(&world, 1);
    ck_assert_str_eq(state(), "3/1/1 isr=2,3");
    tear_down();
}
END_TEST

START_TEST(the_report_of_a_fenced_broker_does_not_count)
{
    set_up(3, "1,2,3", "1");
    report(3, "L+-");
    world_fence(&world, 3);
    ck_assert_uint_eq(report(2, "L"), 0);
    tear_down();
}
END_TEST

/* The partition's error code; -1: the request waits. */
static int elect_preferred(void)
{
    struct decision *out = world_begin(&world);
    struct decide_input in = world_input(&world);
    decide_elect_leaders(&in, &(struct wire_elect_leaders_request){.topic_partitions_count = -1},
                         out);
    world_apply(&world);
    const struct wire_elect_leaders_response *response = out->response;
    ck_assert(out->awaits_links == (response == NULL));
    return response == NULL ? -1 : response->replica_election_results->partition_result->error_code;
}

START_TEST(an_operators_election_waits_for_a_report_on_the_candidate)
{
    set_up(3, "1,2", "1");
    world_fence(&world, 1);
    world_broker(&world, 1, NULL);
    ck_assert_int_eq(world_alter_isr(&world, topic, 0, "2,1"), 0);
    ck_assert_int_eq(elect_preferred(), -1);
    report(3, "s");
    ck_assert_int_eq(elect_preferred(), ERR_PREFERRED_LEADER_NOT_AVAILABLE);
    report(3, "r");
    ck_assert_int_eq(elect_preferred(), ERR_NONE);
    tear_down();
}
END_TEST

static bool is_unreached(int32_t id)
{
    report(id, "");
    return world_beat_response(&world)->is_unreached;
}

START_TEST(a_broker_is_unreached_until_a_peer_reaches_this_incarnation)
{
    set_up(2, "1,2", "1");
    ck_assert(is_unreached(1));
    report(2, "+");
    ck_assert(!is_unreached(1));
    world_fence(&world, 1);
    world_broker(&world, 1, NULL);
    ck_assert(is_unreached(1));
    report(2, NULL); /* an older release */
    ck_assert(!is_unreached(1));
    tear_down();
}
END_TEST

START_TEST(the_controller_hands_over_for_most_brokers_or_once_for_needed_ones)
{
    static const struct {
        const char *replicas, *heard, *cut_off;
        bool was_tried, expected;
    } cases[] = {
        {"1,2,3", "", "1,2,3", true, true},  {"1,2,3", "1", "2,3", true, true},
        {"1,2,3", "1,2", "3", false, false}, {"1,2,3", "1", "3", false, true},
        {"1,2,3", "1", "3", true, false},    {"3", "1,2", "3", false, true},
        {"1,2,3", "", "", false, false},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        set_up(3, cases[i].replicas, "2");
        int32_t heard[3];
        int32_t cut_off[3];
        struct decide_standby standby = {{heard, world_ids(cases[i].heard, heard)},
                                         {cut_off, world_ids(cases[i].cut_off, cut_off)},
                                         cases[i].was_tried};
        struct decide_input in = world_input(&world);
        ck_assert_msg(decide_standby_should_lead(&in, &standby) == cases[i].expected, "%zu", i);
        tear_down();
    }
}
END_TEST

START_TEST(a_replica_that_cannot_catch_up_is_no_substitute_for_one_that_is_cut_off)
{
    static const int32_t ids[] = {1, 2, 3};
    struct decide_standby standby = {.heard = {ids, 2}, .cut_off = {ids + 2, 1}};
    set_up(3, "1,2,3", "2");
    ck_assert_int_eq(world_alter_isr(&world, topic, 0, "1,3"), 0);
    for (int is_lost = 0; is_lost <= 1; is_lost++) {
        report(2, is_lost ? "s-+" : "+-+");
        struct decide_input in = world_input(&world);
        ck_assert_int_eq(decide_standby_should_lead(&in, &standby), is_lost);
    }
    tear_down();
}
END_TEST

UNIT_MAIN("unreachable", a_replica_that_cannot_catch_up_is_no_substitute_for_one_that_is_cut_off,
          a_leader_that_two_brokers_cannot_reach_hands_over_until_they_can,
          one_broken_follower_leaves_the_isr_and_deposes_nobody,
          the_last_follower_stays_while_the_disk_of_its_leader_stalls,
          nothing_changes_if_nobody_reaches_anybody,
          the_second_witness_may_be_an_outsider_or_the_leader,
          a_leader_that_is_alone_in_the_isr_hands_over_only_cleanly,
          two_broken_brokers_do_not_make_an_unproven_replica_lead,
          a_leader_hands_over_only_to_a_broker_that_reports_health,
          a_failover_skips_an_unreachable_replica, the_report_of_a_fenced_broker_does_not_count,
          an_operators_election_waits_for_a_report_on_the_candidate,
          a_broker_is_unreached_until_a_peer_reaches_this_incarnation,
          the_controller_hands_over_for_most_brokers_or_once_for_needed_ones)
