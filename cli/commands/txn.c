/* craft txn: transactions, and those that nobody will end. */
#include "cli/client/admin/txns.h"

enum { MS_PER_MINUTE = 60000, OLDER_THAN_MINUTES = 15 /* transaction.max.timeout.ms */ };

/* ---- list ---- */

static void list(struct cli *cli)
{
    struct txn_listings found;
    ask_need_most(cli, "transactions", txns_list(cli, &(struct txn_filter){0}, &found));
    for (int32_t i = 0; i < found.count; i++) {
        const struct txn_listing *txn = &found.items[i];
        TABLE_ROW(&cli->out, txn->id, txn->state, txn->producer_id, txn->coordinator);
    }
}

static const struct table_column list_columns[] = {
    {"TRANSACTIONAL ID", "transactionalId", TABLE_TEXT},
    {"STATE", "state", TABLE_TEXT},
    {"PRODUCER ID", "producerId", TABLE_NUMBER},
    {"COORDINATOR", "coordinator", TABLE_NUMBER},
    {0}};

const struct cli_verb cli_txn_list = {
    .name = "txn list",
    .about = "Lists transactional ids and their states",
    .examples = "craft txn list {B}",
    .columns = list_columns,
    .ask = list,
};

/* ---- describe ---- */

static void describe(struct cli *cli)
{
    for (int i = 0; i < cli->args.word_count; i++) {
        const struct wire_describe_transactions_response_transaction_states *d;
        enum err e = txns_describe(cli, slice_str(cli->args.words[i]), &d);
        if (e != ERR_NONE) {
            ask_complain(cli, cli->args.words[i], e);
            continue;
        }
        TABLE_ROW(&cli->out, d->transactional_id, d->transaction_state, d->producer_id,
                  d->producer_epoch, d->transaction_timeout_ms,
                  table_cell_known(d->transaction_start_time_ms), cli->node,
                  txns_partitions(cli, d));
    }
}

static const struct table_column describe_columns[] = {
    {"TRANSACTIONAL ID", "transactionalId", TABLE_TEXT},
    {"STATE", "state", TABLE_TEXT},
    {"PRODUCER ID", "producerId", TABLE_NUMBER},
    {"EPOCH", "producerEpoch", TABLE_NUMBER},
    {"TIMEOUT MS", "timeoutMs", TABLE_NUMBER},
    {"STARTED", "startTimeMs", TABLE_NUMBER},
    {"COORDINATOR", "coordinator", TABLE_NUMBER},
    {"PARTITIONS", "partitions", TABLE_TEXT},
    {0}};

const struct cli_verb cli_txn_describe = {
    .name = "txn describe",
    .words = "ID…",
    .about = "Shows a transaction and the partitions that still need a marker",
    .examples = "craft txn describe payments-1 {B}",
    .columns = describe_columns,
    .ask = describe,
};

/* ---- abort ---- */

static void check_abort(struct cli *cli)
{
    cli_require(
        cli, cli_has(cli, "hanging"),
        "--hanging is required. The coordinator aborts other transactions when they time out");
}

/* `topic` NULL: in all. */
static void abort_in(struct cli *cli, const char *topic)
{
    int64_t minutes = cli_number(cli, "older-than", OLDER_THAN_MINUTES);
    struct hanging_query query = {.topic = slice_str(topic),
                                  .partition = -1,
                                  .broker = -1,
                                  .older_than_ms = minutes * MS_PER_MINUTE,
                                  .skips_leaderless = true};
    bool is_dry = cli_has(cli, "dry-run");
    struct open_txns found;
    enum err e = txns_find_hanging(cli, &query, &found);
    ask_need(cli, NULL, e);
    for (int32_t i = 0; i < found.count; i++) {
        const struct open_txn *txn = &found.items[i];
        e = is_dry ? ERR_NONE : txns_abort(cli, txn);
        TABLE_ROW(&cli->out, txn->topic, txn->partition, txn->producer_id, txn->start_offset,
                  e != ERR_NONE ? err_text(e)
                  : is_dry      ? "hangs"
                                : "aborted");
        if (e != ERR_NONE) {
            ask_complain(
                cli,
                arena_printf(&cli->arena, "%.*s-%" PRId32, SLICE_ARG(txn->topic), txn->partition),
                e);
        }
    }
}

static void abort_hanging(struct cli *cli)
{
    const char **topics = cli_texts(cli, "topic");
    for (int i = 0; i == 0 || i < args_times(&cli->args, "topic"); i++) {
        abort_in(cli, topics[i]);
    }
}

static const struct args_option abort_options[] = {
    ARGS_FLAG("hanging", "transactions that are open in a partition and unknown to the\n"
                         "coordinator"),
    ARGS_TEXT("topic", "TOPIC", "only in this topic"),
    ARGS_NUMBER("older-than", "MINUTES", 0, INT32_MAX,
                "minimum time without a write; default: 15, as\n"
                "transaction.max.timeout.ms"),
    ARGS_FLAG("dry-run", "only list them"),
    {0}};

static const struct table_column abort_columns[] = {{"TOPIC", "topic", TABLE_TEXT},
                                                    {"PARTITION", "partition", TABLE_NUMBER},
                                                    {"PRODUCER ID", "producerId", TABLE_NUMBER},
                                                    {"START OFFSET", "startOffset", TABLE_NUMBER},
                                                    {"STATUS", "status", TABLE_TEXT},
                                                    {0}};

const struct cli_verb cli_txn_abort = {
    .name = "txn abort",
    .uses = CLI_DESTROYS,
    .about = "Aborts hanging transactions, which block read_committed consumers",
    .examples = "craft txn abort --hanging --dry-run {B}",
    .options = abort_options,
    .columns = abort_columns,
    .check = check_abort,
    .ask = abort_hanging,
};
