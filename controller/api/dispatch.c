/* Deciding and serving; see dispatch.h. */
#include "controller/api/dispatch.h"

#include "controller/api/mutations.h"
#include "controller/api/rpc.h"
#include "controller/server_struct.h"
#include "metadata/way_back.h"
#include "controller/api/rolling.h"

void controller_rpc_decide(struct controller_op *op, const struct decide_input *in,
                           struct decision *out)
{
    struct rpc *rpc = container_of(op, struct rpc, op);
    /* ZooKeeper gets the metadata as they were at that record, so a later change would be lost. */
    if (metadata_migration_stage(in->image) == METADATA_STAGE_ROLLING_BACK &&
        rpc->api->key != WIRE_API_MIGRATE) {
        out->response = controller_refuse_with(
            rpc, ERR_POLICY_VIOLATION, slice_str("The cluster is going back to ZooKeeper."));
        return;
    }
    struct decide_input told = *in;
    told.expected = rpc->expected;
    if (!rpc->enveloped && rpc->api->key == WIRE_API_CREATE_TOPICS) {
        const struct wire_create_topics_request *request = rpc->body;
        told.expected = (struct metadata_size){request->expected_brokers, request->expected_cause};
    }
    controller_decide_within_quota(rpc, &told, out);
}

/* What an error of the controller is for a client: full queues are a reason to try again. */
static enum err for_client(enum err e)
{
    return e == ERR_BUSY ? ERR_REQUEST_TIMED_OUT : e;
}

/* Who has changed what others may do. */
static void tell_changes(const struct rpc *rpc)
{
    for (size_t i = 0; i < rpc->op.decision.count; i++) {
        daemon_audit_changed(&rpc->server->front.door.audit, &rpc->op.cause,
                             &rpc->op.decision.records[i]);
    }
}

void controller_rpc_done(struct controller_op *op, enum err e)
{
    struct rpc *rpc = container_of(op, struct rpc, op);
    if (e == ERR_NONE && op->decision.response == NULL &&
        (op->decision.wanted_count > 0 || op->decision.awaits_links)) {
        controller_survivors_wait(&rpc->server->survivors, rpc, rpc->news);
        return;
    }
    if (rpc->api->after != NULL) {
        rpc->api->after(rpc, e);
    }
    if (e == ERR_NONE && daemon_door_is_guarded(&rpc->server->front.door)) {
        tell_changes(rpc);
    }
    bool waits = rpc->api->settle_ms != NULL && op->decision.count > 0;
    int64_t wait_ms = e == ERR_NONE && waits ? rpc->api->settle_ms(rpc->body) : -1;
    if (e != ERR_NONE) {
        controller_rpc_refuse(rpc, for_client(e));
    } else if (wait_ms >= 0) {
        controller_settle(&rpc->server->settle, rpc, wait_ms);
    } else {
        controller_rpc_reply(rpc, op->decision.response);
    }
}

static void read_confirmed(void *arg, enum err e)
{
    struct rpc *rpc = arg;
    if (e == ERR_NONE) {
        rpc->api->serve(rpc);
    } else {
        controller_rpc_refuse(rpc, for_client(e));
    }
}

static void serve(struct rpc *rpc)
{
    const struct rpc_api *api = rpc->api;
    bool active = controller_is_active(rpc->server->controller);
    if (!api->reads || (!active && api->standby != NULL && api->standby(rpc))) {
        api->serve(rpc);
    } else if (active) {
        node_read(rpc->server->node, read_confirmed, rpc);
    } else {
        controller_rpc_refuse(rpc, ERR_NOT_CONTROLLER);
    }
}

void controller_dispatch(struct rpc *rpc)
{
    if (rpc->api->serve != NULL) {
        serve(rpc);
    } else if (rpc->api->before != NULL) {
        rpc->api->before(rpc);
    } else {
        controller_decide(rpc);
    }
}

void controller_decide(struct rpc *rpc)
{
    if (!controller_rolling_takes(rpc)) {
        controller_rpc_submit(rpc, controller_rpc_decide, controller_rpc_done);
    }
}

void controller_rpc_submit(struct rpc *rpc, rpc_decide *decide, rpc_done *done)
{
    rpc->news = rpc->server->survivors.news;
    rpc->op.unconfirmed = rpc->api->unconfirmed;
    rpc->op.cause = controller_rpc_cause(rpc);
    rpc->op.decide = decide;
    rpc->op.done = done;
    arena_fini(&rpc->decided);
    rpc->op.arena = &rpc->decided;
    rpc->op.api_version = rpc->header.api_version;
    controller_submit(rpc->server->controller, &rpc->op);
}
