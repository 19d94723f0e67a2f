/* controller_mutation_rate: how many partitions a client may create and delete (KIP-599). */
#ifndef CONTROLLER_API_MUTATIONS_H
#define CONTROLLER_API_MUTATIONS_H

#include "controller/api/rpc.h"

/* Runs the request's decision, and counts its partitions. Topics are refused from the one on at
 * which the client is in debt, and the response says for how long. Clients of older versions are
 * refused nothing, and wait afterwards. */
void controller_decide_within_quota(struct rpc *rpc, const struct decide_input *in,
                                    struct decision *out);

#endif
