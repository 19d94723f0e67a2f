/* ShareGroupDescribe, and the partitions for DescribeShareGroupOffsets. */
#include "broker/group/share/share.h"

#define GROUP struct wire_share_group_describe_response_groups
#define MEMBER struct wire_share_group_describe_response_groups_members

GROUP_TOPICS_WIRE_FORM(
    wire_share_group_describe_response_groups_members_assignment_topic_partitions);

static void describe_member(const struct share_member *m, struct arena *arena, MEMBER *to)
{
    to->member_id = arena_dup(arena, m->base.id);
    to->rack_id = arena_dup(arena, m->base.rack_id);
    to->member_epoch = m->base.epoch;
    to->client_id = arena_dup(arena, m->base.client_id);
    to->client_host = arena_dup(arena, m->base.client_host);
    to->subscribed_topic_names = ARENA_ARRAY(arena, m->topics.count, struct slice);
    for (size_t i = 0; i < m->topics.count; i++) {
        to->subscribed_topic_names[to->subscribed_topic_names_count++] =
            arena_dup(arena, m->topics.names[i]);
    }
    to->assignment.topic_partitions = group_topics_describe(
        m->group->group->shard, &m->assigned, arena, &to->assignment.topic_partitions_count);
}

void group_shard_describe_share(const struct group_shard *shard, struct slice group_id,
                                struct arena *arena, GROUP *out)
{
    *out = (GROUP){.group_id = arena_dup(arena, group_id),
                   .group_state = slice_str(""),
                   .assignor_name = slice_str(""),
                   .authorized_operations = INT32_MIN};
    if (shard->phase != GROUP_SHARD_ACTIVE) {
        out->error_code = err_wire(group_shard_phase_error(shard));
        return;
    }
    const struct group *g = group_find(shard, group_id);
    bool exists = g != NULL && g->state != GROUP_STATE_DEAD;
    if (!exists || g->share == NULL) {
        out->error_code = err_wire(ERR_GROUP_ID_NOT_FOUND);
        out->error_message = slice_str(arena_printf(arena, "Group %.*s %s.", SLICE_ARG(group_id),
                                                    exists ? "is not a share group" : "not found"));
        return;
    }
    const struct share_group *sg = g->share;
    out->group_state = slice_str(share_group_state(g));
    out->group_epoch = sg->epoch;
    out->assignment_epoch = sg->target_epoch;
    out->assignor_name = slice_str("simple");
    struct share_member **members = group_roster_sorted(&sg->roster, arena);
    out->members = ARENA_ARRAY(arena, sg->roster.members.count, MEMBER);
    for (size_t i = 0; i < sg->roster.members.count; i++) {
        describe_member(members[i], arena, &out->members[out->members_count++]);
    }
}

enum err
group_shard_share_partitions(const struct group_shard *shard, struct arena *arena,
                             struct wire_describe_share_group_offsets_request_groups *group)
{
    if (shard->phase != GROUP_SHARD_ACTIVE) {
        return group_shard_phase_error(shard);
    }
    const struct group *g = group_find(shard, group->group_id);
    group->topics_count = 0;
    if (g == NULL || g->share == NULL) {
        return ERR_NONE;
    }
    const struct group_named_topic *topics =
        group_topics_describe(shard, &g->share->initialized, arena, &group->topics_count);
    group->topics = ARENA_ARRAY(arena, (size_t)group->topics_count,
                                struct wire_describe_share_group_offsets_request_groups_topics);
    for (int32_t i = 0; i < group->topics_count; i++) {
        group->topics[i].topic_name = topics[i].topic_name;
        group->topics[i].partitions = topics[i].partitions;
        group->topics[i].partitions_count = topics[i].partitions_count;
    }
    return ERR_NONE;
}
