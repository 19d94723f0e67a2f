/* craft topic describe: partitions, replicas and settings of topics. */
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/uuid.h"
#include "cli/client/admin/configs.h"
#include "cli/client/admin/log_dirs.h"
#include "cli/client/admin/topics.h"

enum { START, LOCAL_START, LAST_TIERED, END, OFFSET_KINDS };

/* What was requested for all topics together. */
struct description {
    const struct wire_metadata_response_topics **topics;
    struct map configs; /* the results of DescribeConfigs, by topic */
    struct map details; /* of topics_read_pages() */
    struct parts offsets[OFFSET_KINDS];
    struct log_dir_sizes sizes;
};

/* ---- which topics ---- */

static void refresh(struct cli *cli)
{
    int count = cli->args.word_count;
    struct slice *names = ARENA_ARRAY(&cli->arena, (size_t)count + 1, struct slice);
    for (int i = 0; i < count; i++) {
        names[i] = slice_str(cli->args.words[i]);
    }
    cluster_ask(cli, count == 0 ? NULL : names, count);
    for (int i = 0; i < count; i++) {
        const struct wire_metadata_response_topics *topic = cluster_find(cli, names[i]);
        enum err e = topic == NULL ? ERR_UNKNOWN_TOPIC_OR_PARTITION : (enum err)topic->error_code;
        if (e != ERR_NONE) {
            cli_complain(cli, "%s: %s", cli->args.words[i], err_text(e));
        }
    }
}

/* ---- settings ---- */

/* Without a message, settings that could not be read would look like none. Describing a topic does
 * not need the permission to read them, and a topic may be deleted meanwhile: neither fails. */
static void report_unread(struct cli *cli,
                          const struct wire_describe_configs_response_results *result)
{
    enum err e = (enum err)result->error_code;
    if (e != ERR_NONE) {
        cli_say(cli, "the settings of %.*s are not shown: %s", SLICE_ARG(result->resource_name),
                err_text(e));
        cli->has_failed |=
            e != ERR_TOPIC_AUTHORIZATION_FAILED && e != ERR_UNKNOWN_TOPIC_OR_PARTITION;
    }
}

/* Reads the settings of all topics, or complains. */
static void ask_configs(struct cli *cli, struct map *out)
{
    int32_t count = cli->metadata->topics_count;
    struct configs_resource *resources =
        ARENA_ARRAY(&cli->arena, (size_t)count + 1, struct configs_resource);
    struct configs_question question = {.resources = resources};
    for (int32_t i = 0; i < count; i++) {
        if (cli->metadata->topics[i].error_code == 0) {
            resources[question.count++] =
                (struct configs_resource){METADATA_CONFIG_TOPIC, cli->metadata->topics[i].name};
        }
    }
    const struct wire_describe_configs_response *response;
    enum err e = configs_describe(cli, NULL, &question, &response);
    if (e != ERR_NONE) {
        ask_complain(cli, NULL, e);
        cli_say(cli, "the settings are not shown");
        return;
    }
    for (int32_t i = 0; i < response->results_count; i++) {
        report_unread(cli, &response->results[i]);
        map_put(out, response->results[i].resource_name, &response->results[i]);
    }
}

/* Those that were set for this topic. */
static json_t *configs_of(const struct map *configs, struct slice name)
{
    json_t *json = json_object();
    const struct wire_describe_configs_response_results *result = map_get(configs, name);
    for (int32_t k = 0; result != NULL && k < result->configs_count; k++) {
        const struct wire_describe_configs_response_results_configs *config = &result->configs[k];
        if (config->config_source == SETTINGS_SOURCE_TOPIC) {
            json_t *key = table_json_text(config->name);
            json_object_set_new(json, json_string_value(key), table_json_text(config->value));
            json_decref(key);
        }
    }
    return json;
}

/* ---- eligible leader replicas (KIP-966) ---- */

#define DETAILS struct wire_describe_topic_partitions_response_topics_partitions

static void ask_details(struct cli *cli, struct description *all)
{
    struct slice *names =
        ARENA_ARRAY(&cli->arena, (size_t)cli->metadata->topics_count + 1, struct slice);
    int32_t count = 0;
    for (const struct wire_metadata_response_topics **at = all->topics; *at != NULL; at++) {
        names[count] = (*at)->name;
        count += (*at)->error_code == 0;
    }
    enum err e = topics_read_pages(cli, names, count, &all->details);
    if (e != ERR_NONE && e != ERR_UNSUPPORTED_VERSION) {
        cli_say(cli, "eligible leader replicas are not shown: %s", client_cause(cli, e));
    }
}

