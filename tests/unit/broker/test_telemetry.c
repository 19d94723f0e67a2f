/* What clients push (KIP-714): good and bad MetricsData, and that it stays within bounds. */
#include <stdio.h>

#include "base/mem.h"
#include "broker/clients/otlp.h"
#include "broker/clients/telemetry.h"
#include "tests/unit/unit.h"

enum { INTERVAL_MS = 1000, CLIENTS = 500, BYTES = 8, FIXED64 = 1, TEXT = 2 };

/* ---- MetricsData ---- */

static void put_bytes(struct buf *out, int field, struct slice bytes)
{
    buf_put_base128(out, (uint64_t)field << 3 | TEXT);
    buf_put_base128(out, bytes.len);
    buf_put_slice(out, bytes);
}

/* Puts what `inner` has into a field of `out`, and empties it. */
static void wrap(struct buf *out, int field, struct buf *inner)
{
    put_bytes(out, field, buf_slice(inner));
    buf_fini(inner);
}

/* A gauge with one number about a topic, as all of the data. */
static struct buf data_of(const char *name, const char *topic, double value)
{
    struct buf text = {0};
    struct buf attribute = {0};
    struct buf point = {0};
    struct buf gauge = {0};
    struct buf metric = {0};
    struct buf scope = {0};
    struct buf resource = {0};
    struct buf data = {0};
    put_bytes(&text, 1, slice_str(topic));
    put_bytes(&attribute, 1, slice_str("topic"));
    wrap(&attribute, 2, &text);
    buf_put_base128(&point, 4 << 3 | FIXED64);
    buf_put(&point, &value, sizeof value);
    wrap(&point, 7, &attribute);
    wrap(&gauge, 1, &point);
    put_bytes(&metric, 1, slice_str(name));
    wrap(&metric, 5, &gauge);
    wrap(&scope, 2, &metric);
    wrap(&resource, 2, &scope);
    wrap(&data, 1, &resource);
    return data;
}

static void note(void *arg, const struct otlp_number *number)
{
    *(struct otlp_number *)arg = *number;
}

START_TEST(numbers_are_found)
{
    struct buf data = data_of("org.apache.kafka.producer.record.send.total", "orders", 12.5);
    struct otlp_number number = {0};
    ck_assert_int_eq(otlp_read(buf_slice(&data), note, &number), ERR_NONE);
    ck_assert(slice_eq_str(number.name, "org.apache.kafka.producer.record.send.total"));
    ck_assert(number.value == 12.5);
    ck_assert_int_eq(number.attributes_count, 1);
    ck_assert(slice_eq_str(number.attributes[0].key, "topic"));
    ck_assert(slice_eq_str(number.attributes[0].value, "orders"));
    buf_fini(&data);
}
END_TEST

START_TEST(what_is_cut_or_changed_is_refused_or_read)
{
    struct buf data = data_of("a", "b", 1);
    struct otlp_number number;
    for (size_t len = 1; len < data.len; len++) {
        uint8_t *part = mem_alloc(len); /* so that a byte too many is seen */
        memcpy(part, data.data, len);
        ck_assert_int_eq(otlp_read(slice_of(part, len), note, &number), ERR_MALFORMED);
        mem_free(part);
    }
    for (size_t at = 0; at < data.len; at++) {
        for (int bit = 0; bit < BYTES; bit++) {
            data.data[at] ^= (uint8_t)(1 << bit);
            enum err e = otlp_read(buf_slice(&data), note, &number);
            ck_assert(e == ERR_NONE || e == ERR_MALFORMED);
            data.data[at] ^= (uint8_t)(1 << bit);
        }
    }
    buf_fini(&data);
}
END_TEST

/* ---- the store ---- */

struct shop {
    struct broker broker;
    struct settings *settings;
    int seen;
    double sum;
};

static void set_up(struct shop *shop)
{
    struct buf why = {0};
    *shop = (struct shop){.settings = settings_new()};
    ck_assert_int_eq(
        settings_set_pair(shop->settings, "craft.client.telemetry.interval.ms=1000", &why),
        ERR_NONE);
    shop->broker.settings = shop->settings;
    shop->broker.loop = net_loop_new(NULL);
    shop->broker.telemetry = broker_telemetry_new(&shop->broker);
    ck_assert_int_eq(broker_telemetry_subscriptions(shop->broker.telemetry)->standard_interval_ms,
                     INTERVAL_MS);
}

