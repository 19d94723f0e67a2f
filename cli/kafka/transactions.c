/* kafka-transactions. */
#include <stdio.h>

#include "base/system.h"
#include "base/text.h"
#include "cli/kafka/tool.h"
#include "cli/client/admin/txns.h"

enum { MS_PER_MINUTE = 60000, SEARCH_MINUTES = 15 };

#define PRODUCER struct wire_describe_producers_response_topics_partitions_active_producers

struct given {
    struct open_txn txn;
    int32_t broker; /* −1: the leader */
    int32_t minutes;
    const char *what; /* is done, for the complaint */
};

static void complain(struct cli *cli, const char *about, enum err e, const char *text)
{
    (void)about;
    const struct given *given = cli->state;
    cli_complain(cli, "%s: %s. Enable debug logging for additional detail.", given->what,
                 text == NULL ? tool_error_text(e) : text);
}

/* ---- list, describe ---- */

static void list(struct cli *cli, struct given *given)
{
    static const struct table_column columns[] = {{"TransactionalId", NULL, TABLE_TEXT},
                                                  {"Coordinator", NULL, TABLE_NUMBER},
                                                  {"ProducerId", NULL, TABLE_NUMBER},
                                                  {"TransactionState", NULL, TABLE_TEXT},
                                                  {0}};
    struct txn_listings found;
    given->what = "Failed to list transactions";
    struct txn_filter filter = {.longer_than_ms = tool_long(cli, "duration-filter", 0),
                                .pattern = cli_text(cli, "transactional-id-pattern")};
    ask_need_most(cli, "transactions", txns_list(cli, &filter, &found));
    tool_table(cli, columns);
    for (int32_t i = 0; i < found.count; i++) {
        const struct txn_listing *txn = &found.items[i];
        TABLE_ROW(&cli->out, txn->id, txn->coordinator, txn->producer_id, txn->state);
    }
}

static void describe(struct cli *cli, struct given *given)
{
    static const struct table_column columns[] = {
        {"CoordinatorId", NULL, TABLE_NUMBER},
        {"TransactionalId", NULL, TABLE_TEXT},
        {"ProducerId", NULL, TABLE_NUMBER},
        {"ProducerEpoch", NULL, TABLE_NUMBER},
        {"TransactionState", NULL, TABLE_TEXT},
        {"TransactionTimeoutMs", NULL, TABLE_NUMBER},
        {"CurrentTransactionStartTimeMs", NULL, TABLE_NUMBER},
        {"TransactionDurationMs", NULL, TABLE_NUMBER},
        {"TopicPartitions", NULL, TABLE_TEXT},
        {0}};
    const char *id = cli_text(cli, "transactional-id");
    const struct wire_describe_transactions_response_transaction_states *txn;
    given->what = arena_printf(&cli->arena,
                               "Failed to describe transaction state of transactional-id `%s`", id);
    ask_need(cli, NULL, txns_describe(cli, slice_str(id), &txn));
    int64_t start_ms = txn->transaction_start_time_ms;
    tool_table(cli, columns);
    TABLE_ROW(&cli->out, cli->node, id, txn->producer_id, txn->producer_epoch,
              txn->transaction_state, txn->transaction_timeout_ms, table_cell_known(start_ms),
              start_ms < 0 ? json_null() : json_integer(system_wall_ms() - start_ms),
              txns_partitions(cli, txn));
}

static void terminate(struct cli *cli, struct given *given)
{
    const char *id = cli_text(cli, "transactionalId");
    given->what = arena_printf(&cli->arena, "Failed to force terminate transactionalId `%s`", id);
    ask_need(cli, NULL, txns_terminate(cli, slice_str(id)));
}

/* ---- describe-producers, find-hanging ---- */

static void describe_producers(struct cli *cli, struct given *given)
{
    static const struct table_column columns[] = {
        {"ProducerId", NULL, TABLE_NUMBER},
        {"ProducerEpoch", NULL, TABLE_NUMBER},
        {"LatestCoordinatorEpoch", NULL, TABLE_NUMBER},
        {"LastSequence", NULL, TABLE_NUMBER},
        {"LastTimestamp", NULL, TABLE_NUMBER},
        {"CurrentTransactionStartOffset", NULL, TABLE_NUMBER},
        {0}};
    const struct open_txn *at = &given->txn;
    const struct wire_describe_producers_response_topics_partitions *found;
    const char *node =
        given->broker < 0 ? "leader" : arena_printf(&cli->arena, "broker %" PRId32, given->broker);
    given->what = arena_printf(&cli->arena,
                               "Failed to describe producers for partition %.*s-%" PRId32 " on %s",
                               SLICE_ARG(at->topic), at->partition, node);
    ask_need(cli, NULL, txns_producers(cli, at->topic, at->partition, given->broker, &found));
    tool_table(cli, columns);
    for (int32_t i = 0; i < found->active_producers_count; i++) {
        const PRODUCER *p = &found->active_producers[i];
        TABLE_ROW(&cli->out, p->producer_id, p->producer_epoch, p->coordinator_epoch,
                  p->last_sequence, p->last_timestamp,
                  table_cell_known(p->current_txn_start_offset));
    }
}

