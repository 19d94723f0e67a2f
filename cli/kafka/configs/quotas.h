/* kafka-configs for users, clients and addresses: their quotas. */
#ifndef CLI_KAFKA_CONFIGS_QUOTAS_H
#define CLI_KAFKA_CONFIGS_QUOTAS_H

#include "cli/client/admin/configs.h"
#include "cli/client/admin/quotas.h"

/* What --describe shows of the entities that the query names. */
void configs_quotas_describe(struct cli *cli, const struct quota_query *query);

/* Sets and removes quotas, in one request. */
void configs_quotas_alter(struct cli *cli, const struct metadata_quota_entity *entity,
                          const struct configs_changes *given);

#endif
