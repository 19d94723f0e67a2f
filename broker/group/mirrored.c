/* See mirrored.h. */
#include "broker/group/mirrored.h"

#include "broker/group/share/share.h"
#include "metadata/mirror.h"

int64_t group_mirrored_since_ms(const struct group_shard *shard, struct slice topic)
{
    const struct metadata_topic *known = group_topic_by_name(shard, topic);
    if (known == NULL || metadata_mirror_of_topic(shard->image, known->id) == NULL ||
        metadata_mirrored_partition(shard->image, known->id, 0).fork_offset < 0) {
        return 0;
    }
    return metadata_mirrored_topic(shard->image, known->id).since_ms;
}

/* Acknowledgements do not pass through the group, so any member counts as having moved it. */
bool group_shard_share_is_local(const struct group_shard *shard, struct slice group_id,
                                struct slice topic, int32_t partition)
{
    const struct group *g = map_get(&shard->groups, group_id);
    const struct metadata_topic *known = group_topic_by_name(shard, topic);
    return g != NULL && g->share != NULL && known != NULL &&
           group_set_has(&g->share->initialized, &(struct group_partition){known->id, partition}) &&
           g->share->assigned_ms > metadata_mirrored_topic(shard->image, known->id).since_ms;
}
