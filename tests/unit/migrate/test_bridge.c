/* The bridge of a rolling migration, case by case; test_bridge_sim.c has its interleavings. */
#include "tests/unit/migrate/test_bridge_fixture.h"

START_TEST(a_foreign_or_emptied_zookeeper_deletes_nothing)
{
    begin();
    model_remove(&zk, TOPIC);
    model_remove(&zk, MIGRATE_CLAIM_PATH);
    run();
    expect_obstacle("is gone");
    model_put(&zk, MIGRATE_CLAIM_PATH, "{'version':1,'attempt':'x','epoch':0,'controllers':[]}");
    run();
    expect_obstacle("other controllers");
    model_put(&zk, "/controller", "{'craftMigration':'x'}");
    run();
    expect_obstacle("another migration");
    model_remove(&zk, "/cluster");
    run();
    expect_obstacle("/cluster/id");
    ck_assert_ptr_nonnull(topic("t"));
}
END_TEST

START_TEST(broken_znodes_stop_nothing_else_and_open_nothing)
{
    begin();
    model_put(&zk, "/config/topics/t", "{");
    model_put(&zk, "/brokers/topics/bad", "{'version':1,'partitions':{'0':[1,1]}}");
    put_state("/brokers/topics/bad/partitions/0/state", 1, 0, "1");
    model_put(&zk, "/kafka-acl/Topic/t", "[]");
    model_put(&zk, "/brokers/ids/x", "{'version':4,'endpoints':[]}");
    put_state(STATE, 2, 6, "2,3");
    run();
    ck_assert_int_eq(partition()->leader, 2);
    ck_assert(slice_eq_str(setting("retention.ms"), "-1"));
    struct metadata_iter acls = metadata_acls(image);
    ck_assert_int_eq(metadata_acl_next(&acls)->acl.permission, METADATA_PERMISSION_DENY);
    ck_assert_uint_eq(problem_count(), 4);
    migrate_bridge_check_take_over(bridge, &step);
    expect_obstacle("cannot be copied");

    model_put(&zk, "/config/topics/t", "{'version':1,'config':{}}");
    model_remove(&zk, "/brokers/topics/bad");
    model_remove(&zk, "/brokers/ids/x");
    model_remove(&zk, "/kafka-acl");
    run();
    ck_assert_uint_eq(problem_count() + metadata_acl_count(image), 0);
    ck_assert(slice_is_null(setting("retention.ms")));
}
END_TEST

START_TEST(users_quotas_acls_and_tokens_come_and_go)
{
    begin();
    model_put(&zk, "/kafka-acl-extended/prefixed/Group/g", ACL);
    model_put(&zk, "/config/users/a%40b",
              "{'version':1,'config':{'producer_byte_rate':'5','SCRAM-SHA-256':'salt=c2FsdA==,"
              "stored_key=a2V5,server_key=a2V5,iterations=4096'}}");
    model_put(&zk, "/config/brokers/<default>", "{'version':1,'config':{'log.retention.ms':'5'}}");
    model_put(&zk, "/delegation_token/tokens/T",
              "{'version':1,'owner':'User:a','renewers':[],'issueTimestamp':1,'maxTimestamp':2,'"
              "expiryTimestamp':2,'tokenId':'T'}");
    for (int count = 1; count >= 0; count--) {
        run();
        ck_assert_uint_eq(metadata_acl_count(image), (size_t)count);
        ck_assert_uint_eq(metadata_quota_count(image), (size_t)count);
        ck_assert_uint_eq(metadata_token_count(image), (size_t)count);
        ck_assert_int_eq(metadata_scram(image, slice_str("a@b"), METADATA_SCRAM_SHA_256) != NULL,
                         count);
        ck_assert_int_eq(
            metadata_config_resource(image, METADATA_CONFIG_BROKER, slice_str("")) != NULL, count);
        model_remove(&zk, "/kafka-acl-extended");
        model_remove(&zk, "/config/users");
        model_remove(&zk, "/config/brokers");
        model_remove(&zk, "/delegation_token");
    }
    ck_assert(slice_eq_str(setting("retention.ms"), "-1"));
}
END_TEST

