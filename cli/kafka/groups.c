/* kafka-groups: lists the groups of all types. */
#include <stdio.h>

#include "base/text.h"
#include "cli/client/admin/groups.h"
#include "cli/kafka/tool.h"

enum { WIDTH_MIN = 20 };

/* As Kafka prints them. */
static const char *const types[] = {"Classic", "Consumer", "Share", "Streams"};

/* NULL: there is no such type. */
static const char *type_of(struct slice name)
{
    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        if (text_eq_any_case(name, slice_str(types[i]))) {
            return types[i];
        }
    }
    return NULL;
}

static bool is_wanted(const struct cli *cli, const struct group_listing *group)
{
    const char *type = cli_has(cli, "share")     ? "share"
                       : cli_has(cli, "streams") ? "streams"
                                                 : cli_text(cli, "group-type");
    const char *protocol = cli_text(cli, "protocol");
    if (cli_has(cli, "consumer")) {
        return group->protocol_type.len == 0 || slice_eq_str(group->protocol_type, "consumer");
    }
    return (type == NULL || type_of(slice_str(type)) == type_of(group->type)) &&
           (protocol == NULL || slice_eq_str(group->protocol_type, protocol));
}

static void list(struct cli *cli)
{
    struct group_list groups = {0};
    ask_need_most(cli, "groups", group_list(cli, &groups));
    size_t longest = WIDTH_MIN;
    for (const struct group_listing *g = groups.items; g < groups.items + groups.count; g++) {
        if (is_wanted(cli, g)) {
            longest = max_size(longest, max_size(g->name.len, g->protocol_type.len));
        }
    }
    int width = (int)longest;
    printf("%-*s %-*s %-*s\n", width, "GROUP", width, "TYPE", width, "PROTOCOL");
    for (const struct group_listing *g = groups.items; g < groups.items + groups.count; g++) {
        const char *type = type_of(g->type);
        if (is_wanted(cli, g)) {
            printf("%-*.*s %-*s %-*.*s \n", width, SLICE_ARG(g->name), width,
                   type == NULL ? "" : type, width, SLICE_ARG(g->protocol_type));
        }
    }
}

static void check(struct cli *cli)
{
    const char *type = cli_text(cli, "group-type");
    cli_require(cli, cli_has(cli, "bootstrap-server"),
                "Missing required option(s) [bootstrap-server]");
    cli_require(cli, cli_has(cli, "list"), "Command must include exactly one action: --list.");
    cli_require(cli, type == NULL || type_of(slice_str(type)) != NULL,
                "--group-type must be a valid group type.");
    tool_allow(cli, "consumer", "group-type,protocol,share,streams");
    tool_allow(cli, "share", "group-type,protocol,streams");
    tool_allow(cli, "streams", "group-type,protocol");
}

static void complain(struct cli *cli, const char *about, enum err e, const char *text)
{
    (void)cli;
    (void)about;
    printf("Error while executing groups command : %s\n", text == NULL ? tool_error_text(e) : text);
}

static const struct args_option options[] = {
    ARGS_TEXT("bootstrap-server", "SERVERS", "host:port,… of brokers"),
    ARGS_TEXT("command-config", "FILE", "a client properties file"),
    ARGS_FLAG("list", "list groups"),
    ARGS_TEXT("group-type", "TYPE", "only this type: classic, consumer, share or streams"),
    ARGS_TEXT("protocol", "PROTOCOL", "only this protocol type, such as connect"),
    ARGS_FLAG("consumer", "only consumer groups, of either protocol"),
    ARGS_FLAG("share", "only share groups"),
    ARGS_FLAG("streams", "only streams groups"),
    {0}};

const struct cli_verb kafka_groups = {
    .name = "kafka-groups",
    .about = "Lists the groups of all types",
    .options = options,
    .check = check,
    .ask = list,
    .complain = complain,
};
