/* Closes the connections whose SCRAM credential or delegation token is no longer in the metadata,
 * or whose token has expired.
 *
 * Only presence in the newest image counts, so neither a changed password nor a loaded snapshot
 * closes anything. A user of nodes is exempt on their listener: nodes could not connect again, and
 * the operator needs them to put the user back. That is the user as whom this node dials the
 * listener, and any whose connection is known as a node's. On the main loop. */
#ifndef DAEMON_REVOKE_H
#define DAEMON_REVOKE_H

#include "base/log.h"

struct daemon_revoker;
struct daemon_secure;
struct metadata_image;
struct net_loop;
struct net_server;
struct settings;

/* All of it outlives the revoker. */
struct daemon_revoker_options {
    struct net_loop *loop;
    const struct log *log;
    const struct settings *settings;
    const struct daemon_secure *secure;
    struct net_server *server;
};

struct daemon_revoker *daemon_revoker_new(const struct daemon_revoker_options *options);

/* NULL is allowed. */
void daemon_revoker_free(struct daemon_revoker *revoker);

/* For each image by which the server authenticates; takes a reference. */
void daemon_revoker_set_image(struct daemon_revoker *revoker, const struct metadata_image *image);

#endif
