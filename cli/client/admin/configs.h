/* Settings that a cluster stores: of topics, brokers, groups, and the defaults of all brokers. */
#ifndef CLI_CLIENT_ADMIN_CONFIGS_H
#define CLI_CLIENT_ADMIN_CONFIGS_H

#include "cli/client/cluster.h"
#include "metadata/settings/config_change.h"
#include "metadata/settings/settings.h"

struct configs_resource {
    int8_t type;       /* METADATA_CONFIG_… */
    struct slice name; /* "" with METADATA_CONFIG_BROKER: the default of all brokers */
};

struct configs_question {
    const struct configs_resource *resources;
    int32_t count;
    bool with_synonyms;
    bool with_documentation;
    struct slice *only; /* the name of one setting; NULL: all */
};

/* All settings of the resources, which must not be of different brokers: those of a broker are
 * asked from itself. `about` is the resource if it is one. Errors: of ask_try() (NOT_FOUND: there
 * is no such broker); the answer has the resources in the order of the question. */
enum err configs_describe(struct cli *cli, const char *about,
                          const struct configs_question *question,
                          const struct wire_describe_configs_response **out) MUST_USE;

/* "topic", "broker", "defaults", …: where a value comes from; the number is Kafka's. */
const char *configs_source(int8_t source);

/* The source of a value that was set for this resource. */
int8_t configs_own_source(const struct configs_resource *resource);

struct configs_changes {
    struct configs_resource resource;
    struct wire_incremental_alter_configs_request_resources_configs *items;
    int32_t count;
    bool validate_only;
};

/* Sets a value; null: takes the setting back. */
void configs_add(struct configs_changes *changes, struct slice name, struct slice value,
                 struct arena *arena);

/* Says on stderr if the node that has just accepted this setting is craft, and will not apply it.
 */
void configs_warn_of_no_effect(struct cli *cli, int8_t resource_type, struct slice name);

/* All or nothing; or the command ends. `about` names the resource. */
void configs_alter(struct cli *cli, const char *about, const struct configs_changes *changes);

/* One setting of a topic, a broker, or "": all brokers. */
struct configs_key {
    int8_t type;
    const char *resource;
    const char *name;
};

/* The value that is stored for the resource itself; empty: none. Errors: of configs_describe(). */
enum err configs_get(struct cli *cli, struct configs_key key, struct slice *out) MUST_USE;

/* `op` is an enum metadata_config_op. Errors: of ask_try(). */
enum err configs_change(struct cli *cli, struct configs_key key, int8_t op,
                        struct slice value) MUST_USE;

/* The names of the client metrics subscriptions (KIP-714), in the broker's order, with NULL at the
 * end; or the command ends. */
const char **configs_list_subscriptions(struct cli *cli);

#endif
