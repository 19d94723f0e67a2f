/* craft partition reassign apply, status, cancel: moves that are carried out. */
#include "cli/formats/partition_file.h"
#include "cli/client/admin/log_dirs.h"
#include "cli/client/admin/reassignments.h"

enum { PAUSE_MS = 200 };

static const struct table_column result_columns[] = {{"TOPIC", "topic", TABLE_TEXT},
                                                     {"PARTITION", "partition", TABLE_NUMBER},
                                                     {"STATUS", "status", TABLE_TEXT},
                                                     {"REASON", "reason", TABLE_TEXT},
                                                     {0}};

static void alter(struct cli *cli, struct parts *parts)
{
    int failed = 0;
    reassignments_alter(cli, parts, REASSIGNMENTS_MAY_RESIZE);
    for (int32_t i = 0; i < parts->count; i++) {
        const struct part *part = &parts->items[i];
        TABLE_ROW(&cli->out, part->topic, part->partition,
                  part->error != ERR_NONE  ? err_name(part->error)
                  : part->replicas != NULL ? "begun"
                                           : "cancelled",
                  table_cell_filled(part->message));
        failed += part->error != ERR_NONE;
    }
    cli_print_rows(cli);
    if (failed > 0) {
        cli_complain(cli, "%d of %" PRId32 " partitions failed", failed, parts->count);
    }
}

/* ---- apply ---- */

static void read_file(struct cli *cli)
{
    struct parts *parts = cli->state = ARENA_NEW(&cli->arena, struct parts);
    if (cli->args.word_count > 0) {
        *parts = partition_file_need(cli, cli->args.words[0], PARTITION_FILE_REPLICAS);
    }
}

static void read_moves(struct cli *cli)
{
    read_file(cli);
    const struct part *twice = parts_twice(cli->state);
    cli_require(cli, twice == NULL, "%s: %s is listed twice", cli->args.words[0],
                twice == NULL ? "" : part_name(twice, &cli->arena));
}

static void apply(struct cli *cli)
{
    alter(cli, cli->state);
}

const struct cli_verb cli_partition_reassign_apply = {
    .name = "partition reassign apply",
    .words = "FILE",
    .uses = CLI_USES_CONTROLLERS,
    .about = "Starts the reassignments in a file",
    .more =
        "The file is JSON from `craft partition reassign plan` or kafka-reassign-partitions. The\n"
        "reassignments continue after the command returns; see `craft partition reassign status`.\n"
        "They are not throttled: for that, use `craft rebalance apply FILE --throttle BYTES`.",
    .examples = "craft partition reassign apply plan.json {B}",
    .columns = result_columns,
    .check = read_moves,
    .ask = apply,
};

/* ---- status ---- */

static const struct table_column status_columns[] = {{"TOPIC", "topic", TABLE_TEXT},
                                                     {"PARTITION", "partition", TABLE_NUMBER},
                                                     {"STATUS", "status", TABLE_TEXT},
                                                     {"REPLICAS", "replicas", TABLE_LIST},
                                                     {"ADDING", "adding", TABLE_LIST},
                                                     {"REMOVING", "removing", TABLE_LIST},
                                                     {"BYTES", "bytes", TABLE_NUMBER},
                                                     {"COPIED %", "copiedPercent", TABLE_NUMBER},
                                                     {0}};

struct status {
    const struct wire_list_partition_reassignments_response *moves;
    int32_t open; /* rows that are not as they should be */
    bool with_progress;
    struct log_dir_sizes sizes;
};

/* The progress is the size of the smallest new replica, in percent of the leader's. */
static void add_move(struct cli *cli, struct status *s, const struct part *part,
                     const struct reassignment_move *move)
{
    enum err why;
    int64_t bytes = -1;
    if (s->with_progress) {
        client_begin_optional(cli);
        bytes = log_dirs_size(cli, &s->sizes,
                              cluster_leader(cli, part->topic, part->partition, &why), part);
    }
    int64_t copied = bytes;
    for (int32_t i = 0; i < move->adding.count && copied >= 0; i++) {
        copied = min_i64(copied, log_dirs_size(cli, &s->sizes, move->adding.ids[i], part));
    }
    TABLE_ROW(&cli->out, part->topic, part->partition, "moving",
              table_cell_list(move->replicas.ids, move->replicas.count),
              table_cell_list(move->adding.ids, move->adding.count),
              table_cell_list(move->removing.ids, move->removing.count), table_cell_known(bytes),
              table_cell_known(copied < 0   ? -1
                               : bytes == 0 ? 100
                                            : copied * 100 / bytes));
}

