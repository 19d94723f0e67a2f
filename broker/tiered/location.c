/* Where a replica's objects are, the cache through which they are read, and the way back. */
#include "broker/tiered/private.h"

struct tiered_cache *broker_tiered_cache(const struct broker *broker)
{
    return broker->tiered == NULL ? NULL : broker->tiered->cache;
}

struct remote_partition tiered_partition(const struct replica *r)
{
    return (struct remote_partition){metadata_archive(r->broker->image)->id, r->topic_id, r->index};
}

void broker_tiered_suspect(struct broker *broker, const struct remote_object *object)
{
    const struct remote_partition *p = &object->partition;
    const struct replica *r =
        broker->replicas == NULL ? NULL : broker_replica(broker, p->topic_id, p->index);
    if (r != NULL && r->remote != NULL && r->remote->leader != NULL) {
        r->remote->leader->sweep.suspect = object->id;
    }
}
