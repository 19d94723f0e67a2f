/* ShareFetch and ShareAcknowledge. A request's acknowledgements are stored first, as they free the
 * window. Then a fetch makes passes over its session's partitions until one yields records or an
 * error, or its time is up. Records are acquired only by the pass that sends them. */
#include "base/grow.h"
#include "broker/api/api.h"
#include "broker/api/share_request.h"
#include "broker/permit.h"
#include "broker/tiered/read.h"
#include "daemon/front/door.h"

enum { MEMBER_ID_MAX = 36, MODE_BATCH = 0, MODE_RECORD_LIMIT = 1 };

/* What both requests have. */
struct common {
    struct queue_session_request session;
    bool with_renew;
    const struct wire_share_topic *topics;
    int32_t topics_count;
};

static struct share_result *add_result(struct share_request *request, struct uuid topic_id,
                                       int32_t index)
{
    struct arena *arena = &request->req->arena;
    struct share_result *result = ARENA_NEW(arena, struct share_result);
    *result = (struct share_result){.request = request, .topic_id = topic_id, .index = index};
    list_init(&result->ack.node);
    request->results = grow(arena, request->results, request->count, sizeof(struct share_result *));
    request->results[request->count++] = result;
    return result;
}

static struct share_result *result_of(struct share_request *request, struct queue_entry *entry)
{
    if (entry->result == NULL) {
        entry->result = add_result(request, entry->use.key.topic_id, entry->use.key.partition);
    }
    return entry->result;
}

static enum err check_permission(const struct share_request *request, struct uuid topic_id)
{
    const struct metadata_topic *topic = metadata_topic_by_id(request->broker->image, topic_id);
    if (topic == NULL) {
        return ERR_UNKNOWN_TOPIC_ID;
    }
    return broker_permits_topic(request->broker, request->req, METADATA_OPERATION_READ, topic->name,
                                true)
               ? ERR_NONE
               : ERR_TOPIC_AUTHORIZATION_FAILED;
}

/* ---- the end ---- */

static void stop_fetching(struct share_request *request)
{
    net_timer_stop(&request->timer);
    if (request->session != NULL) {
        queue_session_unpark(request->session);
        request->session = NULL;
    }
}

static void respond(struct share_request *request)
{
    stop_fetching(request);
    share_respond(request);
}

static void on_evicted(struct queue_fetcher *fetcher)
{
    struct share_request *request = container_of(fetcher, struct share_request, fetcher);
    stop_fetching(request);
    if (request->acks_pending == 0) {
        respond(request);
    }
}

static void on_gone(void *arg)
{
    struct share_request *request = arg;
    stop_fetching(request);
    for (size_t i = 0; i < request->count; i++) {
        list_remove(&request->results[i]->ack.node);
    }
    net_request_close(request->req);
}

/* ---- fetching ---- */

#define EACH_ENTRY(node, request) LIST_EACH(node, &(request)->session->order)
#define ENTRY_OF(node) LIST_ENTRY(node, struct queue_entry, in_order)

static void fail(struct share_request *request, struct queue_entry *entry, enum err e)
{
    result_of(request, entry)->error = e;
}

static bool has_failed(const struct queue_entry *entry)
{
    return entry->result != NULL && ((struct share_result *)entry->result)->error != ERR_NONE;
}

/* False: some partitions have an error. */
static bool attach_all(struct share_request *request)
{
    bool all = true;
    EACH_ENTRY(node, request)
    {
        struct queue_entry *entry = ENTRY_OF(node);
        if (!entry->fetches) {
            continue;
        }
        enum err e = check_permission(request, entry->use.key.topic_id);
        e = e == ERR_NONE ? queue_use_attach(request->broker->queues, &entry->use) : e;
        if (e != ERR_NONE) {
            fail(request, entry, e);
            all = false;
        } else if (entry->had_error) {
            result_of(request, entry);
        }
        entry->had_error = e != ERR_NONE;
    }
    return all;
}

static bool has_min_bytes(const struct share_request *request)
{
    int64_t bytes = 0;
    EACH_ENTRY(node, request)
    {
        if (ENTRY_OF(node)->fetches && bytes < request->min_bytes) {
            bytes += queue_use_ready_bytes(&ENTRY_OF(node)->use, request->demand);
        }
    }
    return bytes >= request->min_bytes;
}

