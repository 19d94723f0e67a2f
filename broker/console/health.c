/* The findings of lib/health, from the facts that the viewer could get as a client.
 *
 *     {"complete": true, "findings": [{"check": …, "severity": "error" or "warning", "target": …,
 *                                      "finding": …, "advice": …, "nodes": […]}, …]}
 *
 * `complete` is false if a check could not run. While a rolling migration has a broker to replace,
 * there is also "next": {"broker": …, "mayStop": true or false, "reason": …}. */
#include "broker/health/health.h"

#include "base/mem.h"
#include "broker/console/private.h"
#include "metadata/record/quote.h"
#include "metadata/way_back.h"
#include "migrate/rolling/progress.h"

enum { WAITING_MAX = 256 };

struct question {
    struct health_waiter waiter;
    struct broker_console *console;
    struct net_http_request *req;
};

/* ---- what the viewer may know ---- */

static bool sees_topic(const struct viewer *viewer, struct slice topic)
{
    return viewer_may(viewer, WIRE_API_METADATA, "Topics.Name", topic);
}

static void restrict_partitions(const struct viewer *viewer, struct health_facts *facts,
                                struct arena *arena)
{
    const struct health_partition *all = facts->partitions;
    size_t count = facts->partition_count;
    facts->partitions = ARENA_ARRAY(arena, count + 1, struct health_partition);
    facts->partition_count = 0;
    bool is_visible = false;
    bool sees_settings = false;
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || slice_cmp(all[i].topic, all[i - 1].topic) != 0) {
            is_visible = sees_topic(viewer, all[i].topic);
            sees_settings =
                viewer_may_describe_configs(viewer, METADATA_RESOURCE_TOPIC, all[i].topic);
        }
        if (is_visible) {
            struct health_partition *p = &facts->partitions[facts->partition_count++];
            *p = all[i];
            p->min_isr = sees_settings ? p->min_isr : 0;
        }
    }
}

static const struct wire_describe_broker_stats_response *
restrict_stats(const struct viewer *viewer, const struct wire_describe_broker_stats_response *all,
               struct arena *arena)
{
    struct wire_describe_broker_stats_response *stats = arena_alloc(arena, sizeof *stats);
    *stats = *all;
    stats->damage_count = all->damage_count > 0 && sees_topic(viewer, all->damage->topic) ? 1 : 0;
    stats->queues = arena_array(arena, (size_t)all->queues_count + 1, sizeof *stats->queues);
    stats->queues_count = 0;
    for (int32_t i = 0; i < all->queues_count; i++) {
        if (sees_topic(viewer, all->queues[i].topic) &&
            viewer_may(viewer, WIRE_API_DESCRIBE_BROKER_STATS, "Queues.GroupId",
                       all->queues[i].group_id)) {
            stats->queues[stats->queues_count++] = all->queues[i];
        }
    }
    return stats;
}

static void restrict_cluster(const struct viewer *viewer, struct health_facts *facts,
                             struct arena *arena)
{
    const enum err refused = ERR_CLUSTER_AUTHORIZATION_FAILED;
    bool sees_cluster = viewer_may(viewer, WIRE_API_DESCRIBE_QUORUM, NULL, SLICE_NULL);
    bool sees_settings = viewer_may_describe_configs(viewer, METADATA_RESOURCE_CLUSTER,
                                                     slice_str(METADATA_CLUSTER_NAME));
    const struct health_broker *all = facts->brokers;
    facts->brokers = ARENA_ARRAY(arena, facts->broker_count + 1, struct health_broker);
    for (size_t i = 0; i < facts->broker_count; i++) {
        struct health_broker *broker = &facts->brokers[i];
        *broker = all[i];
        if (!sees_settings) {
            broker->settings = NULL;
            broker->settings_error = refused;
        }
        if (!sees_cluster) {
            broker->dirs = NULL;
            broker->stats = NULL;
            broker->dirs_error = broker->stats_error = refused;
        } else if (broker->stats != NULL) {
            broker->stats = restrict_stats(viewer, broker->stats, arena);
        }
    }
    if (!sees_cluster) {
        facts->quorum = (struct health_quorum){.error = refused};
        facts->archive = NULL;
    }
}

/* ---- the response ---- */

