/* The table of APIs; see api.h. */
#include "controller/api/api.h"

#include "controller/decide/acls.h"
#include "controller/decide/brokers.h"
#include "controller/decide/configs.h"
#include "controller/decide/dirs.h"
#include "controller/decide/isr.h"
#include "controller/decide/leaders.h"
#include "controller/decide/partitions.h"
#include "controller/decide/producer_ids.h"
#include "controller/decide/quotas.h"
#include "controller/decide/reassign.h"
#include "controller/decide/remote.h"
#include "controller/decide/topics.h"
#include "controller/api/dispatch.h"
#include "controller/api/handlers.h"

/* Decisions that need nothing but the request. */
#define DECIDES(api) \
    static void decide_##api##_rpc(struct rpc *rpc, const struct decide_input *in, \
                                   struct decision *out) \
    { \
        decide_##api(in, rpc->body, out); \
    }

DECIDES(create_topics)
DECIDES(delete_topics)
DECIDES(create_partitions)
DECIDES(alter_configs)
DECIDES(incremental_alter_configs)
DECIDES(elect_leaders)
DECIDES(alter_reassignments)
DECIDES(list_reassignments)
DECIDES(alter_partition)
DECIDES(assign_replicas_to_dirs)
DECIDES(allocate_producer_ids)
DECIDES(unregister_broker)
DECIDES(register_controller)
DECIDES(alter_quotas)
DECIDES(commit_remote)

