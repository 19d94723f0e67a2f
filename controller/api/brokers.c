/* Registrations and heartbeats of brokers: where decisions meet the sessions. */
#include "controller/decide/isr.h"
#include "controller/api/dispatch.h"
#include "controller/api/handlers.h"
#include "controller/decide/leaders.h"
#include "controller/server_struct.h"

static int64_t committed_offset(const struct rpc *rpc)
{
    return metadata_image_offset(controller_committed(rpc->server->controller));
}

/* ---- BrokerRegistration ---- */

void controller_decide_registration(struct rpc *rpc, const struct decide_input *in,
                                    struct decision *out)
{
    const struct wire_broker_registration_request *request = rpc->body;
    struct slice why;
    bool live = controller_heartbeats_is_live(&rpc->server->heartbeats, request->broker_id);
    decide_register_broker(in, request, live, out, &why);
    const struct wire_broker_registration_response *response = out->response;
    const struct metadata_broker *known = metadata_broker(in->image, request->broker_id);
    if (known != NULL && response->broker_epoch > known->epoch &&
        decide_unclean_is_other_disk(known, request)) {
        decide_unclean_note_other_disk(&rpc->server->survivors.unclean, known->id,
                                       response->broker_epoch);
    }
    if (!slice_is_null(why)) {
        log_warn(rpc->server->options.log, "controller", "registration refused",
                 "broker=%d peer=%s code=%d reason=\"%.*s\"", request->broker_id,
                 net_conn_peer(rpc->request->conn), response->error_code, SLICE_ARG(why));
    }
}

void controller_after_registration(struct rpc *rpc, enum err e)
{
    const struct wire_broker_registration_request *request = rpc->body;
    const struct wire_broker_registration_response *response = rpc->op.decision.response;
    if (e != ERR_NONE || response->error_code != 0) {
        return;
    }
    const struct metadata_broker *broker =
        metadata_broker(controller_latest(rpc->server->controller), request->broker_id);
    if (broker == NULL || broker->epoch != response->broker_epoch) {
        return; /* gone, or another incarnation, by now */
    }
    controller_heartbeats_touch(&rpc->server->heartbeats,
                                &(struct heartbeat_contact){broker->id, broker->epoch, -1,
                                                            committed_offset(rpc),
                                                            rpc->request->conn});
    controller_heartbeats_set_state(&rpc->server->heartbeats, broker->id,
                                    decide_broker_state(broker), rpc->op.offset);
    log_info(rpc->server->options.log, "controller", "broker registered",
             "broker=%d epoch=%" PRId64, broker->id, broker->epoch);
}

/* ---- BrokerHeartbeat ---- */

/* False: it is a late one, from a connection that the broker has given up. */
static bool take_reports(struct rpc *rpc)
{
    const struct wire_broker_heartbeat_request *request = rpc->body;
    struct controller_server *s = rpc->server;
    struct heartbeat_contact contact = {request->broker_id, request->broker_epoch,
                                        request->current_metadata_offset, committed_offset(rpc),
                                        rpc->request->conn};
    if (!controller_heartbeats_touch(&s->heartbeats, &contact)) {
        return false;
    }
    controller_survivors_hear(&s->survivors, request);
    controller_clocks_note(&s->clocks, request->broker_id, request->time_ms);
    size_t full_count = (size_t)max_i64(request->full_log_dirs_count, 0);
    decide_full_note(&s->full, request->broker_id,
                     (struct metadata_dirs){request->full_log_dirs, full_count});
    decide_damaged_note(&s->full, request);
    controller_failover_on_heartbeat(&s->failover, request);
    return true;
}

/* The session is renewed now, not with the response: the broker lives even if the log is slow. */
void controller_before_heartbeat(struct rpc *rpc)
{
    const struct wire_broker_heartbeat_request *request = rpc->body;
    struct decide_input in = {.image = controller_latest(rpc->server->controller)};
    if (in.image != NULL &&
        decide_check_epoch(&in, request->broker_id, request->broker_epoch) == ERR_NONE &&
        !take_reports(rpc)) {
        controller_rpc_refuse(rpc, ERR_REQUEST_TIMED_OUT);
    } else {
        controller_decide(rpc);
    }
}

void controller_decide_heartbeat(struct rpc *rpc, const struct decide_input *in,
                                 struct decision *out)
{
    const struct wire_broker_heartbeat_request *request = rpc->body;
    struct heartbeats *heartbeats = &rpc->server->heartbeats;
    struct decide_heartbeat_soft soft = {0};
    if (request->want_shut_down) {
        soft = controller_heartbeats_soft(heartbeats, request->broker_id);
    }
    decide_heartbeat(in, request, &soft, out, &rpc->next_state);
    /* After a mass fencing the first broker that returns gets all leaderships. */
    if (out->count > 0 && rpc->next_state == DECIDE_BROKER_UNFENCED &&
        !controller_heartbeats_is_starting(heartbeats, request->broker_id) &&
        decide_are_most_fenced(in->image)) {
        controller_periodic_spread(&rpc->server->periodic);
    }
}

static const char *state_name(enum decide_broker_state state)
{
    switch (state) {
    case DECIDE_BROKER_FENCED:
        return "fenced";
    case DECIDE_BROKER_UNFENCED:
        return "unfenced";
    case DECIDE_BROKER_CONTROLLED_SHUTDOWN:
        return "shutting down";
    case DECIDE_BROKER_SHUTDOWN_NOW:
        return "down";
    }
    UNREACHABLE();
}

void controller_after_heartbeat(struct rpc *rpc, enum err e)
{
    const struct wire_broker_heartbeat_request *request = rpc->body;
    struct wire_broker_heartbeat_response *response = rpc->op.decision.response;
    if (e != ERR_NONE || response->error_code != 0) {
        return;
    }
    if (wire_is_time(request->time_ms)) {
        struct wire_cluster_time time = controller_clocks_time_for(
            &rpc->server->clocks, controller_latest(rpc->server->controller), request->broker_id,
            request->time_ms);
        response->cluster_time_ms = time.median_ms;
        response->slowest_time_ms = time.slowest_ms;
        response->fastest_time_ms = time.fastest_ms;
    }
    if (rpc->op.decision.count > 0) {
        log_info(rpc->server->options.log, "controller", "broker changed state",
                 "broker=%d state=\"%s\" records=%zu", request->broker_id,
                 state_name(rpc->next_state), rpc->op.decision.count);
    }
    const struct metadata_broker *broker =
        metadata_broker(controller_latest(rpc->server->controller), request->broker_id);
    if (broker != NULL && broker->epoch == request->broker_epoch) {
        controller_heartbeats_set_state(&rpc->server->heartbeats, request->broker_id,
                                        decide_broker_state(broker), rpc->op.offset);
        controller_survivors_ask(&rpc->server->survivors,
                                 controller_latest(rpc->server->controller), broker->id,
                                 controller_rpc_arena(rpc), response);
        controller_balancer_heartbeat(rpc->server->balancer, request, response);
        controller_archive_heartbeat(rpc->server->archive, request, controller_rpc_arena(rpc),
                                     response);
    }
}

void controller_after_unregistration(struct rpc *rpc, enum err e)
{
    const struct wire_unregister_broker_request *request = rpc->body;
    const struct wire_unregister_broker_response *response = rpc->op.decision.response;
    if (e == ERR_NONE && response->error_code == 0) {
        controller_heartbeats_forget(&rpc->server->heartbeats, request->broker_id);
    }
}
