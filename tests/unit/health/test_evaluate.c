/* Each fault is found, and blamed on its node and on no other. */
#include "proto/kafka/diagnosis.h"
#include "tests/unit/health/site.h"

static struct site s;

/* `nodes` has a digit for each blamed node. `words` are in a finding that is not ok, or in its
 * advice; NULL: there is none. */
static void expect(const char *nodes, const char *words)
{
    struct arena arena = {0};
    struct health_report report = {.arena = &arena};
    health_evaluate(&s.facts, &report);
    const char *said = "";
    unsigned blamed = 0;
    for (size_t i = 0; i < report.count; i++) {
        const struct health_finding *f = &report.items[i];
        if (f->severity != HEALTH_OK) {
            said = arena_printf(&arena, "%s%s: %s; %s\n", said, f->target, f->text,
                                health_advice_line(f, &arena));
        }
        for (int32_t k = 0; k < f->node_count; k++) {
            blamed |= 1U << f->nodes[k];
        }
    }
    for (const char *at = nodes; *at != '\0'; at++) {
        blamed ^= 1U << (*at - '0');
    }
    ck_assert_msg(blamed == 0, "expected nodes \"%s\":\n%s", nodes, said);
    ck_assert_msg(words == NULL ? said[0] == '\0' : strstr(said, words) != NULL, "%s", said);
    arena_fini(&arena);
}

START_TEST(dead_nodes_are_named_also_without_a_quorum)
{
    site_init(&s, SEPARATE);
    site_kill(&s, 8);
    expect("8", "controller 8: no broker gets a response");
    site_kill(&s, 7);
    s.facts.quorum = (struct health_quorum){.error = ERR_TIMED_OUT};
    expect("78", "no controller leads");
    site_kill(&s, 9);
    site_kill(&s, 3);
    expect("3789", "broker 3: it is not fenced, but does not respond");
    site_init(&s, COMBINED);
    site_kill(&s, 3);
    expect("3", "controller 3");
}
END_TEST

START_TEST(an_offline_partition_names_the_absent_broker_and_the_cost_of_not_waiting)
{
    site_init(&s, SEPARATE);
    s.partition.leader = -1;
    expect("", "they wait for a failed or replaced disk");
    site_kill(&s, 3);
    expect("3", "they wait for broker 3;");
    expect("3",
           "loses the acknowledged records that they lack: craft partition elect --all --unclean");
    s.partition.replicas = s.partition.isr = (struct metadata_ids){(const int32_t[]){3}, 1};
    expect("3", "craft topic describe --unavailable\n"); /* and no election without a candidate */
}
END_TEST

START_TEST(a_node_without_an_authorizer_is_named_if_another_has_one)
{
    site_init(&s, SEPARATE);
    s.stats[1].authorizer = HEALTH_AUTHORIZER_OFF;
    expect("", NULL);
    s.stats[0].authorizer = HEALTH_AUTHORIZER_ON;
    expect("2", "broker 2: it has no authorizer, unlike broker 1");
    s.links[0][3].authorizer = HEALTH_AUTHORIZER_OFF;
    expect("28", "controller 8: it has no authorizer");
    site_use_kafka(&s);
    struct wire_describe_configs_response_results_configs rows[2] = {
        {.name = slice_str("authorizer.class.name"), .value = slice_str("x")},
        {.name = slice_str("authorizer.class.name"), .value = slice_str("")}};
    struct wire_describe_configs_response_results settings[2] = {
        {.configs = &rows[0], .configs_count = 1}, {.configs = &rows[1], .configs_count = 1}};
    s.brokers[0].settings = &settings[0];
    s.brokers[2].settings = &settings[1];
    expect("3", "broker 3: it has no authorizer");
}
END_TEST

