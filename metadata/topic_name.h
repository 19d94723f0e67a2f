/* Which names a topic may have. */
#ifndef METADATA_TOPIC_NAME_H
#define METADATA_TOPIC_NAME_H

#include "base/arena.h"
#include "base/err.h"

enum { METADATA_TOPIC_NAME_BYTES_MAX = 249 };

/* Kafka's rule: 1 to 249 of [a-zA-Z0-9._-], not "." or "..". Errors: INVALID_TOPIC_EXCEPTION with
 * a sentence in *why, made in `arena`. */
enum err MUST_USE metadata_topic_name_check(struct slice name, struct arena *arena,
                                            struct slice *why);

/* The topics that only coordinators write. */
bool metadata_topic_is_internal(struct slice name);

#endif
