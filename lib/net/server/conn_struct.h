/* What an accepted connection is made of. Private to net/.
 *
 * It has two sides. The side of the socket reads, decrypts and decodes, puts answers in order and
 * sends them; it lives on the loop of its branch. The side of the requests knows who the client is
 * and what its requests wait for; it lives on `home`, the loop of the listener, where handlers run.
 * Often they are the same loop. What one side has to say to the other it tells by
 * conn_tell_socket() and conn_tell_home(), in this order, and touches nothing else there.
 *
 *     home                                          socket
 *                                  <- request       a frame, as a slot
 *     a handler has it
 *     slot_complete()              answer ->        sent in its turn; the slot is freed
 *     net_conn_close()             close ->
 *     hooks run                    <- ended         the socket is closed
 *     nothing is open any more     release ->       the memory is freed */
#ifndef NET_SERVER_CONN_STRUCT_H
#define NET_SERVER_CONN_STRUCT_H

#include "net/server/listener_struct.h"

struct conn_hook {
    struct list link;
    net_fn *fn;
    void *arg;
};

/* A move to another branch (transfer.c). */
struct transfer {
    struct listener_branch *to;
    bool has_left;         /* the socket's */
    struct task_list kept; /* what home has to tell it meanwhile */
};

struct net_conn {
    /* ---- for both; only the branch changes, while no loop has the socket ---- */
    struct net_server *server;
    struct listener_branch *branch; /* holds a reference to its listener */
    struct net_loop *home;
    struct address_text peer;
    struct address_text peer_host;

    /* ---- the socket's ---- */
    struct stream stream;
    struct list link;       /* in branch->newcomers or branch->conns */
    struct list slots;      /* open or ready, oldest first */
    struct list sending;    /* in the stream's queue */
    int open_slots;         /* of them SLOT_OPEN */
    size_t queued_bytes;    /* weight of the others */
    struct net_timer *mute; /* set: stream.muted; NULL: it never was */
    bool is_known;          /* who it is has been shown: its requests are decoded at once */
    bool finishing;         /* closes when what was read of it is answered */
    bool released;          /* by the other side */
    bool freeing;           /* its end is deferred */

    /* ---- the requests' ---- */
    struct list at_home;       /* in crowd->conns once there is one */
    struct list leaving;       /* in crowd->leaving */
    struct list open;          /* slots that handlers have */
    struct list hooks;         /* conn_hook */
    struct transfer *transfer; /* NULL: none is under way */
    size_t answer_bytes;       /* the average of its last answers */
    void *data;
    char *principal;          /* NULL: nobody in particular */
    uint64_t who;             /* net_conn_who() */
    struct conn_login *login; /* login.h; NULL: the listener asks for none */
    const char *reason;       /* of the end, when it is ours */
    bool by_token;
    bool takes_no_more; /* net_conn_finish() */
    bool closed;        /* as handlers see it: the socket follows, or has told */
    bool ended;         /* the socket has told */
};

/* Is there a request that is not answered, or an answer that is not sent? */
static inline bool conn_is_busy(const struct net_conn *conn)
{
    return !list_empty(&conn->slots) || !list_empty(&conn->sending);
}

/* ---- from one side to the other: fn(arg) is called there, at once when it is the same loop ----
 */

static inline void conn_tell_socket(struct net_conn *conn, net_fn *fn, void *arg)
{
    if (conn->transfer != NULL) {
        task_list_add(&conn->transfer->kept, (struct task){.fn = fn, .arg = arg});
    } else if (conn->branch->loop == conn->home) {
        fn(arg);
    } else {
        loop_post_duty(conn->branch->loop, fn, arg);
    }
}

static inline void conn_tell_home(struct net_conn *conn, net_fn *fn, void *arg)
{
    if (conn->branch->loop == conn->home) {
        fn(arg);
    } else if (conn->branch->of_nodes) {
        loop_post_duty(conn->home, fn, arg);
    } else {
        mailbox_line_up(&conn->home->mailbox, (struct task){.fn = fn, .arg = arg, .duty = true});
    }
}

/* ---- the socket's side ---- */

/* Takes the accepted `fd`; called on the branch's loop. */
void conn_open(struct listener_branch *branch, int fd, const struct address *peer);

/* Something in its slots has changed: read on or free it if that is due. */
void conn_settle(struct net_conn *conn);

/* ---- the requests' side ---- */

/* A request has come; the server remembers the connection from the first one on. */
void conn_arrive(struct net_conn *conn);

/* Closes it for that reason, a text that stays. */
void conn_close_for(struct net_conn *conn, const char *reason);

/* The client has shown who it is. */
void conn_is_known(struct net_conn *conn);

/* One thing less is open: lets it go if it was the last. */
void conn_let_go(struct net_conn *conn);

/* The socket is closed: called with the connection. */
void conn_has_ended(void *conn);

/* Those of the crowd that nobody needs any more are freed. */
void conns_release(struct crowd *crowd);

/* For the end of a loop that both sides live on: nothing is called any more. */
void conn_abandon(struct net_conn *conn);

#endif