START_TEST(an_anonymous_super_user_is_a_warning_but_no_alert)
{
    static const struct {
        const char *authorizer;
        const char *users;
        bool warns;
    } rows[] = {{"x", NULL, false},
                {"x", ";", false},
                {"x", "User:ANONYMOUS2;User:CN=User:ANONYMOUS", false},
                {"", "User:ANONYMOUS", false},
                {"x", "User:ANONYMOUS", true},
                {"x", "User:a; User:ANONYMOUS ;User:b", true}};
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct wire_describe_configs_response_results_configs entries[2] = {
            {.name = slice_str("authorizer.class.name"), .value = slice_str(rows[i].authorizer)},
            {.name = slice_str("super.users"), .value = slice_str(rows[i].users)}};
        struct wire_describe_configs_response_results settings = {.configs = entries,
                                                                  .configs_count = 2};
        site_init(&s, SEPARATE);
        s.brokers[1].settings = &settings;
        expect("", rows[i].warns ? "broker 2: User:ANONYMOUS is a super user" : NULL);
        s.facts.by_node = true;
        expect("", NULL);
    }
}
END_TEST

START_TEST(between_vendors_only_chosen_settings_are_compared)
{
    static const struct {
        const char *name;
        const char *of_kafka;
        enum settings_source source;
        bool warns;
    } rows[] = {{"log.roll.ms", NULL, SETTINGS_SOURCE_STATIC, false},
                {"num.network.threads", "3", SETTINGS_SOURCE_DEFAULT, false},
                {"controller.listener.names", "", SETTINGS_SOURCE_STATIC, false},
                {"min.insync.replicas", "1", SETTINGS_SOURCE_STATIC, true}};
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct wire_describe_configs_response_results_configs entries[2] = {
            {.name = slice_str(rows[i].name), .value = slice_str(rows[i].of_kafka)},
            {.name = slice_str(rows[i].name), .value = slice_str("2")}};
        struct wire_describe_configs_response_results settings[2];
        site_init(&s, SEPARATE);
        for (int k = 0; k < 2; k++) {
            entries[k].config_source = (int8_t)rows[i].source;
            settings[k] = (struct wire_describe_configs_response_results){.configs = &entries[k],
                                                                          .configs_count = 1};
            s.brokers[k].settings = &settings[k];
            s.brokers[k].vendor = WIRE_VENDOR_CRAFT;
        }
        expect("", rows[i].name);
        s.brokers[0].vendor = WIRE_VENDOR_APACHE;
        expect("", rows[i].warns ? rows[i].name : NULL);
    }
}
END_TEST

START_TEST(a_leader_that_is_cut_off_is_blamed_and_not_its_followers)
{
    site_init(&s, SEPARATE);
    site_cut_from_brokers(&s, 1);
    expect("1", "cut off from nodes 2, 3");
    s.partition.isr.count = 1;
    expect("1", "1 below min.insync.replicas");
    site_use_kafka(&s);
    expect("", "the cause may be their leader");
}
END_TEST

START_TEST(one_cut_link_names_both_ends_until_one_is_fenced)
{
    site_init(&s, SEPARATE);
    site_delay(&s, 3, 7, -1);
    expect("37", "broker 3 to controller 7");
    s.brokers[2].is_fenced = true;
    expect("3", "does not reach the active controller, 7");
}
END_TEST

START_TEST(a_controller_that_no_broker_reaches_is_blamed_and_not_those_it_fenced)
{
    site_init(&s, SEPARATE);
    site_cut_from_brokers(&s, 8);
    s.brokers[2].is_fenced = true;
    expect("8", "cut off from nodes 1, 2, 3");
}
END_TEST

START_TEST(a_voter_that_only_brokers_reach_is_named)
{
    site_init(&s, SEPARATE);
    s.voters[2].caught_up_ms = NOW_MS - 6000;
    expect("9", "not caught up");
    s.voters[2].fetched_ms = NOW_MS - 6000;
    expect("9", "does not fetch");
    site_use_kafka(&s);
    expect("9", "does not fetch");
}
END_TEST

