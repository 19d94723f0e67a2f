/* Dialling: resolves a name and connects to one of its addresses. Private to net/. */
#ifndef NET_CLIENT_DIAL_H
#define NET_CLIENT_DIAL_H

#include "net/client/client.h"
#include "net/client/rotation.h"
#include "net/os/socket.h"

struct dial;

struct dial_options {
    const char *host; /* copied */
    int port;
    int64_t timeout_ms; /* of one address */
    struct os_buffer_sizes sizes;
    struct rotation *rotation; /* outlives the dial; NULL: the order is the resolver's */
};

/* How it ended. The text is valid during the call. */
struct dial_end {
    int fd;             /* connected, the callee's; < 0: it failed */
    const char *reason; /* why it failed */
    enum net_step step; /* at which */
    bool refused;       /* because nobody listens at any of the addresses */
};

/* Called once, from the loop. */
typedef void dial_done(void *arg, const struct dial_end *end);

/* The handle is valid until `done` is called. */
struct dial *dial_start(struct net_loop *loop, const struct dial_options *options, dial_done *done,
                        void *arg);

enum net_step dial_step(const struct dial *dial);

/* `done` will not be called. NULL is allowed. */
void dial_cancel(struct dial *dial);

#endif
