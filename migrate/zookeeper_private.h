/* The session, for the files that send requests on it. */
#ifndef MIGRATE_ZOOKEEPER_PRIVATE_H
#define MIGRATE_ZOOKEEPER_PRIVATE_H

#include "base/tcp.h"
#include "metadata/settings/addresses.h"
#include "migrate/zookeeper.h"
#include "migrate/zookeeper_wire.h"

struct migrate_zookeeper {
    struct migrate_zookeeper_options options;
    struct arena arena;
    struct metadata_address *servers;
    size_t server_count;
    size_t server;                  /* the one that is connected, or is tried next */
    struct tcp_addresses addresses; /* of that server */
    size_t address;                 /* the same among those; at 0 its name is resolved again */
    const char *chroot;             /* "" or "/path" */
    struct zookeeper_link *link;    /* NULL: not connected */
    int64_t last_zxid;
    struct zookeeper_session session;
    struct buf fired; /* as in struct migrate_calls */
    bool lacks_multi_read;
};

/* Requests that do not depend on each other's responses. The server handles them in order. */
struct zookeeper_batch {
    size_t count;
    /* Appends request `at` behind its header and returns its operation. After a lost connection it
     * is called again for those without a response. */
    enum zookeeper_op (*put)(void *arg, size_t at, struct buf *out);
    /* Gets each response once, in order. An error ends the batch. */
    enum err (*take)(void *arg, size_t at, int32_t code, struct reader *body);
    void *arg;
    /* Few requests are in flight, and a lost connection ends the batch with ERR_CLOSED, because
     * that is how servers before 3.6 refuse it. */
    bool is_multi_read;
};

enum err zookeeper_run(struct migrate_zookeeper *z, const struct zookeeper_batch *batch,
                       struct buf *why) MUST_USE;

/* Appends a path with the chroot in front; "" is the chroot itself. */
void zookeeper_put_path(const struct migrate_zookeeper *z, struct slice path, struct buf *out);

/* Explains an error code for that path, and returns the error. */
enum err zookeeper_refuse(const struct migrate_zookeeper *z, struct slice path, int32_t code,
                          struct buf *why) MUST_USE;

/* A request without effect, whose response comes behind all watches that have fired. */
enum err zookeeper_ping(struct migrate_zookeeper *z, struct buf *why) MUST_USE;

/* The ACL that each of these new znodes gets, by the rule of migrate_zookeeper_write(). `out` has
 * room for all, and its items are in creations->arena. */
enum err zookeeper_inherit_acls(struct migrate_zookeeper *z, struct migrate_changes *creations,
                                struct zookeeper_acl *out, struct buf *why) MUST_USE;

#endif
