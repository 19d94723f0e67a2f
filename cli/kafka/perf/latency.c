/* kafka-e2e-latency: writes one record at a time, reads it back, and reports how long that takes.
 */
#include <stdio.h>
#include <time.h>

#include "cli/client/admin/topics.h"
#include "cli/kafka/client_settings.h"
#include "cli/kafka/perf/payloads.h"
#include "cli/kafka/perf/stats.h"

enum { TIMEOUT_MS = 60000, STEP_MS = 100, RECORDS_PER_LINE = 1000, NS_PER_MS = 1000000 };

struct latency {
    struct cli *cli;
    struct properties properties;
    struct sender *sender;
    struct puller *puller;
    struct buf headers;
    struct wire_record sent;
    int64_t received; /* records since `sent` was sent */
    bool differs;
};

/* ---- the command line ---- */

static void check_size(struct cli *cli, const char *option, int32_t min, const char *kind)
{
    cli_require(cli, tool_int(cli, option, min) >= min, "Value for --%s must be a %s.", option,
                kind);
}

/* Before Kafka 4.2 the arguments were positional. */
static void read_words(struct cli *cli)
{
    static const char *const names[] = {"bootstrap-server", "topic",       "num-records",
                                        "producer-acks",    "record-size", "command-config"};
    size_t count = (size_t)cli->args.word_count;
    cli_require(cli, count == ARRAY_LEN(names) || count == ARRAY_LEN(names) - 1,
                "Invalid number of arguments. Expected 5 or 6 positional arguments, but got %zu. "
                "Usage: bootstrap-server topic num-records producer-acks record-size [optional] "
                "command-config",
                count);
    for (size_t i = 0; i < count; i++) {
        args_add(&cli->args, &cli->arena, names[i], cli->args.words[i]);
    }
}

static void check(struct cli *cli)
{
    if (cli->args.given_count == 0) {
        read_words(cli);
    }
    tool_require(cli, "bootstrap-server,topic,num-records,producer-acks,record-size");
    cli_require(cli, tool_lists("1,all", slice_str(cli_text(cli, "producer-acks"))),
                "Invalid value for --producer-acks. Latency testing requires synchronous "
                "acknowledgement. Please use '1' or 'all'.");
    check_size(cli, "num-records", 1, "positive integer");
    check_size(cli, "record-size", 0, "non-negative integer");
    check_size(cli, "record-key-size", 0, "non-negative integer");
    check_size(cli, "record-header-key-size", 0, "non-negative integer");
    check_size(cli, "record-header-size", -1, "non-negative integer or -1 for null header value");
    check_size(cli, "num-headers", 0, "non-negative integer");
    double header_bytes = (double)tool_int(cli, "record-header-key-size", 0) +
                          tool_int(cli, "record-header-size", 0) + 2;
    cli_require(cli,
                header_bytes * tool_int(cli, "num-headers", 0) + tool_int(cli, "record-size", 0) +
                        tool_int(cli, "record-key-size", 0) <=
                    PAYLOADS_BYTES_MAX,
                "A record of these sizes is larger than 1 GiB.");
}

/* ---- setting up ---- */

static void create_topic(struct cli *cli, struct slice name)
{
    struct wire_create_topics_request_topics topic = {
        .name = name, .num_partitions = 1, .replication_factor = 1};
    struct wire_create_topics_request request = {
        .topics = &topic, .topics_count = 1, .timeout_ms = TIMEOUT_MS};
    const struct wire_create_topics_response_topics *result = NULL;
    printf("Topic \"%.*s\" does not exist. Will create topic with 1 partition(s) and replication "
           "factor = 1\n",
           SLICE_ARG(name));
    enum err e = topics_create(cli, &request, &result);
    if (e != ERR_NONE) {
        printf("Creation of topic %.*s failed\n", SLICE_ARG(name));
        ask_fail(cli, NULL, e);
    }
}

static const struct wire_metadata_response_topics *find_topic(struct cli *cli, struct slice name)
{
    cluster_ask(cli, &name, 1);
    const struct wire_metadata_response_topics *topic = cluster_find(cli, name);
    bool is_new = topic == NULL || topic->error_code == ERR_UNKNOWN_TOPIC_OR_PARTITION;
    if (is_new) {
        create_topic(cli, name);
    }
    enum err e = ERR_NONE;
    do { /* the broker that responds may not know a new topic yet */
        e = cluster_wait_for(cli, name, &topic);
    } while (is_new && client_retry(cli, e));
    ask_need(cli, NULL, e);
    return topic;
}

/* So many bytes as the option says; null for -1. */
static struct slice filled(struct cli *cli, const char *option)
{
    int32_t size = tool_int(cli, option, 0);
    if (size < 0) {
        return SLICE_NULL;
    }
    return slice_of(memset(arena_alloc(&cli->arena, (size_t)size + 1), 'A', (size_t)size),
                    (size_t)size);
}

static void make_record(struct latency *l)
{
    struct cli *cli = l->cli;
    struct slice key = filled(cli, "record-header-key-size");
    struct slice value = filled(cli, "record-header-size");
    l->sent = (struct wire_record){.timestamp = -1,
                                   .key = filled(cli, "record-key-size"),
                                   .value = filled(cli, "record-size"),
                                   .header_count = tool_int(cli, "num-headers", 0)};
    for (int32_t i = 0; i < l->sent.header_count; i++) {
        wire_record_header_put(&l->headers, key, value);
    }
    l->sent.headers = buf_slice(&l->headers);
}

