/* The first election of a partition after `craft migrate run`. */
#include "tests/unit/controller/world.h"

#include "metadata/defaults.h"
#include "metadata/way_back.h"

static const struct uuid topic = {7, 7};

/* A copy has partitions that no decision could lead to, so the world's checks are bypassed. */
static void replay(struct world *w, const struct metadata_record *records, size_t count)
{
    struct metadata_delta *delta = metadata_delta_begin(w->image);
    int64_t offset = metadata_image_offset(w->image);
    for (size_t i = 0; i < count; i++) {
        ck_assert_int_eq(metadata_delta_replay(delta, ++offset, &records[i]), ERR_NONE);
    }
    metadata_delta_advance(delta, offset, 1, offset);
    metadata_image_unref(w->image);
    w->image = metadata_delta_finish(delta);
}

/* Brokers 1 to 3 have registered and are in the ISR; 2 led on ZooKeeper. */
static void copied(struct world *w)
{
    static const int32_t replicas[] = {1, 2, 3};
    static const struct uuid migrating[3];
    const struct metadata_record records[] = {
        {.type = METADATA_RECORD_FEATURE_LEVEL,
         .feature_level = {.name = slice_str(METADATA_GROUP_FEATURE)}},
        {.type = METADATA_RECORD_FEATURE_LEVEL,
         .feature_level = {.name = slice_str(METADATA_TRANSACTION_FEATURE)}},
        {.type = METADATA_RECORD_FEATURE_LEVEL,
         .feature_level = {.name = slice_str(METADATA_SHARE_FEATURE)}},
        {.type = METADATA_RECORD_FEATURE_LEVEL,
         .feature_level = {.name = slice_str(METADATA_STREAMS_FEATURE)}},
        {.type = METADATA_RECORD_FEATURE_LEVEL,
         .feature_level = {.name = slice_str(METADATA_DEFAULTS_FEATURE)}},
        {.type = METADATA_RECORD_TOPIC, .topic = {.name = slice_str("t"), .topic_id = topic}},
        {.type = METADATA_RECORD_PARTITION,
         .partition = {.topic_id = topic,
                       .replicas = {replicas, 3},
                       .isr = {replicas, 3},
                       .last_known_elr = {&replicas[1], 1},
                       .directories = {migrating, 3},
                       .leader = METADATA_NO_LEADER}}};
    world_init(w, 1);
    for (int32_t id = 1; id <= 3; id++) {
        ck_assert_int_eq(world_register(w, id, NULL, (struct uuid){9, (uint64_t)id}, false), 0);
    }
    replay(w, records, ARRAY_LEN(records));
}

static void unfence(struct world *w, int32_t id)
{
    struct decision *out = world_begin(w);
    struct decide_input in = world_input(w);
    const struct metadata_broker *broker = metadata_broker(w->image, id);
    struct wire_broker_heartbeat_request request = {.broker_id = id,
                                                    .broker_epoch = broker->epoch,
                                                    .current_metadata_offset = INT32_MAX,
                                                    .cordoned_log_dirs_count = -1};
    enum decide_broker_state next;
    decide_heartbeat(&in, &request, &(struct decide_heartbeat_soft){0}, out, &next);
    ck_assert_int_eq(next, DECIDE_BROKER_UNFENCED);
    replay(w, out->records, out->count);
}

static void skip(struct world *w)
{
    struct decision *out = world_begin(w);
    struct decide_input in = world_input(w);
    decide_skip_old_leaders(&in, out);
    replay(w, out->records, out->count);
}

static int32_t leader(const struct world *w)
{
    return partition_of(w->image, topic, 0)->leader;
}

START_TEST(the_old_leader_is_waited_for)
{
    struct world w;
    copied(&w);
    unfence(&w, 1);
    unfence(&w, 3);
    ck_assert_int_eq(leader(&w), METADATA_NO_LEADER);
    unfence(&w, 2);
    ck_assert_int_eq(leader(&w), 2);
    ck_assert_int_eq(partition_of(w.image, topic, 0)->last_known_elr_count, 0);
    world_fini(&w);
}
END_TEST

START_TEST(another_replica_leads_when_the_time_is_up)
{
    struct world w;
    copied(&w);
    unfence(&w, 3);
    skip(&w);
    ck_assert_int_eq(leader(&w), 3);
    world_fini(&w);
}
END_TEST

START_TEST(after_that_time_the_first_broker_leads)
{
    struct world w;
    copied(&w);
    skip(&w);
    unfence(&w, 3);
    ck_assert_int_eq(leader(&w), 3);
    world_fini(&w);
}
END_TEST

/* No release on ZooKeeper reads the records of their groups. */
START_TEST(share_and_streams_groups_close_the_way_back)
{
    static const char *const features[] = {METADATA_SHARE_FEATURE, METADATA_STREAMS_FEATURE};
    for (size_t i = 0; i < ARRAY_LEN(features); i++) {
        struct world w;
        copied(&w);
        ck_assert(metadata_way_back_is_open(w.image));
        struct metadata_record raised = {.type = METADATA_RECORD_FEATURE_LEVEL,
                                         .feature_level = {slice_str(features[i]), 1}};
        replay(&w, &raised, 1);
        ck_assert(!metadata_way_back_is_open(w.image));
        world_fini(&w);
    }
}
END_TEST

UNIT_MAIN("old_leaders", the_old_leader_is_waited_for, another_replica_leads_when_the_time_is_up,
          after_that_time_the_first_broker_leads, share_and_streams_groups_close_the_way_back)
