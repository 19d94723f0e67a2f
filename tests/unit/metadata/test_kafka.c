/* Records in Apache Kafka's own encoding: round trips at every metadata.version, bad bytes, and
 * logs and snapshots that Kafka's controllers wrote. */
#include "metadata/kafka/kafka.h"

#include <stdio.h>

#include "metadata/record/format.h"
#include "metadata/record/fields.h"
#include "random_records.h"
#include "tests/unit/unit.h"
#include "proto/kafka/batch.h"

#define GOLDEN "tests/golden/metadata/"

enum { LEVEL_MIN = METADATA_LEVEL_3_3_IV3, CLUSTER_RECORDS = 600 };

/* ---- round trips ---- */

/* What a reader gets of a record that has been in Kafka's encoding: partitions always have
 * directories, and an empty list of those of a broker says nothing. */
static struct metadata_record as_read(const struct metadata_record *r, int16_t level,
                                      struct arena *a)
{
    struct metadata_record out = *r;
    struct metadata_partition_record *p = &out.partition;
    if (r->type == METADATA_RECORD_PARTITION && level >= METADATA_LEVEL_3_7_IV2 &&
        p->directories.count == 0) {
        struct uuid *dirs = ARENA_ARRAY(a, p->replicas.count, struct uuid);
        for (size_t i = 0; i < p->replicas.count; i++) {
            dirs[i] = METADATA_DIR_UNASSIGNED;
        }
        p->directories = (struct metadata_dirs){dirs, p->replicas.count};
    }
    if (r->type == METADATA_RECORD_BROKER_REGISTRATION_CHANGE) {
        out.broker_registration_change.has_log_dirs &=
            r->broker_registration_change.log_dirs.count > 0;
    }
    return out;
}

static void expect_round_trip(const struct metadata_record *r, int16_t level)
{
    struct arena a = {0};
    struct buf value = {0};
    struct buf why = {0};
    struct buf ours = {0};
    struct buf back_ours = {0};
    struct metadata_record back;
    struct metadata_record expected = as_read(r, level, &a);
    ck_assert_int_eq(metadata_kafka_encode(r, level, &value), ERR_NONE);
    ck_assert_int_eq(metadata_kafka_is(buf_slice(&value)), r->type != METADATA_RECORD_NO_OP);
    enum err e = metadata_record_decode(buf_slice(&value), &a, &back, &why);
    ck_assert_msg(e == ERR_NONE, "%.*s", SLICE_ARG(buf_slice(&why)));
    metadata_record_encode(&expected, &ours);
    metadata_record_encode(&back, &back_ours);
    if (!slice_eq(buf_slice(&ours), buf_slice(&back_ours))) {
        buf_reset(&why);
        metadata_record_print(&expected, &why);
        buf_put_str(&why, "\n");
        metadata_record_print(&back, &why);
        ck_abort_msg("level %d: %.*s", level, SLICE_ARG(buf_slice(&why)));
    }
    buf_fini(&back_ours);
    buf_fini(&ours);
    buf_fini(&why);
    buf_fini(&value);
    arena_fini(&a);
}

/* Versions change with the level, so that every one of every type is seen. */
static void round_trip_at_all_levels(const struct metadata_record *r)
{
    for (int16_t level = LEVEL_MIN; level <= METADATA_LEVEL_NEWEST; level++) {
        if (metadata_record_level(r) <= level) {
            expect_round_trip(r, level);
        }
    }
}