START_TEST(an_assignment_changes_without_the_state)
{
    begin();
    model_put(&zk, TOPIC, "{'version':1,'partitions':{'0':[1,2,4],'1':[4]}}");
    run();
    ck_assert_int_eq(partition()->partition_epoch, 1);
    ck_assert_int_eq(partition()->replica_count, 4); /* broker 3 is still in the ISR */
    ck_assert_int_eq(metadata_partition(topic("t"), 1)->leader, METADATA_NO_LEADER);
    ck_assert(metadata_broker(image, 4)->fenced);
    put_state(STATE, 1, 6, "1,2");
    stop(3);
    ck_assert_int_eq(partition()->replica_count, 3);
    ck_assert_ptr_null(metadata_broker(image, 3));
}
END_TEST

START_TEST(a_topic_keeps_its_id_until_its_znode_is_another)
{
    begin();
    struct uuid id = topic("t")->id;
    ck_assert(metadata_has_private_topic_ids(image));
    model_put(&zk, "/admin/delete_topics/t", "%s", "");
    model_put(&zk, TOPIC,
              "{'version':3,'topic_id':'Qs7EXfAMRZ-7V9JqZzPHOA','partitions':{'0':[1,2,3]}}");
    run();
    ck_assert(uuid_eq(topic("t")->id, id));
    ck_assert_uint_eq(problem_count(), 1);
    model_remove(&zk, TOPIC);
    model_put(&zk, TOPIC, "{'version':1,'partitions':{'0':[1]}}");
    put_state(STATE, 1, 0, "1");
    run();
    ck_assert(!uuid_eq(topic("t")->id, id));
    ck_assert(slice_eq_str(setting("retention.ms"), "-1"));
}
END_TEST

START_TEST(a_write_keeps_a_concurrent_one_and_notifies)
{
    begin();
    for (int attempt = 0; attempt < 2; attempt++) {
        ck_assert_int_eq(submit(config_of(METADATA_CONFIG_TOPIC, "t", "segment.ms")), ERR_NONE);
        if (attempt == 0) {
            model_put(&zk, "/config/topics/t", "{'version':1,'config':{'flush.ms':'1'}}");
        }
        ck_assert_int_eq(make_calls(), attempt);
        run();
    }
    ck_assert(slice_eq_str(setting("segment.ms"), "77") && slice_eq_str(setting("flush.ms"), "1"));
    unit_says(&zk.notifications, "config_change_ {\"version\":2,\"entity_path\":\"topics/t\"}");
    ck_assert_int_eq(
        submit(acl_on(METADATA_RESOURCE_TRANSACTIONAL_ID, METADATA_PATTERN_LITERAL, "x")),
        ERR_NONE);
    ck_assert(make_calls());
    unit_says(&zk.notifications, "/kafka-acl-changes/acl_changes_ TransactionalId:x\n");
    unit_says(&zk.notifications, "/kafka-acl-changes/acl_changes_ TRANSACTIONAL_ID:x\n");
}
END_TEST

START_TEST(what_zookeeper_cannot_hold_is_refused)
{
    const struct metadata_record records[] = {
        acl_on(METADATA_RESOURCE_GROUP, METADATA_PATTERN_LITERAL, "a/b"),
        config_of(METADATA_CONFIG_BROKER, "1", "listener.name.in.ssl.key.password"),
        config_of(METADATA_CONFIG_GROUP, "g", "consumer.session.timeout.ms"),
        config_of(METADATA_CONFIG_TOPIC, "t", "message.timestamp.after.max.ms")};
    begin();
    ck_assert_int_eq(submit(config_of(METADATA_CONFIG_TOPIC, "t", "max.compaction.lag.ms")),
                     ERR_NONE);
    run();
    for (size_t i = 0; i < ARRAY_LEN(records); i++) {
        ck_assert_int_eq(submit(records[i]), ERR_POLICY_VIOLATION);
        ck_assert_uint_eq(step.calls.count, 0);
        run();
    }
    model_put(&zk, "/brokers/topics/new", "{'version':1,'partitions':{'0':[1]}}");
    run();
    ck_assert_int_eq(submit((struct metadata_record){.type = METADATA_RECORD_TOPIC,
                                                     .topic = {slice_str("new"), {8, 8}}}),
                     ERR_TOPIC_ALREADY_EXISTS);
}
END_TEST

