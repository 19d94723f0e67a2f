/* A blocking probe of a server, for a command that has no event loop. */
#ifndef MIGRATE_DIAL_H
#define MIGRATE_DIAL_H

#include "metadata/settings/addresses.h"

/* Whether a server listens there. A proxy that accepts and then closes, because it has no server
 * behind it, does not count. Nothing is sent. */
bool migrate_is_listening(const struct metadata_address *address);

#endif