START_TEST(records_round_trip_at_every_level)
{
    struct prng rng;
    struct metadata_image *image = metadata_image_new(slice_str("c"));
    struct metadata_delta *d = metadata_delta_begin(image);
    bool seen[METADATA_RECORD_UNREGISTER_CONTROLLER + 1] = {0};
    prng_init(&rng, 0xca1f);
    for (int64_t i = 0; i < CLUSTER_RECORDS; i++) {
        struct arena a = {0};
        struct metadata_record r = random_record(&rng, &a, metadata_delta_image(d));
        seen[r.type] = true;
        round_trip_at_all_levels(&r);
        must_replay(d, i, &r);
        arena_fini(&a);
    }
    const struct metadata_record others[] = {
        {.type = METADATA_RECORD_BEGIN_TRANSACTION, .begin_transaction = {slice_str("import")}},
        {.type = METADATA_RECORD_BEGIN_TRANSACTION, .begin_transaction = {SLICE_NULL}},
        {.type = METADATA_RECORD_END_TRANSACTION},
        {.type = METADATA_RECORD_ABORT_TRANSACTION, .abort_transaction = {slice_str("failover")}},
        {.type = METADATA_RECORD_CLEAR_ELR, .clear_elr = {slice_str("")}},
        {.type = METADATA_RECORD_UNREGISTER_CONTROLLER, .unregister_controller = {3}},
        {.type = METADATA_RECORD_REMOVE_ACCESS_CONTROL_ENTRY,
         .remove_access_control_entry = {{1, 2}}},
        {.type = METADATA_RECORD_NO_OP},
    };
    for (size_t i = 0; i < ARRAY_LEN(others); i++) {
        seen[others[i].type] = true;
        round_trip_at_all_levels(&others[i]);
    }
    for (int type = 0; type <= METADATA_RECORD_UNREGISTER_CONTROLLER; type++) {
        bool known = metadata_record_fields((enum metadata_record_type)type) != NULL;
        ck_assert_msg(seen[type] == known, "type %d", type);
    }
    metadata_delta_drop(d);
    metadata_image_unref(image);
}
END_TEST

/* ---- what is ours alone ---- */

START_TEST(causes_and_times_stand_in_fields_that_kafka_skips)
{
    struct arena a = {0};
    struct prng rng;
    struct buf value = {0};
    struct buf cause_bytes = {0};
    struct buf with_cause = {0};
    struct metadata_image *image = metadata_image_new(slice_str("c"));
    struct metadata_record back;
    struct metadata_cause cause = metadata_cause_of(METADATA_EVENT_SESSION_ENDED, 3);
    struct metadata_cause found;
    struct metadata_since since = {7, cause};
    bool got = true;
    prng_init(&rng, 1);
    struct metadata_record r = random_register_broker(&rng, &a, image);
    r.register_broker.since = &since;
    ck_assert_int_eq(metadata_kafka_encode(&r, METADATA_LEVEL_NEWEST, &value), ERR_NONE);
    ck_assert_int_eq(metadata_cause_find(buf_slice(&value), &a, &found, &got), ERR_NONE);
    ck_assert(!got);
    cause.reason = slice_str("because");
    metadata_cause_encode(&cause, &cause_bytes);
    metadata_cause_attach(buf_slice(&value), buf_slice(&cause_bytes), &with_cause);
    ck_assert_int_eq(metadata_cause_find(buf_slice(&with_cause), &a, &found, &got), ERR_NONE);
    ck_assert(got && metadata_cause_equal(&found, &cause));
    ck_assert_int_eq(metadata_record_decode(buf_slice(&with_cause), &a, &back, NULL), ERR_NONE);
    ck_assert_int_eq(back.register_broker.since->timestamp_ms, 7);
    ck_assert(metadata_cause_equal(&back.register_broker.since->cause, &since.cause));
    metadata_image_unref(image);
    buf_fini(&with_cause);
    buf_fini(&cause_bytes);
    buf_fini(&value);
    arena_fini(&a);
}
END_TEST

/* ---- levels ---- */

