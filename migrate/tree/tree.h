/* What a ZooKeeper holds of a Kafka cluster, as a value: every znode that matters, with its data
 * and versions. Whoever fills it (../zookeeper.h, tree_text.h, a test) puts znodes by their paths;
 * those above them come by themselves. Paths begin behind the chroot. */
#ifndef MIGRATE_TREE_TREE_H
#define MIGRATE_TREE_TREE_H

#include "base/arena.h"
#include "base/map.h"

struct migrate_znode {
    struct slice path;
    struct slice name;                 /* its last component */
    struct slice data;                 /* null: none */
    int32_t version;                   /* of the data: how often it was set */
    int64_t czxid;                     /* the transaction that made it */
    int64_t created_ms;                /* known only to the bridge */
    int64_t modified_ms;               /* when the data was set, since 1970; 0: not known */
    int64_t owner;                     /* the session that it ends with; 0: none, it stays */
    bool is_seen;                      /* it was asked for; else it only stands above others */
    bool is_denied;                    /* its ACL forbids reading its data */
    struct migrate_znode *next;        /* of the same parent */
    struct migrate_znode *first_child; /* in the order in which they came */
    struct migrate_znode *last_child;
};

/* `struct migrate_tree tree = {0};` … migrate_tree_fini(&tree). */
struct migrate_tree {
    struct arena arena;           /* what the znodes are made of; their data may be, too */
    struct map znodes;            /* by path */
    const char *protocol_version; /* of the brokers that use it, as "3.9-IV0"; NULL: unknown */
};

void migrate_tree_fini(struct migrate_tree *tree);

/* The znode of that path, made if need be; NULL: "/" or no path. */
struct migrate_znode *migrate_tree_put(struct migrate_tree *tree, struct slice path);

/* The znode, or NULL. */
const struct migrate_znode *migrate_tree_at(const struct migrate_tree *tree, const char *path);

/* The registration of a broker that runs with this ZooKeeper, or NULL. */
const struct migrate_znode *migrate_tree_broker(const struct migrate_tree *tree, int32_t id);

/* That child, or NULL; `parent` may be NULL, too. */
const struct migrate_znode *migrate_tree_child(const struct migrate_tree *tree,
                                               const struct migrate_znode *parent,
                                               struct slice name);

/* The first child; the others are behind its `next`. `parent` may be NULL. */
static inline const struct migrate_znode *migrate_first(const struct migrate_znode *parent)
{
    return parent == NULL ? NULL : parent->first_child;
}

/* When the data of any znode was last set; 0: not known. */
int64_t migrate_tree_modified_ms(const struct migrate_tree *tree);

#endif
