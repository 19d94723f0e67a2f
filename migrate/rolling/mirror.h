/* A copy of Kafka's znodes that watches keep up to date.
 *
 * ZooKeeper delivers a watch before any response that shows later data. So when nothing is left to
 * read, the tree is exactly what ZooKeeper held at the last response. It must not be used at any
 * other time. */
#ifndef MIGRATE_ROLLING_MIRROR_H
#define MIGRATE_ROLLING_MIRROR_H

#include "base/list.h"
#include "migrate/tree/calls.h"
#include "migrate/tree/shape.h"
#include "migrate/tree/tree.h"

struct mirror {
    struct migrate_tree tree;
    struct migrate_shape root;
    struct list stale;  /* the znodes to read */
    struct list denied; /* those whose ACL has refused a read, so that they have no watch */
    /* A znode was read or removed. */
    void (*changed)(void *arg, struct slice path);
    void *arg;
};

void mirror_init(struct mirror *m, const struct migrate_shape *shape,
                 void (*changed)(void *arg, struct slice path), void *arg);
void mirror_fini(struct mirror *m);

/* Adds the reads that are due. */
void mirror_read(struct mirror *m, struct migrate_calls *calls);
void mirror_apply(struct mirror *m, const struct migrate_calls *calls);

void mirror_retry_denied(struct mirror *m);

/* Calls `each` for the znodes whose children are unknown because of their ACL. */
void mirror_each_unlisted(const struct mirror *m, void (*each)(void *arg, struct slice path),
                          void *arg);

#endif
