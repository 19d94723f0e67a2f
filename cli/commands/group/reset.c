/* craft group reset-offsets: lets a group go on elsewhere. */
#include "cli/formats/reset_csv.h"
#include "cli/frame/times.h"
#include "store/fs/cause.h"

struct job {
    struct reset reset;
    struct buf csv;
};

/* ---- the command line ---- */

static const struct {
    const char *option;
    enum reset_kind kind;
} ways[] = {
    {"to-earliest", RESET_TO_EARLIEST}, {"to-latest", RESET_TO_LATEST},
    {"to-current", RESET_TO_CURRENT},   {"to-offset", RESET_TO_OFFSET},
    {"shift-by", RESET_SHIFT_BY},       {"to-datetime", RESET_TO_TIME},
    {"by-duration", RESET_TO_TIME},     {"from-file", RESET_FROM_FILE},
};

#define WAYS \
    "--to-earliest, --to-latest, --to-current, --to-offset, --shift-by, --to-datetime, " \
    "--by-duration or --from-file"

static void read_way(struct cli *cli, struct reset *reset)
{
    int count = 0;
    for (size_t i = 0; i < ARRAY_LEN(ways); i++) {
        if (cli_has(cli, ways[i].option)) {
            reset->kind = ways[i].kind;
            count++;
        }
    }
    cli_require(cli, count == 1, "give one of " WAYS);
    const char *date = cli_text(cli, "to-datetime");
    const char *span = cli_text(cli, "by-duration");
    cli_require(cli, date == NULL || times_parse_date(slice_str(date), &reset->number),
                "--to-datetime takes e.g. 2026-11-21T14:50:00.000Z, not \"%s\"", date);
    cli_require(cli, span == NULL || times_parse_span(slice_str(span), &reset->number),
                "--by-duration takes e.g. 1h, P1D or PT2H30M, not \"%s\"", span);
    reset->number = cli_number(cli, "to-offset", reset->number);
    reset->number = cli_number(cli, "shift-by", reset->number);
}

static void read_scope(struct cli *cli, struct reset *reset)
{
    bool all = cli_has(cli, "all-topics");
    cluster_parts_of_option(cli, &reset->partitions, &reset->topics);
    if (reset->kind == RESET_FROM_FILE) {
        cli_require(cli, !cli_has(cli, "topic") && !all,
                    "the file of --from-file says which partitions are meant");
    } else {
        cli_require(cli, cli_has(cli, "topic") != all,
                    "give --topic TOPIC[:PARTITION,…] or --all-topics");
    }
    cli_require(cli, cli_has(cli, "dry-run") != cli_has(cli, "execute"),
                "give --dry-run to see what would change, or --execute");
}

static void read_file(struct cli *cli, struct reset *reset)
{
    const char *path = cli_text(cli, "from-file");
    if (path == NULL) {
        return;
    }
    struct slice text;
    enum err e = cli_read_file(cli, path, &text);
    cli_require(cli, e == ERR_NONE, "%s cannot be read: %s", path, store_cause(e));
    buf_printf(&cli->why, "%s: ", path);
    cli_need(cli,
             reset_read_csv(text, cli->args.word_count > 1, &cli->arena, &reset->file, &cli->why));
    cli_require(cli, reset->file.count > 0, "%s has no offsets", path);
    bool is_used = false;
    for (int i = 0; i < cli->args.word_count; i++) {
        if (reset_csv_has_group(&reset->file, slice_str(cli->args.words[i]))) {
            is_used = true;
        } else {
            cli_say(cli, "%s has no offsets for group %s", path, cli->args.words[i]);
        }
    }
    cli_require(cli, is_used, "nothing to reset: four fields are group,topic,partition,offset");
}

/* ---- one group ---- */

static const char *note_text(enum reset_note note)
{
    switch (note) {
    case RESET_AS_ASKED:
        return NULL;
    case RESET_CUT_TO_START:
        return "the log begins here";
    case RESET_CUT_TO_END:
        return "the log ends here";
    case RESET_NO_SUCH_TIME:
        return "no record is that young";
    }
    return NULL;
}

static void add_row(struct cli *cli, struct slice group, const struct reset_row *row)
{
    struct job *job = cli->state;
    reset_put_csv(row, cli->args.word_count > 1 ? group : SLICE_NULL, &job->csv);
    TABLE_ROW(&cli->out, group, row->topic, row->partition, table_cell_known(row->current),
              row->target, note_text(row->note));
}

static void commit(struct cli *cli, const struct group *group, const struct reset_rows *rows)
{
    const char *name = arena_str(&cli->arena, group->name);
    struct parts parts = {0};
    enum err e = reset_commit(cli, group, rows, &parts);
    if (e != ERR_NONE) {
        ask_complain(cli, name, e);
        return;
    }
    for (int32_t i = 0; i < parts.count; i++) {
        if (parts.items[i].error != ERR_NONE) {
            cli_complain(cli, "%s: %s: %s", name, part_name(&parts.items[i], &cli->arena),
                         err_text(parts.items[i].error));
        }
    }
}

static void complain_of_plan(struct cli *cli, const char *name, enum err e)
{
    struct slice why = buf_slice(&cli->why);
    if (client_why(cli)[0] != '\0') {
        ask_complain(cli, name, e);
    } else {
        cli_complain(cli, "%s: %.*s%s%s", name, SLICE_ARG(why),
                     e == ERR_INVALID_REQUEST ? "" : ": ",
                     e == ERR_INVALID_REQUEST ? "" : err_text(e));
    }
}

