/* What in a ZooKeeper stands in the way of moving off it. */
#ifndef MIGRATE_TREE_CHECK_H
#define MIGRATE_TREE_CHECK_H

#include "metadata/image/image.h"
#include "migrate/tree/findings.h"
#include "migrate/tree/tree.h"

/* A znode /controller that stays keeps Apache Kafka's brokers from electing one of them while craft
 * has their data. This field in it names the attempt that has put it there. */
#define MIGRATE_GUARD_FIELD "craftMigration"

/* The attempt that guards the cluster, or null. */
struct slice migrate_guard(const struct migrate_tree *tree, struct arena *arena);

/* Ids of the brokers that run with this ZooKeeper. */
struct metadata_ids migrate_running(const struct migrate_tree *tree, struct arena *arena);

/* False: Apache Kafka has elected a controller between the two readings. */
bool migrate_has_same_controller_epoch(const struct migrate_tree *a, const struct migrate_tree *b);

/* How far Apache Kafka's own migration to KRaft is. */
enum migrate_kraft {
    MIGRATE_KRAFT_NONE,  /* not begun, or something of an old one is left */
    MIGRATE_KRAFT_WAITS, /* its controllers run, and wait for all brokers */
    MIGRATE_KRAFT_LEADS, /* its controllers have taken over */
};
enum migrate_kraft migrate_kraft(const struct migrate_tree *tree);

/* Requests that tools have left. */
void migrate_check_requests(const struct migrate_tree *tree, struct migrate_findings *findings);

/* Leftovers of other migrations. `attempt` is our own, or null. */
void migrate_check_holder(const struct migrate_tree *tree, struct slice attempt,
                          struct migrate_findings *findings);

/* Both. */
void migrate_check(const struct migrate_tree *tree, struct slice attempt,
                   struct migrate_findings *findings);

#endif
