/* The load of a fleet of services: many connections, many partitions, small batches, acks=all.
 *
 *     pump fleet HOST:PORT TOPIC MILLISECONDS
 *
 *     --connections N     to each leader: 20
 *     --in-flight N       requests of a connection: 5
 *     --batches N         in a request, each for another partition, chosen at random: 10
 *     --records N         in a batch: 1
 *     --record-bytes N    of a value: 1024
 *     --rate N            records a second; without it, as many as the brokers take
 *     --total N           ends after so many records, if that is earlier
 *     --acks 1            only the leader acknowledges
 *     --idempotent        each connection is a new idempotent producer
 *     --no-acks           acks=0, as fast as the sockets take the requests
 *     --zeroes            in the values, instead of random bytes
 *     --until-input       prints "ready", and ends when the standard input has a line. With --rate,
 *                         requests that were due by then are still sent and measured
 *
 * With --rate, requests are due at fixed times whether or not earlier ones were acknowledged, and
 * latency counts from that time (no coordinated omission). Every value begins with it, as
 * now_ns(), for `pump consume`. The latency printed here is that of the acknowledgement. */
#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include "base/prng.h"
#include "tests/bench/pump/pump.h"
#include "proto/kafka/batch.h"

enum { IN_FLIGHT_MAX = 64 };

static const struct api produce_api = {WIRE_API_PRODUCE, 9};
static const struct api init_api = {WIRE_API_INIT_PRODUCER_ID, 4};

struct producer {
    struct connection connection;
    struct leader *leader;
    int64_t id;
    int32_t *sequences; /* the next one, by partition; NULL: it is not idempotent */
    size_t sent;
    size_t acknowledged;
    int64_t due_ns[IN_FLIGHT_MAX]; /* of the requests in flight; a ring */
};

struct fleet {
    size_t connections;
    size_t in_flight;
    size_t batches;
    size_t records;
    size_t record_bytes;
    size_t rate; /* 0: no limit */
    size_t total;
    size_t acks; /* 0: all */
    bool until_input;
    bool is_idempotent;
    bool has_no_acks;
    bool has_zeroes;

    struct topic topic;
    struct producer *producers;
    size_t producer_count;
    size_t next; /* producer, with a rate */
    struct prng prng;
    uint8_t *value;
    struct buf batch;
    struct wire_produce_request_topic_data_partition_data *partitions; /* of the next request */
    int64_t began_ns;
    int64_t end_ns;
    size_t sent; /* records */
    size_t acknowledged;
    struct latencies latencies;
};

/* Adds it to `f->batch`. */
static void build_batch(struct fleet *f, struct producer *p, int32_t partition, int64_t due_ns)
{
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    if (p->sequences != NULL) {
        options.producer_id = p->id;
        options.producer_epoch = 0;
        options.base_sequence = p->sequences[partition];
        p->sequences[partition] += (int32_t)f->records;
    }
    struct wire_record record = {.timestamp = (int64_t)time(NULL) * 1000,
                                 .key = slice_str("some-key"),
                                 .value = slice_of(f->value, f->record_bytes)};
    store_u64(f->value, (uint64_t)due_ns);
    wire_builder_init(&builder, &options, &f->batch);
    for (size_t i = 0; i < f->records; i++) {
        wire_builder_add(&builder, &record);
    }
    (void)wire_builder_finish(&builder);
}

static void send_request(struct fleet *f, struct producer *p, int64_t due_ns)
{
    size_t different = f->is_idempotent ? f->batches : 1;
    ASSERT(different > 0);
    int32_t *led = p->leader->partitions;
    for (size_t i = 0; i < f->batches; i++) { /* the start of a shuffle: no partition twice */
        size_t chosen = i + prng_below(&f->prng, p->leader->count - i);
        f->partitions[i].index = led[chosen];
        led[chosen] = led[i];
        led[i] = f->partitions[i].index;
    }
    buf_reset(&f->batch);
    for (size_t i = 0; i < different; i++) {
        build_batch(f, p, led[i], due_ns);
    }
    size_t bytes = f->batch.len / different;
    for (size_t i = 0; i < f->batches; i++) {
        f->partitions[i].records = slice_of(f->batch.data + i % different * bytes, bytes);
    }
    struct wire_produce_request_topic_data topic = {.name = slice_str(f->topic.name),
                                                    .partition_data = f->partitions,
                                                    .partition_data_count = (int32_t)f->batches};
    int16_t acks = f->acks == 1 ? 1 : -1;
    struct wire_produce_request request = {.acks = (int16_t)(f->has_no_acks ? 0 : acks),
                                           .timeout_ms = TIMEOUT_MS,
                                           .topic_data = &topic,
                                           .topic_data_count = 1};
    p->due_ns[p->sent++ % IN_FLIGHT_MAX] = due_ns;
    f->sent += f->batches * f->records;
    connection_send(&p->connection, produce_api, &request);
}

