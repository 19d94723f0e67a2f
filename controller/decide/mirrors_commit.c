/* CommitMirror; see mirrors.h. Topics, settings and ACLs pass the same checks as a client's. */
#include "base/grow.h"
#include "base/map.h"
#include "controller/decide/acls.h"
#include "controller/decide/configs.h"
#include "controller/decide/isr.h"
#include "controller/decide/mirrors.h"
#include "controller/decide/names.h"
#include "controller/decide/partitions.h"
#include "controller/decide/topics.h"
#include "metadata/record/body.h"
#include "metadata/security/acls.h"
#include "metadata/topic_name.h"

#define TOPIC struct wire_commit_mirror_request_topics

struct commit {
    const struct decide_input *in;
    const struct wire_commit_mirror_request *request;
    const struct metadata_mirror *mirror;
    int64_t now_ms;
    struct decision *out;
    struct wire_commit_mirror_response *response;
    struct map seen; /* whatever the step has to look up */
};

/* ---- partitions ---- */

static void take_report(struct commit *c, const struct wire_mirror_report *report)
{
    const struct metadata_image *image = c->in->image;
    if (metadata_mirror_of_topic(image, report->topic_id) != c->mirror) {
        return;
    }
    const struct metadata_partition *state =
        metadata_partition(metadata_topic_by_id(image, report->topic_id), report->partition);
    struct metadata_mirrored_partition before =
        metadata_mirrored_partition(image, report->topic_id, report->partition);
    if (state == NULL || state->leader != c->request->broker_id ||
        state->leader_epoch != report->leader_epoch || before.end_offset >= 0) {
        return;
    }
    struct metadata_mirrored_partition p = before;
    p.failure = p.failure != METADATA_MIRROR_NO_FAILURE ? p.failure : (uint8_t)report->failure;
    p.skipped_to = max_i64(p.skipped_to, report->skipped_to);
    p.tail_end_offset = p.tail_end_offset >= 0 ? p.tail_end_offset : report->tail_end_offset;
    if (c->mirror->state == METADATA_MIRROR_STOPPING && report->end_offset >= 0) {
        /* The source of a reverse may have used the offsets from its join offset on. */
        int64_t used = max_i64(report->end_offset, report->source_end_offset);
        used = c->mirror->is_failover ? max_i64(used, p.join_offset) : used;
        p.end_offset = report->end_offset;
        p.first_local_offset = used + min_i64(c->mirror->margin, INT64_MAX - used);
    }
    struct metadata_mirrored_topic topic = metadata_mirrored_topic(image, p.topic_id);
    if (p.skipped_to > before.skipped_to && topic.is_covered) { /* records of the checkpoint go */
        topic.is_covered = false;
        topic.complete_ms = metadata_mirror_checkpoint(image, c->mirror->id).time_ms;
        decision_add(c->out, METADATA_RECORD_MIRRORED_TOPIC)->mirrored_topic = topic;
    }
    if (!metadata_body_equal(METADATA_RECORD_MIRRORED_PARTITION, &before, &p)) {
        decision_add(c->out, METADATA_RECORD_MIRRORED_PARTITION)->mirrored_partition = p;
    }
}

static enum err commit_partitions(struct commit *c)
{
    for (int32_t i = 0; i < c->request->partitions_count; i++) {
        take_report(c, &c->request->partitions[i]);
    }
    return ERR_NONE;
}

/* ---- topics ---- */

/* Takes over the records of another API's decision, and returns its first error. */
static enum err include(struct commit *c, const struct decision *part, int16_t api,
                        struct slice *why)
{
    for (size_t i = 0; i < part->count; i++) {
        *decision_add(c->out, part->records[i].type) = part->records[i];
    }
    return wire_error(wire_response(api), part->response, true, why);
}

static enum err create_topic(struct commit *c, const TOPIC *from, struct slice *why)
{
    struct wire_create_topics_request_topics topic = {.name = from->name,
                                                      .num_partitions = from->partitions,
                                                      .replication_factor =
                                                          (int16_t)c->mirror->replication_factor,
                                                      .configs_count = from->settings_count};
    topic.configs = arena_array(c->in->arena, (size_t)from->settings_count, sizeof *topic.configs);
    for (int32_t i = 0; i < from->settings_count; i++) {
        topic.configs[i].name = from->settings[i].name;
        topic.configs[i].value = from->settings[i].value;
    }
    struct decision part;
    decision_init(&part, c->in->arena);
    decide_create_topics(
        c->in, &(struct wire_create_topics_request){.topics = &topic, .topics_count = 1}, &part);
    TRY(include(c, &part, WIRE_API_CREATE_TOPICS, why));
    struct metadata_mirrored_topic record =
        metadata_mirrored_topic(c->in->image, part.records[0].topic.topic_id);
    record.mirror_id = c->mirror->id;
    record.source_topic_id = from->source_topic_id;
    record.since_ms = c->now_ms;
    decision_add(c->out, METADATA_RECORD_MIRRORED_TOPIC)->mirrored_topic = record;
    return ERR_NONE;
}

