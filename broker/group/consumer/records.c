/* The records of consumer groups, in Kafka's bytes (key versions 3 to 8). */
#include "broker/group/records.h"

#include "broker/group/consumer/consumer.h"
#include "proto/kafka/wire.h"

enum { VALUE = 0 };

GROUP_SET_WIRE_FORM(wire_consumer_group_target_assignment_member_value_topic_partitions);

/* What is assigned to a member and what it is to give up have structures of the same form. */
#define HELD wire_consumer_group_current_member_assignment_value_assigned_partitions

_Static_assert(
    sizeof(struct HELD) ==
        sizeof(struct
               wire_consumer_group_current_member_assignment_value_partitions_pending_revocation),
    "one form");

void consumer_record_group(const struct consumer_group *cg, struct group_pending_append *p)
{
    struct wire_consumer_group_metadata_value v = {cg->epoch, cg->metadata_hash};
    group_records_add(
        p, CONSUMER_KEY_GROUP, cg->group, NULL,
        group_records_encode(&wire_msg_consumer_group_metadata_value, VALUE, &v, &p->arena));
}

static void fill_classic(const struct consumer_member *m,
                         struct wire_consumer_group_member_metadata_value *v, struct arena *arena)
{
    struct wire_consumer_group_member_metadata_value_classic_member_metadata *classic =
        ARENA_NEW(arena, struct wire_consumer_group_member_metadata_value_classic_member_metadata);
    size_t count = m->classic_protocols->count;
    classic->session_timeout_ms = m->classic_session_timeout_ms;
    classic->supported_protocols = ARENA_ARRAY(
        arena, count,
        struct
        wire_consumer_group_member_metadata_value_classic_member_metadata_supported_protocols);
    for (size_t i = 0; i < count; i++) {
        classic->supported_protocols[i].name = m->classic_protocols->at[i].name;
        classic->supported_protocols[i].metadata = m->classic_protocols->at[i].metadata;
    }
    classic->supported_protocols_count = (int32_t)count;
    v->classic_member_metadata = classic;
}

struct slice consumer_member_value(const struct consumer_member *m, struct arena *arena)
{
    struct wire_consumer_group_member_metadata_value v = {
        .instance_id = m->base.instance_id,
        .rack_id = m->base.rack_id,
        .client_id = m->base.client_id,
        .client_host = m->base.client_host,
        .subscribed_topic_names = m->topics.names,
        .subscribed_topic_names_count = (int32_t)m->topics.count,
        .subscribed_topic_regex = m->regex,
        .rebalance_timeout_ms = m->rebalance_timeout_ms,
        .server_assignor = m->assignor,
    };
    if (m->classic_protocols != NULL) {
        fill_classic(m, &v, arena);
    }
    return group_records_encode(&wire_msg_consumer_group_member_metadata_value, VALUE, &v, arena);
}

void consumer_record_member(const struct consumer_member *m, struct group_pending_append *p)
{
    group_records_add(p, CONSUMER_KEY_MEMBER, m->group->group, &m->base,
                      consumer_member_value(m, &p->arena));
}

void consumer_record_target_epoch(const struct consumer_group *cg, struct group_pending_append *p)
{
    struct wire_consumer_group_target_assignment_metadata_value v = {
        .assignment_epoch = cg->target_epoch, .assignment_timestamp = cg->assigned_ms};
    group_records_add(
        p, CONSUMER_KEY_TARGET_EPOCH, cg->group, NULL,
        group_records_encode(&wire_msg_consumer_group_target_assignment_metadata_value, VALUE, &v,
                             &p->arena));
}

void consumer_record_target(const struct consumer_member *m, struct group_pending_append *p)
{
    struct wire_consumer_group_target_assignment_member_value v = {0};
    v.topic_partitions = group_set_to_wire(&m->target, &p->arena, &v.topic_partitions_count);
    group_records_add(p, CONSUMER_KEY_TARGET, m->group->group, &m->base,
                      group_records_encode(&wire_msg_consumer_group_target_assignment_member_value,
                                           VALUE, &v, &p->arena));
}

static struct HELD *held_of(const struct consumer_member *m, const struct group_set *set,
                            struct arena *arena, int32_t *count)
{
    const struct group_set_topic *topics = group_set_to_wire(set, arena, count);
    struct HELD *held = ARENA_ARRAY(arena, (size_t)*count, struct HELD);
    size_t at = 0;
    for (int32_t t = 0; t < *count; t++) {
        held[t].topic_id = topics[t].topic_id;
        held[t].partitions = topics[t].partitions;
        held[t].partitions_count = topics[t].partitions_count;
        held[t].assignment_epochs = ARENA_ARRAY(arena, (size_t)topics[t].partitions_count, int32_t);
        held[t].assignment_epochs_count = topics[t].partitions_count;
        for (int32_t i = 0; i < topics[t].partitions_count; i++) {
            held[t].assignment_epochs[i] = consumer_member_since(m, &set->at[at++]);
        }
    }
    return held;
}

void consumer_record_current(const struct consumer_member *m, struct group_pending_append *p)
{
    struct wire_consumer_group_current_member_assignment_value v = {
        .member_epoch = m->base.epoch,
        .previous_member_epoch = m->base.previous_epoch,
        .state = (int8_t)m->state,
    };
    v.assigned_partitions = held_of(m, &m->assigned, &p->arena, &v.assigned_partitions_count);
    v.partitions_pending_revocation =
        (void *)held_of(m, &m->revoking, &p->arena, &v.partitions_pending_revocation_count);
    group_records_add(p, CONSUMER_KEY_CURRENT, m->group->group, &m->base,
                      group_records_encode(&wire_msg_consumer_group_current_member_assignment_value,
                                           VALUE, &v, &p->arena));
}

void consumer_tombstones_member(const struct consumer_member *m, struct group_pending_append *p)
{
    group_records_add(p, CONSUMER_KEY_CURRENT, m->group->group, &m->base, SLICE_NULL);
    group_records_add(p, CONSUMER_KEY_TARGET, m->group->group, &m->base, SLICE_NULL);
    group_records_add(p, CONSUMER_KEY_MEMBER, m->group->group, &m->base, SLICE_NULL);
}

void consumer_tombstones_group(const struct group *g, struct group_pending_append *p)
{
    group_records_add(p, CONSUMER_KEY_TARGET_EPOCH, g, NULL, SLICE_NULL);
    group_records_add(p, CONSUMER_KEY_GROUP, g, NULL, SLICE_NULL);
}

void consumer_record_all(const struct group *g, struct group_pending_append *p)
{
    const struct consumer_group *cg = g->consumer;
    size_t at = 0;
    for (const struct consumer_member *m; (m = map_next(&cg->roster.members, &at)) != NULL;) {
        consumer_record_member(m, p);
    }
    consumer_record_group(cg, p);
    at = 0;
    for (const struct consumer_member *m; (m = map_next(&cg->roster.members, &at)) != NULL;) {
        consumer_record_target(m, p);
    }
    consumer_record_target_epoch(cg, p);
    at = 0;
    for (const struct consumer_member *m; (m = map_next(&cg->roster.members, &at)) != NULL;) {
        consumer_record_current(m, p);
    }
}
