/* See subcommand.h. */
#include "cli/kafka/subcommand.h"

#include "base/text.h"

/* "--config/-c" */
static const char *spelling(struct cli *cli, struct slice name)
{
    const struct args_option *row = cli->verb->options;
    while (slice_cmp(args_name(row), name) != 0) {
        row++;
    }
    const char *second = row->name + name.len;
    return arena_printf(&cli->arena, "--%.*s%s%s", SLICE_ARG(name), *second == ',' ? "/-" : "",
                        second + (*second == ','));
}

void subcommand_require(struct cli *cli, const char *options)
{
    struct slice rest = slice_str(options);
    struct slice name;
    while (text_item(&rest, ',', &name)) {
        cli_require(cli, cli_has(cli, arena_str(&cli->arena, name)), "%sargument %s is required",
                    cli->verb->more, spelling(cli, name));
    }
}

void subcommand_allow_one(struct cli *cli, const char *options)
{
    struct slice first = SLICE_NULL;
    for (int i = 0; i < cli->args.given_count; i++) {
        struct slice name = args_name(cli->args.given[i].option);
        if (!tool_lists(options, name)) {
            continue;
        }
        if (!slice_is_null(first) && !slice_eq(first, name)) {
            cli_misuse(cli, "%sargument %s: not allowed with argument %s", cli->verb->more,
                       spelling(cli, name), spelling(cli, first));
        }
        first = name;
    }
}

void subcommand_require_one(struct cli *cli, const char *options)
{
    struct slice rest = slice_str(options);
    struct slice name;
    const char *names = "";
    while (text_item(&rest, ',', &name)) {
        names = arena_printf(&cli->arena, "%s %s", names, spelling(cli, name));
    }
    cli_require(cli, tool_count(cli, options) > 0, "%sone of the arguments%s is required",
                cli->verb->more, names);
    subcommand_allow_one(cli, options);
}

static const struct subcommand *find(struct cli *cli, const struct subcommand *commands)
{
    const char *names = "";
    cli_require(cli, cli->args.word_count > 0, "%stoo few arguments", cli->verb->more);
    for (const struct subcommand *row = commands; row->name != NULL; row++) {
        if (strcmp(cli->args.words[0], row->name) == 0) {
            return row;
        }
        names =
            arena_printf(&cli->arena, "%s%s '%s'", names, row == commands ? "" : ",", row->name);
    }
    cli_misuse(cli, "%sinvalid choice: '%s' (choose from%s)", cli->verb->more, cli->args.words[0],
               names);
}

void subcommand_check(struct cli *cli, const struct subcommand *commands, const char *common)
{
    const char *usage = cli->verb->more;
    const struct subcommand *command = find(cli, commands);
    for (int i = 0; i < cli->args.given_count; i++) {
        struct slice name = args_name(cli->args.given[i].option);
        cli_require(cli, tool_lists(common, name) || tool_lists(command->options, name),
                    "%sunrecognized arguments: '--%.*s'", usage, SLICE_ARG(name));
    }
    cli_require(cli, cli->args.word_count == 1, "%sunrecognized arguments: '%s'", usage,
                cli->args.words[cli->args.word_count > 1]);
    subcommand_require(cli, command->required);
}

void subcommand_run(struct cli *cli, const struct subcommand *commands)
{
    find(cli, commands)->run(cli);
}
