/* AlterMirror and CommitMirror: decisions that also need the time and the voters. */
#include "controller/decide/mirrors.h"
#include "controller/api/handlers.h"
#include "controller/server_struct.h"

void controller_decide_alter_mirror(struct rpc *rpc, const struct decide_input *in,
                                    struct decision *out)
{
    struct decide_quorum quorum = {0};
    controller_read_voters(rpc->server->node, in->arena, &quorum);
    decide_alter_mirror(in, &quorum, net_wall_ms(rpc->server->options.loop), rpc->body, out);
}

void controller_decide_commit_mirror(struct rpc *rpc, const struct decide_input *in,
                                     struct decision *out)
{
    decide_commit_mirror(in, net_wall_ms(rpc->server->options.loop), rpc->body, out);
}
