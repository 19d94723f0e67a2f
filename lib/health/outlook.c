/* See outlook.h. */
#include "health/outlook.h"

#include "health/private.h"
#include "metadata/defaults.h"
#include "metadata/settings/settings.h"

#define FLUSH "log.flush.interval.messages"

enum {
    NAMES_MAX = 20,
    /* A spinning disk that syncs so many logs has stalled writes for seconds. */
    SLOW_SYNC_MS = 10,
    MANY_LOGS = 1000,
};

/* On at least one broker. */
static bool is_unset(const struct health_site *site, const char *name, struct arena *arena)
{
    if (site->view != NULL) {
        return settings_chain(site->view, SETTINGS_SERVER, SLICE_NULL, name, arena).links->source ==
               SETTINGS_SOURCE_DEFAULT;
    }
    bool is_found = false;
    for (size_t i = 0; i < site->facts->broker_count; i++) {
        const struct wire_describe_configs_response_results *all = site->facts->brokers[i].settings;
        is_found |= all != NULL && health_setting_of(all, name).source == SETTINGS_SOURCE_DEFAULT;
    }
    return is_found;
}

/* The defaults that differ from Kafka's, beside the minimum. */
static const struct {
    const char *setting;
    bool is_of_queues;
    const char *text;
} changes[] = {
    {"default.replication.factor", false,
     "new topics get a replica for each broker that the cluster is meant to have, and at most "
     "three"},
    {FLUSH, false,
     "records, offset commits and transactions are synced before they are acknowledged. Small "
     "writes reach the disk twice"},
    {"offsets.retention.minutes", false,
     "a group's offset no longer expires after seven days, but stays while it is within its log, "
     "for at most a year"},
    {"group.share.delivery.count.limit", true,
     "a share group without a dead-letter topic no longer drops a record after five deliveries, "
     "but retries it with a backoff"},
};

/* ---- topics ---- */

bool health_minimum_is_leftover(const struct health_facts *facts)
{
    bool is_stored = false;
    bool is_in_file = false;
    for (size_t i = 0; i < facts->broker_count; i++) {
        struct health_setting minimum =
            health_setting_of(facts->brokers[i].settings, HEALTH_MIN_ISR);
        is_stored |= minimum.source == SETTINGS_SOURCE_CLUSTER && slice_eq_str(minimum.value, "1");
        is_in_file |= !slice_is_null(minimum.in_file);
    }
    return is_stored && !is_in_file;
}

struct names {
    size_t count;
    struct slice last;
    struct buf names;
};

static void add_name(struct names *list, struct slice name)
{
    list->last = name;
    if (list->count++ < NAMES_MAX) {
        buf_printf(&list->names, "%s%.*s", list->count > 1 ? ", " : "", SLICE_ARG(name));
    }
}

struct tally {
    bool loses_stored; /* the cluster-wide minimum */
    struct names rising;
};

/* The partitions of a topic must be adjacent. */
static void count_partition(struct tally *tally, struct slice topic, size_t replicas,
                            enum settings_source source)
{
    bool is_default = source == SETTINGS_SOURCE_DEFAULT ||
                      (source == SETTINGS_SOURCE_CLUSTER && tally->loses_stored);
    bool rises = is_default && metadata_min_isr(METADATA_MIN_ISR_UNSET, replicas) > 1;
    if (rises && !slice_eq(tally->rising.last, topic)) {
        add_name(&tally->rising, topic);
    }
}

static void count_image(struct tally *tally, const struct settings_view *view, struct arena *arena)
{
    struct metadata_iter it = metadata_topics(view->image);
    for (const struct metadata_topic *topic; (topic = metadata_topic_next(&it)) != NULL;) {
        enum settings_source source =
            settings_topic_effective(view, topic->name, HEALTH_MIN_ISR, arena).source;
        for (int32_t i = 0; i < topic->partition_count; i++) {
            count_partition(tally, topic->name, metadata_partition(topic, i)->replica_count,
                            source);
        }
    }
}

static void add_names(struct health_report *report, const char *target, const char *text,
                      struct names *list)
{
    if (list->count > 0) {
        health_add(report, HEALTH_REPLICAS, target, "%s (%zu): %.*s%s", text, list->count,
                   SLICE_ARG(buf_slice(&list->names)), list->count > NAMES_MAX ? ", …" : "");
    }
    buf_fini(&list->names);
}

