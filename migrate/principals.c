/* See principals.h. */
#include "migrate/principals.h"

#include "base/text.h"
#include "metadata/settings/rows.h"
#include "migrate/tree/support.h"
#include "security/acl/groups.h"
#include "security/sasl/ldap_bind.h"
#include "security/security.h"

/* With or without a listener's prefix. */
static bool has_setting(const struct migrate_broker *broker, const char *name)
{
    for (size_t i = 0; i < broker->lines.count; i++) {
        const struct settings_line *line = &broker->lines.items[i];
        const struct setting *row = settings_find_prefixed(SETTINGS_SERVER, slice_str(line->name));
        if (row != NULL && strcmp(row->name, name) == 0 && line->value[0] != '\0') {
            return true;
        }
    }
    return false;
}

static bool is_group(struct slice principal)
{
    return !slice_is_null(text_behind(principal, ACL_GROUP_PREFIX));
}

/* A name with '=' is taken for the subject of a certificate. */
static bool is_misspelled_user(struct slice principal)
{
    struct slice name = text_behind(principal, ACL_USER_PREFIX);
    return name.len > 0 && !sasl_ldap_is_name(name) && memchr(name.data, '=', name.len) == NULL &&
           !slice_eq_str(principal, METADATA_ACL_EVERYBODY) &&
           !slice_eq_str(principal, SECURITY_ANONYMOUS);
}

/* Null: no ACL has such a principal. */
static struct slice describe(const struct metadata_image *image, bool (*matches)(struct slice),
                             struct arena *arena)
{
    struct metadata_iter it = metadata_acls(image);
    struct slice example = SLICE_NULL;
    size_t count = 0;
    for (const struct metadata_stored_acl *stored; (stored = metadata_acl_next(&it)) != NULL;) {
        if (matches(stored->acl.principal)) {
            example = stored->acl.principal;
            count++;
        }
    }
    return count == 0 ? SLICE_NULL
                      : slice_str(arena_printf(arena, "ACLs for principals such as %.*s (%zu)",
                                               SLICE_ARG(example), count));
}

void migrate_check_principals(const struct metadata_image *image,
                              const struct migrate_broker *broker, const char *ignored,
                              struct migrate_findings *findings)
{
    struct arena arena = {0};
    struct slice groups = describe(image, is_group, &arena);
    struct slice users = describe(image, is_misspelled_user, &arena);
    if (groups.len > 0 && !has_setting(broker, ACL_GROUPS_SETTING)) {
        migrate_find(findings, MIGRATE_NOTE, groups,
                     "they allow and deny nothing unless " ACL_GROUPS_SETTING " is set");
    }
    if (users.len > 0 && has_setting(broker, "craft.sasl.ldap.urls")) {
        migrate_find_unsupported(findings, users, "ldap-names",
                                 "a user of LDAP has a name of lower-case letters, digits and ._-, "
                                 "so these ACLs would miss it. Write them with that spelling",
                                 ignored);
    }
    arena_fini(&arena);
}
