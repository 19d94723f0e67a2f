/* What depends on a coordinator's partition that is given up (X-LOST-COORDINATOR). */
#include "broker/group/group.h"
#include "broker/share_state/shard.h"
#include "tests/sim/cluster/check/state.h"

/* NULL: the topic does not exist yet. */
static const struct check_partition *partition_of(struct sim_checks *checks, const char *name,
                                                  struct slice key)
{
    const struct metadata_topic *topic = metadata_topic_by_name(checks->image, slice_str(name));
    return topic == NULL ? NULL
                         : check_partition_find(checks, topic->id,
                                                group_partition_for(key, topic->partition_count));
}

static enum check_standing standing_of(struct sim_checks *checks, const char *name,
                                       struct slice key)
{
    const struct check_partition *p = partition_of(checks, name, key);
    return p == NULL ? CHECK_KEPT : p->standing;
}

enum check_standing sim_check_group_standing(struct sim_checks *checks, const char *group)
{
    return standing_of(checks, "__consumer_offsets", slice_str(group));
}

enum check_standing sim_check_share_standing(struct sim_checks *checks, const char *group,
                                             struct uuid topic_id, int32_t index)
{
    struct arena arena = {0};
    struct share_key key = {.group = slice_str(group), .topic_id = topic_id, .partition = index};
    enum check_standing standing =
        standing_of(checks, "__share_group_state", share_key_text(key, &arena));
    arena_fini(&arena);
    return standing;
}

/* ---- transactions ---- */

bool sim_check_is_txn_lost(struct sim_checks *checks, const char *id)
{
    return standing_of(checks, "__transaction_state", slice_str(id)) != CHECK_KEPT;
}

uint32_t sim_check_txn_clocks(struct sim_checks *checks, const char *id, int64_t since_us)
{
    const struct check_partition *p = partition_of(checks, "__transaction_state", slice_str(id));
    return p == NULL ? 0 : check_clocks(p, CHECK_LEADER, since_us);
}
