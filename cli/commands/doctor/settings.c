/* craft doctor: settings that differ between brokers, and topics that cannot lose a broker. */
#include "cli/client/admin/configs.h"
#include "cli/commands/doctor/subjects.h"
#include "metadata/metadata.h"

/* What each node has its own value of. */
static const char *const own[] = {"advertised.listeners",
                                  "broker.id",
                                  "broker.rack",
                                  "controller.quorum.bootstrap.servers",
                                  "cordoned.log.dirs",
                                  "craft.http.listener",
                                  "listeners",
                                  "log.dir",
                                  "log.dirs",
                                  "metadata.log.dir",
                                  "node.id",
                                  "process.roles"};

static bool is_own(struct slice name)
{
    static const char listener[] = "listener.name.";
    static const char tls[] = "ssl.";
    for (size_t i = 0; i < ARRAY_LEN(own); i++) {
        if (slice_eq_str(name, own[i])) {
            return true;
        }
    }
    return (name.len > strlen(listener) && memcmp(name.data, listener, strlen(listener)) == 0) ||
           (name.len > strlen(tls) && memcmp(name.data, tls, strlen(tls)) == 0);
}

#define RESULT struct wire_describe_configs_response_results

static const RESULT *ask(struct cli *cli, int32_t broker)
{
    char *name = arena_printf(&cli->arena, "%" PRId32, broker);
    struct configs_resource resource = {METADATA_CONFIG_BROKER, slice_str(name)};
    struct configs_question question = {.resources = &resource, .count = 1};
    const struct wire_describe_configs_response *answer;
    return configs_describe(cli, name, &question, &answer) == ERR_NONE ? &answer->results[0] : NULL;
}

static struct slice value_of(const RESULT *result, struct slice name)
{
    for (int32_t i = 0; i < result->configs_count; i++) {
        if (slice_eq(result->configs[i].name, name)) {
            return result->configs[i].value;
        }
    }
    return SLICE_NULL;
}

static void compare(struct doctor *d, const RESULT *first, const RESULT *other,
                    struct finding *found)
{
    for (int32_t i = 0; i < first->configs_count; i++) {
        struct slice name = first->configs[i].name;
        struct slice a = first->configs[i].value;
        struct slice b = value_of(other, name);
        bool same = slice_is_null(a) ? slice_is_null(b) : !slice_is_null(b) && slice_eq(a, b);
        if (same || is_own(name)) {
            continue;
        }
        struct finding f = *found;
        f.verdict = DOCTOR_DOUBTFUL;
        f.text = arena_printf(&d->cli->arena,
                              "%.*s is \"%.*s\" on broker %.*s and \"%.*s\" on broker %.*s",
                              SLICE_ARG(name), SLICE_ARG(a), SLICE_ARG(first->resource_name),
                              SLICE_ARG(b), SLICE_ARG(other->resource_name));
        f.advice = "what a client gets depends on the broker: give all of them the same value, in "
                   "their files or by craft config set";
        doctor_add(d, &f);
        found->text = NULL; /* they are not alike */
    }
}

void doctor_settings(struct doctor *d)
{
    struct finding f = {.check = "settings", .target = "all brokers", .start_ms = doctor_begin(d)};
    const struct wire_metadata_response *metadata = d->cli->metadata;
    const RESULT *first = NULL;
    f.text = "the brokers have the same";
    for (int32_t i = 0; i < metadata->brokers_count; i++) {
        const RESULT *result = ask(d->cli, metadata->brokers[i].node_id);
        if (result == NULL) {
            continue; /* that it cannot be reached is told by another check */
        }
        if (first == NULL) {
            first = result;
        } else {
            compare(d, first, result, &f);
        }
    }
    if (f.text != NULL) {
        doctor_add(d, &f);
    }
}

/* ---- topics ---- */

/* Fewer replicas than min.insync.replicas take no write; as many, none while one is away. */
static int64_t min_isr_of(const RESULT *result)
{
    struct slice text = value_of(result, slice_str("min.insync.replicas"));
    int64_t number;
    return args_parse_number(text, &number) ? number : 1;
}

static void judge_topic(struct doctor *d, const struct wire_metadata_response_topics *topic,
                        int64_t min_isr, struct finding *all)
{
    int32_t replicas = topic->partitions_count == 0 ? 0 : topic->partitions[0].replica_nodes_count;
    if (replicas <= 1 || min_isr < replicas) {
        return;
    }
    struct finding f = {.check = "replicas", .start_ms = all->start_ms};
    f.target = arena_str(&d->cli->arena, topic->name);
    f.verdict = DOCTOR_DOUBTFUL;
    f.text = arena_printf(&d->cli->arena,
                          "min.insync.replicas is %" PRId64 " of %" PRId32
                          " replicas: without one broker it takes no writes with acks=all",
                          min_isr, replicas);
    f.advice =
        arena_printf(&d->cli->arena, "craft config set topic %s min.insync.replicas=%" PRId32,
                     f.target, replicas - 1);
    doctor_add(d, &f);
    all->text = NULL;
}

/* One replica may be intended, so it is reported without a warning. */
static const char *summary_of(struct doctor *d)
{
    const struct wire_metadata_response *metadata = d->cli->metadata;
    struct slice example = SLICE_NULL;
    int32_t count = 0;
    for (int32_t i = 0; i < metadata->topics_count; i++) {
        const struct wire_metadata_response_topics *topic = &metadata->topics[i];
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            if (topic->partitions[k].replica_nodes_count == 1) {
                example = topic->name;
                count++;
            }
        }
    }
    if (count == 0) {
        return "each may lose a broker";
    }
    return arena_printf(&d->cli->arena,
                        "partitions with only one replica: %" PRId32 ", for example in %.*s", count,
                        SLICE_ARG(example));
}

void doctor_topics(struct doctor *d)
{
    struct finding f = {.check = "replicas", .target = "all topics", .start_ms = doctor_begin(d)};
    const struct wire_metadata_response *metadata = d->cli->metadata;
    struct configs_resource *resources =
        ARENA_ARRAY(&d->cli->arena, (size_t)metadata->topics_count + 1, struct configs_resource);
    for (int32_t i = 0; i < metadata->topics_count; i++) {
        resources[i] = (struct configs_resource){METADATA_CONFIG_TOPIC, metadata->topics[i].name};
    }
    struct configs_question question = {.resources = resources, .count = metadata->topics_count};
    const struct wire_describe_configs_response *answer;
    if (metadata->topics_count == 0) {
        return;
    }
    enum err e = configs_describe(d->cli, NULL, &question, &answer);
    if (e != ERR_NONE) {
        doctor_add_failure(d, &f, e);
        return;
    }
    f.text = summary_of(d);
    for (int32_t i = 0; i < metadata->topics_count; i++) {
        judge_topic(d, &metadata->topics[i], min_isr_of(&answer->results[i]), &f);
    }
    if (f.text != NULL) {
        doctor_add(d, &f);
    }
}