static bool receive(void *arg, const struct puller_record *found)
{
    struct latency *l = arg;
    const struct wire_record *record = &found->record;
    l->received++;
    l->differs = l->differs || slice_cmp(record->key, l->sent.key) != 0 ||
                 slice_cmp(record->value, l->sent.value) != 0 ||
                 slice_cmp(record->headers, l->sent.headers) != 0;
    return true;
}

/* All records have one key, so only its partition is read. */
static int32_t set_up(struct latency *l)
{
    struct cli *cli = l->cli;
    struct slice name = slice_str(cli_text(cli, "topic"));
    struct sender_options sender = {.cli = cli};
    l->properties.cli = cli;
    properties_add_file(&l->properties, "command-config");
    properties_add_value(&l->properties, "acks", cli_text(cli, "producer-acks"));
    properties_check(&l->properties, (const char *const[]){"transactional.id", "partitioner.class",
                                                           "interceptor.classes", NULL});
    client_settings_producer(&l->properties, &sender);
    client_settings_open(&l->properties, "e2e-latency", TIMEOUT_MS);
    sender.topic = find_topic(cli, name);
    l->sender = sender_new(&sender);
    l->puller = puller_new(&(struct puller_options){
        .cli = cli, .timeout_ms = TIMEOUT_MS, .never_waits = true, .each = receive, .arg = l});
    make_record(l);
    struct part end = {.topic = name, .partition = sender_partition_of(l->sender, l->sent.key)};
    cluster_need_offsets(cli, &(struct parts){&end, 1, 0}, CLUSTER_LATEST);
    puller_add(l->puller, &(struct puller_range){name, end.partition, end.offset, INT64_MAX});
    return end.partition;
}

/* ---- measuring ---- */

static int64_t now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * INT64_C(1000000000) + now.tv_nsec;
}

static void round_trip(struct latency *l, int32_t partition)
{
    struct cli *cli = l->cli;
    l->received = 0;
    sender_add(l->sender, partition, &l->sent);
    for (sender_step(l->sender); !sender_is_idle(l->sender); sender_step(l->sender)) {
        net_loop_step(client_loop(cli), STEP_MS);
    }
    int64_t deadline_ms = client_now_ms(cli) + TIMEOUT_MS;
    while (l->received == 0) {
        if (sender_counts(l->sender).failed > 0 || puller_step(l->puller) != ERR_NONE) {
            cli_end(cli, CLI_FAILED); /* the reason is printed */
        }
        if (client_now_ms(cli) > deadline_ms) {
            cli_fail(cli, "poll() timed out before finding a result (timeout:[60000ms])");
        }
        net_loop_step(client_loop(cli), STEP_MS);
    }
    if (l->differs || l->received > 1) {
        cli_fail(cli, "A record was read that was not sent. Is another producer using the topic?");
    }
}

static void run(struct cli *cli)
{
    struct latency *l = cli->state = ARENA_NEW(&cli->arena, struct latency);
    int32_t records = tool_int(cli, "num-records", 0);
    struct perf_stats stats;
    double total_ms = 0;
    l->cli = cli;
    int32_t partition = set_up(l);
    perf_stats_init(&stats, records, 0, &cli->arena);
    for (int32_t i = 0; i < records; i++) {
        int64_t begin_ns = now_ns();
        round_trip(l, partition);
        double elapsed_ms = (double)(now_ns() - begin_ns) / NS_PER_MS;
        if (i % RECORDS_PER_LINE == 0) {
            printf("%" PRId32 "\t%f\n", i, elapsed_ms);
            fflush(stdout);
        }
        total_ms += elapsed_ms;
        perf_stats_add(&stats, (int64_t)elapsed_ms, 0);
    }
    printf("Avg latency: %.4f ms\n", total_ms / records);
    printf("Percentiles: 50th = %" PRId64 ", 99th = %" PRId64 ", 99.9th = %" PRId64 "\n",
           perf_stats_percentile(&stats, 500), perf_stats_percentile(&stats, 990),
           perf_stats_percentile(&stats, 999));
}

static const struct args_option options[] = {
    ARGS_TEXT("bootstrap-server", "SERVERS", "host:port,… of brokers"),
    ARGS_TEXT("topic", "TOPIC", "a topic that nothing else writes to; created if it is missing"),
    ARGS_TEXT("num-records", "N", "how many round trips"),
    ARGS_TEXT("producer-acks", "ACKS", "1 or all"),
    ARGS_TEXT("record-size", "BYTES", "of the value"),
    ARGS_TEXT("record-key-size", "BYTES", "default: 0"),
    ARGS_TEXT("num-headers", "N", "default: 0"),
    ARGS_TEXT("record-header-key-size", "BYTES", "default: 0"),
    ARGS_TEXT("record-header-size", "BYTES", "of each header's value; -1: null; default: 0"),
    ARGS_TEXT("command-config", "FILE", "a client properties file"),
    {0}};

const struct cli_verb kafka_e2e_latency = {
    .name = "kafka-e2e-latency",
    .about = "Measures the time from producing a record to consuming it",
    .options = options,
    .check = check,
    .run = run,
    .complain = tool_complain,
};
