/* Refusals; see refuse.h. */
#include "controller/api/refuse.h"

#include "security/acl/guard.h"

/* For people, where a response has room for it; null: the usual sentence. */
static struct slice text_of(enum err e)
{
    if (e == ERR_NOT_CONTROLLER) {
        return slice_str("This is not the active controller.");
    }
    if (e == ERR_POLICY_VIOLATION) {
        return slice_str("The request is too large to be written at once; split it.");
    }
    return SLICE_NULL;
}

void *controller_refuse(const struct rpc *rpc, enum err e)
{
    return controller_refuse_with(rpc, e, text_of(e));
}

void *controller_refuse_with(const struct rpc *rpc, enum err e, struct slice text)
{
    struct acl_request asks = {.api = rpc->header.api_key,
                               .version = rpc->header.api_version,
                               .body = (void *)(uintptr_t)rpc->body,
                               .arena = controller_rpc_arena(rpc)};
    struct acl_refusal refusal = {.error = e, .text = text};
    return acl_refuse(&asks, &refusal);
}
