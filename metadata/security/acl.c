/* Names of what ACLs say; see acl.h. */
#include "metadata/security/acl.h"

#include <ctype.h>

struct name {
    const char *text;
    int8_t value;
};

#define NAME(name, value) {#name, value},
static const struct name resources[] = {METADATA_ACL_RESOURCES(NAME){0}};
static const struct name operations[] = {METADATA_ACL_OPERATIONS(NAME){0}};
static const struct name patterns[] = {METADATA_ACL_PATTERNS(NAME){0}};
static const struct name permissions[] = {METADATA_ACL_PERMISSIONS(NAME){0}};

static const char *name_of(const struct name *names, int8_t value)
{
    for (; names->text != NULL; names++) {
        if (names->value == value) {
            return names->text;
        }
    }
    return "UNKNOWN";
}

static bool is_between_words(char c)
{
    return c == '_' || c == '-';
}

/* "TransactionalId", "transactional-id" and "TRANSACTIONAL_ID" are one name. */
static bool is_named(const char *name, struct slice text)
{
    size_t i = 0;
    for (; *name != '\0'; name++) {
        if (is_between_words(*name)) {
            continue;
        }
        while (i < text.len && is_between_words((char)text.data[i])) {
            i++;
        }
        if (i == text.len || toupper(text.data[i++]) != *name) {
            return false;
        }
    }
    return i == text.len;
}

static int8_t value_of(const struct name *names, struct slice text)
{
    for (; names->text != NULL; names++) {
        if (is_named(names->text, text)) {
            return names->value;
        }
    }
    return 0;
}

#define NAMES(what, table) \
    const char *metadata_acl_##what##_name(int8_t value) \
    { \
        return name_of(table, value); \
    } \
    int8_t metadata_acl_##what##_parse(struct slice name) \
    { \
        return value_of(table, name); \
    }

NAMES(resource, resources)
NAMES(operation, operations)
NAMES(pattern, patterns)
NAMES(permission, permissions)

bool metadata_acl_same_resource(const struct metadata_acl *a, const struct metadata_acl *b)
{
    return a->resource_type == b->resource_type && a->pattern_type == b->pattern_type &&
           slice_eq(a->resource_name, b->resource_name);
}

bool metadata_acl_equal(const struct metadata_acl *a, const struct metadata_acl *b)
{
    return metadata_acl_same_resource(a, b) && a->operation == b->operation &&
           a->permission == b->permission && slice_eq(a->principal, b->principal) &&
           slice_eq(a->host, b->host);
}
