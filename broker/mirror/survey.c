/* The order of a survey's steps, and those about the cluster as a whole; see survey.h. */
#include "base/grow.h"
#include "base/mem.h"
#include "broker/mirror/survey_steps.h"
#include "metadata/pattern_list.h"
#include "metadata/security/users.h"
#include "metadata/topic_name.h"

enum { TOPICS, EXCLUDED_TOPICS, GROUPS, EXCLUDED_GROUPS };

void *survey_call(struct mirror_survey *s, int32_t node, int16_t api, void *about)
{
    return mirror_calls_add(
        &s->calls, (struct mirror_call){.node = node, .api = api, .about = about}, &s->arena);
}

void mirror_survey_add_difference(struct mirror_survey *survey, struct slice topic,
                                  const char *what)
{
    survey->differences = GROW(&survey->arena, survey->differences, survey->difference_count);
    survey->differences[survey->difference_count++] =
        slice_str(arena_printf(&survey->arena, "%.*s: %s", SLICE_ARG(topic), what));
}

/* ---- what is selected ---- */

static enum metadata_match match(const struct mirror_survey *s, int which, struct slice name)
{
    enum metadata_match included = metadata_pattern_match(s->patterns[which], name);
    if (included == METADATA_MATCH_NO) {
        return included;
    }
    enum metadata_match excluded = metadata_pattern_match(s->patterns[which + 1], name);
    if (excluded == METADATA_MATCH_NO) {
        return included;
    }
    return excluded == METADATA_MATCH_YES ? METADATA_MATCH_NO : METADATA_MATCH_TOO_COSTLY;
}

/* A name that cannot be matched is a flaw of the survey. */
static bool selects(struct mirror_survey *s, int which, struct slice name)
{
    enum metadata_match result = match(s, which, name);
    if (result == METADATA_MATCH_TOO_COSTLY) {
        mirror_note(&s->flaw, "the mirror's regular expressions are too costly to match with %.*s",
                    SLICE_ARG(name));
    }
    return result == METADATA_MATCH_YES;
}

bool survey_selects_group(struct mirror_survey *s, struct slice id)
{
    return id.len > 0 && !mirror_is_checkpoint_group(id) && selects(s, GROUPS, id);
}

bool survey_selects_topic(struct mirror_survey *s, struct slice name)
{
    struct slice why;
    if (metadata_topic_name_check(name, &s->arena, &why) != ERR_NONE ||
        metadata_topic_is_internal(name)) {
        return false;
    }
    const struct metadata_topic *ours = metadata_topic_by_name(s->image, name);
    return selects(s, TOPICS, name) ||
           (ours != NULL &&
            uuid_eq(metadata_mirrored_topic(s->image, ours->id).mirror_id, s->mirror->id));
}

bool mirror_survey_matches_topic(const struct mirror_survey *survey, struct slice name)
{
    return match(survey, TOPICS, name) == METADATA_MATCH_YES;
}

bool mirror_survey_selects_group(const struct mirror_survey *survey, struct slice id)
{
    return id.len > 0 && !mirror_is_checkpoint_group(id) &&
           match(survey, GROUPS, id) == METADATA_MATCH_YES;
}

const struct mirror_source_topic *mirror_source_of(const struct mirror_survey *survey,
                                                   const struct mirror_topic *t)
{
    if (survey == NULL || t == NULL) {
        return NULL;
    }
    const struct mirror_source_topic *theirs = map_get(&survey->topics, t->topic->name);
    struct uuid id = t->record->source_topic_id;
    bool is_same =
        theirs != NULL && (uuid_is_zero(id) || uuid_is_zero(theirs->id) || uuid_eq(id, theirs->id));
    return is_same ? theirs : NULL;
}

/* ---- brokers ---- */

static void ask_brokers(struct mirror_survey *s)
{
    (void)survey_call(s, MIRROR_ANY_BROKER, WIRE_API_METADATA, NULL);
}

static void take_brokers(struct mirror_survey *s, const struct mirror_call *call,
                         const struct mirror_result *result)
{
    const struct wire_metadata_response *response = result->response;
    (void)call;
    s->cluster_id = arena_dup(&s->arena, response->cluster_id);
    s->is_craft = result->vendor == WIRE_VENDOR_CRAFT;
    s->has_thawed = !s->is_craft;
    s->broker_count = response->brokers_count;
    s->brokers = ARENA_ARRAY(&s->arena, (size_t)s->broker_count, int32_t);
    for (int32_t i = 0; i < s->broker_count; i++) {
        s->brokers[i] = response->brokers[i].node_id;
    }
}

/* ---- the only request that changes a source ---- */

