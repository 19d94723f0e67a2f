/* See gap.h. */
#include "broker/replica/log/gap.h"

#include "broker/replica/log/remote.h"

static bool counts(const struct replica *r, int32_t id)
{
    const struct metadata_partition *p = replica_in_image(r);
    return partition_in_maximal_isr(&r->part, id) ||
           (p != NULL && metadata_ids_contain(metadata_elr(p), id));
}

static bool is_above_both_tiers(const struct replica *r, int64_t local_start)
{
    bool may_drop =
        r->remote->committing && (replica_keeps_recalled(r) || r->remote->config.discard);
    return local_start > replica_local_start(r) &&
           (may_drop || local_start > r->remote->pointer.end_offset);
}

bool replica_follower_may_have_gap(const struct replica *r, int32_t id)
{
    const struct partition_remote *follower = partition_follower(&r->part, id);
    return replica_pointer_version(r) > 0 && follower != NULL &&
           is_above_both_tiers(r, follower->log_start_offset) && !counts(r, id);
}

/* During a commit the follower may know a newer pointer than its leader. */
bool replica_follower_has_gap(const struct replica *r, int32_t id, int64_t local_start)
{
    return replica_pointer_version(r) > 0 && !r->remote->committing &&
           is_above_both_tiers(r, local_start) && !counts(r, id);
}

int64_t replica_highest_local_start(const struct replica *r)
{
    int64_t highest = replica_local_start(r);
    for (int i = 0; i < r->part.remotes_count; i++) {
        const struct partition_remote *follower = &r->part.remotes[i];
        if (counts(r, follower->id)) {
            highest = follower->pointer_version == 0 ? INT64_MAX
                                                     : max_i64(highest, follower->log_start_offset);
        }
    }
    return highest;
}
