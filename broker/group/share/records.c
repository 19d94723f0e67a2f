/* The records of share groups, in Kafka's format. */
#include "broker/group/records.h"

#include "broker/group/share/share.h"

#define STATES(what) struct wire_share_group_state_partition_metadata_value##what

GROUP_SET_WIRE_FORM(wire_share_group_target_assignment_member_value_topic_partitions);
GROUP_SET_WIRE_FORM(wire_share_group_current_member_assignment_value_assigned_partitions);
GROUP_TOPICS_WIRE_FORM(wire_share_group_state_partition_metadata_value_initializing_topics);
GROUP_TOPICS_WIRE_FORM(wire_share_group_state_partition_metadata_value_initialized_topics);

void share_group_record_epoch(const struct share_group *sg, struct group_pending_append *p)
{
    struct wire_share_group_metadata_value v = {.epoch = sg->epoch,
                                                .metadata_hash = sg->metadata_hash};
    group_records_add(p, SHARE_KEY_GROUP, sg->group, NULL,
                      group_records_encode(&wire_msg_share_group_metadata_value, 0, &v, &p->arena));
}

void share_group_record_target_epoch(const struct share_group *sg, struct group_pending_append *p)
{
    struct wire_share_group_target_assignment_metadata_value v = {
        .assignment_epoch = sg->target_epoch, .assignment_timestamp = sg->assigned_ms};
    group_records_add(p, SHARE_KEY_TARGET_EPOCH, sg->group, NULL,
                      group_records_encode(&wire_msg_share_group_target_assignment_metadata_value,
                                           0, &v, &p->arena));
}

/* With the names that the group has stored: a topic may be gone from the metadata. */
static void *named(const struct share_group *sg, const struct group_set *set, struct arena *arena,
                   int32_t *count)
{
    const struct group_set_topic *topics = group_set_to_wire(set, arena, count);
    struct group_named_topic *out = ARENA_ARRAY(arena, (size_t)*count, struct group_named_topic);
    for (int32_t i = 0; i < *count; i++) {
        const struct share_group_topic *t = share_group_topic_find(sg, topics[i].topic_id);
        out[i] = (struct group_named_topic){t->id, t->name, topics[i].partitions,
                                            topics[i].partitions_count};
    }
    return out;
}

void share_group_record_states(const struct share_group *sg, struct group_pending_append *p)
{
    STATES() v = {0};
    v.initializing_topics = named(sg, &sg->initializing, &p->arena, &v.initializing_topics_count);
    v.initialized_topics = named(sg, &sg->initialized, &p->arena, &v.initialized_topics_count);
    v.deleting_topics = ARENA_ARRAY(&p->arena, sg->topics.count, STATES(_deleting_topics));
    size_t at = 0;
    for (const struct share_group_topic *t; (t = map_next(&sg->topics, &at)) != NULL;) {
        if (t->deleting) {
            v.deleting_topics[v.deleting_topics_count++] =
                (STATES(_deleting_topics)){.topic_id = t->id, .topic_name = t->name};
        }
    }
    group_records_add(p, SHARE_KEY_STATES, sg->group, NULL,
                      group_records_encode(&wire_msg_share_group_state_partition_metadata_value, 0,
                                           &v, &p->arena));
}

void share_member_record(const struct share_member *m, struct group_pending_append *p)
{
    struct wire_share_group_member_metadata_value v = {
        .rack_id = m->base.rack_id,
        .client_id = m->base.client_id,
        .client_host = m->base.client_host,
        .subscribed_topic_names = m->topics.names,
        .subscribed_topic_names_count = (int32_t)m->topics.count,
    };
    group_records_add(
        p, SHARE_KEY_MEMBER, m->group->group, &m->base,
        group_records_encode(&wire_msg_share_group_member_metadata_value, 0, &v, &p->arena));
}

void share_member_record_target(const struct share_member *m, struct group_pending_append *p)
{
    struct wire_share_group_target_assignment_member_value v = {0};
    v.topic_partitions = group_set_to_wire(&m->target, &p->arena, &v.topic_partitions_count);
    group_records_add(p, SHARE_KEY_TARGET, m->group->group, &m->base,
                      group_records_encode(&wire_msg_share_group_target_assignment_member_value, 0,
                                           &v, &p->arena));
}

void share_member_record_current(const struct share_member *m, struct group_pending_append *p)
{
    struct wire_share_group_current_member_assignment_value v = {
        .member_epoch = m->base.epoch, .previous_member_epoch = m->base.previous_epoch};
    v.assigned_partitions =
        group_set_to_wire(&m->assigned, &p->arena, &v.assigned_partitions_count);
    group_records_add(p, SHARE_KEY_CURRENT, m->group->group, &m->base,
                      group_records_encode(&wire_msg_share_group_current_member_assignment_value, 0,
                                           &v, &p->arena));
}

void share_member_tombstones(const struct share_member *m, struct group_pending_append *p)
{
    group_records_add(p, SHARE_KEY_CURRENT, m->group->group, &m->base, SLICE_NULL);
    group_records_add(p, SHARE_KEY_TARGET, m->group->group, &m->base, SLICE_NULL);
    group_records_add(p, SHARE_KEY_MEMBER, m->group->group, &m->base, SLICE_NULL);
}

void share_group_tombstones(const struct group *g, struct group_pending_append *p)
{
    group_records_add(p, SHARE_KEY_TARGET_EPOCH, g, NULL, SLICE_NULL);
    group_records_add(p, SHARE_KEY_STATES, g, NULL, SLICE_NULL);
    group_records_add(p, SHARE_KEY_GROUP, g, NULL, SLICE_NULL);
}

void share_group_record_all(const struct group *g, struct group_pending_append *p)
{
    const struct share_group *sg = g->share;
    share_group_record_epoch(sg, p);
    size_t at = 0;
    for (const struct share_member *m; (m = map_next(&sg->roster.members, &at)) != NULL;) {
        share_member_record(m, p);
        share_member_record_target(m, p);
        share_member_record_current(m, p);
    }
    share_group_record_target_epoch(sg, p);
    share_group_record_states(sg, p);
}

void group_records_share_group(struct slice group_id,
                               const struct wire_share_group_state_partition_metadata_value *states,
                               struct arena *arena, struct shard_record out[GROUP_SHARE_RECORDS])
{
    struct wire_share_group_metadata_value group = {.epoch = GROUP_SHARE_FIRST_EPOCH};
    struct wire_share_group_target_assignment_metadata_value target = {.assignment_epoch =
                                                                           group.epoch};
    const struct {
        int16_t key;
        const struct wire_message *form;
        const void *value;
    } rows[GROUP_SHARE_RECORDS] = {
        {SHARE_KEY_GROUP, &wire_msg_share_group_metadata_value, &group},
        {SHARE_KEY_TARGET_EPOCH, &wire_msg_share_group_target_assignment_metadata_value, &target},
        {SHARE_KEY_STATES, &wire_msg_share_group_state_partition_metadata_value, states},
    };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        out[i].key = group_records_typed_key(rows[i].key, group_id, SLICE_NULL, arena);
        out[i].value = group_records_encode(rows[i].form, 0, rows[i].value, arena);
    }
}
