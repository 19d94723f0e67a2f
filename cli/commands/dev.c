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
    cli_fail(cli, "the program craft-dev was not found: it must be beside craft");
}

static const struct args_option options[] = {
    ARGS_TEXT("dir", "DIR", "data directory; default: a temporary one, removed at exit"),
    ARGS_TEXT("brokers", "N", "default: 1"),
    ARGS_TEXT("controllers", "N", "default: 1"),
    ARGS_TEXT("override", "NAME=VALUE", "a setting for every node; may be repeated"),
    ARGS_FLAG("verbose", "log to stderr"),
    {0}};

const struct cli_verb cli_dev = {
    .name = "dev",
    .about = "Runs a whole cluster in one process, for development",
    .more =
        "It uses free ports, needs no files, and without --dir leaves nothing behind. When the\n"
        "cluster is ready it prints one line of JSON with bootstrap, controllers, dir and pid. "
        "Stop\n"
        "it with Ctrl-C or SIGTERM.",
    .examples = "craft dev\n"
                "craft dev --brokers 3 --controllers 3 --dir ./data",
    .options = options,
    .run = run_dev,
};
