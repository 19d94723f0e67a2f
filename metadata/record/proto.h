/* protobuf-c's descriptors, for encode.c and decode.c. */
#ifndef METADATA_RECORD_PROTO_H
#define METADATA_RECORD_PROTO_H

#include "base/base.h"
#include "proto/metadata.pb-c.h"

/* The field of that number, which must exist. Most messages are numbered without gaps. */
static inline const ProtobufCFieldDescriptor *
metadata_proto_field(const ProtobufCMessageDescriptor *message, unsigned number)
{
    if (number - 1 < message->n_fields && message->fields[number - 1].id == number) {
        return &message->fields[number - 1];
    }
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field(message, number);
    ASSERT(field != NULL);
    return field;
}

#endif
