/* The responses of ShareFetch and ShareAcknowledge. */
#include <stdlib.h>

#include "broker/api/fetch_private.h"
#include "broker/api/share_request.h"
#include "broker/clients/leader_hint.h"

#define FETCHED struct wire_share_fetch_response_responses_partitions
#define ACKED struct wire_share_acknowledge_response_responses_partitions

static struct slice text_of(const char *why)
{
    return why == NULL ? SLICE_NULL : slice_str(why);
}

static int by_partition(const void *a, const void *b)
{
    const struct share_result *x = *(struct share_result *const *)a;
    const struct share_result *y = *(struct share_result *const *)b;
    int order = memcmp(&x->topic_id, &y->topic_id, sizeof x->topic_id);
    return order != 0 ? order : (x->index > y->index) - (x->index < y->index);
}

static bool begins_topic(const struct share_request *request, size_t i)
{
    return i == 0 || !uuid_eq(request->results[i - 1]->topic_id, request->results[i]->topic_id);
}

static struct wire_leader_hint leader_of(const struct share_result *result,
                                         struct wire_leader_endpoint **endpoints, int32_t *count)
{
    const struct share_request *request = result->request;
    enum err e = result->error != ERR_NONE ? result->error : result->ack.error;
    struct wire_leader_hint hint =
        broker_leader_hint(request->broker, result->topic_id, result->index, e);
    broker_add_endpoint(request->broker, request->req, hint.leader_id, endpoints, count);
    return hint;
}

static void fill_fetched(const struct share_result *result, FETCHED *out)
{
    const struct share_request *request = result->request;
    const struct share_range *ranges = (const void *)request->ranges.data;
    out->partition_index = result->index;
    out->error_code = err_wire(result->error);
    out->acknowledge_error_code = err_wire(result->ack.error);
    out->acknowledge_error_message = text_of(result->ack.why);
    out->records =
        result->piece.length > 0 ? slice_of(WIRE_EXTERNAL, result->piece.length) : slice_of("", 0);
    out->acquired_records =
        arena_array(&request->req->arena, result->ranges_count, sizeof *out->acquired_records);
    out->acquired_records_count = (int32_t)result->ranges_count;
    for (size_t i = 0; i < result->ranges_count; i++) {
        const struct share_range *range = &ranges[result->ranges_at + i];
        out->acquired_records[i].first_offset = range->first;
        out->acquired_records[i].last_offset = range->last;
        out->acquired_records[i].delivery_count = range->delivery_count;
    }
}

static void respond_to_fetch(struct share_request *request)
{
    struct arena *arena = &request->req->arena;
    struct wire_share_fetch_response response = {.throttle_time_ms = request->throttle_ms,
                                                 .error_code = err_wire(request->error),
                                                 .error_message = text_of(request->why),
                                                 .acquisition_lock_timeout_ms = request->lock_ms};
    FETCHED *partitions = ARENA_ARRAY(arena, request->count, FETCHED);
    struct net_file *files =
        ARENA_ARRAY(arena, request->count * FETCH_PIECE_RANGES_MAX, struct net_file);
    int file_count = 0;
    response.responses = arena_array(arena, request->count, sizeof *response.responses);
    for (size_t i = 0; i < request->count; i++) {
        struct share_result *result = request->results[i];
        if (begins_topic(request, i)) {
            response.responses[response.responses_count].topic_id = result->topic_id;
            response.responses[response.responses_count++].partitions = &partitions[i];
        }
        response.responses[response.responses_count - 1].partitions_count++;
        fill_fetched(result, &partitions[i]);
        partitions[i].current_leader =
            leader_of(result, &response.node_endpoints, &response.node_endpoints_count);
        if (result->piece.length > 0) {
            file_count += fetch_take_ranges(&result->piece, files + file_count);
        }
    }
    buf_fini(&request->ranges);
    net_reply_files(request->req, &response, files, file_count);
}

static void respond_to_acknowledge(struct share_request *request)
{
    struct arena *arena = &request->req->arena;
    struct wire_share_acknowledge_response response = {.error_code = err_wire(request->error),
                                                       .error_message = text_of(request->why),
                                                       .acquisition_lock_timeout_ms =
                                                           request->lock_ms};
    ACKED *partitions = ARENA_ARRAY(arena, request->count, ACKED);
    response.responses = arena_array(arena, request->count, sizeof *response.responses);
    for (size_t i = 0; i < request->count; i++) {
        const struct share_result *result = request->results[i];
        if (begins_topic(request, i)) {
            response.responses[response.responses_count].topic_id = result->topic_id;
            response.responses[response.responses_count++].partitions = &partitions[i];
        }
        response.responses[response.responses_count - 1].partitions_count++;
        partitions[i] = (ACKED){.partition_index = result->index,
                                .error_code = err_wire(result->ack.error),
                                .error_message = text_of(result->ack.why),
                                .current_leader = leader_of(result, &response.node_endpoints,
                                                            &response.node_endpoints_count)};
    }
    net_reply(request->req, &response);
}

void share_respond(struct share_request *request)
{
    if (request->count > 1) {
        qsort(request->results, request->count, sizeof(struct share_result *), by_partition);
    }
    if (request->req->header.api_key == WIRE_API_SHARE_FETCH) {
        respond_to_fetch(request);
    } else {
        respond_to_acknowledge(request);
    }
}
