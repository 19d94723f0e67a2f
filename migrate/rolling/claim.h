/* The znode /craft_rolling: which migration follows this ZooKeeper, and in which epoch.
 *
 * A bridge writes it before anything else, and each of its later writes checks that version. So
 * the writes of an earlier controller or connection fail from then on. It also lists the
 * controllers that have had a log, since those must not begin with an empty one. */
#ifndef MIGRATE_ROLLING_CLAIM_H
#define MIGRATE_ROLLING_CLAIM_H

#include "metadata/record/record.h"
#include "migrate/tree/shape.h"
#include "migrate/tree/tree.h"

#define MIGRATE_CLAIM_PATH "/" MIGRATE_ROLLING_ZNODE

struct migrate_claim {
    struct slice attempt; /* null: there is no znode; empty: it cannot be read */
    int32_t epoch;
    bool has_taken_over; /* and not handed back; it stays so after `finalize` */
    struct metadata_ids controllers;
};

struct migrate_claim migrate_claim_read(const struct migrate_tree *tree, struct arena *arena);

/* Whether the guard or the claim says that craft's controllers are in charge. */
bool migrate_has_taken_over(const struct migrate_tree *tree, struct arena *arena);

#endif
