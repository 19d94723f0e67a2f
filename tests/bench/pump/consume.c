/* Consumers that each read all partitions of a topic, as a group of one member would, but commit
 * no offsets. Each has a connection and an incremental fetch session (KIP-227) with every leader.
 *
 *     pump consume HOST:PORT TOPIC
 *
 *     --consumers N       1
 *     --min-bytes N       of a fetch: 1
 *     --rate N            reads from the start of the logs, N records a second, not at their end
 *     --verify 1          checks the CRC of every batch, and that no offset is left out
 *
 * Prints "ready" when all sessions exist. A line on the standard input, or its end, stops the
 * consumers; if the line has a number, only after each has read so many records. At the end of the
 * logs, the latency of a batch is the time since `pump fleet` was due to send it. */
#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

#include "tests/bench/pump/pump.h"
#include "proto/kafka/batch.h"

enum {
    EARLIEST = -2,
    LATEST = -1,
    /* The defaults of Kafka's consumer. */
    MAX_WAIT_MS = 500,
    PARTITION_BYTES_MAX = 1 << 20,
    RESPONSE_BYTES_MAX = 50 << 20,
};

static const struct api fetch_api = {WIRE_API_FETCH, 12};
static const struct api list_offsets_api = {WIRE_API_LIST_OFFSETS, 6};

struct session {
    struct connection connection;
    int32_t id;
    int32_t epoch;
    /* The partitions that the next request names: first all, then those whose offset has moved. */
    struct wire_fetch_request_topics_partitions *changed;
    int32_t changed_count;
};

struct consumers {
    size_t count;
    size_t min_bytes;
    size_t rate; /* 0: at the end of the logs */
    size_t verifies;
    int64_t *next_offsets; /* by partition */
    struct topic topic;
    int64_t began_ns;
    int64_t records;
    struct latencies latencies;
    struct arena scratch; /* of one response */
};

static void move_to(struct session *s, int32_t partition, int64_t offset)
{
    struct wire_fetch_request_topics_partitions *next = &s->changed[s->changed_count++];
    next->partition = partition;
    next->fetch_offset = offset;
    next->partition_max_bytes = PARTITION_BYTES_MAX;
}

static void send_fetch(const struct consumers *all, struct session *s)
{
    struct wire_fetch_request_topics topic = {.topic = slice_str(all->topic.name),
                                              .partitions = s->changed,
                                              .partitions_count = s->changed_count};
    struct wire_fetch_request request;
    wire_init(&wire_msg_fetch_request, &request);
    request.max_wait_ms = s->epoch == 0 ? 0 : MAX_WAIT_MS;
    request.min_bytes = (int32_t)all->min_bytes;
    request.max_bytes = RESPONSE_BYTES_MAX;
    request.session_id = s->id;
    request.session_epoch = s->epoch++;
    request.topics = &topic;
    request.topics_count = s->changed_count > 0;
    connection_send(&s->connection, fetch_api, &request);
    s->changed_count = 0;
}

static int64_t due_ns_of(const struct wire_batch *batch)
{
    struct wire_records records = wire_records_of(batch, wire_batch_payload(batch));
    struct wire_record record;
    bool got = false;
    check("record", wire_record_next(&records, &record, &got));
    if (!got || record.value.len < sizeof(int64_t)) {
        die("record", "not written by pump fleet");
    }
    return (int64_t)load_u64(record.value.data);
}

static void verify(struct consumers *all, int32_t partition, const struct wire_batch *batch)
{
    check("CRC", wire_batch_check_crc(batch));
    if (batch->base_offset != all->next_offsets[partition]) {
        die(all->topic.name, "a batch does not begin where the one before it ends");
    }
    all->next_offsets[partition] += batch->record_count;
}

static void take_partition(struct consumers *all, struct session *s,
                           const struct wire_fetch_response_responses_partitions *partition)
{
    struct wire_batches batches = wire_batches_of(partition->records);
    struct wire_batch batch;
    int64_t next_offset = -1;
    for (bool got = true; got;) {
        check("batch", wire_batch_next(&batches, &batch, &got));
        if (got) {
            next_offset = wire_batch_last_offset(&batch) + 1;
            all->records += batch.record_count;
        }
        if (got && all->verifies) {
            verify(all, partition->partition_index, &batch);
        }
        if (got && all->rate == 0) {
            latencies_add(&all->latencies, now_ns() - due_ns_of(&batch));
        }
    }
    if (next_offset >= 0) {
        move_to(s, partition->partition_index, next_offset);
    }
}

/* Returns whether the response was complete. */
static bool receive(struct consumers *all, struct session *s)
{
    struct wire_fetch_response response;
    connection_read(&s->connection);
    if (!connection_next(&s->connection, fetch_api, &all->scratch, &response)) {
        return false;
    }
    if (response.session_id == 0) {
        die("fetch", "the broker has no free fetch session");
    }
    s->id = response.session_id;
    for (int32_t t = 0; t < response.responses_count; t++) {
        for (int32_t p = 0; p < response.responses[t].partitions_count; p++) {
            take_partition(all, s, &response.responses[t].partitions[p]);
        }
    }
    arena_reset(&all->scratch);
    return true;
}

