/* AlterClientQuotas (KIP-546). */
#ifndef CONTROLLER_DECIDE_QUOTAS_H
#define CONTROLLER_DECIDE_QUOTAS_H

#include "controller/decide/decision.h"
#include "proto/kafka/messages.h"

/* Answers each entity by itself, all or nothing of it. Per entity: INVALID_REQUEST (no such kind of
 * entity or quota, a value that is none, a quota named twice, an address together with others or
 * that is none), UNSUPPORTED_VERSION (the finalized metadata.version does not know quotas). */
void decide_alter_quotas(const struct decide_input *in,
                         const struct wire_alter_client_quotas_request *request,
                         struct decision *out);

#endif
