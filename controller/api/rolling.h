/* Requests to a controller in a rolling migration (controller/rolling.h). */
#ifndef CONTROLLER_API_ROLLING_H
#define CONTROLLER_API_ROLLING_H

#include "controller/api/rpc.h"
#include "migrate/rolling/bridge.h"

/* False: the request does not depend on ZooKeeper, and is decided as usual. */
bool controller_rolling_takes(struct rpc *rpc);

/* ---- Migrate (rolling_orders.c) ---- */

bool controller_order_needs_bridge(const struct rpc *rpc, const struct metadata_image *image);

/* The bridge and the step are NULL unless the order needs them. */
void controller_decide_order(struct rpc *rpc, const struct metadata_image *image,
                             const struct migrate_bridge *bridge, struct migrate_step *step);

#endif
