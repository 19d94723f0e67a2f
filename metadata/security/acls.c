/* ACLs in the image; see acls.h. */
#include "metadata/security/acls.h"

#include "base/mem.h"
#include "base/text.h"
#include "metadata/image/private.h"

enum { TEXT_BYTES_MAX = 1000 }; /* an ACL's names may not fit into a string of a response */

const char *metadata_acl_text(const struct metadata_acl *acl, struct arena *arena)
{
    struct slice host = slice_eq_str(acl->host, METADATA_ACL_WILDCARD) ? slice_str("") : acl->host;
    const char *text = arena_printf(
        arena, "%s %s for %.*s on %s %s %.*s%s%.*s", metadata_acl_permission_name(acl->permission),
        metadata_acl_operation_name(acl->operation), SLICE_ARG(acl->principal),
        metadata_acl_pattern_name(acl->pattern_type),
        metadata_acl_resource_name(acl->resource_type), SLICE_ARG(acl->resource_name),
        host.len > 0 ? " from " : "", SLICE_ARG(host));
    return arena_str(arena, text_truncate(slice_str(text), TEXT_BYTES_MAX));
}

/* ---- orders ---- */

/* What both orders have last. Longer names come first, so that what a name begins with follows it.
 */
static int pattern_order(const struct metadata_acl *a, const struct metadata_acl *b)
{
    if (a->resource_type != b->resource_type) {
        return a->resource_type - b->resource_type;
    }
    int names = slice_cmp(b->resource_name, a->resource_name);
    return names != 0 ? names : a->pattern_type - b->pattern_type;
}

static int entry_order(const struct metadata_acl *a, const struct metadata_acl *b)
{
    int hosts = slice_cmp(a->host, b->host);
    if (hosts != 0) {
        return hosts;
    }
    return a->operation != b->operation ? a->operation - b->operation
                                        : a->permission - b->permission;
}

static int resource_compare(const void *key, const void *item)
{
    const struct metadata_acl *a = key;
    const struct metadata_acl *b = &((const struct metadata_stored_acl *)item)->acl;
    int order = pattern_order(a, b);
    order = order != 0 ? order : slice_cmp(a->principal, b->principal);
    return order != 0 ? order : entry_order(a, b);
}

static int principal_compare(const void *key, const void *item)
{
    const struct metadata_acl *a = key;
    const struct metadata_acl *b = &((const struct metadata_stored_acl *)item)->acl;
    int order = slice_cmp(a->principal, b->principal);
    order = order != 0 ? order : pattern_order(a, b);
    return order != 0 ? order : entry_order(a, b);
}

static const void *acl_key(const void *item)
{
    return &((const struct metadata_stored_acl *)item)->acl;
}

static int id_compare(const void *key, const void *item)
{
    return uuid_cmp(*(const struct uuid *)key, ((const struct metadata_stored_acl *)item)->id);
}

static const void *id_key(const void *item)
{
    return &((const struct metadata_stored_acl *)item)->id;
}

static int twin_compare(const void *key, const void *item)
{
    const struct metadata_stored_acl *stored = key;
    int order = resource_compare(&stored->acl, item);
    return order != 0 ? order : id_compare(&stored->id, item);
}

static const void *twin_key(const void *item)
{
    return item;
}

static void acl_ref(void *item)
{
    ref_get(&((struct metadata_stored_acl *)item)->refs);
}

static void acl_unref(void *item)
{
    if (ref_put(&((struct metadata_stored_acl *)item)->refs)) {
        mem_free(item);
    }
}

const struct pmap_ops metadata_acl_id_ops = {id_compare, id_key, acl_ref, acl_unref};
const struct pmap_ops metadata_acl_resource_ops = {resource_compare, acl_key, acl_ref, acl_unref};
const struct pmap_ops metadata_acl_principal_ops = {principal_compare, acl_key, acl_ref, acl_unref};
const struct pmap_ops metadata_acl_twin_ops = {twin_compare, twin_key, acl_ref, acl_unref};

/* ---- reading ---- */

size_t metadata_acl_count(const struct metadata_image *image)
{
    return image->acls_by_resource.count;
}

int64_t metadata_acls_offset(const struct metadata_image *image)
{
    return image->acls_offset;
}

const struct metadata_stored_acl *metadata_acl_find(const struct metadata_image *image,
                                                    const struct metadata_acl *acl)
{
    return pmap_get(&image->acls_by_resource, acl);
}

struct metadata_iter metadata_acls(const struct metadata_image *image)
{
    return (struct metadata_iter){.image = image, .at = pmap_first(&image->acls)};
}

struct metadata_iter metadata_acls_by_resource(const struct metadata_image *image)
{
    return (struct metadata_iter){.image = image, .at = pmap_first(&image->acls_by_resource)};
}

