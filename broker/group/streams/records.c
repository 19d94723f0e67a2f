/* The records of streams groups, in Kafka's bytes (key types 17 and 19 to 23). */
#include "broker/group/records.h"

#include "broker/group/streams/streams.h"
#include "proto/kafka/wire.h"

enum { VALUE_VERSION = 0 };

void streams_record_group(const struct streams_group *sg, struct group_pending_append *p)
{
    struct wire_streams_key_value configs[] = {
        {slice_str(STREAMS_CONFIG_STANDBYS),
         slice_str(arena_printf(&p->arena, "%d", sg->standbys))},
        {slice_str(STREAMS_CONFIG_TAGS), sg->required_tags},
    };
    struct wire_streams_group_metadata_value v;
    wire_init(&wire_msg_streams_group_metadata_value, &v);
    v.epoch = sg->epoch;
    v.metadata_hash = sg->metadata_hash;
    v.validated_topology_epoch = sg->validated_topology_epoch;
    if (sg->standbys >= 0) {
        v.last_assignment_configs = configs;
        v.last_assignment_configs_count = slice_is_null(sg->required_tags) ? 1 : 2;
    }
    v.stored_description_topology_epoch = sg->stored_description_epoch;
    v.failed_description_topology_epoch = sg->failed_description_epoch;
    group_records_add(
        p, STREAMS_KEY_GROUP, sg->group, NULL,
        group_records_encode(&wire_msg_streams_group_metadata_value, VALUE_VERSION, &v, &p->arena));
}

void streams_record_topology(const struct streams_group *sg, struct group_pending_append *p)
{
    group_records_add(p, STREAMS_KEY_TOPOLOGY, sg->group, NULL,
                      arena_dup(&p->arena, sg->topology->value));
}

void streams_record_target_epoch(const struct streams_group *sg, struct group_pending_append *p)
{
    struct wire_streams_group_target_assignment_metadata_value v = {sg->target_epoch,
                                                                    sg->target_ms};
    group_records_add(p, STREAMS_KEY_TARGET_EPOCH, sg->group, NULL,
                      group_records_encode(&wire_msg_streams_group_target_assignment_metadata_value,
                                           VALUE_VERSION, &v, &p->arena));
}

struct slice streams_member_value(const struct streams_member *m, struct arena *arena)
{
    struct wire_streams_endpoint endpoint = m->endpoint;
    struct wire_streams_group_member_metadata_value v = {
        .instance_id = m->base.instance_id,
        .rack_id = m->base.rack_id,
        .client_id = m->base.client_id,
        .client_host = m->base.client_host,
        .rebalance_timeout_ms = m->rebalance_timeout_ms,
        .topology_epoch = m->topology_epoch,
        .process_id = m->process_id,
        .user_endpoint = streams_member_has_endpoint(m) ? &endpoint : NULL,
        .client_tags = m->tags,
        .client_tags_count = m->tags_count};
    return group_records_encode(&wire_msg_streams_group_member_metadata_value, VALUE_VERSION, &v,
                                arena);
}

void streams_record_member(const struct streams_member *m, struct group_pending_append *p)
{
    group_records_add(p, STREAMS_KEY_MEMBER, m->group->group, &m->base,
                      streams_member_value(m, &p->arena));
}

void streams_record_target(const struct streams_member *m, struct group_pending_append *p)
{
    struct wire_streams_assignment lists = streams_tasks_lists(&m->target, &p->arena);
    struct wire_streams_group_target_assignment_member_value v = {
        lists.active_tasks,        lists.active_tasks_count, lists.standby_tasks,
        lists.standby_tasks_count, lists.warmup_tasks,       lists.warmup_tasks_count};
    group_records_add(p, STREAMS_KEY_TARGET, m->group->group, &m->base,
                      group_records_encode(&wire_msg_streams_group_target_assignment_member_value,
                                           VALUE_VERSION, &v, &p->arena));
}

