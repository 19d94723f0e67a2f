/* Judging requests before their handlers see them; see guard.h. */
#include "security/acl/cases.h"
#include "security/acl/pass.h"
#include "security/acl/recall.h"
#include "proto/kafka/field.h"
#include "proto/kafka/one_way.h"

/* ---- names ---- */

/* Where the items of a list have what they are judged by. */
struct place {
    const struct wire_message *item; /* NULL: the items are the names */
    size_t size;
    size_t name;
    bool has_id;
    size_t topic_id;
};

static size_t offset_of(const struct wire_message *m, const char *field)
{
    static const char base[1];
    return (size_t)((const char *)wire_field_at(m, base, field) - base);
}

static struct place place_of(const struct wire_message *owner, const char *list, const char *field)
{
    struct place place = {.item = wire_field_items(owner, list),
                          .size = wire_field_size(owner, list)};
    if (place.item != NULL) {
        place.name = offset_of(place.item, field);
        place.has_id = wire_field_has(place.item, "TopicId", wire_version_max(place.item));
        place.topic_id = place.has_id ? offset_of(place.item, "TopicId") : 0;
    }
    return place;
}

enum { PRODUCE_VERSION_TOPIC_ID = 13 };

/* The name of an item; null: an id that no topic has, which the handler will say. */
static struct slice name_of(const struct acl_request *r, const struct place *place,
                            const char *item)
{
    struct slice name = *(const struct slice *)(item + place->name);
    if (!place->has_id) {
        return name;
    }
    struct uuid id = *(const struct uuid *)(item + place->topic_id);
    bool has_no_name =
        r->api == WIRE_API_PRODUCE && r->version >= PRODUCE_VERSION_TOPIC_ID && name.len == 0;
    if (uuid_is_zero(id) && !has_no_name) {
        return name;
    }
    const struct metadata_topic *topic =
        r->image == NULL ? NULL : metadata_topic_by_id(r->image, id);
    return topic == NULL ? SLICE_NULL : topic->name;
}

/* ---- lists ---- */

struct entering {
    struct acl_guard *guard;
    struct acl_request *r;
    const struct acl_need *need;
    struct acl_pass *pass; /* NULL: the answer needs nothing yet */
};

static struct acl_pass *pass_of(struct entering *e)
{
    if (e->pass == NULL) {
        struct acl_request *r = e->r;
        e->pass = ARENA_NEW(r->arena, struct acl_pass);
        e->pass->api = r->api;
        e->pass->version = r->version;
        e->pass->arena = r->arena;
        /* The connection may be another's by then, the request's bytes may be gone. */
        e->pass->client.principal = arena_dup(r->arena, r->client.principal);
        e->pass->client.host = arena_dup(r->arena, r->client.host);
        e->pass->last = &e->pass->refused;
    }
    return e->pass;
}

/* A list of the request, or of an item of it. */
struct asked_list {
    const struct wire_message *owner;
    void *in;
    const char *inside; /* NULL: of the request */
    struct slice of;
    const struct wire_echo *levels;
};

static void refuse_item(struct entering *e, const struct asked_list *list, const void *item,
                        enum err error)
{
    struct acl_pass *pass = pass_of(e);
    struct wire_echo_saying saying = {e->r->version, error, acl_error_text(error), e->r->arena};
    const struct wire_message *response = wire_response(e->r->api);
    struct wire_echo_asked asked = {
        .request = list->owner,
        .response = list->inside == NULL ? response : wire_field_items(response, list->inside),
        .items = item,
        .count = 1,
    };
    struct acl_refused *refused = ARENA_NEW(e->r->arena, struct acl_refused);
    refused->inside = list->inside;
    refused->of = arena_dup(e->r->arena, list->of);
    refused->list = list->levels->answered;
    refused->item = wire_echo_items(list->levels, &asked, &saying);
    *pass->last = refused;
    pass->last = &refused->next;
}

static int8_t resource_of_setting(int8_t config_type)
{
    return config_type == METADATA_CONFIG_TOPIC   ? METADATA_RESOURCE_TOPIC
           : config_type == METADATA_CONFIG_GROUP ? METADATA_RESOURCE_GROUP
                                                  : METADATA_RESOURCE_CLUSTER;
}

