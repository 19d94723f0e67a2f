/* Blocking TCP connections, for a command that has no event loop. */
#ifndef MIGRATE_DIAL_H
#define MIGRATE_DIAL_H

#include "base/buf.h"
#include "base/err.h"
#include "metadata/settings/addresses.h"

/* A connected, non-blocking socket to the first address of the host that accepts within
 * `timeout_ms`. Errors: CLOSED, with the cause in `why`. */
enum err migrate_dial(const struct metadata_address *address, int timeout_ms, int *fd,
                      struct buf *why) MUST_USE;

/* Whether a server listens there. A proxy that accepts and then closes, because it has no server
 * behind it, does not count. Nothing is sent. */
bool migrate_is_listening(const struct metadata_address *address);

#endif
