/* Listeners, dispatch of requests, and their answers.
 *
 * A server is a table of APIs. Listeners accept connections for it. Handlers run on one loop, that
 * of the listeners, whatever the connection: what decides needs no lock. The sockets may live on
 * other loops (net_server_options.loops), which read, decrypt, decode, encrypt and send.
 *
 * The requests of a connection are handled side by side: at most `in_flight_max`, but more small
 * ones of Produce. Their responses leave in the order in which the requests came. */
#ifndef NET_SERVER_SERVER_H
#define NET_SERVER_SERVER_H

#include "base/arena.h"
#include "net/threads.h"
#include "net/server/conn.h"
#include "proto/kafka/wire.h"

struct net_server;
struct net_listener;

/* ---- requests ---- */

/* One request, from its handler's call until one of the net_reply…() functions or
 * net_request_close(). A handler answers at once or keeps the request and answers later on the
 * same loop. When the connection dies the request stays valid; the answer is dropped.
 *
 * All slices in `body` point into `frame`; both live as long as the request (or until
 * net_request_drop_body()). */
struct net_request {
    struct net_conn *conn;
    struct net_loop *loop;
    struct net_server *server;
    struct wire_header header;
    void *body;           /* the decoded request: struct wire_…_request * */
    struct slice frame;   /* header and body as they came, without the size */
    struct slice raw;     /* the body's bytes in `frame` */
    struct arena arena;   /* for the request's own needs, freed with it */
    struct arena scratch; /* for what prepare() makes of the frame, and freed with that */
    int64_t since_us;     /* when it had come, by net_now_us(); 0 without a door */
    int64_t parked_us;    /* when its handler had left it for later; the door's, as the next two */
    int kind;
    void *pass;
    void *state;       /* free for the handler */
    void *prepared;    /* by the server's prepare() */
    int64_t thread_us; /* work outside its handler, which the door has yet to charge to a quota */
};

/* Has the connection been closed? */
bool net_request_cancelled(const struct net_request *req);

/* Calls fn(arg) when the connection closes before the answer, so that a parked request can be
 * dropped at once; inside the hook the request may be answered or closed. One hook per request, a
 * second call replaces the first; fn == NULL takes it away. Not called after the answer. */
void net_request_on_close(struct net_request *req, net_fn *fn, void *arg);

/* Gives the frame's memory back while the request stays parked: `body`, `frame` and `raw` become
 * NULL, `scratch` is gone. What is taken from `arena` by the handler stays, what the body has there
 * too. */
void net_request_drop_body(struct net_request *req);

/* Reports to the door that the request, or a part of it, is refused because of its version. The
 * server does that itself for a version outside of the API's range. */
void net_request_note_unsupported(const struct net_request *req);

/* ---- answers: each of them ends the request ---- */

/* Encodes `response` (struct wire_…_response * of the request's API and version). The structure is
 * not needed afterwards. */
void net_reply(struct net_request *req, const void *response);

/* A range of a file that takes the place of an external `records` field. release(arg) is called
 * exactly once, on the loop of the handlers, when the response is sent or never will be. */
struct net_file {
    int fd;
    int64_t pos;
    size_t len;
    net_fn *release; /* may be NULL */
    void *arg;
    const uint8_t *memory; /* not NULL: the `len` bytes themselves, in place of `fd` and `pos` */
};

/* Like net_reply() for a response with external records fields: one or more ranges for each of
 * them, in encoding order, that add up to its length. `files` is copied. Bytes are read when the
 * socket takes them; a file that has fewer bytes than promised closes the connection. */
void net_reply_files(struct net_request *req, const void *response, const struct net_file *files,
                     int count);

/* `body` is the encoded body of the response; the header is put before it. */
void net_reply_raw(struct net_request *req, struct slice body);

/* No response at all (acks=0). */
void net_reply_none(struct net_request *req);

/* Closes the connection in place of an answer. */
void net_request_close(struct net_request *req);

/* ---- server ---- */

/* One line of the dispatch table. Versions outside min..max are answered with
 * UNSUPPORTED_VERSION: ApiVersions in its version 0 with our ranges, others by error_response (if
 * that is NULL, the connection is closed instead, as in Kafka).
 *
 * handle: called with the decoded body.
 * error_response: answers `req`, which has no body, with `error` in the response's form; its
 * header.version has been moved into the range that can be encoded. */
struct net_api {
    int16_t key;
    int16_t min_version;
    int16_t max_version;
    void (*handle)(void *arg, struct net_request *req);
    void (*error_response)(struct net_request *req, enum err error);
    /* Does this request get no response (acks=0)? Its client may close at once, and all that it has
     * sent is still read. Behind other requests, which may be parked for long, a close is noticed
     * at once. NULL: every request has a response. */
    bool (*is_one_way)(int16_t key, const void *body);
    bool amid_one_way; /* is sent between one-way requests: leaves that as it was */
    /* Is handled only when the earlier requests of its connection have their responses, so that
     * what it reads does not go stale behind a parked one. Only for quick reads. Later
     * requests without this flag overtake it. Apache Kafka handles all one at a time. */
    bool waits_its_turn;
    /* Not NULL: the door serves the API from this description, and there is no `handle`. It implies
     * `waits_its_turn`. */
    const void *query;
};

