/* A response that says one error wherever its API has a place for it: NOT_CONTROLLER from a
 * standby, UNSUPPORTED_VERSION, and whatever else refuses a request as a whole. `rpc->body` may be
 * NULL. */
#ifndef CONTROLLER_API_REFUSE_H
#define CONTROLLER_API_REFUSE_H

#include "controller/api/rpc.h"

void *controller_refuse(const struct rpc *rpc, enum err e);
void *controller_refuse_with(const struct rpc *rpc, enum err e, struct slice text);

#endif
