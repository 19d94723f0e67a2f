/* What kafka-topics --describe prints; see describe.h. */
#include "cli/kafka/topics/describe.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/text.h"
#include "cli/client/admin/configs.h"
#include "cli/kafka/java_order.h"
#include "cli/client/admin/reassignments.h"
#include "cli/client/admin/topics.h"
#include "metadata/metadata.h"

/* As DescribeTopicPartitions (KIP-966) has them; partitions without ELR have −1 of them. */
#define TOPIC struct wire_describe_topic_partitions_response_topics
#define PARTITION struct wire_describe_topic_partitions_response_topics_partitions

/* Everything about one topic. */
struct described {
    struct slice name;
    TOPIC details;
    const struct wire_describe_configs_response_results *configs;
    const struct wire_list_partition_reassignments_response *moves; /* NULL: not told */
};

/* ---- asking ---- */

/* What Metadata tells, for brokers that have nothing better. */
static TOPIC *pages_of_metadata(struct cli *cli)
{
    TOPIC *pages = arena_array(&cli->arena, (size_t)cli->metadata->topics_count + 1, sizeof *pages);
    for (int32_t i = 0; i < cli->metadata->topics_count; i++) {
        const struct wire_metadata_response_topics *from = &cli->metadata->topics[i];
        pages[i] = (TOPIC){.error_code = from->error_code,
                           .name = from->name,
                           .topic_id = from->topic_id,
                           .partitions_count = from->partitions_count};
        pages[i].partitions =
            arena_array(&cli->arena, (size_t)from->partitions_count + 1, sizeof(PARTITION));
        for (int32_t k = 0; k < from->partitions_count; k++) {
            const struct wire_metadata_response_topics_partitions *p = &from->partitions[k];
            pages[i].partitions[k] = (PARTITION){.partition_index = p->partition_index,
                                                 .leader_id = p->leader_id,
                                                 .replica_nodes = p->replica_nodes,
                                                 .replica_nodes_count = p->replica_nodes_count,
                                                 .isr_nodes = p->isr_nodes,
                                                 .isr_nodes_count = p->isr_nodes_count,
                                                 .eligible_leader_replicas_count = -1,
                                                 .last_known_elr_count = -1};
        }
    }
    return pages;
}

static void ask_details(struct cli *cli, struct described *all, struct slice *names, int32_t count)
{
    struct map found = {0};
    enum err e = topics_read_pages(cli, names, count, &found);
    if (e == ERR_UNSUPPORTED_VERSION) {
        cluster_ask(cli, names, count);
        TOPIC *pages = pages_of_metadata(cli);
        for (int32_t i = 0; i < cli->metadata->topics_count; i++) {
            map_put(&found, pages[i].name, &pages[i]);
        }
        e = ERR_NONE;
    }
    for (int32_t i = 0; i < count; i++) {
        const TOPIC *topic = map_get(&found, names[i]);
        all[i].details = topic == NULL ? all[i].details : *topic;
    }
    map_fini(&found);
    ask_need(cli, NULL, e);
}

static int compare_partitions(const void *a, const void *b)
{
    const PARTITION *x = a;
    const PARTITION *y = b;
    return x->partition_index - y->partition_index;
}

static struct described *ask(struct cli *cli, struct slice *names, int32_t count)
{
    struct described *all = ARENA_ARRAY(&cli->arena, (size_t)count + 1, struct described);
    struct configs_resource *resources =
        ARENA_ARRAY(&cli->arena, (size_t)count + 1, struct configs_resource);
    for (int32_t i = 0; i < count; i++) {
        all[i].name = names[i];
        all[i].details.error_code = ERR_UNKNOWN_TOPIC_OR_PARTITION;
        resources[i] = (struct configs_resource){METADATA_CONFIG_TOPIC, names[i]};
    }
    if (count > 0) {
        ask_details(cli, all, names, count);
    }
    for (int32_t i = 0; i < count; i++) {
        TOPIC *topic = &all[i].details;
        if (topic->error_code != 0) {
            ask_fail(cli, NULL, (enum err)topic->error_code);
        }
        if (topic->partitions_count > 0) {
            qsort(topic->partitions, (size_t)topic->partitions_count, sizeof *topic->partitions,
                  compare_partitions);
        }
    }
    const struct wire_describe_configs_response *configs;
    const struct wire_list_partition_reassignments_response *moves;
    enum err e = configs_describe(
        cli, "topics", &(struct configs_question){.resources = resources, .count = count},
        &configs);
    ask_need(cli, NULL, e);
    e = reassignments_list(cli, &moves);
    if (e != ERR_NONE && e != ERR_UNSUPPORTED_VERSION && e != ERR_CLUSTER_AUTHORIZATION_FAILED) {
        ask_fail(cli, NULL, e);
    }
    for (int32_t i = 0; i < count; i++) {
        all[i].configs = &configs->results[i];
        all[i].moves = e == ERR_NONE ? moves : NULL;
    }
    return all;
}

/* ---- settings ---- */

/* Defaults that nobody changed are not shown. */
static bool is_changed(const struct wire_describe_configs_response_results_configs *config)
{
    return config->config_source != SETTINGS_SOURCE_DEFAULT;
}

static bool has_changed(const struct wire_describe_configs_response_results *configs)
{
    for (int32_t i = 0; i < configs->configs_count; i++) {
        if (is_changed(&configs->configs[i])) {
            return true;
        }
    }
    return false;
}

