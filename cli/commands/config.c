/* craft config get, set, unset: settings of topics, brokers and groups, and the brokers' defaults.
 */
#include "cli/client/admin/configs.h"
#include "base/search.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- which resource ---- */

static const struct {
    const char *name;
    int8_t type;
    bool has_name;
    const char *of_name;
} kinds[] = {
    {"topic", METADATA_CONFIG_TOPIC, true, "NAME"},
    {"broker", METADATA_CONFIG_BROKER, true, "ID"},
    {"group", METADATA_CONFIG_GROUP, true, "NAME"},
    {"defaults", METADATA_CONFIG_BROKER, false, ""},
};

/* What the words say. */
struct target {
    struct configs_resource resource;
    const char *text;         /* for complaints: "topic clicks" */
    const char *const *items; /* the words behind it */
    int count;
};

static void read_target(struct cli *cli, struct target *out)
{
    const char *kind = cli->args.words[0];
    size_t i = 0;
    while (i < ARRAY_LEN(kinds) && strcmp(kind, kinds[i].name) != 0) {
        i++;
    }
    cli_require(cli, i < ARRAY_LEN(kinds),
                "settings are those of a topic, broker, group, or defaults, not \"%s\"", kind);
    int used = kinds[i].has_name ? 2 : 1;
    cli_require(cli, cli->args.word_count >= used, "%s %s is missing", kind, kinds[i].of_name);
    const char *name = kinds[i].has_name ? cli->args.words[1] : "";
    if (kinds[i].type == METADATA_CONFIG_BROKER && kinds[i].has_name) {
        (void)cli_id(cli, "broker", name);
    }
    *out = (struct target){
        .resource = {kinds[i].type, slice_str(name)},
        .text = arena_printf(&cli->arena, "%s%s%s", kind, name[0] == '\0' ? "" : " ", name),
        .items = cli->args.words + used,
        .count = cli->args.word_count - used};
}

#define ABOUT_RESOURCES \
    "RESOURCE is `topic NAME`, `broker ID`, `group NAME` or `defaults`, the cluster-wide\n" \
    "settings that brokers and topics inherit."

/* ---- get ---- */

static const struct table_column columns[] = {
    {"NAME", "name", TABLE_TEXT},           {"VALUE", "value", TABLE_TEXT},
    {"SOURCE", "source", TABLE_TEXT},       {"READ ONLY", "readOnly", TABLE_BOOL},
    {"MEANING", "description", TABLE_TEXT}, {0}};

static bool names(const struct target *target, struct slice name)
{
    return strings_contain((const char *const *)target->items, (size_t)target->count, name);
}

/* The settings of a resource: those that are named, or those that were set for it, or all. */
static void show(struct cli *cli, const struct target *target)
{
    bool with_docs = cli_has(cli, "docs");
    struct configs_question question = {
        .resources = &target->resource, .count = 1, .with_documentation = with_docs};
    const char *name = arena_str(&cli->arena, target->resource.name);
    const struct wire_describe_configs_response *response;
    name = name[0] == '\0' ? "defaults" : name;
    ask_need(cli, name, configs_describe(cli, name, &question, &response));
    int found = 0;
    for (int32_t i = 0; i < response->results->configs_count; i++) {
        const struct wire_describe_configs_response_results_configs *c =
            &response->results->configs[i];
        bool is_named = names(target, c->name);
        bool is_usual =
            target->count == 0 &&
            (cli_has(cli, "all") || c->config_source == configs_own_source(&target->resource));
        found += is_named;
        if (is_named || is_usual) {
            TABLE_ROW(&cli->out, c->name, c->is_sensitive ? SLICE_NULL : c->value,
                      configs_source(c->config_source), c->read_only, c->documentation);
        }
    }
    table_sort(&cli->out);
    if (!with_docs) {
        table_drop(&cli->out, cli->out.column_count - 1);
    }
    cli_print_rows(cli);
    if (found < target->count) {
        cli_complain(cli, "some of these settings do not exist");
    }
}

