/* HTTP and TLS by libcurl, on a thread with its own event loop and connections.
 *
 * It follows no redirect and takes no proxy from the environment. The thread starts with the first
 * call. All functions are for the main loop. */
#ifndef OBJECTS_S3_TRANSPORT_H
#define OBJECTS_S3_TRANSPORT_H

#include "objects/s3/call.h"
#include "net/http/libcurl.h"

struct net_work_queue;

/* All pointers must outlive the transport. */
struct s3_transport_options {
    const struct libcurl *curl;
    struct net_work_queue *completions; /* runs `interpret`, then `done` */
    const char *ca_file;                /* NULL: the system's CAs */
    int64_t stall_ms;                   /* a call fails after this long without progress */
    bool is_background;                 /* its thread has a low priority */
};

struct s3_transport *s3_transport_new(const struct s3_transport_options *options);

/* Fails the calls that are under way; their completions are in the queue afterwards. */
void s3_transport_free(struct s3_transport *transport);

void s3_transport_send(struct s3_transport *transport, struct s3_call *call);

/* Hastens `done`. */
void s3_transport_cancel(struct s3_call *call);

#endif
