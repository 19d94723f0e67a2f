/* Records of streams groups become state, at load. */
#include <stdlib.h>

#include "broker/group/streams/streams.h"

/* ---- the group ---- */

static enum err replay_group(struct group_replay *r)
{
    const struct wire_streams_group_metadata_value *v = r->value;
    struct streams_group *sg = r->g->streams;
    if (r->is_tombstone) {
        group_replay_remove(r->g);
        return ERR_NONE;
    }
    if (v->epoch < 0) {
        return ERR_CORRUPT;
    }
    sg->epoch = v->epoch;
    sg->metadata_hash = v->metadata_hash;
    sg->validated_topology_epoch = v->validated_topology_epoch;
    sg->stored_description_epoch = v->stored_description_topology_epoch;
    sg->failed_description_epoch = v->failed_description_topology_epoch;
    sg->standbys = -1;
    group_disown(&sg->required_tags);
    for (int32_t i = 0; i < v->last_assignment_configs_count; i++) {
        const struct wire_streams_key_value *config = &v->last_assignment_configs[i];
        if (slice_eq_str(config->key, STREAMS_CONFIG_STANDBYS)) {
            sg->standbys = (int32_t)strtol(arena_str(&r->arena, config->value), NULL, 10);
        } else if (slice_eq_str(config->key, STREAMS_CONFIG_TAGS)) {
            group_own_replace(&sg->required_tags, config->value);
        }
    }
    return ERR_NONE;
}

static enum err replay_target_epoch(struct group_replay *r)
{
    const struct wire_streams_group_target_assignment_metadata_value *v = r->value;
    struct streams_group *sg = r->g->streams;
    sg->target_epoch = r->is_tombstone ? STREAMS_EPOCH_FIRST : v->assignment_epoch;
    sg->target_ms = v->assignment_timestamp;
    return ERR_NONE;
}

static enum err replay_topology(struct group_replay *r)
{
    struct streams_group *sg = r->g->streams;
    struct streams_topology *topology = r->is_tombstone ? NULL : streams_topology_read(r->bytes);
    if (topology == NULL && !r->is_tombstone) {
        return ERR_CORRUPT;
    }
    streams_topology_free(sg->topology);
    sg->topology = topology;
    if (topology == NULL && sg->roster.members.count == 0) {
        /* The last tombstone of a deletion. Compaction may already have dropped the others. */
        group_replay_remove(r->g);
    }
    return ERR_NONE;
}

/* ---- its members ---- */

static enum err replay_member(struct group_replay *r)
{
    const struct wire_streams_group_member_metadata_value *v = r->value;
    struct streams_member *m = r->member;
    if (r->is_tombstone) {
        streams_member_remove(m);
        return ERR_NONE;
    }
    group_roster_set_instance(&m->group->roster, &m->base, v->instance_id);
    group_own_replace(&m->base.rack_id, v->rack_id);
    group_own_replace(&m->base.client_id, v->client_id);
    group_own_replace(&m->base.client_host, v->client_host);
    m->rebalance_timeout_ms = v->rebalance_timeout_ms;
    m->topology_epoch = v->topology_epoch;
    group_own_replace(&m->process_id, v->process_id);
    streams_member_set_endpoint(m, v->user_endpoint);
    streams_member_set_tags(m, v->client_tags, v->client_tags_count);
    return ERR_NONE;
}

static void finish_set(struct streams_member *m, struct streams_tasks *set)
{
    streams_tasks_sort(set);
    streams_group_intern_tasks(m->group, set);
}

static enum err replay_target(struct group_replay *r)
{
    const struct wire_streams_group_target_assignment_member_value *v = r->value;
    struct streams_member *m = r->member;
    m->has_target = !r->is_tombstone;
    m->target.count = 0;
    streams_tasks_add_list(&m->target, STREAMS_ACTIVE, v->active_tasks, v->active_tasks_count);
    streams_tasks_add_list(&m->target, STREAMS_STANDBY, v->standby_tasks, v->standby_tasks_count);
    streams_tasks_add_list(&m->target, STREAMS_WARMUP, v->warmup_tasks, v->warmup_tasks_count);
    finish_set(m, &m->target);
    return ERR_NONE;
}

/* Apache Kafka 4.1 wrote no epochs for tasks; the member's epoch stands in for them. */
static void add_held(struct streams_tasks *set, enum streams_role role,
                     const struct wire_streams_held_tasks *list, int32_t count, int32_t epoch)
{
    for (int32_t i = 0; i < count; i++) {
        bool has_epochs = list[i].assignment_epochs_count == list[i].partitions_count;
        for (int32_t k = 0; k < list[i].partitions_count; k++) {
            streams_tasks_add(
                set, (struct streams_task){role, list[i].subtopology_id, list[i].partitions[k],
                                           has_epochs ? list[i].assignment_epochs[k] : epoch});
        }
    }
}

static enum err replay_current(struct group_replay *r)
{
    const struct wire_streams_group_current_member_assignment_value *v = r->value;
    struct streams_member *m = r->member;
    m->base.epoch = r->is_tombstone ? GROUP_EPOCH_LEAVE : v->member_epoch;
    m->base.previous_epoch = r->is_tombstone ? GROUP_EPOCH_LEAVE : v->previous_member_epoch;
    int state = r->is_tombstone ? STREAMS_MEMBER_STABLE : v->state;
    m->state = state >= STREAMS_MEMBER_STABLE && state <= STREAMS_MEMBER_UNRELEASED
                   ? (enum streams_member_state)state
                   : STREAMS_MEMBER_UNKNOWN;
    int32_t epoch = (int32_t)max_i64(v->member_epoch, 0);
    m->assigned.count = 0;
    add_held(&m->assigned, STREAMS_ACTIVE, v->active_tasks, v->active_tasks_count, epoch);
    add_held(&m->assigned, STREAMS_STANDBY, v->standby_tasks, v->standby_tasks_count, epoch);
    add_held(&m->assigned, STREAMS_WARMUP, v->warmup_tasks, v->warmup_tasks_count, epoch);
    finish_set(m, &m->assigned);
    m->revoking.count = 0;
    add_held(&m->revoking, STREAMS_ACTIVE, v->active_tasks_pending_revocation,
             v->active_tasks_pending_revocation_count, epoch);
    add_held(&m->revoking, STREAMS_STANDBY, v->standby_tasks_pending_revocation,
             v->standby_tasks_pending_revocation_count, epoch);
    add_held(&m->revoking, STREAMS_WARMUP, v->warmup_tasks_pending_revocation,
             v->warmup_tasks_pending_revocation_count, epoch);
    finish_set(m, &m->revoking);
    return ERR_NONE;
}

/* Type 18 was a copy of the topics' metadata in a preview, and says nothing that is needed. */
const struct group_record_type STREAMS_RECORDS[] = {
    {STREAMS_KEY_GROUP, false, &wire_msg_streams_group_metadata_value, replay_group},
    {STREAMS_KEY_MEMBER, true, &wire_msg_streams_group_member_metadata_value, replay_member},
    {STREAMS_KEY_TARGET_EPOCH, false, &wire_msg_streams_group_target_assignment_metadata_value,
     replay_target_epoch},
    {STREAMS_KEY_TARGET, true, &wire_msg_streams_group_target_assignment_member_value,
     replay_target},
    {STREAMS_KEY_CURRENT, true, &wire_msg_streams_group_current_member_assignment_value,
     replay_current},
    {STREAMS_KEY_TOPOLOGY, false, &wire_msg_streams_group_topology_value, replay_topology},
    {0},
};