/* Returns a topic's partitions by number. Those that were not described are empty. */
static const DETAILS *details_of(struct cli *cli, const struct wire_metadata_response_topics *topic)
{
    const struct description *all = cli->state;
    const struct wire_describe_topic_partitions_response_topics *found =
        map_get(&all->details, topic->name);
    DETAILS *details = ARENA_ARRAY(&cli->arena, (size_t)topic->partitions_count + 1, DETAILS);
    for (int32_t i = 0; found != NULL && i < found->partitions_count; i++) {
        const DETAILS *p = &found->partitions[i];
        if (p->partition_index >= 0 && p->partition_index < topic->partitions_count) {
            details[p->partition_index] = *p;
        }
    }
    return details;
}

/* ---- rows ---- */

static const struct table_column columns[] = {
    {"TOPIC", "topic", TABLE_TEXT},
    {"PARTITION", "partition", TABLE_NUMBER},
    {"LEADER", "leader", TABLE_NUMBER},
    {"EPOCH", "leaderEpoch", TABLE_NUMBER},
    {"REPLICAS", "replicas", TABLE_LIST},
    {"ISR", "isr", TABLE_LIST},
    {"OFFLINE", "offlineReplicas", TABLE_LIST},
    {"ELR", "eligibleLeaderReplicas", TABLE_LIST},
    {"LAST ELR", "lastKnownElr", TABLE_LIST},
    {"START", "startOffset", TABLE_NUMBER},
    {"END", "endOffset", TABLE_NUMBER},
    {"BYTES", "bytes", TABLE_NUMBER},
};

static bool is_wanted(const struct cli *cli,
                      const struct wire_metadata_response_topics_partitions *p)
{
    if (cli_has(cli, "unavailable")) {
        return p->leader_id < 0;
    }
    return !cli_has(cli, "under-replicated") || p->isr_nodes_count < p->replica_nodes_count;
}

#define PARTITION(p) \
    (p)->partition_index, (p)->leader_id, (p)->leader_epoch, \
        table_cell_list((p)->replica_nodes, (p)->replica_nodes_count), \
        table_cell_list((p)->isr_nodes, (p)->isr_nodes_count), \
        table_cell_list((p)->offline_replicas, (p)->offline_replicas_count)

/* The columns that are not always there. */
enum { ELR_COLUMN = 7, START_COLUMN = 9 };

#define IDS(ids, count) table_cell_list(ids, (int32_t)max_i64(count, 0))
#define ELR(d) \
    IDS((d)->eligible_leader_replicas, (d)->eligible_leader_replicas_count), \
        IDS((d)->last_known_elr, (d)->last_known_elr_count)

/* A topic, and what is known of its partitions besides. */
struct described {
    const struct wire_metadata_response_topics *topic;
    const DETAILS *details;
    bool has_elr;
};

static struct described look_at(struct cli *cli, const struct wire_metadata_response_topics *topic)
{
    struct described d = {.topic = topic, .details = details_of(cli, topic)};
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        d.has_elr = d.has_elr || d.details[i].eligible_leader_replicas_count > 0 ||
                    d.details[i].last_known_elr_count > 0;
    }
    return d;
}

/* Offsets and sizes need every leader, so scripts and searches for faults have to ask for them. */
static bool shows_offsets(const struct cli *cli)
{
    return cli_has(cli, "offsets") ||
           (cli->format == TABLE_FOR_PEOPLE && cli->args.word_count > 0 &&
            !cli_has(cli, "unavailable") && !cli_has(cli, "under-replicated"));
}

static bool shows_tiers(const struct cli *cli, struct slice topic)
{
    const struct description *all = cli->state;
    json_t *configs = configs_of(&all->configs, topic);
    const char *value = json_string_value(json_object_get(configs, "remote.storage.enable"));
    bool is_tiered = value != NULL && strcasecmp(value, "true") == 0;
    json_decref(configs);
    return is_tiered && !cli_has(cli, "unavailable") && !cli_has(cli, "under-replicated");
}

