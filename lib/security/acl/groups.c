/* The groups of each user, and their text; see groups.h. */
#include "security/acl/groups.h"

#include <ctype.h>
#include <jansson.h>

#include "base/arena.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/ref.h"
#include "base/text.h"
#include "metadata/security/acls.h"

#define REFUSE(why, ...) (buf_printf(why, __VA_ARGS__), ERR_CONFIG)

struct membership {
    struct acl_principals groups; /* of the user; this one is the first */
    struct slice user;
};

struct acl_groups {
    struct ref ref;
    struct map by_user; /* of struct membership */
    struct map names;   /* of struct slice, by the group's principal */
    struct arena arena;
};

struct acl_groups *acl_groups_new(void)
{
    struct acl_groups *groups = MEM_NEW(struct acl_groups);
    ref_init(&groups->ref);
    return groups;
}

struct acl_groups *acl_groups_ref(struct acl_groups *groups)
{
    ref_get(&groups->ref);
    return groups;
}

void acl_groups_free(struct acl_groups *groups)
{
    if (groups != NULL && ref_put(&groups->ref)) {
        map_fini(&groups->by_user);
        map_fini(&groups->names);
        arena_fini(&groups->arena);
        mem_free(groups);
    }
}

static struct acl_principals *add(struct acl_groups *groups, struct slice group, struct slice user)
{
    struct membership *first = ARENA_NEW(&groups->arena, struct membership);
    first->user = arena_dup(&groups->arena, user);
    first->groups.principal = group;
    first->groups.next = map_put(&groups->by_user, first->user, first);
    return &first->groups;
}

void acl_groups_add(struct acl_groups *groups, struct slice group, struct slice user)
{
    (void)add(groups, group, user);
}

const struct acl_principals *acl_groups_of(const struct acl_groups *groups, struct slice user)
{
    return groups == NULL ? NULL : map_get(&groups->by_user, user);
}

/* ---- groups that a file leaves out ---- */

static struct slice add_name(struct acl_groups *groups, struct slice group)
{
    struct slice *name = ARENA_NEW(&groups->arena, struct slice);
    *name = arena_dup(&groups->arena, group);
    map_put(&groups->names, *name, name);
    return *name;
}

static bool has(const struct acl_groups *groups, struct slice group)
{
    return map_get(&groups->names, group) != NULL;
}

bool acl_groups_are_all_in(const struct acl_groups *groups, const struct acl_groups *next)
{
    size_t at = 0;
    for (const struct slice *name; (name = map_next(&groups->names, &at)) != NULL;) {
        if (!has(next, *name)) {
            return false;
        }
    }
    return true;
}

void acl_groups_keep_denies(struct acl_groups *groups, const struct acl_groups *old)
{
    size_t at = 0;
    for (const struct membership *m; (m = map_next(&old->by_user, &at)) != NULL;) {
        for (const struct acl_principals *of = &m->groups; of != NULL; of = of->next) {
            if (!has(groups, of->principal)) {
                add(groups, arena_dup(&groups->arena, of->principal), m->user)->only_denies = true;
            }
        }
    }
    at = 0;
    for (const struct slice *name; (name = map_next(&old->names, &at)) != NULL;) {
        if (!has(groups, *name)) {
            (void)add_name(groups, *name);
        }
    }
}

struct slice acl_groups_lacked_by_deny(const struct acl_groups *groups,
                                       const struct acl_groups *among,
                                       const struct metadata_image *image)
{
    struct metadata_iter it = metadata_acls_of(image, slice_str(ACL_GROUP_PREFIX));
    const struct metadata_stored_acl *stored;
    while ((stored = metadata_acl_next(&it)) != NULL &&
           !slice_is_null(text_behind(stored->acl.principal, ACL_GROUP_PREFIX))) {
        struct slice group = stored->acl.principal;
        if (stored->acl.permission == METADATA_PERMISSION_DENY && !has(groups, group) &&
            (among == NULL || has(among, group))) {
            return group;
        }
    }
    return SLICE_NULL;
}

/* ---- the text ---- */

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
        !slice_is_null(text_behind(slice_str(name), ACL_GROUP_PREFIX))) {
        return REFUSE(why, "group '%s': write its name without Group:, wildcards or outer spaces",
                      name);
    }
    if (!json_is_array(members)) {
        return REFUSE(why, "group '%s': its members are not a list", name);
    }
    struct slice group =
        add_name(groups, slice_str(arena_printf(&groups->arena, ACL_GROUP_PREFIX "%s", name)));
    for (size_t i = 0; i < json_array_size(members); i++) {
        struct slice user = slice_str(json_string_value(json_array_get(members, i)));
        if (!is_exact_name(text_behind(user, ACL_USER_PREFIX))) {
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