static void expect_refusal(struct metadata_record record, const char *text)
{
    run();
    ck_assert_int_eq(submit(record), ERR_POLICY_VIOLATION);
    ck_assert_uint_eq(step.calls.count, 0);
    expect_obstacle(text);
}

START_TEST(a_change_never_erases_the_rest_of_its_znode)
{
    struct metadata_record acl = acl_on(METADATA_RESOURCE_TOPIC, METADATA_PATTERN_LITERAL, "t");
    struct metadata_record config = config_of(METADATA_CONFIG_TOPIC, "t", "n\xe4me");
    begin();
    expect_refusal(config, "not UTF-8");
    config = config_of(METADATA_CONFIG_BROKER, "1", "log.cleanup.policy");
    config.config.value = slice_of("a\0b", 3);
    expect_refusal(config, "not UTF-8");
    acl.access_control_entry.acl.principal = slice_str("User:m\xfcller");
    expect_refusal(acl, "not valid text");
    expect_refusal(acl_on(METADATA_RESOURCE_GROUP, METADATA_PATTERN_PREFIXED, "\xfc"), "that name");

    model_put(&zk, "/config/topics/t", "{");
    expect_refusal(config_of(METADATA_CONFIG_TOPIC, "t", "segment.ms"), "cannot be read");
    model_put(&zk, "/kafka-acl/Topic/t", "%s", "");
    expect_refusal(acl_on(METADATA_RESOURCE_TOPIC, METADATA_PATTERN_LITERAL, "t"),
                   "cannot be read");
    struct metadata_iter acls = metadata_acls(image);
    expect_refusal(
        (struct metadata_record){.type = METADATA_RECORD_REMOVE_ACCESS_CONTROL_ENTRY,
                                 .remove_access_control_entry = {metadata_acl_next(&acls)->id}},
        "cannot be read");

    /* The same ACL as the stand-in, but the operator's. */
    model_put(&zk, "/kafka-acl/Topic/t",
              "{'version':1,'acls':[{'principal':'User:*','permissionType':'Deny',"
              "'operation':'All','host':'*'}]}");
    run();
    ck_assert_int_eq(submit(acl_on(METADATA_RESOURCE_TOPIC, METADATA_PATTERN_LITERAL, "t")),
                     ERR_NONE);
    ck_assert(make_calls());
    run();
    ck_assert_uint_eq(metadata_acl_count(image), 2);
}
END_TEST

START_TEST(a_new_process_waits_for_the_election)
{
    begin();
    migrate_bridge_check_start(bridge, &step, 1);
    expect_obstacle("has a session");
    stop(1);
    migrate_bridge_check_start(bridge, &step, 1);
    expect_obstacle("another leader of t-0");
    put_state(STATE, 2, 6, "2,3");
    run();
    migrate_bridge_check_start(bridge, &step, 1);
    ck_assert_ptr_null(step.obstacle);
}
END_TEST

START_TEST(without_a_controller_a_new_process_keeps_neither_its_isr_nor_its_epoch)
{
    begin();
    stop(1);
    stop(2);
    migrate_bridge_check_start(bridge, &step, 2);
    expect_obstacle("out of the ISR of t-0");
    stop(3);
    ck_assert_int_eq(partition()->leader, METADATA_NO_LEADER);
    ck_assert_int_eq(partition()->leader_epoch, 6);
    migrate_bridge_check_start(bridge, &step, 1);
    ck_assert_ptr_null(step.obstacle);
}
END_TEST

