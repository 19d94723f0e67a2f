/* DescribeTransactions and ListTransactions (KIP-664): what the coordinators here know. */
#include "base/grow.h"
#include "broker/api/api.h"
#include "broker/coordinator/groups.h"
#include "broker/coordinator/matcher.h"
#include "broker/coordinator/txns.h"
#include "metadata/pattern.h"
#include "proto/kafka/wire.h"

#define STATE struct wire_describe_transactions_response_transaction_states
#define TOPIC struct wire_describe_transactions_response_transaction_states_topics
#define LISTED struct wire_list_transactions_response_transaction_states

/* ---- DescribeTransactions ---- */

static void fill_partitions(const struct txn_info *info, struct arena *arena, STATE *out)
{
    int32_t *indexes = ARENA_ARRAY(arena, info->partitions_count, int32_t);
    out->topics = ARENA_ARRAY(arena, info->partitions_count, TOPIC);
    TOPIC *topic = NULL;
    for (size_t i = 0; i < info->partitions_count; i++) {
        const struct txn_partition *p = &info->partitions[i];
        if (topic == NULL || !slice_eq(topic->topic, p->topic)) {
            topic = &out->topics[out->topics_count++];
            topic->topic = p->topic;
            topic->partitions = &indexes[i];
        }
        indexes[i] = p->index;
        topic->partitions_count++;
    }
}

static enum err describe(struct broker *broker, struct arena *arena, STATE *out)
{
    const struct txn_shard *shard = broker_txns_shard(broker->txns, out->transactional_id);
    struct txn_info info;
    if (shard == NULL) {
        return ERR_NOT_COORDINATOR;
    }
    TRY(txn_shard_describe(shard, out->transactional_id, &info));
    out->transaction_state = slice_str(txn_state_name(info.state));
    out->transaction_timeout_ms = info.timeout_ms;
    out->transaction_start_time_ms = info.start_ms;
    out->producer_id = info.producer_id;
    out->producer_epoch = info.producer_epoch;
    fill_partitions(&info, arena, out);
    return ERR_NONE;
}

void broker_api_describe_transactions(void *broker, struct net_request *req)
{
    const struct wire_describe_transactions_request *request = req->body;
    struct wire_describe_transactions_response response;
    wire_init(wire_response(WIRE_API_DESCRIBE_TRANSACTIONS), &response);
    WIRE_ALLOC(response.transaction_states, describe_transactions_response_transaction_states,
               &req->arena, request->transactional_ids_count);
    for (int32_t i = 0; i < request->transactional_ids_count; i++) {
        STATE *out = &response.transaction_states[i];
        out->transactional_id = request->transactional_ids[i];
        out->error_code = err_wire(describe(broker, &req->arena, out));
    }
    net_reply(req, &response);
}

/* ---- ListTransactions ---- */

struct listing {
    const struct wire_list_transactions_request *request;
    struct wire_list_transactions_response *response;
    struct arena *arena;
    struct map producer_ids; /* empty: every producer */
    int64_t now_ms;
};

static bool is_state(struct slice name)
{
    for (int state = 0; state < TXN_STATES; state++) {
        if (slice_eq_str(name, txn_state_name((enum txn_state)state))) {
            return true;
        }
    }
    return false;
}

static void tell_unknown_states(struct listing *l)
{
    l->response->unknown_state_filters =
        ARENA_ARRAY(l->arena, (size_t)l->request->state_filters_count, struct slice);
    for (int32_t i = 0; i < l->request->state_filters_count; i++) {
        if (!is_state(l->request->state_filters[i])) {
            l->response->unknown_state_filters[l->response->unknown_state_filters_count++] =
                l->request->state_filters[i];
        }
    }
}

static bool has_state(const struct wire_list_transactions_request *request, enum txn_state state)
{
    bool any = request->state_filters_count <= 0;
    for (int32_t i = 0; i < request->state_filters_count; i++) {
        any = any || slice_eq_str(request->state_filters[i], txn_state_name(state));
    }
    return any;
}

static bool has_producer(const struct listing *l, int64_t producer_id)
{
    return l->producer_ids.count == 0 || map_get(&l->producer_ids, MAP_KEY(producer_id)) != NULL;
}

