/* craft produce: lines, JSON or files become records of a topic. A batch that is too large is
 * split. After a stall, --rate catches up by at most 0.1 s. */
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "base/system.h"
#include "base/text.h"
#include "cli/client/admin/configs.h"
#include "cli/frame/escapes.h"
#include "cli/frame/hints.h"
#include "cli/client/producer/feeder.h"
#include "cli/client/producer/lines.h"
#include "cli/frame/progress.h"
#include "cli/formats/record_read.h"

enum { COMPLAINTS_MAX = 10 };

/* What the input is. */
enum input { INPUT_LINES, INPUT_JSON, INPUT_WHOLE };

struct produce {
    struct cli *cli;
    struct sender_options options;
    struct sender *sender;
    enum input input;
    struct lines_format format;
    struct slice end;         /* of a record in the input; null: all of it is one */
    struct wire_record fixed; /* what every record has: key, headers, timestamp */
    struct buf headers;
    int64_t partition;    /* −1: the record's, by key, or any */
    int64_t left;         /* records still to be read */
    int64_t retention_ms; /* −1: the topic is not known to delete records for their timestamps */
    bool has_expired;     /* some record was refused for that */
    int64_t record_number;
    int64_t bad_records;
    struct arena arena; /* of one record */
    struct progress progress;
};

/* ---- records ---- */

PRINTF_LIKE(2, 3)
static void refuse_record(struct produce *p, const char *fmt, ...)
{
    char text[512];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    if (p->bad_records++ < COMPLAINTS_MAX) {
        cli_complain(p->cli, "%s %" PRId64 " %s", p->input == INPUT_WHOLE ? "file" : "line",
                     p->record_number, text);
    }
}

static bool read_line(struct produce *p, struct slice line, struct wire_record *out)
{
    struct slice key;
    if (!lines_split(&p->format, line, &key, &out->value)) {
        refuse_record(p, "has no \"%.*s\", so it has no key", SLICE_ARG(p->format.key_separator));
        return false;
    }
    out->key = slice_is_null(p->format.key_separator) ? p->fixed.key : key;
    return true;
}

/* What the command line says goes before what the record says, but for headers: it has both. */
static bool read_json(struct produce *p, struct slice line, struct record_read *out)
{
    struct buf why = {0};
    enum err e = record_read_json(line, &p->arena, out, &why);
    if (e != ERR_NONE) {
        refuse_record(p, "%.*s", SLICE_ARG(buf_slice(&why)));
        buf_fini(&why);
        return false;
    }
    struct wire_record *record = &out->record;
    record->key = slice_is_null(p->fixed.key) ? record->key : p->fixed.key;
    record->timestamp = p->fixed.timestamp == -1 ? record->timestamp : p->fixed.timestamp;
    if (p->fixed.header_count > 0) {
        struct buf both = {0};
        buf_put_slice(&both, record->headers);
        buf_put_slice(&both, p->fixed.headers);
        record->headers = arena_dup(&p->arena, buf_slice(&both));
        record->header_count += p->fixed.header_count;
        buf_fini(&both);
    }
    return true;
}

static bool read_record(struct produce *p, struct slice text, struct record_read *out)
{
    *out = (struct record_read){.record = p->fixed, .partition = -1};
    if (!(p->input == INPUT_JSON ? read_json(p, text, out) : read_line(p, text, &out->record))) {
        return false;
    }
    int64_t timestamp = out->record.timestamp;
    if (p->retention_ms >= 0 && timestamp >= 0 && system_wall_ms() - timestamp > p->retention_ms) {
        p->has_expired = true;
        refuse_record(p,
                      "is older than the topic's retention.ms=%" PRId64 ", which would delete it",
                      p->retention_ms);
        return false;
    }
    return true;
}

