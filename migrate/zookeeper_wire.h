/* The messages of ZooKeeper's client protocol (zookeeper.jute). Pure. Private to migrate/.
 *
 * A frame is a length and a body. The first one in each direction opens the session; later ones
 * begin with a header. Readers set `bad` on malformed input, and borrow from the frame. */
#ifndef MIGRATE_ZOOKEEPER_WIRE_H
#define MIGRATE_ZOOKEEPER_WIRE_H

#include "base/arena.h"
#include "base/buf.h"

enum zookeeper_op {
    ZOOKEEPER_CLOSE = -11,
    ZOOKEEPER_CREATE = 1,
    ZOOKEEPER_DELETE = 2,
    ZOOKEEPER_GET_DATA = 4,
    ZOOKEEPER_SET_DATA = 5,
    ZOOKEEPER_GET_ACL = 6,
    ZOOKEEPER_GET_CHILDREN = 8,
    ZOOKEEPER_SYNC = 9,
    ZOOKEEPER_PING = 11,
    ZOOKEEPER_CHECK = 13,
    ZOOKEEPER_MULTI = 14,
    ZOOKEEPER_MULTI_READ = 22, /* since 3.6 */
    ZOOKEEPER_AUTH = 100,
    ZOOKEEPER_SASL = 102,
};

/* The error codes that are handled or explained. */
enum {
    ZOOKEEPER_OK = 0,
    ZOOKEEPER_NO_NODE = -101,
    ZOOKEEPER_NO_AUTH = -102,
    ZOOKEEPER_BAD_VERSION = -103,
    ZOOKEEPER_NODE_EXISTS = -110,
    ZOOKEEPER_NOT_EMPTY = -111,
    ZOOKEEPER_INVALID_ACL = -114,
    ZOOKEEPER_AUTH_FAILED = -115,
    ZOOKEEPER_AUTH_REQUIRED = -124,
};

enum { ZOOKEEPER_WATCH_XID = -1, ZOOKEEPER_PING_XID = -2, ZOOKEEPER_AUTH_XID = -4 };
enum { ZOOKEEPER_ANY_VERSION = -1, ZOOKEEPER_PASSWORD_BYTES = 16 };

struct zookeeper_session {
    int32_t timeout_ms;
    int64_t id; /* 0: none yet */
    uint8_t password[ZOOKEEPER_PASSWORD_BYTES];
};

struct zookeeper_header {
    int32_t xid;
    int64_t zxid; /* the last transaction that the server has applied */
    int32_t code;
};

/* The response to a read of data. */
struct zookeeper_data {
    int32_t code; /* the rest is valid with ZOOKEEPER_OK */
    struct slice data;
    int64_t czxid;
    int64_t created_ms;
    int64_t modified_ms;
    int32_t version;
    int64_t owner;
};

struct zookeeper_names {
    struct slice *items; /* sorted */
    size_t count;
};

struct zookeeper_grant {
    int32_t permissions;
    struct slice scheme;
    struct slice id;
};

struct zookeeper_acl {
    struct zookeeper_grant *items;
    size_t count;
};

/* ---- requests ---- */

/* A string or a buffer; the null slice is null. */
void zookeeper_put_bytes(struct buf *out, struct slice bytes);
void zookeeper_put_acl(struct buf *out, struct zookeeper_acl acl);

/* Opens or resumes a session. A server that has not yet applied `last_zxid` refuses. */
void zookeeper_put_connect(struct buf *out, int64_t last_zxid,
                           const struct zookeeper_session *session);

/* In front of each operation of a multi or multiRead, and behind the last one. */
void zookeeper_put_multi_op(struct buf *out, enum zookeeper_op op);
void zookeeper_put_multi_end(struct buf *out);

/* ---- responses ---- */

/* False: the server has not opened a session, or the one to resume has expired. */
bool zookeeper_read_connect(struct reader *r, struct zookeeper_session *out);
struct slice zookeeper_read_watch(struct reader *r); /* the path of a watch that fired */
struct zookeeper_header zookeeper_read_header(struct reader *r);
struct slice zookeeper_read_bytes(struct reader *r);
struct zookeeper_data zookeeper_read_data(struct reader *r);
struct zookeeper_data zookeeper_read_multi_data(struct reader *r); /* the next of a multiRead */
int32_t zookeeper_read_multi_code(struct reader *r); /* why a multi failed, or ZOOKEEPER_OK */

/* These two copy into the arena. A name that is empty or has a slash or NUL is malformed. */
struct zookeeper_names zookeeper_read_names(struct reader *r, struct arena *arena);
struct zookeeper_acl zookeeper_read_acl(struct reader *r, struct arena *arena);

#endif