START_TEST(users_and_quotas_need_the_levels_of_kafka_in_its_encoding)
{
    static const struct {
        enum metadata_record_type type;
        int16_t kafka;
        int16_t ours;
    } cases[] = {
        {METADATA_RECORD_USER_SCRAM_CREDENTIAL, 11, 26},
        {METADATA_RECORD_REMOVE_USER_SCRAM_CREDENTIAL, 11, 26},
        {METADATA_RECORD_DELEGATION_TOKEN, 14, 26},
        {METADATA_RECORD_REMOVE_DELEGATION_TOKEN, 14, 26},
        {METADATA_RECORD_ACCESS_CONTROL_ENTRY, 7, 26},
        {METADATA_RECORD_REMOVE_ACCESS_CONTROL_ENTRY, 7, 26},
        {METADATA_RECORD_CLIENT_QUOTA, 7, 26},
        {METADATA_RECORD_END_TRANSACTION, 13, 13},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct metadata_record r = {.type = cases[i].type};
        ck_assert_int_eq(metadata_format_level(&(struct metadata_format){true, 20}, &r),
                         cases[i].kafka);
        ck_assert_int_eq(metadata_format_level(&(struct metadata_format){false, 20}, &r),
                         cases[i].ours);
    }
}
END_TEST

/* ---- bad bytes ---- */

START_TEST(what_is_no_record_is_refused)
{
    static const struct {
        uint8_t bytes[12];
        size_t len;
        enum err err;
        const char *why;
    } cases[] = {
        {{1, 2, 0}, 3, ERR_CORRUPT, "a TOPIC_RECORD of Apache Kafka (type 2, version 0) is broken"},
        {{1, 9, 7}, 3, ERR_UNSUPPORTED, "(type 9, version 7) is not known to this version"},
        {{1, 90, 0, 0}, 4, ERR_UNSUPPORTED, "(type 90, version 0) is not known to this version"},
        {{1, 24, 0, 0, 0}, 5, ERR_CORRUPT, "END_TRANSACTION_RECORD"},
        /* Fenced 5 */
        {{1, 17, 0, 0, 0, 0, 1}, 7, ERR_CORRUPT, "BROKER_REGISTRATION_CHANGE_RECORD"},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct arena a = {0};
        struct buf why = {0};
        struct metadata_record r;
        ck_assert_int_eq(
            metadata_record_decode(slice_of(cases[i].bytes, cases[i].len), &a, &r, &why),
            cases[i].err);
        unit_says(&why, cases[i].why);
        buf_fini(&why);
        arena_fini(&a);
    }
}
END_TEST

/* ---- order ---- */

static void replay_some(struct metadata_image **image, const struct slice *values, int first,
                        int count)
{
    struct buf why = {0};
    struct metadata_batch batch = {.base_offset = first,
                                   .last_offset = first + count - 1,
                                   .epoch = 1,
                                   .values = values + first,
                                   .count = count};
    enum err e = metadata_replay_batch_onto(image, &batch, &why);
    ck_assert_msg(e == ERR_NONE, "%.*s", SLICE_ARG(buf_slice(&why)));
    buf_fini(&why);
}

/* An image of the same state. */
static struct metadata_image *through_a_snapshot(const struct metadata_image *image)
{
    struct metadata_snapshot *s = metadata_snapshot_begin(image);
    struct metadata_load *load = metadata_load_begin(slice_str("c"), 100);
    const struct metadata_format format = {true, 20};
    struct metadata_record record;
    while (metadata_snapshot_next(s, &record)) {
        struct buf value = {0};
        struct buf why = {0};
        ck_assert_int_eq(metadata_format_encode(&format, &record, &value), ERR_NONE);
        struct slice slice = buf_slice(&value);
        enum err e = metadata_load_values(load, &slice, 1, &why);
        ck_assert_msg(e == ERR_NONE, "%.*s", SLICE_ARG(buf_slice(&why)));
        buf_fini(&why);
        buf_fini(&value);
    }
    metadata_snapshot_end(s);
    return metadata_load_end(load, 1, 0);
}

