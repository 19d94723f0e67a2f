/* One question about a request; see guard.h. The rest of the guard is in enter.c, answer.c and
 * refuse.c. */
#include "security/acl/guard.h"

static void tell_denied(const struct acl_guard *guard, const struct acl_request *r,
                        const struct acl_question *question)
{
    if (guard->denied != NULL) {
        struct acl_denial denial = {&r->client, r->api, question->operation, question->type,
                                    question->name};
        guard->denied(guard->arg, &denial);
    }
}

bool acl_guard_may(struct acl_guard *guard, const struct acl_request *r,
                   const struct acl_question *question, bool told)
{
    if (guard->authorizer == NULL || acl_may(guard->authorizer, r->image, &r->client, question)) {
        return true;
    }
    if (told) {
        tell_denied(guard, r, question);
    }
    return false;
}
