/* Builds a Kafka request from JSON with the schema's field names. Missing fields keep their
 * defaults. A `records` field takes one record, {"key": …, "value": …}, each a string or null, with
 * optional "headers": [[name, value], …]. */
#ifndef BROKER_CONSOLE_REQUEST_JSON_H
#define BROKER_CONSOLE_REQUEST_JSON_H

#include <jansson.h>

#include "proto/kafka/wire.h"

struct console_json_reader {
    int16_t version;
    int64_t now_ms;      /* the timestamp of a record */
    struct arena *arena; /* owns the result */
    const char *field;   /* the last one that was read; borrowed from the JSON */
};

/* `out` must be initialized. Errors: INVALID_REQUEST: `field` is unknown or has the wrong type. */
enum err console_read_json(struct console_json_reader *reader, const struct wire_message *message,
                           json_t *json, void *out) MUST_USE;

#endif
