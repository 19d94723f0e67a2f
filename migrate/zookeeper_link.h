/* One connection to a ZooKeeper server: frames over TCP, with or without TLS. Private to migrate/.
 *
 * Errors, with the cause in `why`: CLOSED, TIMED_OUT (nothing arrived for `timeout_ms`), MALFORMED
 * (no frame of ZooKeeper). After one the link can only be closed. */
#ifndef MIGRATE_ZOOKEEPER_LINK_H
#define MIGRATE_ZOOKEEPER_LINK_H

#include "base/buf.h"
#include "base/err.h"
#include "base/tcp.h"

struct tls;
struct zookeeper_link;

struct zookeeper_peer {
    const char *host; /* that its certificate must name */
    const struct tcp_address *address;
};

/* `tls` may be NULL. */
enum err zookeeper_link_open(const struct zookeeper_peer *peer, struct tls *tls, int timeout_ms,
                             struct zookeeper_link **out, struct buf *why) MUST_USE;
void zookeeper_link_close(struct zookeeper_link *link); /* NULL is allowed */

void zookeeper_link_set_timeout(struct zookeeper_link *link, int timeout_ms);

/* Queues a frame; zookeeper_link_receive() sends it. */
void zookeeper_link_queue(struct zookeeper_link *link, struct slice body);

/* Sends what is queued, as far as the socket takes it without waiting. */
void zookeeper_link_flush(struct zookeeper_link *link);

/* The body of the next frame, valid until the next call of this function. */
enum err zookeeper_link_receive(struct zookeeper_link *link, struct slice *body,
                                struct buf *why) MUST_USE;

/* Waits until something has arrived (true), `wake_fd` is readable, or the time is over. */
bool zookeeper_link_wait(struct zookeeper_link *link, int wake_fd, int timeout_ms);

#endif
