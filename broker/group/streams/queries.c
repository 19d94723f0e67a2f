/* StreamsGroupDescribe, and the topics that a group lacks; see queries.h. */
#include <stdlib.h>

#include "base/grow.h"
#include "broker/group/records.h"
#include "broker/group/streams/streams.h"
#include "metadata/image/image.h"
#include "proto/kafka/wire.h"

/* A controller writes at most 10,000 records for a request: one for each topic, partition and
 * setting. */
enum { CREATED_RECORDS_MAX = 5000 };

static const struct streams_group *find(const struct group_shard *shard, struct slice group_id)
{
    const struct group *g = group_find(shard, group_id);
    return g == NULL || g->state == GROUP_STATE_DEAD ? NULL : g->streams;
}

/* ---- the topology ---- */

static void set_partitions(struct wire_streams_topic_info *infos, int32_t count,
                           const struct streams_topology *t, const struct streams_layout *layout)
{
    for (int32_t i = 0; layout->status == STREAMS_READY && i < count; i++) {
        const struct streams_topic *topic = map_get(&t->topics, infos[i].name);
        infos[i].partitions = layout->partitions[topic->index];
    }
}

static int by_id(const void *a, const void *b)
{
    return slice_cmp(((const struct wire_streams_described_subtopology *)a)->subtopology_id,
                     ((const struct wire_streams_described_subtopology *)b)->subtopology_id);
}

/* With the partition counts of internal topics if the topology is ready, else as it was sent. */
static void describe_topology(const struct streams_group *sg, struct arena *arena,
                              struct wire_streams_group_describe_response_groups_topology *out)
{
    struct wire_streams_group_topology_value copy;
    enum err read = group_records_decode(&wire_msg_streams_group_topology_value,
                                         arena_dup(arena, sg->topology->value), arena, &copy);
    ASSERT(read == ERR_NONE);
    struct streams_layout layout;
    streams_layout_init(&layout, sg->topology, sg->group->shard->image);
    size_t count = sg->topology->subtopologies_count;
    out->epoch = copy.epoch;
    out->subtopologies = ARENA_ARRAY(arena, count, struct wire_streams_described_subtopology);
    out->subtopologies_count = copy.subtopologies_count;
    for (size_t i = 0; i < count; i++) {
        const struct wire_streams_subtopology *from = &copy.subtopologies[i];
        set_partitions(from->state_changelog_topics, from->state_changelog_topics_count,
                       sg->topology, &layout);
        set_partitions(from->repartition_source_topics, from->repartition_source_topics_count,
                       sg->topology, &layout);
        out->subtopologies[i] = (struct wire_streams_described_subtopology){
            .subtopology_id = from->subtopology_id,
            .source_topics = from->source_topics,
            .source_topics_count = from->source_topics_count,
            .repartition_sink_topics = from->repartition_sink_topics,
            .repartition_sink_topics_count = from->repartition_sink_topics_count,
            .state_changelog_topics = from->state_changelog_topics,
            .state_changelog_topics_count = from->state_changelog_topics_count,
            .repartition_source_topics = from->repartition_source_topics,
            .repartition_source_topics_count = from->repartition_source_topics_count};
    }
    qsort(out->subtopologies, count, sizeof *out->subtopologies, by_id);
    streams_layout_fini(&layout);
}

/* ---- the members ---- */

static struct wire_streams_task_offset *copy_offsets(const struct streams_offsets *from,
                                                     struct arena *arena)
{
    struct wire_streams_task_offset *to =
        ARENA_ARRAY(arena, from->count, struct wire_streams_task_offset);
    for (size_t i = 0; i < from->count; i++) {
        to[i] = from->at[i];
        to[i].subtopology_id = arena_dup(arena, from->at[i].subtopology_id);
    }
    return to;
}

