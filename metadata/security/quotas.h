/* Client quotas (KIP-13, KIP-124, KIP-546, KIP-599, KIP-612): whom they are for, and which of them
 * counts for a client.
 *
 * An entity is a user, a client id, both together, or an address; each of them by its name or as
 * the default of those that have no quota of their own. */
#ifndef METADATA_SECURITY_QUOTAS_H
#define METADATA_SECURITY_QUOTAS_H

#include "metadata/image/image.h"

enum metadata_quota_key {
    METADATA_QUOTA_PRODUCE,     /* producer_byte_rate: bytes a second */
    METADATA_QUOTA_FETCH,       /* consumer_byte_rate */
    METADATA_QUOTA_REQUEST,     /* request_percentage: of one thread */
    METADATA_QUOTA_MUTATION,    /* controller_mutation_rate: partitions a second */
    METADATA_QUOTA_CONNECTIONS, /* connection_creation_rate: of an address, a second */
};
enum { METADATA_QUOTA_KEYS = METADATA_QUOTA_CONNECTIONS + 1 };

/* "producer_byte_rate"; the number of such a name, −1: there is none. */
const char *metadata_quota_key_name(enum metadata_quota_key key);
int metadata_quota_key_parse(struct slice name);

/* The quotas of one entity; 0: it has none of that key. */
struct metadata_quotas {
    struct ref refs;
    struct metadata_quota_entity entity;
    double values[METADATA_QUOTA_KEYS];
};

size_t metadata_quota_count(const struct metadata_image *image); /* entities that have some */

struct metadata_iter metadata_quotas(const struct metadata_image *image); /* by entity */
/* From that entity on. The order is by address, user, client id; parts that are not set first. */
struct metadata_iter metadata_quotas_from(const struct metadata_image *image,
                                          const struct metadata_quota_entity *entity);
const struct metadata_quotas *metadata_quotas_next(struct metadata_iter *it);

/* The offset at which quotas last changed, −1: never. */
int64_t metadata_quotas_offset(const struct metadata_image *image);

/* NULL: it has none. */
const struct metadata_quotas *metadata_quotas_of(const struct metadata_image *image,
                                                 const struct metadata_quota_entity *entity);

/* The quota that counts for a user and client id, the first one that is there of: both by name, the
 * user with the default client id, the user, the default user with the client id, with the default
 * client id, alone, the client id, the default client id. 0: none. `counted` says whose traffic is
 * added up for it: a user's quota is shared by its client ids, and so on. */
double metadata_quota_for(const struct metadata_image *image, enum metadata_quota_key key,
                          struct slice user, struct slice client_id,
                          struct metadata_quota_entity *counted);

/* Has that client a quota of any kind? */
bool metadata_quota_applies(const struct metadata_image *image, struct slice user,
                            struct slice client_id);

/* connection_creation_rate of an address; 0: none. */
double metadata_quota_for_ip(const struct metadata_image *image, struct slice ip);

#endif
