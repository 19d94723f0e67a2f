/* The other way round of image.h: what must change in a ZooKeeper so that it says what the metadata
 * of craft say, and Apache Kafka goes on from there.
 *
 * What craft never knew (settings that did not come along, encrypted passwords) stays as it is. */
#ifndef MIGRATE_TREE_BACK_H
#define MIGRATE_TREE_BACK_H

#include "metadata/image/image.h"
#include "migrate/tree/change.h"
#include "migrate/tree/findings.h"
#include "migrate/tree/tree.h"

/* `before` is what the tree says (migrate_image()), `after` what the quorum says. Partition states
 * get the epoch of the last controller that ZooKeeper knows: the next one refuses states of a
 * higher one. A topic that has another id in `before` is removed and created again. That includes
 * one which an interrupted call wrote without an id. Findings name what Apache Kafka must be told
 * again; a MIGRATE_STOP is a loss that needs the operator's consent. */
void migrate_back(const struct migrate_tree *tree, const struct metadata_image *before,
                  const struct metadata_image *after, struct migrate_changes *changes,
                  struct migrate_findings *findings);

/* Only the changes of settings, quotas, users and ACLs, for a comparison. Topics are matched by
 * name, and `before` need not have them. */
void migrate_back_settings(const struct migrate_tree *tree, const struct metadata_image *before,
                           const struct metadata_image *after, struct migrate_changes *changes);

/* False: migrate_back() reports it instead. */
bool migrate_acl_can_go_back(const struct metadata_acl *acl);

/* The number in /controller_epoch; 0 if there is none. */
int32_t migrate_controller_epoch(const struct migrate_tree *tree);

#endif