START_TEST(an_id_that_a_tool_drops_or_changes_stays)
{
    begin();
    model_remove(&zk, TOPIC);
    model_put(&zk, TOPIC,
              "{'version':3,'topic_id':'Qs7EXfAMRZ-7V9JqZzPHOA','partitions':{'0':[1]}}");
    put_state(STATE, 1, 0, "1");
    struct metadata_record has_ids = metadata_private_topic_ids_record();
    has_ids.config.value = SLICE_NULL;
    append(&has_ids, 1);
    expect_problem(NULL);
    model_put(&zk, TOPIC, "{'version':1,'partitions':{'0':[1]}}");
    expect_problem("Qs7EXfAMRZ-7V9JqZzPHOA");
    model_put(&zk, TOPIC,
              "{'version':3,'topic_id':'Zs7EXfAMRZ-7V9JqZzPHOA','partitions':{'0':[1]}}");
    expect_problem("Qs7EXfAMRZ-7V9JqZzPHOA");
    struct uuid_text id = uuid_text(topic("t")->id);
    ck_assert_str_eq(id.text, "Qs7EXfAMRZ-7V9JqZzPHOA");
    model_remove(&zk, TOPIC);
    expect_problem(NULL);
    ck_assert_ptr_null(
        metadata_config_resource(image, METADATA_CONFIG_MIGRATION, slice_str(id.text)));
}
END_TEST

START_TEST(an_unusable_setting_never_becomes_the_default)
{
    begin();
    model_put(&zk, "/config/topics/new", "{'version':1,'config':{'retention.ms':-1}}");
    model_put(&zk, "/brokers/topics/new", "{'version':1,'partitions':{'0':[1]}}");
    put_state("/brokers/topics/new/partitions/0/state", 1, 0, "1");
    expect_problem("/config/topics/new");
    ck_assert_ptr_null(topic("new"));
    model_put(&zk, "/config/topics/new", "{'version':1,'config':{'message.format.version':'2.1'}}");
    model_put(&zk, "/config/topics/t", "{'version':1,'config':{'retention.ms':'long'}}");
    expect_problem("/config/topics/t");
    ck_assert(topic("new") != NULL && slice_eq_str(setting("retention.ms"), "-1"));
    take_over();
    expect_problem("/config/topics/t");
}
END_TEST

START_TEST(an_epoch_that_goes_back_stops_only_its_partition)
{
    begin();
    model_put(&zk, TOPIC, "{'version':1,'partitions':{'0':[1,2,3],'1':[2]}}");
    put_state(STATE, 2, 0, "2");
    put_state(TOPIC "/partitions/1/state", 2, 0, "2");
    expect_problem("set it to 6");
    ck_assert(migrate_bridge_is_broken(bridge, slice_str("t")));
    ck_assert_int_eq(topic("t")->partition_count, 2);
    put_state(STATE, 2, 6, "2");
    expect_problem(NULL);
    ck_assert_int_eq(partition()->leader, 2);
}
END_TEST

START_TEST(a_denied_znode_is_read_again_and_removes_nothing)
{
    begin();
    model_put(&zk, "/kafka-acl/Topic/t", ACL);
    model_put(&zk, "/config/topics/t", "{'version':1,'config':{'retention.ms':'5'}}");
    deny("/config/topics/t", true);
    expect_problem("/config/topics/t: its ACL");
    deny("/config/topics/t", false);
    expect_problem(NULL);
    ck_assert(slice_eq_str(setting("retention.ms"), "5"));

    deny("/kafka-acl/Topic", true);
    deny("/brokers/topics", true);
    migrate_bridge_free(bridge);
    bridge = migrate_bridge_new(&(struct migrate_bridge_options){.node_id = 3001, .epoch = 2});
    run();
    expect_obstacle("/brokers/topics/: its ACL");
    deny("/brokers/topics", false);
    put_state(STATE, 2, 6, "2,3");
    expect_problem("/kafka-acl/Topic: its ACL");
    ck_assert_int_eq(partition()->leader, 2);
    ck_assert_uint_eq(metadata_acl_count(image), 1);
    model_remove(&zk, "/kafka-acl/Topic/t");
    deny("/kafka-acl/Topic", false);
    expect_problem(NULL);
    ck_assert_uint_eq(metadata_acl_count(image), 0);
}
END_TEST