static enum err update_settings(struct commit *c, int8_t type, const TOPIC *from, struct slice *why)
{
    struct wire_incremental_alter_configs_request_resources resource = {
        .resource_type = type, .resource_name = from->name, .configs_count = from->settings_count};
    resource.configs =
        arena_array(c->in->arena, (size_t)from->settings_count, sizeof *resource.configs);
    for (int32_t i = 0; i < from->settings_count; i++) {
        resource.configs[i].name = from->settings[i].name;
        resource.configs[i].value = from->settings[i].value;
    }
    struct wire_incremental_alter_configs_request request = {.resources = &resource,
                                                             .resources_count = 1};
    struct decision part;
    decision_init(&part, c->in->arena);
    decide_incremental_alter_configs(c->in, &request, &part);
    return include(c, &part, WIRE_API_INCREMENTAL_ALTER_CONFIGS, why);
}

/* Only a first copy is discarded without an operator, and only if nothing else has failed. */
static bool must_start_over(const struct metadata_image *image, const struct metadata_topic *topic)
{
    struct metadata_mirrored_topic record = metadata_mirrored_topic(image, topic->id);
    struct decide_mirror_failures failures = decide_mirror_failures(image, topic->id);
    return failures.any && failures.first_lasting < 0 && !record.is_covered &&
           record.complete_ms < 0;
}

static enum err commit_topic(struct commit *c, const TOPIC *from, struct slice *why)
{
    const struct metadata_image *image = c->in->image;
    const struct metadata_topic *topic = metadata_topic_by_name(image, from->name);
    if (metadata_topic_is_internal(from->name) || from->partitions > DECIDE_PARTITIONS_MAX ||
        map_put(&c->seen, decide_name_normal(from->name, c->in->arena), c) != NULL) {
        *why = slice_str("It is internal, collides with another, or has over 10,000 partitions.");
        return ERR_INVALID_REQUEST;
    }
    if (topic == NULL || metadata_mirror_of_topic(image, topic->id) != c->mirror) {
        return create_topic(c, from, why);
    }
    if (must_start_over(image, topic)) {
        decision_add(c->out, METADATA_RECORD_REMOVE_TOPIC)->remove_topic.topic_id = topic->id;
        return ERR_NONE;
    }
    TRY(update_settings(c, METADATA_CONFIG_TOPIC, from, why));
    struct wire_create_partitions_request_topics more = {.count = from->partitions,
                                                         .assignments_count = -1};
    return more.count > topic->partition_count
               ? decide_add_partitions(c->in, topic, &more, c->out, why)
               : ERR_NONE;
}

enum err decide_mirror_try_topic(const struct decide_input *in,
                                 const struct metadata_mirror *mirror,
                                 const struct wire_mirror_probed_topic *topic, struct slice *why)
{
    struct arena scratch = {0};
    struct decide_input trial = *in;
    struct decision dropped;
    trial.arena = &scratch;
    decision_init(&dropped, &scratch);
    struct commit c = {.in = &trial, .mirror = mirror, .out = &dropped};
    TOPIC from = {.name = topic->name,
                  .partitions = topic->partitions,
                  .settings = topic->settings,
                  .settings_count = topic->settings_count};
    enum err e = metadata_topic_by_name(in->image, from.name) == NULL
                     ? commit_topic(&c, &from, why)
                     : update_settings(&c, METADATA_CONFIG_TOPIC, &from, why);
    *why = e != ERR_NONE && why->len > 0 ? arena_dup(in->arena, *why) : slice_str(err_text(e));
    map_fini(&c.seen);
    arena_fini(&scratch);
    return e;
}

static void refuse(struct commit *c, struct slice name, enum err e, struct slice why)
{
    struct wire_commit_mirror_response *r = c->response;
    r->refused = GROW(c->in->arena, r->refused, r->refused_count);
    r->refused[r->refused_count].topic = name;
    r->refused[r->refused_count++].reason = why.len > 0 ? why : slice_str(err_text(e));
}

/* One value that is out of this cluster's bounds must not keep the group from its others. */
static void commit_group(struct commit *c, const TOPIC *from)
{
    for (int32_t i = 0; i < from->settings_count; i++) {
        TOPIC one = {.name = from->name, .settings = &from->settings[i], .settings_count = 1};
        struct slice why = SLICE_NULL;
        enum err e = update_settings(c, METADATA_CONFIG_GROUP, &one, &why);
        if (e != ERR_NONE) {
            refuse(c, from->name, e, why);
        }
    }
}

