/* Consumers of one share group that accept every record. Each has one partition, as the group's
 * assignor would have it when there are more consumers than partitions, and acknowledges with its
 * next fetch. They send no heartbeats; the group must have offsets for the topic.
 *
 *     pump queue HOST:PORT TOPIC GROUP MILLISECONDS
 *
 *     --consumers N       50
 *     --records N         of a fetch: 500, the default of max.poll.records
 *     --bytes N           of a fetch: 50 MiB, the default of fetch.max.bytes
 *     --total N           ends after so many records, if that is earlier
 *
 * A record counts when its acceptance is confirmed; the time runs from the first delivery. */
#include <errno.h>
#include <getopt.h>
#include <sys/epoll.h>

#include "tests/bench/pump/pump.h"

enum { MAX_WAIT_MS = 500, RESPONSE_BYTES_MAX = 50 << 20, NS_PER_MS = 1000000 };

static const struct api share_fetch_api = {WIRE_API_SHARE_FETCH, 1};

struct consumer {
    struct connection connection;
    const char *member;
    int32_t partition;
    int32_t epoch;
    int64_t accepting; /* records that the request in flight acknowledges */
};

struct queue {
    size_t consumers;
    size_t records;
    size_t bytes;
    size_t total;
    const char *group;
    struct topic topic;
    int64_t began_ns; /* 0: nothing was delivered yet */
    double began_cpu_s;
    int64_t accepted;
    struct arena scratch;
};

static void send_fetch(const struct queue *q, struct consumer *c,
                       struct wire_share_acknowledgement *acks, int32_t count)
{
    struct wire_share_partition partition = {c->partition, acks, count};
    struct wire_share_topic topic = {q->topic.id, &partition, 1};
    struct wire_share_fetch_request request = {.group_id = slice_str(q->group),
                                               .member_id = slice_str(c->member),
                                               .share_session_epoch = c->epoch,
                                               .max_wait_ms = MAX_WAIT_MS,
                                               .min_bytes = 1,
                                               .max_bytes = (int32_t)q->bytes,
                                               .max_records = (int32_t)q->records,
                                               .batch_size = (int32_t)q->records,
                                               .topics = &topic,
                                               .topics_count = c->epoch == 0 || count > 0};
    c->epoch++;
    connection_send(&c->connection, share_fetch_api, &request);
}

static void accept_all(struct queue *q, struct consumer *c,
                       const struct wire_share_fetch_response_responses_partitions *got)
{
    static int8_t accept = 1;
    int32_t count = got->acquired_records_count;
    struct wire_share_acknowledgement *acks = arena_array(&q->scratch, (size_t)count, sizeof *acks);
    check("acknowledgement", (enum err)got->acknowledge_error_code);
    q->accepted += c->accepting;
    c->accepting = 0;
    for (int32_t i = 0; i < count; i++) {
        if (got->acquired_records[i].delivery_count != 1) {
            die("fetch", "a record was delivered again");
        }
        acks[i] =
            (struct wire_share_acknowledgement){got->acquired_records[i].first_offset,
                                                got->acquired_records[i].last_offset, &accept, 1};
        c->accepting += acks[i].last_offset - acks[i].first_offset + 1;
    }
    if (count > 0 && q->began_ns == 0) {
        q->began_ns = now_ns();
        q->began_cpu_s = cpu_s();
    }
    send_fetch(q, c, acks, count);
}

static void receive(struct queue *q, struct consumer *c)
{
    struct wire_share_fetch_response response;
    connection_read(&c->connection);
    if (!connection_next(&c->connection, share_fetch_api, &q->scratch, &response)) {
        return;
    }
    if (response.responses_count > 0 && response.responses->partitions_count > 0) {
        accept_all(q, c, response.responses->partitions);
    } else {
        send_fetch(q, c, NULL, 0);
    }
    arena_reset(&q->scratch);
}

static const char *leader_of(const struct topic *topic, int32_t partition)
{
    for (size_t i = 0; i < topic->leader_count; i++) {
        for (size_t p = 0; p < topic->leaders[i].count; p++) {
            if (topic->leaders[i].partitions[p] == partition) {
                return topic->leaders[i].address;
            }
        }
    }
    die(topic->name, "a partition has no leader");
}

static void read_options(struct queue *q, int argc, char **argv)
{
    static const struct option options[] = {{"consumers", required_argument, NULL, 0},
                                            {"records", required_argument, NULL, 0},
                                            {"bytes", required_argument, NULL, 0},
                                            {"total", required_argument, NULL, 0},
                                            {NULL, 0, NULL, 0}};
    size_t *values[] = {&q->consumers, &q->records, &q->bytes, &q->total};
    int which = 0;
    int got = 0;
    while ((got = getopt_long(argc, argv, "", options, &which)) == 0) {
        *values[which] = number(optarg, INT32_MAX);
    }
    if (got != -1 || argc - optind != 4) {
        die("usage", "see the head of tests/bench/pump/queue.c");
    }
}

static void run(struct queue *q, int epoll, int64_t duration_ns)
{
    int64_t give_up_ns = now_ns() + (int64_t)TIMEOUT_MS * NS_PER_MS;
    while (q->accepted == 0 ||
           (q->accepted < (int64_t)q->total && now_ns() < q->began_ns + duration_ns)) {
        struct epoll_event events[EVENTS_MAX];
        int count = epoll_wait(epoll, events, EVENTS_MAX, TIMEOUT_MS);
        if (count <= 0 || (q->accepted == 0 && now_ns() > give_up_ns)) {
            die("wait", count < 0 ? strerror(errno) : "the brokers deliver nothing");
        }
        for (int i = 0; i < count; i++) {
            receive(q, events[i].data.ptr);
        }
    }
}

void pump_queue(int argc, char **argv)
{
    struct arena arena = {0};
    struct queue q = {
        .consumers = 50, .records = 500, .bytes = RESPONSE_BYTES_MAX, .total = INT32_MAX};
    read_options(&q, argc, argv);
    q.topic = topic_describe(argv[optind], argv[optind + 1], &arena);
    q.group = argv[optind + 2];
    int epoll = epoll_create1(EPOLL_CLOEXEC);
    struct consumer *consumers = ARENA_ARRAY(&arena, q.consumers, struct consumer);
    for (size_t i = 0; i < q.consumers; i++) {
        struct consumer *c = &consumers[i];
        c->member = arena_printf(&arena, "consumer%013zuA", i); /* the form of a UUID */
        c->partition = (int32_t)(i % q.topic.partitions);
        c->connection.fd = dial(leader_of(&q.topic, c->partition));
        epoll_ctl(epoll, EPOLL_CTL_ADD, c->connection.fd, &(struct epoll_event){EPOLLIN, {c}});
        send_fetch(&q, c, NULL, 0);
    }
    run(&q, epoll, (int64_t)number(argv[optind + 3], INT32_MAX) * NS_PER_MS);
    print_results(q.accepted, &(struct latencies){0}, q.began_ns, q.began_cpu_s);
    for (size_t i = 0; i < q.consumers; i++) {
        buf_fini(&consumers[i].connection.in);
    }
    arena_fini(&q.scratch);
    arena_fini(&arena);
}
