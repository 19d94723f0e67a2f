/* Fields of messages by Kafka's names, whatever the case of their first letter, for who treats
 * messages alike that are. Asserted: the structure has such a field, but
 * for wire_field_has(). */
#ifndef PROTO_KAFKA_FIELD_H
#define PROTO_KAFKA_FIELD_H

#include "proto/kafka/wire.h"

enum wire_type {
    WIRE_BOOL,
    WIRE_INT8,
    WIRE_INT16,
    WIRE_UINT16,
    WIRE_INT32,
    WIRE_INT64,
    WIRE_FLOAT64,
    WIRE_UUID,
    WIRE_STRING,
    WIRE_BYTES,
    WIRE_RECORDS,
    WIRE_STRUCT,
};

/* Has the message that field in that version? */
bool wire_field_has(const struct wire_message *m, const char *name, int16_t version);

/* Where it stands. */
void *wire_field_at(const struct wire_message *m, const void *in, const char *name);

/* Sets a number or a truth, of whatever size. */
void wire_field_set(const struct wire_message *m, void *out, const char *name, int64_t number);

/* Its type, of an array that of its elements, and the size of one. */
enum wire_type wire_field_type(const struct wire_message *m, const char *name);
size_t wire_field_size(const struct wire_message *m, const char *name);

bool wire_field_is_list(const struct wire_message *m, const char *name);

/* An array: what its structures are, and its elements. */
const struct wire_message *wire_field_items(const struct wire_message *m, const char *name);
void *wire_field_list(const struct wire_message *m, const void *in, const char *name,
                      int32_t *count);
void wire_field_set_list(const struct wire_message *m, void *out, const char *name,
                         const void *items, int32_t count);

#endif
