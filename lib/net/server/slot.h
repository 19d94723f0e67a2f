/* The requests of a connection in the order in which they came. Private to net/.
 *
 * A slot is one request and then its response. Responses become ready in any order; they go to the
 * stream in the order of the slots. While it is open it belongs to the requests' side of the
 * connection (conn_struct.h), before and after that to the socket's, but for the place in the
 * order. */
#ifndef NET_SERVER_SLOT_H
#define NET_SERVER_SLOT_H

#include "net/stream/stream_struct.h"

/* Frames up to this size are copied into their request's arena, so that a parked request does not
 * hold the shared buffer that it was read into. */
enum { SLOT_COPY_BYTES_MAX = 4096 };

enum slot_state {
    SLOT_OPEN,   /* the handler has it */
    SLOT_READY,  /* answered; waits for those before it */
    SLOT_SENDING /* in the stream's queue */
};

struct slot {
    struct net_request req;    /* public part */
    struct list link;          /* in conn->slots or, when sending, conn->sending; the socket's */
    struct list open_link;     /* in conn->open; the requests' */
    const struct net_api *api; /* NULL: the header is not read, or makes no sense */
    const char *problem;       /* why it cannot be handled; NULL: nothing is known against it */
    enum slot_state state;     /* the socket's */
    bool silent;               /* ready, and nothing is to be sent */
    bool entered;              /* through the server's door, which it has to leave by */
    struct output out;         /* the response */
    size_t weight;             /* counted in conn->queued_bytes */
    struct frame_buf *frame;   /* keeps req.frame, unless that is in the arena; the socket's */
    struct net_budget *budget; /* of the connection when it came */
    size_t charged;            /* to the budget, for the arena */
    net_fn *on_close;
    void *on_close_arg;
};

static inline struct slot *slot_of(struct net_request *req)
{
    return container_of(req, struct slot, req);
}

/* A new open slot behind all others. */
struct slot *slot_new(struct net_conn *conn);

/* Charges what the request's arena holds to the budget of its listener, if that is much. */
void slot_charge(struct slot *slot);

/* The request is answered with what is in `slot->out`, or with nothing. The request's memory is
 * freed. On a closed connection the slot goes at once. On the requests' side. */
void slot_complete(struct slot *slot, bool silent);

/* The frame is needed no more. On the requests' side. */
void slot_drop_frame(struct slot *slot);

/* The stream has come to another loop. On the socket's side. */
void slots_follow_stream(struct net_conn *conn);

/* The connection is closed: the hooks of open slots are called. On the requests' side. */
void slots_call_hooks(struct net_conn *conn);

/* Nobody will answer them: open slots are answered with nothing. On the requests' side. */
void slots_give_up(struct net_conn *conn);

/* The connection is closed: answers that waited are dropped. On the socket's side. */
void slots_drop_ready(struct net_conn *conn);

/* Frees all slots, open ones too. For the end of the loop. */
void slots_drop(struct net_conn *conn);

#endif
