/* controller_mutation_rate: how many partitions a client may create and delete (KIP-599). */
#ifndef CONTROLLER_API_MUTATIONS_H
#define CONTROLLER_API_MUTATIONS_H

#include "controller/api/rpc.h"

/* Is the client still in debt for what it has done? Then the request is refused: *response says so,
 * and for how long. */
bool controller_mutation_refused(struct rpc *rpc, const struct metadata_image *image,
                                 void **response);

/* What was decided is counted; the response tells clients of older versions to wait for it. */
void controller_mutation_count(struct rpc *rpc, const struct metadata_image *image,
                               struct decision *decision);

#endif