static void tear_down(struct shop *shop)
{
    broker_telemetry_free(shop->broker.telemetry);
    net_loop_free(shop->broker.loop);
    settings_free(shop->settings);
}

static enum err push(struct shop *shop, uint64_t client, struct slice metrics, bool last)
{
    struct slice all = slice_str("*");
    return broker_telemetry_take(
        shop->broker.telemetry,
        &(struct telemetry_push){.instance = {1, client},
                                 .client_id = slice_str("app"),
                                 .metrics = metrics,
                                 .terminating = last,
                                 .subscription = {0, INTERVAL_MS, &all, 1, SLICE_NULL}});
}

static void count(void *arg, struct uuid instance, struct slice client_id,
                  const struct telemetry_number *number)
{
    struct shop *shop = arg;
    (void)instance;
    ck_assert(slice_eq_str(client_id, "app"));
    shop->seen++;
    shop->sum += number->value;
}

static int look(struct shop *shop)
{
    shop->seen = 0;
    shop->sum = 0;
    broker_telemetry_visit(shop->broker.telemetry, count, shop);
    return shop->seen;
}

START_TEST(the_last_word_of_each_client_counts)
{
    struct shop shop;
    set_up(&shop);
    struct buf data = data_of("a", "b", 3);
    struct slice twice = buf_slice(&data);
    struct buf both = {0};
    buf_put_slice(&both, twice);
    buf_put_slice(&both, twice); /* the same series again */
    ck_assert_int_eq(push(&shop, 1, buf_slice(&both), false), ERR_NONE);
    ck_assert_int_eq(push(&shop, 2, twice, false), ERR_NONE);
    ck_assert_int_eq(look(&shop), 2);
    ck_assert(shop.sum == 6);
    ck_assert_int_eq(push(&shop, 1, twice, false), ERR_THROTTLING_QUOTA_EXCEEDED);
    ck_assert_int_eq(push(&shop, 1, slice_str("nonsense"), true), ERR_INVALID_RECORD);
    ck_assert_int_eq(push(&shop, 1, twice, true), ERR_NONE); /* it says goodbye */
    ck_assert_int_eq(look(&shop), 1);
    buf_fini(&both);
    buf_fini(&data);
    tear_down(&shop);
}
END_TEST

START_TEST(many_clients_do_not_fill_the_memory)
{
    struct shop shop;
    set_up(&shop);
    struct buf many = {0};
    for (int i = 0; i < 100; i++) {
        char name[200];
        snprintf(name, sizeof name, "%0180d", i);
        struct buf one = data_of(name, name, i);
        buf_put_slice(&many, buf_slice(&one));
        buf_fini(&one);
    }
    for (uint64_t client = 0; client < CLIENTS; client++) {
        ck_assert_int_eq(push(&shop, client, buf_slice(&many), false), ERR_NONE);
    }
    int seen = look(&shop);
    ck_assert_int_gt(seen, 10000);
    ck_assert_int_lt(seen, 48000); /* of 50,000 */
    buf_fini(&many);
    tear_down(&shop);
}
END_TEST

START_TEST(a_client_without_a_subscription_pushes_nothing_and_asks_again)
{
    struct broker_subscriptions none = {0};
    struct slice attributes[CLIENT_SELECTORS] = {0};
    struct arena arena = {0};
    struct client_subscription wanted = broker_subscriptions_match(&none, attributes, &arena);
    ck_assert_int_eq(wanted.metrics_count, 0);
    ck_assert_int_eq(wanted.interval_ms, 300000);
    arena_fini(&arena);
}
END_TEST

UNIT_MAIN("telemetry", numbers_are_found, what_is_cut_or_changed_is_refused_or_read,
          the_last_word_of_each_client_counts, many_clients_do_not_fill_the_memory,

          a_client_without_a_subscription_pushes_nothing_and_asks_again)
