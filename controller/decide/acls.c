/* Decisions about ACLs; see acls.h. */
#include "controller/decide/acls.h"

#include "base/map.h"
#include "metadata/security/acl_filter.h"
#include "metadata/security/acls.h"

/* ---- CreateAcls ---- */

#define CREATION struct wire_create_acls_request_creations

static enum err refuse(struct arena *arena, struct slice *why, const char *what, const char *name)
{
    *why = decide_text(arena, "Invalid %s %s", what, name);
    return ERR_INVALID_REQUEST;
}

/* Numbers that cannot be stored, with Kafka's sentences. */
static enum err check_types(struct arena *arena, const CREATION *c, struct slice *why)
{
    const char *resource = metadata_acl_resource_name(c->resource_type);
    const char *operation = metadata_acl_operation_name(c->operation);
    if (metadata_acl_resource_parse(slice_str(resource)) < METADATA_RESOURCE_TOPIC) {
        return refuse(arena, why, "resourceType", resource);
    }
    if (c->resource_pattern_type != METADATA_PATTERN_LITERAL &&
        c->resource_pattern_type != METADATA_PATTERN_PREFIXED) {
        return refuse(arena, why, "patternType",
                      metadata_acl_pattern_name(c->resource_pattern_type));
    }
    if (metadata_acl_operation_parse(slice_str(operation)) < METADATA_OPERATION_ALL) {
        return refuse(arena, why, "operation", operation);
    }
    if (c->permission_type != METADATA_PERMISSION_DENY &&
        c->permission_type != METADATA_PERMISSION_ALLOW) {
        return refuse(arena, why, "permissionType",
                      metadata_acl_permission_name(c->permission_type));
    }
    return ERR_NONE;
}

static enum err check_names(struct arena *arena, const CREATION *c, struct slice *why)
{
    bool of_cluster = c->resource_type == METADATA_RESOURCE_CLUSTER;
    if (of_cluster && !slice_eq_str(c->resource_name, METADATA_CLUSTER_NAME)) {
        *why = slice_str("The only valid name for the CLUSTER resource is " METADATA_CLUSTER_NAME);
        return ERR_INVALID_REQUEST;
    }
    if (c->resource_name.len == 0) {
        *why = slice_str("Invalid empty resource name");
        return ERR_INVALID_REQUEST;
    }
    if (c->principal.len == 0 || memchr(c->principal.data, ':', c->principal.len) == NULL) {
        *why = decide_text(arena,
                           "Could not parse principal from `%.*s` (no colon is present separating "
                           "the principal type from the principal name)",
                           SLICE_ARG(c->principal));
        return ERR_INVALID_REQUEST;
    }
    if (metadata_host_is_network(c->host) && metadata_network_parse(c->host).bits < 0) {
        *why = decide_text(arena, "Invalid host %.*s: expected a network such as 10.1.0.0/16",
                           SLICE_ARG(c->host));
        return ERR_INVALID_REQUEST;
    }
    return ERR_NONE;
}

static enum err check_level(const struct decide_input *in, const struct metadata_record *record,
                            struct slice *why)
{
    int16_t needed = decide_level_of(in->image, record);
    if (needed <= decide_level(in->image)) {
        return ERR_NONE;
    }
    *why = decide_text(in->arena,
                       "This needs metadata.version %d (%s) or higher; the cluster has finalized "
                       "%d: craft feature upgrade --latest",
                       needed, metadata_level_name(needed), decide_level(in->image));
    return ERR_UNSUPPORTED_VERSION;
}

/* What is being created, and by what it is known already. */
struct creating {
    const struct decide_input *in;
    struct decision *out;
    struct map known;
    bool is_copy;
};

static bool is_there(struct creating *creating, const struct metadata_acl *acl)
{
    struct slice key =
        decide_text(creating->in->arena, "%d %d %d %d %zu %.*s %zu %.*s %.*s", acl->resource_type,
                    acl->pattern_type, acl->operation, acl->permission, acl->resource_name.len,
                    SLICE_ARG(acl->resource_name), acl->principal.len, SLICE_ARG(acl->principal),
                    SLICE_ARG(acl->host));
    return metadata_acl_find(creating->in->image, acl) != NULL ||
           map_put(&creating->known, key, creating) != NULL;
}

