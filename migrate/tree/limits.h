/* Which changes a ZooKeeper server would refuse. */
#ifndef MIGRATE_TREE_LIMITS_H
#define MIGRATE_TREE_LIMITS_H

#include "migrate/tree/change.h"
#include "migrate/tree/findings.h"

enum { MIGRATE_JUTE_MAXBUFFER = 0xfffff }; /* the default limit of a request, in bytes */

/* A MIGRATE_STOP, about its path, for each znode whose name is invalid or that is too large. */
void migrate_check_limits(const struct migrate_changes *changes, size_t jute_maxbuffer,
                          struct migrate_findings *findings);

#endif
