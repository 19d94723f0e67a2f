/* Filters of ACLs; see acl_filter.h. */
#include "metadata/security/acl_filter.h"

#include "proto/kafka/wire.h"

enum { ANY = METADATA_RESOURCE_ANY }; /* the same number for all of them */

_Static_assert(METADATA_OPERATION_ANY == 1 && METADATA_PATTERN_ANY == 1 &&
                   METADATA_PERMISSION_ANY == 1 && ANY == 1,
               "one ANY");

static bool is_known(const char *name)
{
    return strcmp(name, "UNKNOWN") != 0;
}

bool metadata_acl_filter_known(const struct metadata_acl_filter *f)
{
    return is_known(metadata_acl_resource_name(f->resource_type)) &&
           is_known(metadata_acl_pattern_name(f->pattern_type)) &&
           is_known(metadata_acl_operation_name(f->operation)) &&
           is_known(metadata_acl_permission_name(f->permission));
}

static bool has_number(int8_t wanted, int8_t number)
{
    return wanted == ANY || wanted == number;
}

static bool has_text(struct slice wanted, struct slice text)
{
    return slice_is_null(wanted) || slice_eq(wanted, text);
}

static bool begins(struct slice name, struct slice with)
{
    return with.len <= name.len && memcmp(name.data, with.data, with.len) == 0;
}

static bool has_pattern(const struct metadata_acl_filter *f, const struct metadata_acl *acl)
{
    if (f->pattern_type != METADATA_PATTERN_MATCH) {
        return has_number(f->pattern_type, acl->pattern_type) &&
               has_text(f->resource_name, acl->resource_name);
    }
    if (slice_is_null(f->resource_name) || slice_eq(f->resource_name, acl->resource_name)) {
        return true;
    }
    return acl->pattern_type == METADATA_PATTERN_PREFIXED
               ? begins(f->resource_name, acl->resource_name)
               : slice_eq_str(acl->resource_name, METADATA_ACL_WILDCARD);
}

bool metadata_acl_filter_has(const struct metadata_acl_filter *f, const struct metadata_acl *acl)
{
    return has_number(f->resource_type, acl->resource_type) && has_pattern(f, acl) &&
           has_text(f->principal, acl->principal) && has_text(f->host, acl->host) &&
           has_number(f->operation, acl->operation) && has_number(f->permission, acl->permission);
}

/* ---- searching ---- */

struct search {
    const struct metadata_image *image;
    const struct metadata_acl_filter *filter;
    struct buf *found;
    size_t examined;
};

static void examine(struct search *s, const struct metadata_stored_acl *stored)
{
    s->examined++;
    if (metadata_acl_filter_has(s->filter, &stored->acl)) {
        buf_put(s->found, &stored, sizeof stored);
    }
}

/* Of the patterns that cover a name, those with that very name come first. */
static void search_by_name(struct search *s, int8_t type)
{
    const struct metadata_acl_filter *f = s->filter;
    struct metadata_acl_cover it =
        metadata_acls_covering(s->image, f->principal, type, f->resource_name);
    const struct metadata_stored_acl *stored;
    while ((stored = metadata_acl_cover_next(&it)) != NULL &&
           (f->pattern_type == METADATA_PATTERN_MATCH ||
            slice_eq(stored->acl.resource_name, f->resource_name))) {
        examine(s, stored);
    }
}

size_t metadata_acl_filter_collect(const struct metadata_image *image,
                                   const struct metadata_acl_filter *filter, struct buf *found)
{
    struct search s = {.image = image, .filter = filter, .found = found};
    if (slice_is_null(filter->resource_name)) {
        struct metadata_iter it = slice_is_null(filter->principal)
                                      ? metadata_acls_by_resource(image)
                                      : metadata_acls_of(image, filter->principal);
        const struct metadata_stored_acl *stored;
        while ((stored = metadata_acl_next(&it)) != NULL &&
               has_text(filter->principal, stored->acl.principal)) {
            examine(&s, stored);
        }
    } else if (filter->resource_type != ANY) {
        search_by_name(&s, filter->resource_type);
    } else {
        for (int8_t type = metadata_acl_type_after(image, INT8_MIN); type != INT8_MIN;
             type = metadata_acl_type_after(image, type)) {
            search_by_name(&s, type);
        }
    }
    return s.examined;
}

/* ---- DescribeAcls ---- */

#define RESOURCE struct wire_describe_acls_response_resources

static bool is_of(const RESOURCE *resource, const struct metadata_acl *acl)
{
    return resource->resource_type == acl->resource_type &&
           resource->pattern_type == acl->pattern_type &&
           slice_eq(resource->resource_name, acl->resource_name);
}

static struct metadata_acl_filter filter_of(const struct wire_describe_acls_request *request)
{
    return (struct metadata_acl_filter){
        .resource_type = request->resource_type_filter,
        .pattern_type = request->pattern_type_filter,
        .operation = request->operation,
        .permission = request->permission_type,
        .resource_name = request->resource_name_filter,
        .principal = request->principal_filter,
        .host = request->host_filter,
    };
}

static void add_entry(RESOURCE *resource, const struct metadata_acl *acl)
{
    resource->acls[resource->acls_count++] = (struct wire_describe_acls_response_resources_acls){
        .principal = acl->principal,
        .host = acl->host,
        .operation = acl->operation,
        .permission_type = acl->permission,
    };
}

void metadata_describe_acls(const struct metadata_image *image,
                            const struct wire_describe_acls_request *request, struct arena *arena,
                            struct wire_describe_acls_response *response)
{
    struct metadata_acl_filter filter = filter_of(request);
    struct buf list = {0};
    if (!metadata_acl_filter_known(&filter)) {
        response->error_code = ERR_INVALID_REQUEST;
        response->error_message = slice_str("The filter has a type that is not known here.");
        return;
    }
    (void)metadata_acl_filter_collect(image, &filter, &list);
    const struct metadata_stored_acl *const *found = (const void *)list.data;
    size_t count = list.len / sizeof *found;
    RESOURCE *resources = ARENA_ARRAY(arena, count, RESOURCE);
    struct wire_describe_acls_response_resources_acls *entries =
        ARENA_ARRAY(arena, count, struct wire_describe_acls_response_resources_acls);
    response->resources = resources;
    for (size_t i = 0; i < count; i++) {
        const struct metadata_acl *acl = &found[i]->acl;
        if (i == 0 || !is_of(&resources[response->resources_count - 1], acl)) {
            resources[response->resources_count++] = (RESOURCE){
                .resource_type = acl->resource_type,
                .resource_name = acl->resource_name,
                .pattern_type = acl->pattern_type,
                .acls = &entries[i],
            };
        }
        add_entry(&resources[response->resources_count - 1], acl);
    }
    buf_fini(&list);
}
