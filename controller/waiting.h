/* A controller that waits for the copy of a cluster on ZooKeeper (craft.migration.cluster.id).
 *
 * It has no log. It listens and authenticates as it will later, but handles only the request
 * Migrate (daemon/migration.h) and closes the connection on any other. So it votes for nobody and
 * serves no broker, and a quorum cannot form before a majority has the copy. With an authorizer
 * only super users pass, since there are no ACLs yet. */
#ifndef CONTROLLER_WAITING_H
#define CONTROLLER_WAITING_H

#include "controller/server.h"

struct controller_waiting;

/* Whether the setting is there and the directory has never been used. */
bool controller_waiting_is_due(const struct controller_server_options *options);

/* Locks the directory and listens. `formatted` is called from a timer, with options->arg, once the
 * directory is formatted: the caller then replaces this by a controller_server. Errors: those of
 * controller_server_new(). */
enum err controller_waiting_new(const struct controller_server_options *options,
                                void (*formatted)(void *arg), struct controller_waiting **out,
                                struct buf *why) MUST_USE;
void controller_waiting_free(struct controller_waiting *waiting); /* NULL is allowed */

#endif
