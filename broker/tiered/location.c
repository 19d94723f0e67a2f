/* Where a replica's objects are, and the cache through which they are read. */
#include "broker/tiered/private.h"

struct tiered_cache *broker_tiered_cache(const struct broker *broker)
{
    return broker->tiered == NULL ? NULL : broker->tiered->cache;
}

struct remote_partition tiered_partition(const struct replica *r)
{
    return (struct remote_partition){metadata_archive(r->broker->image)->id, r->topic_id, r->index};
}