static void ask_offsets(struct cli *cli, struct description *all)
{
    static const int64_t times[] = {CLUSTER_EARLIEST, CLUSTER_EARLIEST_LOCAL, CLUSTER_LATEST_TIERED,
                                    CLUSTER_LATEST};
    for (const struct wire_metadata_response_topics **at = all->topics; *at != NULL; at++) {
        bool is_tiered = shows_tiers(cli, (*at)->name);
        for (int kind = 0; kind < OFFSET_KINDS; kind++) {
            bool is_shown = is_tiered || (shows_offsets(cli) && (kind == START || kind == END));
            for (int32_t i = 0; is_shown && i < (*at)->partitions_count; i++) {
                if ((*at)->partitions[i].leader_id >= 0) {
                    parts_add(&all->offsets[kind], &cli->arena, (*at)->name,
                              (*at)->partitions[i].partition_index);
                }
            }
        }
    }
    if (!cli_has(cli, "offsets")) {
        client_begin_optional(cli);
    }
    for (int kind = 0; kind < OFFSET_KINDS; kind++) {
        parts_sort(&all->offsets[kind]);
        cluster_try_offsets(cli, &all->offsets[kind], times[kind]);
    }
}

/* Returns -1 if the leader has not reported it. */
static int64_t offset_of(const struct cli *cli, int kind, const struct part *key)
{
    struct description *all = cli->state;
    const struct parts *parts = &all->offsets[kind];
    const struct part *found = parts->count == 0 ? NULL
                                                 : bsearch(key, parts->items, (size_t)parts->count,
                                                           sizeof *key, parts_compare);
    return found == NULL ? -1 : found->offset;
}

/* Adds the rows of one topic, with all columns. */
static void add_rows(struct cli *cli, struct table *t, const struct described *d)
{
    struct description *all = cli->state;
    for (const struct wire_metadata_response_topics_partitions **at =
             cluster_partitions(cli, d->topic);
         *at != NULL; at++) {
        int32_t index = (*at)->partition_index;
        bool known = index >= 0 && index < d->topic->partitions_count;
        const DETAILS *details = &d->details[known ? index : d->topic->partitions_count];
        struct part key = {.topic = d->topic->name, .partition = index};
        int64_t end = shows_offsets(cli) ? offset_of(cli, END, &key) : -1;
        if (is_wanted(cli, *at)) {
            int64_t bytes = end >= 0 ? log_dirs_size(cli, &all->sizes, (*at)->leader_id, &key) : -1;
            TABLE_ROW(t, d->topic->name, PARTITION(*at), ELR(details),
                      table_cell_known(offset_of(cli, START, &key)), table_cell_known(end),
                      table_cell_known(bytes));
        }
    }
}

static void drop_columns(const struct cli *cli, struct table *t, bool has_elr)
{
    for (size_t i = ARRAY_LEN(columns); i-- > ELR_COLUMN;) {
        if (i >= START_COLUMN ? !shows_offsets(cli) : !has_elr) {
            table_drop(t, i);
        }
    }
}

/* ---- tiers ---- */

static const struct table_column tier_columns[] = {
    {"PARTITION", "partition", TABLE_NUMBER},
    {"START", "startOffset", TABLE_NUMBER},
    {"LOCAL START", "localStartOffset", TABLE_NUMBER},
    {"LAST TIERED", "lastTieredOffset", TABLE_NUMBER},
    {"END", "endOffset", TABLE_NUMBER},
};

/* Offsets that a leader does not tell stay empty; the table of partitions shows why. */
static void add_tier_rows(struct cli *cli, struct table *t,
                          const struct wire_metadata_response_topics *topic)
{
    for (const struct wire_metadata_response_topics_partitions **at =
             cluster_partitions(cli, topic);
         *at != NULL; at++) {
        struct part key = {.topic = topic->name, .partition = (*at)->partition_index};
        if ((*at)->leader_id >= 0) {
            TABLE_ROW(t, key.partition, table_cell_known(offset_of(cli, START, &key)),
                      table_cell_known(offset_of(cli, LOCAL_START, &key)),
                      table_cell_known(offset_of(cli, LAST_TIERED, &key)),
                      table_cell_known(offset_of(cli, END, &key)));
        }
    }
}

/* ---- printing ---- */

static json_t *topic_json(const struct wire_metadata_response_topics *topic, json_t *configs,
                          const struct table *partitions)
{
    return json_pack("{s:o, s:s, s:b, s:O, s:o}", "name", table_json_text(topic->name), "topicId",
                     uuid_text(topic->topic_id).text, "internal", topic->is_internal, "configs",
                     configs, "partitions", table_json(partitions));
}

