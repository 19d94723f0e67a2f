/* One error for a whole request, in the form its API and version want. */
#include "broker/group/private.h"
#include "proto/kafka/refusal.h"

/* From this version on, clients know COORDINATOR_LOAD_IN_PROGRESS (KAFKA-7296). */
enum { TXN_COMMIT_VERSION_LOADING = 2 };

void *group_refusal_body(const struct group_request *rq, enum err error, struct arena *arena)
{
    if (error == ERR_COORDINATOR_LOAD_IN_PROGRESS && rq->api_key == WIRE_API_TXN_OFFSET_COMMIT &&
        rq->version < TXN_COMMIT_VERSION_LOADING) {
        error = ERR_COORDINATOR_NOT_AVAILABLE;
    }
    struct wire_echo_saying saying = {rq->version, error, SLICE_NULL, arena};
    void *response = wire_refusal(rq->api_key, rq->body, &saying, false);
    if (rq->api_key == WIRE_API_JOIN_GROUP) {
        const struct wire_join_group_request *request = rq->body;
        struct wire_join_group_response *join = response;
        join->member_id = arena_dup(arena, request->member_id);
    }
    return response;
}

/* ---- a good answer that became untrue ---- */

static void spoil(int16_t *code, int16_t error)
{
    if (*code == 0) {
        *code = error;
    }
}

static void spoil_commit(void *body, int16_t error)
{
    struct wire_offset_commit_response *r = body;
    for (int64_t t = 0; t < r->topics_count; t++) {
        for (int64_t i = 0; i < r->topics[t].partitions_count; i++) {
            spoil(&r->topics[t].partitions[i].error_code, error);
        }
    }
}

static void spoil_txn_commit(void *body, int16_t error)
{
    struct wire_txn_offset_commit_response *r = body;
    for (int64_t t = 0; t < r->topics_count; t++) {
        for (int64_t i = 0; i < r->topics[t].partitions_count; i++) {
            spoil(&r->topics[t].partitions[i].error_code, error);
        }
    }
}

static void spoil_delete_groups(void *body, int16_t error)
{
    struct wire_delete_groups_response *r = body;
    for (int64_t i = 0; i < r->results_count; i++) {
        spoil(&r->results[i].error_code, error);
    }
}

static void spoil_offset_delete(void *body, int16_t error)
{
    struct wire_offset_delete_response *r = body;
    r->error_code = error;
    r->topics_count = 0;
}

static void spoil_join(void *body, int16_t error)
{
    struct wire_join_group_response *r = body;
    r->error_code = error;
    r->generation_id = -1;
}

static void spoil_sync(void *body, int16_t error)
{
    struct wire_sync_group_response *r = body;
    r->error_code = error;
    r->assignment = slice_str("");
}

static void spoil_leave(void *body, int16_t error)
{
    struct wire_leave_group_response *r = body;
    r->error_code = error;
}

static void spoil_consumer_heartbeat(void *body, int16_t error)
{
    struct wire_consumer_group_heartbeat_response *r = body;
    r->assignment = NULL;
    spoil(&r->error_code, error);
}

static void spoil_streams_heartbeat(void *body, int16_t error)
{
    struct wire_streams_group_heartbeat_response *r = body;
    wire_init(&wire_msg_streams_group_heartbeat_response, r);
    r->error_code = error;
}

static void spoil_share_heartbeat(void *body, int16_t error)
{
    *(struct wire_share_group_heartbeat_response *)body =
        (struct wire_share_group_heartbeat_response){.error_code = error};
}

static void spoil_alter_share_offsets(void *body, int16_t error)
{
    *(struct wire_alter_share_group_offsets_response *)body =
        (struct wire_alter_share_group_offsets_response){.error_code = error};
}

static void spoil_delete_share_offsets(void *body, int16_t error)
{
    *(struct wire_delete_share_group_offsets_response *)body =
        (struct wire_delete_share_group_offsets_response){.error_code = error};
}

static const struct {
    enum wire_api api;
    void (*spoil)(void *body, int16_t error);
} SPOILS[] = {
    {WIRE_API_OFFSET_COMMIT, spoil_commit},
    {WIRE_API_TXN_OFFSET_COMMIT, spoil_txn_commit},
    {WIRE_API_DELETE_GROUPS, spoil_delete_groups},
    {WIRE_API_OFFSET_DELETE, spoil_offset_delete},
    {WIRE_API_JOIN_GROUP, spoil_join},
    {WIRE_API_SYNC_GROUP, spoil_sync},
    {WIRE_API_LEAVE_GROUP, spoil_leave},
    {WIRE_API_CONSUMER_GROUP_HEARTBEAT, spoil_consumer_heartbeat},
    {WIRE_API_STREAMS_GROUP_HEARTBEAT, spoil_streams_heartbeat},
    {WIRE_API_SHARE_GROUP_HEARTBEAT, spoil_share_heartbeat},
    {WIRE_API_ALTER_SHARE_GROUP_OFFSETS, spoil_alter_share_offsets},
    {WIRE_API_DELETE_SHARE_GROUP_OFFSETS, spoil_delete_share_offsets},
};

void group_refusal_spoil(int16_t api_key, void *body, enum err error)
{
    for (size_t i = 0; i < ARRAY_LEN(SPOILS); i++) {
        if (SPOILS[i].api == (enum wire_api)api_key) {
            SPOILS[i].spoil(body, err_wire(error));
            return;
        }
    }
    UNREACHABLE();
}
