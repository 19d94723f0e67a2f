/* Records of consumer groups become state, at load. */
#include "broker/group/consumer/consumer.h"

/* ---- the group ---- */

static enum err replay_group(struct group_replay *r)
{
    const struct wire_consumer_group_metadata_value *v = r->value;
    struct consumer_group *cg = r->g->consumer;
    if (r->is_tombstone) {
        group_replay_remove(r->g);
        return ERR_NONE;
    }
    if (v->epoch < 0) {
        return ERR_CORRUPT;
    }
    cg->epoch = v->epoch;
    cg->metadata_hash = v->metadata_hash;
    return ERR_NONE;
}

static enum err replay_target_epoch(struct group_replay *r)
{
    const struct wire_consumer_group_target_assignment_metadata_value *v = r->value;
    struct consumer_group *cg = r->g->consumer;
    cg->target_epoch = v->assignment_epoch;
    cg->assigned_ms = v->assignment_timestamp;
    return ERR_NONE;
}

/* ---- its members ---- */

static void
set_classic(struct consumer_member *m,
            const struct wire_consumer_group_member_metadata_value_classic_member_metadata *classic)
{
    mem_free(m->classic_protocols);
    m->classic_protocols = NULL;
    if (classic == NULL || classic->supported_protocols_count == 0) {
        return;
    }
    struct wire_join_group_request join = {0};
    join.protocols_count = classic->supported_protocols_count;
    join.protocols = mem_zalloc((size_t)join.protocols_count, sizeof *join.protocols);
    for (int32_t i = 0; i < join.protocols_count; i++) {
        join.protocols[i].name = classic->supported_protocols[i].name;
        join.protocols[i].metadata = classic->supported_protocols[i].metadata;
    }
    m->classic_protocols = group_protocols_copy(&join);
    m->classic_session_timeout_ms = classic->session_timeout_ms;
    mem_free(join.protocols);
}

static enum err replay_member(struct group_replay *r)
{
    const struct wire_consumer_group_member_metadata_value *v = r->value;
    struct consumer_member *m = r->member;
    if (r->is_tombstone) {
        consumer_member_remove(m);
        return ERR_NONE;
    }
    group_roster_set_instance(&m->group->roster, &m->base, v->instance_id);
    group_own_replace(&m->base.rack_id, v->rack_id);
    group_own_replace(&m->base.client_id, v->client_id);
    group_own_replace(&m->base.client_host, v->client_host);
    consumer_member_set_assignor(m, v->server_assignor);
    consumer_member_set_topics(m, v->subscribed_topic_names,
                               (size_t)v->subscribed_topic_names_count);
    consumer_member_set_regex(m, v->subscribed_topic_regex.len == 0 ? SLICE_NULL
                                                                    : v->subscribed_topic_regex);
    m->rebalance_timeout_ms = v->rebalance_timeout_ms;
    set_classic(m, v->classic_member_metadata);
    return ERR_NONE;
}

static enum err replay_target(struct group_replay *r)
{
    const struct wire_consumer_group_target_assignment_member_value *v = r->value;
    struct consumer_member *m = r->member;
    group_set_free(&m->target);
    m->target = group_set_from_wire(v->topic_partitions, v->topic_partitions_count);
    return ERR_NONE;
}

/* Two lists of the same form (records.c). */
#define HELD wire_consumer_group_current_member_assignment_value_assigned_partitions

static struct group_set read_held(const struct HELD *topics, int32_t count)
{
    struct group_set set = {0};
    for (int32_t i = 0; i < count; i++) {
        for (int32_t k = 0; k < topics[i].partitions_count; k++) {
            group_set_add(&set, topics[i].topic_id, topics[i].partitions[k]);
        }
    }
    group_set_sort(&set);
    return set;
}

/* Records of older releases do not say it: the member's epoch will do. */
static void read_since(struct consumer_member *m, const struct HELD *topics, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        for (int32_t k = 0; k < topics[i].partitions_count; k++) {
            struct group_partition p = {topics[i].topic_id, topics[i].partitions[k]};
            bool says = k < topics[i].assignment_epochs_count;
            consumer_member_set_since(m, &p, says ? topics[i].assignment_epochs[k] : m->base.epoch);
        }
    }
}

static enum consumer_member_state read_state(int8_t state)
{
    switch (state) {
    case CONSUMER_MEMBER_STABLE:
    case CONSUMER_MEMBER_UNREVOKED:
    case CONSUMER_MEMBER_UNRELEASED:
        return (enum consumer_member_state)state;
    default:
        return CONSUMER_MEMBER_UNKNOWN;
    }
}

static enum err replay_current(struct group_replay *r)
{
    const struct wire_consumer_group_current_member_assignment_value *v = r->value;
    struct consumer_member *m = r->member;
    m->base.epoch = r->is_tombstone ? GROUP_EPOCH_LEAVE : v->member_epoch;
    m->base.previous_epoch = r->is_tombstone ? GROUP_EPOCH_LEAVE : v->previous_member_epoch;
    m->state = read_state(v->state);
    const struct HELD *revoking = (const void *)v->partitions_pending_revocation;
    consumer_member_set_partitions(m,
                                   read_held(v->assigned_partitions, v->assigned_partitions_count),
                                   read_held(revoking, v->partitions_pending_revocation_count));
    read_since(m, v->assigned_partitions, v->assigned_partitions_count);
    read_since(m, revoking, v->partitions_pending_revocation_count);
    return ERR_NONE;
}

/* Other types (4: what topics looked like, 16: what expressions meant) say nothing that is not
 * found out anew. */
const struct group_record_type CONSUMER_RECORDS[] = {
    {CONSUMER_KEY_GROUP, false, &wire_msg_consumer_group_metadata_value, replay_group},
    {CONSUMER_KEY_MEMBER, true, &wire_msg_consumer_group_member_metadata_value, replay_member},
    {CONSUMER_KEY_TARGET_EPOCH, false, &wire_msg_consumer_group_target_assignment_metadata_value,
     replay_target_epoch},
    {CONSUMER_KEY_TARGET, true, &wire_msg_consumer_group_target_assignment_member_value,
     replay_target},
    {CONSUMER_KEY_CURRENT, true, &wire_msg_consumer_group_current_member_assignment_value,
     replay_current},
    {0},
};
