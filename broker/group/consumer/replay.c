/* Records of consumer groups become state, at load. After compaction they come in any order between
 * keys, so that each makes what it is about. */
#include "broker/group/consumer/consumer.h"
#include "broker/group/records.h"
#include "proto/kafka/wire.h"

static struct consumer_group *find_or_create(struct group_replay *r)
{
    struct group *g = group_replay_claim(r, GROUP_TYPE_CONSUMER);
    if (g == NULL) {
        return NULL;
    }
    return g->consumer != NULL ? g->consumer : consumer_group_new(g);
}

static struct consumer_group *find(const struct group_replay *r)
{
    const struct group *g = group_find(r->shard, r->group_id);
    return g == NULL ? NULL : g->consumer;
}

static struct consumer_member *find_or_create_member(struct group_replay *r)
{
    struct consumer_group *cg = find_or_create(r);
    if (cg == NULL) {
        return NULL;
    }
    struct consumer_member *m = consumer_member_find(cg, r->member_id);
    if (m == NULL) {
        m = consumer_member_new(r->member_id);
        consumer_member_add(cg, m);
    }
    return m;
}

static struct consumer_member *find_member(const struct group_replay *r)
{
    const struct consumer_group *cg = find(r);
    return cg == NULL ? NULL : consumer_member_find(cg, r->member_id);
}

/* ---- the group ---- */

static enum err replay_group(struct group_replay *r)
{
    if (slice_is_null(r->value)) {
        group_replay_remove(r, GROUP_TYPE_CONSUMER);
        return ERR_NONE;
    }
    struct wire_consumer_group_metadata_value v;
    TRY(group_records_decode(&wire_msg_consumer_group_metadata_value, r->value, &r->arena, &v));
    struct consumer_group *cg = find_or_create(r);
    if (cg == NULL || v.epoch < 0) {
        return ERR_CORRUPT;
    }
    cg->epoch = v.epoch;
    cg->metadata_hash = v.metadata_hash;
    cg->group->persisted = true;
    return ERR_NONE;
}

static enum err replay_target_epoch(struct group_replay *r)
{
    if (slice_is_null(r->value)) {
        if (find(r) != NULL) {
            find(r)->target_epoch = 0;
            find(r)->assigned_ms = 0;
        }
        return ERR_NONE;
    }
    struct wire_consumer_group_target_assignment_metadata_value v;
    TRY(group_records_decode(&wire_msg_consumer_group_target_assignment_metadata_value, r->value,
                             &r->arena, &v));
    struct consumer_group *cg = find_or_create(r);
    if (cg == NULL) {
        return ERR_CORRUPT;
    }
    cg->target_epoch = v.assignment_epoch;
    cg->assigned_ms = v.assignment_timestamp;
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
    struct consumer_member *m;
    if (slice_is_null(r->value)) {
        m = find_member(r);
        if (m != NULL) {
            consumer_member_remove(m);
        }
        return ERR_NONE;
    }
    struct wire_consumer_group_member_metadata_value v;
    TRY(group_records_decode(&wire_msg_consumer_group_member_metadata_value, r->value, &r->arena,
                             &v));
    m = find_or_create_member(r);
    if (m == NULL) {
        return ERR_CORRUPT;
    }
    group_roster_set_instance(&m->group->roster, &m->base, v.instance_id);
    group_own_replace(&m->base.rack_id, v.rack_id);
    group_own_replace(&m->base.client_id, v.client_id);
    group_own_replace(&m->base.client_host, v.client_host);
    consumer_member_set_assignor(m, v.server_assignor);
    consumer_member_set_topics(m, v.subscribed_topic_names, (size_t)v.subscribed_topic_names_count);
    consumer_member_set_regex(m, v.subscribed_topic_regex.len == 0 ? SLICE_NULL
                                                                   : v.subscribed_topic_regex);
    m->rebalance_timeout_ms = v.rebalance_timeout_ms;
    set_classic(m, v.classic_member_metadata);
    return ERR_NONE;
}

static enum err replay_target(struct group_replay *r)
{
    struct wire_consumer_group_target_assignment_member_value v = {0};
    struct consumer_member *m;
    if (slice_is_null(r->value)) {
        m = find_member(r);
    } else {
        TRY(group_records_decode(&wire_msg_consumer_group_target_assignment_member_value, r->value,
                                 &r->arena, &v));
        m = find_or_create_member(r);
    }
    if (m == NULL) {
        return slice_is_null(r->value) ? ERR_NONE : ERR_CORRUPT;
    }
    group_set_free(&m->target);
    m->target = group_set_from_wire(v.topic_partitions, v.topic_partitions_count);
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
    struct wire_consumer_group_current_member_assignment_value v = {
        .member_epoch = GROUP_EPOCH_LEAVE, .previous_member_epoch = GROUP_EPOCH_LEAVE};
    struct consumer_member *m;
    if (slice_is_null(r->value)) {
        m = find_member(r);
    } else {
        TRY(group_records_decode(&wire_msg_consumer_group_current_member_assignment_value, r->value,
                                 &r->arena, &v));
        m = find_or_create_member(r);
    }
    if (m == NULL) {
        return slice_is_null(r->value) ? ERR_NONE : ERR_CORRUPT;
    }
    m->base.epoch = v.member_epoch;
    m->base.previous_epoch = v.previous_member_epoch;
    m->state = read_state(v.state);
    const struct HELD *revoking = (const void *)v.partitions_pending_revocation;
    consumer_member_set_partitions(m, read_held(v.assigned_partitions, v.assigned_partitions_count),
                                   read_held(revoking, v.partitions_pending_revocation_count));
    read_since(m, v.assigned_partitions, v.assigned_partitions_count);
    read_since(m, revoking, v.partitions_pending_revocation_count);
    return ERR_NONE;
}

/* Other types (4: what topics looked like, 16: what expressions meant) say nothing that is not
 * found out anew. */
const struct group_record_type CONSUMER_RECORDS[] = {
    {3, false, replay_group}, {5, true, replay_member},  {6, false, replay_target_epoch},
    {7, true, replay_target}, {8, true, replay_current}, {0},
};
