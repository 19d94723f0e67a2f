/* The groups of each user, and their text; see groups.h. */
#include "security/acl/groups.h"

#include <ctype.h>
#include <jansson.h>

#include "base/arena.h"
#include "base/map.h"
#include "base/mem.h"

#define REFUSE(why, ...) (buf_printf(why, __VA_ARGS__), ERR_CONFIG)

struct acl_groups {
    struct map by_user; /* of struct acl_principals */
    struct arena arena;
};

struct slice acl_principal_name(struct slice principal, const char *prefix)
{
    size_t len = strlen(prefix);
    return principal.len >= len && memcmp(principal.data, prefix, len) == 0
               ? slice_of(principal.data + len, principal.len - len)
               : SLICE_NULL;
}

struct acl_groups *acl_groups_new(void)
{
    return MEM_NEW(struct acl_groups);
}

void acl_groups_free(struct acl_groups *groups)
{
    if (groups != NULL) {
        map_fini(&groups->by_user);
        arena_fini(&groups->arena);
        mem_free(groups);
    }
}

void acl_groups_add(struct acl_groups *groups, struct slice group, struct slice user)
{
    struct acl_principals *first = ARENA_NEW(&groups->arena, struct acl_principals);
    first->principal = group;
    first->next = map_put(&groups->by_user, arena_dup(&groups->arena, user), first);
}

const struct acl_principals *acl_groups_of(const struct acl_groups *groups, struct slice user)
{
    return groups == NULL ? NULL : map_get(&groups->by_user, user);
}

/* Other names are mistakes that would silently match nobody, and so disable a DENY. */
static bool is_exact_name(struct slice name)
{
    return name.len > 0 && !isspace(name.data[0]) && !isspace(name.data[name.len - 1]) &&
           !slice_eq_str(name, "*");
}

static enum err read_group(struct acl_groups *groups, const char *name, const json_t *members,
                           struct buf *why)
{
    if (!is_exact_name(slice_str(name)) ||
        !slice_is_null(acl_principal_name(slice_str(name), ACL_GROUP_PREFIX))) {
        return REFUSE(why, "group '%s': write its name without Group:, wildcards or outer spaces",
                      name);
    }
    if (!json_is_array(members)) {
        return REFUSE(why, "group '%s': its members are not a list", name);
    }
    struct slice group = slice_str(arena_printf(&groups->arena, ACL_GROUP_PREFIX "%s", name));
    for (size_t i = 0; i < json_array_size(members); i++) {
        struct slice user = slice_str(json_string_value(json_array_get(members, i)));
        if (!is_exact_name(acl_principal_name(user, ACL_USER_PREFIX))) {
            return REFUSE(why,
                          "group '%s': member %zu is not like User:alice, without wildcards or "
                          "outer spaces",
                          name, i + 1);
        }
        acl_groups_add(groups, group, user);
    }
    return ERR_NONE;
}

enum err acl_groups_parse(struct slice text, struct acl_groups **out, struct buf *why)
{
    json_error_t error;
    json_t *root = json_loadb(text.len == 0 ? "" : (const char *)text.data, text.len,
                              JSON_REJECT_DUPLICATES, &error);
    *out = NULL;
    if (root == NULL) {
        return REFUSE(why, "invalid JSON in line %d: %s", error.line, error.text);
    }
    struct acl_groups *groups = acl_groups_new();
    enum err e = json_is_object(root) ? ERR_NONE : REFUSE(why, "it is not a JSON object");
    for (void *at = json_object_iter(root); at != NULL && e == ERR_NONE;
         at = json_object_iter_next(root, at)) {
        e = read_group(groups, json_object_iter_key(at), json_object_iter_value(at), why);
    }
    json_decref(root);
    if (e == ERR_NONE) {
        *out = groups;
    } else {
        acl_groups_free(groups);
    }
    return e;
}
