/* DeleteGroups: a request for each shard that has some of the groups; their answers are joined.
 * A share group has a request of its own. */
#include "broker/api/api.h"
#include "broker/coordinator/groups.h"

#define RESULTS wire_delete_groups_response_results

struct group_deletion;

/* What one shard is asked; the groups of no shard of ours are one of them too. */
struct group_deletion_part {
    struct group_token token;
    struct group_deletion *deletion;
    struct group_shard *shard; /* NULL: none */
    bool alone;
    struct wire_delete_groups_request request;
};

struct group_deletion {
    struct net_request *req;
    struct wire_delete_groups_response response;
    struct group_deletion_part *parts;
    int parts_count;
    int waiting;
};

static struct slice why_not(enum err e)
{
    switch ((int)e) {
    case ERR_NONE:
        return SLICE_NULL;
    case ERR_NON_EMPTY_GROUP:
        return slice_str("The group has members; it can be deleted when they have left.");
    case ERR_GROUP_ID_NOT_FOUND:
        return slice_str("There is no group of this name.");
    default:
        return slice_str(err_text(e));
    }
}

static void reply(struct group_token *token, const void *body)
{
    struct group_deletion *deletion =
        container_of(token, struct group_deletion_part, token)->deletion;
    const struct wire_delete_groups_response *answer = body;
    for (int32_t i = 0; i < answer->results_count; i++) {
        struct RESULTS *out = &deletion->response.results[deletion->response.results_count++];
        *out = answer->results[i];
        out->group_id = arena_dup(&deletion->req->arena, out->group_id);
        out->error_message = why_not((enum err)out->error_code);
    }
    ASSERT(deletion->waiting > 0);
    if (--deletion->waiting == 0) {
        net_reply(deletion->req, &deletion->response);
    }
}

static struct group_deletion_part *part_of(struct group_deletion *deletion,
                                           struct group_shard *shard, struct slice name)
{
    bool alone = shard != NULL && group_shard_deletes_alone(shard, name);
    for (int i = 0; !alone && i < deletion->parts_count; i++) {
        if (deletion->parts[i].shard == shard && !deletion->parts[i].alone) {
            return &deletion->parts[i];
        }
    }
    struct group_deletion_part *part = &deletion->parts[deletion->parts_count++];
    part->token = (struct group_token){.req = deletion->req, .reply = reply};
    part->deletion = deletion;
    part->shard = shard;
    part->alone = alone;
    return part;
}

static void split(struct broker *broker, struct group_deletion *deletion, const struct slice *names,
                  int32_t count)
{
    struct arena *arena = &deletion->req->arena;
    struct group_deletion_part **of =
        ARENA_ARRAY(arena, (size_t)count, struct group_deletion_part *);
    for (int32_t i = 0; i < count; i++) {
        of[i] = part_of(deletion, broker_groups_shard(broker->groups, names[i]), names[i]);
        of[i]->request.groups_names_count++;
    }
    for (int i = 0; i < deletion->parts_count; i++) {
        struct wire_delete_groups_request *request = &deletion->parts[i].request;
        request->groups_names =
            ARENA_ARRAY(arena, (size_t)request->groups_names_count, struct slice);
        request->groups_names_count = 0;
    }
    for (int32_t i = 0; i < count; i++) {
        struct wire_delete_groups_request *request = &of[i]->request;
        request->groups_names[request->groups_names_count++] = names[i];
    }
}

void broker_api_delete_groups(void *arg, struct net_request *req)
{
    struct broker *broker = arg;
    struct wire_delete_groups_request *request = req->body;
    struct group_deletion *deletion = ARENA_NEW(&req->arena, struct group_deletion);
    int32_t count = request->groups_names_count; /* each name once (proto/kafka/lists.h) */
    deletion->req = req;
    wire_init(wire_response(WIRE_API_DELETE_GROUPS), &deletion->response);
    deletion->response.results =
        wire_new_array(&wire_msg_delete_groups_response_results, &req->arena, count);
    deletion->parts = ARENA_ARRAY(&req->arena, (size_t)count, struct group_deletion_part);
    split(broker, deletion, request->groups_names, count);
    int parts = deletion->parts_count; /* `deletion` is gone after the last answer */
    deletion->waiting = parts;
    for (int i = 0; i < parts; i++) {
        struct group_deletion_part *part = &deletion->parts[i];
        broker_groups_submit(broker, &part->token, part->request.groups_names[0], &part->request);
    }
    if (parts == 0) {
        net_reply(req, &deletion->response);
    }
}
