/* Whom a quota is for (quotas.h). */
#ifndef METADATA_SECURITY_QUOTA_ENTITY_H
#define METADATA_SECURITY_QUOTA_ENTITY_H

#include "base/slice.h"

/* One part of an entity. */
struct metadata_quota_part {
    bool is_set;
    struct slice name; /* null: the default */
};

struct metadata_quota_entity {
    struct metadata_quota_part user;
    struct metadata_quota_part client_id;
    struct metadata_quota_part ip;
};

#endif
