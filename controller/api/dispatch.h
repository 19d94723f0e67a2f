/* From a request to who decides or serves it, and from there to its answer. */
#ifndef CONTROLLER_API_DISPATCH_H
#define CONTROLLER_API_DISPATCH_H

#include "controller/api/rpc.h"

/* Hands it to its API: for requests from the wire and from inside an Envelope. */
void controller_dispatch(struct rpc *rpc);

/* The part of it that has the request decided. */
void controller_decide(struct rpc *rpc);

#endif
