/* A replica of a tiered partition. The test is its controller and its leader. */
#ifndef TESTS_UNIT_BROKER_TEST_TIERED_REPLICA_H
#define TESTS_UNIT_BROKER_TEST_TIERED_REPLICA_H

#include "broker/link/assign.h"
#include "broker/replica/log/rebuild.h"
#include "broker/replica/log/remote.h"
#include "broker/tiered/tiered.h"
#include "tests/lib/txn_batches.h"
#include "tests/unit/broker/test_replica_fixture.h"

enum { FIRST_EPOCH = 5 };

static struct replica_fixture f;

/* What the next image says. */
static struct {
    int32_t leader;
    int32_t epoch;
    struct uuid dir;
    struct metadata_remote pointer; /* version 0: none */
    bool recall;
    int64_t other_broker_epoch; /* 0: it is not registered */
} cluster;

static const struct uuid archive_id = {5, 5000};
static const struct objects_backend *store; /* NULL: the broker runs without broker/tiered */

static const struct metadata_image *make_image(void)
{
    static const int32_t replicas[] = {FIXTURE_ME, FIXTURE_OTHER};
    const struct uuid dirs[] = {cluster.dir, {9, 9000}};
    const struct metadata_record records[] = {
        {.type = METADATA_RECORD_FEATURE_LEVEL,
         .feature_level = {slice_str(METADATA_REMOTE_FEATURE), METADATA_REMOTE_LEVEL_HOLDS}},
        {.type = METADATA_RECORD_ARCHIVE, .archive = {.id = archive_id, .generation = 1}},
        {.type = METADATA_RECORD_TOPIC, .topic = {slice_str("t"), fixture_topic}},
        {.type = METADATA_RECORD_CONFIG,
         .config = {METADATA_CONFIG_TOPIC, slice_str("t"), slice_str("remote.storage.enable"),
                    slice_str(cluster.recall ? "false" : "true")}},
        {.type = METADATA_RECORD_CONFIG,
         .config = {METADATA_CONFIG_TOPIC, slice_str("t"), slice_str("craft.remote.recall"),
                    slice_str(cluster.recall ? "true" : "false")}},
        {.type = METADATA_RECORD_PARTITION,
         .partition = {.topic_id = fixture_topic,
                       .replicas = {replicas, 2},
                       .isr = {replicas, 2},
                       .leader = cluster.leader,
                       .leader_epoch = cluster.epoch,
                       .partition_epoch = cluster.epoch,
                       .directories = {dirs, 2}}},
        {.type = METADATA_RECORD_REMOTE_POINTER,
         .remote_pointer = {fixture_topic, 0, cluster.pointer}}};
    struct metadata_image *empty = metadata_image_new(slice_str("cluster"));
    struct metadata_delta *delta = metadata_delta_begin(empty);
    for (size_t i = 0; i < ARRAY_LEN(records) - (cluster.pointer.version == 0); i++) {
        ck_assert_int_eq(metadata_delta_replay(delta, (int64_t)i, &records[i]), ERR_NONE);
    }
    if (cluster.other_broker_epoch > 0) {
        struct metadata_record other = {
            .type = METADATA_RECORD_REGISTER_BROKER,
            .register_broker = {.broker_id = FIXTURE_OTHER,
                                .broker_epoch = cluster.other_broker_epoch}};
        ck_assert_int_eq(metadata_delta_replay(delta, ARRAY_LEN(records), &other), ERR_NONE);
    }
    struct metadata_image *image = metadata_delta_finish(delta);
    metadata_image_unref(empty);
    return image;
}

static inline void publish(void)
{
    const struct metadata_image *before = f.broker.image;
    f.broker.image = make_image();
    broker_replicas_follow_pointer(&f.broker, fixture_topic, 0);
    broker_replicas_apply(&f.broker, before, f.broker.image);
    metadata_image_unref(before);
    replica_rebuild_check(f.r);
    wait_for_writes(f.r);
}

static inline void elect(int32_t leader)
{
    cluster.leader = leader;
    cluster.epoch++;
    publish();
}

static inline void begin(void)
{
    f.broker.epoch = -1; /* nothing is sent to a controller */
    f.broker.assign = broker_assign_new(&f.broker);
    broker_dirs_add(&f.broker, "/second", (struct uuid){8, 8001});
    if (store != NULL) {
        struct buf why = {0};
        const char *on = "remote.log.storage.system.enable=true";
        ck_assert_int_eq(settings_set_pair(f.settings, on, &why), ERR_NONE);
        ck_assert_int_eq(broker_tiered_start(&f.broker, store, &why), ERR_NONE);
        buf_fini(&why);
    }
    fixture_begin(&f, 0);
}

/* To begin as an empty follower; nothing is tiered yet. */
static inline void make(const char *setting)
{
    fixture_make(&f, FIXTURE_OTHER, setting);
    ck_assert_int_eq(store_fs_mkdir(f.broker.fs, "/second"), ERR_NONE);
    ck_assert_int_eq(store_fs_sync_dir(f.broker.fs, "/"), ERR_NONE);
    cluster = (typeof(cluster)){.leader = FIXTURE_OTHER, .epoch = FIRST_EPOCH, .dir = fixture_dir};
    metadata_image_unref(f.broker.image);
    f.broker.image = make_image();
}

static inline void start(const char *setting)
{
    make(setting);
    begin();
}

static inline void stop(void)
{
    broker_tiered_stop(&f.broker);
    broker_assign_free(f.broker.assign);
    f.broker.assign = NULL;
    fixture_stop(&f);
}

static inline void restart(bool cleanly)
{
    struct broker *b = &f.broker;
    broker_tiered_stop(b);
    broker_assign_free(b->assign);
    b->assign = NULL;
    if (cleanly) {
        broker_replicas_close(b);
    }
    broker_fetchers_free(b);
    broker_isr_free(b);
    broker_replicas_free(b);
    broker_dirs_free(b);
    sim_disk_crash(f.disk, cleanly ? SIM_DISK_KILL : SIM_DISK_LOSE);
    cluster.epoch++;
    metadata_image_unref(b->image);
    b->image = make_image();
    broker_dirs_add(b, "/data", fixture_dir);
    begin();
}

static inline void respond(struct slice records, enum err error)
{
    struct wire_fetch_response_responses_partitions response;
    wire_init(&wire_msg_fetch_response_responses_partitions, &response);
    response.error_code = (int16_t)error;
    response.records = records;
    response.high_watermark = 0;
    response.log_start_offset = 0;
    fixture_answer(&f, &response);
}

static inline void replicate_batch(struct txn_batch batch)
{
    struct buf bytes = {0};
    batch.offset = f.r->part.log_end_offset;
    txn_batch_put(&bytes, batch);
    respond(buf_slice(&bytes), ERR_NONE);
    ck_assert_int_eq(f.r->part.log_end_offset, batch.offset + 1);
    buf_fini(&bytes);
}

static inline void replicate_to(int64_t end, int32_t epoch)
{
    while (f.r->part.log_end_offset < end) {
        replicate_batch((struct txn_batch){.producer_id = 99,
                                           .sequence = (int32_t)f.r->part.log_end_offset,
                                           .leader_epoch = epoch});
    }
}

#endif
