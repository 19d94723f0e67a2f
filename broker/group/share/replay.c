/* Records of share groups become state, at load. */
#include "broker/group/records.h"
#include "broker/group/share/share.h"

/* Reads the value, and finds or creates the group. A tombstone leaves `value` as it is and creates
 * nothing, so `*sg` may be NULL. */
static enum err open_group(struct group_replay *r, const struct wire_message *form, void *value,
                           struct share_group **sg)
{
    if (slice_is_null(r->value)) {
        const struct group *g = group_find(r->shard, r->group_id);
        *sg = g == NULL ? NULL : g->share;
        return ERR_NONE;
    }
    TRY(group_records_decode(form, r->value, &r->arena, value));
    struct group *g = group_replay_claim(r, GROUP_TYPE_SHARE);
    if (g == NULL) {
        return ERR_CORRUPT;
    }
    *sg = g->share != NULL ? g->share : share_group_new(g);
    g->persisted = true;
    return ERR_NONE;
}

/* The same for a member. */
static enum err open_member(struct group_replay *r, const struct wire_message *form, void *value,
                            struct share_member **m)
{
    struct share_group *sg = NULL;
    TRY(open_group(r, form, value, &sg));
    *m = sg == NULL ? NULL : map_get(&sg->roster.members, r->member_id);
    if (sg != NULL && *m == NULL && !slice_is_null(r->value)) {
        *m = share_member_add(sg, r->member_id);
    }
    return ERR_NONE;
}

static enum err replay_group(struct group_replay *r)
{
    struct wire_share_group_metadata_value v = {0};
    struct share_group *sg = NULL;
    TRY(open_group(r, &wire_msg_share_group_metadata_value, &v, &sg));
    if (slice_is_null(r->value)) {
        group_replay_remove(r, GROUP_TYPE_SHARE);
    } else if (sg != NULL) {
        sg->epoch = v.epoch;
        sg->metadata_hash = v.metadata_hash;
    }
    return ERR_NONE;
}

static enum err replay_target_epoch(struct group_replay *r)
{
    struct wire_share_group_target_assignment_metadata_value v = {0};
    struct share_group *sg = NULL;
    TRY(open_group(r, &wire_msg_share_group_target_assignment_metadata_value, &v, &sg));
    if (sg != NULL) {
        sg->target_epoch = v.assignment_epoch;
        sg->assigned_ms = v.assignment_timestamp;
    }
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
    struct wire_share_group_state_partition_metadata_value v = {0};
    struct share_group *sg = NULL;
    TRY(open_group(r, &wire_msg_share_group_state_partition_metadata_value, &v, &sg));
    if (sg == NULL) {
        return ERR_NONE;
    }
    group_set_free(&sg->initializing);
    group_set_free(&sg->initialized);
    size_t at = 0;
    for (struct share_group_topic *t; (t = map_next(&sg->topics, &at)) != NULL;) {
        share_group_topic_remove(sg, t);
    }
    sg->initialized = read_topics(sg, v.initialized_topics, v.initialized_topics_count);
    struct group_set begun = read_topics(sg, v.initializing_topics, v.initializing_topics_count);
    sg->initializing = group_set_minus(&begun, &sg->initialized);
    group_set_free(&begun);
    for (int32_t i = 0; i < v.deleting_topics_count; i++) {
        /* If it is in another list too, it has been used again since: its state stays. */
        struct uuid id = v.deleting_topics[i].topic_id;
        if (share_group_topic_find(sg, id) == NULL) {
            share_group_topic_add(sg, id, v.deleting_topics[i].topic_name)->deleting = true;
        }
    }
    return ERR_NONE;
}

static enum err replay_member(struct group_replay *r)
{
    struct wire_share_group_member_metadata_value v = {0};
    struct share_member *m = NULL;
    TRY(open_member(r, &wire_msg_share_group_member_metadata_value, &v, &m));
    if (m != NULL && slice_is_null(r->value)) {
        share_member_remove(m);
    } else if (m != NULL) {
        group_own_replace(&m->base.rack_id, v.rack_id);
        group_own_replace(&m->base.client_id, v.client_id);
        group_own_replace(&m->base.client_host, v.client_host);
        group_subscription_set(&m->group->subscribed, &m->topics, v.subscribed_topic_names,
                               (size_t)v.subscribed_topic_names_count);
    }
    return ERR_NONE;
}

static enum err replay_target(struct group_replay *r)
{
    struct wire_share_group_target_assignment_member_value v = {0};
    struct share_member *m = NULL;
    TRY(open_member(r, &wire_msg_share_group_target_assignment_member_value, &v, &m));
    if (m != NULL) {
        group_set_replace(&m->target,
                          group_set_from_wire(v.topic_partitions, v.topic_partitions_count));
    }
    return ERR_NONE;
}

static enum err replay_current(struct group_replay *r)
{
    struct wire_share_group_current_member_assignment_value v = {0};
    struct share_member *m = NULL;
    TRY(open_member(r, &wire_msg_share_group_current_member_assignment_value, &v, &m));
    if (m != NULL) {
        m->base.epoch = v.member_epoch;
        m->base.previous_epoch = v.previous_member_epoch;
        group_set_replace(&m->assigned,
                          group_set_from_wire(v.assigned_partitions, v.assigned_partitions_count));
    }
    return ERR_NONE;
}

const struct group_record_type SHARE_GROUP_RECORDS[] = {
    {SHARE_KEY_MEMBER, true, replay_member},
    {SHARE_KEY_GROUP, false, replay_group},
    {SHARE_KEY_TARGET_EPOCH, false, replay_target_epoch},
    {SHARE_KEY_TARGET, true, replay_target},
    {SHARE_KEY_CURRENT, true, replay_current},
    {SHARE_KEY_STATES, false, replay_states},
    {0},
};
