/* A metadata image of many tenants t0, t1, …, for tests of how costs grow. */
#ifndef TESTS_LIB_TENANTS_H
#define TESTS_LIB_TENANTS_H

#include "metadata/metadata.h"

/* What each tenant has. */
enum {
    TENANTS_ACLS = 1 << 0,   /* User:tN may read the topic tN; the ACL's id is {1, N} */
    TENANTS_USERS = 1 << 1,  /* a SCRAM-SHA-256 credential */
    TENANTS_QUOTAS = 1 << 2, /* a producer_byte_rate */
    TENANTS_TOKENS = 1 << 3, /* a delegation token with the id tN */
    TENANTS_TWIN = 1 << 4,   /* only t0: its ACL once more, with the id {2, 0} */
};

struct metadata_image *tenants_image(uint32_t count, unsigned kinds);

/* "tN". */
struct slice tenants_name(struct arena *arena, uint32_t number);

#endif
