/* craft dev: hands over to craft-dev, the program beside this one that holds both daemons. */
#include <unistd.h>

#include "cli/frame/programs.h"

static void add_option(struct cli *cli, const char *name, const char **argv, int *argc)
{
    for (const char **at = cli_texts(cli, name); *at != NULL; at++) {
        argv[(*argc)++] = arena_printf(&cli->arena, "--%s", name);
        if ((*at)[0] != '\0') {
            argv[(*argc)++] = *at;
        }
    }
}

static void run_dev(struct cli *cli)
{
    static const char *const names[] = {"dir", "brokers", "controllers", "override", "verbose"};
    const char **argv =
        ARENA_ARRAY(&cli->arena, 2 * (size_t)cli->args.given_count + 2, const char *);
    int argc = 0;
    argv[argc++] = "craft dev";
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        add_option(cli, names[i], argv, &argc);
    }
    const char *programs = cli_programs(cli);
    if (programs != NULL) {
        execv(arena_printf(&cli->arena, "%s/craft-dev", programs), (char *const *)(uintptr_t)argv);
    }
    cli_fail(cli, "the program craft-dev is not there: it must be beside craft");
}

static const struct args_option options[] = {
    ARGS_TEXT("dir", "DIR", "where its data is; default: a new directory, removed at the end"),
    ARGS_TEXT("brokers", "N", "default: 1"),
    ARGS_TEXT("controllers", "N", "default: 1"),
    ARGS_TEXT("override", "NAME=VALUE", "a setting of every node; may be repeated"),
    ARGS_FLAG("verbose", "log lines on stderr"),
    {0}};

const struct cli_verb cli_dev = {
    .name = "dev",
    .about = "Runs a whole cluster in one process, for development",
    .more = "No files are needed: ports are free ones, and without --dir nothing is left behind. "
            "When the\ncluster serves, one line of JSON on stdout says where: bootstrap, "
            "controllers, dir, pid.\nCtrl-C or SIGTERM ends it.",
    .examples = "craft dev\n"
                "craft dev --brokers 3 --controllers 3 --dir ./data",
    .options = options,
    .run = run_dev,
};
