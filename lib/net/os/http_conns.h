/* The connections of an HTTP server, and the limits on their memory. Private to net/os/.
 *
 * libevent limits only the head and the body of one request. The rules here bound the rest:
 *
 * - A connection is not read between a request and the end of its response. So TCP holds back a
 *   client that pipelines, and a connection has one response at a time.
 * - A connection is closed if it sends too much without completing a request.
 * - With too many connections, or too many bytes of responses, the least recently active ones are
 *   closed. Refusing new ones instead would let idle peers fail a liveness probe.
 * - With TLS each new connection costs the main loop a signature. So only one is accepted in an
 *   iteration, and none while it would replace a connection that was accepted a moment ago.
 *
 * A connection whose request is with a handler is neither counted nor closed: each handler limits
 * the requests that it keeps. */
#ifndef NET_OS_HTTP_CONNS_H
#define NET_OS_HTTP_CONNS_H

#include "net/os/http.h"

struct bufferevent;
struct evhttp_request;
struct http_conn;
struct http_conns;

/* Borrows `options`. Free it after libevent's server. */
struct http_conns *http_conns_new(const struct os_http_options *options);
void http_conns_free(struct http_conns *conns);

/* Registers the buffers of a connection that libevent is accepting. False: accept no more in this
 * loop iteration. */
bool http_conns_add(struct http_conns *conns, struct bufferevent *buffers);

/* Tells whether another connection would replace one whose handshake may be under way. */
bool http_conns_are_in_grace(const struct http_conns *conns);

/* A request is complete. False: its connection is about to be closed, so do not handle it. */
bool http_conns_admit(struct http_conns *conns, struct evhttp_request *req);

/* The connection of an admitted request, or NULL if it is closed. The pointer stays valid until the
 * caller returns to the loop. */
struct http_conn *http_conn_of(struct evhttp_request *req);

/* Call it after each part of a response that was passed to libevent. NULL is allowed. */
void http_conn_wrote(struct http_conn *conn);

/* `closed` is called if the connection closes; NULL cancels that. */
void http_conn_on_close(struct http_conn *conn, os_fn *closed, void *arg);

#endif
