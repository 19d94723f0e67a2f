/* A survey of real nodes names the cause of a fault, and blames only its node. */
#include <stdio.h>

#include "tests/unit/sim/house/links_fixture.h"

START_TEST(a_busy_healthy_cluster_has_no_finding)
{
    begin(NULL);
    start_writing(true);
    expect("", NULL);
    end();
}
END_TEST

/* ---- credentials ---- */

#define JAAS "listener.name.nodes.plain.sasl.jaas.config"

static void put_jaas(struct buf *out, const char *own, const char *known)
{
    buf_printf(out,
               "org.apache.kafka.common.security.plain.PlainLoginModule required "
               "username=\"node\" password=\"%s\" user_node=\"%s\";",
               own, known);
}

static void restart_with_passwords(int32_t id, const char *own, const char *known)
{
    struct buf text = {0};
    buf_printf(&text,
               "listeners=PLAINTEXT://b%d:9092,NODES://b%d:9094\n"
               "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,"
               "NODES:SASL_PLAINTEXT\n"
               "inter.broker.listener.name=NODES\nsasl.enabled.mechanisms=PLAIN\n"
               "sasl.mechanism.inter.broker.protocol=PLAIN\n" JAAS "=",
               id, id);
    put_jaas(&text, own, known);
    buf_put_i8(&text, 0);
    restart(broker(id), (const char *)text.data);
    buf_fini(&text);
}

static void use_passwords(void)
{
    for (int32_t id = 1; id <= BROKERS; id++) {
        restart_with_passwords(id, "old", "old");
    }
}

START_TEST(a_wrong_password_is_named)
{
    begin(use_passwords);
    restart_with_passwords(3, "wrong", "old");
    run_s(20);
    struct verdict verdict = survey_while(let_time_pass);
    ck_assert(verdict.may_stop[3] && !has_words(&verdict.findings, "firewall"));
    expect_in(verdict, "3", "broker 3: its new connections to nodes 1, 2 fail: authentication");
    end();
}
END_TEST

static void set_passwords(int32_t id, const char *own, const char *known)
{
    char name[16];
    struct buf jaas = {0};
    snprintf(name, sizeof name, "%d", id);
    put_jaas(&jaas, own, known);
    buf_put_i8(&jaas, 0);
    set_config(METADATA_CONFIG_BROKER, name, JAAS, (const char *)jaas.data);
    buf_fini(&jaas);
}

/* As with SCRAM, whose stored password changes for all brokers at once. */
START_TEST(a_changed_password_is_found_before_and_during_the_roll)
{
    begin(use_passwords);
    expect("", NULL);
    set_config(METADATA_CONFIG_TOPIC, "t", "min.insync.replicas", "1");
    for (int32_t id = 1; id <= BROKERS; id++) {
        set_passwords(id, "old", "new");
    }
    run_s(5);
    expect("123", "authentication fails");
    set_passwords(1, "new", "new");
    restart(broker(1), "");
    run_s(30);
    struct verdict verdict = survey_while(let_time_pass);
    ck_assert(verdict.may_stop[2]);
    expect_in(verdict, "23", "broker 2: its new connections to nodes");
    end();
}
END_TEST

/* ---- limits ---- */

/* Brokers 2 and 3 have two connections each to broker 1, and the controller may have one. */
START_TEST(a_connection_limit_is_named_through_an_old_connection)
{
    begin(NULL);
    set_config(METADATA_CONFIG_BROKER, "1", "listener.name.plaintext.max.connections", "4");
    run_s(1);
    expect("1", "broker 1: it keeps new connections out, as max.connections is reached");
    end();
}
END_TEST

START_TEST(a_lack_of_descriptors_is_named)
{
    begin(NULL);
    sim_host_fail_accepts(broker(3)->host, UINT32_MAX);
    expect("3", "broker 3: it has no file descriptors");
    sim_host_fail_accepts(broker(3)->host, 0);
    run_s(5);
    expect("", NULL);
    end();
}
END_TEST

START_TEST(a_throttle_that_keeps_a_follower_out_is_named)
{
    begin(NULL);
    set_config(METADATA_CONFIG_TOPIC, "t", "leader.replication.throttled.replicas", "*");
    set_config(METADATA_CONFIG_BROKER, "1", "leader.replication.throttled.rate", "100");
    expect("", NULL);
    sim_host_pause(broker(3)->host);
    for (int i = 0; i < 300; i++) {
        start_writing(false);
    }
    run_s(15);
    sim_host_resume(broker(3)->host);
    run_s(15);
    expect("1", "craft config unset broker 1 leader.replication.throttled.rate");
    end();
}
END_TEST

/* ---- slowness ---- */