/* What does not fit into one decision is left for the coordinator's next request. */
static enum err commit_topics(struct commit *c)
{
    for (int32_t i = 0; i < c->request->topics_count && c->out->count < DECIDE_RECORDS_MAX; i++) {
        const TOPIC *from = &c->request->topics[i];
        size_t before = c->out->count;
        struct slice why = SLICE_NULL;
        enum err e = ERR_NONE;
        if (c->request->step == WIRE_MIRROR_GROUPS) {
            commit_group(c, from);
        } else if ((e = commit_topic(c, from, &why)) != ERR_NONE) {
            decision_cut(c->out, before);
            refuse(c, from->name, e, why);
        }
        decision_atomic_end(c->out);
        decision_atomic_begin(c->out);
    }
    return ERR_NONE;
}

/* ---- ACLs ---- */

static enum err commit_acls(struct commit *c)
{
    const struct wire_commit_mirror_request *request = c->request;
    struct wire_create_acls_request creation = {.creations_count = request->added_acls_count};
    creation.creations =
        arena_array(c->in->arena, (size_t)creation.creations_count, sizeof *creation.creations);
    for (int32_t i = 0; i < request->added_acls_count; i++) {
        const struct wire_mirror_acl *acl = &request->added_acls[i];
        creation.creations[i] =
            (struct wire_create_acls_request_creations){.resource_type = acl->resource_type,
                                                        .resource_name = acl->resource_name,
                                                        .resource_pattern_type = acl->pattern_type,
                                                        .principal = acl->principal,
                                                        .host = acl->host,
                                                        .operation = acl->operation,
                                                        .permission_type = acl->permission};
    }
    struct decision part;
    decision_init(&part, c->in->arena);
    decide_copy_acls(c->in, &creation, &part);
    for (size_t i = 0; i < part.count; i++) {
        part.records[i].access_control_entry.id.hi = c->mirror->id.hi;
    }
    TRY(include(c, &part, WIRE_API_CREATE_ACLS, &c->response->error_message));
    for (int32_t i = 0; i < request->removed_acls_count; i++) {
        map_put(&c->seen, MAP_KEY(request->removed_acls[i]), c);
    }
    struct metadata_iter it = metadata_acls(c->in->image);
    for (const struct metadata_stored_acl *acl; (acl = metadata_acl_next(&it)) != NULL;) {
        if (metadata_mirror_owns_acl(c->mirror, acl->id) &&
            map_get(&c->seen, MAP_KEY(acl->id)) != NULL) {
            decision_add(c->out, METADATA_RECORD_REMOVE_ACCESS_CONTROL_ENTRY)
                ->remove_access_control_entry.id = acl->id;
        }
    }
    return ERR_NONE;
}

/* ---- checkpoints and states ---- */

static enum err commit_checkpoint(struct commit *c)
{
    const struct wire_commit_mirror_request *request = c->request;
    const struct metadata_image *image = c->in->image;
    int32_t covered = 0;
    for (int32_t i = 0; i < request->covered_topics_count; i++) {
        map_put(&c->seen, MAP_KEY(request->covered_topics[i]), c);
    }
    struct metadata_iter it = metadata_mirrored_topics(image);
    for (const struct metadata_mirrored_topic *t;
         (t = metadata_mirrored_topic_next(&it, c->mirror->id)) != NULL;) {
        struct metadata_mirrored_topic next = *t;
        next.is_covered = map_get(&c->seen, MAP_KEY(t->topic_id)) != NULL &&
                          !decide_mirror_failures(image, t->topic_id).any;
        next.complete_ms = t->is_covered ? metadata_mirror_checkpoint(image, c->mirror->id).time_ms
                                         : request->checkpoint_ms;
        covered += next.is_covered;
        if (next.is_covered != t->is_covered) {
            decision_add(c->out, METADATA_RECORD_MIRRORED_TOPIC)->mirrored_topic = next;
        }
    }
    decision_add(c->out, METADATA_RECORD_MIRROR_CHECKPOINT)->mirror_checkpoint =
        (struct metadata_mirror_checkpoint){c->mirror->id, request->checkpoint_ms,
                                            request->topic_count};
    if (request->step != WIRE_MIRROR_LAST_CHECKPOINT) {
        return ERR_NONE;
    }
    if (covered < request->topic_count) {
        return ERR_INVALID_UPDATE_VERSION; /* a topic has failed or was deleted meanwhile */
    }
    decide_mirror_version(c->mirror, METADATA_MIRROR_STOPPING, c->now_ms, c->out);
    return ERR_NONE;
}