static void expect_partitions(const struct metadata_image *image, struct uuid topic_id,
                              int32_t count, size_t all)
{
    const struct metadata_topic *topic = metadata_topic_by_id(image, topic_id);
    ck_assert_int_eq(topic->partition_count, count);
    ck_assert_uint_eq(metadata_partition_count(image), all);
    for (int32_t i = 0; i < count; i++) {
        ck_assert_int_eq(metadata_partition(topic, i)->leader_epoch, i);
    }
    struct metadata_partition_iter it = metadata_partition_set(image, METADATA_SET_BROKER(2));
    size_t of_broker = 0;
    while (metadata_partition_set_next(&it) != NULL) {
        of_broker++;
    }
    ck_assert_uint_eq(of_broker, all);
}

/* As Apache Kafka writes a topic that it takes from ZooKeeper. More than 10,000 partitions come in
 * several batches, between which a snapshot may be written. */
START_TEST(partitions_come_in_any_order)
{
    static const int32_t order[] = {3, 0, 40, 1, 2};
    const struct metadata_format format = {true, 20};
    const struct uuid topic_id = {7, 7000};
    const int32_t replicas[] = {1, 2};
    struct buf bytes[1 + ARRAY_LEN(order)] = {{0}};
    struct slice values[ARRAY_LEN(bytes)];
    struct metadata_image *image = metadata_image_new(slice_str("c"));
    for (size_t i = 0; i < ARRAY_LEN(bytes); i++) {
        struct metadata_record r = {.type = METADATA_RECORD_TOPIC,
                                    .topic = {slice_str("t"), topic_id}};
        if (i > 0) {
            r = (struct metadata_record){.type = METADATA_RECORD_PARTITION,
                                         .partition = {.partition_id = order[i - 1],
                                                       .topic_id = topic_id,
                                                       .replicas = {replicas, 2},
                                                       .isr = {replicas, 2},
                                                       .leader = 1,
                                                       .leader_epoch = order[i - 1]}};
        }
        ck_assert_int_eq(metadata_format_encode(&format, &r, &bytes[i]), ERR_NONE);
        values[i] = buf_slice(&bytes[i]);
    }
    replay_some(&image, values, 0, 3);
    expect_partitions(image, topic_id, 1, 2);
    replay_some(&image, values, 3, 2);
    expect_partitions(image, topic_id, 2, 4);
    struct metadata_image *loaded = through_a_snapshot(image);
    expect_partitions(loaded, topic_id, 2, 4);
    replay_some(&image, values, 5, 1);
    expect_partitions(image, topic_id, 4, 5);
    struct metadata_delta *d = metadata_delta_begin(image);
    must_replay(d, 6,
                &(struct metadata_record){.type = METADATA_RECORD_REMOVE_TOPIC,
                                          .remove_topic = {topic_id}});
    ck_assert_uint_eq(metadata_partition_count(metadata_delta_image(d)), 0);
    metadata_delta_drop(d);
    for (size_t i = 0; i < ARRAY_LEN(bytes); i++) {
        buf_fini(&bytes[i]);
    }
    metadata_image_unref(loaded);
    metadata_image_unref(image);
}
END_TEST

/* Its controllers look for tokens that have expired where they learn late of what they wrote. */
START_TEST(a_token_is_removed_twice)
{
    struct metadata_image *image = metadata_image_new(slice_str("c"));
    struct metadata_delta *d = metadata_delta_begin(image);
    struct metadata_record token = {.type = METADATA_RECORD_DELEGATION_TOKEN,
                                    .delegation_token = {.token_id = slice_str("t")}};
    struct metadata_record removal = {.type = METADATA_RECORD_REMOVE_DELEGATION_TOKEN,
                                      .remove_delegation_token = {slice_str("t")}};
    must_replay(d, 0, &token);
    must_replay(d, 1, &removal);
    must_replay(d, 2, &removal);
    ck_assert_uint_eq(metadata_token_count(metadata_delta_image(d)), 0);
    metadata_delta_drop(d);
    metadata_image_unref(image);
}
END_TEST

/* ---- written by Apache Kafka ---- */

