/* Tagged fields that a schema does not have, for who adds some of their own to a message. */
#ifndef PROTO_KAFKA_TAGS_H
#define PROTO_KAFKA_TAGS_H

#include "proto/kafka/wire.h"

/* Where the tagged fields of the message itself begin, at their count. The version must be a
 * flexible one of the message (asserted). Errors: MALFORMED. */
enum err wire_find_tags(const struct wire_message *m, int16_t version, struct slice in,
                        size_t *at) MUST_USE;

#endif
