/* See exposure.h. */
#include "cli/client/admin/exposure.h"

#include <stdlib.h>

#include "base/grow.h"
#include "base/search.h"
#include "cli/client/admin/features.h"
#include "cli/client/admin/reassignments.h"
#include "health/exposure.h"
#include "metadata/security/acl.h"
#include "metadata/settings/settings.h"

enum { CONFIGS_VERSION = 4 };

#define RESULT struct wire_describe_configs_response_results
#define MOVES struct wire_list_partition_reassignments_response

static struct client_call call_for_settings(struct cli *cli, int32_t id)
{
    struct wire_describe_configs_request *request =
        wire_new(&wire_msg_describe_configs_request, &cli->arena);
    health_request_settings(id, &cli->arena, request);
    return *CLIENT_CALL(id, DESCRIBE_CONFIGS, CONFIGS_VERSION, request);
}

/* Each broker describes its own file, and one of them probes the controllers for theirs. Returns
 * false if that is refused. */
static bool read_nodes(struct cli *cli, struct health_facts *facts)
{
    size_t count = facts->broker_count = (size_t)cli->metadata->brokers_count;
    struct client_query *queries = ARENA_ARRAY(&cli->arena, count + 1, struct client_query);
    facts->brokers = ARENA_ARRAY(&cli->arena, count + 1, struct health_broker);
    for (size_t i = 0; i < count; i++) {
        facts->brokers[i].id = cli->metadata->brokers[i].node_id;
    }
    qsort(facts->brokers, count, sizeof *facts->brokers, order_i32); /* the id comes first */
    struct wire_describe_broker_stats_request probe = {.probe = true};
    const void *stats = NULL;
    enum err e =
        client_call_once(cli, CLIENT_CALL(CLIENT_ANY, DESCRIBE_BROKER_STATS, 0, &probe), &stats);
    facts->brokers->stats = e == ERR_NONE ? stats : NULL;
    if (e == ERR_NONE && facts->brokers->stats->error_code != ERR_NONE) {
        return false;
    }
    bool is_allowed = true;
    for (size_t i = 0; i < count; i++) {
        queries[i].call = call_for_settings(cli, facts->brokers[i].id);
    }
    client_begin_optional(cli);
    client_call_together(cli, queries, (int32_t)count);
    for (size_t i = 0; i < count; i++) {
        const struct wire_describe_configs_response *response = queries[i].response;
        if (queries[i].error == ERR_NONE && response->results_count == 1) {
            facts->brokers[i].settings = response->results;
            is_allowed &= response->results->error_code != ERR_CLUSTER_AUTHORIZATION_FAILED;
        }
    }
    return is_allowed;
}

/* Only then can it have replicas that a reassignment is adding, which Metadata lists as well. */
static bool is_behind(const struct wire_metadata_response_topics *t)
{
    bool is_any = false;
    for (int32_t i = 0; i < t->partitions_count; i++) {
        is_any |= t->partitions[i].isr_nodes_count < t->partitions[i].replica_nodes_count;
    }
    return is_any;
}

/* Returns NULL if no topic needs them, or if the controller does not respond soon. */
static const MOVES *ask_moves(struct cli *cli, int32_t broker)
{
    for (int32_t i = 0; i < cli->metadata->topics_count; i++) {
        if (is_behind(&cli->metadata->topics[i])) {
            struct wire_list_partition_reassignments_request all = {
                .timeout_ms = client_request_timeout_ms(cli), .topics_count = -1};
            const void *body = NULL;
            enum err e = client_call_once(
                cli, CLIENT_CALL(broker, LIST_PARTITION_REASSIGNMENTS, 0, &all), &body);
            const MOVES *moves = body;
            return e == ERR_NONE && moves->error_code == ERR_NONE ? moves : NULL;
        }
    }
    return NULL;
}

static struct health_topic topic_of(const struct wire_metadata_response_topics *t,
                                    const RESULT *described, const MOVES *moves)
{
    struct health_topic topic = {.name = t->name, .replicas = SIZE_MAX};
    health_read_values(described, topic.values);
    topic.is_known = topic.values[HEALTH_ONE_DISK].source != SETTINGS_SOURCE_UNKNOWN;
    for (int32_t i = 0; i < t->partitions_count; i++) {
        const struct wire_metadata_response_topics_partitions *p = &t->partitions[i];
        struct reassignment_move move = {.replicas.count = p->replica_nodes_count};
        if (p->isr_nodes_count < p->replica_nodes_count) {
            (void)reassignments_find(moves, t->name, p->partition_index, &move);
        }
        topic.replicas =
            min_size(topic.replicas, (size_t)(move.replicas.count - move.adding.count));
    }
    return topic;
}

/* Are the files known that can weaken the topic? Those of nodes that are down have no effect. */
static bool knows_files(const struct health_facts *facts, const struct health_basis *basis,
                        const struct health_topic *topic)
{
    int8_t elections = topic->values[HEALTH_LATE_REPLICA].source;
    bool knows_all = basis->knows_controllers || elections == SETTINGS_SOURCE_TOPIC ||
                     elections == SETTINGS_SOURCE_CLUSTER;
    for (size_t i = 0; i < facts->broker_count; i++) {
        const RESULT *settings = facts->brokers[i].settings;
        knows_all &= settings != NULL && settings->error_code == ERR_NONE;
    }
    return knows_all;
}

/* Fills `names` with the topics that have such a setting of their own. False: they are not known,
 * as with Apache Kafka. */
