/* kafka-console-producer: lines of the standard input become records. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/client/producer/feeder.h"
#include "cli/kafka/client_settings.h"
#include "cli/kafka/console/line_reader.h"

enum {
    API_TIMEOUT_MS = 60000, /* max.block.ms */
    FIRST_BYTES = 64 << 10,
    ARGUMENT_MS_MIN = 1,
};

struct console_producer {
    struct cli *cli;
    struct properties client; /* of the producer */
    struct line_reader reader;
    struct sender *sender;
    struct sender_options options;
    int64_t block_ms;
    bool is_sync;
    bool has_prompt;
};

/* ---- the command line ---- */

/* A number that is not below zero, of an option or a property. */
static int64_t read_number(struct console_producer *p, const char *option, const char *property,
                           int64_t usual)
{
    struct properties given = {.cli = p->cli};
    (void)tool_long(p->cli, option, 0);
    properties_add_value(&given, property, cli_text(p->cli, option));
    return properties_number(&given, property, 0,
                             properties_number(&p->client, property, 0, usual));
}

/* Kafka's tool takes the codec from its option alone, not from the properties. */
static void read_acks_and_codec(struct console_producer *p)
{
    const char *codec = cli_text(p->cli, "compression-codec");
    codec = codec == NULL ? "none" : codec[0] == '\0' ? "gzip" : codec;
    properties_add_value(&p->client, "compression.type", codec);
    properties_add_value(&p->client, "acks", cli_text(p->cli, "request-required-acks"));
    client_settings_producer(&p->client, &p->options);
}

/* What only says how memory and sockets are used is read, so that nonsense is refused. */
static void read_numbers(struct console_producer *p)
{
    static const struct {
        const char *option;
        const char *property;
    } ignored[] = {{"message-send-max-retries", "retries"},
                   {"retry-backoff-ms", "retry.backoff.ms"},
                   {"timeout", "linger.ms"},
                   {"metadata-expiry-ms", "metadata.max.age.ms"},
                   {"max-memory-bytes", "buffer.memory"}};
    for (size_t i = 0; i < ARRAY_LEN(ignored); i++) {
        (void)read_number(p, ignored[i].option, ignored[i].property, 0);
    }
    int64_t batch_bytes = read_number(p, "batch-size", "batch.size", 0);
    if (cli_has(p->cli, "max-partition-memory-bytes")) {
        batch_bytes = read_number(p, "max-partition-memory-bytes", "batch.size", 0);
    }
    (void)tool_long(p->cli, "socket-buffer-size", 0);
    p->block_ms =
        max_i64(read_number(p, "max-block-ms", "max.block.ms", API_TIMEOUT_MS), ARGUMENT_MS_MIN);
    p->options.batch_bytes = (size_t)batch_bytes;
}

static void read_reader(struct console_producer *p)
{
    struct cli *cli = p->cli;
    struct properties reader = {.cli = cli};
    const char *class_name = cli_text(cli, "line-reader");
    if (class_name != NULL && strcmp(class_name, "org.apache.kafka.tools.LineMessageReader") != 0) {
        tool_fail(cli,
                  "--line-reader %s is not supported, only "
                  "org.apache.kafka.tools.LineMessageReader",
                  class_name);
    }
    properties_add_file(&reader, "reader-config");
    properties_add_pairs(&reader, "property");
    if (!line_reader_init(&p->reader, &reader, &cli->why)) {
        tool_fail(cli, "%.*s", SLICE_ARG(buf_slice(&cli->why)));
    }
}

static void read_options(struct console_producer *p)
{
    static const char *const refused[] = {"transactional.id", "partitioner.class",
                                          "interceptor.classes", NULL};
    p->client.cli = p->cli;
    properties_add_file(&p->client, "command-config");
    properties_add_pairs(&p->client, "producer-property");
    properties_check(&p->client, refused);
    read_numbers(p);
    read_acks_and_codec(p);
    p->options.request_ms = read_number(p, "request-timeout-ms", "request.timeout.ms", 0);
    read_reader(p);
}

/* ---- records ---- */

static void prompt(const struct console_producer *p)
{
    if (p->has_prompt) {
        fputs(">", stdout);
        fflush(stdout);
    }
}

/* A line in Java's sense: a carriage return ends it, too. */
static bool add_line(struct console_producer *p, struct slice line)
{
    struct wire_record record;
    buf_reset(&p->cli->why);
    bool is_good = line_reader_read(&p->reader, line, &record, &p->cli->why);
    if (is_good) {
        sender_add(p->sender, sender_partition_of(p->sender, record.key), &record);
    } else {
        cli_complain(p->cli, "%.*s", SLICE_ARG(buf_slice(&p->cli->why)));
    }
    prompt(p);
    return is_good;
}

static bool each(void *arg, struct slice piece)
{
    struct console_producer *p = arg;
    if (p->is_sync && sender_counts(p->sender).failed > 0) {
        return false;
    }
    struct slice rest = piece;
    struct slice line;
    if (rest.len > 0 && rest.data[rest.len - 1] == '\r') {
        rest.len--;
    }
    while (text_item(&rest, '\r', &line)) {
        if (!add_line(p, line)) {
            return false;
        }
    }
    return true;
}

