/* What an ACL says: this principal, from this host, may or may not do that to these resources.
 *
 * The numbers and their names are Kafka's, on the wire and in the log. Numbers that are not listed
 * never get into the metadata. */
#ifndef METADATA_SECURITY_ACL_H
#define METADATA_SECURITY_ACL_H

#include "base/slice.h"

/* X(name, value). The first two are for filters only. */
#define METADATA_ACL_RESOURCES(X) \
    X(UNKNOWN, 0) \
    X(ANY, 1) \
    X(TOPIC, 2) \
    X(GROUP, 3) \
    X(CLUSTER, 4) \
    X(TRANSACTIONAL_ID, 5) \
    X(DELEGATION_TOKEN, 6) \
    X(USER, 7)

#define METADATA_ACL_OPERATIONS(X) \
    X(UNKNOWN, 0) \
    X(ANY, 1) \
    X(ALL, 2) \
    X(READ, 3) \
    X(WRITE, 4) \
    X(CREATE, 5) \
    X(DELETE, 6) \
    X(ALTER, 7) \
    X(DESCRIBE, 8) \
    X(CLUSTER_ACTION, 9) \
    X(DESCRIBE_CONFIGS, 10) \
    X(ALTER_CONFIGS, 11) \
    X(IDEMPOTENT_WRITE, 12) \
    X(CREATE_TOKENS, 13) \
    X(DESCRIBE_TOKENS, 14) \
    X(TWO_PHASE_COMMIT, 15)

/* MATCH, too, is for filters only. */
#define METADATA_ACL_PATTERNS(X) \
    X(UNKNOWN, 0) \
    X(ANY, 1) \
    X(MATCH, 2) \
    X(LITERAL, 3) \
    X(PREFIXED, 4)

#define METADATA_ACL_PERMISSIONS(X) \
    X(UNKNOWN, 0) \
    X(ANY, 1) \
    X(DENY, 2) \
    X(ALLOW, 3)

enum metadata_acl_resource {
#define ACL_RESOURCE(name, value) METADATA_RESOURCE_##name = value,
    METADATA_ACL_RESOURCES(ACL_RESOURCE)
#undef ACL_RESOURCE
};

enum metadata_acl_operation {
#define ACL_OPERATION(name, value) METADATA_OPERATION_##name = value,
    METADATA_ACL_OPERATIONS(ACL_OPERATION)
#undef ACL_OPERATION
};

enum metadata_acl_pattern {
#define ACL_PATTERN(name, value) METADATA_PATTERN_##name = value,
    METADATA_ACL_PATTERNS(ACL_PATTERN)
#undef ACL_PATTERN
};

enum metadata_acl_permission {
#define ACL_PERMISSION(name, value) METADATA_PERMISSION_##name = value,
    METADATA_ACL_PERMISSIONS(ACL_PERMISSION)
#undef ACL_PERMISSION
};

/* The only name of a CLUSTER resource. */
#define METADATA_CLUSTER_NAME "kafka-cluster"
/* As a LITERAL name: every resource of the type; as a host: every one. */
#define METADATA_ACL_WILDCARD "*"
#define METADATA_ACL_EVERYBODY "User:*"

struct metadata_acl {
    int8_t resource_type; /* enum metadata_acl_resource, and so on */
    int8_t pattern_type;
    int8_t operation;
    int8_t permission;
    struct slice resource_name;
    struct slice principal; /* "User:alice" */
    struct slice host;      /* "*", an address, or a network as "10.1.0.0/16" */
};

/* "TRANSACTIONAL_ID"; "UNKNOWN" for a number that is none. */
const char *metadata_acl_resource_name(int8_t type);
const char *metadata_acl_operation_name(int8_t operation);
const char *metadata_acl_pattern_name(int8_t pattern);
const char *metadata_acl_permission_name(int8_t permission);

/* The number of such a name, in any case, with '_', '-' or nothing between its words; UNKNOWN for
 * what is none. */
int8_t metadata_acl_resource_parse(struct slice name);
int8_t metadata_acl_operation_parse(struct slice name);
int8_t metadata_acl_pattern_parse(struct slice name);
int8_t metadata_acl_permission_parse(struct slice name);

bool metadata_acl_same_resource(const struct metadata_acl *a, const struct metadata_acl *b);
bool metadata_acl_equal(const struct metadata_acl *a, const struct metadata_acl *b);

#endif