static enum err commit_thawed(struct commit *c)
{
    decide_mirror_version(c->mirror, c->mirror->state, c->now_ms, c->out)->may_have_frozen = false;
    return ERR_NONE;
}

static enum err commit_stopped(struct commit *c)
{
    const struct metadata_image *image = c->in->image;
    struct metadata_iter it = metadata_mirrored_topics(image);
    for (const struct metadata_mirrored_topic *t;
         (t = metadata_mirrored_topic_next(&it, c->mirror->id)) != NULL;) {
        int32_t count = metadata_topic_by_id(image, t->topic_id)->partition_count;
        for (int32_t i = 0; i < count; i++) {
            if (metadata_mirrored_partition(image, t->topic_id, i).end_offset < 0) {
                return ERR_INVALID_REQUEST;
            }
        }
    }
    /* A reverse needs the time from which partitions may have taken writes. */
    decide_mirror_version(c->mirror, METADATA_MIRROR_STOPPED, c->mirror->since_ms, c->out);
    return ERR_NONE;
}

/* ---- the request ---- */

static const struct {
    enum err (*decide)(struct commit *c);
    int32_t first_state;
    int32_t last_state;
} steps[WIRE_MIRROR_STEPS] = {
    [WIRE_MIRROR_PARTITIONS] = {commit_partitions, METADATA_MIRROR_MIRRORING,
                                METADATA_MIRROR_STOPPED},
    [WIRE_MIRROR_TOPICS] = {commit_topics, METADATA_MIRROR_MIRRORING, METADATA_MIRROR_PROMOTING},
    [WIRE_MIRROR_GROUPS] = {commit_topics, METADATA_MIRROR_MIRRORING, METADATA_MIRROR_PROMOTING},
    [WIRE_MIRROR_ACLS] = {commit_acls, METADATA_MIRROR_MIRRORING, METADATA_MIRROR_PROMOTING},
    [WIRE_MIRROR_CHECKPOINT] = {commit_checkpoint, METADATA_MIRROR_MIRRORING,
                                METADATA_MIRROR_PROMOTING},
    [WIRE_MIRROR_LAST_CHECKPOINT] = {commit_checkpoint, METADATA_MIRROR_PROMOTING,
                                     METADATA_MIRROR_PROMOTING},
    [WIRE_MIRROR_THAWED] = {commit_thawed, METADATA_MIRROR_MIRRORING, METADATA_MIRROR_PAUSED},
    [WIRE_MIRROR_STOPPED] = {commit_stopped, METADATA_MIRROR_STOPPING, METADATA_MIRROR_STOPPING},
};

static enum err commit(struct commit *c)
{
    const struct wire_commit_mirror_request *request = c->request;
    uint8_t step = (uint8_t)request->step;
    TRY(decide_check_epoch(c->in, request->broker_id, request->broker_epoch));
    if (c->mirror == NULL) {
        return ERR_RESOURCE_NOT_FOUND;
    }
    if (step != WIRE_MIRROR_PARTITIONS) {
        const struct metadata_partition *home = metadata_mirror_home(c->in->image, c->mirror);
        if (home == NULL || home->leader != request->broker_id ||
            home->leader_epoch != request->coordinator_epoch) {
            return ERR_NOT_COORDINATOR;
        }
        if (request->version != c->mirror->version) {
            return ERR_INVALID_UPDATE_VERSION;
        }
    }
    if (step >= WIRE_MIRROR_STEPS || c->mirror->state < steps[step].first_state ||
        c->mirror->state > steps[step].last_state ||
        request->partitions_count > DECIDE_PARTITIONS_MAX) {
        return ERR_INVALID_REQUEST;
    }
    return steps[step].decide(c);
}

void decide_commit_mirror(const struct decide_input *in, int64_t now_ms,
                          const struct wire_commit_mirror_request *request, struct decision *out)
{
    struct commit c = {.in = in,
                       .request = request,
                       .mirror = metadata_mirror(in->image, request->mirror_id),
                       .now_ms = now_ms,
                       .out = out,
                       .response = ARENA_NEW(in->arena, struct wire_commit_mirror_response)};
    decision_atomic_begin(out);
    enum err e = commit(&c);
    decision_atomic_end(out);
    if (e != ERR_NONE) {
        decision_cut(out, 0);
    }
    map_fini(&c.seen);
    c.response->error_code = err_wire(e);
    c.response->metadata_offset = in->next_offset + (int64_t)out->count - 1;
    out->response = c.response;
}