static bool add_record(void *arg, struct slice text)
{
    struct produce *p = arg;
    struct record_read found;
    int32_t count = sender_partition_count(p->sender);
    p->record_number++;
    if (p->input == INPUT_JSON && text_strip(text, TEXT_SPACE).len == 0) {
        return true;
    }
    arena_reset(&p->arena);
    if (read_record(p, text, &found)) {
        int32_t partition = p->partition >= 0 ? (int32_t)p->partition : found.partition;
        if (partition < 0) {
            partition = sender_partition_of(p->sender, found.record.key);
        }
        if (partition < count) {
            sender_add(p->sender, partition, &found.record);
        } else {
            refuse_record(p, "is for partition %" PRId32 ", and there are only 0 to %" PRId32,
                          partition, count - 1);
        }
    }
    return --p->left > 0;
}

/* ---- progress ---- */

static void show_progress(void *arg)
{
    struct produce *p = arg;
    struct sender_counts counts = sender_counts(p->sender);
    progress_maybe_show(&p->progress, client_now_ms(p->cli), counts.records, counts.bytes);
}

static void summarise(struct produce *p)
{
    struct sender_counts counts = sender_counts(p->sender);
    int64_t failed = counts.failed + p->bad_records;
    int64_t now_ms = client_now_ms(p->cli);
    struct buf out = {0};
    progress_end(&p->progress, now_ms, counts.records, counts.bytes);
    if (p->cli->format == TABLE_JSON) {
        table_print_json(json_pack("{s:o, s:o, s:o, s:f}", "records", json_integer(counts.records),
                                   "bytes", json_integer(counts.bytes), "failed",
                                   json_integer(failed), "seconds",
                                   (double)(now_ms - p->progress.start_ms) / 1000.0),
                         &out);
    } else if (p->cli->format == TABLE_TSV) {
        buf_printf(&out, "records\tbytes\tfailed\n%" PRId64 "\t%" PRId64 "\t%" PRId64 "\n",
                   counts.records, counts.bytes, failed);
    }
    cli_print(p->cli, &out);
    if (p->has_expired) {
        cli_say(
            p->cli,
            "to import old records, give --timestamp 0s, which dates them now, or first run: %s",
            hints_text(p->cli, HINT("config set topic", .names = {slice_str(p->cli->args.words[0]),
                                                                  slice_str("retention.ms=-1")})));
    }
    if (failed > 0) {
        cli_fail(p->cli, "%" PRId64 " of %" PRId64 " records were not written", failed,
                 failed + counts.records);
    }
}

/* ---- the command ---- */

/* A producer need not be allowed to describe its topic, and then refuses nothing. */
static int64_t retention_of(struct cli *cli, const char *topic)
{
    struct configs_resource resource = {METADATA_CONFIG_TOPIC, slice_str(topic)};
    const struct wire_describe_configs_response *response;
    if (configs_describe(cli, topic, &(struct configs_question){.resources = &resource, .count = 1},
                         &response) != ERR_NONE) {
        return -1;
    }
    int64_t retention_ms = -1;
    bool deletes = false;
    bool keeps_timestamps = false;
    for (int32_t i = 0; i < response->results->configs_count; i++) {
        struct slice name = response->results->configs[i].name;
        struct slice value = text_strip(response->results->configs[i].value, TEXT_SPACE);
        if (slice_eq_str(name, "retention.ms")) {
            retention_ms = text_digits(value, INT64_MAX);
        } else if (slice_eq_str(name, "cleanup.policy")) {
            deletes = text_has(value, "delete");
        } else if (slice_eq_str(name, "message.timestamp.type")) {
            keeps_timestamps = slice_eq_str(value, "CreateTime");
        }
    }
    return deletes && keeps_timestamps ? retention_ms : -1;
}

