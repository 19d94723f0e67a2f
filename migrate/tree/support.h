/* What a cluster on ZooKeeper uses and craft does not have. The image is made without regard to
 * these findings, so a migration that is under way can always be ended or rolled back. */
#ifndef MIGRATE_TREE_SUPPORT_H
#define MIGRATE_TREE_SUPPORT_H

#include "migrate/tree/findings.h"
#include "migrate/tree/tree.h"
#include "proto/kafka/vendor.h"

/* Whether that setting of a topic or broker keeps records in remote storage. */
bool migrate_is_tiered(const char *name, const char *value);

/* Reports a setting as MIGRATE_STOP, or as MIGRATE_LOSS if the list `ignored` (may be NULL) has its
 * name. `reason` says what would be lost. */
void migrate_find_unsupported(struct migrate_findings *findings, struct slice about,
                              const char *name, const char *reason, const char *ignored);

/* For a broker's setting that craft does not know. If by its name it may decide who can do what,
 * it is reported in the same way, and true is returned. Here `ignored` may have patterns. */
bool migrate_find_unknown_access(struct migrate_findings *findings, struct slice about,
                                 const char *name, const char *ignored);

/* Notes, once for all nodes, what craft restricts at a site that has this broker setting.
 * `is_stored`: it is a dynamic one. */
void migrate_find_stricter(struct migrate_findings *findings, struct slice name, struct slice value,
                           bool is_stored);

/* Reports a node with another vendor's private APIs in the same way, by this name. */
#define MIGRATE_PRIVATE_APIS "private-apis"
void migrate_check_vendor(enum wire_vendor vendor, struct slice about, const char *ignored,
                          struct migrate_findings *findings);

#define MIGRATE_TIERED_REASON \
    "craft's tiered storage has its own format, so records that are only in remote storage could " \
    "not be read"

/* Tiered topics and brokers. `ignored` as above. */
void migrate_check_tiers(const struct migrate_tree *tree, const char *ignored,
                         struct migrate_findings *findings);

/* All the rest: dynamic settings that would be refused or have no effect, what Confluent Platform
 * keeps there, and consumers with offsets in ZooKeeper. */
void migrate_check_support(const struct migrate_tree *tree, const char *ignored,
                           struct migrate_findings *findings);

#endif