static enum err create(struct creating *creating, const CREATION *c, struct slice *why)
{
    const struct decide_input *in = creating->in;
    TRY(check_types(in->arena, c, why));
    TRY(check_names(in->arena, c, why));
    if (c->host.len == 0 && !creating->is_copy) {
        *why = slice_str("Invalid empty host: * stands for all hosts");
        return ERR_INVALID_REQUEST;
    }
    struct metadata_record record = {.type = METADATA_RECORD_ACCESS_CONTROL_ENTRY};
    record.access_control_entry.acl = (struct metadata_acl){
        .resource_type = c->resource_type,
        .pattern_type = c->resource_pattern_type,
        .operation = c->operation,
        .permission = c->permission_type,
        .resource_name = c->resource_name,
        .principal = c->principal,
        .host = c->host,
    };
    TRY(check_level(in, &record, why));
    if (!is_there(creating, &record.access_control_entry.acl)) {
        record.access_control_entry.id = decide_new_id(in->prng);
        *decision_add(creating->out, record.type) = record;
    }
    return ERR_NONE;
}

static void refuse_all(struct wire_create_acls_response *response)
{
    for (int32_t i = 0; i < response->results_count; i++) {
        response->results[i] = (struct wire_create_acls_response_results){
            .error_code = ERR_POLICY_VIOLATION,
            .error_message = slice_str("Unable to perform excessively large batch operation.")};
    }
}

static void create_all(const struct decide_input *in,
                       const struct wire_create_acls_request *request, bool is_copy,
                       struct decision *out)
{
    struct wire_create_acls_response *response =
        ARENA_NEW(in->arena, struct wire_create_acls_response);
    out->response = response;
    response->results = ARENA_ARRAY(in->arena, (size_t)request->creations_count,
                                    struct wire_create_acls_response_results);
    response->results_count = request->creations_count;
    if (request->creations_count > DECIDE_RECORDS_MAX) {
        refuse_all(response);
        return;
    }
    struct creating creating = {.in = in, .out = out, .is_copy = is_copy};
    decision_atomic_begin(out);
    for (int32_t i = 0; i < request->creations_count; i++) {
        struct slice why = SLICE_NULL;
        enum err e = create(&creating, &request->creations[i], &why);
        response->results[i].error_code = err_wire(e);
        response->results[i].error_message = why;
    }
    decision_atomic_end(out);
    map_fini(&creating.known);
}

void decide_create_acls(const struct decide_input *in,
                        const struct wire_create_acls_request *request, struct decision *out)
{
    create_all(in, request, false, out);
}

void decide_copy_acls(const struct decide_input *in, const struct wire_create_acls_request *request,
                      struct decision *out)
{
    create_all(in, request, true, out);
}

/* ---- DeleteAcls ---- */

#define RESULT struct wire_delete_acls_response_filter_results
#define MATCH struct wire_delete_acls_response_filter_results_matching_acls

static struct metadata_acl_filter filter_of(const struct wire_delete_acls_request_filters *f)
{
    return (struct metadata_acl_filter){
        .resource_type = f->resource_type_filter,
        .pattern_type = f->pattern_type_filter,
        .operation = f->operation,
        .permission = f->permission_type,
        .resource_name = f->resource_name_filter,
        .principal = f->principal_filter,
        .host = f->host_filter,
    };
}

static void tell_match(MATCH *match, const struct metadata_acl *acl)
{
    *match = (MATCH){
        .resource_type = acl->resource_type,
        .resource_name = acl->resource_name,
        .pattern_type = acl->pattern_type,
        .principal = acl->principal,
        .host = acl->host,
        .operation = acl->operation,
        .permission_type = acl->permission,
    };
}

/* A filter that names neither a resource nor a principal examines every ACL. No further filter of a
 * request is begun after so many: about 0.1 s. */
enum { EXAMINED_MAX = 2000000 };

/* Each ACL is removed once, however many filters have it. */
struct removing {
    const struct decide_input *in;
    struct decision *out;
    struct map removed; /* by id */
    int32_t told;       /* in all results */
    size_t examined;
    struct buf found; /* by one filter */
};

/* Apache Kafka's controllers forget the ACL with its first id, and stop at the removal of another
 * one if it is not written again before. */
