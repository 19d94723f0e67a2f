/* Requests to ZooKeeper and their results, as values. Pure code fills a batch, and
 * migrate_zookeeper_call() or a test's model runs it, in order and at most once. */
#ifndef MIGRATE_TREE_CALLS_H
#define MIGRATE_TREE_CALLS_H

#include "base/arena.h"
#include "base/buf.h"

enum migrate_op_kind {
    MIGRATE_OP_CHECK,
    MIGRATE_OP_SET,
    MIGRATE_OP_DELETE,
    MIGRATE_OP_CREATE,
    MIGRATE_OP_CREATE_EPHEMERAL,
    MIGRATE_OP_CREATE_SEQUENTIAL,
};

enum { MIGRATE_ANY_VERSION = -1 };

struct migrate_op {
    enum migrate_op_kind kind;
    struct slice path;
    struct slice data;
    int32_t version; /* that the znode must have, unless it is created */
};

/* GET and LIST leave a watch on a znode that exists. */
enum migrate_call_kind {
    MIGRATE_CALL_SYNC,
    MIGRATE_CALL_GET,
    MIGRATE_CALL_LIST,
    MIGRATE_CALL_MULTI
};

struct migrate_call {
    enum migrate_call_kind kind;
    struct slice path; /* "" is the root */
    size_t first_op;   /* of a MULTI, in migrate_calls.ops */
    size_t op_count;
    size_t bytes; /* about the size of its request */

    /* The result. A read fails if the znode is missing. A MULTI fails, without effect, if a znode
     * is not as an operation expects. */
    bool has_failed;
    bool is_denied; /* a read, by the ACL; it leaves no watch */
    struct slice data;
    int32_t version;
    int64_t czxid;
    int64_t created_ms;
    struct slice *names;
    size_t name_count;
};

/* `struct migrate_calls calls = {0};` … migrate_calls_fini(&calls), which leaves it empty. */
struct migrate_calls {
    struct arena arena;
    struct migrate_call *items;
    size_t count;
    size_t capacity;
    struct migrate_op *ops;
    size_t op_count;
    size_t op_capacity;
    struct buf fired; /* the paths of the watches that fired meanwhile, each with a NUL */
};

void migrate_calls_fini(struct migrate_calls *calls);

/* Paths and data are copied. An operation goes into the last call, which must be a MULTI. */
void migrate_calls_add(struct migrate_calls *calls, enum migrate_call_kind kind, struct slice path);
void migrate_calls_add_op(struct migrate_calls *calls, struct migrate_op op);

#endif
