/* May this principal, from there, do that to this resource? Kafka's StandardAuthorizer.
 *
 * The rules, in this order; the first one that says something decides:
 *
 *  1. Who is named in super.users may do everything.
 *  2. While there are no metadata yet, nobody else may do anything.
 *  3. Of the ACLs of an image those count whose resource type is the one asked for, whose pattern
 *     covers its name (LITERAL: the same or "*"; PREFIXED: what it begins with), whose principal is
 *     the client's or "User:*", and whose host is "*", the client's address or a network around it.
 *     The principal may also be one of the client's groups (groups.h).
 *  4. A DENY of the operation, or of ALL, among them: no.
 *  5. An ALLOW of it, or of ALL: yes. ALLOW of READ, WRITE, DELETE or ALTER is one of DESCRIBE,
 * too, and ALLOW of ALTER_CONFIGS one of DESCRIBE_CONFIGS; a DENY is of nothing but itself.
 *  6. No ACL at all covers the name, whoever it is for: allow.everyone.if.no.acl.found.
 *  7. No.
 *
 * A decision reads one image, which never changes. What is asked again and again is remembered as
 * long as the ACLs and groups are the same. An authorizer belongs to one thread. */
#ifndef SECURITY_ACL_AUTHORIZER_H
#define SECURITY_ACL_AUTHORIZER_H

#include "metadata/security/acls.h"

struct settings;

/* Texts are borrowed. */
struct acl_client {
    struct slice principal; /* "User:alice" */
    struct slice host;      /* its address */
};

struct acl_question {
    int8_t operation; /* enum metadata_acl_operation */
    int8_t type;      /* enum metadata_acl_resource */
    struct slice name;
};

enum acl_reason {
    ACL_SUPER_USER,
    ACL_NOT_LOADED,
    ACL_DENIED,      /* by `acl` */
    ACL_ALLOWED,     /* by `acl` */
    ACL_EVERYONE,    /* allow.everyone.if.no.acl.found, and none was */
    ACL_NONE_FOUND,  /* without that */
    ACL_NONE_ALLOWS, /* there are some for the resource, but none for this */
};

struct acl_answer {
    bool allowed;
    enum acl_reason reason;
    const struct metadata_stored_acl *acl; /* of the image; NULL with most reasons */
};

struct acl_authorizer;

/* From the settings authorizer.class.name, super.users and allow.everyone.if.no.acl.found. *out is
 * NULL when there is to be none: everybody may do everything.
 * Errors: CONFIG (another class, a super user without a type), with a sentence in `why`. */
enum err acl_authorizer_new(const struct settings *settings, struct acl_authorizer **out,
                            struct buf *why) MUST_USE;

/* With these super users ("User:a;User:b"), for who asks about another node's rules. */
struct acl_authorizer *acl_authorizer_of(struct slice super_users, bool allow_everyone);

/* An authorizer for another thread, with the same rules and the present groups. NULL gives NULL. */
struct acl_authorizer *acl_authorizer_copy(const struct acl_authorizer *authorizer);

void acl_authorizer_free(struct acl_authorizer *authorizer);

/* The answer and its reason. `image` NULL or empty: there are no metadata yet. */
struct acl_answer acl_decide(const struct acl_authorizer *authorizer,
                             const struct metadata_image *image, const struct acl_client *client,
                             const struct acl_question *question);

/* The answer alone, remembered. */
bool acl_may(struct acl_authorizer *authorizer, const struct metadata_image *image,
             const struct acl_client *client, const struct acl_question *question);

/* May it do that to some resource of the type, whatever its name: is there an ALLOW whose names are
 * not all denied again? (KIP-679.) Remembered, too. */
bool acl_may_any(struct acl_authorizer *authorizer, const struct metadata_image *image,
                 const struct acl_client *client, int8_t operation, int8_t type);

bool acl_is_super_user(const struct acl_authorizer *authorizer, struct slice principal);

#endif
