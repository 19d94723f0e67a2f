/* ConsumerGroupDescribe. */
#include "broker/group/consumer/consumer.h"

#define GROUP struct wire_consumer_group_describe_response_groups
#define MEMBER struct wire_consumer_group_describe_response_groups_members

enum { MEMBER_TYPE_CLASSIC = 0, MEMBER_TYPE_CONSUMER = 1 };

GROUP_TOPICS_WIRE_FORM(
    wire_consumer_group_describe_response_groups_members_assignment_topic_partitions);
GROUP_TOPICS_WIRE_FORM(
    wire_consumer_group_describe_response_groups_members_target_assignment_topic_partitions);

static void describe_member(const struct consumer_member *m, struct arena *arena, MEMBER *to)
{
    const struct group_shard *shard = m->group->group->shard;
    to->member_id = arena_dup(arena, m->base.id);
    to->instance_id = arena_dup(arena, m->base.instance_id);
    to->rack_id = arena_dup(arena, m->base.rack_id);
    to->member_epoch = m->base.epoch;
    to->client_id = arena_dup(arena, m->base.client_id);
    to->client_host = arena_dup(arena, m->base.client_host);
    to->subscribed_topic_names = ARENA_ARRAY(arena, m->topics.count, struct slice);
    for (size_t i = 0; i < m->topics.count; i++) {
        to->subscribed_topic_names[i] = arena_dup(arena, m->topics.names[i]);
    }
    to->subscribed_topic_names_count = (int32_t)m->topics.count;
    to->subscribed_topic_regex =
        slice_is_null(m->regex) ? slice_str("") : arena_dup(arena, m->regex);
    struct group_set has = group_set_or(&m->assigned, &m->revoking);
    to->assignment.topic_partitions =
        group_topics_describe(shard, &has, arena, &to->assignment.topic_partitions_count);
    group_set_free(&has);
    to->target_assignment.topic_partitions = group_topics_describe(
        shard, &m->target, arena, &to->target_assignment.topic_partitions_count);
    to->member_type = m->classic_protocols != NULL ? MEMBER_TYPE_CLASSIC : MEMBER_TYPE_CONSUMER;
}

void group_shard_describe_consumer(const struct group_shard *shard, struct slice group_id,
                                   struct arena *arena, GROUP *out)
{
    *out = (GROUP){.group_id = arena_dup(arena, group_id),
                   .error_message = SLICE_NULL,
                   .group_state = slice_str(""),
                   .assignor_name = slice_str(""),
                   .authorized_operations = INT32_MIN};
    if (shard->phase != GROUP_SHARD_ACTIVE) {
        out->error_code = err_wire(group_shard_phase_error(shard));
        return;
    }
    const struct group *g = group_find(shard, group_id);
    if (g == NULL || g->state == GROUP_STATE_DEAD || g->consumer == NULL) {
        out->error_code = err_wire(ERR_GROUP_ID_NOT_FOUND);
        out->group_state = slice_str("Dead");
        out->error_message = slice_str(arena_printf(
            arena, g == NULL ? "Group %.*s not found." : "Group %.*s is not a consumer group.",
            SLICE_ARG(group_id)));
        return;
    }
    const struct consumer_group *cg = g->consumer;
    out->group_state = slice_str(consumer_group_state(g));
    out->group_epoch = cg->epoch;
    out->assignment_epoch = cg->target_epoch;
    out->assignor_name = arena_dup(arena, slice_str(consumer_group_assignor(cg)->name));
    out->members = ARENA_ARRAY(arena, cg->roster.members.count, MEMBER);
    size_t at = 0;
    for (const struct consumer_member *m; (m = map_next(&cg->roster.members, &at)) != NULL;) {
        describe_member(m, arena, &out->members[out->members_count++]);
    }
}