static void remove_twins(struct decision *out, const struct metadata_image *image,
                         const struct metadata_stored_acl *stored)
{
    struct metadata_iter it = metadata_acl_twins(image, stored);
    const struct metadata_stored_acl *twin;
    while ((twin = metadata_acl_twin_next(&it, stored)) != NULL) {
        decision_add(out, METADATA_RECORD_ACCESS_CONTROL_ENTRY)->access_control_entry =
            (struct metadata_access_control_entry){twin->id, twin->acl};
        decision_add(out, METADATA_RECORD_REMOVE_ACCESS_CONTROL_ENTRY)
            ->remove_access_control_entry.id = twin->id;
    }
}

/* False: that would be too much for one request. */
static bool remove_one(struct removing *r, const struct metadata_stored_acl *stored, RESULT *result)
{
    if (r->told == DECIDE_RECORDS_MAX) {
        return false;
    }
    r->told++;
    tell_match(&result->matching_acls[result->matching_acls_count++], &stored->acl);
    if (map_put(&r->removed, MAP_KEY(stored->id), (void *)(uintptr_t)stored) == NULL) {
        decision_add(r->out, METADATA_RECORD_REMOVE_ACCESS_CONTROL_ENTRY)
            ->remove_access_control_entry.id = stored->id;
        remove_twins(r->out, r->in->image, stored);
    }
    return true;
}

/* The filter names one ACL: nothing of it is open. */
static bool names_one(const struct metadata_acl_filter *f, struct metadata_acl *acl)
{
    *acl = (struct metadata_acl){f->resource_type, f->pattern_type, f->operation, f->permission,
                                 f->resource_name, f->principal,    f->host};
    return f->resource_type > METADATA_RESOURCE_ANY && f->pattern_type > METADATA_PATTERN_MATCH &&
           f->operation > METADATA_OPERATION_ANY && f->permission > METADATA_PERMISSION_ANY &&
           !slice_is_null(f->resource_name) && !slice_is_null(f->principal) &&
           !slice_is_null(f->host);
}

static bool remove_matches(struct removing *r, const struct metadata_acl_filter *filter,
                           RESULT *result)
{
    const struct metadata_image *image = r->in->image;
    const struct metadata_stored_acl *stored;
    struct metadata_acl one;
    if (names_one(filter, &one)) {
        stored = metadata_acl_find(image, &one);
        result->matching_acls = ARENA_NEW(r->in->arena, MATCH);
        return stored == NULL || remove_one(r, stored, result);
    }
    buf_reset(&r->found);
    r->examined += metadata_acl_filter_collect(image, filter, &r->found);
    const struct metadata_stored_acl *const *found = (const void *)r->found.data;
    size_t count = r->found.len / sizeof *found;
    if (count > (size_t)(DECIDE_RECORDS_MAX - r->told)) {
        return false;
    }
    result->matching_acls = ARENA_ARRAY(r->in->arena, count, MATCH);
    for (size_t i = 0; i < count; i++) {
        if (!remove_one(r, found[i], result)) {
            return false;
        }
    }
    return true;
}

static void refuse_result(RESULT *result, const char *why)
{
    *result = (RESULT){.error_code = ERR_INVALID_REQUEST, .error_message = slice_str(why)};
}

void decide_delete_acls(const struct decide_input *in,
                        const struct wire_delete_acls_request *request, struct decision *out)
{
    struct wire_delete_acls_response *response =
        ARENA_NEW(in->arena, struct wire_delete_acls_response);
    int32_t count = request->filters_count;
    out->response = response;
    response->filter_results = ARENA_ARRAY(in->arena, (size_t)count, RESULT);
    response->filter_results_count = count;
    bool fits = true;
    struct removing removing = {.in = in, .out = out};
    decision_atomic_begin(out);
    for (int32_t i = 0; i < count && fits; i++) {
        struct metadata_acl_filter filter = filter_of(&request->filters[i]);
        if (!metadata_acl_filter_known(&filter)) {
            refuse_result(&response->filter_results[i], "Unknown patternFilter or entryFilter.");
        } else if (removing.examined >= EXAMINED_MAX) {
            refuse_result(&response->filter_results[i],
                          "The filters before this one have searched too many ACLs. Send fewer "
                          "in one request, or name a resource or a principal in each.");
        } else {
            fits = remove_matches(&removing, &filter, &response->filter_results[i]);
        }
    }
    if (!fits) {
        decision_cut(out, 0);
    }
    decision_atomic_end(out);
    map_fini(&removing.removed);
    buf_fini(&removing.found);
    for (int32_t i = 0; i < count && !fits; i++) {
        refuse_result(&response->filter_results[i],
                      "Cannot remove more than 10000 acls in a single delete operation.");
    }
}
