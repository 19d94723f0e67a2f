/* See queue_outlook.h. */
#include "cli/client/admin/queue_outlook.h"

#include "cli/client/admin/configs.h"
#include "cli/client/admin/features.h"
#include "cli/client/admin/groups.h"
#include "metadata/defaults.h"
#include "metadata/metadata.h"

/* Returns the settings of all share groups; NULL: not all can be read. */
static const struct wire_describe_configs_response *describe_queues(struct cli *cli)
{
    static const struct wire_describe_configs_response none = {0};
    struct slice share = slice_str("share");
    struct group_list list = {.types = &share, .type_count = 1};
    enum err e = client_asks_controllers(cli) ? ERR_UNSUPPORTED : group_list(cli, &list);
    struct configs_resource *groups =
        ARENA_ARRAY(&cli->arena, (size_t)list.count, struct configs_resource);
    for (int32_t i = 0; i < list.count; i++) {
        groups[i] = (struct configs_resource){METADATA_CONFIG_GROUP, list.items[i].name};
    }
    const struct wire_describe_configs_response *settings = &none;
    client_restart_clock(cli);
    if (e == ERR_NONE && list.count > 0) {
        e = configs_describe(cli, NULL, &(struct configs_question){groups, .count = list.count},
                             &settings);
    }
    if (e == ERR_NONE) {
        e = wire_error(&wire_msg_describe_configs_response, settings, true, &(struct slice){0});
    }
    return e == ERR_NONE ? settings : NULL;
}

static bool has_level(struct cli *cli, const char *feature, int16_t level)
{
    return features_finalized(features_ask(cli, CLIENT_ANY), slice_str(feature)) >= level;
}

void queue_outlook(struct cli *cli, const struct health_facts *facts, struct health_report *report)
{
    client_restart_clock(cli);
    if (health_has_queues(facts) &&
        !has_level(cli, METADATA_DEFAULTS_FEATURE, METADATA_DEFAULTS_LEVEL_QUEUES)) {
        health_outlook_of_queues(describe_queues(cli), report);
    }
}

/* Does the request take the cluster below a level that it has? */
static bool ends(struct cli *cli, const struct wire_update_features_request *request,
                 const char *feature, int16_t level)
{
    bool is_below = false;
    for (int32_t i = 0; i < request->feature_updates_count; i++) {
        is_below |= slice_eq_str(request->feature_updates[i].feature, feature) &&
                    request->feature_updates[i].max_version_level < level;
    }
    return is_below && has_level(cli, feature, level);
}

/* Says what a group loses with a default, unless it has its own value. */
static bool warn_unless_set(struct cli *cli,
                            const struct wire_describe_configs_response_results *group,
                            const char *setting, const char *effect)
{
    bool is_lossy = health_setting_of(group, setting).source == SETTINGS_SOURCE_DEFAULT;
    if (is_lossy) {
        cli_say(cli, "share group %.*s would %s", SLICE_ARG(group->resource_name), effect);
    }
    return is_lossy;
}

/* The effects follow from the rules of queue_partition_configure(). */
void queue_check_downgrade(struct cli *cli, const struct wire_update_features_request *request)
{
    bool ends_letters = ends(cli, request, METADATA_SHARE_FEATURE, 2);
    bool ends_queues =
        ends(cli, request, METADATA_DEFAULTS_FEATURE, METADATA_DEFAULTS_LEVEL_QUEUES);
    bool ends_all = ends(cli, request, METADATA_DEFAULTS_FEATURE, 1);
    struct configs_key state = {METADATA_CONFIG_TOPIC, "__share_group_state", "cleanup.policy"};
    if (ends_all) {
        cli_say(cli, "warning: level 0 ends syncs and the minimum ISR of 2, unless they are set");
    }
    if (cli_has(cli, "unsafe") || !(ends_letters || ends_queues || ends_all) ||
        configs_get(cli, state, &(struct slice){0}) == ERR_UNKNOWN_TOPIC_OR_PARTITION) {
        return;
    }
    bool has_feature = has_level(cli, METADATA_SHARE_FEATURE, 2);
    const struct wire_describe_configs_response *groups = describe_queues(cli);
    if (groups == NULL) {
        cli_fail(cli, "the check of share groups needs --bootstrap-server, all brokers, and "
                      "DESCRIBE_CONFIGS on the groups; --unsafe lowers the levels without it");
    }
    bool is_lossy = false;
    for (int32_t i = 0; i < groups->results_count; i++) {
        const struct wire_describe_configs_response_results *g = &groups->results[i];
        bool has_letters =
            has_feature && health_setting_of(g, "errors.deadletterqueue.topic.name").value.len > 0;
        is_lossy |= has_letters && ends_letters &&
                    warn_unless_set(cli, g, "", "skip rejected records without a letter");
        is_lossy |= has_letters && ends_queues &&
                    warn_unless_set(cli, g, "errors.deadletterqueue.copy.record.enable",
                                    "lose its letters' values");
        is_lossy |= !has_letters && ends_all &&
                    warn_unless_set(cli, g, "share.delivery.count.limit", "drop failing records");
        is_lossy |=
            ends_queues && warn_unless_set(cli, g, "share.isolation.level", "get aborted records");
    }
    if (is_lossy) {
        cli_fail(cli, "nothing was changed; --unsafe lowers the levels anyway");
    }
}
