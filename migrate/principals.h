/* The principals of a cluster's ACLs that would match no client under a broker's settings. */
#ifndef MIGRATE_PRINCIPALS_H
#define MIGRATE_PRINCIPALS_H

#include "metadata/metadata.h"
#include "migrate/broker.h"

/* Finds groups without a groups file, and names that LDAP authentication does not accept. `ignored`
 * is that of migrate_find_unsupported(). */
void migrate_check_principals(const struct metadata_image *image,
                              const struct migrate_broker *broker, const char *ignored,
                              struct migrate_findings *findings);

#endif
