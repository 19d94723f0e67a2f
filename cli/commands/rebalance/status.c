/* craft rebalance status: what the controller's balancer does, or waits for. */
#include "cli/commands/rebalance/drained.h"

static const struct table_column columns[] = {{"TOPIC", "topic", TABLE_TEXT},
                                              {"PARTITION", "partition", TABLE_NUMBER},
                                              {"FROM", "current", TABLE_LIST},
                                              {"TO", "replicas", TABLE_LIST},
                                              {0}};

static void put_json(struct cli *cli, const struct wire_describe_brokers_response *response,
                     struct buf *out)
{
    json_t *drained = json_array();
    for (int32_t i = 0; i < response->brokers_count; i++) {
        if (response->brokers[i].is_drained) {
            json_array_append_new(drained, json_integer(response->brokers[i].broker_id));
        }
    }
    table_print_json(json_pack("{s:o, s:o, s:i, s:o, s:o}", "state",
                               table_json_text(response->balancer_state), "detail",
                               table_json_text(response->balancer_detail), "planned",
                               response->balancer_planned, "moves", table_json(&cli->out),
                               "drainedBrokers", drained),
                     out);
}

static void put_for_people(struct cli *cli, const struct wire_describe_brokers_response *response,
                           struct buf *out)
{
    buf_put_str(out, "balancer: ");
    table_put_escaped(out, response->balancer_state);
    if (response->balancer_detail.len > 0) {
        buf_put_str(out, ": ");
        table_put_escaped(out, response->balancer_detail);
    }
    buf_put_str(out, "\n");
    for (int32_t i = 0; i < response->brokers_count; i++) {
        if (response->brokers[i].is_drained) {
            buf_printf(out, "broker %" PRId32 " is drained: it gets no new replicas\n",
                       response->brokers[i].broker_id);
        }
    }
    if (response->balancer_moves_count > 0) {
        buf_put_str(out, "\n");
        table_print(&cli->out, cli->format, out);
    }
    if (response->balancer_planned > 0) {
        buf_printf(out, "\n%" PRId32 " more moves are planned\n", response->balancer_planned);
    }
}

static void status(struct cli *cli)
{
    const struct wire_describe_brokers_response *response = drained_ask(cli);
    if (response == NULL) {
        cli_fail(cli, "the active controller has no balancer: it is Apache Kafka, or an older "
                      "release");
    }
    for (int32_t i = 0; i < response->balancer_moves_count; i++) {
        const struct wire_describe_brokers_response_balancer_moves *move =
            &response->balancer_moves[i];
        TABLE_ROW(&cli->out, move->topic, move->partition_index,
                  table_cell_list(move->origin, move->origin_count),
                  table_cell_list(move->target, move->target_count));
    }
    table_sort(&cli->out);
    struct buf out = {0};
    if (cli->format == TABLE_JSON) {
        put_json(cli, response, &out);
    } else if (cli->format == TABLE_TSV) {
        table_print(&cli->out, cli->format, &out);
    } else {
        put_for_people(cli, response, &out);
    }
    cli->has_printed = true;
    cli_print(cli, &out);
}

const struct cli_verb cli_rebalance_status = {
    .name = "rebalance status",
    .uses = CLI_USES_CONTROLLERS,
    .about = "Shows what the automatic balancer is moving, or why it waits",
    .more = "It also names the drained brokers. The setting craft.balancer.enable turns the "
            "balancer on.",
    .examples = "craft rebalance status {B}\n"
                "craft rebalance status {C} --format json",
    .columns = columns,
    .ask = status,
};
