/* What the actions of kafka-configs share; see tool.h. */
#include "cli/kafka/configs/tool.h"

#include <stdio.h>

struct slice configs_tool_singular(const struct kind *kind)
{
    return slice_of(kind->name, strlen(kind->name) - 1);
}

bool configs_tool_is_own(const struct kind *kind, struct slice name,
                         const struct wire_describe_configs_response_results_configs *config)
{
    bool is_default = kind->type == METADATA_CONFIG_BROKER && name.len == 0;
    return config->config_source == (is_default ? SETTINGS_SOURCE_CLUSTER : kind->source);
}

bool configs_tool_is_credential(struct slice name)
{
    return name.len > 6 && memcmp(name.data, "SCRAM-", 6) == 0;
}

void configs_tool_say_altered(const struct configs_tool *tool)
{
    if (tool->name != NULL && tool->name[0] != '\0') {
        printf("Completed updating config for %.*s %s.\n",
               SLICE_ARG(configs_tool_singular(tool->kind)), tool->name);
    } else {
        printf("Completed updating default config for %s in the cluster.\n", tool->kind->name);
    }
}

const struct wire_describe_configs_response_results *configs_tool_ask(struct cli *cli,
                                                                      struct slice name)
{
    const struct configs_tool *tool = cli->state;
    struct configs_resource resource = {tool->kind->type, name};
    struct configs_question question = {.resources = &resource, .count = 1, .with_synonyms = true};
    const struct wire_describe_configs_response *response;
    enum err e = configs_describe(cli, tool->kind->name, &question, &response);
    ask_need(cli, NULL, tool->name == NULL && cli_has(cli, "describe") ? ERR_NONE : e);
    ask_need_most(cli, "settings", e);
    return e == ERR_NONE ? response->results
                         : ARENA_NEW(&cli->arena, struct wire_describe_configs_response_results);
}