static bool holds(const char *path, const char *text)
{
    return model_get(&zk, path) != NULL &&
           strstr((const char *)model_get(&zk, path)->data.data, text) != NULL;
}

START_TEST(a_deleted_guard_comes_back)
{
    begin();
    take_over();
    ck_assert(holds(MIGRATE_CLAIM_PATH, "\"takenOver\":true"));
    model_remove(&zk, "/controller");
    expect_problem(NULL);
    ck_assert(holds("/controller", "craftMigration"));
    migrate_bridge_check_hand_back(bridge, &step);
    ck_assert_ptr_null(step.obstacle);

    model_put(&zk, "/controller", "{'brokerid':1}");
    model_put(&zk, "/controller_epoch", "3");
    expect_problem("has had a controller");
    ck_assert(holds("/controller", "craftMigration") && holds("/controller_epoch", "4"));
    migrate_bridge_check_hand_back(bridge, &step);
    expect_obstacle("has had a controller");
}
END_TEST

static void delete_topic(const char *name)
{
    append(&(struct metadata_record){.type = METADATA_RECORD_REMOVE_TOPIC,
                                     .remove_topic = {topic(name)->id}},
           1);
}

START_TEST(what_tools_do_to_topics_around_the_takeover_is_reported)
{
    begin();
    model_put(&zk, "/admin/reassign_partitions", "{}");
    replace(3);
    expect_problem(NULL);
    replace(2);
    expect_problem("let this reassignment end");
    replace(1);
    expect_problem("no controller runs this reassignment");
    model_remove(&zk, "/admin/reassign_partitions");
    model_put(&zk, "/brokers/topics/new", "{'version':1,'partitions':{'0':[1]}}");
    expect_problem("created in ZooKeeper only");
    model_put(&zk, "/admin/delete_topics/new", "%s", "");
    model_put(&zk, TOPIC, "{'version':1,'partitions':{'0':[1,2,3],'1':[2]}}");
    expect_problem("added in ZooKeeper only");
    model_put(&zk, "/admin/delete_topics/t", "%s", "");
    expect_problem("deleted in ZooKeeper only");
    migrate_bridge_check_hand_back(bridge, &step);
    expect_obstacle("deleted in ZooKeeper only");
    delete_topic("t");
    expect_problem(NULL);
}
END_TEST

static void check_hand_back(void)
{
    run();
    migrate_bridge_check_hand_back(bridge, &step);
}

START_TEST(no_hand_back_while_a_kafka_broker_has_the_log_of_a_deleted_topic)
{
    begin();
    model_put(&zk, "/brokers/topics/elsewhere", "{'version':1,'partitions':{'0':[2]}}");
    put_state("/brokers/topics/elsewhere/partitions/0/state", 2, 0, "2");
    take_over();
    delete_topic("elsewhere");
    model_put(&zk, "/brokers/topics/later", "{'version':1,'partitions':{'0':[1]}}");
    put_state("/brokers/topics/later/partitions/0/state", 1, 0, "1");
    check_hand_back();
    ck_assert_ptr_null(step.obstacle);

    delete_topic("t");
    check_hand_back();
    expect_obstacle("broker 1 still has logs of the deleted topic t,");
    model_put(&zk, "/admin/delete_topics/t", "%s", ""); /* Kafka's controller will delete them */
    check_hand_back();
    ck_assert_ptr_null(step.obstacle);
    append(
        &(struct metadata_record){.type = METADATA_RECORD_TOPIC, .topic = {slice_str("t"), {8, 8}}},
        1);
    check_hand_back();
    expect_obstacle("broker 1 still has logs of the deleted topic t,");
    replace(1);
    check_hand_back();
    ck_assert_ptr_null(step.obstacle);
}
END_TEST

