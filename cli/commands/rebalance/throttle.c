/* Throttles of moves; see throttle.h. */
#include "cli/commands/rebalance/throttle.h"

const char *const throttle_rates[3] = {"leader.replication.throttled.rate",
                                       "follower.replication.throttled.rate",
                                       "replica.alter.log.dirs.io.max.bytes.per.second"};
const char *const throttle_lists[2] = {"leader.replication.throttled.replicas",
                                       "follower.replication.throttled.replicas"};

void throttle_alter(struct cli *cli, struct configs_resource resource, const char *const *names,
                    int count, struct slice value)
{
    struct configs_changes changes = {.resource = resource};
    for (int i = 0; i < count; i++) {
        configs_add(&changes, slice_str(names[i]), value, &cli->arena);
    }
    configs_alter(cli, arena_str(&cli->arena, resource.name), &changes);
}

static void alter_brokers(struct cli *cli, struct slice rate)
{
    for (int32_t i = 0; i < cli->metadata->brokers_count; i++) {
        const char *id = arena_printf(&cli->arena, "%" PRId32, cli->metadata->brokers[i].node_id);
        throttle_alter(cli, (struct configs_resource){METADATA_CONFIG_BROKER, slice_str(id)},
                       throttle_rates, 2, rate);
    }
}

void throttle_set(struct cli *cli, const struct parts *parts, const char *bytes_per_second)
{
    cluster_ask_brokers(cli);
    alter_brokers(cli, slice_str(bytes_per_second));
    for (int32_t i = 0; i < parts->count; i++) {
        struct slice topic = parts->items[i].topic;
        if (i == 0 || !slice_eq(topic, parts->items[i - 1].topic)) {
            throttle_alter(cli, (struct configs_resource){METADATA_CONFIG_TOPIC, topic},
                           throttle_lists, 2, slice_str("*"));
        }
    }
}

static bool is_throttled(const struct wire_describe_configs_response_results *topic)
{
    for (int32_t i = 0; i < topic->configs_count; i++) {
        if (topic->configs[i].config_source == SETTINGS_SOURCE_TOPIC &&
            (slice_eq_str(topic->configs[i].name, throttle_lists[0]) ||
             slice_eq_str(topic->configs[i].name, throttle_lists[1]))) {
            return true;
        }
    }
    return false;
}

void throttle_clear(struct cli *cli)
{
    cluster_ask(cli, NULL, 0);
    alter_brokers(cli, SLICE_NULL);
    struct configs_question question = {0};
    struct configs_resource *resources = arena_array(
        &cli->arena, (size_t)max_i64(cli->metadata->topics_count, 0) + 1, sizeof *resources);
    for (const struct wire_metadata_response_topics **at = cluster_topics(cli); *at != NULL; at++) {
        resources[question.count++] = (struct configs_resource){METADATA_CONFIG_TOPIC, (*at)->name};
    }
    question.resources = resources;
    const struct wire_describe_configs_response *answer;
    enum err e = question.count == 0 ? ERR_NONE : configs_describe(cli, NULL, &question, &answer);
    if (e != ERR_NONE) {
        ask_fail(cli, "settings of topics", e);
    }
    for (int32_t i = 0; i < question.count; i++) {
        if (is_throttled(&answer->results[i])) {
            throttle_alter(cli, resources[i], throttle_lists, 2, SLICE_NULL);
        }
    }
}
