/* When a node may stop. */
#include "proto/kafka/diagnosis.h"
#include "tests/unit/health/site.h"

static struct site s;

static void expect(int32_t node, enum health_stop_verdict verdict, const char *words)
{
    struct arena arena = {0};
    struct health_stop stop = health_may_stop(&s.facts, node, &arena);
    const char *reason = stop.reason == NULL ? "" : stop.reason;
    ck_assert_msg(stop.verdict == verdict && strstr(reason, words) != NULL,
                  "node %d: verdict %d, \"%s\"", node, stop.verdict, reason);
    ck_assert_ptr_null(strstr(reason, "orders"));
    arena_fini(&arena);
}

START_TEST(what_is_not_known_is_a_no)
{
    site_init(&s, SEPARATE);
    expect(5, HEALTH_STOP_NOT_NOW, "no such node");
    s.partition.min_isr = 0;
    expect(1, HEALTH_STOP_OUTAGE, "could not be read");
    s.stats[1].partition_count = 2;
    expect(1, HEALTH_STOP_NOT_NOW, "not visible");
    s.facts.quorum.watched_ms = NOW_MS;
    expect(1, HEALTH_STOP_NOT_NOW, "no majority of the voters follows");
    s.facts.quorum = (struct health_quorum){.error = ERR_TIMED_OUT};
    expect(1, HEALTH_STOP_NOT_NOW, "no active controller");
    s.facts.source = NULL;
    expect(1, HEALTH_STOP_NOT_NOW, "no broker");
}
END_TEST

START_TEST(a_voter_that_has_just_stopped_does_not_count)
{
    site_init(&s, SEPARATE);
    site_kill(&s, 9);
    expect(7, HEALTH_STOP_NOT_NOW, "controller 9");
    expect(8, HEALTH_STOP_NOT_NOW, "controller 9");
    expect(9, HEALTH_STOP_SAFE, "");
    expect(1, HEALTH_STOP_SAFE, "");
}
END_TEST

/* Broker 3 is of no use, so it may stop and broker 1 may not. Begins a healthy site again. */
static void expect_only_the_third(void)
{
    expect(1, HEALTH_STOP_NOT_NOW, "min.insync.replicas");
    expect(3, HEALTH_STOP_SAFE, "");
    site_init(&s, SEPARATE);
}

START_TEST(only_replicas_that_are_seen_to_work_count)
{
    site_init(&s, SEPARATE);
    s.partition.isr.count = 2;
    expect_only_the_third();
    site_kill(&s, 3);
    expect_only_the_third();
    s.stats[2].is_stopping = true;
    expect_only_the_third();
    s.stats[2].disk_wait_ms = 6000;
    expect_only_the_third();
    s.brokers[2].quorum_error = ERR_TIMED_OUT;
    expect_only_the_third();
    site_delay(&s, 2, 3, -1);
    expect_only_the_third();
}
END_TEST

START_TEST(a_combined_node_must_pass_in_both_roles)
{
    site_init(&s, COMBINED);
    expect(2, HEALTH_STOP_SAFE, "");
    s.partition.isr.count = 2;
    expect(2, HEALTH_STOP_NOT_NOW, "min.insync.replicas");
    s.partition.min_isr = 1;
    expect(2, HEALTH_STOP_SAFE, "");
    s.stats[2].is_stopping = true;
    expect(2, HEALTH_STOP_NOT_NOW, "controller 3");
}
END_TEST

START_TEST(an_outage_by_design_hides_no_reason_to_wait)
{
    site_init(&s, SEPARATE);
    s.facts.quorum.voter_count = 1;
    expect(7, HEALTH_STOP_OUTAGE, "0 of 1 voters");
    s.partition.min_isr = 3;
    expect(1, HEALTH_STOP_OUTAGE, "need all their replicas");
    s.partition.isr.count = 2;
    expect(1, HEALTH_STOP_NOT_NOW, "min.insync.replicas");
    s.partition.replicas.count = s.partition.isr.count = 1;
    expect(1, HEALTH_STOP_OUTAGE, "no other replica");
    expect(2, HEALTH_STOP_SAFE, "");
}
END_TEST

START_TEST(any_node_of_a_healthy_kafka_cluster_may_stop)
{
    site_init(&s, SEPARATE);
    site_use_kafka(&s);
    for (int32_t i = 0; i < 3; i++) {
        expect(1 + i, HEALTH_STOP_SAFE, "");
        expect(SEPARATE + i, HEALTH_STOP_SAFE, "");
    }
}
END_TEST

START_TEST(brokers_on_zookeeper_count_if_they_respond)
{
    site_init(&s, SEPARATE);
    site_use_kafka(&s);
    s.brokers[1].quorum_error = s.brokers[2].quorum_error = ERR_UNSUPPORTED_VERSION;
    s.facts.expected_partitions = 2;
    expect(1, HEALTH_STOP_NOT_NOW, "not visible");
    s.facts.expected_partitions = 1;
    expect(1, HEALTH_STOP_SAFE, "");
    site_kill(&s, 3);
    expect(1, HEALTH_STOP_NOT_NOW, "min.insync.replicas");
}
END_TEST

START_TEST(the_live_replica_of_an_offline_partition_stays)
{
    site_init(&s, SEPARATE);
    s.partition.leader = -1;
    site_kill(&s, 3);
    expect(1, HEALTH_STOP_NOT_NOW, "have no leader");
    expect(3, HEALTH_STOP_SAFE, "");
}
END_TEST

