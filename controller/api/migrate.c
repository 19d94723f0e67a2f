/* Migrate, an API of ours, on a controller that has a log; see daemon/migration.h. */
#include "controller/api/dispatch.h"
#include "controller/api/handlers.h"
#include "controller/server_struct.h"
#include "daemon/migration.h"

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

void controller_before_migrate(struct rpc *rpc)
{
    const struct wire_migrate_request *request = rpc->body;
    struct controller_server *server = rpc->server;
    const struct metadata_image *image = controller_committed(server->controller);
    if (slice_cmp(request->cluster_id, slice_str(server->config.cluster_id)) != 0) {
        controller_rpc_reply(
            rpc, respond(rpc, image, ERR_INCONSISTENT_CLUSTER_ID, "it is of another cluster"));
        return;
    }
    if (request->action == DAEMON_MIGRATE_FINALIZE || request->action == DAEMON_MIGRATE_ROLL_BACK) {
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

/* Both stages are final, so the first one that commits excludes the other. */
void controller_decide_migrate(struct rpc *rpc, const struct decide_input *in, struct decision *out)
{
    const struct wire_migrate_request *request = rpc->body;
    enum metadata_stage now = metadata_migration_stage(in->image);
    enum metadata_stage wanted = request->action == DAEMON_MIGRATE_FINALIZE
                                     ? METADATA_STAGE_FINALIZED
                                     : METADATA_STAGE_ROLLING_BACK;
    const char *text = NULL;
    if (!is_of_attempt(rpc, in->image)) {
        text = "the metadata log is not of that migration";
    } else if (now != wanted && now != METADATA_STAGE_COPIED) {
        text = now == METADATA_STAGE_FINALIZED ? "the migration is finalized"
                                               : "the migration is being rolled back";
    } else if (wanted == METADATA_STAGE_ROLLING_BACK && !metadata_way_back_is_open(in->image)) {
        text = "the level of a feature was raised";
    } else if (now != wanted) {
        *decision_add(out, METADATA_RECORD_CONFIG) = metadata_stage_record(wanted);
    }
    struct wire_migrate_response *response =
        respond(rpc, in->image, text == NULL ? ERR_NONE : ERR_INVALID_REQUEST, text);
    response->stage = (int8_t)(text == NULL ? wanted : now);
    out->response = response;
}
