/* kafka-producer-perf-test: writes generated records and reports throughput and latency. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/system.h"
#include "base/uuid.h"
#include "cli/frame/help.h"
#include "cli/kafka/client_settings.h"
#include "cli/kafka/perf/payloads.h"
#include "cli/kafka/perf/stats.h"
#include "cli/kafka/subcommand.h"

enum {
    BLOCK_MS = 60000,        /* max.block.ms */
    BUFFER_BYTES = 32 << 20, /* buffer.memory */
    TXN_TIMEOUT_MS = 60000,  /* transaction.timeout.ms */
    TXN_DURATION_MS = 3000,
    REPORT_MS = 5000,
    BYTES_PER_STEP = 128 << 10, /* are generated between two looks at the network */
    RECORD_OVERHEAD = 16,
    STEP_MS = 100,
};

/* A record that is not acknowledged yet. */
struct pending {
    int64_t sent_ms;
    int32_t bytes;
    bool is_steady; /* it is not part of the warm-up */
};

/* The pending records of a partition, oldest first. The sender completes them in this order. */
struct queue {
    struct buf records;
    size_t done_bytes;
};

struct perf_producer {
    struct cli *cli;
    struct properties properties;
    struct payloads payloads;
    struct sender_options options;
    struct sender *sender;
    struct queue *queues;
    int64_t records;
    int64_t warmup_records;
    double rate; /* records per second; negative: no limit */
    int64_t report_ms;
    size_t buffer_bytes;
    struct transaction transaction;
    int64_t transaction_ms; /* 0: no transactions */
    int64_t sent;
    struct perf_stats all;
    struct perf_stats steady; /* set up when the warm-up is sent */
};

/* ---- the command line ---- */

static void read_properties(struct perf_producer *p)
{
    struct cli *cli = p->cli;
    struct properties *properties = &p->properties;
    cli_require(cli, cli->args.word_count == 0 || cli_has(cli, "command-property"),
                "%sunrecognized arguments: '%s'", cli->verb->more, cli->args.words[0]);
    for (int i = 0; i < cli->args.word_count; i++) {
        args_add(&cli->args, &cli->arena, "command-property", cli->args.words[i]);
    }
    for (const char **at = cli_texts(cli, "command-property"); *at != NULL; at++) {
        cli_require(cli, strchr(*at, '=') != NULL, "Invalid property: %s", *at);
    }
    properties->cli = cli;
    properties_add_file(properties, "command-config");
    properties_add_pairs(properties, "command-property");
    properties_add_value(properties, "transactional.id", cli_text(cli, "transactional-id"));
    properties_check(properties,
                     (const char *const[]){"partitioner.class", "interceptor.classes", NULL});
    client_settings_producer(properties, &p->options);
    if (slice_eq_str(properties_get(properties, "acks", ""), "0")) {
        tool_say("WARNING: acks=0 is measured as acks=1.");
    }
    p->options.batch_bytes = (size_t)properties_number(properties, "batch.size", 0, 0);
    p->buffer_bytes = (size_t)properties_number(properties, "buffer.memory", 0, BUFFER_BYTES);
}

static void read_transaction(struct perf_producer *p)
{
    const char *id = properties_text(&p->properties, "transactional.id");
    if (id == NULL && !cli_has(p->cli, "transaction-duration-ms")) {
        return;
    }
    p->transaction_ms = tool_long(p->cli, "transaction-duration-ms", TXN_DURATION_MS);
    cli_require(p->cli, p->transaction_ms > 0,
                "%s--transaction-duration-ms should be greater than zero.", p->cli->verb->more);
    cli_require(p->cli, p->options.acks == -1, "Transactions need acks=all.");
    p->transaction.id = id != NULL ? id
                                   : arena_printf(&p->cli->arena, "performance-producer-%s",
                                                  uuid_text(uuid_random()).text);
    p->transaction.timeout_ms = (int32_t)min_i64(
        properties_number(&p->properties, "transaction.timeout.ms", 1, TXN_TIMEOUT_MS), INT32_MAX);
    p->options.transaction = &p->transaction;
}

