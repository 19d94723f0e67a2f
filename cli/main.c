/* craft: the command-line tool. Finds the command, reads its arguments, runs it. */
#include <stdio.h>

#include "base/crash.h"
#include "base/text.h"
#include "base/version.h"
#include "commit.h"
#include "base/standard_files.h"
#include "cli/client/client.h"
#include "cli/commands/commands.h"
#include "cli/frame/help.h"
#include "cli/kafka/tools.h"

/* ---- words ---- */

/* How many words there may be: "TOPIC [ID…]" has one or more. */
static void count_words(const struct cli_verb *verb, int *min, int *max)
{
    *min = verb->words_min;
    *max = verb->words_max;
    struct slice rest = slice_str(*max == 0 ? verb->words : NULL);
    struct slice word;
    while (text_item(&rest, ' ', &word)) {
        bool is_list = memmem(word.data, word.len, "…", strlen("…")) != NULL;
        *min += word.data[0] != '[';
        *max = is_list ? CLI_WORDS_ANY : *max + 1;
    }
}

static void check_words(struct cli *cli)
{
    int min;
    int max;
    count_words(cli->verb, &min, &max);
    cli_require(cli, cli->args.word_count >= min, "%s is missing", cli->verb->words);
    cli_require(cli, cli->args.word_count <= max, "\"%s\" is one argument too many",
                cli->args.words[max < cli->args.word_count ? max : 0]);
}

/* ---- running ---- */

static noreturn void run(struct cli *cli, char **argv)
{
    const struct cli_verb *verb = cli->verb;
    const struct args_option *tables[COMMANDS_TABLES_MAX];
    commands_tables(verb, tables);
    cli_need(cli, args_parse(&cli->args, tables, argv, &cli->arena, &cli->why));
    if (cli_has(cli, "help")) {
        help_print_verb(stdout, verb, tables);
        cli_end(cli, CLI_OK);
    }
    const char *format = commands_has_format(verb) ? cli_text(cli, "format") : NULL;
    cli_require(cli, format == NULL || table_format_parse(format, &cli->format),
                "--format is table, json or tsv, not \"%s\"", format);
    check_words(cli);
    cli_need(cli, args_check_numbers(&cli->args, &cli->why));
    if (verb->check != NULL) {
        verb->check(cli);
    }
    if (verb->columns != NULL) {
        table_init(&cli->out, verb->columns, table_width(verb->columns));
    }
    if (verb->ask != NULL) {
        client_open_usual(cli);
    }
    (verb->ask != NULL ? verb->ask : verb->run)(cli);
    cli_end(cli, CLI_OK);
}

static bool asks_for_help(const char *text)
{
    return text != NULL &&
           (strcmp(text, "--help") == 0 || strcmp(text, "-h") == 0 || strcmp(text, "help") == 0);
}

/* No command was named, or none that there is. */
static enum cli_exit no_verb(char **argv)
{
    int known = commands_prefix(argv);
    if (argv[0] == NULL) {
        help_print_all(stderr);
    } else if (argv[known] == NULL) {
        help_print_some(stderr, argv, known);
    } else {
        fputs("craft", stderr);
        for (int i = 0; i < known; i++) {
            fprintf(stderr, " %s", argv[i]);
        }
        fprintf(stderr, ": there is no \"%s\"; see craft", argv[known]);
        for (int i = 0; i < known; i++) {
            fprintf(stderr, " %s", argv[i]);
        }
        fputs(" --help.", stderr);
        struct slice nearest = help_nearest_word(argv, known);
        if (!slice_is_null(nearest)) {
            fprintf(stderr, " Did you mean \"%.*s\"?", SLICE_ARG(nearest));
        }
        fputs("\n", stderr);
    }
    return CLI_USAGE;
}

static enum cli_exit craft(char **argv, const char *script)
{
    struct cli cli = {.script = script};
    int words;
    cli.verb = commands_find(argv, &words);
    if (cli.verb != NULL) {
        run(&cli, argv + words);
    }
    if (asks_for_help(argv[0])) {
        help_print_all(stdout);
        return CLI_OK;
    }
    if (argv[0] != NULL && strcmp(argv[0], "--version") == 0) {
        puts("craft " CRAFT_VERSION_TEXT);
        return CLI_OK;
    }
    int known = commands_prefix(argv);
    if (known > 0 && asks_for_help(argv[known])) {
        help_print_some(stdout, argv, known);
        return CLI_OK;
    }
    return no_verb(argv);
}

int main(int argc, char **argv)
{
    standard_files_keep();
    crash_report_install(CRAFT_VERSION_TEXT);
    if (argc == 0) {
        return CLI_USAGE;
    }
    const struct cli_verb *tool = kafka_tools_find(argv[0]);
    if (tool != NULL) {
        kafka_tools_run(tool, argv + 1);
    }
    /* scripts/cluster.sh calls us by its own name: its words are those behind `craft cluster`. */
    char cluster[] = "cluster";
    if (strcmp(argv[0], "cluster.sh") == 0) {
        argv[0] = cluster;
        return cli_flush(craft(argv, "cluster.sh"));
    }
    return cli_flush(craft(argv + 1, NULL));
}