/* A group that has members would soon commit its own offsets again. */
static void reset_group(struct cli *cli, const char *name)
{
    const struct job *job = cli->state;
    struct group group;
    enum err e = (cli_has(cli, "queue") ? group_describe_share
                                        : group_describe_any)(cli, slice_str(name), &group);
    if (e == ERR_NONE && !slice_eq_str(group.state, "Empty") &&
        !slice_eq_str(group.state, "Dead")) {
        cli_complain(cli,
                     "%s has members (its state is %.*s): stop them first, or they commit their "
                     "own offsets again",
                     name, SLICE_ARG(group.state));
        return;
    }
    e = reset_add_offsets(cli, &group, e);
    if (e != ERR_NONE) {
        cli->message = SLICE_NULL;
        ask_complain(cli, name, e);
        return;
    }
    struct reset_rows rows;
    struct slice missing;
    e = reset_find_rows(cli, &job->reset, &group, &rows, &missing);
    if (e != ERR_NONE) {
        cluster_complain_topic(cli, missing, e);
        return;
    }
    buf_reset(&cli->why);
    e = reset_plan(cli, &job->reset, &rows);
    if (e != ERR_NONE) {
        complain_of_plan(cli, name, e);
        return;
    }
    for (int32_t i = 0; i < rows.count; i++) {
        add_row(cli, group.name, &rows.items[i]);
    }
    if (cli_has(cli, "execute") && rows.count > 0) {
        commit(cli, &group, &rows);
    }
}

/* ---- the command ---- */

static const struct table_column columns[] = {{"GROUP", "groupId", TABLE_TEXT},
                                              {"TOPIC", "topic", TABLE_TEXT},
                                              {"PARTITION", "partition", TABLE_NUMBER},
                                              {"COMMITTED", "committed", TABLE_NUMBER},
                                              {"NEW OFFSET", "newOffset", TABLE_NUMBER},
                                              {"NOTE", "note", TABLE_TEXT},
                                              {0}};

static void read_job(struct cli *cli)
{
    struct job *job = cli->state = ARENA_NEW(&cli->arena, struct job);
    read_way(cli, &job->reset);
    read_scope(cli, &job->reset);
    read_file(cli, &job->reset);
}

static void reset(struct cli *cli)
{
    struct job *job = cli->state;
    if (cli_has(cli, "by-duration")) {
        job->reset.number = max_i64(net_wall_ms(client_loop(cli)) - job->reset.number, 0);
    }
    if (job->reset.kind == RESET_TO_TIME) {
        char instant[TIMES_DATE_BYTES];
        times_put_date(job->reset.number, instant);
        cli_say(cli, "selecting the first records at or after %s", instant);
    }
    for (int i = 0; i < cli->args.word_count; i++) {
        reset_group(cli, cli->args.words[i]);
    }
    table_sort(&cli->out);
    if (cli_has(cli, "export")) {
        cli->has_printed = true;
        cli_print(cli, &job->csv);
    } else {
        cli_print_rows(cli);
    }
}

static const struct args_option options[] = {
    ARGS_TEXT("topic", "TOPIC[:P,…]",
              "all partitions of a topic, or the listed ones; may be\n"
              "repeated"),
    ARGS_FLAG("all-topics", "every partition for which the group has an offset"),
    ARGS_FLAG("to-earliest", "the start of the log"),
    ARGS_FLAG("to-latest", "the end of the log"),
    ARGS_FLAG("to-current", "the committed offset, or the end if there is none"),
    ARGS_NUMBER("to-offset", "N", 0, INT64_MAX, "this offset"),
    ARGS_NUMBER("shift-by", "N", INT64_MIN, INT64_MAX, "move forward by N, or back if negative"),
    ARGS_TEXT("to-datetime", "TIME",
              "the first record at or after this time, such as\n"
              "2026-11-21T14:50:00.000Z; default zone: UTC"),
    ARGS_TEXT("by-duration", "SPAN",
              "the first record from this long ago, such as 1h, P1D or PT2H30M"),
    ARGS_TEXT("from-file", "FILE",
              "lines of topic,partition,offset; for several groups\n"
              "group,topic,…"),
    ARGS_FLAG("queue", "a group that does not exist is created as a share group"),
    ARGS_FLAG("dry-run", "only show what would change"),
    ARGS_FLAG("execute", "commit the new offsets"),
    ARGS_FLAG("export", "print lines for --from-file"),
    {0}};

const struct cli_verb cli_group_reset_offsets = {
    .name = "group reset-offsets",
    .words = "GROUP…",
    .uses = CLI_DESTROYS,
    .about = "Resets the offsets of groups that have no members",
    .more = "An offset outside the log is clamped to the log's start or end. In a share group "
            "this\nsets the start offsets, and all records from there on are delivered again.",
    .examples = "craft group reset-offsets billing --topic clicks --to-earliest --dry-run {B}\n"
                "craft group reset-offsets billing --all-topics --by-duration PT1H --execute {B}\n"
                "craft group reset-offsets billing --from-file offsets.csv --execute {B}",
    .options = options,
    .columns = columns,
    .check = read_job,
    .ask = reset,
};