START_TEST(slowness_is_blamed_on_the_common_end)
{
    site_init(&s, SEPARATE);
    s.links[0][1].follower_lag_ms = 1999;
    expect("", NULL);
    s.links[0][1].follower_lag_ms = 7600;
    expect("3", "7600 ms behind its leader, broker 1");
    site_kill(&s, 9);
    expect("9", "7600 ms behind");
    s.links[0][0].follower_lag_ms = 1500;
    expect("19", "are slow");
    site_init(&s, SEPARATE);
    site_delay(&s, 2, 3, 400);
    expect("23", "400 ms");
    site_delay(&s, 2, 7, 400);
    expect("2", "are slow");
}
END_TEST

START_TEST(a_bad_disk_explains_followers_that_lag)
{
    site_init(&s, SEPARATE);
    s.links[0][1].follower_lag_ms = 7000;
    s.stats[0].disk_wait_ms = 7000;
    expect("1", "has hung for 7 s");
    struct wire_describe_log_dirs_response_results dir = {.total_bytes = 100};
    struct wire_describe_log_dirs_response dirs = {.results = &dir, .results_count = 1};
    s.stats[0].disk_wait_ms = 0;
    s.brokers[0].dirs = &dirs;
    expect("1", "the disk is full");
    dir.error_code = ERR_KAFKA_STORAGE_ERROR;
    expect("1", "Fix the disk");
    s.brokers[0].dirs = NULL;
}
END_TEST

START_TEST(the_clock_that_differs_from_the_majority_is_wrong)
{
    site_init(&s, SEPARATE);
    s.brokers[1].clock_ahead_ms = 60000;
    expect("2", "60 s ahead");
    s.brokers[0].clock_ahead_ms = s.brokers[2].clock_ahead_ms = 60000;
    s.facts.quorum.clock_ahead_ms = 60000;
    expect("", "this machine: its clock is 60 s behind");
}
END_TEST

START_TEST(only_an_address_of_the_broker_itself_is_proposed)
{
    static struct health_broker bootstrap;
    site_init(&s, SEPARATE);
    bootstrap = s.brokers[0];
    bootstrap.address = "first:9092";
    s.facts.bootstrap = &bootstrap;
    s.facts.bootstrap_count = 1;
    site_kill(&s, 3);
    expect("3", "if the broker runs");
    bootstrap.stats = &s.stats[2];
    expect("3", "responds at first:9092");
}
END_TEST

START_TEST(a_node_that_reaches_no_other_broker_blames_none)
{
    site_init(&s, SEPARATE);
    s.facts.by_node = true;
    site_kill(&s, 3);
    expect("3", "does not respond");
    site_kill(&s, 1);
    expect("", "does not respond");
}
END_TEST

START_TEST(what_was_not_observed_is_not_called_well)
{
    site_init(&s, SEPARATE);
    s.brokers[0].dirs_error = ERR_CLUSTER_AUTHORIZATION_FAILED;
    expect("", "could not run");
    s.partition.min_isr = 0;
    expect("", "min.insync.replicas of some topics");
    s.stats[1].partition_count = 2;
    expect("", "not visible");
    s.facts.source = NULL;
    expect("", "no broker has described them");
}
END_TEST

START_TEST(a_sole_replica_is_a_warning_where_there_could_be_more)
{
    site_init(&s, SEPARATE);
    expect("", NULL);
    s.partition.replicas.count = s.partition.isr.count = 1;
    expect("", "of 1 topic: orders. Reason: one replica");
    s.facts.broker_count = 1;
    expect("", NULL);
}
END_TEST

START_TEST(a_refused_client_is_named_for_an_hour)
{
    struct wire_refused_client client = {.client_id = slice_str("billing"),
                                         .host = slice_str("10.0.0.7"),
                                         .api_key = WIRE_API_FETCH,
                                         .api_version = 3,
                                         .count = 5,
                                         .age_ms = 3599 * 1000};
    site_init(&s, SEPARATE);
    s.stats[1].refused_clients = &client;
    s.stats[1].refused_clients_count = 1;
    expect("", "broker 2: refused Fetch version 3 of client \"billing\" at 10.0.0.7; 5 in all");
    client.age_ms += 1000;
    expect("", NULL);
}
END_TEST