static void describe_topics(const struct health_site *site, struct health_report *report)
{
    const struct health_facts *facts = site->facts;
    bool is_leftover = facts != NULL && health_minimum_is_leftover(facts);
    struct tally tally = {.loses_stored = is_leftover && site->removes_leftover};
    if (facts == NULL) {
        count_image(&tally, site->view, report->arena);
    } else if (facts->source == NULL || health_hidden_partitions(facts) != NULL) {
        health_add(report, HEALTH_REPLICAS, "topics", "not all could be read; see %s",
                   hint_text(report->arena, HINT("doctor", .connection = report->connection)));
    }
    for (size_t i = 0; facts != NULL && i < facts->partition_count; i++) {
        const struct health_partition *p = &facts->partitions[i];
        count_partition(&tally, p->topic, p->replicas.count, p->values[HEALTH_ONE_DISK].source);
    }
    if (tally.loses_stored) {
        health_add(report, HEALTH_REPLICAS, HEALTH_MIN_ISR,
                   "the cluster-wide value 1, which Apache Kafka stores by itself, is removed");
    } else if (is_leftover) {
        health_add(report, HEALTH_REPLICAS, HEALTH_MIN_ISR,
                   "the cluster-wide value 1 stays. For the default, run afterwards: %s",
                   hint_text(report->arena,
                             HINT("config unset defaults", .names = {slice_str(HEALTH_MIN_ISR)},
                                  .connection = report->connection)));
    }
    add_names(report, HEALTH_MIN_ISR,
              "it rises to 2, so acks=all needs two replicas in sync, in these topics",
              &tally.rising);
}

/* ---- syncs ---- */

static void describe_syncs(const struct health_facts *facts, struct health_report *report)
{
    bool would_stall = false;
    for (size_t i = 0; i < facts->broker_count; i++) {
        int32_t id = facts->brokers[i].id;
        const struct wire_condition *syncs =
            health_condition_of(facts, id, WIRE_CONDITION_SYNC_TIME);
        int64_t ms = syncs == NULL ? -1 : syncs->value;
        size_t logs = 0;
        for (size_t k = 0; k < facts->partition_count; k++) {
            logs += metadata_ids_contain(facts->partitions[k].replicas, id);
        }
        would_stall |= ms >= SLOW_SYNC_MS && logs >= MANY_LOGS;
        health_add(report, HEALTH_DISK, arena_printf(report->arena, "broker %" PRId32, id),
                   "logs: %zu; a sync %s", logs,
                   ms < 0 ? "was not measured: the broker has been idle since its start"
                          : arena_printf(report->arena, "takes %" PRId64 " ms", ms));
    }
    if (would_stall) {
        struct hint command =
            HINT("config set defaults", .names = {slice_str(FLUSH "=9223372036854775807")},
                 .connection = report->connection);
        health_add(report, HEALTH_DISK, FLUSH,
                   "slow syncs of so many logs can stall writes. To stay unsynced, so that a power "
                   "cut can lose records, run first: %s",
                   hint_text(report->arena, command));
    }
}

/* ---- queues ---- */

#define ISOLATION "share.isolation.level"
#define COPY "errors.deadletterqueue.copy.record.enable"

bool health_has_queues(const struct health_facts *facts)
{
    return facts != NULL && health_has_topic(facts, "__share_group_state");
}

void health_outlook_of_queues(const struct wire_describe_configs_response *groups,
                              struct health_report *report)
{
    struct names isolated = {0};
    struct names copying = {0};
    if (groups == NULL) {
        health_add(report, HEALTH_SETTINGS, "share groups",
                   "not all could be read. Those that do not set them get " ISOLATION
                   "=read_committed and " COPY "=true");
    }
    for (int32_t i = 0; groups != NULL && i < groups->results_count; i++) {
        const struct wire_describe_configs_response_results *group = &groups->results[i];
        if (health_setting_of(group, ISOLATION).source == SETTINGS_SOURCE_DEFAULT) {
            add_name(&isolated, group->resource_name);
        }
        if (health_setting_of(group, COPY).source == SETTINGS_SOURCE_DEFAULT &&
            health_setting_of(group, "errors.deadletterqueue.topic.name").value.len > 0) {
            add_name(&copying, group->resource_name);
        }
    }
    add_names(report, ISOLATION,
              "it becomes read_committed, so aborted records are skipped and an open transaction "
              "delays later ones, in these share groups",
              &isolated);
    add_names(report, COPY,
              "it becomes true, so readers of the dead-letter topic see the keys and values of "
              "failed records, in these share groups",
              &copying);
}

/* ---- all changes of level 1 ---- */

void health_outlook(const struct health_site *site, struct health_report *report)
{
    bool has_queues = health_has_queues(site->facts);
    describe_topics(site, report);
    for (size_t i = 0; i < ARRAY_LEN(changes); i++) {
        if ((has_queues || !changes[i].is_of_queues) &&
            is_unset(site, changes[i].setting, report->arena)) {
            health_add(report, HEALTH_SETTINGS, changes[i].setting, "%s", changes[i].text);
        }
    }
    const char *refusal =
        site->facts == NULL ? NULL : health_foresee_refusal(site->facts, report->arena);
    if (refusal != NULL) {
        health_add(report, HEALTH_SETTINGS, "topic creation", "%s", refusal);
    }
    if (site->facts != NULL && is_unset(site, FLUSH, report->arena)) {
        describe_syncs(site->facts, report);
    }
}

void health_outlook_print(const struct health_report *report, struct buf *out)
{
    for (size_t i = 0; i < report->count; i++) {
        buf_printf(out, "%s  %s\n      %s\n",
                   i == 0 ? "\nWhat changes when the features are raised\n" : "",
                   report->items[i].target, report->items[i].text);
    }
}
