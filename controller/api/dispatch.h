/* From a request to who decides or serves it, and from there to its answer. */
#ifndef CONTROLLER_API_DISPATCH_H
#define CONTROLLER_API_DISPATCH_H

#include "controller/api/rpc.h"

/* Hands it to its API: for requests from the wire and from inside an Envelope. */
void controller_dispatch(struct rpc *rpc);

/* The part of it that has the request decided. */
void controller_decide(struct rpc *rpc);

/* The parts of controller_decide(), for rolling.h, which has work to do between them. */
typedef void rpc_decide(struct controller_op *op, const struct decide_input *in,
                        struct decision *out);
typedef void rpc_done(struct controller_op *op, enum err e);
void controller_rpc_submit(struct rpc *rpc, rpc_decide *decide, rpc_done *done);
rpc_decide controller_rpc_decide;
rpc_done controller_rpc_done;

#endif
