/* From a frame to the response of a call. Needs nothing of the client, so that any loop can do it.
 * Private to net/. */
#ifndef NET_CLIENT_RESPONSE_H
#define NET_CLIENT_RESPONSE_H

#include "net/client/client.h"
#include "net/stream/frame.h"

/* What a call expects. */
struct response_form {
    int32_t correlation_id;
    int16_t api;
    int16_t version;
    int16_t inner_version; /* of the request inside an Envelope */
    bool raw;              /* it is not decoded */
    net_call_check *check;
};

struct net_response {
    struct arena arena;
    struct frame_buf *buf; /* where the frame lies; NULL: in the arena */
    const char *problem;   /* NULL: it is what was expected */
    struct slice body;
    const void *decoded;
    int16_t version;
    int16_t inner_version;
    bool is_checked;
    bool taken;
};

void response_read(struct net_response *raw, const struct response_form *form, struct slice frame,
                   struct frame_buf *buf);

/* By the call's check, if it has one. */
void response_check(struct net_response *raw, const struct response_form *form);

/* Frees what nobody has taken. One of zeroes is allowed. */
void response_fini(struct net_response *raw);

#endif
