/* Large batches, produced to or fetched from one broker.
 *
 *     pump produce HOST:PORT TOPIC PARTITIONS BATCH_BYTES RECORD_BYTES SECONDS CONNECTIONS
 *     pump fetch   HOST:PORT TOPIC PARTITIONS MAX_BYTES SECONDS CONNECTIONS
 *
 *     --in-flight N   requests that a connection waits for at the same time: 4
 *     --acks N        1 or -1, all: -1
 *     --tls CA.pem    speaks TLS 1.3; --cert FILE: with this certificate and key
 *
 * All partitions are led by the broker at HOST:PORT. Requests are made once and sent again and
 * again, each for one partition, in turn: a produced batch is always the same, and each partition
 * is read from its beginning. The first answers are looked at as a whole; of the later ones only
 * the error code, and the rest is thrown away where it is, in the kernel. Encrypted answers of
 * Fetch are thrown away as they are: that all of their bytes come is all that is known of them. */
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <inttypes.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include "base/mem.h"
#include "proto/kafka/batch.h"
#include "tests/bench/pump/pump.h"

enum {
    /* The last versions whose requests end with the records, and whose answers name topics. */
    PRODUCE_VERSION = 8,
    FETCH_VERSION = 11,
    HEAD_MAX = 1024,
    SILENCE_MS = 10000,
    RECORD_HEAD = 5,      /* of TLS */
    RECORD_OVERHEAD = 17, /* of TLS 1.3: the kind of record, and the tag */
};

/* What is asked of one partition. */
struct request {
    struct buf head;    /* the frame up to the batch */
    size_t answer_size; /* with the size in front of it */
    int64_t records;    /* sent, or in the answer */
};

struct conn {
    int fd;
    SSL *ssl;
    size_t next; /* request to be sent */
    size_t sent; /* bytes of it */
    size_t asked;
    size_t answered; /* requests, since the beginning */
    uint8_t head[HEAD_MAX];
    size_t got; /* bytes of the answer that comes */
    /* TLS, of the record that comes. */
    uint8_t record[RECORD_HEAD];
    size_t record_got;
};

struct pump {
    bool is_fetch;
    int acks;
    size_t in_flight;
    const char *address;
    const char *topic;
    size_t partitions;
    size_t bytes_max; /* of a batch, or of an answer */
    size_t record_bytes;
    double seconds;
    size_t connections;
    const char *ca;
    const char *cert;
    SSL_CTX *tls;
    struct request *requests; /* by partition */
    struct slice batch;
    struct buf batch_bytes;
    size_t error_at;  /* in an answer */
    size_t head_size; /* of an answer: what is read of it */
    size_t waiting;   /* requests of all connections */
    int64_t count;
    int64_t records;
    int64_t bytes;
};

static double now_s(void)
{
    return (double)now_ns() / NS_PER_S;
}

/* ---- requests ---- */

static int32_t make_batch(struct pump *p)
{
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    uint8_t *value = mem_alloc(p->record_bytes);
    memset(value, 'x', p->record_bytes);
    int32_t records = 0;
    wire_builder_init(&builder, &options, &p->batch_bytes);
    do {
        struct wire_record record = {.timestamp = (int64_t)time(NULL) * 1000,
                                     .value = slice_of(value, p->record_bytes)};
        wire_builder_add(&builder, &record);
        records++;
    } while (wire_builder_size(&builder) + p->record_bytes + WIRE_RECORD_MIN <= p->bytes_max);
    p->batch = wire_builder_finish(&builder);
    mem_free(value);
    return records;
}

static enum err encode_produce(const struct pump *p, int32_t partition, struct buf *out)
{
    struct wire_produce_request_topic_data_partition_data data;
    struct wire_produce_request_topic_data topic;
    struct wire_produce_request request;
    wire_init(&wire_msg_produce_request_topic_data_partition_data, &data);
    wire_init(&wire_msg_produce_request_topic_data, &topic);
    wire_init(&wire_msg_produce_request, &request);
    data.index = partition;
    data.records = p->batch;
    topic.name = slice_str(p->topic);
    topic.partition_data = &data;
    topic.partition_data_count = 1;
    request.acks = (int16_t)p->acks;
    request.timeout_ms = SILENCE_MS;
    request.topic_data = &topic;
    request.topic_data_count = 1;
    return wire_encode(&wire_msg_produce_request, PRODUCE_VERSION, &request, out);
}

