/* Records of share groups become state, at load. */
#include "broker/group/share/share.h"

static enum err replay_group(struct group_replay *r)
{
    const struct wire_share_group_metadata_value *v = r->value;
    struct share_group *sg = r->g->share;
    if (r->is_tombstone) {
        group_replay_remove(r->g);
        return ERR_NONE;
    }
    sg->epoch = v->epoch;
    sg->metadata_hash = v->metadata_hash;
    return ERR_NONE;
}

static enum err replay_target_epoch(struct group_replay *r)
{
    const struct wire_share_group_target_assignment_metadata_value *v = r->value;
    struct share_group *sg = r->g->share;
    sg->target_epoch = v->assignment_epoch;
    sg->assigned_ms = v->assignment_timestamp;
    return ERR_NONE;
}

static struct group_set read_topics(struct share_group *sg, const void *list, int32_t count)
{
    const struct group_named_topic *topics = list;
    struct group_set set = {0};
    for (int32_t i = 0; i < count; i++) {
        for (int32_t k = 0; k < topics[i].partitions_count; k++) {
            share_group_topic_add(sg, topics[i].topic_id, topics[i].topic_name);
            group_set_add(&set, topics[i].topic_id, topics[i].partitions[k]);
        }
    }
    group_set_sort(&set);
    return set;
}

/* Kafka lists a partition as both initializing and initialized while its offset is altered. */
static enum err replay_states(struct group_replay *r)
{
    const struct wire_share_group_state_partition_metadata_value *v = r->value;
    struct share_group *sg = r->g->share;
    group_set_free(&sg->initializing);
    group_set_free(&sg->initialized);
    size_t at = 0;
    for (struct share_group_topic *t; (t = map_next(&sg->topics, &at)) != NULL;) {
        share_group_topic_remove(sg, t);
    }
    sg->initialized = read_topics(sg, v->initialized_topics, v->initialized_topics_count);
    struct group_set begun = read_topics(sg, v->initializing_topics, v->initializing_topics_count);
    sg->initializing = group_set_minus(&begun, &sg->initialized);
    group_set_free(&begun);
    for (int32_t i = 0; i < v->deleting_topics_count; i++) {
        /* If it is in another list too, it has been used again since: its state stays. */
        struct uuid id = v->deleting_topics[i].topic_id;
        if (share_group_topic_find(sg, id) == NULL) {
            share_group_topic_add(sg, id, v->deleting_topics[i].topic_name)->deleting = true;
        }
    }
    return ERR_NONE;
}

static enum err replay_member(struct group_replay *r)
{
    const struct wire_share_group_member_metadata_value *v = r->value;
    struct share_member *m = r->member;
    if (r->is_tombstone) {
        share_member_remove(m);
        return ERR_NONE;
    }
    group_own_replace(&m->base.rack_id, v->rack_id);
    group_own_replace(&m->base.client_id, v->client_id);
    group_own_replace(&m->base.client_host, v->client_host);
    group_subscription_set(&m->group->subscribed, &m->topics, v->subscribed_topic_names,
                           (size_t)v->subscribed_topic_names_count);
    return ERR_NONE;
}

static enum err replay_target(struct group_replay *r)
{
    const struct wire_share_group_target_assignment_member_value *v = r->value;
    struct share_member *m = r->member;
    group_set_replace(&m->target,
                      group_set_from_wire(v->topic_partitions, v->topic_partitions_count));
    return ERR_NONE;
}

static enum err replay_current(struct group_replay *r)
{
    const struct wire_share_group_current_member_assignment_value *v = r->value;
    struct share_member *m = r->member;
    m->base.epoch = v->member_epoch;
    m->base.previous_epoch = v->previous_member_epoch;
    group_set_replace(&m->assigned,
                      group_set_from_wire(v->assigned_partitions, v->assigned_partitions_count));
    return ERR_NONE;
}

const struct group_record_type SHARE_GROUP_RECORDS[] = {
    {SHARE_KEY_MEMBER, true, &wire_msg_share_group_member_metadata_value, replay_member},
    {SHARE_KEY_GROUP, false, &wire_msg_share_group_metadata_value, replay_group},
    {SHARE_KEY_TARGET_EPOCH, false, &wire_msg_share_group_target_assignment_metadata_value,
     replay_target_epoch},
    {SHARE_KEY_TARGET, true, &wire_msg_share_group_target_assignment_member_value, replay_target},
    {SHARE_KEY_CURRENT, true, &wire_msg_share_group_current_member_assignment_value,
     replay_current},
    {SHARE_KEY_STATES, false, &wire_msg_share_group_state_partition_metadata_value, replay_states},
    {0},
};