static enum err acquire(struct share_request *request, struct queue_entry *entry)
{
    struct share_demand *demand = &request->demand;
    struct queue_records got = {.acquired.ranges = &request->ranges};
    size_t at = request->ranges.len / sizeof(struct share_range);
    TRY(queue_use_acquire(&entry->use, *demand, &got));
    if (got.acquired.records > 0) {
        struct share_result *result = result_of(request, entry);
        result->piece = got.piece;
        tiered_held_add(&request->held, &got.piece);
        result->ranges_at = at;
        result->ranges_count = request->ranges.len / sizeof(struct share_range) - at;
        demand->records_max -= (int32_t)min_i64(got.acquired.records, demand->records_max);
        demand->bytes_max -= (uint32_t)min_i64(got.piece.length, demand->bytes_max);
        demand->min_one = false;
    }
    return ERR_NONE;
}

enum outcome { OUTCOME_NOTHING, OUTCOME_READING, OUTCOME_READY };

/* Partitions that are served go last, so that the next fetch begins with others. */
static enum outcome acquire_all(struct share_request *request)
{
    enum outcome outcome = OUTCOME_NOTHING;
    struct list served;
    list_init(&served);
    EACH_ENTRY(node, request)
    {
        struct queue_entry *entry = ENTRY_OF(node);
        size_t before = request->ranges.len;
        if (!entry->fetches || has_failed(entry) || request->demand.records_max == 0 ||
            tiered_response_is_full(request->broker, request->held)) {
            continue;
        }
        enum err e = acquire(request, entry);
        if (e == ERR_WOULD_BLOCK) {
            outcome = outcome == OUTCOME_READY ? outcome : OUTCOME_READING;
        } else if (e != ERR_NONE) {
            fail(request, entry, e);
            entry->had_error = true;
            outcome = OUTCOME_READY;
        } else if (request->ranges.len > before) {
            list_remove(node);
            list_add_tail(&served, node);
            outcome = OUTCOME_READY;
        }
    }
    list_move_all(&request->session->order, &served);
    return outcome;
}

static bool has_locks(const struct share_request *request)
{
    EACH_ENTRY(node, request)
    {
        if (queue_use_has_locks(&ENTRY_OF(node)->use)) {
            return true;
        }
    }
    return false;
}

/* A client over its quota acquires nothing. Being told to wait mutes its connection, so one that
 * has locks is not told: it must be able to acknowledge. */
static enum outcome fetch_once(struct share_request *request)
{
    struct daemon_door *door = request->broker->door;
    bool has_errors = !attach_all(request);
    int32_t delay_ms = door == NULL ? 0 : daemon_door_fetch_delay_ms(door, request->req);
    enum outcome outcome = OUTCOME_NOTHING;
    if (request->demand.records_max <= 0 || request->demand.bytes_max == 0) {
        outcome = OUTCOME_READY;
    } else if (delay_ms > 0 && !has_locks(request)) {
        request->throttle_ms = delay_ms;
        outcome = OUTCOME_READY;
    } else if (delay_ms == 0 && (request->min_bytes <= 1 || request->timed_out || has_errors ||
                                 has_min_bytes(request))) {
        request->min_bytes = 1; /* it stays satisfied while a thread reads */
        outcome = acquire_all(request);
    }
    return has_errors ? OUTCOME_READY : outcome;
}

/* A read on a thread is waited for beyond the request's time, or cold records would never come. */
static void go_on(struct share_request *request)
{
    if (request->acks_pending > 0) {
        return;
    }
    enum outcome outcome = request->session == NULL ? OUTCOME_READY : fetch_once(request);
    if (outcome == OUTCOME_READY || (outcome == OUTCOME_NOTHING && request->timed_out)) {
        respond(request);
        return;
    }
    EACH_ENTRY(node, request)
    {
        if (ENTRY_OF(node)->fetches) {
            queue_use_wait(&ENTRY_OF(node)->use);
        }
    }
}

static void on_woken(struct queue_fetcher *fetcher)
{
    go_on(container_of(fetcher, struct share_request, fetcher));
}

static void on_timer(void *arg)
{
    struct share_request *request = arg;
    request->timed_out = true;
    go_on(request);
}

/* ---- acknowledging ---- */

