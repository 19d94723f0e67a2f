/* Before the decision on settings: loggers and trials. */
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