static void put_configs(const struct wire_describe_configs_response_results *configs,
                        struct buf *out)
{
    const char *comma = "";
    java_sort(configs->configs, (size_t)configs->configs_count, sizeof *configs->configs,
              JAVA_STRING, JAVA_CAPACITY);
    for (int32_t i = 0; i < configs->configs_count; i++) {
        if (is_changed(&configs->configs[i])) {
            buf_printf(out, "%s%.*s=%.*s", comma, SLICE_ARG(configs->configs[i].name),
                       SLICE_ARG(configs->configs[i].value));
            comma = ",";
        }
    }
}

static int64_t min_isr(const struct wire_describe_configs_response_results *configs)
{
    int64_t value = 1;
    for (int32_t i = 0; i < configs->configs_count; i++) {
        if (slice_eq_str(configs->configs[i].name, "min.insync.replicas")) {
            (void)text_signed(configs->configs[i].value, &value);
        }
    }
    return value;
}

/* ---- partitions ---- */

static bool contains(const struct broker_ids *list, int32_t id)
{
    return metadata_ids_contain((struct metadata_ids){list->ids, (size_t)max_i64(list->count, 0)},
                                id);
}

/* Those that are only on their way in do not count. */
static int32_t replication_factor(const PARTITION *p, const struct reassignment_move *move)
{
    bool moves = false;
    for (int32_t i = 0; move != NULL && i < p->replica_nodes_count; i++) {
        int32_t id = p->replica_nodes[i];
        moves = moves || contains(&move->adding, id) || contains(&move->removing, id);
    }
    return moves ? move->replicas.count - move->adding.count : p->replica_nodes_count;
}

static void put_partition(struct cli *cli, const struct described *d, const PARTITION *p,
                          const struct reassignment_move *move, struct buf *out)
{
    const char *leader = p->leader_id < 0 ? "none" : tool_ids(cli, &p->leader_id, 1);
    buf_printf(out, "\tTopic: %.*s\tPartition: %" PRId32 "\tLeader: %s\tReplicas: %s\tIsr: %s",
               SLICE_ARG(d->name), p->partition_index, leader,
               tool_ids(cli, p->replica_nodes, p->replica_nodes_count),
               tool_ids(cli, p->isr_nodes, p->isr_nodes_count));
    if (move != NULL) {
        buf_printf(out, "\tAdding Replicas: %s\tRemoving Replicas: %s",
                   tool_ids(cli, move->adding.ids, move->adding.count),
                   tool_ids(cli, move->removing.ids, move->removing.count));
    }
    int32_t elr = p->eligible_leader_replicas_count;
    int32_t last = p->last_known_elr_count;
    buf_printf(out, "\tElr: %s\tLastKnownElr: %s\n",
               elr < 0 ? "N/A" : tool_ids(cli, p->eligible_leader_replicas, elr),
               last < 0 ? "N/A" : tool_ids(cli, p->last_known_elr, last));
}

static bool is_wanted(struct cli *cli, const struct described *d, const PARTITION *p,
                      const struct reassignment_move *move)
{
    int64_t isr = p->isr_nodes_count;
    bool has_leader = p->leader_id >= 0;
    return (cli_has(cli, "under-replicated-partitions") && replication_factor(p, move) > isr) ||
           (cli_has(cli, "unavailable-partitions") &&
            (!has_leader || !client_has_node(cli, p->leader_id))) ||
           (cli_has(cli, "under-min-isr-partitions") &&
            (!has_leader || isr < min_isr(d->configs))) ||
           (cli_has(cli, "at-min-isr-partitions") && isr == min_isr(d->configs));
}

/* ---- topics ---- */

static void put_topic(const struct described *d, struct buf *out)
{
    const TOPIC *topic = &d->details;
    buf_printf(out, "Topic: %.*s", SLICE_ARG(d->name));
    if (!uuid_is_zero(topic->topic_id)) {
        buf_printf(out, "\tTopicId: %s", uuid_text(topic->topic_id).text);
    }
    int32_t replicas = 0;
    if (topic->partitions_count > 0) {
        struct reassignment_move move;
        const PARTITION *first = topic->partitions;
        bool moves = reassignments_find(d->moves, d->name, first->partition_index, &move);
        replicas = replication_factor(first, moves ? &move : NULL);
    }
    buf_printf(out, "\tPartitionCount: %" PRId32 "\tReplicationFactor: %" PRId32 "\tConfigs: ",
               topic->partitions_count, replicas);
    put_configs(d->configs, out);
    buf_put_str(out, "\n");
}

static void put_described(struct cli *cli, const struct described *d, struct buf *out)
{
    bool only_some = tool_count(cli, "under-replicated-partitions,unavailable-partitions,"
                                     "under-min-isr-partitions,at-min-isr-partitions") > 0;
    bool only_topics = cli_has(cli, "topics-with-overrides");
    if (!only_some && (!only_topics || has_changed(d->configs))) {
        put_topic(d, out);
    }
    for (int32_t i = 0; i < d->details.partitions_count && !only_topics; i++) {
        const PARTITION *p = &d->details.partitions[i];
        struct reassignment_move found;
        bool moves = reassignments_find(d->moves, d->name, p->partition_index, &found);
        const struct reassignment_move *move = moves ? &found : NULL;
        if (!only_some || is_wanted(cli, d, p, move)) {
            put_partition(cli, d, p, move, out);
        }
    }
}

void topics_describe(struct cli *cli, struct slice *names, int32_t count)
{
    struct buf out = {0};
    java_sort(names, (size_t)count, sizeof *names, JAVA_STRING, (size_t)count);
    const struct described *all = ask(cli, names, count);
    for (int32_t i = 0; i < count; i++) {
        put_described(cli, &all[i], &out);
    }
    cli_print(cli, &out);
}
