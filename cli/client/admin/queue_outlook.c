/* See queue_outlook.h. */
#include "cli/client/admin/queue_outlook.h"

#include "cli/client/admin/configs.h"
#include "cli/client/admin/features.h"
#include "cli/client/admin/groups.h"
#include "metadata/defaults.h"

void queue_outlook(struct cli *cli, const struct health_facts *facts, struct health_report *report)
{
    client_restart_clock(cli);
    if (!health_has_queues(facts) ||
        features_finalized(features_ask(cli, CLIENT_ANY), slice_str(METADATA_DEFAULTS_FEATURE)) >=
            METADATA_DEFAULTS_LEVEL_QUEUES) {
        return;
    }
    struct slice share = slice_str("share");
    struct group_list list = {.types = &share, .type_count = 1};
    enum err e = group_list(cli, &list);
    struct configs_resource *groups =
        ARENA_ARRAY(&cli->arena, (size_t)list.count, struct configs_resource);
    for (int32_t i = 0; i < list.count; i++) {
        groups[i] = (struct configs_resource){METADATA_CONFIG_GROUP, list.items[i].name};
    }
    const struct wire_describe_configs_response *settings =
        &(struct wire_describe_configs_response){0};
    if (e == ERR_NONE && list.count > 0) {
        client_restart_clock(cli);
        e = configs_describe(cli, NULL, &(struct configs_question){groups, .count = list.count},
                             &settings);
    }
    health_outlook_of_queues(e == ERR_NONE ? settings : NULL, report);
}
