/* What the files of the guard share; see pass.h. */
#include "security/acl/pass.h"

#include "proto/kafka/field.h"

static struct acl_question on_cluster(int8_t operation)
{
    return (struct acl_question){operation, METADATA_RESOURCE_CLUSTER,
                                 slice_str(METADATA_CLUSTER_NAME)};
}

bool acl_is_met(struct acl_guard *guard, const struct acl_request *r, const struct acl_need *need,
                struct slice name)
{
    struct acl_question question = need->type == METADATA_RESOURCE_CLUSTER
                                       ? on_cluster(need->operation)
                                       : (struct acl_question){need->operation, need->type, name};
    struct acl_question other = on_cluster(need->or_cluster);
    if (need->or_cluster != 0 && acl_guard_may(guard, r, &other, false)) {
        return true;
    }
    return acl_guard_may(guard, r, &question, need->way != ACL_LEFT_OUT);
}

struct acl_path acl_path_of(const char *names)
{
    struct acl_path path = {.count = 0};
    while (true) {
        size_t len = strcspn(names, ".");
        ASSERT(path.count < ACL_PATH_WORDS && len < sizeof path.words[0]);
        memcpy(path.words[path.count], names, len);
        path.words[path.count++][len] = '\0';
        if (names[len] == '\0') {
            return path;
        }
        names += len + 1;
    }
}