/* Kafka's tool does not fail when a record is refused, unless it waits for each. */
static void failed(void *arg, int32_t partition, int64_t records, const char *why)
{
    struct console_producer *p = arg;
    p->cli->has_failed = p->cli->has_failed || p->is_sync;
    tool_say("Error when sending %" PRId64 " messages to topic %s-%" PRId32 ": %s", records,
             cli_text(p->cli, "topic"), partition, why);
}

/* ---- the command ---- */

static void connect_to_cluster(struct console_producer *p)
{
    struct cli *cli = p->cli;
    const char *name = cli_text(cli, "topic");
    client_settings_open(&p->client, "console-producer", p->block_ms);
    cli->creates_topics = true;
    enum err e = cluster_wait_for(cli, slice_str(name), &p->options.topic);
    if (e != ERR_NONE) {
        const char *why = client_why(cli)[0] != '\0' ? client_why(cli) : tool_error_text(e);
        tool_say("Error when sending messages to topic %s: org.apache.kafka.common.errors.%s: %s",
                 name, tool_error_class(e), why);
        cli_end(cli, p->is_sync ? CLI_FAILED : CLI_OK);
    }
}

/* Nothing is asked of the cluster before there is something to write. */
static void produce(struct cli *cli)
{
    struct console_producer *p = ARENA_NEW(&cli->arena, struct console_producer);
    uint8_t *bytes = arena_alloc(&cli->arena, FIRST_BYTES);
    ssize_t got;
    p->cli = cli;
    p->is_sync = cli_has(cli, "sync");
    p->has_prompt = isatty(STDIN_FILENO) && isatty(STDOUT_FILENO);
    read_options(p);
    prompt(p);
    do {
        got = read(STDIN_FILENO, bytes, FIRST_BYTES);
    } while (got < 0 && errno == EINTR);
    if (got < 0) {
        cli_fail(cli, "the input cannot be read: %s", strerror(errno));
    }
    if (got == 0) {
        return;
    }
    connect_to_cluster(p);
    p->options.cli = cli;
    p->options.failed = failed;
    p->options.arg = p;
    p->sender = sender_new(&p->options);
    (void)feeder_run(&(struct feeder_options){.cli = cli,
                                              .sender = p->sender,
                                              .fd = STDIN_FILENO,
                                              .first = slice_of(bytes, (size_t)got),
                                              .end = slice_str("\n"),
                                              .is_one_by_one = p->is_sync,
                                              .each = each,
                                              .arg = p});
}

/* Kafka looks whether there are ports, and does not look the hosts up. */
static void check_servers(struct cli *cli)
{
    const char *servers = cli_text(cli, "bootstrap-server");
    cli_require(cli, servers != NULL && servers[0] != '\0',
                "Error while validating the bootstrap address\n");
    struct slice rest = slice_str(servers);
    struct slice item;
    while (text_item(&rest, ',', &item)) {
        cli_require(cli, item.len > 0 && memchr(item.data, ':', item.len) != NULL,
                    "Please provide valid host:port like host1:9091,host2:9092\n");
    }
}

static void check(struct cli *cli)
{
    tool_require(cli, "topic");
    check_servers(cli);
}

static const struct args_option options[] = {
    ARGS_TEXT("topic", "TOPIC", "the topic to write to"),
    ARGS_TEXT("bootstrap-server,broker-list", "SERVERS", "host:port,… of brokers"),
    ARGS_FLAG("sync", "wait for each record"),
    ARGS_TEXT("compression-codec", "[CODEC]",
              "none, gzip, snappy, lz4 or zstd; without a value: gzip"),
    ARGS_TEXT("batch-size", "BYTES", "the maximum size of a batch"),
    ARGS_TEXT("max-partition-memory-bytes", "BYTES", "its partition"),
    ARGS_TEXT("request-required-acks", "ACKS",
              "all (-1), 1, or 0, which is taken as 1; default: all"),
    ARGS_TEXT("max-block-ms", "MS", "how long to wait for the topic's metadata"),
    ARGS_TEXT("message-send-max-retries", "N", "has no effect; delivery.timeout.ms applies"),
    ARGS_TEXT("retry-backoff-ms", "MS", "has no effect"),
    ARGS_TEXT("timeout", "MS", "has no effect; batches are sent without lingering"),
    ARGS_TEXT("request-timeout-ms", "MS", "how long to wait for one response; default: 30000"),
    ARGS_TEXT("metadata-expiry-ms", "MS", "has no effect"),
    ARGS_TEXT("max-memory-bytes", "BYTES", "has no effect"),
    ARGS_TEXT("socket-buffer-size", "BYTES", "has no effect"),
    ARGS_TEXT("line-reader", "CLASS", "only org.apache.kafka.tools.LineMessageReader"),
    ARGS_TEXT("property,reader-property", "NAME=VALUE",
              "parse.key, key.separator (tab), parse.headers, headers.delimiter (tab),\n"
              "headers.separator (,), headers.key.separator (:), null.marker, ignore.error"),
    ARGS_TEXT("reader-config", "FILE", "a file of formatter properties"),
    ARGS_TEXT("producer-property,command-property", "NAME=VALUE", "a property of the producer"),
    ARGS_TEXT("command-config,producer.config", "FILE", "properties of the producer"),
    {0}};

const struct cli_verb kafka_console_producer = {
    .name = "kafka-console-producer",
    .about = "Writes the lines of the standard input to a topic",
    .options = options,
    .repeats = "property,producer-property",
    .check = check,
    .run = produce,
    .complain = tool_complain,
};