static enum err encode_fetch(const struct pump *p, int32_t partition, struct buf *out)
{
    struct wire_fetch_request_topics_partitions asked;
    struct wire_fetch_request_topics topic;
    struct wire_fetch_request request;
    wire_init(&wire_msg_fetch_request_topics_partitions, &asked);
    wire_init(&wire_msg_fetch_request_topics, &topic);
    wire_init(&wire_msg_fetch_request, &request);
    asked.partition = partition;
    asked.partition_max_bytes = (int32_t)p->bytes_max;
    topic.topic = slice_str(p->topic);
    topic.partitions = &asked;
    topic.partitions_count = 1;
    request.max_wait_ms = SILENCE_MS;
    request.min_bytes = 1;
    request.max_bytes = (int32_t)p->bytes_max;
    request.topics = &topic;
    request.topics_count = 1;
    return wire_encode(&wire_msg_fetch_request, FETCH_VERSION, &request, out);
}

static void make_request(struct pump *p, int32_t partition, struct buf *out)
{
    const struct wire_message *m =
        p->is_fetch ? &wire_msg_fetch_request : &wire_msg_produce_request;
    struct wire_header header = {.api_key = p->is_fetch ? 1 : 0,
                                 .api_version = p->is_fetch ? FETCH_VERSION : PRODUCE_VERSION,
                                 .client_id = slice_str("pump")};
    buf_put_i32(out, 0);
    check(wire_name(m), wire_header_encode(&header, out));
    check(wire_name(m),
          p->is_fetch ? encode_fetch(p, partition, out) : encode_produce(p, partition, out));
    buf_patch_i32(out, 0, (int32_t)(out->len - SIZE_BYTES));
    out->len -= p->batch.len; /* it is sent from where it is */
}

static void make_requests(struct pump *p)
{
    int32_t records = p->is_fetch ? 0 : make_batch(p);
    p->requests = mem_alloc(p->partitions * sizeof *p->requests);
    for (size_t i = 0; i < p->partitions; i++) {
        p->requests[i] = (struct request){.records = records};
        make_request(p, (int32_t)i, &p->requests[i].head);
    }
    /* Behind size and correlation id, of Fetch throttle time, error and session, too, stand the
     * topic among how many, its partition among how many, and the error. */
    p->error_at = 8 + (p->is_fetch ? 10 : 0) + 4 + 2 + strlen(p->topic) + 4 + 4;
}

/* ---- connections ---- */

static void start_tls(const struct pump *p, struct conn *c)
{
    c->ssl = SSL_new(p->tls);
    if (c->ssl == NULL || SSL_set_fd(c->ssl, c->fd) != 1 || SSL_connect(c->ssl) != 1) {
        die("TLS", ERR_reason_error_string(ERR_get_error()));
    }
}

static void connect_to(const struct pump *p, struct conn *c)
{
    c->fd = dial(p->address);
    if (p->tls != NULL) {
        start_tls(p, c);
    }
}

/* Both return what the system call does, also with TLS. `into` NULL: the bytes are thrown away. */
static ssize_t receive(struct conn *c, void *into, size_t len)
{
    if (c->ssl == NULL) {
        return recv(c->fd, into, len, into == NULL ? MSG_TRUNC : 0);
    }
    static uint8_t scratch[16384];
    int n = SSL_read(c->ssl, into == NULL ? scratch : into,
                     (int)(into == NULL ? min_size(len, sizeof scratch) : len));
    errno = SSL_get_error(c->ssl, n) == SSL_ERROR_WANT_READ ? EAGAIN : EIO;
    return n > 0 ? n : -1;
}

