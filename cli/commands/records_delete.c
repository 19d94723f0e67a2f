/* craft records delete: the oldest records of partitions. */
#include "cli/formats/partition_file.h"
#include "cli/client/cluster.h"
#include "cli/frame/times.h"

static void read_options(struct cli *cli)
{
    const char *date = cli_text(cli, "before-datetime");
    bool from_file = cli_has(cli, "from-file");
    int ways = cli_has(cli, "before-offset") + (date != NULL) + cli_has(cli, "all") + from_file;
    int64_t *time_ms = cli->state = ARENA_NEW(&cli->arena, int64_t);
    cli_require(cli, ways == 1,
                "give one of --before-offset, --before-datetime, --all or --from-file");
    cli_require(cli, from_file != (cli->args.word_count > 0),
                from_file ? "the file of --from-file says which partitions are meant"
                          : "TOPIC[:PARTITION,…] is missing");
    if (date != NULL) {
        cli_require(cli, times_parse_date(slice_str(date), time_ms),
                    "--before-datetime takes e.g. 2026-11-21T14:50:00.000Z, not \"%s\"", date);
        char instant[TIMES_DATE_BYTES];
        times_put_date(*time_ms, instant);
        cli_say(cli, "selecting the records before %s", instant);
    }
}

static struct parts find_partitions(struct cli *cli)
{
    if (cli_has(cli, "from-file")) {
        return partition_file_need(cli, cli_text(cli, "from-file"), PARTITION_FILE_OFFSET);
    }
    struct parts parts = cluster_parts_of_words(cli);
    if (cli_has(cli, "before-datetime")) {
        /* Where the first record is that is not older; where there is none, −1: all records go. */
        cluster_need_offsets(cli, &parts, *(const int64_t *)cli->state);
        return parts;
    }
    for (int32_t i = 0; i < parts.count; i++) {
        parts.items[i].offset = cli_number(cli, "before-offset", CLUSTER_LATEST);
    }
    return parts;
}

static void tell(struct cli *cli, const struct parts *parts)
{
    int failed = 0;
    int unknown = 0;
    for (int32_t i = 0; i < parts->count; i++) {
        const struct part *part = &parts->items[i];
        bool is_good = part->error == ERR_NONE;
        TABLE_ROW(&cli->out, part->topic, part->partition,
                  is_good ? json_integer(part->offset) : json_null(),
                  !is_good                  ? err_name(part->error)
                  : cli_has(cli, "dry-run") ? "planned"
                                            : "deleted");
        failed += !is_good && part->message.len == 0;
        unknown += !is_good && part->message.len > 0;
    }
    cli_print_rows(cli);
    if (failed + unknown > 0) {
        (void)client_name_silent(cli, "responses");
    }
    if (unknown > 0) {
        cli_complain(cli,
                     "the outcome is unknown for %d of %" PRId32
                     " partitions, so check where they begin",
                     unknown, parts->count);
    }
    if (failed > 0) {
        cli_complain(cli, "%d of %" PRId32 " partitions failed", failed, parts->count);
    }
}

/* Sets each offset to where its log would begin. */
static void predict(struct cli *cli, struct parts *parts)
{
    struct parts starts = {0};
    struct parts ends = {0};
    for (int32_t i = 0; i < parts->count; i++) {
        parts_add(&starts, &cli->arena, parts->items[i].topic, parts->items[i].partition);
        parts_add(&ends, &cli->arena, parts->items[i].topic, parts->items[i].partition);
    }
    cluster_need_offsets(cli, &starts, CLUSTER_EARLIEST);
    cluster_need_offsets(cli, &ends, CLUSTER_LATEST);
    for (int32_t i = 0; i < parts->count; i++) {
        struct part *part = &parts->items[i];
        int64_t offset = part->offset == CLUSTER_LATEST ? ends.items[i].offset : part->offset;
        part->error =
            offset < 0 || offset > ends.items[i].offset ? ERR_OFFSET_OUT_OF_RANGE : ERR_NONE;
        part->offset = max_i64(offset, starts.items[i].offset);
    }
}

static void delete_records(struct cli *cli)
{
    struct parts parts = find_partitions(cli);
    if (cli_has(cli, "dry-run")) {
        predict(cli, &parts);
    } else {
        ask_need(cli, NULL, cluster_delete_records(cli, &parts));
    }
    tell(cli, &parts);
}

static const struct table_column columns[] = {{"TOPIC", "topic", TABLE_TEXT},
                                              {"PARTITION", "partition", TABLE_NUMBER},
                                              {"BEGINS AT", "lowWatermark", TABLE_NUMBER},
                                              {"STATUS", "status", TABLE_TEXT},
                                              {0}};

static const struct args_option options[] = {
    ARGS_NUMBER("before-offset", "N", 0, INT64_MAX, "records before this offset"),
    ARGS_TEXT("before-datetime", "TIME",
              "records before the first one at or after this time;\n"
              "default zone: UTC"),
    ARGS_FLAG("all", "all current records"),
    ARGS_TEXT("from-file", "FILE", "a JSON file in the format of kafka-delete-records"),
    ARGS_FLAG("dry-run", "only show where the logs would begin"),
    {0}};

const struct cli_verb cli_records_delete = {
    .name = "records delete",
    .words = "[TOPIC[:P,…]…]",
    .uses = CLI_DESTROYS,
    .about = "Deletes the oldest records of partitions",
    .more = "They become unreadable immediately. Disk space is freed one segment at a time.",
    .examples = "craft records delete clicks:0,1 --before-offset 5000 {B}\n"
                "craft records delete clicks --before-datetime 2026-11-01T00:00:00Z {B}",
    .options = options,
    .columns = columns,
    .check = read_options,
    .ask = delete_records,
};