static bool is_wanted(const struct listing *l, const struct txn_info *info)
{
    int64_t duration = l->request->duration_filter;
    return has_state(l->request, info->state) && has_producer(l, info->producer_id) &&
           (duration < 0 || l->now_ms - info->start_ms > duration);
}

static void add(struct listing *l, const struct txn_info *info)
{
    struct wire_list_transactions_response *response = l->response;
    response->transaction_states =
        GROW(l->arena, response->transaction_states, response->transaction_states_count);
    response->transaction_states[response->transaction_states_count++] =
        (LISTED){.transactional_id = info->id,
                 .producer_id = info->producer_id,
                 .transaction_state = slice_str(txn_state_name(info->state))};
}

static enum err list_all(struct broker *broker, struct listing *l)
{
    size_t at = 0;
    for (const struct txn_shard *shard; (shard = broker_txns_next(broker->txns, &at)) != NULL;) {
        struct txn_info info;
        size_t txn_at = 0;
        TRY(txn_shard_error(shard)); /* the list would lack some */
        while (txn_shard_next(shard, &txn_at, &info)) {
            if (is_wanted(l, &info)) {
                add(l, &info);
            }
        }
    }
    return ERR_NONE;
}

/* A response that the matcher's thread reduces to the ids that match. In the request's arena. */
struct filter {
    struct matcher *matcher;
    struct net_request *req;
    struct slice text;
    struct wire_list_transactions_response response;
    int32_t next;
    int32_t kept;
    bool has_failed;
};

static void run_filter(void *arg)
{
    struct filter *f = arg;
    LISTED *states = f->response.transaction_states;
    struct metadata_pattern *pattern = metadata_pattern_new(f->text, NULL);
    int64_t began_us = net_now_us(f->matcher->loop);
    f->has_failed = pattern == NULL;
    while (!f->has_failed && f->next < f->response.transaction_states_count &&
           matcher_has_time(f->matcher, began_us)) {
        enum metadata_match match =
            metadata_pattern_match(pattern, states[f->next].transactional_id);
        f->has_failed = match == METADATA_MATCH_TOO_COSTLY;
        states[f->kept] = states[f->next++];
        f->kept += match == METADATA_MATCH_YES;
    }
    metadata_pattern_free(pattern);
}

static void on_filter_ran(void *arg)
{
    struct filter *f = arg;
    if (f->has_failed || f->matcher->is_stopping || net_request_cancelled(f->req)) {
        f->response.error_code = err_wire(f->has_failed ? ERR_INVALID_REGULAR_EXPRESSION
                                                        : ERR_COORDINATOR_NOT_AVAILABLE);
        f->kept = 0;
    } else if (f->next < f->response.transaction_states_count) {
        net_work_on(f->matcher->thread, run_filter, on_filter_ran, f);
        return;
    }
    f->response.transaction_states_count = f->kept;
    net_reply(f->req, &f->response);
}

/* The ids are copied, because their transactions may expire meanwhile. */
static void start_filter(struct broker *broker, struct net_request *req, const struct listing *l)
{
    struct filter *f = ARENA_NEW(&req->arena, struct filter);
    *f = (struct filter){.matcher = broker_groups_matcher(broker->groups),
                         .req = req,
                         .text = l->request->transactional_id_pattern,
                         .response = *l->response};
    for (int32_t i = 0; i < f->response.transaction_states_count; i++) {
        struct slice *id = &f->response.transaction_states[i].transactional_id;
        *id = arena_dup(&req->arena, *id);
    }
    net_work_on(f->matcher->thread, run_filter, on_filter_ran, f);
}

void broker_api_list_transactions(void *broker, struct net_request *req)
{
    const struct wire_list_transactions_request *request = req->body;
    struct wire_list_transactions_response response;
    struct listing l = {.request = request,
                        .response = &response,
                        .arena = &req->arena,
                        .now_ms = net_wall_ms(req->loop)};
    wire_init(wire_response(WIRE_API_LIST_TRANSACTIONS), &response);
    for (int32_t i = 0; i < request->producer_id_filters_count; i++) {
        map_put(&l.producer_ids, MAP_KEY(request->producer_id_filters[i]), &l);
    }
    tell_unknown_states(&l);
    response.error_code = err_wire(list_all(broker, &l));
    map_fini(&l.producer_ids);
    if (request->transactional_id_pattern.len > 0) {
        start_filter(broker, req, &l);
    } else {
        net_reply(req, &response);
    }
}