START_TEST(the_stand_in_acl_is_not_handed_back)
{
    begin();
    model_put(&zk, "/kafka-acl/Topic/t", "{");
    take_over();
    struct metadata_iter acls = metadata_acls(image);
    struct uuid stand_in = metadata_acl_next(&acls)->id;
    struct metadata_record acl = acl_on(METADATA_RESOURCE_TOPIC, METADATA_PATTERN_LITERAL, "t");
    append(&acl, 1);
    check_hand_back();
    expect_obstacle("remove that ACL");
    model_put(&zk, "/kafka-acl/Topic/t", ACL);
    check_hand_back();
    expect_obstacle("remove that ACL");
    append(&(struct metadata_record){.type = METADATA_RECORD_REMOVE_ACCESS_CONTROL_ENTRY,
                                     .remove_access_control_entry = {stand_in}},
           1);
    check_hand_back();
    ck_assert_ptr_null(step.obstacle);
}
END_TEST

START_TEST(a_deletion_that_waits_for_a_dead_broker_holds_nothing_up)
{
    struct wire_migrate_response progress = {.stage = 0};
    begin();
    put_state(STATE, METADATA_NO_LEADER, 6, "3");
    stop(3);
    for (int round = 0; round < 2; round++) {
        model_remove(&zk, "/admin/delete_topics/t");
        run();
        ck_assert(!metadata_topic_is_being_deleted(image, topic("t")->id));
        ck_assert_ptr_nonnull(metadata_broker(image, 3));
        model_put(&zk, "/admin/delete_topics/t", "%s", "");
        run();
        ck_assert_ptr_null(metadata_broker(image, 3));
    }
    migrate_progress(image, &zk.arena, &progress);
    ck_assert_int_eq(progress.next_broker_id, 2);
    ck_assert(migrate_progress_is_in_sync(image, metadata_broker(image, 2)));
    model_remove(&zk, TOPIC);
    run();
    ck_assert_ptr_null(
        metadata_config_resource(image, METADATA_CONFIG_MIGRATION, slice_str("deletions")));
}
END_TEST

START_TEST(many_partitions_are_copied_and_fenced_in_bounded_steps)
{
    enum { TOPICS = 11, PARTITIONS = 1000 };
    struct buf more = {0};
    const char *path = NULL;
    begin();
    for (int i = 1; i < PARTITIONS; i++) {
        buf_printf(&more, ",'%d':[1]", i);
    }
    for (int t = 0; t < TOPICS; t++) {
        const char *parent = arena_printf(&zk.arena, TOPIC "%d", t);
        model_put(&zk, parent, "{'version':1,'partitions':{'0':[1]%.*s}}",
                  SLICE_ARG(buf_slice(&more)));
        for (int i = 0; i < PARTITIONS; i++) {
            path = arena_printf(&zk.arena, "%s/partitions/%d/state", parent, i);
            put_state(path, 1, 0, "1");
        }
    }
    buf_fini(&more);
    model_put(&zk, "/brokers/topics/stateless", "{'version':1,'partitions':{'0':[1]}}");
    run();
    ck_assert_uint_eq(metadata_partition_count(image), 1 + TOPICS * PARTITIONS);

    /* A successor is not idle just because the first topics are unchanged. */
    migrate_bridge_free(bridge);
    bridge = migrate_bridge_new(&(struct migrate_bridge_options){.node_id = 3002, .epoch = 2});
    put_state(path, 1, 1, "1");
    run();
    ck_assert_int_eq(metadata_partition(topic("t10"), PARTITIONS - 1)->leader_epoch, 1);

    replace(3);
    replace(2);
    model_remove(&zk, model_broker_path(&zk, 1));
    model_remove(&zk, "/controller");
    struct metadata_record stage = metadata_stage_record(METADATA_STAGE_TAKING_OVER);
    append(&stage, 1);
    run();
    ck_assert_int_eq(metadata_migration_stage(image), METADATA_STAGE_TAKEN_OVER);
    for (int i = 0; i < TOPICS * PARTITIONS; i++) {
        const char *state =
            arena_printf(&zk.arena, TOPIC "%d/partitions/%d/state", i % TOPICS, i / TOPICS);
        ck_assert_ptr_nonnull(
            strstr((const char *)model_get(&zk, state)->data.data, "\"controller_epoch\":2,"));
    }
    ck_assert_ptr_nonnull(topic("stateless"));
    ck_assert_uint_lt(largest_step, TOPICS * PARTITIONS / 2);
}
END_TEST

