/* The answer to DescribeClientQuotas, by brokers and controllers alike; and entities as the
 * protocol names them. */
#ifndef METADATA_DESCRIBE_QUOTAS_H
#define METADATA_DESCRIBE_QUOTAS_H

#include "base/arena.h"
#include "metadata/security/quotas.h"
#include "proto/kafka/messages.h"

/* The part of an entity that has this name in the protocol: "user", "client-id", "ip"; NULL: there
 * is none. */
struct metadata_quota_part *metadata_quota_part_named(struct metadata_quota_entity *entity,
                                                      struct slice type);

/* Errors in the response: INVALID_REQUEST, UNSUPPORTED_VERSION (a type that is not known). */
void metadata_describe_quotas(const struct metadata_image *image,
                              const struct wire_describe_client_quotas_request *request,
                              struct arena *arena,
                              struct wire_describe_client_quotas_response *response);

#endif