static void open_session(struct consumers *all, struct session *s, const struct leader *leader,
                         struct arena *arena)
{
    int32_t count = (int32_t)leader->count;
    *s = (struct session){
        .connection.fd = dial(leader->address),
        .changed = wire_new_array(&wire_msg_fetch_request_topics_partitions, arena, count)};
    struct wire_list_offsets_request_topics topic = {
        slice_str(all->topic.name),
        wire_new_array(&wire_msg_list_offsets_request_topics_partitions, arena, count), count};
    for (int32_t i = 0; i < count; i++) {
        topic.partitions[i].partition_index = leader->partitions[i];
        topic.partitions[i].timestamp = all->rate > 0 ? EARLIEST : LATEST;
    }
    struct wire_list_offsets_request request = {
        .replica_id = -1, .topics = &topic, .topics_count = 1};
    const struct wire_list_offsets_response *response =
        connection_call(&s->connection, list_offsets_api, &request, arena);
    for (int32_t i = 0; i < count; i++) {
        move_to(s, response->topics->partitions[i].partition_index,
                response->topics->partitions[i].offset);
    }
    send_fetch(all, s);
    while (!receive(all, s)) {
    }
}

static void keep_to_rate(const struct consumers *all)
{
    if (all->rate > 0) {
        int64_t due_ns = all->began_ns + all->records * NS_PER_S / (int64_t)all->rate;
        struct timespec due = {due_ns / NS_PER_S, due_ns % NS_PER_S};
        clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &due, NULL);
    }
}

static int64_t read_last_count(int epoll)
{
    char line[32];
    epoll_ctl(epoll, EPOLL_CTL_DEL, STDIN_FILENO, NULL);
    return fgets(line, sizeof line, stdin) == NULL ? 0 : strtoll(line, NULL, 10);
}

static void run(struct consumers *all, int epoll)
{
    for (int64_t last = INT64_MAX; all->records < last;) {
        struct epoll_event events[EVENTS_MAX];
        int count = epoll_wait(epoll, events, EVENTS_MAX, TIMEOUT_MS);
        if (count <= 0) {
            die("wait", count == 0 ? "the brokers do not respond" : strerror(errno));
        }
        for (int i = 0; i < count; i++) {
            struct session *s = events[i].data.ptr;
            if (s == NULL) {
                last = read_last_count(epoll) * (int64_t)all->count;
            } else if (receive(all, s)) {
                keep_to_rate(all);
                send_fetch(all, s);
            }
        }
    }
}

static void read_options(struct consumers *all, int argc, char **argv)
{
    static const struct option options[] = {{"consumers", required_argument, NULL, 0},
                                            {"rate", required_argument, NULL, 0},
                                            {"min-bytes", required_argument, NULL, 0},
                                            {"verify", required_argument, NULL, 0},
                                            {NULL, 0, NULL, 0}};
    size_t *values[] = {&all->count, &all->rate, &all->min_bytes, &all->verifies};
    int which = 0;
    int got = 0;
    while ((got = getopt_long(argc, argv, "", options, &which)) == 0) {
        *values[which] = number(optarg, INT32_MAX);
    }
    if (got != -1 || argc - optind != 2) {
        die("usage", "see the head of tests/bench/pump/consume.c");
    }
}

void pump_consume(int argc, char **argv)
{
    struct arena arena = {0};
    struct consumers all = {.count = 1, .min_bytes = 1};
    read_options(&all, argc, argv);
    int epoll = epoll_create1(EPOLL_CLOEXEC);
    if (epoll_ctl(epoll, EPOLL_CTL_ADD, STDIN_FILENO, &(struct epoll_event){EPOLLIN, {NULL}}) !=
        0) {
        die("the standard input must be a pipe or a terminal", strerror(errno));
    }
    all.topic = topic_describe(argv[optind], argv[optind + 1], &arena);
    all.next_offsets = ARENA_ARRAY(&arena, all.topic.partitions, int64_t);
    size_t count = all.count * all.topic.leader_count;
    struct session *sessions = ARENA_ARRAY(&arena, count, struct session);
    double began_cpu_s = cpu_s();
    all.began_ns = now_ns();
    for (size_t i = 0; i < count; i++) {
        struct session *s = &sessions[i];
        open_session(&all, s, &all.topic.leaders[i % all.topic.leader_count], &arena);
        epoll_ctl(epoll, EPOLL_CTL_ADD, s->connection.fd, &(struct epoll_event){EPOLLIN, {s}});
        send_fetch(&all, s);
    }
    printf("ready\n");
    fflush(stdout);
    run(&all, epoll);
    print_results(all.records, &all.latencies, all.began_ns, began_cpu_s);
    for (size_t i = 0; i < count; i++) {
        buf_fini(&sessions[i].connection.in);
    }
    arena_fini(&all.scratch);
    arena_fini(&arena);
}