static void find_hanging(struct cli *cli, struct given *given)
{
    static const struct table_column columns[] = {{"Topic", NULL, TABLE_TEXT},
                                                  {"Partition", NULL, TABLE_NUMBER},
                                                  {"ProducerId", NULL, TABLE_NUMBER},
                                                  {"ProducerEpoch", NULL, TABLE_NUMBER},
                                                  {"CoordinatorEpoch", NULL, TABLE_NUMBER},
                                                  {"StartOffset", NULL, TABLE_NUMBER},
                                                  {"LastTimestamp", NULL, TABLE_NUMBER},
                                                  {"Duration(min)", NULL, TABLE_NUMBER},
                                                  {0}};
    if (!cli_has(cli, "topic") && given->broker < 0) {
        cli_fail(cli, "The `find-hanging` command requires either --topic or --broker-id to limit "
                      "the scope of the search");
    }
    if (!cli_has(cli, "topic") && given->txn.partition >= 0) {
        cli_fail(cli, "The --partition argument requires --topic to be provided");
    }
    struct hanging_query query = {.topic = given->txn.topic,
                                  .partition = given->txn.partition,
                                  .broker = given->broker,
                                  .older_than_ms = (int64_t)given->minutes * MS_PER_MINUTE};
    struct open_txns found;
    given->what = "Failed to describe producers";
    ask_need(cli, NULL, txns_find_hanging(cli, &query, &found));
    tool_table(cli, columns);
    for (int32_t i = 0; i < found.count; i++) {
        const struct open_txn *txn = &found.items[i];
        TABLE_ROW(&cli->out, txn->topic, txn->partition, txn->producer_id, txn->producer_epoch,
                  txn->coordinator_epoch, txn->start_offset, txn->last_timestamp,
                  (system_wall_ms() - txn->last_timestamp) / MS_PER_MINUTE);
    }
}

/* ---- abort ---- */

/* The open transaction that begins at the offset. */
static void find_by_offset(struct cli *cli, struct given *given)
{
    struct open_txn *txn = &given->txn;
    const struct wire_describe_producers_response_topics_partitions *found;
    const char *name =
        arena_printf(&cli->arena, "%.*s-%" PRId32, SLICE_ARG(txn->topic), txn->partition);
    given->what =
        arena_printf(&cli->arena, "Failed to validate producer state for partition %s", name);
    ask_need(cli, NULL, txns_producers(cli, txn->topic, txn->partition, -1, &found));
    for (int32_t i = 0; i < found->active_producers_count; i++) {
        const PRODUCER *p = &found->active_producers[i];
        if (p->current_txn_start_offset == txn->start_offset) {
            txn->producer_id = p->producer_id;
            txn->producer_epoch = (int16_t)p->producer_epoch;
            txn->coordinator_epoch = p->coordinator_epoch;
            return;
        }
    }
    cli_fail(cli,
             "Could not find any open transactions starting at offset %" PRId64 " on partition %s",
             txn->start_offset, name);
}

static void abort_one(struct cli *cli, struct given *given)
{
    struct open_txn *txn = &given->txn;
    if (cli_has(cli, "start-offset")) {
        find_by_offset(cli, given);
    } else if (!cli_has(cli, "producer-id")) {
        cli_fail(cli, "The transaction to abort must be identified either with --start-offset (for "
                      "brokers on 3.0 or above) or with --producer-id, --producer-epoch, and "
                      "--coordinator-epoch (for older brokers)");
    } else if (tool_count(cli, "producer-epoch,coordinator-epoch") < 2) {
        cli_fail(cli, "Missing required argument --%s",
                 cli_has(cli, "producer-epoch") ? "coordinator-epoch" : "producer-epoch");
    }
    given->what =
        arena_printf(&cli->arena,
                     "Failed to abort transaction AbortTransactionSpec(topicPartition="
                     "%.*s-%" PRId32 ", producerId=%" PRId64 ", producerEpoch=%d, "
                     "coordinatorEpoch=%" PRId32 ")",
                     SLICE_ARG(txn->topic), txn->partition, txn->producer_id, txn->producer_epoch,
                     txn->coordinator_epoch < 0 ? 0 : txn->coordinator_epoch);
    ask_need(cli, NULL, txns_abort(cli, txn));
}