static void add_all(struct cli *cli, struct status *s)
{
    struct parts parts = reassignments_parts(s->moves, &cli->arena);
    if (s->with_progress && parts.count > 0) {
        s->with_progress =
            cluster_refresh(cli, parts_topics(&parts, &cli->arena), parts.count) == ERR_NONE;
    }
    for (int32_t i = 0; i < parts.count; i++) {
        struct reassignment_move move;
        (void)reassignments_find(s->moves, parts.items[i].topic, parts.items[i].partition, &move);
        add_move(cli, s, &parts.items[i], &move);
        s->open++;
    }
}

static void add_item(struct cli *cli, struct status *s, const struct part *item)
{
    struct reassignment_move move;
    if (reassignments_find(s->moves, item->topic, item->partition, &move)) {
        add_move(cli, s, item, &move);
        s->open++;
        return;
    }
    const struct wire_metadata_response_topics_partitions *p =
        cluster_find_partition(cli, item->topic, item->partition);
    bool is_done = reassignments_is_done(p, item);
    TABLE_ROW(&cli->out, item->topic, item->partition,
              is_done     ? "complete"
              : p == NULL ? "unknown partition"
                          : "not moving",
              p == NULL ? json_null() : table_cell_list(p->replica_nodes, p->replica_nodes_count),
              json_null(), json_null(), json_null(), json_null());
    s->open += !is_done;
}

static void status(struct cli *cli)
{
    const struct parts *file = cli->state;
    bool waits = cli_has(cli, "wait");
    struct status s;
    (void)client_begin_step(cli); /* all requests share one timeout */
    for (;;) {
        s = (struct status){.moves = reassignments_need(cli)};
        bool is_last = s.with_progress = !waits || client_left_ms(cli) <= PAUSE_MS * 2;
        if (file->count > 0) {
            cluster_ask(cli, parts_topics(file, &cli->arena), file->count);
        }
        for (int32_t i = 0; i < file->count; i++) {
            add_item(cli, &s, &file->items[i]);
        }
        if (cli->args.word_count == 0) {
            add_all(cli, &s);
        }
        if (is_last || s.open == 0 || client_left_ms(cli) <= PAUSE_MS) {
            break;
        }
        table_clear(&cli->out);
        client_pause(cli, PAUSE_MS);
    }
    table_sort(&cli->out);
    cli_print_rows(cli);
    (void)client_name_silent(cli, "sizes");
    if (s.open > 0 && (waits || cli->args.word_count > 0)) {
        cli_complain(cli, "%" PRId32 " partitions do not have the planned replicas", s.open);
    }
}

static const struct args_option status_options[] = {
    ARGS_FLAG("wait", "wait for completion, at most --timeout"), {0}};

const struct cli_verb cli_partition_reassign_status = {
    .name = "partition reassign status",
    .words = "[FILE]",
    .about = "Shows running reassignments, or the progress of those in a file",
    .more = "COPIED % compares the smallest new replica with the leader's BYTES. With a file, the "
            "exit\n"
            "code is 1 until all its reassignments are complete.",
    .examples = "craft partition reassign status {B}\n"
                "craft partition reassign status plan.json --wait --timeout 600 {B}",
    .options = status_options,
    .columns = status_columns,
    .check = read_file,
    .ask = status,
};

/* ---- cancel ---- */

static void check_cancel(struct cli *cli)
{
    cli_require(cli, cli_has(cli, "all") != (cli->args.word_count > 0), "give a FILE, or --all");
    read_file(cli);
}

static void cancel(struct cli *cli)
{
    struct parts *parts = cli->state;
    if (cli_has(cli, "all")) {
        *parts = reassignments_parts(reassignments_need(cli), &cli->arena);
    }
    for (int32_t i = 0; i < parts->count; i++) {
        parts->items[i].replicas = NULL;
    }
    alter(cli, parts);
}

static const struct args_option cancel_options[] = {ARGS_FLAG("all", "all running reassignments"),
                                                    {0}};

const struct cli_verb cli_partition_reassign_cancel = {
    .name = "partition reassign cancel",
    .words = "[FILE]",
    .uses = CLI_USES_CONTROLLERS,
    .about = "Cancels reassignments and keeps the original replicas",
    .examples = "craft partition reassign cancel plan.json {B}\n"
                "craft partition reassign cancel --all {B}",
    .options = cancel_options,
    .columns = result_columns,
    .check = check_cancel,
    .ask = cancel,
};