static void ask_freeze(struct mirror_survey *s)
{
    if (!s->is_craft || !s->mirror->may_have_frozen) {
        return;
    }
    struct wire_alter_mirror_request *request =
        survey_call(s, MIRROR_ANY_BROKER, WIRE_API_ALTER_MIRROR, NULL);
    struct metadata_iter it = metadata_mirrored_topics(s->image);
    request->action = survey_is_promoting(s) ? WIRE_MIRROR_FREEZE : WIRE_MIRROR_THAW;
    request->mirror_id = s->mirror->id;
    request->version = s->mirror->version;
    for (const struct metadata_mirrored_topic *t;
         (t = metadata_mirrored_topic_next(&it, s->mirror->id)) != NULL;) {
        request->topics = GROW(&s->arena, request->topics, request->topics_count);
        request->topics[request->topics_count++] =
            metadata_topic_by_id(s->image, t->topic_id)->name;
    }
}

static void take_freeze(struct mirror_survey *s, const struct mirror_call *call,
                        const struct mirror_result *result)
{
    const struct wire_alter_mirror_response *response = result->response;
    (void)call;
    if (result->error != ERR_NONE) {
        mirror_note(&s->freeze_problem, "%s", result->problem);
    } else if (response->error_code == ERR_CLUSTER_AUTHORIZATION_FAILED) {
        s->has_thawed = true;
        mirror_note(&s->freeze_problem, "the mirror's user needs ALTER on the source's cluster");
    } else if (response->error_code != ERR_NONE) {
        mirror_note(&s->freeze_problem, "%s: %.*s", err_name((enum err)response->error_code),
                    SLICE_ARG(response->error_message));
    } else {
        s->has_thawed = true;
    }
}

/* ---- ACLs ---- */

static void ask_acls(struct mirror_survey *s)
{
    if (!s->mirror->copies_acls) {
        s->acl_state = MIRROR_ACLS_NONE;
        return;
    }
    struct wire_describe_acls_request *request =
        survey_call(s, MIRROR_ANY_BROKER, WIRE_API_DESCRIBE_ACLS, NULL);
    *request = (struct wire_describe_acls_request){.resource_type_filter = METADATA_RESOURCE_ANY,
                                                   .pattern_type_filter = METADATA_PATTERN_ANY,
                                                   .operation = METADATA_OPERATION_ANY,
                                                   .permission_type = METADATA_PERMISSION_ANY};
}

static void take_acls(struct mirror_survey *s, const struct mirror_call *call,
                      const struct mirror_result *result)
{
    const struct wire_describe_acls_response *response = result->response;
    enum err e = (enum err)response->error_code;
    (void)call;
    if (e != ERR_NONE && e != ERR_SECURITY_DISABLED) {
        mirror_note(&s->flaw, "the source's ACLs cannot be read: %s%s", err_name(e),
                    e == ERR_CLUSTER_AUTHORIZATION_FAILED
                        ? "; without DESCRIBE on its cluster the source also hides groups"
                        : "");
        return;
    }
    s->acl_state = e == ERR_NONE ? MIRROR_ACLS_READ : MIRROR_ACLS_NONE;
    for (int32_t r = 0; r < response->resources_count; r++) {
        const struct wire_describe_acls_response_resources *resource = &response->resources[r];
        struct slice name = arena_dup(&s->arena, resource->resource_name);
        if (resource->resource_type == METADATA_RESOURCE_GROUP) {
            (void)survey_selects_group(s, name); /* for the flaw: its ACLs would not be copied */
        }
        for (int32_t i = 0; i < resource->acls_count; i++) {
            s->acls = GROW(&s->arena, s->acls, s->acl_count);
            s->acls[s->acl_count++] = (struct metadata_acl){
                .resource_type = resource->resource_type,
                .pattern_type = resource->pattern_type,
                .operation = resource->acls[i].operation,
                .permission = resource->acls[i].permission_type,
                .resource_name = name,
                .principal = arena_dup(&s->arena, resource->acls[i].principal),
                .host = arena_dup(&s->arena, resource->acls[i].host)};
        }
    }
}

/* ---- what may have been removed while the source was in charge ---- */

static void ask_users(struct mirror_survey *s)
{
    if (!s->is_reversed) {
        return;
    }
    struct wire_describe_user_scram_credentials_request *request =
        survey_call(s, MIRROR_ANY_BROKER, WIRE_API_DESCRIBE_USER_SCRAM_CREDENTIALS, NULL);
    request->users_count = -1;
    struct metadata_iter it = metadata_topics(s->image);
    for (const struct metadata_topic *t; (t = metadata_topic_next(&it)) != NULL;) {
        if (map_get(&s->topics, t->name) == NULL && !metadata_topic_is_internal(t->name) &&
            metadata_mirror_of_topic(s->image, t->id) == NULL &&
            mirror_survey_matches_topic(s, t->name)) {
            mirror_survey_add_difference(
                s, t->name, "the source lacks this topic; if it was deleted there, delete it here");
        }
    }
}