START_TEST(only_the_last_replacement_starts_the_takeover)
{
    begin();
    replace(3);
    replace(2);
    put_state(STATE, 2, 6, "2,3");
    model_put(&zk, TOPIC, "{'version':1,'partitions':{'0':[2,3]}}");
    stop(1); /* it has no replica, but may only be paused */
    ck_assert_int_eq(metadata_migration_stage(image), METADATA_STAGE_FOLLOWING);
    replace(1);
    ck_assert_int_eq(metadata_migration_stage(image), METADATA_STAGE_TAKEN_OVER);
}
END_TEST

static void expect_state(const char *path, int leader, int epoch, const char *isr)
{
    const char *wanted =
        arena_printf(&zk.arena, "\"leader\":%d,\"version\":1,\"leader_epoch\":%d,\"isr\":[%s]",
                     leader, epoch, isr);
    ck_assert_msg(holds(path, wanted), "%s", (const char *)model_get(&zk, path)->data.data);
}

START_TEST(the_quorum_elects_in_zookeeper_while_kafka_is_away)
{
    begin();
    model_put(&zk, "/brokers/topics/solo", "{'version':1,'partitions':{'0':[1,2]}}");
    put_state("/brokers/topics/solo/partitions/0/state", 1, 0, "1");
    model_put(&zk, "/brokers/topics/new", "{'version':1,'partitions':{'0':[1,3],'1':[2]}}");
    replace(3);
    replace(2);
    stop(1);
    expect_state(STATE, 2, 6, "2,3");
    expect_state("/brokers/topics/solo/partitions/0/state", -1, 1, "1");
    expect_state("/brokers/topics/new/partitions/0/state", 3, 1, "3");
    expect_state("/brokers/topics/new/partitions/1/state", 2, 1, "2");
    ck_assert_int_eq(partition()->leader, 2);
    ck_assert_ptr_null(model_get(&zk, "/controller"));

    model_put(&zk, "/config/topics/solo",
              "{'version':1,'config':{'unclean.leader.election.enable':'true'}}");
    run();
    expect_state("/brokers/topics/solo/partitions/0/state", 2, 2, "2");

    model_register(&zk, 1, UUID_ZERO); /* it is about to become the controller */
    stop(2);
    expect_state(STATE, 2, 6, "2,3");
    ck_assert_int_eq(metadata_migration_stage(image), METADATA_STAGE_FOLLOWING);
}
END_TEST

START_TEST(an_election_fails_once_kafka_has_a_controller)
{
    begin();
    replace(3);
    replace(2);
    model_remove(&zk, model_broker_path(&zk, 1));
    model_remove(&zk, "/controller");
    migrate_bridge_sync(bridge);
    do {
        (void)make_calls();
        append(step.records, step.count);
        make_step();
    } while (step.calls.op_count == 0);
    model_put(&zk, "/controller_epoch", "2");
    ck_assert(!make_calls());
}
END_TEST

START_TEST(a_member_that_is_not_assigned_leaves_the_isr_and_is_never_elected)
{
    begin();
    replace(3);
    replace(2);
    put_state(STATE, 2, 6, "2,3,1");
    model_put(&zk, TOPIC, "{'version':1,'partitions':{'0':[1,2]}}");
    run();
    expect_state(STATE, 2, 6, "2,1");
    unit_says(&zk.notifications, "isr_change_");
    ck_assert_int_eq(partition()->replica_count, 2);

    put_state(STATE, 1, 7, "3,1"); /* Kafka's leader does not wait for broker 3 */
    expect_problem("Do not assign it again");
    ck_assert(holds(STATE, "[3,1]"));
    stop(1);
    expect_state(STATE, -1, 8, "1");

    put_state(STATE, -1, 9, "3");
    expect_problem("no member of its ISR is assigned");
    ck_assert_int_eq(partition()->leader, METADATA_NO_LEADER);
    migrate_bridge_check_take_over(bridge, &step);
    expect_obstacle("not assigned");
    put_state(STATE, -1, 9, "2");
    expect_problem(NULL);
    expect_state(STATE, 2, 10, "2");
}
END_TEST