static void put_finding(const struct health_finding *f, struct buf *out)
{
    buf_printf(out,
               "{\"check\":\"%s\",\"severity\":\"%s\",\"target\":", health_check_name(f->check),
               f->severity == HEALTH_ERROR ? "error" : "warning");
    metadata_quote(out, slice_str(f->target));
    buf_put_str(out, ",\"finding\":");
    metadata_quote(out, slice_str(f->text));
    buf_put_str(out, ",\"advice\":");
    metadata_quote(out, slice_str(f->advice));
    buf_put_str(out, ",\"nodes\":[");
    for (int32_t i = 0; i < f->node_count; i++) {
        buf_printf(out, "%s%" PRId32, i == 0 ? "" : ",", f->nodes[i]);
    }
    buf_put_str(out, "]}");
}

static void put_next_broker(const struct metadata_image *image, const struct health_facts *facts,
                            struct arena *arena, struct buf *out)
{
    struct wire_migrate_response progress = {.problems_count = 0};
    migrate_progress(image, arena, &progress);
    if (progress.next_broker_id >= 0) {
        struct health_stop stop = health_may_stop(facts, progress.next_broker_id, arena);
        buf_printf(out, ",\"next\":{\"broker\":%" PRId32 ",\"mayStop\":%s,\"reason\":",
                   progress.next_broker_id, health_stop_is_allowed(stop, true) ? "true" : "false");
        metadata_quote(out, slice_str(stop.reason));
        buf_put_str(out, "}");
    }
}

static void respond(const struct question *q, const struct viewer *viewer,
                    const struct health_facts *all)
{
    struct arena arena = {0};
    struct health_facts facts = *all;
    struct health_report report = {.arena = &arena};
    restrict_cluster(viewer, &facts, &arena);
    restrict_partitions(viewer, &facts, &arena);
    bool is_complete = console_add_group_facts(q->console, viewer, &facts, &arena);
    health_evaluate(&facts, &report);
    is_complete &= health_count(&report, HEALTH_UNCHECKED) == 0 &&
                   facts.partition_count == all->partition_count;
    struct buf out = {0};
    const char *comma = "";
    buf_printf(&out, "{\"complete\":%s,\"findings\":[", is_complete ? "true" : "false");
    for (enum health_severity severity = HEALTH_ERROR; severity >= HEALTH_WARNING; severity--) {
        for (size_t i = 0; i < report.count; i++) {
            if (report.items[i].severity == severity) {
                buf_put_str(&out, comma);
                put_finding(&report.items[i], &out);
                comma = ",";
            }
        }
    }
    buf_put_str(&out, "]");
    const struct metadata_image *image = q->console->broker->image;
    if (metadata_is_rolling(image) &&
        viewer_may(viewer, WIRE_API_DESCRIBE_QUORUM, NULL, SLICE_NULL)) {
        put_next_broker(image, &facts, &arena, &out);
    }
    buf_put_str(&out, "}\n");
    net_http_reply(q->req, NET_HTTP_OK, CONSOLE_JSON, buf_slice(&out));
    buf_fini(&out);
    arena_fini(&arena);
}

static void on_facts(struct health_waiter *waiter, const struct health_facts *facts)
{
    struct question *q = container_of(waiter, struct question, waiter);
    struct viewer viewer;
    if (facts == NULL) {
        console_refuse(q->req, NET_HTTP_UNAVAILABLE, "This broker is shutting down.");
    } else if (viewer_of(&q->console->viewers, q->req, &viewer)) {
        respond(q, &viewer, facts);
    }
    q->console->health_requests--;
    mem_free(q);
}

void console_say_health(void *arg, struct net_http_request *req)
{
    struct broker_console *console = arg;
    struct viewer viewer;
    if (!viewer_of(&console->viewers, req, &viewer)) {
        return;
    }
    if (console->health_requests == WAITING_MAX) {
        console_refuse(req, NET_HTTP_UNAVAILABLE, "Too many requests are pending. Try again.");
        return;
    }
    struct question *q = MEM_NEW(struct question);
    *q = (struct question){.waiter.done = on_facts, .console = console, .req = req};
    console->health_requests++;
    health_monitor_wait(broker_health_monitor(console->broker->health), &q->waiter);
}
