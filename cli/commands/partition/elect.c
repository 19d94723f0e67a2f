/* craft partition elect: other leaders. */
#include "cli/client/admin/election.h"
#include "cli/commands/metadata/metadata.h"
#include "cli/formats/partition_file.h"

static void check(struct cli *cli)
{
    int ways = (cli->args.word_count > 0) + cli_has(cli, "all") + cli_has(cli, "from-file");
    cli_require(cli, ways == 1, "give TOPIC[:PARTITION,…], --all or --from-file");
}

/* ---- the answer ---- */

static const char *status_of(enum err e)
{
    return e == ERR_NONE ? "elected" : e == ERR_ELECTION_NOT_NEEDED ? "not needed" : "failed";
}

static void tell(struct cli *cli, const struct parts *parts)
{
    int failed = 0;
    for (int32_t i = 0; i < parts->count; i++) {
        const struct part *part = &parts->items[i];
        bool has_failed = part->error != ERR_NONE && part->error != ERR_ELECTION_NOT_NEEDED;
        TABLE_ROW(&cli->out, part->topic, part->partition, status_of(part->error),
                  part->message.len > 0 && part->error != ERR_ELECTION_NOT_NEEDED ? part->message
                  : has_failed ? slice_str(err_text(part->error))
                               : SLICE_NULL);
        failed += has_failed;
    }
    table_sort(&cli->out);
    cli_print_rows(cli);
    if (failed > 0) {
        cli_complain(cli, "%d of %" PRId32 " elections failed", failed, parts->count);
    }
}

/* ---- the command ---- */

/* Controllers do not serve Metadata, so the partitions of a topic come from their log. An unknown
 * topic gets one partition, which the controller then refuses. */
static void expand_from_log(struct cli *cli, const struct parts *topics, struct parts *out)
{
    ask_need(cli, "the metadata log (not needed for TOPIC:PARTITION)",
             metadata_fetch_with_client(cli));
    struct metadata_image *image = history_image(history_open(cli, cli->temporary), HISTORY_END);
    for (int32_t i = 0; i < topics->count; i++) {
        const struct metadata_topic *topic = metadata_topic_by_name(image, topics->items[i].topic);
        for (int32_t k = 0; k < (topic == NULL ? 1 : topic->partition_count); k++) {
            parts_add(out, &cli->arena, topics->items[i].topic, k);
        }
    }
    metadata_image_unref(image);
}

static struct parts parts_of_words(struct cli *cli)
{
    if (!client_asks_controllers(cli)) {
        return cluster_parts_of_words(cli);
    }
    struct parts parts = {0};
    struct parts topics = {0};
    for (int i = 0; i < cli->args.word_count; i++) {
        cli_need(cli, parts_read(slice_str(cli->args.words[i]), &cli->arena, &parts, &topics,
                                 &cli->why));
    }
    if (topics.count > 0) {
        expand_from_log(cli, &topics, &parts);
    }
    return parts;
}

static void elect(struct cli *cli)
{
    const char *path = cli_text(cli, "from-file");
    bool is_unclean = cli_has(cli, "unclean");
    struct parts parts;
    if (cli_has(cli, "all")) {
        parts = election_hold(cli, NULL, is_unclean);
    } else {
        parts = path != NULL ? partition_file_need(cli, path, 0) : parts_of_words(cli);
        parts = election_hold(cli, &parts, is_unclean);
    }
    tell(cli, &parts);
}

static const struct table_column columns[] = {{"TOPIC", "topic", TABLE_TEXT},
                                              {"PARTITION", "partition", TABLE_NUMBER},
                                              {"STATUS", "status", TABLE_TEXT},
                                              {"REASON", "reason", TABLE_TEXT},
                                              {0}};

static const struct args_option options[] = {
    ARGS_FLAG("all", "all partitions"),
    ARGS_FLAG("unclean", "for leaderless partitions: elect an out-of-sync replica,\n"
                         "which may lose records"),
    ARGS_TEXT("from-file", "FILE", "a JSON file in the format of kafka-leader-election"),
    {0}};

const struct cli_verb cli_partition_elect = {
    .name = "partition elect",
    .words = "[TOPIC[:P,…]…]",
    .uses = CLI_USES_CONTROLLERS | CLI_DESTROYS,
    .about = "Runs preferred or unclean leader elections",
    .examples = "craft partition elect --all {B}\n"
                "craft partition elect clicks:0 --unclean {B}",
    .options = options,
    .columns = columns,
    .check = check,
    .ask = elect,
};
