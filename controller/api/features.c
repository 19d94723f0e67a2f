/* UpdateFeatures and UnregisterController: decisions on the metadata that also ask the quorum. */
#include "controller/decide/features.h"
#include "controller/api/handlers.h"
#include "controller/decide/brokers.h"
#include "controller/server_struct.h"
#include "raft/node/change.h"

_Static_assert((int)METADATA_KRAFT_VERSION_MAX == (int)NODE_KRAFT_VERSION_MAX, "as registered");

void controller_read_voters(struct controller_server *server, struct arena *arena,
                            struct decide_quorum *out)
{
    const struct node_voter *voters;
    out->voter_count = node_voters(server->node, &voters);
    int32_t *ids = ARENA_ARRAY(arena, (size_t)out->voter_count, int32_t);
    for (int i = 0; i < out->voter_count; i++) {
        ids[i] = voters[i].id;
    }
    out->voters = ids;
    out->observer_count = node_live_observers(server->node, arena, &out->observers);
}

void controller_decide_unregister(struct rpc *rpc, const struct decide_input *in,
                                  struct decision *out)
{
    struct decide_quorum quorum = {0};
    controller_read_voters(rpc->server, in->arena, &quorum);
    decide_unregister_controller(in, &quorum, rpc->body, out);
}

void controller_decide_features(struct rpc *rpc, const struct decide_input *in,
                                struct decision *out)
{
    struct controller_server *server = rpc->server;
    struct decide_quorum quorum = {.kraft_version = node_kraft_version(server->node)};
    struct buf why = {0};
    int64_t offset;
    enum err e = node_raise_kraft_version(server->node, controller_epoch(server->controller), true,
                                          &offset, &why);
    if (e == ERR_INVALID_UPDATE_VERSION) {
        quorum.refusal = arena_dup(in->arena, buf_slice(&why));
    } else if (e != ERR_NONE) {
        quorum.refusal = slice_str(err_text(e));
    }
    buf_fini(&why);
    controller_read_voters(server, in->arena, &quorum);
    decide_update_features(in, &quorum, rpc->body, out);
}