/* The values of a batch. */
static struct metadata_batch values_of(const struct wire_batch *b, struct arena *a)
{
    struct wire_records records;
    struct wire_record record;
    bool got;
    struct slice *values = ARENA_ARRAY(a, (size_t)b->record_count, struct slice);
    struct metadata_batch out = {.base_offset = b->base_offset,
                                 .last_offset = wire_batch_last_offset(b),
                                 .epoch = b->leader_epoch,
                                 .timestamp_ms = b->max_timestamp,
                                 .values = values};
    ck_assert_int_eq(wire_batch_check_crc(b), ERR_NONE);
    ck_assert_int_eq(wire_records_open(&records, b, 1 << 20, a), ERR_NONE);
    while (!wire_batch_has(b, WIRE_BATCH_CONTROL)) {
        ck_assert_int_eq(wire_record_next(&records, &record, &got), ERR_NONE);
        if (!got) {
            break;
        }
        values[out.count++] = record.value;
    }
    return out;
}

/* The image of the log before `end_offset`. */
static struct metadata_image *replay_log(const char *path, int64_t end_offset)
{
    struct buf bytes = {0};
    struct wire_batch batch;
    bool got = false;
    struct metadata_image *image = metadata_image_new(slice_str("c"));
    unit_read_file(path, &bytes);
    struct wire_batches it = wire_batches_of(buf_slice(&bytes));
    while (metadata_image_offset(image) + 1 < end_offset) {
        struct arena a = {0};
        struct buf why = {0};
        ck_assert_int_eq(wire_batch_next(&it, &batch, &got), ERR_NONE);
        ck_assert(got);
        struct metadata_batch values = values_of(&batch, &a);
        enum err e = metadata_replay_batch_onto(&image, &values, &why);
        ck_assert_msg(e == ERR_NONE, "%.*s", SLICE_ARG(buf_slice(&why)));
        buf_fini(&why);
        arena_fini(&a);
    }
    buf_fini(&bytes);
    return image;
}

static struct metadata_image *load_snapshot(const char *path, int64_t end_offset)
{
    struct buf bytes = {0};
    struct wire_batch batch;
    bool got = true;
    struct metadata_load *load = metadata_load_begin(slice_str("c"), end_offset);
    unit_read_file(path, &bytes);
    struct wire_batches it = wire_batches_of(buf_slice(&bytes));
    ck_assert_int_eq(wire_batch_next(&it, &batch, &got), ERR_NONE);
    while (got) {
        struct arena a = {0};
        struct buf why = {0};
        struct metadata_batch values = values_of(&batch, &a);
        enum err e = metadata_load_values(load, values.values, values.count, &why);
        ck_assert_msg(e == ERR_NONE, "%.*s", SLICE_ARG(buf_slice(&why)));
        buf_fini(&why);
        arena_fini(&a);
        ck_assert_int_eq(wire_batch_next(&it, &batch, &got), ERR_NONE);
    }
    buf_fini(&bytes);
    return metadata_load_end(load, 1, 0);
}

/* All that is in an image, but for since when brokers are as they are. */
static void print_image(const struct metadata_image *image, struct buf *out)
{
    struct metadata_snapshot *s = metadata_snapshot_begin(image);
    struct metadata_record record;
    while (metadata_snapshot_next(s, &record)) {
        if (record.type == METADATA_RECORD_REGISTER_BROKER) {
            record.register_broker.since = NULL;
        }
        metadata_record_print(&record, out);
        buf_put_str(out, "\n");
    }
    metadata_snapshot_end(s);
}

static const struct {
    const char *release;
    int64_t snapshot_end;
    int16_t level;
} fixtures[] = {{"4.4.0", 309, 33}};