static bool list_overrides(struct cli *cli, struct map *names)
{
    int8_t type = HEALTH_RESOURCE_OVERRIDES;
    struct wire_list_config_resources_request request = {&type, 1};
    const void *body = NULL;
    enum err e =
        client_call_once(cli, CLIENT_CALL(CLIENT_ANY, LIST_CONFIG_RESOURCES, 1, &request), &body);
    const struct wire_list_config_resources_response *listed = body;
    bool is_known = e == ERR_NONE && listed->error_code == ERR_NONE;
    for (int32_t i = 0; is_known && i < listed->config_resources_count; i++) {
        map_put(names, listed->config_resources[i].resource_name, cli);
    }
    return is_known;
}

/* Each denial would be a line of the broker's audit log. */
static bool may_describe(const struct wire_metadata_response_topics *t)
{
    return !slice_is_null(t->name) &&
           (t->topic_authorized_operations == INT32_MIN ||
            (t->topic_authorized_operations & 1 << METADATA_OPERATION_DESCRIBE_CONFIGS) != 0);
}

/* Returns for each topic the one whose description holds for it, or null, and adds those to
 * `chosen`. One topic stands for all that have no setting of their own. */
static const struct slice *choose_topics(struct cli *cli, struct wire_metadata_response *chosen)
{
    const struct wire_metadata_response *all = cli->metadata;
    struct slice *names = ARENA_ARRAY(&cli->arena, (size_t)all->topics_count, struct slice);
    struct slice plain = SLICE_NULL;
    struct map overrides = {0};
    bool may_any = false;
    for (int32_t i = 0; i < all->topics_count; i++) {
        may_any |= may_describe(&all->topics[i]);
    }
    bool is_known = may_any && list_overrides(cli, &overrides);
    for (int32_t i = 0; i < all->topics_count; i++) {
        const struct wire_metadata_response_topics *t = &all->topics[i];
        if (may_describe(t)) {
            bool is_plain = is_known && map_get(&overrides, t->name) == NULL;
            plain = is_plain && slice_is_null(plain) ? t->name : plain;
            names[i] = is_plain ? plain : t->name;
        }
        if (!slice_is_null(names[i]) && slice_eq(names[i], t->name)) {
            chosen->topics = GROW(&cli->arena, chosen->topics, chosen->topics_count);
            chosen->topics[chosen->topics_count++] = *t;
        }
    }
    map_fini(&overrides);
    return names;
}

/* A topic without a visible cause is "unknown" instead of "nothing" if:
 * - the caller may not read the settings of the topic and the cluster;
 * - an unfenced broker does not respond, which delays the result by two to four seconds;
 * - the topic is under-replicated while no controller responds, since a replica that is still
 *   being added does not count;
 * - no controller responds, or one runs Apache Kafka, which does not report its file. That does not
 *   matter if the topic or the cluster stores unclean.leader.election.enable=false. */
const struct slice *exposure_of_topics(struct cli *cli)
{
    cluster_ask_operations(cli);
    const struct wire_metadata_response *metadata = cli->metadata;
    struct slice *texts =
        ARENA_ARRAY(&cli->arena, (size_t)metadata->topics_count + 1, struct slice);
    if (metadata->topics_count == 0) {
        return texts;
    }
    struct health_facts facts = {0};
    health_read_features(features_ask(cli, CLIENT_ANY), &facts);
    struct wire_metadata_response chosen = {0};
    const struct slice *names = choose_topics(cli, &chosen);
    struct wire_describe_configs_request request = {0};
    health_request_values(&chosen, &cli->arena, &request);
    const void *body = NULL;
    enum err e = client_call_once(
        cli, CLIENT_CALL(CLIENT_ANY, DESCRIBE_CONFIGS, CONFIGS_VERSION, &request), &body);
    const struct wire_describe_configs_response *response = body;
    struct map described = {0};
    bool sees_any = false; /* else no further request is made only to be denied and audited */
    for (int32_t i = 0; e == ERR_NONE && i < response->results_count; i++) {
        map_put(&described, response->results[i].resource_name, &response->results[i]);
        sees_any |= response->results[i].error_code == ERR_NONE;
    }
    bool sees_nodes = sees_any && read_nodes(cli, &facts);
    size_t at = 0; /* of a broker that responds */
    while (at + 1 < facts.broker_count && facts.brokers[at].settings == NULL) {
        at++;
    }
    const MOVES *moves = sees_nodes ? ask_moves(cli, facts.brokers[at].id) : NULL;
    struct health_basis basis =
        health_basis_of(&(struct health_site){.facts = &facts}, &cli->arena);
    for (int32_t i = 0; i < metadata->topics_count; i++) {
        const struct wire_metadata_response_topics *t = &metadata->topics[i];
        const RESULT *settings = slice_is_null(names[i]) ? NULL : map_get(&described, names[i]);
        struct health_topic topic = topic_of(t, settings, moves);
        struct health_exposure exposure = health_exposure_of(&basis, &topic);
        bool is_sure = topic.is_known && sees_nodes && knows_files(&facts, &basis, &topic) &&
                       (moves != NULL || !is_behind(t));
        texts[i] = slice_str(is_sure ? "nothing" : "unknown");
        if (topic.is_known && exposure.is_exposed) {
            struct buf text = {0};
            health_put_exposure(&exposure, &text);
            texts[i] = arena_take(&cli->arena, &text);
        }
    }
    map_fini(&described);
    return texts;
}
