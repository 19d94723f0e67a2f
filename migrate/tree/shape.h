/* Which znodes of a Kafka cluster matter, for everything that reads them. */
#ifndef MIGRATE_TREE_SHAPE_H
#define MIGRATE_TREE_SHAPE_H

#include <stdbool.h>

#define MIGRATE_ROLLING_ZNODE "craft_rolling" /* rolling/claim.h */
#define MIGRATE_COPIED_ZNODE "craft_copied"   /* rolling/moved.c */

/* What stands below a znode. The row {0} ends a list of them. */
struct migrate_shape {
    const char *name; /* "*": any; they are listed */
    bool has_data;
    const struct migrate_shape *below; /* NULL: nothing that matters */
};

extern const struct migrate_shape migrate_root_shape[];
extern const struct migrate_shape migrate_notifications_shape[]; /* drift.h */

#endif