static void on_acked(struct queue_ack *ack)
{
    struct share_request *request = container_of(ack, struct share_result, ack)->request;
    request->acks_pending--;
    go_on(request);
}

static void acknowledge(struct share_result *result, const struct queue_session *session,
                        const struct wire_share_partition *partition, bool with_renew)
{
    struct share_request *request = result->request;
    size_t count = (size_t)partition->acknowledgement_batches_count;
    struct share_ack *items = ARENA_ARRAY(&request->req->arena, count, struct share_ack);
    for (size_t i = 0; i < count; i++) {
        const struct wire_share_acknowledgement *batch = &partition->acknowledgement_batches[i];
        items[i] = (struct share_ack){batch->first_offset, batch->last_offset,
                                      batch->acknowledge_types, batch->acknowledge_types_count};
    }
    struct share_key key = {session->group, result->topic_id, result->index};
    struct share_acks acks = {
        .owner = session->owner, .items = items, .count = count, .with_renew = with_renew};
    result->ack.done = on_acked;
    result->ack.error = check_permission(request, result->topic_id);
    if (result->ack.error == ERR_NONE) {
        request->acks_pending +=
            queue_acknowledge(request->broker->queues, &key, acks, &result->ack);
    }
}

/* ---- arrival ---- */

#define REFUSE(request, e, text) ((request)->why = (text), (e))

static bool has_acks(const struct common *common)
{
    for (int32_t t = 0; t < common->topics_count; t++) {
        for (int32_t p = 0; p < common->topics[t].partitions_count; p++) {
            if (common->topics[t].partitions[p].acknowledgement_batches_count > 0) {
                return true;
            }
        }
    }
    return false;
}

static enum err check_common(struct share_request *request, const struct common *common)
{
    const struct queue_session_request *session = &common->session;
    int64_t partitions = 0;
    for (int32_t t = 0; t < common->topics_count; t++) {
        partitions += common->topics[t].partitions_count;
    }
    if (!broker_queues_are_on(request->broker)) {
        return REFUSE(request, ERR_UNSUPPORTED_VERSION,
                      "Share groups are off: the feature share.version is 0.");
    }
    if (session->group.len == 0 || session->member.len == 0 ||
        session->member.len > MEMBER_ID_MAX) {
        return REFUSE(request, ERR_INVALID_REQUEST,
                      "The request needs a group id, and a member id of at most 36 characters.");
    }
    return partitions <= QUEUE_SESSION_PARTITIONS_MAX
               ? ERR_NONE
               : REFUSE(request, ERR_INVALID_REQUEST, "The request has too many partitions.");
}

static enum err check_fetch(struct share_request *request, const struct common *common)
{
    const struct wire_share_fetch_request *body = request->req->body;
    TRY(check_common(request, common));
    if (body->share_session_epoch == QUEUE_EPOCH_OPEN && has_acks(common)) {
        return REFUSE(request, ERR_INVALID_REQUEST,
                      "A request that opens a session cannot acknowledge.");
    }
    if (body->is_renew_ack && (body->max_wait_ms != 0 || body->min_bytes != 0 ||
                               body->max_bytes != 0 || body->max_records != 0)) {
        return REFUSE(request, ERR_INVALID_REQUEST, "A request that renews locks cannot fetch.");
    }
    return body->share_acquire_mode == MODE_BATCH || body->share_acquire_mode == MODE_RECORD_LIMIT
               ? ERR_NONE
               : REFUSE(request, ERR_INVALID_REQUEST, "The acquire mode is unknown.");
}

/* Every partition that the request names is in its response. */
static void take_partitions(struct share_request *request, struct queue_session *session,
                            const struct common *common)
{
    for (int32_t t = 0; t < common->topics_count; t++) {
        const struct wire_share_topic *topic = &common->topics[t];
        for (int32_t p = 0; p < topic->partitions_count; p++) {
            const struct wire_share_partition *partition = &topic->partitions[p];
            struct share_result *result =
                add_result(request, topic->topic_id, partition->partition_index);
            if (partition->acknowledgement_batches_count > 0) {
                acknowledge(result, session, partition, common->with_renew);
            }
            if (request->session == NULL) {
                continue;
            }
            struct queue_entry *entry = queue_session_add(session, result->topic_id, result->index);
            if (entry == NULL) {
                result->error = ERR_SHARE_SESSION_LIMIT_REACHED;
            } else {
                entry->result = result;
            }
        }
    }
}

