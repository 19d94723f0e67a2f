/* See shows.h. */
#include "security/acl/shows.h"

#include "security/acl/pass.h"

static bool judges_names(const struct acl_need *need, const char *names)
{
    return need->names == NULL || names == NULL
               ? need->names == names && need->way == ACL_WHOLE
               : strcmp(need->names, names) == 0 &&
                     (need->way == ACL_LEFT_OUT || need->way == ACL_HANDLER);
}

bool acl_guard_shows(struct acl_guard *guard, const struct acl_request *r, const char *names,
                     struct slice name)
{
    size_t count;
    const struct acl_need *needs = acl_needs_of(r->api, &count);
    int found = 0;
    for (size_t i = 0; i < count; i++) {
        const struct acl_need *need = &needs[i];
        if (!judges_names(need, names) || (need->when != NULL && !need->when->holds(guard, r))) {
            continue;
        }
        found++;
        if (!acl_is_met(guard, r, need, names == NULL ? slice_str(METADATA_CLUSTER_NAME) : name)) {
            return false;
        }
    }
    ASSERT(found > 0); /* what no row is about is for nobody */
    return true;
}