/* The front door of a server: every request passes it between its decoding and its handler, and
 * again when it is answered. What has to be asked of all requests is asked there. On the loop of
 * the listeners. */
struct net_door {
    /* Somebody connects from that address: 0, he may come in; else he came too soon, is kept
     * waiting for so many ms, and his connection is closed. NULL: all may. */
    int64_t (*knock)(struct net_door *door, const char *host);
    /* Calls api->handle(arg, req), or answers in its place. */
    void (*enter)(struct net_door *door, const struct net_api *api, void *arg,
                  struct net_request *req);
    /* A response that is about to be encoded: what is to be encoded in its place, or `response`
     * itself. NULL: all are as they are. */
    const void *(*answer)(struct net_door *door, struct net_request *req, const void *response);
    /* `bytes` go to the client as its answer, 0: none does. Of `req` only the numbers of the
     * header, the connection and `since_us` are still to be read. */
    void (*leave)(struct net_door *door, const struct net_request *req, size_t bytes);
    /* net_request_note_unsupported(); `req` may have no body. May be NULL. */
    void (*unsupported)(struct net_door *door, const struct net_request *req);
    /* Is called when a request is complete, also one of SASL. Until the next call, its connection
     * pipelines only while its open requests have at most the returned bytes. May be NULL. */
    size_t (*pipeline_bytes)(struct net_door *door, const struct net_request *req);
    _Atomic bool times_prepare; /* if set, decoding and prepare() count in `thread_us` */
};

/* The arrays of a decoded request may take this much, and so much for each of its bytes: several
 * times what any client needs, and far less than what hostile bytes could announce
 * (WIRE_MEMORY_PER_BYTE). What is larger closes its connection. */
enum { NET_DECODED_BYTES = 16 << 20, NET_DECODED_PER_BYTE = 4 };

static inline struct wire_input net_input_of(struct slice body, int16_t version)
{
    return (struct wire_input){body, version, NET_DECODED_BYTES + NET_DECODED_PER_BYTE * body.len};
}

/* Zero means the default. */
struct net_server_options {
    const struct log *log;
    const struct net_api *apis; /* borrowed for the life of the server */
    int api_count;
    void *arg;             /* first argument of the handlers */
    struct net_door *door; /* NULL: handlers are called at once */
    /* Called with each decoded request before the door, on the loop of its socket if there are
     * others: for what takes time and needs nothing but the bytes. What it finds it leaves in
     * req->prepared. NULL: nothing is done. */
    void (*prepare)(void *arg, struct net_request *req);
    struct net_loop **loops; /* connections go round these; they outlive the server. NULL: they
                                stay on the loop of their listener */
    int loop_count;
    struct net_offload *offload;    /* for nodes; outlives the server; may be NULL */
    struct net_budget *budget;      /* frames and what they decode to; NULL: unbounded */
    struct net_budget *node_budget; /* the same for nodes: net_conn_is_a_node() */
    int32_t request_bytes_max;      /* socket.request.max.bytes; default 100 MiB */
    int in_flight_max;              /* requests of one connection being handled; default 8 */
    size_t output_bytes_max;  /* encoded responses queued before reading pauses; default 4 MiB */
    int64_t frame_timeout_ms; /* from a request's first byte to its last, and the same again for
                                 each MiB that has come: announcing much earns no time; also the
                                 longest silence between two of its bytes; default 30,000 */
    int64_t stall_timeout_ms; /* a peer that takes no byte of a response; default 30,000 */
};

struct net_server *net_server_new(const struct net_server_options *options);

/* After its listeners are freed, on their loop. Without `loops` this has run since or is freed;
 * with them, waits until they have let all connections go; requests that are still kept by a
 * handler are freed then. NULL is allowed. */
void net_server_free(struct net_server *server);

struct net_server_stats {
    int64_t connections;       /* open now */
    int64_t connections_total; /* accepted ever */
    int64_t requests;
    int64_t bytes_in;
    int64_t bytes_out;
    int64_t closed_malformed; /* connections closed for what they sent */
    int64_t closed_idle;
    int64_t closed_stalled;
};

/* Any thread. */
struct net_server_stats net_server_stats(const struct net_server *server);

/* What keeps new connections out now, or has done so in the last seconds. */
struct net_server_shortage {
    const char *limit; /* the name of the setting, a constant; NULL: none */
    bool lacks_descriptors;
};

