/* Around the decision on settings: loggers and trials before it, and what follows from it at once.
 */
#include "controller/api/dispatch.h"
#include "controller/api/handlers.h"
#include "controller/server_struct.h"

static void on_tried(void *arg, struct daemon_alter *alter)
{
    struct rpc *rpc = arg;
    rpc->alter = alter;
    rpc->body = daemon_alter_rest(alter);
    if (rpc->body == NULL) {
        controller_rpc_reply(rpc, NULL);
    } else {
        controller_decide(rpc);
    }
}

void controller_before_alter_configs(struct rpc *rpc)
{
    daemon_alter_begin(&rpc->server->dynamic.alterer,
                       &(struct daemon_alter_call){.request = rpc->request,
                                                   .api = rpc->header.api_key,
                                                   .body = rpc->body,
                                                   .forwarded = rpc->enveloped,
                                                   .done = on_tried,
                                                   .arg = rpc});
}

void controller_after_alter_configs(struct rpc *rpc, enum err e)
{
    const struct decision *decision = &rpc->op.decision;
    for (size_t i = 0; e == ERR_NONE && i < decision->count; i++) {
        const struct metadata_record *record = &decision->records[i];
        if (record->type == METADATA_RECORD_CONFIG &&
            slice_eq_str(record->config.name, "unclean.leader.election.enable")) {
            controller_periodic_elect(&rpc->server->periodic);
            return;
        }
    }
}