START_TEST(slow_appends_are_named)
{
    begin(NULL);
    set_config(METADATA_CONFIG_TOPIC, "t", "flush.messages", "9223372036854775807");
    sim_disk_set_write_rate(broker(3)->disk, RECORD_BYTES);
    start_writing(true);
    run_s(8);
    expect("3", "broker 3: a slow disk: writes to /data take 1");
    is_writing = false;
    run_s(10);
    expect("", NULL);
    end();
}
END_TEST

/* Several writers, so that a write also waits for the sync that is under way. */
static struct verdict survey_with_syncs_of(int32_t id, int64_t ms)
{
    begin(NULL);
    set_config(METADATA_CONFIG_TOPIC, "t", "flush.messages", "1");
    sim_disk_set_sync_time(broker(id)->disk, ms * 1000);
    record_bytes = 100;
    for (int i = 0; i < 8; i++) {
        start_writing(true);
        house_run_for(&w, 1570 * 1000);
    }
    struct verdict verdict = survey_while(let_time_pass);
    ck_assert(!has_words(&verdict.findings, "between"));
    ck_assert(!has_words(&verdict.findings, "writes to"));
    ck_assert(is_whole());
    return verdict;
}

START_TEST(slow_syncs_of_a_follower_are_named_and_not_its_link)
{
    expect_in(survey_with_syncs_of(3, 280), "3",
              "broker 3, /data: a slow disk: a sync takes 280 ms");
    is_writing = false;
    run_s(10);
    expect("", NULL);
    end();
}
END_TEST

START_TEST(slow_syncs_of_a_leader_are_named)
{
    expect_in(survey_with_syncs_of(1, 800), "1",
              "broker 1, /data: a slow disk: a sync takes 800 ms");
    end();
}
END_TEST

static void let_broker_3_run_a_little(void)
{
    sim_host_pause(broker(3)->host);
    house_run_for(&w, 940 * 1000);
    sim_host_resume(broker(3)->host);
    house_run_for(&w, 60 * 1000);
}

START_TEST(a_broker_without_cpu_time_is_named_but_not_for_one_pause)
{
    begin(NULL);
    let_broker_3_run_a_little();
    expect("", NULL);
    for (int i = 0; i < 5; i++) {
        let_broker_3_run_a_little();
    }
    expect_in(survey_while(let_broker_3_run_a_little), "3", "broker 3: it is slow: its main loop");
    end();
}
END_TEST

/* Probes are small, and pass quickly. */
START_TEST(slow_acknowledgements_are_named)
{
    begin(NULL);
    set_config(METADATA_CONFIG_TOPIC, "t", "flush.messages", "1");
    sim_disk_set_sync_time(broker(3)->disk, 30 * 1000); /* which explains little of it */
    sim_net_link(w.net, broker(1)->host, broker(3)->host)->bytes_per_second = RECORD_BYTES;
    for (int i = 0; i < 4; i++) {
        start_writing(false);
        house_run_for(&w, 1500 * 1000);
    }
    expect("3", "broker 3: slow acknowledgements: its leader, broker 1, often waits");
    end();
}
END_TEST

static void forbid_copy(void *arg, enum log_level level, const char *line)
{
    (void)arg;
    (void)level;
    ck_assert_msg(strstr(line, "another process runs") == NULL, "%s", line);
}

START_TEST(crash_loops_and_a_lost_quorum_do_not_look_like_a_copied_controller)
{
    begin(NULL);
    for (int i = 0; i < w.controllers; i++) {
        w.nodes[i].log.write = forbid_copy;
    }
    for (int64_t i = 0; i < 30; i++) {
        restart(&w.nodes[i / 10], "");
        house_run_for(&w, i % 10 * HOUSE_SECOND_US / 5);
    }
    for (int i = 0; i < 2; i++) {
        house_node_crash(&w.nodes[i], SIM_CRASH_KILL);
    }
    run_s(30);
    for (int i = 0; i < 2; i++) {
        sim_host_boot(w.nodes[i].host);
        house_node_start(&w.nodes[i], false);
    }
    run_s(20);
    ck_assert_ptr_nonnull(house_active(&w));
    end();
}
END_TEST

UNIT_MAIN("diagnosis", crash_loops_and_a_lost_quorum_do_not_look_like_a_copied_controller,
          a_busy_healthy_cluster_has_no_finding, a_wrong_password_is_named,
          a_changed_password_is_found_before_and_during_the_roll,
          a_connection_limit_is_named_through_an_old_connection, a_lack_of_descriptors_is_named,
          a_throttle_that_keeps_a_follower_out_is_named, slow_appends_are_named,
          slow_syncs_of_a_follower_are_named_and_not_its_link, slow_syncs_of_a_leader_are_named,
          a_broker_without_cpu_time_is_named_but_not_for_one_pause, slow_acknowledgements_are_named)
