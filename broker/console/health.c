/* The findings of lib/health, from the facts that the viewer could get as a client.
 *
 *     {"complete": true, "findings": [{"check": …, "severity": "error" or "warning", "target": …,
 *                                      "finding": …, "advice": …, "commands": […],
 *                                      "nodes": […]}, …]}
 *
 * `complete` is false if a check could not run. "exposedTopics" counts the topics that can lose
 * acknowledged records, chosen or not. A rolling migration adds "migrationProblems": […]
 * and, while it has a broker to replace, "next": {"broker": …, "mayStop": true or false, "reason":
 * …}. A cluster with mirrors adds "mirrors": [{"name": …, "state": …, "source": …, "heldBackBy": …,
 * "topics": …, "uncoveredTopics": …}, …], with "lag" and "checkpointAgeMs" where they are known. */
#include "broker/health/health.h"

#include "base/mem.h"
#include "broker/console/private.h"
#include "broker/link/channel.h"
#include "daemon/migration.h"
#include "health/mirrors.h"
#include "metadata/record/quote.h"
#include "metadata/way_back.h"
#include "migrate/rolling/progress.h"
#include "base/text.h"

enum {
    WAITING_MAX = 256,
    PROBLEMS_WAIT_MS = 3000,
    CALL_TIMEOUT_MS = 120000, /* its expiry would close the connection of forwarded requests */
};

struct question {
    struct health_waiter waiter;
    struct broker_console *console;
    struct net_http_request *req;
    struct list node; /* in health_queries */
    struct arena arena;
    struct metadata_texts problems; /* of a rolling migration; in the arena */
    bool knows_problems;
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
    stats->conflicts_count =
        all->conflicts_count > 0 && sees_topic(viewer, all->conflicts->topic) ? 1 : 0;
    stats->set_aside = ARENA_ARRAY(arena, (size_t)all->set_aside_count, struct wire_set_aside_file);
    stats->set_aside_count = 0;
    for (int32_t i = 0; i < all->set_aside_count; i++) {
        if (sees_topic(viewer, all->set_aside[i].topic)) {
            stats->set_aside[stats->set_aside_count++] = all->set_aside[i];
        }
    }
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
        facts->mirror_count = 0;
    }
}

/* ---- the response ---- */

static void put_finding(const struct health_finding *f, struct buf *out)
{
    struct arena arena = {0};
    buf_printf(out,
               "{\"check\":\"%s\",\"severity\":\"%s\",\"target\":", health_check_name(f->check),
               f->severity == HEALTH_ERROR ? "error" : "warning");
    metadata_quote(out, slice_str(f->target));
    buf_put_str(out, ",\"finding\":");
    metadata_quote(out, slice_str(f->text));
    buf_put_str(out, ",\"advice\":");
    metadata_quote(out, slice_str(health_advice_line(f, &arena)));
    arena_fini(&arena);
    buf_put_str(out, ",\"commands\":[");
    for (size_t i = 0; i < f->step_count; i++) {
        buf_put_str(out, i == 0 ? "" : ",");
        metadata_quote(out, slice_str(f->steps[i].command));
    }
    buf_put_str(out, "],\"nodes\":");
    text_put_ids(out, f->nodes, (size_t)f->node_count);
    buf_put_str(out, "}");
}

static void put_mirror(struct slice name, const struct wire_describe_mirror_response *s,
                       struct buf *out)
{
    buf_put_str(out, "{\"name\":");
    metadata_quote(out, name);
    buf_printf(out, ",\"state\":\"%s\",\"source\":", metadata_mirror_state_name(s->state));
    metadata_quote(out, s->options.servers);
    buf_put_str(out, ",\"heldBackBy\":");
    metadata_quote(out, health_mirror_obstacle(s));
    if (s->state != METADATA_MIRROR_STOPPED && s->lag >= 0) {
        buf_printf(out, ",\"lag\":%" PRId64, s->lag);
    }
    if (s->state != METADATA_MIRROR_STOPPED && s->checkpoint_ms >= 0) {
        buf_printf(out, ",\"checkpointAgeMs\":%" PRId64,
                   health_checkpoint_age_ms(s->checkpoint_ms, s->since_ms, s->now_ms));
    }
    buf_printf(out, ",\"topics\":%" PRId32 ",\"uncoveredTopics\":%" PRId64 "}", s->topics_count,
               health_mirror_sums(s).uncovered_topics);
}

static void put_mirrors(const struct health_facts *facts, struct buf *out)
{
    const char *comma = "";
    buf_put_str(out, ",\"mirrors\":[");
    for (size_t i = 0; i < facts->mirror_count; i++) {
        if (facts->mirrors[i].status != NULL) {
            buf_put_str(out, comma);
            put_mirror(facts->mirrors[i].name, facts->mirrors[i].status, out);
            comma = ",";
        }
    }
    buf_put_str(out, "]");
}

/* They name topics, users and ACLs, so they need the permission of the request Migrate. */
static struct metadata_texts visible_problems(const struct question *q, const struct viewer *viewer,
                                              struct arena *arena)
{
    if (q->knows_problems &&
        (q->problems.count == 0 || viewer_may(viewer, WIRE_API_MIGRATE, NULL, SLICE_NULL))) {
        return q->problems;
    }
    struct slice *text = ARENA_NEW(arena, struct slice);
    *text = slice_str(q->knows_problems ? "craft migrate status lists problems"
                                        : "the active controller could not be queried");
    return (struct metadata_texts){text, 1};
}