START_TEST(certificates_that_expire_are_found)
{
    site_init(&s, SEPARATE);
    s.stats[1].certificate_expiry_ms = NOW_MS;
    expect("2", "expires within 1 days");
    s.stats[1].now_ms = NOW_MS;
    expect("2", "has expired");
}
END_TEST

START_TEST(a_store_is_not_well_before_its_first_check_or_while_a_switch_off_stalls)
{
    struct wire_describe_archives_response archive = {.store = slice_str("s3://b")};
    site_init(&s, SEPARATE);
    s.facts.archive = &archive;
    s.stats[0].store_name = archive.store;
    s.stats[0].store_failing_since_ms = -1;
    expect("", NULL);
    s.stats[0].stalled_switch_offs = 2;
    expect("", "broker 1: switching tiered storage off stalls in 2");
    s.stats[0].store_untested = true;
    expect("", "broker 1: the first check of s3://b");
    archive.unconfirmed = true;
    expect("", "first backup to s3://b");
}
END_TEST

/* One direction; `has_old_connection`: one that was made earlier still works. */
static void refuse(int32_t from, int32_t to, enum wire_link_failure failure,
                   bool has_old_connection)
{
    for (int32_t k = 0; k < s.stats[from - 1].links_count; k++) {
        struct wire_probed_link *link = &s.links[from - 1][k];
        if (link->node_id == to) {
            link->failure = (int8_t)failure;
            link->reason = slice_str("why");
            link->round_trip_ms = has_old_connection ? 1 : -1;
        }
    }
}

START_TEST(a_wrong_ca_is_named_and_not_the_network)
{
    site_init(&s, SEPARATE);
    refuse(1, 2, WIRE_FAILURE_TLS, false);
    expect("12", "broker 1 to broker 2: new connections fail: the TLS handshake fails (why)");
    refuse(1, 3, WIRE_FAILURE_TLS, false);
    refuse(2, 1, WIRE_FAILURE_TLS, false);
    refuse(3, 1, WIRE_FAILURE_TLS, false);
    expect("1", "broker 1: its new connections to nodes 2, 3 fail: the TLS handshake fails");
    site_init(&s, SEPARATE);
    for (int32_t id = 1; id <= 3; id++) {
        refuse(id, 8, WIRE_FAILURE_TLS, false);
    }
    expect("8", "controller 8: new connections to it from nodes 1, 2, 3 fail: the TLS");
}
END_TEST

START_TEST(a_broker_without_dns_is_blamed_unless_the_name_is_of_a_dead_node)
{
    site_init(&s, SEPARATE);
    refuse(3, 1, WIRE_FAILURE_LOOKUP, false);
    refuse(3, 2, WIRE_FAILURE_LOOKUP, false);
    expect("3", "the DNS lookup fails");
    site_init(&s, SEPARATE);
    site_kill(&s, 3);
    refuse(1, 3, WIRE_FAILURE_LOOKUP, false);
    expect("3", "does not respond");
}
END_TEST

START_TEST(a_broker_that_only_old_connections_reach_is_named)
{
    site_init(&s, SEPARATE);
    refuse(1, 3, WIRE_FAILURE_SILENT, true);
    refuse(2, 3, WIRE_FAILURE_SILENT, true);
    expect("3", "only old ones work");
}
END_TEST

