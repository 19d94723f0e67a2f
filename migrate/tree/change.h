/* Changes of a ZooKeeper, as values: what a rollback has to write, say. A znode may be removed and
 * then put, but not the other way round. */
#ifndef MIGRATE_TREE_CHANGE_H
#define MIGRATE_TREE_CHANGE_H

#include "migrate/tree/tree.h"

enum migrate_change_kind {
    MIGRATE_PUT,    /* the znode has these data then, made if need be */
    MIGRATE_MAKE,   /* it must not be there with other data: ERR_EXISTS */
    MIGRATE_REMOVE, /* it is gone then; children must be removed before */
};

struct migrate_change {
    enum migrate_change_kind kind;
    struct slice path; /* the znodes above it must be there */
    struct slice data; /* null: none */
};

/* `struct migrate_changes changes = {0};` … migrate_changes_fini(&changes). */
struct migrate_changes {
    struct arena arena;
    struct migrate_change *items; /* in their order */
    size_t count;
    size_t capacity;
};

void migrate_changes_fini(struct migrate_changes *changes);

/* Path and data are copied. */
void migrate_changes_add(struct migrate_changes *changes, enum migrate_change_kind kind,
                         struct slice path, struct slice data);

/* Fills the empty tree `out` with what a ZooKeeper would hold after the changes. Its data are
 * borrowed from `tree` and `changes`. */
void migrate_tree_change(const struct migrate_tree *tree, const struct migrate_changes *changes,
                         struct migrate_tree *out);

#endif
