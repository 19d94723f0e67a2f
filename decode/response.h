/* Writes the responses of decode.h. */
#ifndef DECODE_RESPONSE_H
#define DECODE_RESPONSE_H

#include <stddef.h>

#define DECODE_BAD_SCHEMA "the schema is invalid"
#define DECODE_BAD_RECORD "the record does not match the schema"

void decode_respond(const char *json, size_t len);

/* Responds with "what: detail" and exits, because the libraries leak on errors. */
__attribute__((noreturn)) void decode_fail(const char *what, const char *detail);

#endif