/* Both ways lead to the same image: all the records up to there, and Kafka's own sum of them. */
START_TEST(log_and_snapshot_of_kafka_agree)
{
    struct buf log_path = {0};
    struct buf snapshot_path = {0};
    struct buf replayed = {0};
    struct buf loaded = {0};
    buf_printf(&log_path, GOLDEN "%s.log", fixtures[_i].release);
    buf_printf(&snapshot_path, GOLDEN "%s.checkpoint", fixtures[_i].release);
    buf_put(&log_path, "", 1);
    buf_put(&snapshot_path, "", 1);
    struct metadata_image *of_log =
        replay_log((const char *)log_path.data, fixtures[_i].snapshot_end);
    struct metadata_image *of_snapshot =
        load_snapshot((const char *)snapshot_path.data, fixtures[_i].snapshot_end);
    print_image(of_log, &replayed);
    print_image(of_snapshot, &loaded);
    ck_assert_msg(slice_eq(buf_slice(&replayed), buf_slice(&loaded)), "%.*s\n%.*s",
                  SLICE_ARG(buf_slice(&replayed)), SLICE_ARG(buf_slice(&loaded)));
    ck_assert_int_eq(metadata_feature_level(of_log, slice_str("metadata.version")),
                     fixtures[_i].level);
    ck_assert_ptr_nonnull(metadata_topic_by_name(of_log, slice_str("plain")));
    ck_assert_int_eq(metadata_topic_by_name(of_log, slice_str("compacted"))->partition_count, 4);
    ck_assert_ptr_null(metadata_topic_by_name(of_log, slice_str("gone")));
    unit_says(&loaded, "USER_SCRAM_CREDENTIAL_RECORD name=alice");
    unit_says(&loaded, "ACCESS_CONTROL_ENTRY_RECORD");
    unit_says(&loaded, "CLIENT_QUOTA_RECORD");
    metadata_image_unref(of_snapshot);
    metadata_image_unref(of_log);
    buf_fini(&loaded);
    buf_fini(&replayed);
    buf_fini(&snapshot_path);
    buf_fini(&log_path);
}
END_TEST

enum { MIXED_END = 229 };

/* A controller of Apache Kafka and two of ours led in turn; then the cluster left Kafka's encoding.
 */
START_TEST(log_of_controllers_of_both_kinds_is_read)
{
    struct metadata_image *image = replay_log(GOLDEN "mixed-4.4.0.log", MIXED_END);
    ck_assert_int_eq(metadata_feature_level(image, slice_str(METADATA_ENCODING_FEATURE)), 1);
    ck_assert_int_eq(metadata_format_encoding(image), METADATA_ENCODING_OURS);
    ck_assert_ptr_null(metadata_controller(image, 3001)); /* Kafka's, which is gone */
    ck_assert_ptr_nonnull(metadata_controller(image, 3002));
    ck_assert_ptr_nonnull(metadata_controller(image, 3003));
    static const char *const made_under[] = {"under-controller-2-of-ours",
                                             "under-controller-1-of-Apache-Kafka",
                                             "under-controller-3-of-ours-again"};
    for (size_t i = 0; i < ARRAY_LEN(made_under); i++) {
        const struct metadata_topic *topic =
            metadata_topic_by_name(image, slice_str(made_under[i]));
        ck_assert_msg(topic != NULL && topic->partition_count == 3, "%s", made_under[i]);
    }
    metadata_image_unref(image);
}
END_TEST

static void fill(TCase *tc)
{
    tcase_add_test(tc, log_of_controllers_of_both_kinds_is_read);
    tcase_add_test(tc, records_round_trip_at_every_level);
    tcase_add_test(tc, causes_and_times_stand_in_fields_that_kafka_skips);
    tcase_add_test(tc, users_and_quotas_need_the_levels_of_kafka_in_its_encoding);
    tcase_add_test(tc, what_is_no_record_is_refused);
    tcase_add_test(tc, partitions_come_in_any_order);
    tcase_add_test(tc, a_token_is_removed_twice);
    tcase_add_loop_test(tc, log_and_snapshot_of_kafka_agree, 0, ARRAY_LEN(fixtures));
}

int main(void)
{
    return run_suite("kafka", fill);
}