static void check(struct cli *cli)
{
    struct perf_producer *p = cli->state = ARENA_NEW(&cli->arena, struct perf_producer);
    const char *usage = cli->verb->more;
    if (cli->args.given_count + cli->args.word_count == 0) {
        help_print_tool(stdout, cli->verb, cli->args.tables);
        cli_end(cli, CLI_OK);
    }
    subcommand_require(cli, "topic,num-records,throughput");
    subcommand_require_one(cli, "record-size,payload-file,payload-monotonic");
    char *end = NULL;
    p->cli = cli;
    p->rate = strtod(cli_text(cli, "throughput"), &end);
    p->records = tool_long(cli, "num-records", 0);
    p->warmup_records = max_i64(tool_long(cli, "warmup-records", 0), 0);
    p->report_ms = tool_long(cli, "reporting-interval", REPORT_MS);
    cli_require(cli, *end == '\0' && isfinite(p->rate) && p->rate != 0,
                "%s--throughput is a number of records per second, or -1 for no limit.", usage);
    cli_require(cli, p->records > 0, "%s--num-records should be greater than zero.", usage);
    cli_require(cli, p->warmup_records < p->records,
                "%sThe value for --warmup-records must be strictly fewer than the number of "
                "records in the test, --num-records.",
                usage);
    cli_require(cli, tool_count(cli, "bootstrap-server,command-property,command-config") > 0,
                "%sAt least one of --bootstrap-server, --command-property, --producer-props, "
                "--producer.config or --command-config must be specified.",
                usage);
    cli_require(cli, p->report_ms > 0, "%s--reporting-interval should be greater than zero.",
                usage);
    cli_require(cli, !cli_has(cli, "print-metrics"),
                "--print-metrics is not supported: these are metrics of the Java client.");
    payloads_init(&p->payloads, cli);
    read_properties(p);
    read_transaction(p);
}

/* ---- results ---- */

static struct pending take_oldest(struct queue *queue)
{
    struct pending oldest;
    memcpy(&oldest, queue->records.data + queue->done_bytes, sizeof oldest);
    queue->done_bytes += sizeof oldest;
    if (queue->done_bytes > queue->records.len / 2) {
        queue->records.len -= queue->done_bytes;
        memmove(queue->records.data, queue->records.data + queue->done_bytes, queue->records.len);
        queue->done_bytes = 0;
    }
    return oldest;
}

static void maybe_report(struct perf_producer *p, int64_t now_ms)
{
    bool is_steady = p->steady.samples != NULL;
    struct perf_stats *stats = is_steady ? &p->steady : &p->all;
    if (now_ms - stats->window.start_ms < p->report_ms || stats->window.records == 0) {
        return;
    }
    struct buf out = {0};
    if (is_steady && stats->window.records == stats->total.records) {
        buf_put_str(&out, "In steady state.\n");
    }
    perf_stats_put_window(stats, now_ms, &out);
    cli_print(p->cli, &out);
    fflush(stdout);
}

static void written(void *arg, int32_t partition, int64_t records)
{
    struct perf_producer *p = arg;
    int64_t now_ms = system_now_ms();
    for (int64_t i = 0; i < records; i++) {
        struct pending record = take_oldest(&p->queues[partition]);
        perf_stats_add(&p->all, now_ms - record.sent_ms, record.bytes);
        if (record.is_steady) {
            perf_stats_add(&p->steady, now_ms - record.sent_ms, record.bytes);
        }
    }
    maybe_report(p, now_ms);
}

/* As in Kafka, failed records are left out of the figures and do not change the exit code. */
static void failed(void *arg, int32_t partition, int64_t records, const char *why)
{
    struct perf_producer *p = arg;
    for (int64_t i = 0; i < records; i++) {
        (void)take_oldest(&p->queues[partition]);
    }
    tool_say("%" PRId64 " records were not written to partition %" PRId32 ": %s", records,
             partition, why);
}

/* ---- sending ---- */

/* How long the next record must wait for the rate or for memory; 0: it is due. */
static int64_t wait_ms(const struct perf_producer *p, int64_t now_ms)
{
    if (sender_waiting_bytes(p->sender) > p->buffer_bytes) {
        return STEP_MS;
    }
    double due_ms = p->rate < 0 ? 0 : (double)p->sent * 1000 / p->rate;
    double early_ms = due_ms - (double)(now_ms - p->all.total.start_ms);
    return early_ms <= 0 ? 0 : early_ms >= STEP_MS ? STEP_MS : (int64_t)early_ms + 1;
}

static void add_due_records(struct perf_producer *p, int64_t now_ms)
{
    size_t bytes = 0;
    while (p->sent < p->records && bytes < BYTES_PER_STEP && wait_ms(p, now_ms) == 0) {
        if (p->warmup_records > 0 && p->sent == p->warmup_records) {
            perf_stats_init(&p->steady, p->records - p->sent, now_ms, &p->cli->arena);
        }
        struct wire_record record = payloads_next(&p->payloads, p->sent++);
        struct pending pending = {now_ms, (int32_t)record.value.len, p->steady.samples != NULL};
        int32_t partition = sender_partition_of(p->sender, record.key);
        buf_put(&p->queues[partition].records, &pending, sizeof pending);
        sender_add(p->sender, partition, &record);
        bytes += record.value.len + RECORD_OVERHEAD;
    }
}