static ssize_t send_parts(struct conn *c, struct slice head, struct slice body)
{
    if (c->ssl == NULL) {
        struct iovec iov[] = {{(void *)(uintptr_t)head.data, head.len},
                              {(void *)(uintptr_t)body.data, body.len}};
        struct msghdr message = {.msg_iov = iov, .msg_iovlen = 2};
        return sendmsg(c->fd, &message, MSG_NOSIGNAL);
    }
    struct slice part = head.len > 0 ? head : body;
    int n = SSL_write(c->ssl, part.data, (int)part.len);
    errno = SSL_get_error(c->ssl, n) == SSL_ERROR_WANT_WRITE ? EAGAIN : EIO;
    return n > 0 ? n : -1;
}

/* The bytes from `at` on, if there are any. */
static struct slice behind(struct slice s, size_t at)
{
    size_t skipped = min_size(at, s.len);
    return slice_of(s.data + skipped, s.len - skipped);
}

/* Sends what the socket takes of the next request; true: all of it. */
static bool send_request(const struct pump *p, struct conn *c)
{
    struct slice head = buf_slice(&p->requests[c->next].head);
    while (c->sent < head.len + p->batch.len) {
        ssize_t n = send_parts(c, behind(head, c->sent),
                               behind(p->batch, c->sent - min_size(c->sent, head.len)));
        if (n < 0 && errno == EAGAIN) {
            return false;
        }
        if (n < 0) {
            die("send", strerror(errno));
        }
        c->sent += (size_t)n;
    }
    c->sent = 0;
    c->next = (c->next + 1) % p->partitions;
    return true;
}

/* ---- first answers ---- */

static void receive_all(struct conn *c, uint8_t *into, size_t len)
{
    for (size_t got = 0; got < len;) {
        ssize_t n = receive(c, into + got, len - got);
        if (n <= 0) {
            die("receive", n == 0 ? "the broker closed the connection" : strerror(errno));
        }
        got += (size_t)n;
    }
}

static int64_t count_records(struct slice bytes)
{
    struct wire_batches it = wire_batches_of(bytes);
    struct wire_batch batch;
    bool got = true;
    int64_t records = 0;
    while (got) {
        check("batches", wire_batch_next(&it, &batch, &got));
        records += got ? batch.record_count : 0;
    }
    return records;
}

/* Looks at all of an answer; returns how many records it has. */
static int64_t look_at(const struct pump *p, struct slice bytes)
{
    struct arena arena = {0};
    struct reader r = reader_of(bytes);
    union {
        struct wire_produce_response produce;
        struct wire_fetch_response fetch;
    } answer;
    const struct wire_message *m = wire_response(p->is_fetch ? 1 : 0);
    int16_t version = p->is_fetch ? FETCH_VERSION : PRODUCE_VERSION;
    int32_t id = 0;
    struct slice message;
    check("answer", wire_response_header_decode(&r, p->is_fetch ? 1 : 0, version, &id));
    check("answer", wire_decode_prefix(m, version, &r, &arena, &answer));
    check(p->topic, wire_error(m, &answer, true, &message));
    int64_t records =
        p->is_fetch ? count_records(answer.fetch.responses[0].partitions[0].records) : 0;
    arena_fini(&arena);
    return records;
}

/* Sends the next request and waits for its answer. */
static void try_request(struct pump *p, struct conn *c)
{
    struct request *request = &p->requests[c->next];
    bool all = send_request(p, c);
    ASSERT(all);
    uint8_t size[SIZE_BYTES];
    receive_all(c, size, sizeof size);
    uint8_t *bytes = mem_alloc(load_u32(size));
    receive_all(c, bytes, load_u32(size));
    int64_t records = look_at(p, slice_of(bytes, load_u32(size)));
    mem_free(bytes);
    request->records = p->is_fetch ? records : request->records;
    request->answer_size = load_u32(size) + SIZE_BYTES;
    p->head_size = p->is_fetch ? p->error_at + 2 : request->answer_size;
}