/* On the listening loop. */
struct net_server_shortage net_server_shortage(const struct net_server *server, int64_t now_ms);

/* How many loops it has for sockets alone, and how long all of them together had something to do.
 * Any thread. */
struct net_server_loops {
    int count;
    int64_t busy_us;
};
struct net_server_loops net_server_loops(const struct net_server *server);

/* Fills `out` for the ApiVersions handler: error code `error` and the ranges of the table; the
 * arrays come from the request's arena. The caller may add features and replies. */
void net_request_api_versions(struct net_request *req, enum err error,
                              struct wire_api_versions_response *out);

/* ---- listeners ---- */

/* Why something could not be had, for people. */
struct net_error {
    char text[200];
};

/* Of a listener, or of a server with all its listeners. Zero is no limit, less than zero nobody. */
struct net_connection_limits {
    int connections_max;          /* others wait in the backlog until one ends */
    int connections_per_ip_max;   /* others are closed at once; a listener that has such a limit is
                                     judged by its own, not by the server's */
    int accepts_per_second_max;   /* others wait in the backlog */
    const char *per_ip_overrides; /* "host:number,…" in place of connections_per_ip_max, 0 is
                                     nobody; NULL: none. Not needed after the call */
    bool goes_first; /* of a listener: the server's number and rate do not hold it up. When there
                        are too many, the connection of another listener that was silent for longest
                        is closed */
};

/* Other limits for all listeners together from now on. On their loop, before net_listen() or before
 * net_listener_set_limits(). Before the first net_listen() the call itself looks host names up,
 * and one that is not found is an error.
 * Errors: as net_listener_set_limits(). */
enum err net_server_set_limits(struct net_server *server,
                               const struct net_connection_limits *limits,
                               struct net_error *why) MUST_USE;

/* How clients of a listener log in, before anything else is served: the rules are in
 * security/sasl/gate.h. */
struct net_login {
    const struct sasl_rules *rules;
    int64_t delay_ms;        /* refusals wait so long */
    int32_t frame_bytes_max; /* of a client that has not logged in */
};

struct net_listener_options {
    const char *name;              /* copied */
    struct tls *tls;               /* security/tls/tls.h; NULL: plain. Outlives the listener */
    const struct net_login *login; /* outlives the listener; NULL: nobody logs in */
    const char *host;              /* NULL or "": every address */
    int port;                      /* 0: the system chooses */
    struct net_server *server;
    int backlog; /* default 128 */
    struct net_connection_limits limits;
    int64_t idle_ms;          /* connections.max.idle.ms; default 600,000; < 0: never */
    bool paused;              /* accept nothing before net_listener_open() */
    int send_buffer_bytes;    /* SO_SNDBUF of connections; 0: the system's */
    int receive_buffer_bytes; /* SO_RCVBUF of connections; 0: the system's */
};

/* Listens on options->host and port.
 * Errors: ERR_ADDRESS_IN_USE, ERR_NETWORK_EXCEPTION (a host that does not resolve or is not ours,
 * which may pass), ERR_CONFIG, ERR_IO; `why` (may be NULL) then names the address. */
enum err net_listen(struct net_loop *loop, const struct net_listener_options *options,
                    struct net_listener **out, struct net_error *why) MUST_USE;

/* The port that it listens on. */
int net_listener_port(const struct net_listener *listener);

/* Connections that are open, and those that ever were. Any thread. */
struct net_listener_stats {
    int64_t open;
    int64_t opened;
};
struct net_listener_stats net_listener_stats(struct net_listener *listener);

/* How many of this process's descriptors connections leave to files and to calls of other nodes: a
 * quarter. When there are no others, connections that ask for nothing make room for
 * new ones, or those wait in the backlog. Who keeps files open for later keeps less than so many.
 * Any thread. */
int net_spared_descriptors(void);

/* Begins to accept on a listener that was made `paused`; those who connected wait in the backlog
 * until then. */
void net_listener_open(struct net_listener *listener);

/* Other limits from now on. When the server has too many connections then, those that were silent
 * for longest are closed; over the other limits they stay. On the listening loop. Host names are
 * looked up by a worker thread: the previous limits of addresses count until then, and a name that
 * is not found is logged, left out, and tried again by the next call.
 * Errors: ERR_CONFIG, ERR_NETWORK_EXCEPTION (overrides; `why` may be NULL); the rest applies. */
enum err net_listener_set_limits(struct net_listener *listener,
                                 const struct net_connection_limits *limits,
                                 struct net_error *why) MUST_USE;

/* net_conn_finish() for all its connections but those of other nodes. On the listening loop. */
void net_listener_close_clients(struct net_listener *listener);

/* Stops accepting, closes the listener's connections and frees it; sockets on other loops follow
 * soon. On the listening loop. NULL is allowed. */
void net_listener_free(struct net_listener *listener);

#endif