static void read_resource(struct cli *cli)
{
    cli->state = ARENA_NEW(&cli->arena, struct target);
    read_target(cli, cli->state);
}

static void get(struct cli *cli)
{
    show(cli, cli->state);
}

static const struct args_option get_options[] = {
    ARGS_FLAG("all", "include default values"),
    ARGS_FLAG("docs", "include each setting's description"),
    {0}};

const struct cli_verb cli_config_get = {
    .name = "config get",
    .words = "RESOURCE [SETTING…]",
    .uses = CLI_USES_CONTROLLERS,
    .about = "Shows settings and their sources",
    .more = ABOUT_RESOURCES "\nWithout a setting's name it shows the dynamic overrides.",
    .examples = "craft config get topic clicks {B}\n"
                "craft config get broker 1 --all --docs {B}\n"
                "craft config get topic clicks retention.ms --format tsv {B}",
    .options = get_options,
    .columns = columns,
    .check = read_resource,
    .ask = get,
};

/* ---- set, unset ---- */

struct change {
    struct target target;
    struct configs_changes configs;
};

static void read_change(struct cli *cli, bool sets)
{
    struct change *change = cli->state = ARENA_NEW(&cli->arena, struct change);
    struct target *target = &change->target;
    read_target(cli, target);
    change->configs = (struct configs_changes){.resource = target->resource,
                                               .validate_only = cli_has(cli, "validate-only")};
    cli_require(cli, target->count > 0, sets ? "NAME=VALUE is missing" : "SETTING is missing");
    for (int i = 0; i < target->count; i++) {
        struct slice name = slice_str(target->items[i]);
        struct slice value = SLICE_NULL;
        cli_require(cli, !sets || args_pair(target->items[i], &name, &value),
                    "\"%s\" is not NAME=VALUE", target->items[i]);
        configs_add(&change->configs, name, value, &cli->arena);
    }
}

static void read_set(struct cli *cli)
{
    read_change(cli, true);
}

static void read_unset(struct cli *cli)
{
    read_change(cli, false);
}

static void change(struct cli *cli)
{
    const struct change *it = cli->state;
    configs_alter(cli, it->target.text, &it->configs);
    printf("%s %s\n", it->configs.validate_only ? "valid for" : "changed", it->target.text);
}

static const struct args_option change_options[] = {
    ARGS_FLAG("validate-only", "validate the change without applying it"), {0}};

const struct cli_verb cli_config_set = {
    .name = "config set",
    .words = "RESOURCE SETTING=VALUE…",
    .words_min = 1,
    .words_max = CLI_WORDS_ANY,
    .uses = CLI_USES_CONTROLLERS | CLI_DESTROYS,
    .about = "Changes settings atomically",
    .more = ABOUT_RESOURCES,
    .examples = "craft config set topic clicks retention.ms=86400000 cleanup.policy=compact {B}\n"
                "craft config set defaults log.retention.ms=86400000 --validate-only {B}",
    .options = change_options,
    .check = read_set,
    .ask = change,
};

const struct cli_verb cli_config_unset = {
    .name = "config unset",
    .words = "RESOURCE SETTING…",
    .words_min = 1,
    .words_max = CLI_WORDS_ANY,
    .uses = CLI_USES_CONTROLLERS | CLI_DESTROYS,
    .about = "Resets settings to their defaults",
    .more = ABOUT_RESOURCES,
    .examples = "craft config unset topic clicks retention.ms {B}",
    .options = change_options,
    .check = read_unset,
    .ask = change,
};

/* ---- the settings of a topic, for short ---- */

static void topic_configs(struct cli *cli)
{
    struct target target = {.resource = {METADATA_CONFIG_TOPIC, slice_str(cli->args.words[0])},
                            .items = cli->args.words + 1,
                            .count = cli->args.word_count - 1};
    show(cli, &target);
}

const struct cli_verb cli_topic_configs = {
    .name = "topic configs",
    .words = "NAME [SETTING…]",
    .about = "Shows a topic's settings and their sources",
    .examples = "craft topic configs clicks --all {B}",
    .options = get_options,
    .columns = columns,
    .ask = topic_configs,
};
