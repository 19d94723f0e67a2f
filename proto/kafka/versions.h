/* Which versions of a request can stand in for each other between nodes.
 *
 * A sender builds a request for one version. If the peer does not offer that one, the request may
 * go out in another, but only if it and its response mean the same there. Pure. */
#ifndef PROTO_KAFKA_VERSIONS_H
#define PROTO_KAFKA_VERSIONS_H

#include "proto/kafka/wire.h"

/* Appends the request `body`, which is encoded in version `from`, in version `to`.
 * Errors: UNSUPPORTED_VERSION: the two are not equivalent, or this request sets a field that `to`
 * cannot carry; MALFORMED. */
enum err wire_convert_request(int16_t api, int16_t from, int16_t to, struct slice body,
                              struct buf *out) MUST_USE;

#endif