static void take_users(struct mirror_survey *s, const struct mirror_call *call,
                       const struct mirror_result *result)
{
    const struct wire_describe_user_scram_credentials_response *response = result->response;
    struct map seen = {0};
    (void)call;
    for (int32_t i = 0; i < response->results_count; i++) {
        map_put(&seen, response->results[i].user, s);
    }
    struct metadata_iter it = metadata_scrams(s->image);
    for (const struct metadata_scram *u;
         response->error_code == ERR_NONE && (u = metadata_scram_next(&it)) != NULL;) {
        if (map_put(&seen, u->key.user, s) == NULL) {
            struct slice who =
                slice_str(arena_printf(&s->arena, "User:%.*s", SLICE_ARG(u->key.user)));
            s->lone_users = GROW(&s->arena, s->lone_users, s->lone_user_count);
            s->lone_users[s->lone_user_count++] = who;
            mirror_survey_add_difference(s, who, "the source lacks this SCRAM user");
        }
    }
    map_fini(&seen);
}

/* ---- the steps ---- */

static const struct survey_step brokers = {ask_brokers, take_brokers, true};
static const struct survey_step freeze = {ask_freeze, take_freeze, false};
static const struct survey_step acls = {ask_acls, take_acls, false};
static const struct survey_step users = {ask_users, take_users, false};

static const struct survey_step *const steps[] = {
    &brokers,
    &freeze,
    &survey_list_groups,
    &survey_find_groups,
    &survey_describe_groups,
    &survey_offsets,
    &survey_topics,
    &survey_log_starts,
    &survey_high_watermarks,
    &survey_log_ends,
    &survey_log_ends_without_epochs,
    &survey_configured_groups,
    &survey_settings,
    &acls,
    &users,
    &survey_fetches,
};

void mirror_survey_take(struct mirror_survey *survey, const struct mirror_call *call,
                        const struct mirror_result *result)
{
    const struct survey_step *step = steps[survey->step];
    bool is_too_large = survey->arena.total + survey->groups.arena.total > MIRROR_SURVEY_BYTES_MAX;
    if (is_too_large) {
        mirror_note(&survey->flaw,
                    "the source's groups and topics take more than %d MiB: select fewer",
                    MIRROR_SURVEY_BYTES_MAX >> 20);
    } else if (result->error == ERR_NONE || step == &freeze) {
        step->take(survey, call, result);
    } else if (result->error != ERR_UNSUPPORTED ||
               (call->api != WIRE_API_DESCRIBE_SHARE_GROUP_OFFSETS &&
                call->api != WIRE_API_LIST_CONFIG_RESOURCES)) {
        /* Kafka has those two since 4.1. An expected share group may be one of ours. */
        mirror_note(&survey->flaw, "%s", result->problem);
    }
    for (survey->calls.open--; survey->calls.open == 0 && !survey->is_done;) {
        survey->is_done =
            ++survey->step == ARRAY_LEN(steps) || survey->broker_count == 0 || is_too_large;
        if (!survey->is_done && (survey->mirror->state != METADATA_MIRROR_STOPPED ||
                                 steps[survey->step]->when_stopped)) {
            steps[survey->step]->ask(survey);
        }
    }
}

static void expect_groups(struct mirror_survey *s, const struct mirror_groups *expected)
{
    size_t at = 0;
    for (const struct mirror_group *g; (g = map_next(&expected->by_id, &at)) != NULL;) {
        size_t first = 0;
        const struct mirror_offset *offset = map_next(&g->offsets, &first);
        if (offset != NULL && (offset->is_mirrored || g->is_share) &&
            survey_selects_group(s, g->id)) {
            mirror_groups_add(&s->groups, g->id)->is_share = g->is_share;
        }
    }
}

struct mirror_survey *mirror_survey_new(const struct mirror_survey_options *options)
{
    const struct metadata_mirror *m = options->mirror;
    const struct slice texts[] = {m->topics, m->excluded_topics, m->groups, m->excluded_groups};
    struct mirror_survey *s = MEM_NEW(struct mirror_survey);
    s->time_ms = options->now_ms;
    s->image = metadata_image_ref(options->image);
    s->mirror = m;
    s->defaults = options->defaults;
    s->is_probe = options->is_probe;
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        s->patterns[i] = metadata_pattern_list_new(texts[i]);
        if (s->patterns[i] == NULL) {
            mirror_note(&s->flaw, "%.*s is not a valid regular expression", SLICE_ARG(texts[i]));
            s->is_done = true;
            return s;
        }
    }
    if (options->expected != NULL) {
        expect_groups(s, options->expected);
    }
    steps[0]->ask(s);
    return s;
}

void mirror_survey_free(struct mirror_survey *survey)
{
    if (survey == NULL) {
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(survey->patterns); i++) {
        metadata_pattern_free(survey->patterns[i]);
    }
    mirror_groups_fini(&survey->groups);
    map_fini(&survey->topics);
    map_fini(&survey->floors);
    arena_fini(&survey->arena);
    metadata_image_unref(survey->image);
    mem_free(survey);
}