/* The first connection tries all partitions, the others their way there. */
static struct conn *connect_all(struct pump *p)
{
    struct conn *conns = mem_alloc(p->connections * sizeof *conns);
    for (size_t i = 0; i < p->connections; i++) {
        struct conn *c = &conns[i];
        *c = (struct conn){.next = i % p->partitions};
        connect_to(p, c);
        for (size_t n = 0; n < (i == 0 ? p->partitions : 1); n++) {
            try_request(p, c);
        }
        c->answered = c->asked = c->next;
        fcntl(c->fd, F_SETFL, O_NONBLOCK);
    }
    return conns;
}

/* ---- the flood ---- */

static void answered(struct pump *p, struct conn *c)
{
    const struct request *request = &p->requests[c->answered++ % p->partitions];
    p->waiting--;
    p->count++;
    p->records += request->records;
    p->bytes += (int64_t)(p->is_fetch ? request->answer_size : p->batch.len);
}

static void check_head(const struct pump *p, const struct conn *c)
{
    if (load_u32(c->head) + SIZE_BYTES < p->error_at + 2) {
        die("answer", "too short for one without an error");
    }
    check(p->topic, (enum err)(int16_t)load_u16(c->head + p->error_at));
}

/* Takes what has come of the answer; 0: all of it, else as receive(). */
static ssize_t take_answer(struct pump *p, struct conn *c)
{
    while (c->got < p->head_size) {
        ssize_t n = receive(c, c->head + c->got, p->head_size - c->got);
        if (n <= 0) {
            return n == 0 ? -1 : n;
        }
        c->got += (size_t)n;
    }
    check_head(p, c);
    size_t size = load_u32(c->head) + SIZE_BYTES;
    while (c->got < size) {
        ssize_t n = receive(c, NULL, size - c->got);
        if (n <= 0) {
            return n == 0 ? -1 : n;
        }
        c->got += (size_t)n;
    }
    c->got = 0;
    answered(p, c);
    return 0;
}

/* The same for a record of TLS, with what of answers is in it. */
static ssize_t take_record(struct pump *p, struct conn *c)
{
    while (c->record_got < RECORD_HEAD) {
        ssize_t n = recv(c->fd, c->record + c->record_got, RECORD_HEAD - c->record_got, 0);
        if (n <= 0) {
            return n == 0 ? -1 : n;
        }
        c->record_got += (size_t)n;
    }
    size_t size = load_u16(c->record + 3);
    while (c->record_got < RECORD_HEAD + size) {
        ssize_t n = recv(c->fd, NULL, RECORD_HEAD + size - c->record_got, MSG_TRUNC);
        if (n <= 0) {
            return n == 0 ? -1 : n;
        }
        c->record_got += (size_t)n;
    }
    c->record_got = 0;
    c->got += size - RECORD_OVERHEAD;
    for (;;) {
        size_t whole = p->requests[c->answered % p->partitions].answer_size;
        if (c->got < whole || c->answered == c->asked) {
            return 0;
        }
        c->got -= whole;
        answered(p, c);
    }
}

static void step(struct pump *p, struct conn *c, bool more)
{
    ssize_t n = 0;
    while (n == 0 && c->answered < c->asked) {
        errno = ECONNRESET; /* what the end of the stream is taken for */
        n = p->tls != NULL && p->is_fetch ? take_record(p, c) : take_answer(p, c);
    }
    if (n < 0 && errno != EAGAIN) {
        die("receive", strerror(errno));
    }
    while (c->sent > 0 || (more && c->asked - c->answered < p->in_flight)) {
        if (c->sent == 0) {
            c->asked++;
            p->waiting++;
        }
        if (!send_request(p, c)) {
            return;
        }
    }
}