/* ---- the command line ---- */

static const struct command {
    const char *name;
    const char *required;
    void (*run)(struct cli *cli, struct given *given);
} commands[] = {
    {"list", "bootstrap-server", list},
    {"describe", "bootstrap-server,transactional-id", describe},
    {"describe-producers", "bootstrap-server,topic,partition", describe_producers},
    {"abort", "bootstrap-server,topic,partition", abort_one},
    {"find-hanging", "bootstrap-server", find_hanging},
    {"forceTerminateTransaction", "bootstrap-server,transactionalId", terminate},
};

static const struct command *find_command(const struct cli *cli)
{
    for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
        if (cli->args.word_count > 0 && strcmp(cli->args.words[0], commands[i].name) == 0) {
            return &commands[i];
        }
    }
    return NULL;
}

static void check(struct cli *cli)
{
    const struct command *command = find_command(cli);
    const char *usage = cli->verb->more;
    cli_require(cli, cli->args.word_count > 0, "%stoo few arguments", usage);
    cli_require(cli, command != NULL, "%sargument COMMAND: invalid choice: '%s'", usage,
                cli->args.words[0]);
    struct slice rest = slice_str(command->required);
    struct slice name;
    while (text_item(&rest, ',', &name)) {
        cli_require(cli, cli_has(cli, arena_str(&cli->arena, name)),
                    "%sargument --%.*s is required", usage, SLICE_ARG(name));
    }
    struct given *given = cli->state = ARENA_NEW(&cli->arena, struct given);
    given->txn.topic = slice_str(cli_text(cli, "topic"));
    given->txn.partition = tool_int(cli, "partition", -1);
    given->broker = tool_int(cli, "broker-id", -1);
    given->minutes = tool_int(cli, "max-transaction-timeout", SEARCH_MINUTES);
    given->txn.start_offset = tool_long(cli, "start-offset", -1);
    given->txn.producer_id = tool_long(cli, "producer-id", -1);
    given->txn.producer_epoch = (int16_t)tool_int(cli, "producer-epoch", -1);
    given->txn.coordinator_epoch = tool_int(cli, "coordinator-epoch", 0);
}

static void ask(struct cli *cli)
{
    find_command(cli)->run(cli, cli->state);
    if (cli->out.columns != NULL) {
        tool_print_table(cli, true, "None");
    }
}

static const struct args_option options[] = {
    ARGS_TEXT("bootstrap-server", "SERVERS", "host:port,… of brokers"),
    ARGS_TEXT("command-config", "FILE", "a client properties file"),
    ARGS_TEXT("duration-filter", "MS", "list: only transactions that have been open for longer"),
    ARGS_TEXT("transactional-id-pattern", "PATTERN",
              "list: only ids that match the regular expression"),
    ARGS_TEXT("transactional-id", "ID", "describe: the transactional id"),
    ARGS_TEXT("transactionalId", "ID", "forceTerminateTransaction: the same"),
    ARGS_TEXT("topic", "TOPIC", "describe-producers, abort, find-hanging: the topic"),
    ARGS_TEXT("partition", "N", "its partition"),
    ARGS_TEXT("broker-id", "ID",
              "describe-producers, find-hanging: query this replica instead\n"
              "of the leader"),
    ARGS_TEXT("max-transaction-timeout", "MINUTES",
              "find-hanging: ignore younger transactions; default: 15"),
    ARGS_TEXT("start-offset", "OFFSET", "abort: the transaction's first offset"),
    ARGS_TEXT("producer-id", "ID", "abort: the producer id, instead of --start-offset"),
    ARGS_TEXT("producer-epoch", "EPOCH", "its partition"),
    ARGS_TEXT("coordinator-epoch", "EPOCH", "its partition"),
    {0}};

const struct cli_verb kafka_transactions = {
    .name = "kafka-transactions",
    .words = "list|describe|describe-producers|abort|find-hanging|forceTerminateTransaction",
    .words_max = 1,
    .about = "Lists and describes transactions, and finds and aborts hanging ones",
    .more = "usage: kafka-transactions.sh [-h] [-v] [--command-config FILE] "
            "--bootstrap-server host:port COMMAND ...\n"
            "kafka-transactions.sh: error: ",
    .options = options,
    .check = check,
    .ask = ask,
    .complain = complain,
};
