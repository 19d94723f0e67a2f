/* The ACLs of a cluster. */
#ifndef CLI_CLIENT_ADMIN_ACLS_H
#define CLI_CLIENT_ADMIN_ACLS_H

#include "cli/client/ask.h"
#include "metadata/security/acl_filter.h"

struct acls {
    struct metadata_acl *items;
    int32_t count;
};

/* A filter that has all ACLs. */
struct metadata_acl_filter acls_all(void);

/* A filter that has this one. */
struct metadata_acl_filter acls_one(const struct metadata_acl *acl);

/* Those that the filter has, by resource. Errors: of ask_try(). */
enum err acls_list(struct cli *cli, const struct metadata_acl_filter *filter,
                   struct acls *out) MUST_USE;

/* All of them, or the first error. */
enum err acls_create(struct cli *cli, const struct acls *acls) MUST_USE;

/* What the filters have; `removed`, if it is not NULL, receives it. */
enum err acls_delete(struct cli *cli, const struct metadata_acl_filter *filters, int32_t count,
                     struct acls *removed) MUST_USE;

/* One more, in the command's memory. */
void acls_add(struct cli *cli, struct acls *acls, const struct metadata_acl *acl);

#endif
