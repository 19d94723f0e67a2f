/* ScrubLogs: a pass that runs now, for as long as its client polls it; or the acceptance of a
 * loss, which is polled in the same way. */
#include "base/grow.h"
#include "base/mem.h"
#include "broker/repair/scrub.h"
#include "raft/node/scrub.h"

enum {
    ABANDONED_MS = 60000,
    METADATA_REPAIR_MS = 10000, /* a snapshot takes moments, unless nothing is committed */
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
    bool has_metadata;   /* the metadata log is scrubbed, too */
    uint64_t metadata_found;
    bool accepts_loss;
    struct repair_loss loss;
};

static void free_request(void *arg)
{
    struct scrub_request *request = arg;
    list_remove(&request->node);
    net_timer_stop(&request->abandoned);
    scrub_stop(&request->scrub);
    list_remove(&request->loss.node);
    buf_fini(&request->loss.lost);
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

static enum err add_request(struct broker_repairs *repairs, struct scrub_request **out)
{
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
    list_init(&request->loss.node);
    *out = request;
    return ERR_NONE;
}

static enum err start_scrub(struct broker_repairs *repairs, struct slice name,
                            struct scrub_request **out)
{
    const struct metadata_topic *topic = NULL;
    if (!slice_is_null(name)) {
        topic = metadata_topic_by_name(repairs->broker->image, name);
        TRY(topic == NULL ? ERR_UNKNOWN_TOPIC_OR_PARTITION : ERR_NONE);
    }
    TRY(add_request(repairs, out));
    scrub_start(&(*out)->scrub, repairs, topic == NULL ? UUID_ZERO : topic->id);
    if (topic == NULL) {
        struct node_scrub_state state = node_scrub_state(repairs->broker->node);
        (*out)->has_metadata = true;
        (*out)->metadata_found = state.found - state.is_damaged;
        node_scrub_now(repairs->broker->node);
    }
    return ERR_NONE;
}

static enum err accept_loss(struct broker_repairs *repairs,
                            const struct wire_scrub_logs_request *body, struct scrub_request **out)
{
    struct replica *r = NULL;
    if (slice_is_null(body->topic)) {
        return ERR_INVALID_REQUEST;
    }
    TRY(broker_replica_find(repairs->broker, body->topic, body->accept_loss_of, &r));
    TRY(add_request(repairs, out));
    struct repair_loss *loss = &(*out)->loss;
    (*out)->accepts_loss = true;
    loss->topic_id = r->topic_id;
    loss->index = r->index;
    if (replica_is_damaged(r)) {
        list_add_tail(&repairs->losses, &loss->node);
        net_timer_set(&repairs->timer, 0);
    }
    return ERR_NONE;
}

static enum err start(struct broker_repairs *repairs, const struct wire_scrub_logs_request *body,
                      struct scrub_request **out)
{
    return body->accept_loss_of == -1 ? start_scrub(repairs, body->topic, out)
                                      : accept_loss(repairs, body, out);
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

/* Returns whether the outcome for the metadata log is known. */
static bool add_metadata(struct broker *broker, struct scrub_request *request)
{
    struct node_scrub_state state = node_scrub_state(broker->node);
    if (!request->has_metadata) {
        return true;
    }
    if (state.is_running ||
        (state.is_damaged && net_now_ms(broker->loop) - state.found_ms < METADATA_REPAIR_MS)) {
        return false;
    }
    request->has_metadata = false;
    if (state.found > request->metadata_found) {
        request->ranges = GROW(&request->arena, request->ranges, request->count);
        request->ranges[request->count++] =
            (struct wire_damaged_range){.topic = slice_str("__cluster_metadata"),
                                        .first_offset = state.from,
                                        .end_offset = state.to,
                                        .reason = slice_str(state.reason),
                                        .repaired = !state.is_damaged};
    }
    return true;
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
    response->done = response->done && add_metadata(broker, request);
    if (response->done) {
        response->damage = request->ranges;
        response->damage_count = request->count;
    }
}

static enum err describe_loss(struct broker *broker, struct scrub_request *request,
                              struct wire_scrub_logs_response *response)
{
    struct repair_loss *loss = &request->loss;
    struct replica *r = broker_replica(broker, loss->topic_id, loss->index);
    bool is_gone = r == NULL || (!replica_is_online(r) && !replica_is_busy(r));
    if (is_gone || !replica_is_damaged(r)) { /* the latter: by an earlier request */
        list_remove(&loss->node);
    }
    response->scrub_id = request->id;
    response->accepts_loss = true;
    response->done = list_empty(&loss->node);
    response->lost = (void *)loss->lost.data;
    response->lost_count = (int32_t)(loss->lost.len / sizeof *response->lost);
    if (loss->refusal[0] != '\0') {
        response->error_message = slice_str(loss->refusal);
        return ERR_POLICY_VIOLATION;
    }
    return is_gone ? ERR_KAFKA_STORAGE_ERROR : ERR_NONE;
}

void broker_repairs_scrub_logs(void *arg, struct net_request *req)
{
    struct broker *broker = arg;
    const struct wire_scrub_logs_request *body = req->body;
    struct wire_scrub_logs_response response = {0};
    struct scrub_request *request = NULL;
    enum err e = ERR_BROKER_NOT_AVAILABLE;
    if (broker->repairs != NULL) {
        e = uuid_is_zero(body->scrub_id) ? start(broker->repairs, body, &request)
                                         : find(broker->repairs, body->scrub_id, &request);
    }
    if (e == ERR_NONE) {
        net_timer_set(&request->abandoned, ABANDONED_MS);
        if (request->accepts_loss) {
            e = describe_loss(broker, request, &response);
        } else {
            describe(broker, request, &response);
        }
    } else if (e == ERR_RESOURCE_NOT_FOUND) {
        response.error_message = slice_str("the scrub has ended early; has the broker restarted?");
    } else if (e == ERR_THROTTLING_QUOTA_EXCEEDED) {
        response.error_message = slice_str("too many scrubs are running");
    }
    response.error_code = err_wire(e);
    net_reply(req, &response);
}
