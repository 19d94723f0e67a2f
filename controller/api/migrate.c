/* Migrate, an API of ours, on a controller that has a log; see daemon/migration.h. */
#include "controller/api/dispatch.h"
#include "controller/api/handlers.h"
#include "controller/server_struct.h"
#include "daemon/migration.h"
#include "controller/api/rolling.h"

static struct wire_migrate_response *respond(struct rpc *rpc, const struct metadata_image *image,
                                             enum err e, const char *text)
{
    struct arena *arena = controller_rpc_arena(rpc);
    struct wire_migrate_response *response = ARENA_NEW(arena, struct wire_migrate_response);
    struct slice attempt = metadata_migration_attempt(image);
    wire_init(&wire_msg_migrate_response, response);
    response->error_code = err_wire(e);
    response->error_message = slice_str(text);
    response->node_id = rpc->server->config.node_id;
    response->stage = (int8_t)metadata_migration_stage(image);
    response->attempt = slice_is_null(attempt) ? slice_str("") : arena_dup(arena, attempt);
    return response;
}

static bool is_of_attempt(const struct rpc *rpc, const struct metadata_image *image)
{
    const struct wire_migrate_request *request = rpc->body;
    return metadata_migration_stage(image) != METADATA_STAGE_NONE &&
           slice_cmp(request->attempt, metadata_migration_attempt(image)) == 0;
}

/* Why that action is refused; NULL: it is not. */
static const char *objection(const struct rpc *rpc, const struct metadata_image *image)
{
    const struct wire_migrate_request *request = rpc->body;
    switch (request->action) {
    case DAEMON_MIGRATE_DESCRIBE:
    case DAEMON_MIGRATE_START:
        return NULL;
    case DAEMON_MIGRATE_RESET:
        return is_of_attempt(rpc, image) && rpc->server->options.reset != NULL &&
                       metadata_migration_stage(image) == METADATA_STAGE_ROLLING_BACK
                   ? NULL
                   : "its log is not of a migration that was rolled back";
    default:
        return "it has a metadata log already";
    }
}

/* The stage that the active controller commits for that action; NONE: it is of another kind. */
static enum metadata_stage stage_of(int8_t action)
{
    switch (action) {
    case DAEMON_MIGRATE_FINALIZE:
        return METADATA_STAGE_FINALIZED;
    case DAEMON_MIGRATE_ROLL_BACK:
        return METADATA_STAGE_ROLLING_BACK;
    case DAEMON_MIGRATE_RESUME:
        return METADATA_STAGE_COPIED;
    default:
        return METADATA_STAGE_NONE;
    }
}

void controller_before_migrate(struct rpc *rpc)
{
    const struct wire_migrate_request *request = rpc->body;
    struct controller_server *server = rpc->server;
    const struct metadata_image *image = controller_committed(server->controller);
    if (slice_cmp(request->cluster_id, slice_str(server->config.cluster_id)) != 0) {
        controller_rpc_reply(
            rpc, respond(rpc, image, ERR_INCONSISTENT_CLUSTER_ID, "it belongs to another cluster"));
        return;
    }
    if (request->action >= DAEMON_MIGRATE_PROGRESS ||
        stage_of(request->action) != METADATA_STAGE_NONE) {
        controller_decide(rpc);
        return;
    }
    const char *text = objection(rpc, image);
    if (text == NULL && request->action == DAEMON_MIGRATE_RESET) {
        server->options.reset(server->options.arg, request->attempt);
    }
    controller_rpc_reply(rpc,
                         respond(rpc, image, text == NULL ? ERR_NONE : ERR_INVALID_REQUEST, text));
}

/* Why the stage cannot change from `now` to another one; NULL: it can. */
static const char *objection_to_change(const struct wire_migrate_request *request,
                                       const struct metadata_image *image, enum metadata_stage now)
{
    if (now == METADATA_STAGE_FINALIZED) {
        return "the migration is finalized";
    }
    if (request->action == DAEMON_MIGRATE_FINALIZE) {
        return now == METADATA_STAGE_COPIED ? NULL : "the migration is being rolled back";
    }
    if (request->position < metadata_migration_token(image)) {
        return "a rollback was begun or cancelled since";
    }
    return metadata_way_back_is_open(image) ? NULL : "the level of a feature was raised";
}

void controller_decide_migrate(struct rpc *rpc, const struct decide_input *in, struct decision *out)
{
    const struct wire_migrate_request *request = rpc->body;
    if (request->action >= DAEMON_MIGRATE_PROGRESS || metadata_is_rolling(in->image)) {
        controller_decide_order(rpc, in->image, NULL, NULL);
        return;
    }
    enum metadata_stage now = metadata_migration_stage(in->image);
    enum metadata_stage wanted = stage_of(request->action);
    const char *text = now == wanted ? NULL : objection_to_change(request, in->image, now);
    if (!is_of_attempt(rpc, in->image)) {
        text = "the metadata log is not of that migration";
    }
    if (text == NULL && request->position > metadata_migration_token(in->image)) {
        *decision_add(out, METADATA_RECORD_CONFIG) =
            metadata_migration_token_record(request->position, controller_rpc_arena(rpc));
    }
    if (text == NULL && now != wanted) {
        *decision_add(out, METADATA_RECORD_CONFIG) = metadata_stage_record(wanted);
    }
    struct wire_migrate_response *response =
        respond(rpc, in->image, text == NULL ? ERR_NONE : ERR_INVALID_REQUEST, text);
    response->stage = (int8_t)(text == NULL ? wanted : now);
    out->response = response;
}
