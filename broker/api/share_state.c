/* The APIs 83 to 87, by which other brokers call a share coordinator. Each partition of a request
 * goes to its own shard, and the response waits for all of them.
 *
 * For an unknown topic, ReadShareGroupState and WriteShareGroupState return
 * UNKNOWN_TOPIC_OR_PARTITION, where Kafka returns INVALID_REQUEST. DeleteShareGroupState
 * succeeds, so that a group and its topic can be deleted at the same time. */
#include "broker/api/api.h"
#include "broker/clients/client.h"
#include "broker/coordinator/share_states.h"
#include "broker/share_state/messages.h"
#include "broker/share_state/ranges.h"
#include "net/late.h"

/* Lives in the request's arena. */
struct pending {
    struct net_request *req;
    struct share_item *items; /* those of the request become those of the response */
    size_t count;
    size_t waiting;
};

struct pending_item {
    struct share_token token;
    struct pending *pending;
    struct share_item *item;
};

static void count_down(struct pending *pending)
{
    if (--pending->waiting > 0) {
        return;
    }
    struct net_request *req = pending->req;
    net_reply(req, share_message_of(wire_response(req->header.api_key), pending->items,
                                    pending->count, &req->arena));
}

static void on_reply(struct share_token *token, const struct share_state_reply *reply)
{
    struct pending_item *p = container_of(token, struct pending_item, token);
    p->item->error = reply->error;
    p->item->state = reply->state;
    p->item->state.ranges =
        share_ranges_copy(reply->state.ranges, reply->state.ranges_count, &p->pending->req->arena);
    count_down(p->pending);
}

void broker_api_share_state(void *arg, struct net_request *req)
{
    struct broker_share_states *states = ((struct broker *)arg)->share_states;
    if (broker_client_has(arg, req->conn, HABIT_RETRIES_SHARE_CALLS_LATE)) {
        net_conn_ignore_silence(req->conn, WIRE_API_WRITE_SHARE_GROUP_STATE);
    }
    struct pending *pending = ARENA_NEW(&req->arena, struct pending);
    pending->req = req;
    pending->items =
        share_items_of(wire_request(req->header.api_key), req->body, &req->arena, &pending->count);
    pending->waiting = 1; /* until all are submitted */
    struct pending_item *all = ARENA_ARRAY(&req->arena, pending->count, struct pending_item);
    bool may_reuse_epoch = broker_client_has(arg, req->conn, HABIT_REUSES_STATE_EPOCH);
    for (size_t i = 0; i < pending->count; i++) {
        struct share_item *item = &pending->items[i];
        all[i] = (struct pending_item){{on_reply}, pending, item};
        struct share_state_request request = {
            .token = &all[i].token,
            .call = (enum share_call)(req->header.api_key - share_call_api(SHARE_CALL_INITIALIZE)),
            .key = item->key,
            .state = item->state,
            .may_reuse_epoch = may_reuse_epoch};
        item->state = SHARE_STATE_NONE;
        item->error = broker_share_states_submit(
            states, broker_share_states_partition(states, item->key), &request);
        pending->waiting += item->error == ERR_NONE;
    }
    count_down(pending);
}