START_TEST(waiting_helps_if_a_reassignment_makes_the_replica_dispensable)
{
    static const int32_t ids[] = {1, 2, 3};
    static const struct {
        struct metadata_ids target;
        int32_t min_isr;
        enum health_stop_verdict verdict;
    } rows[] = {{{ids, 0}, 1, HEALTH_STOP_OUTAGE},
                {{ids, 3}, 1, HEALTH_STOP_NOT_NOW},
                {{ids, 3}, 2, HEALTH_STOP_NOT_NOW},
                {{ids, 2}, 2, HEALTH_STOP_OUTAGE},
                {{ids + 1, 1}, 1, HEALTH_STOP_NOT_NOW}};
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        site_init(&s, SEPARATE);
        s.partition.replicas = s.partition.isr = (struct metadata_ids){ids, 1};
        s.partition.target = rows[i].target;
        s.partition.min_isr = rows[i].min_isr;
        expect(1, rows[i].verdict,
               rows[i].verdict == HEALTH_STOP_OUTAGE ? "no other replica" : "reassignment");
    }
}
END_TEST

static struct health_stop judge(int32_t node, bool wants_lease)
{
    struct arena arena = {0};
    struct health_stop stop = health_judge_stop(
        &s.facts, &(struct health_stop_request){.node = node, .wants_lease = wants_lease}, &arena);
    arena_fini(&arena);
    return stop;
}

START_TEST(a_lease_holds_up_the_other_nodes_of_its_role)
{
    struct wire_describe_brokers_response_stop_leases lease = {.node_id = 1, .remaining_ms = 1};
    struct wire_describe_brokers_response listed = {.stop_leases = &lease, .stop_leases_count = 1};
    site_init(&s, SEPARATE);
    s.facts.leases.listed = &listed;
    ck_assert_int_eq(judge(1, true).verdict, HEALTH_STOP_SAFE);
    ck_assert_int_eq(judge(2, true).verdict, HEALTH_STOP_NOT_NOW);
    ck_assert_int_eq(judge(2, false).verdict, HEALTH_STOP_NOT_NOW);
    ck_assert_int_eq(judge(SEPARATE, true).verdict, HEALTH_STOP_SAFE);
}
END_TEST

START_TEST(a_lease_that_cannot_be_had_is_told_and_one_that_failed_is_a_no)
{
    static const enum err errors[] = {ERR_UNSUPPORTED_VERSION, ERR_CLUSTER_AUTHORIZATION_FAILED,
                                      ERR_INVALID_UPDATE_VERSION, ERR_TIMED_OUT};
    site_init(&s, SEPARATE);
    for (size_t i = 0; i < ARRAY_LEN(errors); i++) {
        s.facts.leases.error = errors[i];
        ck_assert_int_eq(judge(1, true).verdict, i < 2 ? HEALTH_STOP_SAFE : HEALTH_STOP_NOT_NOW);
        ck_assert_int_eq(judge(1, true).unreserved != NULL, i < 2);
        ck_assert_int_eq(judge(1, false).verdict, HEALTH_STOP_SAFE);
        ck_assert_ptr_null(judge(1, false).unreserved);
    }
}
END_TEST

START_TEST(a_broker_that_has_refused_its_certificate_files_stays)
{
    struct wire_condition refused = {.kind = WIRE_CONDITION_CERTIFICATE_FILES};
    site_init(&s, SEPARATE);
    s.stats[1].conditions = &refused;
    s.stats[1].conditions_count = 1;
    expect(2, HEALTH_STOP_OUTAGE, "certificate files");
    expect(1, HEALTH_STOP_SAFE, "");
}
END_TEST

START_TEST(so_does_a_controller_whose_refusal_a_broker_passes_on)
{
    struct wire_condition refused = {.kind = WIRE_CONDITION_CERTIFICATE_FILES};
    site_init(&s, SEPARATE);
    struct wire_probed_link *to_last_voter = &s.links[0][4];
    to_last_voter->conditions = &refused;
    to_last_voter->conditions_count = 1;
    expect(SEPARATE + 2, HEALTH_STOP_OUTAGE, "certificate files");
    expect(SEPARATE + 1, HEALTH_STOP_SAFE, "");
}
END_TEST

START_TEST(a_controller_that_has_refused_its_groups_file_waits_for_a_better_one)
{
    struct wire_condition condition = {.kind = WIRE_CONDITION_GROUPS_FILE};
    site_init(&s, SEPARATE);
    struct wire_probed_link *to_last_voter = &s.links[0][4];
    to_last_voter->conditions = &condition;
    to_last_voter->conditions_count = 1;
    expect(SEPARATE + 2, HEALTH_STOP_NOT_NOW, "groups file");
    expect(SEPARATE + 1, HEALTH_STOP_SAFE, "");
    condition.kind = WIRE_CONDITION_UNKNOWN_GROUP;
    expect(SEPARATE + 2, HEALTH_STOP_SAFE, "");
}
END_TEST

UNIT_MAIN("stop", a_controller_that_has_refused_its_groups_file_waits_for_a_better_one,
          so_does_a_controller_whose_refusal_a_broker_passes_on,
          a_broker_that_has_refused_its_certificate_files_stays,
          waiting_helps_if_a_reassignment_makes_the_replica_dispensable,
          a_lease_holds_up_the_other_nodes_of_its_role,
          a_lease_that_cannot_be_had_is_told_and_one_that_failed_is_a_no,
          the_live_replica_of_an_offline_partition_stays, what_is_not_known_is_a_no,
          a_voter_that_has_just_stopped_does_not_count, only_replicas_that_are_seen_to_work_count,
          a_combined_node_must_pass_in_both_roles, an_outage_by_design_hides_no_reason_to_wait,
          brokers_on_zookeeper_count_if_they_respond, any_node_of_a_healthy_kafka_cluster_may_stop)
