/* The response that fails a whole request with one error, for any API and version. */
#ifndef PROTO_KAFKA_REFUSAL_H
#define PROTO_KAFKA_REFUSAL_H

#include "proto/kafka/mirror.h"

/* How responses name what requests name, where errors stand beside items. */
struct wire_api_mirror {
    int16_t api;
    const char *inside; /* the list whose items have the lists; NULL: they are of the request */
    struct wire_mirror levels[4];
};

extern const struct wire_api_mirror wire_mirrors[];
extern const size_t wire_mirrors_count;

/* The one of that list; NULL: there is none. */
const struct wire_mirror *wire_mirror_of(int16_t api, const char *inside, const char *list);

/* The error goes into the response's ErrorCode. If there is none, or with `per_item`, it goes
 * beside each item that the request `body` names. `body` may be NULL. */
void *wire_refusal(int16_t api, const void *body, const struct wire_mirror_saying *saying,
                   bool per_item);

#endif