START_TEST(an_ordered_takeover_settles_topics_and_reports_a_returning_broker)
{
    begin();
    model_put(&zk, "/brokers/topics/stateless", "{'version':1,'partitions':{'0':[1]}}");
    model_put(&zk, "/admin/delete_topics/t", "%s", "");
    model_put(&zk, "/brokers/topics/kept", "{'version':1,'partitions':{'0':[1,2]}}");
    put_state("/brokers/topics/kept/partitions/0/state", 1, 0, "1");
    replace(3);
    stop(2);
    stop(1);
    ck_assert_int_eq(metadata_migration_stage(image), METADATA_STAGE_FOLLOWING);
    order_takeover();
    ck_assert_int_eq(metadata_migration_stage(image), METADATA_STAGE_TAKEN_OVER);
    ck_assert(topic("t") == NULL && topic("stateless") != NULL);
    model_register(&zk, 1, UUID_ZERO);
    run();
    ck_assert_uint_eq(problem_count(), 1);
    migrate_bridge_check_hand_back(bridge, &step);
    expect_obstacle("broker 1 runs Apache Kafka");
}
END_TEST

START_TEST(the_next_broker_leaves_a_controller)
{
    struct wire_migrate_response progress = {.stage = 0};
    begin();
    put_state(STATE, 1, 5, "1,2");
    run();
    migrate_progress(image, &zk.arena, &progress);
    ck_assert_int_eq(progress.next_broker_id, 2);
    ck_assert(migrate_progress_is_in_sync(image, metadata_broker(image, 2)));
    ck_assert(!migrate_progress_is_in_sync(image, metadata_broker(image, 3)));
    stop(3);
    migrate_progress(image, &zk.arena, &progress);
    ck_assert_int_eq(progress.next_broker_id, 3);
    ck_assert_ptr_null(migrate_progress_obstacle(&progress, 2, &zk.arena));
    stop(2);
    migrate_progress(image, &zk.arena, &progress);
    ck_assert_str_eq(migrate_progress_obstacle(&progress, 1, &zk.arena),
                     "broker 3 is down, so Apache Kafka would have no controller. If it is gone "
                     "for good, run `craft broker drain 3`");
}
END_TEST

UNIT_MAIN("bridge", many_partitions_are_copied_and_fenced_in_bounded_steps,
          a_foreign_or_emptied_zookeeper_deletes_nothing,
          broken_znodes_stop_nothing_else_and_open_nothing,
          without_a_controller_a_new_process_keeps_neither_its_isr_nor_its_epoch,
          an_id_that_a_tool_drops_or_changes_stays, an_unusable_setting_never_becomes_the_default,
          an_epoch_that_goes_back_stops_only_its_partition,
          a_denied_znode_is_read_again_and_removes_nothing, a_deleted_guard_comes_back,
          what_tools_do_to_topics_around_the_takeover_is_reported,
          users_quotas_acls_and_tokens_come_and_go, an_assignment_changes_without_the_state,
          a_topic_keeps_its_id_until_its_znode_is_another,
          a_write_keeps_a_concurrent_one_and_notifies, what_zookeeper_cannot_hold_is_refused,
          a_new_process_waits_for_the_election, only_the_last_replacement_starts_the_takeover,
          the_quorum_elects_in_zookeeper_while_kafka_is_away,
          an_election_fails_once_kafka_has_a_controller,
          a_member_that_is_not_assigned_leaves_the_isr_and_is_never_elected,
          an_ordered_takeover_settles_topics_and_reports_a_returning_broker,
          no_hand_back_while_a_kafka_broker_has_the_log_of_a_deleted_topic,
          a_change_never_erases_the_rest_of_its_znode, the_stand_in_acl_is_not_handed_back,
          a_deletion_that_waits_for_a_dead_broker_holds_nothing_up,
          the_next_broker_leaves_a_controller)
