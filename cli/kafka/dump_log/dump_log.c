/* kafka-dump-log: its command line, and what kind of file is which. */
#include <stdio.h>

#include "base/text.h"
#include "cli/kafka/dump_log/tool.h"

enum { MESSAGE_BYTES_DEFAULT = 5 << 20 };

/* ---- the kinds ---- */

static const struct {
    const char *suffix;
    void (*dump)(struct dump_log *dump);
} kinds[] = {
    {".log", dump_log_segment},        {".checkpoint", dump_log_segment},
    {".index", dump_log_offset_index}, {".timeindex", dump_log_time_index},
    {".txnindex", dump_log_txn_index}, {".snapshot", dump_log_producers},
};

static void dump_file(struct dump_log *dump)
{
    const char *slash = strrchr(dump->path, '/');
    const char *suffix = strrchr(slash == NULL ? dump->path : slash, '.');
    buf_printf(&dump->out, "Dumping %s\n", dump->path);
    if (suffix == NULL) {
        dump_log_fail(dump, "%s: the name has no suffix, which would say what it is", dump->path);
    }
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        if (strcmp(suffix, kinds[i].suffix) == 0) {
            kinds[i].dump(dump);
            return;
        }
    }
    dump_log_say(dump, "Ignoring unknown file %s", dump->path);
}

/* ---- the command ---- */

static const struct {
    const char *option;
    dump_log_decoder *decode;
} decoders[] = {
    {"offsets-decoder", dump_log_decode_group},
    {"transaction-log-decoder", dump_log_decode_transaction},
    {"cluster-metadata-decoder", dump_log_decode_metadata},
    {"share-group-state-decoder", dump_log_decode_share},
};

static const struct dump_log_class *read_class(struct cli *cli, const char *option)
{
    const char *name = cli_text(cli, option);
    bool is_given = name != NULL && name[0] != '\0';
    const struct dump_log_class *found =
        dump_log_class(slice_str(is_given ? name : "org.apache.kafka.tools.api.StringDecoder"));
    cli_require(cli, found != NULL,
                "--%s %s is not supported: only StringDecoder, IntegerDecoder and LongDecoder of "
                "org.apache.kafka.tools.api",
                option, name);
    return found;
}

static void check(struct cli *cli)
{
    struct dump_log *dump = cli->state = ARENA_NEW(&cli->arena, struct dump_log);
    tool_require(cli, "files");
    dump->cli = cli;
    dump->fs = store_fs_posix();
    dump->bytes_max = tool_int(cli, "max-bytes", INT32_MAX);
    dump->message_bytes_max = tool_int(cli, "max-message-size", MESSAGE_BYTES_DEFAULT);
    dump->key_class = read_class(cli, "key-decoder-class");
    dump->value_class = read_class(cli, "value-decoder-class");
    cli_require(cli, !cli_has(cli, "remote-log-metadata-decoder"),
                "--remote-log-metadata-decoder is not supported: craft has no such topic");
    cli_require(cli, dump->bytes_max >= 0 && dump->message_bytes_max >= 0,
                "--max-bytes and --max-message-size cannot be negative");
    for (size_t i = 0; i < ARRAY_LEN(decoders) && dump->decode == NULL; i++) {
        dump->decode = cli_has(cli, decoders[i].option) ? decoders[i].decode : NULL;
    }
    dump->prints_records =
        dump->decode != NULL ||
        tool_count(cli, "print-data-log,key-decoder-class,value-decoder-class") > 0;
    dump->is_deep = dump->prints_records || cli_has(cli, "deep-iteration");
    dump->skips_record_metadata = cli_has(cli, "skip-record-metadata");
    dump->verifies_only = cli_has(cli, "verify-index-only");
    dump->checks_sanity_only = cli_has(cli, "index-sanity-check");
}

static void run(struct cli *cli)
{
    struct dump_log *dump = cli->state;
    struct slice rest = slice_str(cli_text(cli, "files"));
    struct slice path;
    while (text_item(&rest, ',', &path)) {
        dump->path = arena_str(&cli->arena, path);
        dump_file(dump);
    }
    if (!cli_put(&dump->out)) {
        cli_end(cli, CLI_FAILED);
    }
    struct buf *told[] = {&dump->mismatches, &dump->time_mismatches, &dump->gaps};
    for (size_t i = 0; i < ARRAY_LEN(told); i++) {
        fprintf(stderr, "%.*s", SLICE_ARG(buf_slice(told[i])));
    }
}

static const struct args_option options[] = {
    ARGS_TEXT("files", "FILES", "segments, indexes and snapshots, separated by commas"),
    ARGS_FLAG("print-data-log", "print keys and values; implied by a decoder"),
    ARGS_FLAG("deep-iteration", "print records, not only batches"),
    ARGS_FLAG("skip-record-metadata", "print only keys and values of records"),
    ARGS_FLAG("verify-index-only", "compare indexes with their segments and print no entries"),
    ARGS_FLAG("index-sanity-check", "check indexes only as a broker does when it starts"),
    ARGS_TEXT("max-message-size", "N", "the size of the largest indexed batch; default: 5242880"),
    ARGS_TEXT("max-bytes", "N", "read at most this much of each segment; default: all"),
    ARGS_FLAG("offsets-decoder", "decode records as __consumer_offsets"),
    ARGS_FLAG("transaction-log-decoder", "decode records as __transaction_state"),
    ARGS_FLAG("cluster-metadata-decoder", "decode records as __cluster_metadata"),
    ARGS_FLAG("share-group-state-decoder", "decode records as __share_group_state"),
    ARGS_FLAG("remote-log-metadata-decoder", "not supported"),
    ARGS_TEXT("key-decoder-class", "[CLASS]", "StringDecoder, IntegerDecoder or LongDecoder"),
    ARGS_TEXT("value-decoder-class", "[CLASS]", "the same; default: StringDecoder"),
    {0}};

const struct cli_verb kafka_dump_log = {
    .name = "kafka-dump-log",
    .about = "Prints the files of a log directory",
    .options = options,
    .check = check,
    .run = run,
    .complain = tool_complain,
};
