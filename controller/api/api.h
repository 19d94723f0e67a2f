/* The APIs that a controller serves. */
#ifndef CONTROLLER_API_API_H
#define CONTROLLER_API_API_H

#include "controller/api/rpc.h"

/* The row of that API, or NULL. */
const struct rpc_api *controller_api_find(int16_t key);

/* Writes the table for the front end, and returns its length. The argument of its handlers is the
 * struct controller_server. */
int controller_api_fill(struct net_api *out);

#endif
