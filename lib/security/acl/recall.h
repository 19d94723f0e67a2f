/* Producers write to the same topics again and again. What one was allowed a moment ago it is
 * allowed at once, as long as the ACLs are the same: without a look at its name, its address and
 * the table of needs.h, which is what ACLs would cost a produce. Private to security/acl/. */
#ifndef SECURITY_ACL_RECALL_H
#define SECURITY_ACL_RECALL_H

#include "base/slice.h"

struct acl_recall;
struct acl_authorizer;

/* That somebody may write there. */
struct acl_recalled {
    uint64_t who;        /* this client has it, and never another one */
    int64_t acls_offset; /* of the ACLs that allow it */
    struct slice topic;  /* its name, or its id */
    bool by_id;
};

bool acl_recall_has(const struct acl_recall *recall, const struct acl_recalled *what);

/* Keeps it, as long as there is room. */
void acl_recall_put(struct acl_recall *recall, const struct acl_recalled *what);

struct acl_recall *acl_recall_new(void);
void acl_recall_free(struct acl_recall *recall);

/* The one of an authorizer. */
struct acl_recall *acl_recall_of(const struct acl_authorizer *authorizer);

#endif