static void run(struct pump *p, struct conn *conns)
{
    int epoll = epoll_create1(EPOLL_CLOEXEC);
    for (size_t i = 0; i < p->connections; i++) {
        struct epoll_event event = {EPOLLIN | EPOLLOUT | EPOLLET, {.ptr = &conns[i]}};
        if (epoll_ctl(epoll, EPOLL_CTL_ADD, conns[i].fd, &event) != 0) {
            die("epoll", strerror(errno));
        }
    }
    double end = now_s() + p->seconds;
    do {
        struct epoll_event events[EVENTS_MAX];
        int count = epoll_wait(epoll, events, EVENTS_MAX, SILENCE_MS);
        if (count <= 0) {
            die("wait", count == 0 ? "the broker is silent" : strerror(errno));
        }
        for (int i = 0; i < count; i++) {
            step(p, events[i].data.ptr, now_s() < end);
        }
    } while (p->waiting > 0);
    close(epoll);
}

/* ---- the command line ---- */

static void read_options(struct pump *p, int argc, char **argv)
{
    static const struct option options[] = {{"in-flight", required_argument, NULL, 'i'},
                                            {"acks", required_argument, NULL, 'a'},
                                            {"tls", required_argument, NULL, 't'},
                                            {"cert", required_argument, NULL, 'c'},
                                            {NULL, 0, NULL, 0}};
    for (int o; (o = getopt_long(argc, argv, "", options, NULL)) != -1;) {
        switch (o) {
        case 'i':
            p->in_flight = number(optarg, 1000);
            break;
        case 'a':
            p->acks = strcmp(optarg, "1") == 0 ? 1 : -1;
            break;
        case 't':
            p->ca = optarg;
            break;
        case 'c':
            p->cert = optarg;
            break;
        default:
            exit(2);
        }
    }
}

static void read_words(struct pump *p, int count, char **words)
{
    p->is_fetch = count > 0 && strcmp(words[0], "fetch") == 0;
    if (count != (p->is_fetch ? 7 : 8) || (!p->is_fetch && strcmp(words[0], "produce") != 0)) {
        die("usage", "see the head of tests/bench/pump/large.c");
    }
    p->address = words[1];
    p->topic = words[2];
    p->partitions = number(words[3], 1 << 20);
    p->bytes_max = number(words[4], 1 << 30);
    p->record_bytes = p->is_fetch ? 0 : number(words[5], 1 << 30);
    p->seconds = (double)number(words[count - 2], 1 << 20);
    p->connections = number(words[count - 1], 1 << 16);
    if (strlen(p->topic) > 249) {
        die(p->topic, "no name of a topic");
    }
}

static void prepare_tls(struct pump *p)
{
    p->tls = SSL_CTX_new(TLS_client_method());
    SSL_CTX_set_min_proto_version(p->tls, TLS1_3_VERSION);
    SSL_CTX_set_verify(p->tls, SSL_VERIFY_PEER, NULL);
    SSL_CTX_set_mode(p->tls, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    if (SSL_CTX_load_verify_locations(p->tls, p->ca, NULL) != 1 ||
        (p->cert != NULL &&
         (SSL_CTX_use_certificate_chain_file(p->tls, p->cert) != 1 ||
          SSL_CTX_use_PrivateKey_file(p->tls, p->cert, SSL_FILETYPE_PEM) != 1))) {
        die("certificates", ERR_reason_error_string(ERR_get_error()));
    }
}

void pump_large(int argc, char **argv)
{
    struct pump p = {.acks = -1, .in_flight = 4};
    read_options(&p, argc, argv);
    read_words(&p, argc - optind, argv + optind);
    if (p.ca != NULL) {
        prepare_tls(&p);
    }
    make_requests(&p);
    struct conn *conns = connect_all(&p);
    double began = now_s();
    double cpu = cpu_s();
    run(&p, conns);
    double took = now_s() - began;
    printf("{\"requests\": %" PRId64 ", \"bytes\": %" PRId64 ", \"seconds\": %.3f, "
           "\"MB/s\": %.1f, \"records/s\": %.0f, \"cpu_s\": %.3f}\n",
           p.count, p.bytes, took, (double)p.bytes / took / 1e6, (double)p.records / took,
           cpu_s() - cpu);
}
