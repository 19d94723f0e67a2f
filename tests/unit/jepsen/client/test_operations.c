/* Operations in Jepsen's form, and the keys that they are about. */
#include "jepsen/client/payload.h"
#include "jepsen/client/queue.h"
#include "tests/unit/unit.h"

static void expect(const struct queue *queue, const char *edn)
{
    struct buf out = {0};
    queue_put(&out, queue);
    queue_put_rebalances(&out, queue);
    ck_assert_msg(slice_eq_str(buf_slice(&out), edn), "%.*s, not %s", SLICE_ARG(buf_slice(&out)),
                  edn);
    buf_fini(&out);
}

START_TEST(invoked_half_done_and_done)
{
    struct record records[] = {{5, 272, 140}, {6, 9, 31}, {5, 273, 142}};
    struct queue queue = {.count = 3};
    queue.consumer.records = records;
    queue.steps[0] = (struct queue_step){.send = true, .key = 5, .value = 140};
    queue.steps[2] = (struct queue_step){.send = true, .key = 5, .value = 150};
    expect(&queue, "[[:send 5 140] [:poll] [:send 5 150]]");
    queue.steps[0].done = true;
    queue.steps[0].offset = 272;
    queue.steps[1].done = true;
    expect(&queue, "[[:send 5 [272 140]] [:poll {}] [:send 5 150]]");
    queue.steps[1].end = 3;
    queue.steps[2].done = true;
    queue.steps[2].offset = -1;
    expect(
        &queue,
        "[[:send 5 [272 140]] [:poll {5 [[272 140] [273 142]] 6 [[9 31]]}] [:send 5 [nil 150]]]");
    buf_put_str(&queue.consumer.rebalances, "{:type :revoked :keys [5]}");
    queue.count = 0;
    expect(&queue, "[] :rebalance-log [{:type :revoked :keys [5]}]");
    buf_fini(&queue.consumer.rebalances);
}
END_TEST

START_TEST(keys_are_partitions)
{
    for (int key = 0; key < KEYS_MAX; key++) {
        char topic[TOPIC_NAME_MAX];
        key_topic(key, topic);
        ck_assert_int_eq(key_of(topic, key % PARTITIONS_PER_TOPIC), key);
    }
    ck_assert_int_eq(key_of("t0", PARTITIONS_PER_TOPIC), -1);
    ck_assert_int_eq(key_of("t", 0), -1);
    ck_assert_int_eq(key_of("t1x", 0), -1);
    ck_assert_int_eq(key_of("topic", 0), -1);
    ck_assert_int_eq(key_of("t99999999", 0), -1);
}
END_TEST

/* Two programs of one test, each with its own numbers. */
START_TEST(values_are_unique_over_all_programs)
{
    static struct keys programs[2];
    bool used[64] = {false};
    for (int i = 0; i < 2; i++) {
        keys_init(&programs[i], 1024, 5 * i, 10);
        for (int n = 0; n < 5; n++) {
            int64_t value = keys_next_value(&programs[i], 3);
            ck_assert(!used[value]);
            used[value] = true;
        }
    }
}
END_TEST

START_TEST(a_key_makes_way_when_it_was_written_enough)
{
    static struct keys keys;
    struct prng random;
    bool due = false;
    int key = 0;
    prng_init(&random, 1);
    keys_init(&keys, 100, 0, 1);
    for (int writes = 0; !due; writes++) {
        key = keys_draw(&keys, &random, &due);
        keys_next_value(&keys, key);
        ck_assert_int_lt(writes, 2000);
    }
    int next = keys_next(&keys);
    ck_assert_int_eq(next, ACTIVE_KEYS);
    keys_renew(&keys, key, next);
    keys_renew(&keys, key, next); /* another thread was slower */
    ck_assert_int_eq(keys_next(&keys), next + 1);
    for (int i = 0; i < 1000; i++) {
        ck_assert_int_ne(keys_draw(&keys, &random, &due), key);
    }
}
END_TEST

START_TEST(targets_are_what_anybody_saw)
{
    static struct keys keys;
    static int64_t targets[KEYS_MAX];
    int unread[4];
    keys_init(&keys, 100, 0, 1);
    keys_saw(&keys, 2, 17, true);
    keys_saw(&keys, 2, 12, false);
    keys_saw(&keys, 3, 4, false);
    keys_saw(&keys, 40, 5, false); /* a key of another program */
    ck_assert_int_eq(keys_unread(&keys, unread, 4), 1);
    ck_assert_int_eq(unread[0], 2);
    ck_assert_int_eq(keys_targets(&keys, targets), 41);
    ck_assert_int_eq(targets[2], 17);
    ck_assert_int_eq(targets[3], 4);
    ck_assert_int_eq(targets[4], -1);
    ck_assert_int_eq(targets[40], 5);
}
END_TEST

START_TEST(every_byte_of_a_payload_is_checked)
{
    const struct options options = {.record_bytes = 100000, .large_one_in = 2};
    size_t largest = 0;
    for (int64_t value = 0; value < 50; value++) {
        struct buf payload = {0};
        payload_put(&payload, &options, value);
        largest = max_size(largest, payload.len);
        ck_assert_int_eq(payload_value(&options, buf_slice(&payload)), value);
        ck_assert_int_ne(payload_value(&options, slice_of(payload.data, payload.len - 1)), value);
        payload.data[payload.len - 1] ^= 1;
        ck_assert_int_ne(payload_value(&options, buf_slice(&payload)), value);
        buf_fini(&payload);
    }
    ck_assert_uint_gt(largest, 50000);
    ck_assert_uint_le(largest, 100000);
}
END_TEST

UNIT_MAIN("operations", every_byte_of_a_payload_is_checked, invoked_half_done_and_done,
          keys_are_partitions, values_are_unique_over_all_programs,
          a_key_makes_way_when_it_was_written_enough, targets_are_what_anybody_saw)
