/* craft group delete, delete-offsets: groups and offsets that nobody needs any more. */
#include <stdio.h>

#include "cli/client/admin/groups.h"
#include "cli/frame/hints.h"

/* ---- groups ---- */

static void delete_groups(struct cli *cli)
{
    for (int i = 0; i < cli->args.word_count; i++) {
        const char *name = cli->args.words[i];
        enum err e = group_delete(cli, name);
        if (e == ERR_NONE) {
            printf("deleted %s\n", hints_name(cli, slice_str(name)));
        } else if (e != ERR_GROUP_ID_NOT_FOUND || !cli_has(cli, "if-exists")) {
            ask_complain(cli, name, e);
        }
    }
}

static const struct args_option delete_options[] = {
    ARGS_FLAG("if-exists", "succeed if the group does not exist"), {0}};

const struct cli_verb cli_group_delete = {
    .name = "group delete",
    .words = "GROUP…",
    .uses = CLI_DESTROYS,
    .about = "Deletes empty groups and their offsets",
    .examples = "craft group delete billing {B}",
    .options = delete_options,
    .ask = delete_groups,
};

/* ---- offsets ---- */

struct choice {
    struct parts partitions;
    struct parts topics;
};

static void read_choice(struct cli *cli)
{
    struct choice *choice = cli->state = ARENA_NEW(&cli->arena, struct choice);
    cluster_parts_of_option(cli, &choice->partitions, &choice->topics);
    cli_require(cli, choice->partitions.count + choice->topics.count > 0,
                "--topic TOPIC[:PARTITION,…] is missing");
}

/* A share group has its state deleted by topic. */
static struct parts *forget(struct cli *cli, const char *name)
{
    struct choice *choice = cli->state;
    struct group group;
    if (group_describe_any(cli, slice_str(name), &group) == ERR_NONE && group_is_share(&group)) {
        cli_require(cli, choice->partitions.count == 0,
                    "%s is a share group: give whole topics, not partitions", name);
        ask_need(cli, name, group_delete_start_offsets(cli, name, &choice->topics));
        return &choice->topics;
    }
    cluster_expand_all(cli, &choice->topics, &choice->partitions);
    ask_need(cli, name, group_forget(cli, name, &choice->partitions));
    return &choice->partitions;
}

static void delete_offsets(struct cli *cli)
{
    const struct parts *parts = forget(cli, cli->args.words[0]);
    bool all_good = true;
    for (int32_t i = 0; i < parts->count; i++) {
        bool is_good = parts->items[i].error == ERR_NONE;
        TABLE_ROW(&cli->out, parts->items[i].topic, table_cell_known(parts->items[i].partition),
                  is_good ? "deleted" : err_name(parts->items[i].error));
        all_good = all_good && is_good;
    }
    cli_print_rows(cli);
    if (!all_good) {
        cli_complain(cli, "some offsets were not deleted");
    }
}

static const struct table_column columns[] = {{"TOPIC", "topic", TABLE_TEXT},
                                              {"PARTITION", "partition", TABLE_NUMBER},
                                              {"STATUS", "status", TABLE_TEXT},
                                              {0}};

static const struct args_option offsets_options[] = {
    ARGS_TEXT("topic", "TOPIC[:P,…]",
              "all partitions of a topic, or the listed ones; may be\n"
              "repeated"),
    {0}};

const struct cli_verb cli_group_delete_offsets = {
    .name = "group delete-offsets",
    .words = "GROUP",
    .uses = CLI_DESTROYS,
    .about = "Deletes a group's offsets for topics that it does not consume",
    .examples = "craft group delete-offsets billing --topic clicks --topic orders:0,1 {B}",
    .options = offsets_options,
    .columns = columns,
    .check = read_choice,
    .ask = delete_offsets,
};