static void forget_partitions(struct queue_session *session,
                              const struct wire_share_fetch_request *body)
{
    for (int32_t t = 0; t < body->forgotten_topics_data_count; t++) {
        const struct wire_share_fetch_request_forgotten_topics_data *topic =
            &body->forgotten_topics_data[t];
        for (int32_t p = 0; p < topic->partitions_count; p++) {
            queue_session_forget(session, topic->topic_id, topic->partitions[p]);
        }
    }
    queue_session_prune(session);
}

static struct share_request *request_new(struct broker *broker, struct net_request *req)
{
    struct share_request *request = ARENA_NEW(&req->arena, struct share_request);
    request->broker = broker;
    request->req = req;
    request->fetcher = (struct queue_fetcher){.wake = on_woken, .evict = on_evicted};
    net_timer_init(&request->timer, req->loop, on_timer, request);
    net_request_on_close(req, on_gone, request);
    return request;
}

static void set_demand(struct share_request *request, const struct wire_share_fetch_request *body)
{
    const struct broker *broker = request->broker;
    int32_t limit = settings_int(broker->settings, "fetch.max.bytes");
    if (broker->door != NULL) {
        limit = daemon_door_fetch_bytes(broker->door, request->req, limit);
    }
    request->demand =
        (struct share_demand){.records_max = body->max_records,
                              .range_records = body->batch_size > 0 ? body->batch_size : INT32_MAX,
                              .bytes_max = (uint32_t)min_i64(max_i64(body->max_bytes, 0), limit),
                              .min_one = true,
                              .record_limit = body->share_acquire_mode == MODE_RECORD_LIMIT};
    request->min_bytes =
        (int32_t)min_i64(body->min_bytes, min_i64(request->demand.bytes_max, QUEUE_READ_BYTES_MAX));
    request->timed_out = body->max_wait_ms <= 0 || body->min_bytes <= 0;
    if (!request->timed_out) {
        net_timer_set(&request->timer, body->max_wait_ms);
    }
}

void broker_api_share_fetch(void *broker, struct net_request *req)
{
    const struct wire_share_fetch_request *body = req->body;
    struct common common = {{body->group_id, body->member_id, body->share_session_epoch, req->conn},
                            body->is_renew_ack,
                            body->topics,
                            body->topics_count};
    struct share_request *request = request_new(broker, req);
    struct queue_session *session = NULL;
    request->error = check_fetch(request, &common);
    if (request->error == ERR_NONE) {
        request->error = queue_session_get(request->broker->queues, &common.session, &session);
    }
    if (request->error == ERR_SHARE_SESSION_LIMIT_REACHED) { /* or the client would spin */
        net_timer_set(&request->timer, body->max_wait_ms);
        net_request_drop_body(req);
        return;
    }
    if (session != NULL && body->share_session_epoch == QUEUE_EPOCH_CLOSE) {
        request->lock_ms = queue_session_lock_ms(session);
        take_partitions(request, session, &common);
        queue_session_close(session);
    } else if (session != NULL) {
        request->lock_ms = queue_session_lock_ms(session);
        request->session = session;
        session->fetcher = &request->fetcher;
        take_partitions(request, session, &common);
        forget_partitions(session, body);
        set_demand(request, body);
        net_request_drop_body(req);
    }
    go_on(request);
}

void broker_api_share_acknowledge(void *broker, struct net_request *req)
{
    const struct wire_share_acknowledge_request *body = req->body;
    struct common common = {{body->group_id, body->member_id, body->share_session_epoch, req->conn},
                            body->is_renew_ack,
                            body->topics,
                            body->topics_count};
    struct share_request *request = request_new(broker, req);
    struct queue_session *session = NULL;
    request->error = check_common(request, &common);
    if (request->error == ERR_NONE) {
        request->error =
            body->share_session_epoch == QUEUE_EPOCH_OPEN
                ? ERR_INVALID_SHARE_SESSION_EPOCH
                : queue_session_get(request->broker->queues, &common.session, &session);
    }
    if (session != NULL) {
        request->lock_ms = queue_session_lock_ms(session);
        take_partitions(request, session, &common);
        if (body->share_session_epoch == QUEUE_EPOCH_CLOSE) {
            queue_session_close(session);
        }
    }
    go_on(request);
}
