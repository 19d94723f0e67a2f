/* The brokers: which serve, since when, and why not; and whether that may be stale. */
#include "broker/console/private.h"
#include "broker/link/successors.h"
#include "metadata/record/cause.h"
#include "metadata/record/format.h"
#include "metadata/record/quote.h"
#include "metadata/settings/settings.h"
#include "metadata/way_back.h"
#include "raft/node/follow.h"
#include "migrate/rolling/progress.h"

static void put_text(struct buf *out, const char *name, struct slice text)
{
    buf_printf(out, ",\"%s\":", name);
    if (slice_is_null(text)) {
        buf_put_str(out, "null");
    } else {
        metadata_quote(out, text);
    }
}

static void put_since(struct buf *out, const struct metadata_since *since)
{
    if (since->timestamp_ms >= 0) {
        struct buf why = {0};
        metadata_cause_print(&since->cause, &why);
        buf_printf(out, ",\"sinceMs\":%lld", (long long)since->timestamp_ms);
        put_text(out, "why", buf_slice(&why));
        buf_fini(&why);
    }
}

static const char *state_of(const struct metadata_broker *b)
{
    if (b->fenced) {
        return "fenced";
    }
    return b->in_controlled_shutdown ? "shutting down" : "serving";
}

/* Those for clients: the listener between brokers counts only if it is the only one. */
static void put_addresses(struct buf *out, const struct broker *broker,
                          const struct metadata_broker *b)
{
    struct arena arena = {0};
    const char *comma = "";
    buf_put_str(out, ",\"addresses\":[");
    for (size_t i = 0; i < b->endpoints.count; i++) {
        const struct metadata_endpoint *at = &b->endpoints.items[i];
        if (b->endpoints.count == 1 || !slice_eq_str(at->name, broker->inter_broker_listener)) {
            buf_put_str(out, comma);
            metadata_quote(
                out, slice_str(arena_printf(&arena, "%.*s:%u", SLICE_ARG(at->host), at->port)));
            comma = ",";
        }
    }
    buf_put_str(out, "]");
    arena_fini(&arena);
}

/* `why`: with what made it so, which names who asked for it. */
static void put_broker(struct buf *out, const struct broker *broker,
                       const struct metadata_broker *b, bool why)
{
    buf_printf(out, "{\"id\":%d,\"state\":\"%s\"", b->id, state_of(b));
    put_addresses(out, broker, b);
    put_text(out, "rack", b->rack);
    if (why) {
        put_since(out, &b->since);
    }
    buf_put_str(out, "}");
}

static bool has_controller(const struct broker *broker)
{
    struct node_glance quorum;
    node_glance(node_source(broker->node), &quorum);
    return quorum.leader_id >= 0 && !broker_has_lost_controller(broker);
}

static void count_replicas(const struct metadata_image *image, int64_t *all, int64_t *migrating)
{
    struct metadata_iter it = metadata_topics(image);
    for (const struct metadata_topic *topic; (topic = metadata_topic_next(&it)) != NULL;) {
        for (int32_t i = 0; i < topic->partition_count; i++) {
            const struct metadata_partition *partition = metadata_partition(topic, i);
            struct metadata_ids replicas = metadata_replicas(partition);
            for (size_t k = 0; k < replicas.count; k++) {
                *migrating += metadata_replica_is_migrating(image, partition, replicas.items[k]);
            }
            *all += (int64_t)replicas.count;
        }
    }
}

static void put_rolling(struct buf *out, const struct metadata_image *image)
{
    struct arena arena = {0};
    struct wire_migrate_response progress = {.problems_count = 0};
    int replaced = 0;
    migrate_progress(image, &arena, &progress);
    for (int32_t i = 0; i < progress.brokers_count; i++) {
        replaced += !progress.brokers[i].is_kafka;
    }
    buf_printf(out, ",\"rolling\":{\"brokers\":%" PRId32 ",\"replaced\":%d,\"next\":%" PRId32,
               progress.brokers_count, replaced, progress.next_broker_id);
    buf_printf(out, ",\"kafkaController\":%" PRId32 "}", progress.kafka_controller_id);
    arena_fini(&arena);
}

static void put_migration(struct buf *out, const struct metadata_image *image)
{
    int64_t replicas = 0;
    int64_t migrating = 0;
    if (metadata_way_back_is_open(image)) {
        count_replicas(image, &replicas, &migrating);
    }
    buf_printf(out,
               ",\"migration\":{\"kafkaEncoding\":%s,\"replicas\":%" PRId64
               ",\"migratingReplicas\":%" PRId64,
               metadata_format_encoding(image) == METADATA_ENCODING_OURS ? "false" : "true",
               replicas, migrating);
    const char *stage = metadata_migration_stage_name(image);
    put_text(out, "stage", stage == NULL ? SLICE_NULL : slice_str(stage));
    if (metadata_is_rolling(image)) {
        put_rolling(out, image);
    }
    buf_put_str(out, "}");
}

void console_say_cluster(void *arg, struct net_http_request *req)
{
    struct broker_console *console = arg;
    const struct broker *broker = console->broker;
    struct viewer viewer;
    if (!viewer_of(&console->viewers, req, &viewer)) {
        return;
    }
    bool sees_quorum = viewer_may(&viewer, WIRE_API_DESCRIBE_QUORUM, NULL, SLICE_NULL);
    struct buf out = {0};
    buf_printf(&out, "{\"broker\":%d", broker->id);
    put_text(&out, "cluster", broker->cluster_id);
    buf_put_str(&out, ",\"brokers\":[");
    struct metadata_iter it = metadata_brokers(broker->image);
    const char *comma = "";
    for (const struct metadata_broker *b; (b = metadata_broker_next(&it)) != NULL; comma = ",") {
        buf_put_str(&out, comma);
        put_broker(&out, broker, b, sees_quorum);
    }
    buf_printf(&out, "],\"hasController\":%s,\"changes\":%s",
               has_controller(broker) ? "true" : "false",
               settings_bool(broker->settings, "craft.console.changes") && viewer_is_private(req)
                   ? "true"
                   : "false");
    if (sees_quorum) {
        put_migration(&out, broker->image);
    }
    if (!slice_eq_str(viewer.client.principal, "User:ANONYMOUS")) {
        put_text(&out, "user", viewer.client.principal);
    }
    buf_put_str(&out, "}\n");
    net_http_reply(req, NET_HTTP_OK, CONSOLE_JSON, buf_slice(&out));
    buf_fini(&out);
}
