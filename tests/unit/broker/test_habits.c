/* The names that client libraries send, and the habits that follow from them. */
#include "broker/clients/habits.h"
#include "proto/kafka/wire.h"
#include "tests/unit/unit.h"

static unsigned habits(const char *name, const char *version, const char *client_id)
{
    return client_habits(slice_str(name), slice_str(version), slice_str(client_id), 3);
}

START_TEST(an_unknown_client_has_no_habit)
{
    static char long_name[1000];
    memset(long_name, '*', sizeof long_name - 1);
    ck_assert_uint_eq(habits(NULL, NULL, NULL), 0);
    ck_assert_uint_eq(habits("", "", "kafkajs"), 0);
    ck_assert_uint_eq(habits("kafkajs", "2.2.4", "orders"), 0);
    ck_assert_uint_eq(habits("ClickHouse", "24.8", "rdkafka"), 0);
    ck_assert_uint_eq(habits(long_name, long_name, long_name), 0);
}
END_TEST

START_TEST(librdkafka_is_known_in_its_bindings)
{
    static const struct {
        const char *name;
        const char *version;
        bool is_version_2;
    } known[] = {{"librdkafka", "2.0.2", true},
                 {"librdkafka", "1.9.2", false},
                 {"confluent-kafka-python", "2.16.0-rdkafka-2.16.0", true},
                 {"confluent-kafka-python", "2.0.0-rdkafka-1.9.2", false},
                 {"confluent-kafka-go", "2.3.0", true},
                 {"confluent-kafka-dotnet", "2.3.0", true},
                 {"confluent-kafka-dotnet", "1.9.2", false},
                 {"confluent-kafka-javascript", "1.0.0-librdkafka-2.6.1", true},
                 {"karafka", "v2.4.0-rdkafka-ruby-v0.15.1-librdkafka-v2.3.0", true},
                 {"karafka", "v2.0.0-rdkafka-ruby-v0.12.0-librdkafka-v1.9.0", false},
                 {"node-rdkafka", "2.13.0", false}};
    for (size_t i = 0; i < ARRAY_LEN(known); i++) {
        unsigned found = habits(known[i].name, known[i].version, "orders");
        ck_assert_msg(found & HABIT_RAISES_EPOCH, "%s", known[i].name);
        ck_assert_msg(((found & HABIT_FINISHES_COMMITS) != 0) == known[i].is_version_2, "%s %s",
                      known[i].name, known[i].version);
    }
}
END_TEST

START_TEST(other_libraries_retry_and_have_no_habit_of_librdkafka)
{
    const unsigned found[] = {habits("apache-kafka-java", "3.9.1", "producer-1"),
                              habits("kgo", "v1.18.0", "kgo"), habits("sarama", "dev", "sarama"),
                              habits("kafka-python", "3.0.12", "kafka-python-producer-1"),
                              habits(NULL, NULL, "aiokafka-producer-1")};
    for (size_t i = 0; i < ARRAY_LEN(found); i++) {
        ck_assert(found[i] & HABIT_RETRIES_TXN_REQUESTS);
        ck_assert(!(found[i] & (HABIT_RAISES_EPOCH | HABIT_FINISHES_COMMITS)));
        ck_assert_int_eq(client_origin(found[i], 1).keeps_sequences, i == 3);
    }
    ck_assert(!(habits("kafka-python", "2.2.15", "") & HABIT_KEEPS_SEQUENCES));
}
END_TEST

START_TEST(versions_show_libraries_that_send_no_name)
{
    unsigned java = habits("apache-kafka-java", "2.4.1", "producer-1");
    unsigned first_0 = client_habits(SLICE_NULL, SLICE_NULL, SLICE_NULL, 0);
    ck_assert_uint_eq(client_habits_in(0, WIRE_API_PRODUCE, 7),
                      HABIT_RETRIES_BADLY | HABIT_SPREADS_RETRIES);
    ck_assert_uint_eq(client_habits_in(0, WIRE_API_PRODUCE, 8), 0);
    ck_assert_uint_eq(client_habits_in(java, WIRE_API_PRODUCE, 7), java);
    ck_assert(client_habits_in(first_0, WIRE_API_PRODUCE, 8) & HABIT_POOLS);
    ck_assert(client_habits_in(first_0, WIRE_API_END_TXN, 3) & HABIT_POOLS);
    ck_assert_uint_eq(client_habits_in(first_0, WIRE_API_END_TXN, 2), first_0);
    ck_assert_uint_eq(client_habits_in(0, WIRE_API_END_TXN, 3), 0);
    ck_assert_uint_eq(client_habits_in(0, WIRE_API_FETCH, 10), HABIT_FAILS_ON_EMPTY_RUN);
    ck_assert_uint_eq(client_habits_in(0, WIRE_API_FETCH, 4), HABIT_NEEDS_RECORD);
    ck_assert_uint_eq(client_habits_in(0, WIRE_API_FETCH, 11), 0);
}
END_TEST

UNIT_MAIN("habits", an_unknown_client_has_no_habit, librdkafka_is_known_in_its_bindings,
          other_libraries_retry_and_have_no_habit_of_librdkafka,
          versions_show_libraries_that_send_no_name)
