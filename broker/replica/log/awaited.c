/* See awaited.h. */
#include "broker/replica/log/awaited.h"

/* By the metadata, which a busy replica has not applied yet. */
static bool is_in_isr_of_at_least(const struct replica *r, int size)
{
    const struct metadata_partition *p = replica_in_image(r);
    return p != NULL && p->isr_count >= size &&
           metadata_ids_contain(metadata_isr(p), r->broker->id);
}

bool replica_sync_is_awaited(const struct replica *r)
{
    return r != NULL && replica_has_uncounted(r) && is_in_isr_of_at_least(r, 1);
}

bool replica_job_is_awaited(const struct replica *r)
{
    return r != NULL && r->job != NULL && is_in_isr_of_at_least(r, 2);
}