/* ERR_NONE: the item may go on. */
static enum err judge_item(struct entering *e, const struct place *place, char *item)
{
    struct acl_need need = *e->need;
    struct slice name = name_of(e->r, place, item);
    if (need.type == ACL_OF_SETTINGS) {
        need.type =
            resource_of_setting(*(int8_t *)wire_field_at(place->item, item, "ResourceType"));
    }
    bool exists = need.when == &acl_case_topic_would_be_created &&
                  (slice_is_null(name) || metadata_topic_by_name(e->r->image, name) != NULL);
    bool by_id = place->has_id && !uuid_is_zero(*(struct uuid *)(item + place->topic_id));
    if (slice_is_null(name) || exists || (by_id && need.when == &acl_case_topic_is_named) ||
        acl_is_met(e->guard, e->r, &need, name)) {
        return ERR_NONE;
    }
    if (by_id) {
        /* It named an id: the name is told to who may know it. */
        struct acl_question describe = {METADATA_OPERATION_DESCRIBE, need.type, name};
        bool may_know = acl_guard_may(e->guard, e->r, &describe, false);
        *(struct slice *)(item + place->name) = may_know ? name : SLICE_NULL;
    }
    /* The rows before have shown that the client may know this. It must not go on to the handler,
     * whose newer image may have the topic. */
    if (e->r->api == WIRE_API_DELETE_TOPICS && need.operation == METADATA_OPERATION_DELETE &&
        metadata_topic_by_name(e->r->image, name) == NULL) {
        return ERR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    return need.error != ERR_NONE ? need.error : acl_error_of(need.type);
}

/* Takes what is denied out of the list; returns how many. */
static int32_t judge_list(struct entering *e, const struct asked_list *list, const char *field)
{
    int32_t count;
    char *items = wire_field_list(list->owner, list->in, list->levels->asked, &count);
    if (count <= 0) {
        return 0;
    }
    struct place place = place_of(list->owner, list->levels->asked, field);
    int32_t kept = 0;
    for (int32_t i = 0; i < count; i++) {
        char *item = items + (size_t)i * place.size;
        enum err error = judge_item(e, &place, item);
        if (error != ERR_NONE) {
            refuse_item(e, list, item, error);
        } else {
            if (kept < i) {
                memcpy(items + (size_t)kept * place.size, item, place.size);
            }
            kept++;
        }
    }
    if (kept < count && e->need->way == ACL_ITEMS_ALL) {
        for (int32_t i = 0; i < kept; i++) {
            refuse_item(e, list, items + (size_t)i * place.size, ERR_OPERATION_NOT_ATTEMPTED);
        }
        kept = 0;
    }
    if (kept < count) {
        wire_field_set_list(list->owner, list->in, list->levels->asked, items, kept);
    }
    return count - kept;
}

/* Lists inside of a list: of each of its items. */
static void judge_inner_lists(struct entering *e, const struct acl_path *path)
{
    const struct wire_message *request = wire_request(e->r->api);
    const struct wire_message *item = wire_field_items(request, path->words[0]);
    const struct wire_echo *outer = wire_echo_of(e->r->api, NULL, path->words[0]);
    const struct wire_echo *inner = wire_echo_of(e->r->api, path->words[0], path->words[1]);
    ASSERT(outer != NULL && inner != NULL);
    int32_t count;
    char *at = wire_field_list(request, e->r->body, path->words[0], &count);
    for (int32_t i = 0; i < count; i++, at += wire_size(item)) {
        struct asked_list list = {.owner = item,
                                  .in = at,
                                  .inside = path->words[0],
                                  .of = *(struct slice *)wire_field_at(item, at, outer->fields),
                                  .levels = inner};
        list.inside = outer->answered;
        judge_list(e, &list, path->words[2]);
    }
}

static void judge_items(struct entering *e)
{
    struct acl_path path = acl_path_of(e->need->names);
    if (path.count == ACL_PATH_WORDS) {
        judge_inner_lists(e, &path);
        return;
    }
    struct asked_list list = {.owner = wire_request(e->r->api),
                              .in = e->r->body,
                              .levels = wire_echo_of(e->r->api, NULL, path.words[0])};
    ASSERT(list.levels != NULL);
    if (judge_list(e, &list, path.words[path.count - 1]) > 0) {
        int32_t left;
        wire_field_list(list.owner, list.in, path.words[0], &left);
        e->pass->emptied = left == 0;
    }
}

/* ---- the whole ---- */

/* A field of the request: a name, a list of names, or the cluster. */
static bool is_whole_met(struct entering *e)
{
    const struct acl_need *need = e->need;
    const struct wire_message *request = wire_request(e->r->api);
    if (need->names == NULL) {
        return acl_is_met(e->guard, e->r, need, SLICE_NULL);
    }
    if (need->type == METADATA_RESOURCE_USER) {
        return acl_is_met(e->guard, e->r, need, acl_token_owner(e->r));
    }
    int32_t count = 1;
    const struct slice *names = wire_field_at(request, e->r->body, need->names);
    if (wire_field_is_list(request, need->names)) {
        names = wire_field_list(request, e->r->body, need->names, &count);
    }
    for (int32_t i = 0; i < count; i++) {
        if (!acl_is_met(e->guard, e->r, need, names[i])) {
            return false;
        }
    }
    return true;
}

/* A fetch that goes on with its session names nothing that an error could stand beside. */
static bool is_session_fetch(const struct acl_request *r)
{
    return r->api == WIRE_API_FETCH &&
           ((const struct wire_fetch_request *)r->body)->session_epoch > 0;
}

static const void *refuse_whole(const struct entering *e)
{
    const struct acl_need *need = e->need;
    if (is_session_fetch(e->r)) {
        return acl_refuse(e->r, &(struct acl_refusal){.error = ERR_FETCH_SESSION_ID_NOT_FOUND});
    }
    enum err error = need->error != ERR_NONE ? need->error : acl_error_of(need->type);
    return acl_refuse(e->r,
                      &(struct acl_refusal){.error = error, .beside = need->way == ACL_ALL_ITEMS});
}

static bool expects_no_answer(const struct acl_request *r)
{
    return wire_is_one_way(r->api, r->body);
}

/* Goes through the row; false: the request is refused by it. */
static bool judge(struct entering *e)
{
    const struct acl_need *need = e->need;
    if (need->when != NULL && !need->when->holds(e->guard, e->r)) {
        return true;
    }
    switch (need->way) {
    case ACL_WHOLE:
    case ACL_ALL_ITEMS:
        return is_whole_met(e);
    case ACL_ITEMS:
    case ACL_ITEMS_ALL:
        judge_items(e);
        return true;
    case ACL_LEFT_OUT:
    case ACL_OPERATIONS:
    case ACL_AT_THE_END:
        pass_of(e);
        return true;
    case ACL_FREE:
    case ACL_HANDLER:
        return true;
    }
    UNREACHABLE();
}

/* ---- what was allowed before ---- */

static struct acl_recalled recalled(const struct acl_request *r,
                                    const struct wire_produce_request_topic_data *data)
{
    bool by_id = !uuid_is_zero(data->topic_id);
    return (struct acl_recalled){
        .who = r->who,
        .acls_offset = metadata_acls_offset(r->image),
        .topic = by_id ? slice_of(&data->topic_id, sizeof data->topic_id) : data->name,
        .by_id = by_id,
    };
}

bool acl_guard_recalls(const struct acl_guard *guard, const struct acl_request *r)
{
    if (r->api != WIRE_API_PRODUCE || r->image == NULL ||
        acl_case_transactional_batches.holds(guard, r)) {
        return false;
    }
    const struct acl_recall *recall = acl_recall_of(guard->authorizer);
    const struct wire_produce_request *request = r->body;
    for (int32_t i = 0; i < request->topic_data_count; i++) {
        struct acl_recalled what = recalled(r, &request->topic_data[i]);
        if (!acl_recall_has(recall, &what)) {
            return false;
        }
    }
    return true;
}

/* Nothing of this request was denied. */
static void remember(const struct acl_guard *guard, const struct acl_request *r)
{
    if (r->api != WIRE_API_PRODUCE || r->who == 0) {
        return;
    }
    const struct wire_produce_request *request = r->body;
    for (int32_t i = 0; i < request->topic_data_count; i++) {
        struct acl_recalled what = recalled(r, &request->topic_data[i]);
        /* A topic that nobody knows was allowed by nobody: later on its name may be denied. */
        if (!what.by_id ||
            metadata_topic_by_id(r->image, request->topic_data[i].topic_id) != NULL) {
            acl_recall_put(acl_recall_of(guard->authorizer), &what);
        }
    }
}

/* ---- the door's question ---- */

enum acl_verdict acl_guard_enter(struct acl_guard *guard, struct acl_request *r,
                                 struct acl_pass **pass, const void **answer)
{
    *pass = NULL;
    if (guard->authorizer == NULL || guard->elsewhere[wire_api_slot(r->api)] ||
        acl_is_super_user(guard->authorizer, r->client.principal)) {
        return ACL_HANDLE;
    }
    size_t count;
    const struct acl_need *needs = acl_needs_of(r->api, &count);
    ASSERT(count > 0); /* a test looks after it that every API has its rows */
    struct entering e = {.guard = guard, .r = r};
    for (size_t i = 0; i < count; i++) {
        e.need = &needs[i];
        if (!judge(&e)) {
            *answer = expects_no_answer(r) ? NULL : refuse_whole(&e);
            return expects_no_answer(r) ? ACL_CLOSE : ACL_ANSWER;
        }
    }
    *pass = e.pass;
    if (e.pass == NULL || e.pass->refused == NULL) {
        remember(guard, r);
        return ACL_HANDLE;
    }
    if (expects_no_answer(r)) {
        return e.pass->emptied ? ACL_CLOSE : ACL_HANDLE_AND_CLOSE;
    }
    if (!e.pass->emptied || r->api == WIRE_API_METADATA) { /* which tells the brokers, too */
        return ACL_HANDLE;
    }
    *answer = acl_guard_leave(guard, e.pass, r->image, wire_new(wire_response(r->api), r->arena));
    return ACL_ANSWER;
}