static bool is_sending(const struct fleet *f)
{
    return f->sent < f->total && now_ns() < f->end_ns;
}

static bool may_send(const struct fleet *f, const struct producer *p)
{
    return p->sent - p->acknowledged < f->in_flight && is_sending(f);
}

/* Without a rate, a connection always has all its requests in flight. */
static void maybe_fill(struct fleet *f, struct producer *p)
{
    while (f->rate == 0 && may_send(f, p)) {
        send_request(f, p, now_ns());
    }
}

/* Sends the requests that are due, round robin, and sets the timer for the next one. If the next
 * connection is full, its response resumes the sending. */
static void send_due(struct fleet *f, int timer)
{
    while (may_send(f, &f->producers[f->next])) {
        int64_t due_ns = f->began_ns + (int64_t)((double)f->sent / (double)f->rate * NS_PER_S);
        if (due_ns > now_ns()) {
            struct itimerspec at = {.it_value = {due_ns / NS_PER_S, due_ns % NS_PER_S}};
            timerfd_settime(timer, TFD_TIMER_ABSTIME, &at, NULL);
            return;
        }
        send_request(f, &f->producers[f->next], due_ns);
        f->next = (f->next + 1) % f->producer_count;
    }
}

static void receive(struct fleet *f, struct producer *p, struct arena *arena)
{
    struct wire_produce_response response;
    connection_read(&p->connection);
    while (connection_next(&p->connection, produce_api, arena, &response)) {
        latencies_add(&f->latencies, now_ns() - p->due_ns[p->acknowledged++ % IN_FLIGHT_MAX]);
        f->acknowledged += (size_t)response.responses->partition_responses_count * f->records;
    }
    arena_reset(arena);
    maybe_fill(f, p);
}

static void run(struct fleet *f, int epoll)
{
    struct arena arena = {0};
    int timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
    epoll_ctl(epoll, EPOLL_CTL_ADD, timer, &(struct epoll_event){EPOLLIN | EPOLLET, {NULL}});
    for (size_t i = 0; i < f->producer_count; i++) {
        maybe_fill(f, &f->producers[i]);
    }
    for (;;) {
        if (f->rate > 0) {
            send_due(f, timer);
        }
        if (f->acknowledged == f->sent && !is_sending(f)) {
            break;
        }
        struct epoll_event events[EVENTS_MAX];
        int count = epoll_wait(epoll, events, EVENTS_MAX, TIMEOUT_MS);
        if (count <= 0) {
            die("wait", count == 0 ? "the brokers do not respond" : strerror(errno));
        }
        for (int i = 0; i < count; i++) {
            if (events[i].data.ptr == f) { /* the standard input */
                f->total = (size_t)((double)(now_ns() - f->began_ns) / NS_PER_S * (double)f->rate);
            } else if (events[i].data.ptr != NULL) {
                receive(f, events[i].data.ptr, &arena);
            }
        }
    }
    arena_fini(&arena);
}

static void run_without_acks(struct fleet *f)
{
    for (size_t i = 0; is_sending(f); i++) {
        send_request(f, &f->producers[i % f->producer_count], now_ns());
    }
}

static void make_idempotent(const struct fleet *f, struct producer *p, struct arena *arena)
{
    struct wire_init_producer_id_request request;
    wire_init(wire_request(init_api.key), &request);
    request.transactional_id = SLICE_NULL;
    request.transaction_timeout_ms = TIMEOUT_MS;
    const struct wire_init_producer_id_response *response;
    int64_t deadline_ns = now_ns() + TIMEOUT_MS * (NS_PER_S / 1000L);
    do {
        response = connection_call(&p->connection, init_api, &request, arena);
    } while (response->error_code != 0 && now_ns() < deadline_ns);
    check("InitProducerId", (enum err)response->error_code);
    p->id = response->producer_id;
    p->sequences = ARENA_ARRAY(arena, f->topic.partitions, int32_t);
}

