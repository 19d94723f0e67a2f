/* What ZooKeeper says beside what the quorum of craft says. */
#ifndef MIGRATE_COMPARE_H
#define MIGRATE_COMPARE_H

#include "metadata/image/image.h"
#include "migrate/tree/findings.h"

/* A finding (MIGRATE_STOP) for each topic, partition, setting, user, token, ACL and quota in which
 * they differ, without anything secret; what only a quorum has (features, nodes) does not count. */
void migrate_compare(const struct metadata_image *zookeeper, const struct metadata_image *quorum,
                     struct migrate_findings *findings);

/* The same after a rollback. Who leads is decided anew, ZooKeeper counts its own versions, and it
 * may have given out more producer ids. Topics are matched by name, since it may keep no ids. What
 * migrate_back() reports as lost is no difference. */
void migrate_compare_back(const struct metadata_image *zookeeper,
                          const struct metadata_image *quorum, struct migrate_findings *findings);

/* Whether a partition has a higher leader epoch in `a` than in `b`. */
bool migrate_has_later_epoch(const struct metadata_image *a, const struct metadata_image *b);

#endif