static bool feed(struct produce *p, const char *path)
{
    int fd = strcmp(path, "-") == 0 ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        cli_complain(p->cli, "%s: %s", path, strerror(errno));
        return false;
    }
    bool is_good = feeder_run(&(struct feeder_options){.cli = p->cli,
                                                       .sender = p->sender,
                                                       .fd = fd,
                                                       .end = p->end,
                                                       .rate = cli_number(p->cli, "rate", 0),
                                                       .each = add_record,
                                                       .turn = show_progress,
                                                       .arg = p});
    if (fd != STDIN_FILENO) {
        close(fd);
    }
    return is_good;
}

static void produce(struct cli *cli)
{
    struct produce *p = cli->state;
    const struct args *args = &cli->args;
    bool is_typed = args->word_count == 1 && isatty(STDIN_FILENO);
    p->options.timeout_ms = 1000 * cli_number(cli, "timeout", CLIENT_RECORDS_TIMEOUT_S);
    client_enable_stall_reports(cli);
    p->options.topic = cluster_need(cli, slice_str(args->words[0]), p->partition);
    bool has_timestamps = p->input == INPUT_JSON || p->fixed.timestamp >= 0;
    p->retention_ms = has_timestamps ? retention_of(cli, args->words[0]) : -1;
    client_outlast_failures(cli, p->options.timeout_ms);
    p->sender = sender_new(&p->options);
    p->progress.start_ms = client_now_ms(cli);
    /* Who types the records does not want to be interrupted. */
    p->progress.is_shown = isatty(STDERR_FILENO) && !is_typed && cli->format == TABLE_FOR_PEOPLE;
    bool is_good = args->word_count > 1 || feed(p, "-");
    for (int i = 1; i < args->word_count && is_good && p->left > 0; i++) {
        is_good = feed(p, args->words[i]);
    }
    summarise(p);
}

/* ---- the command line ---- */

static void read_headers(struct produce *p)
{
    for (const char **at = cli_texts(p->cli, "header"); *at != NULL; at++) {
        struct slice name;
        struct slice value;
        cli_require(p->cli, args_pair(*at, &name, &value), "--header takes NAME=VALUE, not \"%s\"",
                    *at);
        wire_record_header_put(&p->headers, name, value);
        p->fixed.header_count++;
    }
    p->fixed.headers = buf_slice(&p->headers);
}

/* A text with escapes. */
static void read_text(struct cli *cli, const char *option, struct slice *out)
{
    const char *text = cli_text(cli, option);
    if (text != NULL && escapes_resolve(slice_str(text), &cli->arena, out, &cli->why) != ERR_NONE) {
        cli_refuse(cli);
    }
    cli_require(cli, text == NULL || out->len > 0, "--%s must not be empty", option);
}

static void read_input(struct produce *p)
{
    static const char *const inputs[] = {"lines", "json", "whole"};
    struct cli *cli = p->cli;
    const char *text = cli_text(cli, "input");
    size_t input = cli->args.word_count > 1 ? INPUT_WHOLE : INPUT_LINES;
    for (size_t i = 0; text != NULL && i < ARRAY_LEN(inputs); i++) {
        if (strcmp(text, inputs[i]) == 0) {
            input = i;
            text = NULL;
        }
    }
    cli_require(cli, text == NULL, "--input is lines, json or whole, not \"%s\"",
                text == NULL ? "" : text);
    p->input = (enum input)input;
    p->end = p->input == INPUT_WHOLE ? SLICE_NULL : slice_str("\n");
    cli_require(cli, p->input == INPUT_LINES || !cli_has(cli, "delimiter"),
                "--delimiter is for lines");
    cli_require(cli, p->input != INPUT_JSON || !cli_has(cli, "key-separator"),
                "--key-separator is for lines: JSON names its keys");
    /* `-K : FILE` would split only the first line. */
    cli_require(cli,
                p->input != INPUT_WHOLE || cli_has(cli, "input") || !cli_has(cli, "key-separator"),
                "a FILE is one record: with --key-separator, give --input lines or --input whole");
    cli_allow_one(cli, (const char *const[]){"key", "key-separator", NULL});
    read_text(cli, "delimiter", &p->end);
    read_text(cli, "key-separator", &p->format.key_separator);
}

