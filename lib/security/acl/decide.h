/* The rules of authorizer.h without their memory; private to security/acl/. */
#ifndef SECURITY_ACL_DECIDE_H
#define SECURITY_ACL_DECIDE_H

#include "security/acl/authorizer.h"
#include "security/acl/groups.h"

struct acl_rules {
    struct slice *super_users;
    size_t super_user_count;
    bool allow_everyone;
    struct acl_groups *groups; /* may be NULL */
};

bool acl_rules_super_user(const struct acl_rules *rules, struct slice principal);

struct acl_answer acl_rules_decide(const struct acl_rules *rules,
                                   const struct metadata_image *image,
                                   const struct acl_client *client,
                                   const struct acl_question *question);

bool acl_rules_any(const struct acl_rules *rules, const struct metadata_image *image,
                   const struct acl_client *client, int8_t operation, int8_t type);

#endif