static void connect_all(struct fleet *f, int epoll, struct arena *arena)
{
    f->producer_count = f->connections * f->topic.leader_count;
    f->producers = ARENA_ARRAY(arena, f->producer_count, struct producer);
    for (size_t i = 0; i < f->producer_count; i++) {
        struct producer *p = &f->producers[i];
        struct leader *leader = &f->topic.leaders[i % f->topic.leader_count];
        if (leader->count < f->batches) {
            die(leader->address, "leads fewer partitions than a request has batches");
        }
        *p = (struct producer){.connection.fd = dial(leader->address), .leader = leader};
        if (f->is_idempotent) {
            make_idempotent(f, p, arena);
        }
        epoll_ctl(epoll, EPOLL_CTL_ADD, p->connection.fd, &(struct epoll_event){EPOLLIN, {p}});
    }
}

static void watch_input(struct fleet *f, int epoll)
{
    struct epoll_event event = {EPOLLIN | EPOLLONESHOT, {f}};
    if (epoll_ctl(epoll, EPOLL_CTL_ADD, STDIN_FILENO, &event) != 0) {
        die("the standard input must be a pipe or a terminal", strerror(errno));
    }
    puts("ready");
    fflush(stdout);
}

static void read_options(struct fleet *f, int argc, char **argv)
{
    static const struct option options[] = {{"connections", required_argument, NULL, 0},
                                            {"in-flight", required_argument, NULL, 0},
                                            {"batches", required_argument, NULL, 0},
                                            {"records", required_argument, NULL, 0},
                                            {"record-bytes", required_argument, NULL, 0},
                                            {"rate", required_argument, NULL, 0},
                                            {"total", required_argument, NULL, 0},
                                            {"acks", required_argument, NULL, 0},
                                            {"until-input", no_argument, NULL, 0},
                                            {"idempotent", no_argument, NULL, 0},
                                            {"no-acks", no_argument, NULL, 0},
                                            {"zeroes", no_argument, NULL, 0},
                                            {NULL, 0, NULL, 0}};
    size_t *values[] = {&f->connections,  &f->in_flight, &f->batches, &f->records,
                        &f->record_bytes, &f->rate,      &f->total,   &f->acks};
    bool *flags[] = {&f->until_input, &f->is_idempotent, &f->has_no_acks, &f->has_zeroes};
    int which = 0;
    int got = 0;
    while ((got = getopt_long(argc, argv, "", options, &which)) == 0) {
        if (options[which].has_arg == no_argument) {
            *flags[(size_t)which - ARRAY_LEN(values)] = true;
        } else {
            *values[which] = number(optarg, INT32_MAX);
        }
    }
    if (got != -1 || argc - optind != 3 || f->in_flight > IN_FLIGHT_MAX || f->acks > 1 ||
        f->record_bytes < sizeof(int64_t)) {
        die("usage", "see the head of tests/bench/pump/fleet.c");
    }
}

void pump_fleet(int argc, char **argv)
{
    struct arena arena = {0};
    struct fleet f = {.connections = 20,
                      .in_flight = 5,
                      .batches = 10,
                      .records = 1,
                      .record_bytes = 1024,
                      .total = SIZE_MAX};
    read_options(&f, argc, argv);
    int64_t duration_ns = (int64_t)number(argv[optind + 2], INT32_MAX) * 1000000;
    f.topic = topic_describe(argv[optind], argv[optind + 1], &arena);
    f.partitions = wire_new_array(&wire_msg_produce_request_topic_data_partition_data, &arena,
                                  (int32_t)f.batches);
    prng_init(&f.prng, 1);
    f.value = arena_alloc(&arena, f.record_bytes);
    for (size_t i = 0; !f.has_zeroes && i < f.record_bytes; i++) {
        f.value[i] = (uint8_t)prng_next(&f.prng);
    }
    int epoll = epoll_create1(EPOLL_CLOEXEC);
    connect_all(&f, epoll, &arena);
    if (f.until_input) {
        watch_input(&f, epoll);
    }
    double began_cpu_s = cpu_s();
    f.began_ns = now_ns();
    f.end_ns = f.began_ns + duration_ns;
    if (f.has_no_acks) {
        run_without_acks(&f);
    } else {
        run(&f, epoll);
    }
    print_results((int64_t)f.acknowledged, &f.latencies, f.began_ns, began_cpu_s);
    for (size_t i = 0; i < f.producer_count; i++) {
        buf_fini(&f.producers[i].connection.in);
    }
    buf_fini(&f.batch);
    arena_fini(&arena);
}
