/* DescribeBrokers, an API of ours: which brokers serve, and of those that do not, since when and
 * why; and how far each is behind. It also tells what the balancer does, and which nodes hold a
 * lease to stop. */
#include "controller/api/handlers.h"
#include "controller/decide/drained.h"
#include "controller/decide/stop_leases.h"
#include "controller/server_struct.h"
#include "base/search.h"

/* Values of the field State. */
enum { STATE_FENCED = 0, STATE_SERVING = 1, STATE_SHUTTING_DOWN = 2 };

static bool is_wanted(const struct wire_describe_brokers_request *request, int32_t id)
{
    return request->broker_ids_count < 0 || /* null: all */
           ids_contain(request->broker_ids, request->broker_ids_count, id);
}

static int8_t state_of(const struct metadata_broker *broker)
{
    if (broker->fenced) {
        return STATE_FENCED;
    }
    return broker->in_controlled_shutdown ? STATE_SHUTTING_DOWN : STATE_SERVING;
}

static void add_endpoints(const struct metadata_broker *broker,
                          struct wire_describe_brokers_response_brokers *out, struct arena *arena)
{
    int32_t count = (int32_t)broker->endpoints.count;
    WIRE_ALLOC(out->endpoints, describe_brokers_response_brokers_endpoints, arena, count);
    for (int32_t i = 0; i < count; i++) {
        out->endpoints[i].name = broker->endpoints.items[i].name;
        out->endpoints[i].host = broker->endpoints.items[i].host;
        out->endpoints[i].port = broker->endpoints.items[i].port;
    }
}

static struct slice cause_bytes(const struct metadata_cause *cause, struct arena *arena)
{
    struct buf bytes = {0};
    metadata_cause_encode(cause, &bytes);
    return arena_take(arena, &bytes);
}

static void add_broker(struct rpc *rpc, const struct metadata_broker *broker,
                       struct metadata_ids drained,
                       struct wire_describe_brokers_response_brokers *out)
{
    struct arena *arena = controller_rpc_arena(rpc);
    struct heartbeat_view heartbeats =
        controller_heartbeats_view(&rpc->server->heartbeats, broker->id);
    out->broker_id = broker->id;
    out->broker_epoch = broker->epoch;
    out->rack = broker->rack;
    add_endpoints(broker, out, arena);
    out->state = state_of(broker);
    out->is_drained = metadata_ids_contain(drained, broker->id);
    struct decide_input in = {.image = controller_committed(rpc->server->controller),
                              .settings = rpc->server->options.settings,
                              .links = &rpc->server->links};
    out->is_demoted = decide_is_demoted(&in, broker->id);
    out->held_down_ms = decide_links_held_ms(&in, broker->id);
    out->is_cordoned = !metadata_broker_has_room(broker);
    if (broker->since.timestamp_ms >= 0) {
        out->since_ms = broker->since.timestamp_ms;
        out->cause = cause_bytes(&broker->since.cause, arena);
    }
    out->heartbeat_age_ms = heartbeats.age_ms;
    out->metadata_offset = heartbeats.metadata_offset;
    out->behind_ms = heartbeats.behind_ms;
}

void controller_serve_describe_brokers(struct rpc *rpc)
{
    const struct metadata_image *image = controller_committed(rpc->server->controller);
    struct wire_describe_brokers_response response;
    wire_init(&wire_msg_describe_brokers_response, &response);
    response.controller_id = rpc->server->config.node_id;
    response.metadata_offset = metadata_image_offset(image);
    response.brokers =
        wire_new_array(&wire_msg_describe_brokers_response_brokers, controller_rpc_arena(rpc),
                       (int32_t)metadata_broker_count(image));
    struct metadata_ids drained =
        decide_drained(rpc->server->options.settings, image, controller_rpc_arena(rpc));
    struct metadata_iter it = metadata_brokers(image);
    const struct metadata_broker *broker;
    while ((broker = metadata_broker_next(&it)) != NULL) {
        if (is_wanted(rpc->body, broker->id)) {
            add_broker(rpc, broker, drained, &response.brokers[response.brokers_count++]);
        }
    }
    controller_failovers_describe(&rpc->server->failovers, net_now_ms(rpc->server->options.loop),
                                  controller_rpc_arena(rpc), &response);
    controller_balancer_describe(rpc->server->balancer, controller_rpc_arena(rpc), &response);
    decide_describe_stop_leases(image, net_wall_ms(rpc->server->options.loop),
                                controller_rpc_arena(rpc), &response);
    controller_rpc_reply(rpc, &response);
}
