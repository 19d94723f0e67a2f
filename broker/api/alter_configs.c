/* AlterConfigs, IncrementalAlterConfigs: loggers are set and changes of brokers are tried here
 * (daemon/settings/alter.h); the controller decides on the rest. */
#include "broker/api/api.h"
#include "broker/link/forward.h"
#include "broker/permit.h"
#include "daemon/settings/alter.h"

struct altering {
    struct broker *broker;
    struct net_request *req;
};

static const void *complete(void *alter, const void *response)
{
    return daemon_alter_response(alter, response);
}

static void on_tried(void *arg, struct daemon_alter *alter)
{
    const struct altering *a = arg;
    const void *rest = daemon_alter_rest(alter);
    if (rest == NULL) {
        net_reply(a->req, daemon_alter_response(alter, NULL));
    } else if (rest == a->req->body) {
        broker_forward(a->broker->forward, a->req);
    } else {
        broker_forward_part(a->broker->forward, a->req, rest, complete, alter);
    }
}

/* The controller refuses a client that may not; it learns nothing of this broker's files. */
void broker_api_alter_configs(void *arg, struct net_request *req)
{
    struct broker *broker = arg;
    struct acl_question question = {METADATA_OPERATION_ALTER_CONFIGS, METADATA_RESOURCE_CLUSTER,
                                    slice_str(METADATA_CLUSTER_NAME)};
    if (!broker_permits(broker, req, &question, false)) {
        broker_forward(broker->forward, req);
        return;
    }
    struct altering *a = ARENA_NEW(&req->arena, struct altering);
    *a = (struct altering){broker, req};
    daemon_alter_begin(broker->alterer, &(struct daemon_alter_call){.request = req,
                                                                    .api = req->header.api_key,
                                                                    .body = req->body,
                                                                    .done = on_tried,
                                                                    .arg = a});
}
