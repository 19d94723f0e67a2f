/* One HTTP request and its response, as transport.h carries them. */
#ifndef OBJECTS_S3_CALL_H
#define OBJECTS_S3_CALL_H

#include "base/list.h"
#include "objects/backend.h"

enum { S3_HEADERS_MAX = 10 };

/* The owner fills in the first two parts, and zeroes the rest. */
struct s3_call {
    /* Both run on other threads. Once the outcome has failed, all steps but `done` are skipped. */
    void (*prepare)(struct s3_call *call);
    void (*interpret)(struct s3_call *call);
    void (*done)(struct s3_call *call); /* on the main loop, always, once */
    struct objects_outcome *outcome;
    atomic_bool *has_moved; /* may be NULL */

    /* The request; `prepare` may set it. */
    const char *method;
    const char *url;
    const char *proxy;                       /* NULL: none */
    const char *headers[S3_HEADERS_MAX + 1]; /* "name:value"; ends with NULL */
    struct slice body;                       /* null: none */
    size_t response_max;

    /* The response. */
    int status;
    bool was_reset;              /* the server closed the connection without one */
    struct buf response_headers; /* "name: value", each ending with NUL */
    struct buf response;

    /* The transport's. */
    struct s3_transport *transport;
    struct list node;
    atomic_bool is_cancelled;
    struct s3_transfer *transfer;
};

void s3_call_add_header(struct s3_call *call, const char *header);

/* The value of a response header, or NULL. */
const char *s3_call_header(const struct s3_call *call, const char *name);

/* Frees the response. */
void s3_call_fini(struct s3_call *call);

#endif