struct metadata_iter metadata_acls_of(const struct metadata_image *image, struct slice principal)
{
    struct metadata_acl first = {.principal = principal};
    return (struct metadata_iter){.image = image,
                                  .at = pmap_seek(&image->acls_by_principal, &first)};
}

const struct metadata_stored_acl *metadata_acl_next(struct metadata_iter *it)
{
    void *item;
    return pmap_next(&it->at, &item) ? item : NULL;
}

int8_t metadata_acl_type_after(const struct metadata_image *image, int8_t type)
{
    /* Longer names come first, so no name at all is behind every ACL of the type. */
    struct metadata_acl last = {.resource_type = type};
    struct metadata_iter it = {.image = image, .at = pmap_seek(&image->acls_by_resource, &last)};
    const struct metadata_stored_acl *stored;
    do {
        stored = metadata_acl_next(&it);
    } while (stored != NULL && stored->acl.resource_type == type);
    return stored == NULL ? INT8_MIN : stored->acl.resource_type;
}

struct metadata_iter metadata_acl_twins(const struct metadata_image *image,
                                        const struct metadata_stored_acl *of)
{
    struct metadata_stored_acl first = {.id = UUID_ZERO, .acl = of->acl};
    return (struct metadata_iter){.image = image, .at = pmap_seek(&image->acl_twins, &first)};
}

const struct metadata_stored_acl *metadata_acl_twin_next(struct metadata_iter *it,
                                                         const struct metadata_stored_acl *of)
{
    const struct metadata_stored_acl *stored = metadata_acl_next(it);
    return stored != NULL && resource_compare(&of->acl, stored) == 0 ? stored : NULL;
}

/* ---- what covers a name ---- */

/* Goes on at the first pattern that is not before this one. */
static void seek(struct metadata_acl_cover *it, struct slice name, int8_t pattern)
{
    struct metadata_acl from = {.resource_type = it->type,
                                .resource_name = name,
                                .pattern_type = pattern,
                                .principal = it->principal};
    it->at = pmap_seek(it->map, &from);
}

struct metadata_acl_cover metadata_acls_covering(const struct metadata_image *image,
                                                 struct slice principal, int8_t type,
                                                 struct slice name)
{
    struct metadata_acl_cover it = {
        .map = slice_is_null(principal) ? &image->acls_by_resource : &image->acls_by_principal,
        .principal = principal,
        .name = name,
        .type = type,
    };
    seek(&it, name, 0);
    return it;
}

static size_t common_length(struct slice a, struct slice b)
{
    size_t n = 0;
    while (n < a.len && n < b.len && a.data[n] == b.data[n]) {
        n++;
    }
    return n;
}

/* The next one of our type and principal, or NULL. */
static const struct metadata_stored_acl *next_of_section(struct metadata_acl_cover *it)
{
    void *item;
    if (!pmap_next(&it->at, &item)) {
        return NULL;
    }
    const struct metadata_stored_acl *stored = item;
    bool ours = stored->acl.resource_type == it->type &&
                (slice_is_null(it->principal) || slice_eq(stored->acl.principal, it->principal));
    return ours ? stored : NULL;
}

static const struct metadata_stored_acl *next_by_name(struct metadata_acl_cover *it)
{
    const struct metadata_stored_acl *stored;
    while ((stored = next_of_section(it)) != NULL) {
        struct slice name = stored->acl.resource_name;
        size_t common = common_length(it->name, name);
        if (common < name.len) {
            if (common == 0) {
                return NULL; /* nothing that follows begins like ours */
            }
            seek(it, slice_of(it->name.data, common), 0);
        } else if (stored->acl.pattern_type == METADATA_PATTERN_PREFIXED ||
                   common == it->name.len) {
            return stored;
        } else {
            seek(it, name, METADATA_PATTERN_PREFIXED); /* past all that are for this name alone */
        }
    }
    return NULL;
}

const struct metadata_stored_acl *metadata_acl_cover_next(struct metadata_acl_cover *it)
{
    struct slice wildcard = slice_str(METADATA_ACL_WILDCARD);
    if (!it->literal_wildcards) {
        const struct metadata_stored_acl *stored = next_by_name(it);
        if (stored != NULL || slice_eq(it->name, wildcard)) {
            return stored;
        }
        it->literal_wildcards = true;
        seek(it, wildcard, METADATA_PATTERN_LITERAL);
    }
    const struct metadata_stored_acl *stored = next_of_section(it);
    bool is_wildcard = stored != NULL && slice_eq(stored->acl.resource_name, wildcard) &&
                       stored->acl.pattern_type == METADATA_PATTERN_LITERAL;
    return is_wildcard ? stored : NULL;
}