static void check(struct cli *cli)
{
    struct produce *p = cli->state = ARENA_NEW(&cli->arena, struct produce);
    const char *acks = cli_text(cli, "acks");
    const char *codec = cli_text(cli, "compression");
    p->cli = cli;
    p->format = (struct lines_format){SLICE_NULL, slice_str(cli_text(cli, "null-marker"))};
    p->fixed.key = slice_str(cli_text(cli, "key"));
    p->fixed.timestamp = cli_moment(cli, "timestamp", -1);
    p->partition = cli_number(cli, "partition", -1);
    p->left = cli_number(cli, "max-messages", INT64_MAX);
    p->options.cli = cli;
    p->options.acks = acks != NULL && strcmp(acks, "1") == 0 ? 1 : -1;
    cli_require(cli,
                acks == NULL || p->options.acks == 1 || strcmp(acks, "all") == 0 ||
                    strcmp(acks, "-1") == 0,
                "--acks is all or 1, not \"%s\" (with 0, lost records would go unnoticed)", acks);
    cli_require(cli,
                codec == NULL || wire_compression_parse(slice_str(codec), &p->options.compression),
                "--compression is none, gzip, snappy, lz4 or zstd, not \"%s\"", codec);
    read_input(p);
    read_headers(p);
}

static const struct args_option options[] = {
    ARGS_NUMBER("partition,p", "P", 0, INT32_MAX,
                "the partition for all records; default: by key, or any"),
    ARGS_TEXT("key-separator,K", "TEXT",
              "the separator between key and value of a line; default: no keys"),
    ARGS_TEXT("key,k", "TEXT", "the key of every record"),
    ARGS_TEXT("null-marker", "TEXT", "a key or value of exactly this text is null"),
    ARGS_TEXT("header,H", "NAME=VALUE", "of every record; may be repeated"),
    ARGS_TEXT("timestamp", "TIME",
              "the timestamp of every record: a date (default zone: UTC),\n"
              "or milliseconds since 1970; default: now"),
    ARGS_TEXT(
        "input,i", "lines|json|whole",
        "what the input is: a record a line, an object a line as `consume --format json`\nprints "
        "them, or one record; default: lines, and whole for files"),
    ARGS_TEXT("delimiter,D", "TEXT", "what ends a line; default: \\n; for CRLF give '\\r\\n'"),
    ARGS_TEXT("acks", "all|1",
              "wait for all in-sync replicas, or only for the leader;\n"
              "default: all"),
    ARGS_TEXT("compression,z", "CODEC", "none, gzip, snappy, lz4 or zstd; default: none"),
    ARGS_NUMBER("rate", "N", 1, 1000000000, "at most N records per second"),
    ARGS_NUMBER("max-messages,c", "N", 1, INT64_MAX, "stop after N records"),
    {0}};

const struct cli_verb cli_produce = {
    .name = "produce",
    .words = "TOPIC [FILE…]",
    .uses = CLI_USES_FORMAT,
    .about = "Produces lines of the standard input, or files, to a topic",
    .more =
        "If a partition accepts nothing for --timeout, it stops reading and exits with 1. Once "
        "the\n"
        "cluster is reached, the default of --timeout is 120. With --acks 1 a retry may duplicate\n"
        "records. Keys are partitioned as in the Java client. Each FILE is one record; \"-\" is "
        "the\n"
        "standard input. Separators accept the escapes \\n \\r \\t \\0 \\\\ \\xNN. --format json "
        "prints\n"
        "the totals.",
    .examples = "echo hello | craft produce greetings {B}\n"
                "craft produce users -K : --compression zstd {B} < users.txt\n"
                "craft produce pictures --key cat cat.jpg {B}\n"
                "seq 1000000 | craft produce load --rate 5000 {B}",
    .options = options,
    .check = check,
    .ask = produce,
};
