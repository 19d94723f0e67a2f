/* craft rebalance plan: the few moves that make a cluster even, and why. */
#include "cli/commands/rebalance/plan.h"

#include <inttypes.h>
#include <stdio.h>

#include "cli/commands/rebalance/space.h"

static const struct table_column columns[] = {
    {"TOPIC", "topic", TABLE_TEXT},     {"PARTITION", "partition", TABLE_NUMBER},
    {"NOW", "current", TABLE_LIST},     {"THEN", "replicas", TABLE_LIST},
    {"LEADER", "leader", TABLE_NUMBER}, {"COPIED BYTES", "copiedBytes", TABLE_NUMBER},
    {"TO EVEN OUT", "why", TABLE_TEXT}, {0}};

static const struct table_column broker_columns[] = {
    {"BROKER", "id", TABLE_NUMBER},         {"RACK", "rack", TABLE_TEXT},
    {"REPLICAS", "replicas", TABLE_NUMBER}, {"THEN", "replicasThen", TABLE_NUMBER},
    {"BYTES", "bytes", TABLE_NUMBER},       {"THEN", "bytesThen", TABLE_NUMBER},
    {"LEADERS", "leaders", TABLE_NUMBER},   {"THEN", "leadersThen", TABLE_NUMBER},
};

/* ---- brokers ---- */

struct load {
    int64_t replicas;
    int64_t bytes;
    int64_t leaders;
};

static struct load load_of(const struct survey *survey, int32_t id, bool planned)
{
    struct load load = {0};
    for (int32_t i = 0; i < survey->plan.partition_count; i++) {
        const struct move_partition *part = &survey->plan.partitions[i];
        const int32_t *ids = planned ? part->target : part->replicas;
        int32_t count = planned ? part->target_count : part->replica_count;
        int32_t leader = survey->now[i]->leader_id;
        for (int32_t k = 0; k < count; k++) {
            load.replicas += ids[k] == id;
            load.bytes += ids[k] == id ? part->bytes : 0;
        }
        load.leaders += (planned && !part->is_fixed && count > 0 ? ids[0] : leader) == id;
    }
    return load;
}

static void add_brokers(const struct survey *survey, struct table *t)
{
    table_init(t, broker_columns, ARRAY_LEN(broker_columns));
    for (int32_t i = 0; i < survey->plan.broker_count; i++) {
        const struct move_broker *broker = &survey->plan.brokers[i];
        struct load now = load_of(survey, broker->id, false);
        struct load then = load_of(survey, broker->id, true);
        TABLE_ROW(t, broker->id, broker->rack, now.replicas, then.replicas, now.bytes, then.bytes,
                  now.leaders, then.leaders);
    }
    table_sort(t);
}

/* ---- moves ---- */

static struct slice why(struct cli *cli, const struct survey *survey, int32_t partition)
{
    const struct move_partition *part = &survey->plan.partitions[partition];
    struct buf text = {0};
    if (part->is_fixed) {
        buf_put_str(&text, "moves already");
    } else {
        unsigned election = survey_needs_election(survey, partition) ? MOVE_FOR_LEADERS : 0;
        move_plan_put_reasons(part->reasons | election, &text);
    }
    return arena_take(&cli->arena, &text);
}

/* Those of survey_moves(). */
static int64_t add_moves(struct cli *cli, const struct survey *survey, const struct parts *moves)
{
    int64_t copied = 0;
    int32_t next = 0;
    for (int32_t i = 0; i < survey->plan.partition_count && next < moves->count; i++) {
        const struct move_partition *part = &survey->plan.partitions[i];
        const struct part *move = &moves->items[next];
        if (move->partition != part->partition || !slice_eq(move->topic, part->topic)) {
            continue;
        }
        int64_t bytes = move_plan_copies(part) * part->bytes;
        TABLE_ROW(
            &cli->out, part->topic, part->partition,
            table_cell_list(survey->now[i]->replica_nodes, survey->now[i]->replica_nodes_count),
            table_cell_list(part->target, part->target_count),
            table_cell_known(survey->now[i]->leader_id), bytes, why(cli, survey, i));
        copied += bytes;
        next++;
    }
    return copied;
}

/* ---- printing ---- */

/* What kafka-reassign-partitions reads, and more, which it does not look at. */
static void put_json(struct cli *cli, const struct table *brokers, struct buf *out)
{
    table_print_json(json_pack("{s:i, s:o, s:o}", "version", 1, "partitions", table_json(&cli->out),
                               "brokers", table_json(brokers)),
                     out);
}

void plan_print(struct cli *cli, const struct survey *survey, const struct parts *moves)
{
    struct table brokers;
    struct buf out = {0};
    add_brokers(survey, &brokers);
    int64_t copied = add_moves(cli, survey, moves);
    if (cli->format == TABLE_JSON) {
        put_json(cli, &brokers, &out);
    } else if (cli->format == TABLE_TSV) {
        table_print(&cli->out, cli->format, &out);
    } else {
        table_print(&brokers, cli->format, &out);
        buf_put_str(&out, "\n");
        if (moves->count > 0) {
            table_print(&cli->out, cli->format, &out);
            buf_printf(&out, "\n%" PRId32 " partitions change, %" PRId64 " bytes are copied\n",
                       moves->count, copied);
        } else {
            buf_put_str(&out, "All is even: nothing moves\n");
        }
    }
    table_fini(&brokers);
    cli->has_printed = true;
    cli_print(cli, &out);
}

void plan_take(struct cli *cli, struct survey *out)
{
    survey_take(cli,
                &(struct survey_choice){.topics = cli_texts(cli, "topic"),
                                        .brokers = cli_joined(cli, "brokers", ","),
                                        .drained = SURVEY_NOBODY},
                out);
    if (out->held.count > 0) {
        cli_say(cli,
                "the plan leaves out %" PRId32 " partitions on hold; see `craft archive status`",
                out->held.count);
    }
    survey_plan(cli, out);
    space_explain(cli, out);
}

static void plan(struct cli *cli)
{
    struct survey survey;
    plan_take(cli, &survey);
    struct parts moves = survey_moves(cli, &survey);
    plan_print(cli, &survey, &moves);
}

static const struct args_option options[] = {PLAN_OPTIONS, {0}};

const struct cli_verb cli_rebalance_plan = {
    .name = "rebalance plan",
    .about = "Proposes the moves that balance the brokers; changes nothing",
    .more = "It balances replicas, bytes, leaders and led bytes, and ignores byte differences "
            "below 20 %.\n"
            "Each partition is spread over racks. Fenced brokers keep their replicas and receive "
            "none.\n"
            "--format json prints a file for `craft rebalance apply` or kafka-reassign-partitions.",
    .examples = "craft rebalance plan {B}\n"
                "craft rebalance plan --topic clicks --brokers 1,4 --format json {B} > plan.json",
    .options = options,
    .columns = columns,
    .ask = plan,
};
