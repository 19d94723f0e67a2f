/* craft partition reassign plan: where replicas should move. */
#include "base/text.h"
#include "cli/client/admin/reassignments.h"
#include "base/search.h"

enum { REPLICAS_MAX = 1000 };

/* ---- brokers ---- */

static bool is_listed(struct cli *cli, const char *option, int32_t id)
{
    struct slice rest = slice_str(cli_joined(cli, option, ","));
    struct slice item;
    int64_t number;
    while (text_item(&rest, ',', &item)) {
        if (text_signed(item, &number) && number == id) {
            return true;
        }
    }
    return false;
}

/* Lists of ids. */
static void check_ids(struct cli *cli, const char *option, bool must_serve)
{
    struct slice rest = slice_str(cli_joined(cli, option, ","));
    struct slice item;
    int64_t id;
    while (text_item(&rest, ',', &item)) {
        cli_require(cli, text_signed(item, &id), "--%s takes ids of brokers, not \"%.*s\"", option,
                    SLICE_ARG(item));
        cli_require(cli, !must_serve || cluster_has_broker(cli, id),
                    "broker %" PRId64 " does not serve", id);
    }
}

static void choose_brokers(struct cli *cli, struct move_plan *plan)
{
    const struct wire_metadata_response *metadata = cli->metadata;
    struct move_broker *brokers =
        ARENA_ARRAY(&cli->arena, (size_t)metadata->brokers_count + 1, struct move_broker);
    bool all = !cli_has(cli, "brokers");
    bool with_racks = !cli_has(cli, "ignore-racks");
    for (int32_t i = 0; i < metadata->brokers_count; i++) {
        int32_t id = metadata->brokers[i].node_id;
        if ((all || is_listed(cli, "brokers", id)) && !is_listed(cli, "drain", id)) {
            brokers[plan->broker_count++] =
                (struct move_broker){id, with_racks ? metadata->brokers[i].rack : SLICE_NULL};
        }
    }
    plan->brokers = brokers;
}

/* ---- partitions ---- */

static bool is_named(const struct cli *cli, struct slice topic)
{
    return strings_contain((const char *const *)cli->args.words, (size_t)cli->args.word_count,
                           topic) ||
           cli->args.word_count == 0;
}

static void choose_partitions(struct cli *cli, struct move_plan *plan)
{
    for (int i = 0; i < cli->args.word_count; i++) {
        if (cluster_find(cli, slice_str(cli->args.words[i])) == NULL) {
            cli_fail(cli, "%s: %s", cli->args.words[i], err_text(ERR_UNKNOWN_TOPIC_OR_PARTITION));
        }
    }
    const struct wire_metadata_response_topics **topics = cluster_topics(cli);
    for (; *topics != NULL; topics++) {
        if (is_named(cli, (*topics)->name)) {
            reassignments_plan(cli, plan, *topics);
        }
    }
}

/* ---- printing ---- */

static const struct table_column columns[] = {
    {"TOPIC", "topic", TABLE_TEXT},     {"PARTITION", "partition", TABLE_NUMBER},
    {"NOW", "current", TABLE_LIST},     {"THEN", "replicas", TABLE_LIST},
    {"COPIES", "copies", TABLE_NUMBER}, {0}};

/* The file of `apply`, which is that of kafka-reassign-partitions. */
static void print_file(struct cli *cli, const struct move_plan *plan)
{
    json_t *list = json_array();
    for (int32_t i = 0; i < plan->partition_count; i++) {
        const struct move_partition *part = &plan->partitions[i];
        if (move_plan_changes(part)) {
            json_array_append_new(
                list, json_pack("{s:o, s:i, s:o}", "topic", table_json_text(part->topic),
                                "partition", part->partition, "replicas",
                                table_cell_list(part->target, part->target_count)));
        }
    }
    struct buf out = {0};
    table_print_json(json_pack("{s:i, s:o}", "version", 1, "partitions", list), &out);
    cli->has_printed = true;
    cli_print(cli, &out);
}

/* ---- the command ---- */

static void make_plan(struct cli *cli)
{
    struct move_plan plan = {.replication_factor =
                                 (int32_t)cli_number(cli, "replication-factor", 0)};
    cluster_ask(cli, NULL, 0);
    check_ids(cli, "brokers", true);
    check_ids(cli, "drain", false);
    choose_brokers(cli, &plan);
    choose_partitions(cli, &plan);
    cli_must(cli, move_plan_make(&plan, &cli->arena, &cli->why));
    if (cli->format == TABLE_JSON) {
        print_file(cli, &plan);
        return;
    }
    for (int32_t i = 0; i < plan.partition_count; i++) {
        const struct move_partition *part = &plan.partitions[i];
        if (move_plan_changes(part)) {
            TABLE_ROW(&cli->out, part->topic, part->partition,
                      table_cell_list(part->replicas, part->replica_count),
                      table_cell_list(part->target, part->target_count), move_plan_copies(part));
        }
    }
}

static const struct args_option options[] = {
    ARGS_TEXT("brokers", "ID,…", "use only these brokers; default: all unfenced ones"),
    ARGS_TEXT("drain", "ID,…", "move all replicas off these brokers"),
    ARGS_NUMBER("replication-factor", "N", 1, REPLICAS_MAX,
                "the new replication factor; default: unchanged"),
    ARGS_FLAG("ignore-racks", "replicas of a partition may share a rack"),
    {0}};

const struct cli_verb cli_partition_reassign_plan = {
    .name = "partition reassign plan",
    .words = "[TOPIC…]",
    .about = "Proposes a balanced reassignment; changes nothing",
    .more =
        "Without a topic it covers all topics. It copies as few replicas as possible and spreads "
        "each\n"
        "partition over racks. --format json prints the file for `craft partition reassign apply`.",
    .examples =
        "craft partition reassign plan --drain 3 {B}\n"
        "craft partition reassign plan clicks --replication-factor 3 --format json {B} > plan.json",
    .options = options,
    .columns = columns,
    .ask = make_plan,
};
