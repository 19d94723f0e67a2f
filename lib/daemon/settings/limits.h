/* How many connections a node takes, as its settings have it (KIP-402, KIP-612).
 *
 * max.connections, max.connection.creation.rate, max.connections.per.ip and its overrides count all
 * listeners of the node together. Set for one listener (`listener.name.<name>.` in front) they
 * count that one; without that, the number and the rate of a listener are those of the node. */
#ifndef DAEMON_LIMITS_H
#define DAEMON_LIMITS_H

#include "base/buf.h"
#include "net/net.h"

struct settings;

/* Texts in it belong to the settings. */
struct net_connection_limits daemon_limits_of_listener(const struct settings *settings,
                                                       const char *listener);

/* Those of all listeners together, from now on.
 * Errors: CONFIG (addresses that cannot be read; `why` says which); the rest applies. */
enum err daemon_limits_apply(struct net_server *server, const struct settings *settings,
                             struct buf *why) MUST_USE;

/* Is this setting a list of overrides, of the node or of a listener? */
bool daemon_limits_are_overrides(struct slice name);

/* Could such a list have this value? It blocks while host names are looked up, so call it on a
 * worker thread. Errors as above. */
enum err daemon_limits_try(const char *value, struct buf *why) MUST_USE;

#endif