static struct wire_streams_described_member describe_member(const struct streams_member *m,
                                                            struct arena *arena)
{
    struct wire_streams_group_member_metadata_value copy;
    enum err read = group_records_decode(&wire_msg_streams_group_member_metadata_value,
                                         streams_member_value(m, arena), arena, &copy);
    ASSERT(read == ERR_NONE);
    return (struct wire_streams_described_member){
        .member_id = arena_dup(arena, m->base.id),
        .member_epoch = m->base.epoch,
        .instance_id = copy.instance_id,
        .rack_id = copy.rack_id,
        .client_id = copy.client_id,
        .client_host = copy.client_host,
        .topology_epoch = copy.topology_epoch,
        .process_id = copy.process_id,
        .user_endpoint = copy.user_endpoint,
        .client_tags = copy.client_tags,
        .client_tags_count = copy.client_tags_count,
        .task_offsets = copy_offsets(&m->offsets, arena),
        .task_offsets_count = (int32_t)m->offsets.count,
        .task_end_offsets = copy_offsets(&m->end_offsets, arena),
        .task_end_offsets_count = (int32_t)m->end_offsets.count,
        .assignment = streams_tasks_lists(&m->assigned, arena),
        .target_assignment = streams_tasks_lists(&m->target, arena)};
}

void group_shard_describe_streams(const struct group_shard *shard, struct slice group_id,
                                  struct arena *arena,
                                  struct wire_streams_group_describe_response_groups *out)
{
    wire_init(&wire_msg_streams_group_describe_response_groups, out);
    out->group_id = arena_dup(arena, group_id);
    if (shard->phase != GROUP_SHARD_ACTIVE) {
        out->error_code = err_wire(group_shard_phase_error(shard));
        return;
    }
    const struct streams_group *sg = find(shard, group_id);
    if (sg == NULL) {
        out->error_code = err_wire(ERR_GROUP_ID_NOT_FOUND);
        out->error_message = slice_str(arena_printf(arena,
                                                    group_find(shard, group_id) == NULL
                                                        ? "Group %.*s not found."
                                                        : "Group %.*s is not a streams group.",
                                                    SLICE_ARG(group_id)));
        return;
    }
    out->group_state = slice_str(streams_group_state(sg));
    out->group_epoch = sg->epoch;
    out->assignment_epoch = sg->target_epoch;
    out->assignor_name = slice_str("sticky");
    /* Java's admin client fails on a null topology. */
    out->topology = ARENA_NEW(arena, struct wire_streams_group_describe_response_groups_topology);
    if (sg->topology != NULL) {
        describe_topology(sg, arena, out->topology);
    }
    size_t count = sg->roster.members.count;
    struct streams_member **members =
        (struct streams_member **)group_roster_sorted(&sg->roster, arena);
    out->members = ARENA_ARRAY(arena, count, struct wire_streams_described_member);
    for (size_t i = 0; i < count; i++) {
        out->members[out->members_count++] = describe_member(members[i], arena);
    }
}

/* ---- topics to create ---- */

static void fill_topic(const struct wire_streams_topic_info *from, struct arena *arena,
                       struct wire_create_topics_request_topics *to)
{
    to->name = arena_dup(arena, from->name);
    to->replication_factor =
        (int16_t)(from->replication_factor == 0 ? -1 : from->replication_factor);
    WIRE_ALLOC(to->configs, create_topics_request_topics_configs, arena, from->topic_configs_count);
    for (int32_t i = 0; i < from->topic_configs_count; i++) {
        to->configs[i].name = arena_dup(arena, from->topic_configs[i].key);
        to->configs[i].value = arena_dup(arena, from->topic_configs[i].value);
    }
}

void group_shard_missing_topics(const struct group_shard *shard, struct slice group_id,
                                struct arena *arena, struct wire_create_topics_request *out)
{
    wire_init(&wire_msg_create_topics_request, out);
    const struct streams_group *sg = find(shard, group_id);
    if (sg == NULL || !sg->has_layout || sg->layout.status != STREAMS_MISSING_INTERNAL_TOPICS) {
        return;
    }
    int64_t records = 0;
    size_t at = 0;
    for (const struct streams_topic *t; (t = map_next(&sg->topology->topics, &at)) != NULL;) {
        if (t->is_source || metadata_topic_by_name(shard->image, t->name) != NULL) {
            continue;
        }
        const struct wire_streams_topic_info *info =
            t->repartition != NULL ? t->repartition : t->changelog;
        records += INT64_C(1) + sg->layout.partitions[t->index] + info->topic_configs_count;
        if (records > CREATED_RECORDS_MAX && out->topics_count > 0) {
            return;
        }
        out->topics = GROW(arena, out->topics, out->topics_count);
        struct wire_create_topics_request_topics *to = &out->topics[out->topics_count++];
        to->num_partitions = sg->layout.partitions[t->index];
        fill_topic(info, arena, to);
    }
}
