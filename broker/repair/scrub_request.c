/* ScrubLogs: a pass that runs now, for as long as its client polls it. */
#include "base/grow.h"
#include "base/mem.h"
#include "broker/repair/scrub.h"

enum {
    ABANDONED_MS = 60000,
    RUNNING_MAX = 8,
    KEPT_MAX = 64,     /* with the finished ones, whose last response may have been lost */
    RANGES_MAX = 10000 /* beyond it, only the first range of each replica */
};

struct scrub_request {
    struct list node;
    struct uuid id;
    struct scrub scrub;
    struct net_timer abandoned;
    struct arena arena;
    struct wire_damaged_range *ranges;
    int32_t count;
    int32_t last_listed; /* scrub.replicas when a range was last added */
};

static void free_request(void *arg)
{
    struct scrub_request *request = arg;
    list_remove(&request->node);
    net_timer_stop(&request->abandoned);
    scrub_stop(&request->scrub);
    arena_fini(&request->arena);
    mem_free(request);
}

void scrub_requests_free(struct broker_repairs *repairs)
{
    LIST_EACH(node, &repairs->requests)
    {
        free_request(LIST_ENTRY(node, struct scrub_request, node));
    }
}

static void progress(struct scrub *scrub, const struct repair_checked *result)
{
    struct scrub_request *request = container_of(scrub, struct scrub_request, scrub);
    for (uint32_t i = 0; result != NULL && i < result->damage.count; i++) {
        if (request->count < RANGES_MAX || request->last_listed != scrub->replicas) {
            request->last_listed = scrub->replicas;
            request->ranges = GROW(&request->arena, request->ranges, request->count);
            request->ranges[request->count++] =
                scrub_describe_range(result->replica, &result->damage.ranges[i], &request->arena);
        }
    }
}

static enum err start(struct broker_repairs *repairs, struct slice name, struct scrub_request **out)
{
    const struct metadata_topic *topic = NULL;
    if (!slice_is_null(name)) {
        topic = metadata_topic_by_name(repairs->broker->image, name);
        TRY(topic == NULL ? ERR_UNKNOWN_TOPIC_OR_PARTITION : ERR_NONE);
    }
    int running = 0;
    int kept = 0;
    struct scrub_request *finished = NULL;
    LIST_EACH(node, &repairs->requests)
    {
        struct scrub_request *other = LIST_ENTRY(node, struct scrub_request, node);
        finished = finished != NULL || other->scrub.running ? finished : other;
        running += other->scrub.running;
        kept++;
    }
    if (running >= RUNNING_MAX) {
        return ERR_THROTTLING_QUOTA_EXCEEDED;
    }
    if (kept >= KEPT_MAX && finished != NULL) {
        free_request(finished);
    }
    struct scrub_request *request = MEM_NEW(struct scrub_request);
    request->id = uuid_random();
    request->scrub.progress = progress;
    net_timer_init(&request->abandoned, repairs->broker->loop, free_request, request);
    list_add_tail(&repairs->requests, &request->node);
    scrub_start(&request->scrub, repairs, topic == NULL ? UUID_ZERO : topic->id);
    *out = request;
    return ERR_NONE;
}

static enum err find(struct broker_repairs *repairs, struct uuid id, struct scrub_request **out)
{
    LIST_EACH(node, &repairs->requests)
    {
        *out = LIST_ENTRY(node, struct scrub_request, node);
        if (uuid_eq((*out)->id, id)) {
            return ERR_NONE;
        }
    }
    return ERR_RESOURCE_NOT_FOUND;
}

/* Returns whether the outcome of the range's repair is known. */
static bool update_range(struct broker *broker, struct wire_damaged_range *range)
{
    struct replica *r = NULL;
    if (broker_replica_find(broker, range->topic, range->partition, &r) != ERR_NONE) {
        return r == NULL || !replica_is_busy(r);
    }
    struct store_damaged_segment left = store_log_damage(r->log, range->first_offset - 1);
    if (left.count > 0 && left.ranges[left.count - 1].to < range->end_offset) {
        left = store_log_damage(r->log, left.end);
    }
    range->repaired = left.count == 0 || left.base > range->first_offset;
    return range->repaired || (r->damage != NULL && r->damage->unrepairable);
}

static void describe(struct broker *broker, struct scrub_request *request,
                     struct wire_scrub_logs_response *response)
{
    response->scrub_id = request->id;
    response->replicas = request->scrub.replicas;
    response->offline_replicas = request->scrub.offline_replicas;
    response->bytes = (int64_t)request->scrub.bytes;
    response->done = !request->scrub.running;
    for (int32_t i = 0; i < request->count && response->done; i++) {
        response->done = update_range(broker, &request->ranges[i]);
    }
    if (response->done) {
        response->damage = request->ranges;
        response->damage_count = request->count;
    }
}

void broker_repairs_scrub_logs(void *arg, struct net_request *req)
{
    struct broker *broker = arg;
    const struct wire_scrub_logs_request *body = req->body;
    struct wire_scrub_logs_response response = {0};
    struct scrub_request *request = NULL;
    enum err e = ERR_BROKER_NOT_AVAILABLE;
    if (broker->repairs != NULL) {
        e = uuid_is_zero(body->scrub_id) ? start(broker->repairs, body->topic, &request)
                                         : find(broker->repairs, body->scrub_id, &request);
    }
    if (e == ERR_NONE) {
        net_timer_set(&request->abandoned, ABANDONED_MS);
        describe(broker, request, &response);
    } else if (e == ERR_RESOURCE_NOT_FOUND) {
        response.error_message = slice_str("the scrub has ended early; has the broker restarted?");
    } else if (e == ERR_THROTTLING_QUOTA_EXCEEDED) {
        response.error_message = slice_str("too many scrubs are running");
    }
    response.error_code = err_wire(e);
    net_reply(req, &response);
}
