/* OffsetForLeaderEpoch (KIP-101, KIP-320): where a leader epoch ends in our log.
 *
 * Epochs below the local start are in the object store. The response waits for it up to
 * remote.fetch.max.wait.ms; then those partitions get an error that clients retry. */
#include "broker/api/api.h"
#include "broker/tiered/search.h"
#include "proto/kafka/wire.h"
#include "broker/replica/log/mirrored.h"

#define QUESTION struct wire_offset_for_leader_epoch_request_topics_partitions
#define ANSWER struct wire_offset_for_leader_epoch_response_topics_partitions

/* It lives in the arena of `req`. */
struct query {
    struct broker *broker;
    struct net_request *req;
    struct wire_offset_for_leader_epoch_response response;
    struct tiered_wait wait; /* for the last of the downloads that a pass has begun */
    struct net_timer timer;
};

static enum err answer_partition(struct query *query, struct slice topic, const QUESTION *question,
                                 ANSWER *out)
{
    struct replica *r;
    struct store_epoch_end end;
    TRY(broker_replica_find(query->broker, topic, question->partition, &r));
    TRY(replica_check_leader(r, question->current_leader_epoch));
    TRY(tiered_epoch_end(r, question->leader_epoch, &query->wait, &end));
    out->leader_epoch = end.epoch;
    out->end_offset = end.end_offset;
    out->writers = (int8_t)replica_writers(r);
    return ERR_NONE;
}

static void stop_waiting(struct query *query)
{
    list_remove(&query->wait.node);
    net_timer_stop(&query->timer);
}

static void respond(void *arg)
{
    struct query *query = arg;
    stop_waiting(query);
    net_reply(query->req, &query->response);
}

/* Goes through the partitions that wait for the store, as all do at first. */
static void pass(struct tiered_wait *wait)
{
    struct query *query = container_of(wait, struct query, wait);
    const struct wire_offset_for_leader_epoch_request *request = query->req->body;
    for (int t = 0; t < request->topics_count; t++) {
        const struct wire_offset_for_leader_epoch_request_topics *topic = &request->topics[t];
        for (int i = 0; i < topic->partitions_count; i++) {
            ANSWER *answer = &query->response.topics[t].partitions[i];
            if (answer->error_code == err_wire(ERR_WOULD_BLOCK)) {
                answer->error_code =
                    err_wire(answer_partition(query, topic->topic, &topic->partitions[i], answer));
            }
        }
    }
    if (list_empty(&wait->node)) {
        respond(query);
    }
}

static void on_gone(void *arg)
{
    struct query *query = arg;
    stop_waiting(query);
    net_request_close(query->req);
}

void broker_api_offset_for_leader_epoch(void *broker, struct net_request *req)
{
    const struct wire_offset_for_leader_epoch_request *request = req->body;
    struct query *query = ARENA_NEW(&req->arena, struct query);
    struct wire_offset_for_leader_epoch_response *response = &query->response;
    *query = (struct query){.broker = broker, .req = req, .wait.ready = pass};
    wire_init(wire_response(WIRE_API_OFFSET_FOR_LEADER_EPOCH), response);
    WIRE_ALLOC(response->topics, offset_for_leader_epoch_response_topics, &req->arena,
               request->topics_count);
    for (int t = 0; t < request->topics_count; t++) {
        const struct wire_offset_for_leader_epoch_request_topics *topic = &request->topics[t];
        struct wire_offset_for_leader_epoch_response_topics *out = &response->topics[t];
        out->topic = topic->topic;
        WIRE_ALLOC(out->partitions, offset_for_leader_epoch_response_topics_partitions, &req->arena,
                   topic->partitions_count);
        for (int i = 0; i < topic->partitions_count; i++) {
            out->partitions[i].partition = topic->partitions[i].partition;
            out->partitions[i].error_code = err_wire(ERR_WOULD_BLOCK);
        }
    }
    list_init(&query->wait.node);
    net_timer_init(&query->timer, req->loop, respond, query);
    net_timer_set(&query->timer, settings_int(query->broker->settings, "remote.fetch.max.wait.ms"));
    net_request_on_close(req, on_gone, query);
    pass(&query->wait);
}
