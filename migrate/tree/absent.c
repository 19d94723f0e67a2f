/* See absent.h. */
#include "migrate/tree/absent.h"

#include "base/hint.h"
#include "metadata/metadata.h"
#include "migrate/tree/check.h"

struct search {
    struct metadata_ids running;
    enum migrate_severity severity;
    const char *const *connection;
    struct migrate_findings *findings;
    struct map named; /* absent brokers */
    struct arena arena;
};

static bool has_running(const struct search *s, struct metadata_ids ids)
{
    for (size_t i = 0; i < ids.count; i++) {
        if (metadata_ids_contain(s->running, ids.items[i])) {
            return true;
        }
    }
    return false;
}

static void find_offline(struct search *s, const struct metadata_topic *topic)
{
    struct buf electable = {0};
    int32_t stranded = 0;
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct metadata_partition *p = metadata_partition(topic, i);
        if (!has_running(s, metadata_replicas(p))) {
            stranded++;
        } else if (!has_running(s, metadata_isr(p))) {
            buf_printf(&electable, "%s%" PRId32, electable.len == 0 ? "" : ",", i);
        }
    }
    if (electable.len > 0) {
        struct slice partitions = slice_str(arena_printf(
            &s->arena, "%.*s:%.*s", SLICE_ARG(topic->name), SLICE_ARG(buf_slice(&electable))));
        struct hint hint = HINT("partition elect", .names = {partitions}, .options = {"--unclean"},
                                .connection = s->connection);
        migrate_find(s->findings, s->severity, topic->name,
                     "it has partitions without a leader. Start a broker of their ISR, or give up "
                     "the records that the other replicas lack: `%s`",
                     hint_text(&s->arena, hint));
    }
    if (stranded > 0) {
        migrate_find(s->findings, s->severity, topic->name,
                     "%" PRId32 " of its %" PRId32 " partitions have no replica on a running "
                     "broker. Start one, if need be with empty log directories, or give up the "
                     "whole topic: `%s`",
                     stranded, topic->partition_count,
                     hint_text(&s->arena, HINT("topic delete", .names = {topic->name},
                                               .connection = s->connection)));
    }
    buf_fini(&electable);
}

static void find_brokers(struct search *s, struct metadata_ids replicas)
{
    for (size_t i = 0; i < replicas.count; i++) {
        int32_t id = replicas.items[i];
        if (!metadata_ids_contain(s->running, id) &&
            map_put(&s->named, MAP_KEY(replicas.items[i]), s) == NULL) {
            struct hint drain =
                HINT("broker drain", .names = {slice_str(arena_printf(&s->arena, "%" PRId32, id))},
                     .options = {"--wait"}, .connection = s->connection);
            migrate_find(s->findings, s->severity,
                         slice_str(arena_printf(&s->arena, "broker %" PRId32, id)),
                         "it has replicas, but does not run. Start it. If it is gone for good, run "
                         "`%s`; before Kafka 2.4, use kafka-reassign-partitions",
                         hint_text(&s->arena, drain));
        }
    }
}

/* Offline partitions come first, since a drain cannot move them. */
void migrate_find_absent(const struct migrate_tree *tree, const struct metadata_image *image,
                         enum migrate_severity severity, const char *const *connection,
                         struct migrate_findings *findings)
{
    struct search s = {.severity = severity, .connection = connection, .findings = findings};
    const struct metadata_topic *topic;
    s.running = migrate_running(tree, &s.arena);
    struct metadata_iter it = metadata_topics(image);
    while (s.running.count > 0 && (topic = metadata_topic_next(&it)) != NULL) {
        find_offline(&s, topic);
    }
    it = metadata_topics(image);
    while (s.running.count > 0 && (topic = metadata_topic_next(&it)) != NULL) {
        for (int32_t i = 0; i < topic->partition_count; i++) {
            find_brokers(&s, metadata_replicas(metadata_partition(topic, i)));
        }
    }
    map_fini(&s.named);
    arena_fini(&s.arena);
}
