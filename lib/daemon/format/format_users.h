/* The users of SCRAM that a cluster begins with: nobody could log in to add the first one. */
#ifndef DAEMON_FORMAT_USERS_H
#define DAEMON_FORMAT_USERS_H

#include "base/arena.h"
#include "daemon/format/format.h"

struct metadata_record;

/* A record for each user of the options, in the arena. `level` is that of metadata.version.
 * Errors: ERR_CONFIG with a sentence in `why`. */
enum err format_users_read(const struct daemon_format_options *options, int16_t level,
                           struct arena *arena, struct metadata_record **out,
                           struct buf *why) MUST_USE;

#endif
