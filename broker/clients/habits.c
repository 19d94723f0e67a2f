/* The table of client libraries; see habits.h. */
#include "broker/clients/habits.h"

#include <fnmatch.h>
#include <stdio.h>

enum {
    READS_ANY_LOG = HABIT_SORTS_ABORTED | HABIT_PASSES_EMPTY,
    LIBRDKAFKA = HABIT_SEEKS_LEADER_LATE | HABIT_CACHES_COORDINATOR | HABIT_RETRIES_TXN_REQUESTS |
                 HABIT_RAISES_EPOCH | HABIT_KEEPS_TIMESTAMPS | HABIT_DROPS_OFFSET_FETCH |
                 READS_ANY_LOG,
    LIBRDKAFKA_2 = HABIT_FINISHES_COMMITS
};

/* The texts are patterns of fnmatch(), and NULL matches all. Every matching row adds its habits. */
static const struct {
    const char *name;
    const char *version;
    const char *client_id;
    bool is_version_0; /* the ApiVersions request must be */
    unsigned habits;
} LIBRARIES[] = {
    {.name = "*rdkafka*", .habits = LIBRDKAFKA},
    {.name = "confluent-kafka-?*", .habits = LIBRDKAFKA},
    {.version = "*rdkafka*", .habits = LIBRDKAFKA},
    {.name = "librdkafka", .version = "[2-9].*", .habits = LIBRDKAFKA_2},
    {.name = "confluent-kafka-go", .version = "[2-9].*", .habits = LIBRDKAFKA_2},
    {.name = "confluent-kafka-dotnet", .version = "[2-9].*", .habits = LIBRDKAFKA_2},
    {.version = "*rdkafka-[2-9].*", .habits = LIBRDKAFKA_2},
    {.version = "*librdkafka-v[2-9].*", .habits = LIBRDKAFKA_2}, /* Karafka */
    {.name = "apache-kafka-java", .habits = HABIT_RETRIES_TXN_REQUESTS | READS_ANY_LOG},
    {.name = "kgo", .habits = HABIT_RETRIES_TXN_REQUESTS | READS_ANY_LOG}, /* franz-go */
    {.name = "sarama",
     .habits = HABIT_RETRIES_TXN_REQUESTS | HABIT_REORDERS_RETRIES | READS_ANY_LOG},
    {.name = "kafka-python", .habits = HABIT_RETRIES_TXN_REQUESTS | HABIT_SORTS_ABORTED},
    {.client_id = "aiokafka-*", .habits = HABIT_RETRIES_TXN_REQUESTS | HABIT_SORTS_ABORTED},
    {.is_version_0 = true, .habits = HABIT_MAY_POOL}, /* kafka-go */
};

static bool matches(const char *pattern, struct slice text)
{
    if (pattern == NULL || text.len == 0) {
        return pattern == NULL;
    }
    char start[256];
    snprintf(start, sizeof start, "%.*s", SLICE_ARG(text));
    return fnmatch(pattern, start, 0) == 0;
}

unsigned client_habits(struct slice name, struct slice version, struct slice client_id,
                       int16_t api_version)
{
    unsigned habits = 0;
    for (size_t i = 0; i < ARRAY_LEN(LIBRARIES); i++) {
        if (matches(LIBRARIES[i].name, name) && matches(LIBRARIES[i].version, version) &&
            matches(LIBRARIES[i].client_id, client_id) &&
            (!LIBRARIES[i].is_version_0 || api_version == 0)) {
            habits |= LIBRARIES[i].habits;
        }
    }
    return habits;
}
