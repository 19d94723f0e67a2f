/* DescribeArchives, RestoreArchive and RepairArchive, APIs of ours. They may wait for the store. */
#include "controller/api/dispatch.h"
#include "controller/api/handlers.h"
#include "controller/decide/archive.h"
#include "controller/decide/restore.h"
#include "controller/server_struct.h"

static void refuse(struct rpc *rpc, enum err e, struct slice why)
{
    if (e == ERR_NOT_CONTROLLER) {
        controller_rpc_refuse(rpc, e);
        return;
    }
    /* A client retries the first, and shows the others. */
    enum err told = e == ERR_BUSY              ? ERR_REQUEST_TIMED_OUT
                    : e == ERR_INVALID_REQUEST ? e
                                               : ERR_UNKNOWN_SERVER_ERROR;
    controller_rpc_reply(rpc, controller_refuse_with(rpc, told, why));
}

static void refuse_without_store(struct rpc *rpc)
{
    refuse(rpc, ERR_INVALID_REQUEST,
           slice_str("The active controller has no object store; see "
                     "remote.log.storage.system.enable."));
}

/* ---- DescribeArchives ---- */

struct description {
    struct rpc *rpc;
    struct wire_describe_archives_response response;
};

static void on_listed(void *arg, enum err e, struct slice why)
{
    struct description *d = arg;
    if (e == ERR_NONE) {
        controller_rpc_reply(d->rpc, &d->response);
    } else {
        refuse(d->rpc, e, why);
    }
}

void controller_serve_describe_archives(struct rpc *rpc)
{
    const struct wire_describe_archives_request *request = rpc->body;
    struct controller_server *server = rpc->server;
    struct arena *arena = controller_rpc_arena(rpc);
    struct description *d = ARENA_NEW(arena, struct description);
    d->rpc = rpc;
    wire_init(&wire_msg_describe_archives_response, &d->response);
    d->response.backups_count = 0;
    const struct metadata_archive *own = metadata_archive(controller_committed(server->controller));
    if (own != NULL) {
        d->response.archive_id = own->id;
        d->response.generation = own->generation;
        d->response.superseded = own->superseded;
    }
    controller_archive_describe(server->archive, arena, &d->response);
    if (!controller_is_active(server->controller)) {
        controller_rpc_refuse(rpc, ERR_NOT_CONTROLLER);
    } else if (!request->list_store) {
        controller_rpc_reply(rpc, &d->response);
    } else if (server->archive == NULL) {
        refuse_without_store(rpc);
    } else {
        controller_archive_list(server->archive,
                                (struct controller_archive_call){arena, on_listed, d},
                                request->backups_of, &d->response);
    }
}

/* ---- CommitRemote ---- */

void controller_after_commit_remote(struct rpc *rpc, enum err e)
{
    const struct wire_commit_remote_request *request = rpc->body;
    const struct wire_commit_remote_response *response = rpc->op.decision.response;
    if (e == ERR_NONE && response->error_code == 0) {
        controller_archive_report(rpc->server->archive, request);
    }
}

/* ---- DeleteTopics and RestoreArchive ---- */

static void on_prepared(void *arg, enum err e, struct slice why)
{
    if (e == ERR_NONE) {
        controller_decide(arg);
    } else {
        refuse(arg, e, why);
    }
}

void controller_before_delete_topics(struct rpc *rpc)
{
    struct controller_archive_call call = {controller_rpc_arena(rpc), on_prepared, rpc};
    if (!controller_archive_copy_tails(rpc->server->archive, call, rpc->body)) {
        controller_decide(rpc);
    }
}

void controller_before_restore(struct rpc *rpc)
{
    const struct wire_restore_archive_request *request = rpc->body;
    struct controller_server *server = rpc->server;
    struct arena *arena = controller_rpc_arena(rpc);
    const struct metadata_image *image = controller_latest(server->controller);
    rpc->backup = ARENA_NEW(arena, struct decide_backup);
    if (image != NULL && server->archive == NULL) {
        refuse_without_store(rpc);
    } else if (image == NULL ||
               (slice_is_null(request->topic) && metadata_archive(image) != NULL &&
                !slice_is_null(decide_restore_refusal(image, request->archive_id, arena)))) {
        controller_decide(rpc); /* needs no backup */
    } else {
        controller_archive_prepare_restore(
            server->archive, (struct controller_archive_call){arena, on_prepared, rpc}, request,
            rpc->backup);
    }
}

void controller_decide_restore(struct rpc *rpc, const struct decide_input *in, struct decision *out)
{
    decide_restore(in, rpc->body, rpc->backup, out);
}

/* ---- RepairArchive ---- */

void controller_before_repair(struct rpc *rpc)
{
    struct controller_server *server = rpc->server;
    struct arena *arena = controller_rpc_arena(rpc);
    rpc->repair = ARENA_NEW(arena, struct decide_repair);
    if (!controller_is_active(server->controller)) {
        controller_rpc_refuse(rpc, ERR_NOT_CONTROLLER);
    } else if (server->archive == NULL) {
        refuse_without_store(rpc);
    } else {
        controller_archive_prepare_repair(server->archive,
                                          (struct controller_archive_call){arena, on_prepared, rpc},
                                          rpc->body, rpc->repair);
    }
}

void controller_decide_repair(struct rpc *rpc, const struct decide_input *in, struct decision *out)
{
    decide_archive_repair(in, rpc->body, rpc->repair, out);
}
