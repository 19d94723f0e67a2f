/* Groups of users. An ACL for "Group:NAME" counts for each member as if it named that user, so a
 * DENY for the user or for any of its groups wins. Names are compared exactly, and groups do not
 * nest. An authorizer without groups matches such an ACL to no user. */
#ifndef SECURITY_ACL_GROUPS_H
#define SECURITY_ACL_GROUPS_H

#include "base/buf.h"
#include "base/err.h"

#define ACL_GROUPS_SETTING "craft.authorizer.groups.file"
#define ACL_USER_PREFIX "User:"
#define ACL_GROUP_PREFIX "Group:"

/* The principal filter "GroupsOf:User:alice" of DescribeAcls selects the ACLs of that user's
 * groups. A broker that knows no groups finds none, which is also how it decides. */
#define ACL_GROUPS_OF_PREFIX "GroupsOf:"

/* The version of an Envelope's principal if one of its groups has a DENY; the fields are those of
 * version 0. A controller without groups would miss the DENY, so it refuses this version, as older
 * releases and Apache Kafka do. */
enum { ACL_GROUPS_PRINCIPAL_VERSION = 10000 };

struct acl_groups;

struct acl_groups *acl_groups_new(void);
void acl_groups_free(struct acl_groups *groups); /* NULL is allowed */

/* Adds an owner, which may be another thread. Each owner frees them, and none may change them. */
struct acl_groups *acl_groups_ref(struct acl_groups *groups);

/* Both are principals. `user` is copied, and `group` is borrowed. */
void acl_groups_add(struct acl_groups *groups, struct slice group, struct slice user);

/* Reads {"NAME": ["User:alice", ...], ...}. It is JSON because names can have any characters, and
 * a half-written file must not look complete. Errors: CONFIG, with the cause in `why`. */
enum err acl_groups_parse(struct slice text, struct acl_groups **out, struct buf *why) MUST_USE;

struct acl_principals {
    struct slice principal;
    const struct acl_principals *next;
    bool only_denies; /* its ALLOWs do not count */
};

/* The groups of a user; NULL if it has none, or `groups` is NULL. */
const struct acl_principals *acl_groups_of(const struct acl_groups *groups, struct slice user);

/* ---- groups that a file leaves out; an empty group is not left out ---- */

/* Does `next` have every group of `groups`? */
bool acl_groups_are_all_in(const struct acl_groups *groups, const struct acl_groups *next);

/* Adds those groups of `old` that `groups` lacks. Only their DENYs count. */
void acl_groups_keep_denies(struct acl_groups *groups, const struct acl_groups *old);

struct metadata_image;

/* Returns the principal of the first group that a DENY names and `groups` lacks, or a null slice.
 * Unless `among` is NULL, only its groups count. The image owns the result. */
struct slice acl_groups_lacked_by_deny(const struct acl_groups *groups,
                                       const struct acl_groups *among,
                                       const struct metadata_image *image);

/* ---- the groups of an authorizer (authorizer.c) ---- */

struct acl_authorizer;

/* Replaces them, and forgets all cached decisions. */
void acl_authorizer_take_groups(struct acl_authorizer *authorizer, struct acl_groups *groups);

const struct acl_groups *acl_authorizer_groups(const struct acl_authorizer *authorizer);

/* Does any DENY apply to that user through a group? NULL is allowed. */
bool acl_has_group_deny(const struct acl_authorizer *authorizer, const struct metadata_image *image,
                        struct slice user);

/* Changes whenever they are replaced. NULL is allowed. */
int64_t acl_authorizer_groups_version(const struct acl_authorizer *authorizer);

#endif
