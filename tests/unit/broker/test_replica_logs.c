/* What a broker reports to the controller about the log of a partition without a leader. */
#include "broker/link/replica_logs.h"
#include "broker/replica/log/job.h"
#include "tests/unit/broker/test_replica_fixture.h"
#include "tests/unit/unit.h"

enum { NO_REPORT = -2 };

static struct replica_fixture f;

static int64_t reported_end(int32_t leader_epoch)
{
    struct arena arena = {0};
    struct broker_wanted_logs wanted = {0};
    struct wire_broker_heartbeat_response_wanted_logs question = {.topic_id = fixture_topic,
                                                                  .leader_epoch = leader_epoch};
    struct wire_broker_heartbeat_response response = {.wanted_logs = &question,
                                                      .wanted_logs_count = 1};
    struct wire_broker_heartbeat_request request = {0};
    broker_wanted_logs_take(&wanted, &f.broker, &response);
    broker_wanted_logs_tell(&wanted, &f.broker, &arena, &request);
    int64_t end =
        request.replica_logs_count == 0 ? NO_REPORT : request.replica_logs[0].log_end_offset;
    arena_fini(&arena);
    return end;
}

/* No directory can be made, and no log be opened in one that exists. */
static void begin_without_space(void)
{
    struct metadata_image *before = metadata_image_new(slice_str("cluster"));
    broker_fetchers_start(&f.broker);
    broker_isr_start(&f.broker);
    broker_replicas_start(&f.broker);
    sim_disk_set_rule(f.disk, SIM_OP_MKDIR, 0, ERR_NO_SPACE, SIM_FOR_EVER);
    broker_replicas_apply(&f.broker, before, f.broker.image);
    metadata_image_unref(before);
    f.r = broker_replica(&f.broker, fixture_topic, 0);
    FIXTURE_UNTIL(&f, f.r->failing.open);
    ck_assert(f.r->failing.open);
}

START_TEST(an_open_log_is_reported_in_the_epoch_without_a_leader)
{
    fixture_start(&f, METADATA_NO_LEADER, NULL);
    ck_assert_int_eq(reported_end(FIXTURE_EPOCH), 0);
    ck_assert_int_eq(reported_end(FIXTURE_EPOCH + 1), NO_REPORT);
    fixture_stop(&f);
}
END_TEST

/* Otherwise the election after a power cut would wait until the disk has space. */
START_TEST(a_log_that_could_not_be_created_is_reported_as_missing)
{
    fixture_make(&f, METADATA_NO_LEADER, NULL);
    begin_without_space();
    ck_assert_int_eq(reported_end(FIXTURE_EPOCH), -1);
    ck_assert_int_eq(reported_end(FIXTURE_EPOCH + 1), NO_REPORT);
    fixture_stop(&f);
}
END_TEST

/* It may be the longest. */
START_TEST(a_log_that_exists_is_not_reported_before_it_is_open)
{
    fixture_make(&f, METADATA_NO_LEADER, NULL);
    ck_assert_int_eq(store_fs_mkdir(f.broker.fs, "/data/t-0"), ERR_NONE);
    ck_assert_int_eq(store_partition_meta_write(f.broker.fs, "/data/t-0", fixture_topic, true),
                     ERR_NONE);
    begin_without_space();
    ck_assert_int_eq(reported_end(FIXTURE_EPOCH), NO_REPORT);
    fixture_stop(&f);
}
END_TEST

static void delete_unopened(struct uuid on_disk)
{
    fixture_make(&f, METADATA_NO_LEADER, NULL);
    ck_assert_int_eq(store_fs_mkdir(f.broker.fs, "/data/t-0"), ERR_NONE);
    ck_assert_int_eq(store_partition_meta_write(f.broker.fs, "/data/t-0", fixture_topic, true),
                     ERR_NONE);
    begin_without_space();
    ck_assert_int_eq(store_partition_meta_write(f.broker.fs, "/data/t-0", on_disk, true), ERR_NONE);
    const struct metadata_image *before = f.broker.image;
    struct metadata_delta *delta = metadata_delta_begin(before);
    struct metadata_record removal = {.type = METADATA_RECORD_REMOVE_TOPIC,
                                      .remove_topic = {fixture_topic}};
    ck_assert_int_eq(metadata_delta_replay(delta, metadata_image_offset(before) + 1, &removal),
                     ERR_NONE);
    f.broker.image = metadata_delta_finish(delta);
    broker_replicas_apply(&f.broker, before, f.broker.image);
    metadata_image_unref(before);
    FIXTURE_UNTIL(&f, !replica_job_is_left(f.broker.dirs->items[0], "t-0"));
}

START_TEST(a_log_that_lacks_the_space_to_open_is_deleted_with_its_topic)
{
    delete_unopened(fixture_topic);
    ck_assert(!store_fs_exists(f.broker.fs, "/data/t-0"));
    fixture_stop(&f);
}
END_TEST

START_TEST(an_unopened_log_of_another_topic_id_is_not_deleted)
{
    delete_unopened(UUID_METADATA_TOPIC);
    ck_assert(store_fs_exists(f.broker.fs, "/data/t-0"));
    fixture_stop(&f);
}
END_TEST

UNIT_MAIN("replica_logs", a_log_that_lacks_the_space_to_open_is_deleted_with_its_topic,
          an_unopened_log_of_another_topic_id_is_not_deleted,
          an_open_log_is_reported_in_the_epoch_without_a_leader,
          a_log_that_could_not_be_created_is_reported_as_missing,
          a_log_that_exists_is_not_reported_before_it_is_open)