/* Sends until `until_ms` or the last record, and waits for the acknowledgements. */
static void send_until(struct perf_producer *p, int64_t until_ms)
{
    bool adds = true;
    while (adds || !sender_is_idle(p->sender)) {
        if (adds) {
            add_due_records(p, system_now_ms());
        }
        sender_step(p->sender);
        int64_t now_ms = system_now_ms();
        adds = p->sent < p->records && now_ms < until_ms;
        if (adds || !sender_is_idle(p->sender)) {
            net_loop_step(client_loop(p->cli), adds ? wait_ms(p, now_ms) : STEP_MS);
        }
    }
}

static void send_in_transactions(struct perf_producer *p)
{
    while (p->sent < p->records) {
        transaction_begin(p->cli, &p->transaction, p->options.topic);
        send_until(p, system_now_ms() + min_i64(p->transaction_ms, INT32_MAX));
        if (sender_counts(p->sender).failed > 0) {
            cli_fail(p->cli, "The transaction is not committed, because records failed.");
        }
        transaction_commit(p->cli, &p->transaction);
    }
}

static void run(struct cli *cli)
{
    struct perf_producer *p = cli->state;
    client_settings_open(&p->properties, "perf-producer-client",
                         properties_number(&p->properties, "max.block.ms", 1, BLOCK_MS));
    cli->creates_topics = true;
    ask_need(cli, NULL,
             cluster_wait_for(cli, slice_str(cli_text(cli, "topic")), &p->options.topic));
    if (p->transaction_ms > 0) {
        transaction_init(cli, &p->transaction);
    }
    p->options.cli = cli;
    p->options.written = written;
    p->options.failed = failed;
    p->options.arg = p;
    p->sender = sender_new(&p->options);
    p->queues = ARENA_ARRAY(&cli->arena, (size_t)sender_partition_count(p->sender), struct queue);
    if (p->warmup_records > 0) {
        printf("Warmup first %" PRId64 " records. Steady state results will print after the "
               "complete test summary.\n",
               p->warmup_records);
    }
    perf_stats_init(&p->all, p->records, system_now_ms(), &cli->arena);
    if (p->transaction_ms > 0) {
        send_in_transactions(p);
    } else {
        send_until(p, INT64_MAX);
    }
    struct buf out = {0};
    int64_t end_ms = system_now_ms();
    perf_stats_put_total(&p->all, "", end_ms, &out);
    if (p->warmup_records > 0) {
        perf_stats_put_total(&p->steady, " steady state", end_ms, &out);
    }
    cli_print(cli, &out);
}

static const struct args_option options[] = {
    ARGS_TEXT("bootstrap-server", "SERVERS", "host:port,… of brokers"),
    ARGS_TEXT("topic", "TOPIC", "the topic to write to"),
    ARGS_TEXT("num-records", "N", "how many records"),
    ARGS_TEXT("throughput", "N", "at most N records per second; -1: no limit"),
    ARGS_TEXT("record-size", "BYTES", "values are so many random letters"),
    ARGS_TEXT("payload-file", "FILE", "values are drawn from the lines of this file"),
    ARGS_FLAG("payload-monotonic", "values count up from 0"),
    ARGS_TEXT("payload-delimiter", "TEXT", "separates the values in the file; default: \\n"),
    ARGS_TEXT("key-distribution", "KIND", "none, range or random; default: none"),
    ARGS_TEXT("record-key-range", "N", "keys are the numbers below N"),
    ARGS_TEXT("random-seed", "N", "for random keys and values; default: 0"),
    ARGS_TEXT("command-property,producer-props", "NAME=VALUE…", "properties of the producer"),
    ARGS_TEXT("command-config,producer.config", "FILE", "a file of such properties"),
    ARGS_TEXT("transactional-id", "ID", "write in transactions"),
    ARGS_TEXT("transaction-duration-ms", "MS",
              "write in transactions of this length; default: 3000"),
    ARGS_TEXT("warmup-records", "N", "also report the figures without the first N records"),
    ARGS_TEXT("reporting-interval", "MS", "the time between progress lines; default: 5000"),
    ARGS_FLAG("print-metrics", "not supported"),
    {0}};

const struct cli_verb kafka_producer_perf_test = {
    .name = "kafka-producer-perf-test",
    .words_max = CLI_WORDS_ANY,
    .uses = CLI_RUNS_BARE,
    .about = "Measures the throughput and latency of producing",
    .more = "kafka-producer-perf-test: error: ",
    .options = options,
    .repeats = "command-property",
    .check = check,
    .run = run,
    .complain = tool_complain,
};
