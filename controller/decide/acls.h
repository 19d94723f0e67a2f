/* ACLs come and go (KIP-50, KIP-290, KIP-1276).
 *
 * Who has no authorizer is answered before: ACLs that nobody asks are not to be written. */
#ifndef CONTROLLER_DECIDE_ACLS_H
#define CONTROLLER_DECIDE_ACLS_H

#include "controller/decide/decision.h"
#include "proto/kafka/messages.h"

/* Answers each by itself; the records are one batch. One that is there already succeeds without a
 * record. Per ACL: INVALID_REQUEST (not a type that can be stored, an empty name, a principal
 * without a type, a network that is none), UNSUPPORTED_VERSION (the finalized metadata.version does
 * not know it), POLICY_VIOLATION (more than DECIDE_RECORDS_MAX). */
void decide_create_acls(const struct decide_input *in,
                        const struct wire_create_acls_request *request, struct decision *out);

/* The same for the ACLs of a mirror's source, where older releases have accepted an empty host. */
void decide_copy_acls(const struct decide_input *in, const struct wire_create_acls_request *request,
                      struct decision *out);

/* Answers each filter with what it has removed; what two of them have is removed once.
 * INVALID_REQUEST: a filter that has no meaning; for all of them: more than DECIDE_RECORDS_MAX. */
void decide_delete_acls(const struct decide_input *in,
                        const struct wire_delete_acls_request *request, struct decision *out);

#endif