/* Who asks, where nodes do. */
#define ASKS(api, member) \
    static int32_t api##_asker(const void *body) \
    { \
        return ((const struct wire_##api##_request *)body)->member; \
    }

ASKS(alter_partition, broker_id)
ASKS(broker_registration, broker_id)
ASKS(broker_heartbeat, broker_id)
ASKS(allocate_producer_ids, broker_id)
ASKS(assign_replicas_to_dirs, broker_id)
ASKS(controller_registration, controller_id)
ASKS(commit_remote, broker_id)
ASKS(commit_mirror, broker_id)

static bool standby_serves(const struct rpc *rpc)
{
    (void)rpc;
    return true;
}

/* A broker that forwards must get NOT_CONTROLLER, so that it looks for the active one. */
static bool standby_serves_directly(const struct rpc *rpc)
{
    return !rpc->enveloped;
}

/* ---- how long answers wait for brokers ---- */

#define SETTLES_IN_TIME(api) \
    static int64_t settle_##api(const void *body) \
    { \
        int32_t timeout_ms = ((const struct wire_##api##_request *)body)->timeout_ms; \
        return timeout_ms > 0 ? timeout_ms : -1; \
    }

SETTLES_IN_TIME(create_topics)
SETTLES_IN_TIME(delete_topics)
SETTLES_IN_TIME(create_partitions)
SETTLES_IN_TIME(elect_leaders)
SETTLES_IN_TIME(restore_archive)

/* Settings have no leader that could be waited for; a moment for all brokers is enough. */
static int64_t settle_soon(const void *body)
{
    (void)body;
    return 0;
}

/* A client's change of metadata: brokers forward it, and its response waits for them. */
#define CHANGE(api, decision, settle) \
    .key = (api), .forwarded = true, .decide = (decision), .settle_ms = (settle)

/* By key. */
static const struct rpc_api rows[] = {
    {.key = WIRE_API_FETCH, .min_version = 12, .serve = controller_serve_node},
    {.key = WIRE_API_SASL_HANDSHAKE, .serve = controller_serve_sasl},
    {.key = WIRE_API_API_VERSIONS, .serve = controller_serve_api_versions},
    {CHANGE(WIRE_API_CREATE_TOPICS, decide_create_topics_rpc, settle_create_topics),
     .itemized = true},
    {CHANGE(WIRE_API_DELETE_TOPICS, decide_delete_topics_rpc, settle_delete_topics),
     .itemized = true, .before = controller_before_delete_topics},
    {.key = WIRE_API_DESCRIBE_ACLS,
     .serve = controller_serve_describe_acls,
     .reads = true,
     .standby = controller_acls_are_off},
    {CHANGE(WIRE_API_CREATE_ACLS, controller_decide_create_acls, settle_soon), .itemized = true},
    {CHANGE(WIRE_API_DELETE_ACLS, controller_decide_delete_acls, settle_soon), .itemized = true},
    {.key = WIRE_API_DESCRIBE_CONFIGS,
     .itemized = true,
     .serve = controller_serve_describe_configs,
     .reads = true,
     .standby = controller_standby_describes_configs},
    {CHANGE(WIRE_API_ALTER_CONFIGS, decide_alter_configs_rpc, settle_soon), .itemized = true,
     .before = controller_before_alter_configs},
    {.key = WIRE_API_SASL_AUTHENTICATE, .serve = controller_serve_sasl},
    {CHANGE(WIRE_API_CREATE_PARTITIONS, decide_create_partitions_rpc, settle_create_partitions),
     .itemized = true},
    {CHANGE(WIRE_API_CREATE_DELEGATION_TOKEN, controller_decide_create_token, settle_soon)},
    {CHANGE(WIRE_API_RENEW_DELEGATION_TOKEN, controller_decide_renew_token, settle_soon)},
    {CHANGE(WIRE_API_EXPIRE_DELEGATION_TOKEN, controller_decide_expire_token, settle_soon)},
    {CHANGE(WIRE_API_ELECT_LEADERS, decide_elect_leaders_rpc, settle_elect_leaders)},
    {CHANGE(WIRE_API_INCREMENTAL_ALTER_CONFIGS, decide_incremental_alter_configs_rpc, settle_soon),
     .itemized = true, .before = controller_before_alter_configs},
    {CHANGE(WIRE_API_ALTER_PARTITION_REASSIGNMENTS, decide_alter_reassignments_rpc, settle_soon)},
    {.key = WIRE_API_LIST_PARTITION_REASSIGNMENTS,
     .forwarded = true,
     .decide = decide_list_reassignments_rpc},
    {.key = WIRE_API_DESCRIBE_CLIENT_QUOTAS,
     .serve = controller_serve_describe_quotas,
     .reads = true},
    {CHANGE(WIRE_API_ALTER_CLIENT_QUOTAS, decide_alter_quotas_rpc, settle_soon), .itemized = true},
    {.key = WIRE_API_DESCRIBE_USER_SCRAM_CREDENTIALS,
     .serve = controller_serve_describe_users,
     .reads = true},
    {CHANGE(WIRE_API_ALTER_USER_SCRAM_CREDENTIALS, controller_decide_users, settle_soon),
     .itemized = true},
    {.key = WIRE_API_VOTE, .serve = controller_serve_node},
    {.key = WIRE_API_BEGIN_QUORUM_EPOCH, .serve = controller_serve_node},
    {.key = WIRE_API_END_QUORUM_EPOCH, .serve = controller_serve_node},
    {.key = WIRE_API_DESCRIBE_QUORUM,
     .forwarded = true, /* by the brokers of Apache Kafka */
     .serve = controller_serve_describe_quorum,
     .reads = true,
     .standby = standby_serves_directly}, /* it says that it does not lead */
    {.key = WIRE_API_ALTER_PARTITION,
     .asker = alter_partition_asker,
     .decide = decide_alter_partition_rpc},
    {CHANGE(WIRE_API_UPDATE_FEATURES, controller_decide_features, settle_soon)},
    {.key = WIRE_API_ENVELOPE, .serve = controller_serve_envelope},
    {.key = WIRE_API_FETCH_SNAPSHOT, .serve = controller_serve_node},
    {.key = WIRE_API_DESCRIBE_CLUSTER,
     .serve = controller_serve_describe_cluster,
     .reads = true,
     .standby = standby_serves}, /* how clients find the active one */
    {.key = WIRE_API_BROKER_REGISTRATION,
     .asker = broker_registration_asker,
     .decide = controller_decide_registration,
     .after = controller_after_registration},
    {.key = WIRE_API_BROKER_HEARTBEAT,
     /* Brokers act on what is committed; and a slow quorum must not look like a dead one. */
     .unconfirmed = true,
     .asker = broker_heartbeat_asker,
     .before = controller_before_heartbeat,
     .decide = controller_decide_heartbeat,
     .after = controller_after_heartbeat},
    {.key = WIRE_API_UNREGISTER_BROKER,
     .forwarded = true,
     .decide = decide_unregister_broker_rpc,
     .after = controller_after_unregistration},
    {.key = WIRE_API_ALLOCATE_PRODUCER_IDS,
     .asker = allocate_producer_ids_asker,
     .decide = decide_allocate_producer_ids_rpc},
    {.key = WIRE_API_CONTROLLER_REGISTRATION,
     .asker = controller_registration_asker,
     .decide = decide_register_controller_rpc},
    {.key = WIRE_API_ASSIGN_REPLICAS_TO_DIRS,
     .asker = assign_replicas_to_dirs_asker,
     .decide = decide_assign_replicas_to_dirs_rpc},
    {.key = WIRE_API_ADD_RAFT_VOTER, .forwarded = true, .serve = controller_serve_voters},
    {.key = WIRE_API_REMOVE_RAFT_VOTER, .forwarded = true, .serve = controller_serve_voters},
    {.key = WIRE_API_UPDATE_RAFT_VOTER, .serve = controller_serve_voters},
    {.key = WIRE_API_UNREGISTER_CONTROLLER,
     .forwarded = true,
     .decide = controller_decide_unregister},
    {.key = WIRE_API_DESCRIBE_BROKERS,
     .forwarded = true,
     .serve = controller_serve_describe_brokers,
     .reads = true},
    {.key = WIRE_API_MIGRATE,
     .before = controller_before_migrate,
     .decide = controller_decide_migrate},
    {.key = WIRE_API_DESCRIBE_BROKER_STATS, .serve = controller_serve_describe_stats},
    {.key = WIRE_API_COMMIT_REMOTE,
     .asker = commit_remote_asker,
     .decide = decide_commit_remote_rpc,
     .after = controller_after_commit_remote},
    {.key = WIRE_API_DESCRIBE_ARCHIVES,
     .forwarded = true,
     .serve = controller_serve_describe_archives,
     .reads = true},
    {CHANGE(WIRE_API_RESTORE_ARCHIVE, controller_decide_restore, settle_restore_archive),
     .before = controller_before_restore},
    {CHANGE(WIRE_API_REPAIR_ARCHIVE, controller_decide_repair, settle_soon),
     .before = controller_before_repair},
    {.key = WIRE_API_RESERVE_STOP, .forwarded = true, .decide = controller_decide_reserve_stop},
    {CHANGE(WIRE_API_ALTER_MIRROR, controller_decide_alter_mirror, settle_soon)},
    {.key = WIRE_API_COMMIT_MIRROR,
     .asker = commit_mirror_asker,
     .decide = controller_decide_commit_mirror},
};

const struct rpc_api *controller_api_find(int16_t key)
{
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        if (rows[i].key == key) {
            return &rows[i];
        }
    }
    return NULL;
}

/* ---- for net/ ---- */

static void handle(void *arg, struct net_request *request)
{
    const struct rpc_api *api = controller_api_find(request->header.api_key);
    ASSERT(api != NULL);
    /* The request is authorized by now. Envelopes carry clients' requests, and use their pool. */
    if (api->asker != NULL || api->serve == controller_serve_node) {
        net_conn_is_a_node(request->conn);
    }
    controller_dispatch(controller_rpc_new(arg, api, request));
}

static void refuse(struct net_request *request, enum err e)
{
    const struct rpc_api *api = controller_api_find(request->header.api_key);
    ASSERT(api != NULL);
    controller_rpc_refuse(controller_rpc_new(NULL, api, request), e);
}

int controller_api_fill(struct net_api *out)
{
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        out[i] = (struct net_api){
            .key = rows[i].key,
            .min_version = rows[i].min_version,
            .handle = handle,
            /* A request that is not read has no items that an error could stand beside. */
            .error_response = rows[i].itemized ? NULL : refuse,
        };
    }
    return (int)ARRAY_LEN(rows);
}