static void print_for_people(const struct wire_metadata_response_topics *topic, json_t *configs,
                             const struct table *partitions, struct buf *out)
{
    buf_printf(out, "%s%.*s  id %s", out->len == 0 ? "" : "\n", SLICE_ARG(topic->name),
               uuid_text(topic->topic_id).text);
    const char *key;
    json_t *value;
    json_object_foreach(configs, key, value)
    {
        buf_printf(out, "  %s=%s", key,
                   json_is_string(value) ? json_string_value(value) : "(not shown)");
    }
    buf_put_str(out, "\n");
    table_print(partitions, TABLE_FOR_PEOPLE, out);
}

/* Topics with their settings and partitions. People who ask for partitions with a fault do not want
 * to see topics that have none. */
static void print(struct cli *cli, struct buf *out)
{
    const struct description *all = cli->state;
    bool only_faults = cli_has(cli, "unavailable") || cli_has(cli, "under-replicated");
    json_t *root = json_array();
    for (const struct wire_metadata_response_topics **at = all->topics; *at != NULL; at++) {
        struct table t;
        struct table tiers;
        if ((*at)->error_code != 0) {
            continue;
        }
        struct described d = look_at(cli, *at);
        table_init(&t, columns, ARRAY_LEN(columns));
        add_rows(cli, &t, &d);
        drop_columns(cli, &t, d.has_elr);
        table_drop(&t, 0); /* the name is in the heading */
        json_t *own = configs_of(&all->configs, (*at)->name);
        table_init(&tiers, tier_columns, ARRAY_LEN(tier_columns));
        if (shows_tiers(cli, (*at)->name)) {
            add_tier_rows(cli, &tiers, *at);
        }
        if (cli->format == TABLE_JSON) {
            json_t *json = topic_json(*at, own, &t);
            if (tiers.count > 0) {
                json_object_set_new(json, "tiers", table_json(&tiers));
            }
            json_array_append_new(root, json);
        } else if (t.count > 0 || !only_faults) {
            print_for_people(*at, own, &t, out);
        }
        if (cli->format != TABLE_JSON && tiers.count > 0) {
            table_print(&tiers, TABLE_FOR_PEOPLE, out);
        }
        json_decref(own);
        table_fini(&tiers);
        table_fini(&t);
    }
    if (cli->format == TABLE_JSON) {
        table_print_json(root, out);
    } else {
        json_decref(root);
    }
}

static void print_tsv(struct cli *cli, struct buf *out)
{
    const struct description *all = cli->state;
    struct table t;
    table_init(&t, columns, ARRAY_LEN(columns));
    bool has_elr = false;
    for (const struct wire_metadata_response_topics **at = all->topics; *at != NULL; at++) {
        if ((*at)->error_code == 0) {
            struct described d = look_at(cli, *at);
            has_elr = has_elr || d.has_elr;
            add_rows(cli, &t, &d);
        }
    }
    drop_columns(cli, &t, has_elr);
    table_print(&t, TABLE_TSV, out);
    table_fini(&t);
}

/* ---- the command ---- */

static void describe(struct cli *cli)
{
    struct buf out = {0};
    struct description *all = cli->state = ARENA_NEW(&cli->arena, struct description);
    refresh(cli);
    all->topics = cluster_topics(cli);
    if (cli->format != TABLE_TSV) {
        ask_configs(cli, &all->configs);
    }
    ask_details(cli, all);
    ask_offsets(cli, all);
    (cli->format == TABLE_TSV ? print_tsv : print)(cli, &out);
    map_fini(&all->configs);
    map_fini(&all->details);
    cli_print(cli, &out);
    (void)client_name_silent(cli, "offsets and sizes");
}

static const struct args_option options[] = {
    ARGS_FLAG("under-replicated", "only partitions with an out-of-sync replica"),
    ARGS_FLAG("unavailable", "only partitions without a leader"),
    ARGS_FLAG("offsets", "also the start and end offsets, and the bytes on the\n"
                         "leader's disk; the default in a table of named topics"),
    {0}};

const struct cli_verb cli_topic_describe = {
    .name = "topic describe",
    .words = "[NAME…]",
    .uses = CLI_USES_FORMAT,
    .about = "Shows partitions, leaders, replicas and settings of topics",
    .more = "Without a name it shows all topics. Only topic-level overrides are listed.",
    .examples = "craft topic describe clicks {B}\n"
                "craft topic describe --under-replicated {B} --format tsv",
    .options = options,
    .ask = describe,
};