/* The tasks of one role; active ones with their epochs. */
static struct wire_streams_held_tasks *held(const struct streams_tasks *set, enum streams_role role,
                                            struct arena *arena, int32_t *count)
{
    const struct wire_streams_tasks *list = streams_tasks_list(set, role, arena, count);
    struct wire_streams_held_tasks *out = wire_new_array(
        &wire_msg_streams_group_current_member_assignment_value_active_tasks, arena, *count);
    const struct streams_task *next_active = set->at; /* they sort first */
    for (int32_t i = 0; i < *count; i++) {
        int32_t tasks = list[i].partitions_count;
        out[i].subtopology_id = list[i].subtopology_id;
        out[i].partitions = list[i].partitions;
        out[i].partitions_count = tasks;
        if (role == STREAMS_ACTIVE) {
            out[i].assignment_epochs = ARENA_ARRAY(arena, (size_t)tasks, int32_t);
            out[i].assignment_epochs_count = tasks;
            for (int32_t k = 0; k < tasks; k++) {
                out[i].assignment_epochs[k] = next_active++->epoch;
            }
        }
    }
    return out;
}

void streams_record_current(const struct streams_member *m, struct group_pending_append *p)
{
    struct arena *arena = &p->arena;
    struct wire_streams_group_current_member_assignment_value v = {.member_epoch = m->base.epoch,
                                                                   .previous_member_epoch =
                                                                       m->base.previous_epoch,
                                                                   .state = (int8_t)m->state};
    v.active_tasks = held(&m->assigned, STREAMS_ACTIVE, arena, &v.active_tasks_count);
    v.standby_tasks = held(&m->assigned, STREAMS_STANDBY, arena, &v.standby_tasks_count);
    v.warmup_tasks = held(&m->assigned, STREAMS_WARMUP, arena, &v.warmup_tasks_count);
    v.active_tasks_pending_revocation =
        held(&m->revoking, STREAMS_ACTIVE, arena, &v.active_tasks_pending_revocation_count);
    v.standby_tasks_pending_revocation =
        held(&m->revoking, STREAMS_STANDBY, arena, &v.standby_tasks_pending_revocation_count);
    v.warmup_tasks_pending_revocation =
        held(&m->revoking, STREAMS_WARMUP, arena, &v.warmup_tasks_pending_revocation_count);
    group_records_add(p, STREAMS_KEY_CURRENT, m->group->group, &m->base,
                      group_records_encode(&wire_msg_streams_group_current_member_assignment_value,
                                           VALUE_VERSION, &v, arena));
}

void streams_record_all(const struct group *g, struct group_pending_append *p)
{
    const struct streams_group *sg = g->streams;
    if (sg->topology != NULL) {
        streams_record_topology(sg, p);
    }
    streams_record_group(sg, p);
    streams_record_target_epoch(sg, p);
    size_t at = 0;
    for (const struct streams_member *m; (m = map_next(&sg->roster.members, &at)) != NULL;) {
        streams_record_member(m, p);
        streams_record_target(m, p);
        streams_record_current(m, p);
    }
}

/* Apache Kafka refuses to load tombstones in another order than these two functions write. */
void streams_tombstones_member(const struct streams_member *m, struct group_pending_append *p)
{
    group_records_add(p, STREAMS_KEY_CURRENT, m->group->group, &m->base, SLICE_NULL);
    group_records_add(p, STREAMS_KEY_TARGET, m->group->group, &m->base, SLICE_NULL);
    group_records_add(p, STREAMS_KEY_MEMBER, m->group->group, &m->base, SLICE_NULL);
}

void streams_tombstones_group(const struct group *g, struct group_pending_append *p)
{
    group_records_add(p, STREAMS_KEY_TARGET_EPOCH, g, NULL, SLICE_NULL);
    group_records_add(p, STREAMS_KEY_GROUP, g, NULL, SLICE_NULL);
    group_records_add(p, STREAMS_KEY_TOPOLOGY, g, NULL, SLICE_NULL);
}