static void put_migration(const struct metadata_image *image, const struct health_facts *facts,
                          struct metadata_texts problems, struct arena *arena, struct buf *out)
{
    struct wire_migrate_response progress = {.problems = (struct slice *)problems.items,
                                             .problems_count = (int32_t)problems.count};
    buf_put_str(out, ",\"migrationProblems\":[");
    for (size_t i = 0; i < problems.count; i++) {
        buf_put_str(out, i == 0 ? "" : ",");
        metadata_quote(out, problems.items[i]);
    }
    buf_put_str(out, "]");
    migrate_progress(image, arena, &progress);
    if (progress.next_broker_id >= 0) {
        struct health_stop stop = {
            .verdict = HEALTH_STOP_NOT_NOW,
            .reason = migrate_progress_obstacle(&progress, progress.next_broker_id, arena)};
        if (stop.reason == NULL) {
            stop = health_may_stop(facts, progress.next_broker_id, arena);
        }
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
    /* First, since a mirrored group is not behind for a viewer who may not see mirrors either. */
    bool is_complete = console_add_group_facts(q->console, viewer, &facts, &arena);
    restrict_cluster(viewer, &facts, &arena);
    restrict_partitions(viewer, &facts, &arena);
    health_evaluate(&facts, &report);
    is_complete &= health_count(&report, HEALTH_UNCHECKED) == 0 &&
                   facts.partition_count == all->partition_count;
    struct buf out = {0};
    const char *comma = "";
    buf_printf(&out, "{\"complete\":%s,\"exposedTopics\":%zu,\"findings\":[",
               is_complete ? "true" : "false", report.exposed_topics);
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
    if (facts.mirror_count > 0) {
        put_mirrors(&facts, &out);
    }
    const struct metadata_image *image = q->console->broker->image;
    if (metadata_is_rolling(image) &&
        viewer_may(viewer, WIRE_API_DESCRIBE_QUORUM, NULL, SLICE_NULL)) {
        put_migration(image, &facts, visible_problems(q, viewer, &arena), &arena, &out);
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
        console_note_settings(q->console, facts);
        respond(q, &viewer, facts);
    }
    q->console->health_requests--;
    arena_fini(&q->arena);
    mem_free(q);
}

static void await_facts(struct question *q)
{
    health_monitor_wait(broker_health_monitor(q->console->broker->health), &q->waiter);
}

/* ---- the problems of a rolling migration, which only the active controller knows ---- */

static void on_progress(void *arg, enum err e, const void *body, struct net_response *raw)
{
    struct broker_console *console = arg;
    const struct wire_migrate_response *progress = body;
    (void)raw;
    net_timer_stop(&console->health_timer);
    LIST_EACH(node, &console->health_queries)
    {
        struct question *q = LIST_ENTRY(node, struct question, node);
        q->knows_problems = e == ERR_NONE && progress->error_code == ERR_NONE;
        size_t count = q->knows_problems ? (size_t)progress->problems_count : 0;
        struct slice *texts = ARENA_ARRAY(&q->arena, count + 1, struct slice);
        for (size_t i = 0; i < count; i++) {
            texts[i] = arena_dup(&q->arena, progress->problems[i]);
        }
        q->problems = (struct metadata_texts){texts, count};
        list_remove(node);
        await_facts(q);
    }
}

static void on_overdue(void *arg)
{
    struct broker_console *console = arg;
    broker_channel_cancel(console->broker->channel, console);
    on_progress(console, ERR_TIMED_OUT, NULL, NULL);
}

/* One query serves all requests that arrive before its response. */
static void await_problems(struct question *q)
{
    struct broker_console *console = q->console;
    bool is_pending = !list_empty(&console->health_queries);
    list_add_tail(&console->health_queries, &q->node);
    if (is_pending) {
        return;
    }
    struct wire_migrate_request request;
    wire_init(&wire_msg_migrate_request, &request);
    request.action = DAEMON_MIGRATE_PROGRESS;
    request.cluster_id = console->broker->cluster_id;
    net_timer_init(&console->health_timer, console->broker->loop, on_overdue, console);
    net_timer_set(&console->health_timer, PROBLEMS_WAIT_MS);
    broker_channel_send(console->broker->channel,
                        &(struct broker_channel_call){.line = BROKER_CHANNEL_FORWARDED,
                                                      .api = WIRE_API_MIGRATE,
                                                      .request = &request,
                                                      .timeout_ms = CALL_TIMEOUT_MS,
                                                      .done = on_progress,
                                                      .arg = console});
}

void console_cancel_health(struct broker_console *console)
{
    if (!list_empty(&console->health_queries)) {
        net_timer_stop(&console->health_timer);
        broker_channel_cancel(console->broker->channel, console);
    }
    LIST_EACH(node, &console->health_queries)
    {
        list_remove(node);
        mem_free(LIST_ENTRY(node, struct question, node));
    }
}

/* ---- the request ---- */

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
    if (metadata_is_rolling(console->broker->image)) {
        await_problems(q);
    } else {
        await_facts(q);
    }
}