START_TEST(a_storm_is_named_and_not_the_network)
{
    struct wire_condition storm = {WIRE_CONDITION_HANDSHAKES, 4000, slice_str("")};
    site_init(&s, SEPARATE);
    s.stats[2].conditions = &storm;
    s.stats[2].conditions_count = 1;
    refuse(1, 3, WIRE_FAILURE_SILENT, true);
    refuse(2, 3, WIRE_FAILURE_CONNECT, true);
    expect("", "broker 3: many clients connect at once: 4000 TLS handshakes wait");
    refuse(1, 3, WIRE_FAILURE_AUTHENTICATION, true);
    refuse(2, 3, WIRE_FAILURE_AUTHENTICATION, true);
    expect("3", "authentication fails");
}
END_TEST

START_TEST(refused_certificate_files_are_an_error)
{
    struct wire_condition refused = {WIRE_CONDITION_CERTIFICATE_FILES, 0, slice_str("why")};
    site_init(&s, SEPARATE);
    s.stats[1].conditions = &refused;
    s.stats[1].conditions_count = 1;
    expect("2", "broker 2: it has refused its new certificate files: why");
    refused.kind = INT8_MAX;
    expect("", NULL);
}
END_TEST

START_TEST(a_deposed_leader_is_a_warning_for_a_while_and_a_crash_is_none)
{
    struct wire_failover failover = {1, WIRE_FAILOVER_LEADER, 10000, 2, 5, slice_str("why")};
    site_init(&s, SEPARATE);
    s.facts.failovers = &failover;
    s.facts.failover_count = 1;
    expect("", "broker 1: it was deposed as leader 10 s ago, 2 times lately, in 5 partitions: why");
    failover.kind = WIRE_FAILOVER_SESSION;
    expect("", NULL);
    failover.kind = WIRE_FAILOVER_LEADER;
    failover.age_ms = 15 * 60 * 1000;
    expect("", NULL);
}
END_TEST

START_TEST(a_quarantine_explains_a_broker_that_is_out_of_sync)
{
    struct wire_describe_brokers_response_brokers broker = {.broker_id = 3};
    struct wire_describe_brokers_response listed = {.brokers = &broker, .brokers_count = 1};
    site_init(&s, SEPARATE);
    s.facts.leases.listed = &listed;
    s.partition.isr.count = 2;
    expect("3", "its disk and the network");
    broker.held_down_ms = 1000;
    expect("3", "it has failed repeatedly, so it is in quarantine");
    s.partition.isr.count = 3;
    expect("", NULL);
}
END_TEST

UNIT_MAIN("evaluate", a_quarantine_explains_a_broker_that_is_out_of_sync,
          a_storm_is_named_and_not_the_network, a_wrong_ca_is_named_and_not_the_network,
          a_broker_without_dns_is_blamed_unless_the_name_is_of_a_dead_node,
          a_broker_that_only_old_connections_reach_is_named, refused_certificate_files_are_an_error,
          a_deposed_leader_is_a_warning_for_a_while_and_a_crash_is_none,
          a_refused_client_is_named_for_an_hour, certificates_that_expire_are_found,
          an_offline_partition_names_the_absent_broker_and_the_cost_of_not_waiting,
          dead_nodes_are_named_also_without_a_quorum,
          between_vendors_only_chosen_settings_are_compared,
          a_node_without_an_authorizer_is_named_if_another_has_one,
          an_anonymous_super_user_is_a_warning_but_no_alert,
          a_store_is_not_well_before_its_first_check_or_while_a_switch_off_stalls,
          a_leader_that_is_cut_off_is_blamed_and_not_its_followers,
          one_cut_link_names_both_ends_until_one_is_fenced,
          a_controller_that_no_broker_reaches_is_blamed_and_not_those_it_fenced,
          a_voter_that_only_brokers_reach_is_named, slowness_is_blamed_on_the_common_end,
          a_bad_disk_explains_followers_that_lag, the_clock_that_differs_from_the_majority_is_wrong,
          only_an_address_of_the_broker_itself_is_proposed,
          a_node_that_reaches_no_other_broker_blames_none, what_was_not_observed_is_not_called_well,
          a_sole_replica_is_a_warning_where_there_could_be_more)
