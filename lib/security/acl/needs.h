/* What each request needs, and what a client is told that may not: the one table of it.
 *
 * Brokers and controllers go by it at their front door (guard.h), and the manual prints it
 * (docs/reference/protocol.md). An API may have several rows: all of them must hold.
 *
 * Names of fields are those of the request; of ACL_LEFT_OUT and ACL_OPERATIONS those of the
 * response. */
#ifndef SECURITY_ACL_NEEDS_H
#define SECURITY_ACL_NEEDS_H

#include "metadata/security/acl.h"
#include "security/acl/guard.h"
#include "proto/kafka/refusal.h"

enum acl_way {
    ACL_FREE,       /* nothing is needed */
    ACL_WHOLE,      /* one that is denied refuses the request */
    ACL_ALL_ITEMS,  /* the same, but the request has no place for it: each of its items says so */
    ACL_ITEMS,      /* what is denied is refused by itself, the rest is done */
    ACL_ITEMS_ALL,  /* the same, but the rest is not done: OPERATION_NOT_ATTEMPTED */
    ACL_LEFT_OUT,   /* what is denied is missing in the answer */
    ACL_OPERATIONS, /* of the operations that an answer tells, those that are allowed */
    ACL_AT_THE_END, /* the answer has the names: finish.c looks at it */
    ACL_HANDLER,    /* the handler asks, as it alone knows the names */
};

/* In place of a resource type: of settings, by the type beside the name. */
enum { ACL_OF_SETTINGS = -1 };

/* When a row counts. */
struct acl_case {
    const char *text;
    bool (*holds)(const struct acl_guard *guard, const struct acl_request *r);
};

struct acl_need {
    int16_t api;
    int8_t operation; /* enum metadata_acl_operation */
    int8_t type;      /* enum metadata_acl_resource, or ACL_OF_SETTINGS */
    enum acl_way way;
    /* "GroupId", "Groups" (a list of names), "Topics.Name" (of structures), "Groups.Topics.Name";
     * NULL: the cluster. */
    const char *names;
    int8_t or_cluster;           /* or this operation on the cluster; 0: there is no other way */
    enum err error;              /* NONE: that of the resource's type */
    const struct acl_case *when; /* NULL: always */
    const char *bits;            /* ACL_OPERATIONS: the field, beside the name or by itself */
    const char *told;            /* of the last two ways: what a client is told, for the manual */
};

extern const struct acl_need acl_needs[]; /* by API */
extern const size_t acl_needs_count;

/* The rows of an API: *count of them; none: it may not be served by who has an authorizer. */
const struct acl_need *acl_needs_of(int16_t api, size_t *count);

/* TOPIC_AUTHORIZATION_FAILED and so on; the sentence is Kafka's. */
enum err acl_error_of(int8_t type);
struct slice acl_error_text(enum err e);

/* Appends the table as Markdown. */
void acl_needs_print(struct buf *out);

#endif
