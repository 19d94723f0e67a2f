/* kafka-configs: what its actions share. */
#ifndef CLI_KAFKA_CONFIGS_TOOL_H
#define CLI_KAFKA_CONFIGS_TOOL_H

#include "cli/client/admin/configs.h"
#include "cli/kafka/tool.h"
#include "cli/client/admin/quotas.h"

/* What Kafka calls the kinds of resources. */
struct kind {
    const char *name;     /* of --entity-type */
    const char *option;   /* --topic NAME for short */
    const char *defaults; /* --broker-defaults for short */
    int8_t type;          /* METADATA_CONFIG_…; 0: it has quotas */
    int8_t source;        /* of values that were set for it */
};

/* What cli->state is. */
struct configs_tool {
    const struct kind *kind;
    const char *name;               /* NULL: all of the kind; "": the default */
    struct quota_query quotas;      /* of users, clients and addresses */
    struct configs_changes changes; /* of --alter */
};

/* "topic" of "topics". */
struct slice configs_tool_singular(const struct kind *kind);

/* Was this value set for the resource itself? */
bool configs_tool_is_own(const struct kind *kind, struct slice name,
                         const struct wire_describe_configs_response_results_configs *config);

/* Whether a setting's name is that of a password for SCRAM. */
bool configs_tool_is_credential(struct slice name);

/* What Kafka's tool says when it is done. */
void configs_tool_say_altered(const struct configs_tool *tool);

/* Shows or changes the passwords of users, for SCRAM (configs_users.c). */
void configs_tool_users(struct cli *cli);

/* The settings of a resource. */
const struct wire_describe_configs_response_results *configs_tool_ask(struct cli *cli,
                                                                      struct slice name);

#endif
