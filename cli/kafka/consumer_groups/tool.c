/* What the actions of kafka-consumer-groups share; see tool.h. */
#include "cli/kafka/consumer_groups/tool.h"

#include <stdarg.h>
#include <stdio.h>

void groups_error(const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    fputs("\nError: ", stdout);
    vprintf(fmt, args);
    fputc('\n', stdout);
    va_end(args);
}

void groups_find(struct cli *cli)
{
    struct groups_tool *tool = cli->state;
    struct parts names = {0};
    struct group_list list = {0};
    enum err e = cli_has(cli, "all-groups") ? group_list(cli, &list) : ERR_NONE;
    ask_need(cli, NULL, e);
    for (int32_t i = 0; i < list.count; i++) {
        parts_add(&names, &cli->arena, list.items[i].name, 0);
    }
    for (const char **at = cli_texts(cli, "group"); *at != NULL; at++) {
        parts_add(&names, &cli->arena, slice_str(*at), 0);
    }
    parts_sort(&names);
    tool->names = ARENA_ARRAY(&cli->arena, (size_t)names.count + 1, struct slice);
    for (int32_t i = 0; i < names.count; i++) { /* each once */
        if (i == 0 || !slice_eq(names.items[i].topic, names.items[i - 1].topic)) {
            tool->names[tool->count++] = names.items[i].topic;
        }
    }
}
