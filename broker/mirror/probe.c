/* See probe.h. */
#include "broker/mirror/probe.h"

#include "base/grow.h"
#include "broker/mirror/acls.h"
#include "broker/mirror/describe.h"

static void inherit(struct wire_mirror_options *o, const struct wire_mirror_options *from,
                    struct arena *arena)
{
    struct slice *texts[] = {&o->topics, &o->excluded_topics, &o->groups, &o->excluded_groups};
    struct slice others[] = {from->topics, from->excluded_topics, from->groups,
                             from->excluded_groups};
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        *texts[i] = slice_is_null(*texts[i]) ? arena_dup(arena, others[i]) : *texts[i];
    }
    if (o->copies_acls < 0) {
        o->copies_acls = from->copies_acls;
    }
    if (o->checkpoint_interval_ms < 0) {
        o->checkpoint_interval_ms = from->checkpoint_interval_ms;
    }
}

/* Only the very topic that was mirrored is adopted. */
static void adopt(struct mirror_probe *probe, const struct wire_mirror_topic *from,
                  int64_t checkpoint_ms)
{
    const struct metadata_topic *ours = metadata_topic_by_id(probe->image, from->source_topic_id);
    struct wire_probe_mirror_response *r = &probe->response;
    if (ours == NULL || !slice_eq(ours->name, from->name)) {
        return;
    }
    struct wire_mirror_adopted topic = {
        .name = ours->name,
        .topic_id = ours->id,
        .source_topic_id = from->topic_id,
        .complete_ms = from->is_covered ? checkpoint_ms : 0,
        .fork_offsets = ARENA_ARRAY(probe->arena, (size_t)from->partitions_count, int64_t),
        .fork_offsets_count = from->partitions_count,
        .join_offsets = ARENA_ARRAY(probe->arena, (size_t)from->partitions_count, int64_t),
        .join_offsets_count = from->partitions_count};
    for (int32_t i = 0; i < from->partitions_count; i++) {
        topic.fork_offsets[i] = max_i64(from->partitions[i].end_offset, 0);
        topic.join_offsets[i] = max_i64(from->partitions[i].first_local_offset, 0);
    }
    r->adopted = GROW(probe->arena, r->adopted, r->adopted_count);
    r->adopted[r->adopted_count++] = topic;
}

static void reverse(struct mirror_probe *probe, struct slice name,
                    const struct wire_describe_mirror_response *from)
{
    if (from->error_code != ERR_NONE) {
        mirror_note(&probe->refusal, "the source does not show a mirror %.*s: %s", SLICE_ARG(name),
                    err_name((enum err)from->error_code));
    } else if (!slice_eq(from->source_cluster_id, metadata_image_cluster_id(probe->image))) {
        mirror_note(&probe->refusal, "the source's mirror %.*s is not one of this cluster",
                    SLICE_ARG(name));
    } else if (from->state != METADATA_MIRROR_STOPPED) {
        mirror_note(&probe->refusal, "the source's mirror %.*s is %s, not stopped", SLICE_ARG(name),
                    metadata_mirror_state_name(from->state));
    }
    inherit(&probe->response.options, &from->options, probe->arena);
    for (int32_t i = 0; i < from->topics_count; i++) {
        adopt(probe, &from->topics[i], from->checkpoint_ms);
    }
}

void mirror_probe_begin(struct mirror_probe *probe, const struct wire_probe_mirror_request *request,
                        const struct wire_describe_mirror_response *reversed)
{
    struct wire_mirror_options *o = &probe->response.options;
    const struct metadata_mirror *existing = metadata_mirror_by_name(probe->image, request->name);
    struct wire_mirror_options defaults = {.topics = slice_str(".*"),
                                           .excluded_topics = slice_str("__.*"),
                                           .groups = slice_str(".*"),
                                           .excluded_groups = slice_str(""),
                                           .copies_acls = 1,
                                           .checkpoint_interval_ms = -1};
    *o = request->options;
    o->client_settings = slice_str("");
    if (reversed != NULL) {
        reverse(probe, request->name, reversed);
    } else if (existing != NULL) {
        struct wire_describe_mirror_response described = {0};
        mirror_describe(probe->image, existing, NULL, probe->arena, &described);
        inherit(o, &described.options, probe->arena);
    }
    inherit(o, &defaults, probe->arena);
    probe->mirror = (struct metadata_mirror){.id = existing != NULL && reversed == NULL
                                                       ? existing->id
                                                       : UUID_METADATA_TOPIC /* of no mirror */,
                                             .topics = o->topics,
                                             .excluded_topics = o->excluded_topics,
                                             .groups = o->groups,
                                             .excluded_groups = o->excluded_groups,
                                             .copies_acls = o->copies_acls != 0};
}

static void add_topic(struct mirror_probe *probe, const struct mirror_source_topic *topic,
                      const struct map *adopted)
{
    struct wire_probe_mirror_response *r = &probe->response;
    const struct metadata_topic *ours = metadata_topic_by_name(probe->image, topic->name);
    if (topic->flaw != NULL) {
        mirror_note(&probe->refusal, "%s", topic->flaw);
    }
    if (ours != NULL && map_get(adopted, ours->name) == NULL &&
        !uuid_eq(metadata_mirrored_topic(probe->image, ours->id).mirror_id, probe->mirror.id)) {
        mirror_note(&probe->refusal, "topic %.*s exists here already: exclude it, or delete it",
                    SLICE_ARG(ours->name));
    }
    r->topics = GROW(probe->arena, r->topics, r->topics_count);
    r->topics[r->topics_count++] = (struct wire_mirror_probed_topic){
        .name = topic->name, .partitions = topic->partition_count};
}

void mirror_probe_end(struct mirror_probe *probe, const struct mirror_survey *survey)
{
    struct wire_probe_mirror_response *r = &probe->response;
    struct map adopted = {0};
    int32_t count = r->adopted_count;
    mirror_note(&probe->refusal, "%s", survey->flaw.text);
    r->source_cluster_id = survey->cluster_id;
    r->is_craft = survey->is_craft;
    r->brokers = survey->broker_count;
    r->adopted_count = 0;
    for (int32_t i = 0; i < count; i++) {
        if (map_get(&survey->topics, r->adopted[i].name) != NULL) {
            map_put(&adopted, r->adopted[i].name, probe);
            r->adopted[r->adopted_count++] = r->adopted[i];
        }
    }
    size_t at = 0;
    for (const struct mirror_source_topic *t; (t = map_next(&survey->topics, &at)) != NULL;) {
        add_topic(probe, t, &adopted);
    }
    map_fini(&adopted);
    at = 0;
    for (const struct mirror_group *g; (g = map_next(&survey->groups.by_id, &at)) != NULL;) {
        if (g->offsets.count > 0) {
            r->groups = GROW(probe->arena, r->groups, r->groups_count);
            r->groups[r->groups_count++] = g->id;
        }
    }
    r->acls = (int32_t)min_size(mirror_acls_plan(survey, probe->image, probe->arena,
                                                 &(struct wire_commit_mirror_request){0}),
                                INT32_MAX);
    if (r->acls > 0 && !probe->has_authorizer) {
        mirror_note(&probe->refusal, MIRROR_NO_AUTHORIZER);
    }
}
