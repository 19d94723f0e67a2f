/* Clients and servers that speak TLS: bytes in both directions, names, and handshakes that fail or
 * never end. */
#include <fcntl.h>
#include <openssl/ssl.h>
#include <sys/mman.h>

#include "net/client/client_struct.h"
#include "net/server/conn_struct.h"
#include "net/stream/tls.h"
#include "tests/unit/net/client_fixture.h"
#include "tests/unit/net/tls_fixture.h"
#include "tests/unit/unit.h"

struct pair {
    struct fix f;
    struct seen seen;
    struct tls *server;
    struct net_security security;
    struct net_client *client;
};

static void pair_init_with(struct pair *p, const struct net_server_options *options,
                           struct tls *server, struct tls *client)
{
    *p = (struct pair){.server = server, .security = {.tls = client}};
    fix_init(&p->f, options,
             &(struct net_listener_options){.tls = server, .send_buffer_bytes = 8 << 10});
    p->seen.f = &p->f;
    p->client = net_client_new(
        p->f.loop, &(struct net_client_options){.host = "localhost",
                                                .port = net_listener_port(p->f.listener),
                                                .security = &p->security,
                                                .backoff_ms = 5,
                                                .api_versions = true,
                                                .on_open = on_open,
                                                .on_closed = on_closed,
                                                .arg = &p->seen});
}

static void pair_init(struct pair *p, struct tls *server, struct tls *client)
{
    pair_init_with(p, NULL, server, client);
}

static void pair_fini(struct pair *p)
{
    net_client_free(p->client);
    fix_fini(&p->f);
    tls_free(p->server);
    tls_free(p->security.tls);
}

static void expect_answer(struct pair *p)
{
    int before = p->seen.count;
    find(p->client, &p->seen, "hello", FIX_DEADLINE_MS);
    FIX_UNTIL(&p->f, p->seen.count > before);
    ck_assert_msg(p->seen.error == ERR_NONE, "%s: %s", err_name(p->seen.error),
                  net_client_failure(p->client));
    ck_assert_str_eq(p->seen.host, "hello");
}

static void expect_failure(struct pair *p, const char *text)
{
    find(p->client, &p->seen, "hello", FIX_DEADLINE_MS);
    FIX_UNTIL(&p->f, p->seen.count > 0);
    ck_assert_int_eq(p->seen.error, ERR_CLOSED);
    ck_assert_ptr_nonnull(net_client_failure(p->client));
    ck_assert_msg(strstr(net_client_failure(p->client), text) != NULL, "\"%s\"",
                  net_client_failure(p->client));
    ck_assert_int_eq(p->seen.opened, 0);
    ck_assert_int_eq(net_client_step(p->client), NET_STEP_TLS);
    pair_fini(p);
}

START_TEST(requests_are_answered)
{
    static const char *const protocols[] = {"TLSv1.2", "TLSv1.3"};
    for (size_t i = 0; i < ARRAY_LEN(protocols); i++) {
        struct pair p;
        pair_init(&p, MAKE(TLS_SERVER, KEY, "ssl.enabled.protocols", protocols[i]),
                  MAKE(TLS_CLIENT, TRUST));
        for (int k = 0; k < 3; k++) {
            expect_answer(&p);
        }
        ck_assert_int_eq(p.seen.opened, 1);
        net_client_disconnect(p.client);
        expect_answer(&p);
        pair_fini(&p);
    }
}
END_TEST

static void on_fetched(void *arg, enum err e, const void *response, struct net_response *raw)
{
    struct seen *seen = arg;
    on_beat(arg, e, response, raw);
    const struct wire_fetch_response *rs = response;
    for (int i = 0; rs != NULL && i < rs->responses[0].partitions_count; i++) {
        struct slice records = rs->responses[0].partitions[i].records;
        size_t at = 0;
        while (at < records.len && records.data[at] == (uint8_t)(at >> 7)) {
            at++;
        }
        ck_assert_uint_eq(at, seen->f->files[i].len);
    }
}

/* Far more than buffers of sockets and records hold, and than a frame's buffer begins with
 * (FRAME_START_BYTES). No more than that: an emulator encrypts only a few megabytes a second. */
START_TEST(files_are_sent)
{
    enum { FILE_BYTES = 2 << 20, FETCHES = 2 };
    struct pair p;
    pair_init(&p, MAKE(TLS_SERVER, KEY), MAKE(TLS_CLIENT, TRUST));
    p.f.file_fd = memfd_create("segment", MFD_CLOEXEC);
    uint8_t *bytes = mem_alloc(FILE_BYTES);
    for (size_t i = 0; i < FILE_BYTES; i++) {
        bytes[i] = (uint8_t)(i >> 7);
    }
    ck_assert_int_eq(pwrite(p.f.file_fd, bytes, FILE_BYTES, 0), FILE_BYTES);
    static const size_t sizes[] = {1, FILE_BYTES, 100, 40000, 16384, 200000};
    for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
        p.f.files[p.f.file_count++] = (struct net_file){
            .fd = p.f.file_fd, .len = sizes[i], .release = fix_release, .arg = &p.f};
        p.f.files[p.f.file_count++] = (struct net_file){
            .fd = -1, .len = sizes[i], .release = fix_release, .arg = &p.f, .memory = bytes};
    }
    struct wire_fetch_request rq;
    wire_init(&wire_msg_fetch_request, &rq);
    for (int i = 0; i < FETCHES; i++) {
        net_call(p.client, &(struct net_call_args){.api = WIRE_API_FETCH,
                                                   .version = 11,
                                                   .request = &rq,
                                                   .timeout_ms = FIX_DEADLINE_MS,
                                                   .done = on_fetched,
                                                   .arg = &p.seen});
    }
    FIX_UNTIL(&p.f, p.seen.count == FETCHES);
    ck_assert_int_eq(p.seen.error, ERR_NONE);
    FIX_UNTIL(&p.f, p.f.released == FETCHES * p.f.file_count);
    pair_fini(&p);
    mem_free(bytes);
}
END_TEST

/* More than is read in one turn: OpenSSL has bytes of which the socket no longer tells. */
START_TEST(large_requests_are_read)
{
    struct pair p;
    pair_init(&p, MAKE(TLS_SERVER, KEY), MAKE(TLS_CLIENT, TRUST));
    static uint8_t records[3 << 20];
    struct wire_produce_request rq;
    struct wire_produce_request_topic_data topic;
    struct wire_produce_request_topic_data_partition_data partition;
    wire_init(&wire_msg_produce_request, &rq);
    wire_init(&wire_msg_produce_request_topic_data, &topic);
    wire_init(&wire_msg_produce_request_topic_data_partition_data, &partition);
    rq.acks = 1;
    rq.topic_data = &topic;
    rq.topic_data_count = 1;
    topic.partition_data = &partition;
    topic.partition_data_count = 1;
    for (int i = 0; i < 12; i++) {
        partition.records = slice_of(records, (size_t)1 << (2 * i));
        partition.records.len = min_size(partition.records.len, sizeof records);
        net_call(p.client, &(struct net_call_args){.api = WIRE_API_PRODUCE,
                                                   .version = 3,
                                                   .request = &rq,
                                                   .timeout_ms = FIX_DEADLINE_MS,
                                                   .done = on_beat,
                                                   .arg = &p.seen});
    }
    FIX_UNTIL(&p.f, p.seen.count == 12);
    ck_assert_int_eq(p.seen.error, ERR_NONE);
    ck_assert_uint_eq(p.f.last_records, sizeof records);
    pair_fini(&p);
}
END_TEST

static void expect_principal(struct tls *server, struct tls *client, const char *principal)
{
    struct pair p;
    pair_init(&p, server, client);
    beat(p.client, &p.seen, FIX_DEADLINE_MS);
    FIX_UNTIL(&p.f, p.f.parked_count == 1);
    ck_assert_str_eq(net_conn_principal(p.f.parked[0]->conn), principal);
    fix_reply_parked(&p.f, 0);
    FIX_UNTIL(&p.f, p.seen.count == 1);
    pair_fini(&p);
}

START_TEST(a_certificate_names_the_principal)
{
    expect_principal(MAKE(TLS_SERVER, KEY, TRUST, "ssl.client.auth", "required"),
                     MAKE(TLS_CLIENT, KEY, TRUST),
                     "User:CN=Alice Smith,OU=Dev,O=Acme\\, Inc.,C=DE");
    expect_principal(MAKE(TLS_SERVER, KEY, TRUST, "ssl.client.auth", "requested",
                          "ssl.principal.mapping.rules", "RULE:^CN=(\\w+).*$/$1/L"),
                     MAKE(TLS_CLIENT, KEY, TRUST), "User:alice");
    expect_principal(MAKE(TLS_SERVER, KEY, TRUST, "ssl.client.auth", "requested"),
                     MAKE(TLS_CLIENT, TRUST), "User:ANONYMOUS");
    expect_principal(MAKE(TLS_SERVER, KEY), MAKE(TLS_CLIENT, KEY, TRUST), "User:ANONYMOUS");
}
END_TEST

START_TEST(a_failed_handshake_says_why)
{
    struct pair p;
    /* Whom the client does not trust. */
    pair_init(&p, MAKE(TLS_SERVER, "ssl.keystore.location", STORES "bob.pem"),
              MAKE(TLS_CLIENT, TRUST));
    expect_failure(&p, "the peer's certificate is refused: self-signed certificate");
    /* Whose name is not that of the host. */
    pair_init(&p, MAKE(TLS_SERVER, "ssl.keystore.location", STORES "bob.pem"),
              MAKE(TLS_CLIENT, "ssl.truststore.location", STORES "bob.pem"));
    expect_failure(&p, "the peer's certificate is refused: hostname mismatch");
    pair_init(&p, MAKE(TLS_SERVER, "ssl.keystore.location", STORES "bob.pem"),
              MAKE(TLS_CLIENT, "ssl.truststore.location", STORES "bob.pem",
                   "ssl.endpoint.identification.algorithm", ""));
    expect_answer(&p);
    pair_fini(&p);
    /* Nothing in common. */
    pair_init(&p, MAKE(TLS_SERVER, KEY, "ssl.enabled.protocols", "TLSv1.2"),
              MAKE(TLS_CLIENT, TRUST, "ssl.enabled.protocols", "TLSv1.3"));
    expect_failure(&p, "protocol version");
    /* A server without TLS. */
    pair_init(&p, NULL, MAKE(TLS_CLIENT, TRUST));
    expect_failure(&p, "closed by the peer in the TLS handshake");
}
END_TEST

/* With TLS 1.3 the client is done before the server has seen its certificate. */
static void expect_refused(struct tls *server, struct tls *client)
{
    struct pair p;
    pair_init(&p, server, client);
    find(p.client, &p.seen, "hello", FIX_DEADLINE_MS);
    FIX_UNTIL(&p.f, p.seen.count > 0);
    ck_assert_int_ne(p.seen.error, ERR_NONE);
    ck_assert_int_eq(net_client_step(p.client), NET_STEP_TLS);
    ck_assert_int_eq(p.f.handled, 0);
    FIX_UNTIL(&p.f, p.f.warnings >= 1);
    pair_fini(&p);
}

START_TEST(clients_without_a_name_are_refused)
{
    expect_refused(MAKE(TLS_SERVER, KEY, TRUST, "ssl.client.auth", "required"),
                   MAKE(TLS_CLIENT, TRUST));
    /* One that no envelope could hold. */
    static char rules[40000] = "RULE:^.*$/";
    memset(rules + strlen(rules), 'x', sizeof rules - strlen(rules) - 2);
    rules[sizeof rules - 2] = '/';
    expect_refused(MAKE(TLS_SERVER, KEY, TRUST, "ssl.client.auth", "required",
                        "ssl.principal.mapping.rules", rules),
                   MAKE(TLS_CLIENT, KEY, TRUST));
}
END_TEST

static bool is_closed(int fd)
{
    char byte;
    struct iovec iov = {&byte, 1};
    ssize_t n = os_recv(fd, &iov, 1);
    return n == 0 || (n < 0 && errno != EAGAIN);
}

START_TEST(who_speaks_no_tls_is_closed_at_once)
{
    struct pair p;
    pair_init(&p, MAKE(TLS_SERVER, KEY), MAKE(TLS_CLIENT, TRUST));
    int fd = fix_connect(&p.f);
    static const char words[] = "\0\0\0\x10GET / HTTP/1.1\r\n";
    fix_send(&p.f, fd, slice_of(words, sizeof words - 1));
    char byte[64];
    struct iovec iov = {byte, sizeof byte};
    FIX_UNTIL(&p.f, net_server_stats(p.f.server).connections == 0);
    (void)os_recv(fd, &iov, 1); /* an alert */
    FIX_UNTIL(&p.f, is_closed(fd));
    os_close(fd);
    pair_fini(&p);
}
END_TEST

/* A ClientHello's first bytes and then none. */
START_TEST(half_handshakes_do_not_disturb_others)
{
    enum { HALF = 200 };
    struct pair p;
    pair_init(&p, MAKE(TLS_SERVER, KEY), MAKE(TLS_CLIENT, TRUST));
    int fds[HALF];
    for (int i = 0; i < HALF; i++) {
        fds[i] = fix_connect(&p.f);
        static const uint8_t hello[] = {0x16, 3, 1, 2, 0, 1, 0, 1, 0xfc, 3, 3};
        fix_send(&p.f, fds[i], slice_of(hello, (size_t)i % sizeof hello + 1));
    }
    expect_answer(&p);
    FIX_UNTIL(&p.f, net_server_stats(p.f.server).connections == HALF + 1);
    for (int i = 0; i < HALF; i++) {
        os_close(fds[i]);
    }
    FIX_UNTIL(&p.f, net_server_stats(p.f.server).connections == 1);
    expect_answer(&p);
    pair_fini(&p);
}
END_TEST

/* They cost memory: the oldest go, after they have had time to respond. */
START_TEST(unfinished_handshakes_are_bounded)
{
    enum { MORE = 5 };
    struct pair p;
    pair_init(&p, MAKE(TLS_SERVER, KEY), MAKE(TLS_CLIENT, TRUST));
    int all = TLS_SHAKING_MAX + MORE; /* however many loops share them */
    static int fds[TLS_SHAKING_MAX + MORE];
    struct buf hello = client_hello();
    int64_t began_ms = net_now_ms(p.f.loop);
    for (int i = 0; i < MORE; i++) {
        fds[i] = fix_connect(&p.f);
        fix_send(&p.f, fds[i], buf_slice(&hello));
        FIX_UNTIL(&p.f, fix_drain(&fds[i], 1) == 1);
    }
    buf_fini(&hello);
    for (int i = MORE; i < all; i++) {
        fds[i] = fix_connect(&p.f);
        fix_send(&p.f, fds[i], slice_str("\x16\x03\x01"));
        net_loop_step(p.f.loop, 0); /* a full backlog would cost each next one a second */
    }
    FIX_UNTIL(&p.f, net_server_handshakes(p.f.server).closed == MORE && p.f.warnings > 0);
    ck_assert_int_ge(net_now_us(p.f.loop) / 1000 - began_ms, TLS_GRACE_MS);
    FIX_UNTIL(&p.f, net_server_stats(p.f.server).connections == all - MORE);
    ck_assert_int_eq(p.f.warnings, 1);
    for (int i = 0; i < MORE; i++) {
        FIX_UNTIL(&p.f, is_closed(fds[i]));
    }
    for (int i = 0; i < all; i++) {
        ck_assert_int_eq(is_closed(fds[i]), i < MORE);
        os_close(fds[i]);
    }
    expect_answer(&p);
    pair_fini(&p);
}
END_TEST

/* A peer that does with TLS what others do not. */
struct rogue {
    struct fix *f;
    int fd;
    SSL *session;
    BIO *in;
    BIO *out;
};

static void rogue_say(struct rogue *r)
{
    char *bytes;
    long len = BIO_get_mem_data(r->out, &bytes);
    fix_send(r->f, r->fd, slice_of(bytes, (size_t)len));
    (void)BIO_reset(r->out);
}

static void rogue_hear(struct rogue *r)
{
    char bytes[4096];
    struct iovec iov = {bytes, sizeof bytes};
    ssize_t n = os_recv(r->fd, &iov, 1);
    if (n > 0) {
        BIO_write(r->in, bytes, (int)n);
    }
}

/* What follows the handshake is still to be sent. */
static void rogue_shake_hands(struct rogue *r, SSL *session)
{
    r->session = session;
    r->in = BIO_new(BIO_s_mem());
    r->out = BIO_new(BIO_s_mem());
    SSL_set_bio(r->session, r->in, r->out);
    while (SSL_do_handshake(r->session) != 1) {
        rogue_say(r);
        net_loop_step(r->f->loop, 1);
        rogue_hear(r);
    }
}

static void rogue_init(struct rogue *r, struct pair *p)
{
    *r = (struct rogue){.f = &p->f, .fd = fix_connect_buf(&p->f, 4096)};
    rogue_shake_hands(r, tls_session(p->security.tls, "localhost"));
    rogue_say(r);
}

static void rogue_write(struct rogue *r, const uint8_t *bytes, size_t len)
{
    ck_assert_int_eq(SSL_write(r->session, bytes, (int)len), (int)len);
    rogue_say(r);
}

static void rogue_fini(struct rogue *r)
{
    SSL_free(r->session);
    os_close(r->fd);
}

/* The test steps the loop that has the sockets. */
static void pair_init_without_threads(struct pair *p)
{
    ck_assert_int_eq(unsetenv("CRAFT_LOOPS"), 0);
    pair_init(p, MAKE(TLS_SERVER, KEY), MAKE(TLS_CLIENT, TRUST));
}

START_TEST(an_iteration_takes_only_a_part_of_a_storm)
{
    enum { CLIENTS = 5 * TLS_STEPS_MAX };
    struct pair p;
    int fds[CLIENTS];
    struct buf hello = client_hello();
    pair_init_without_threads(&p);
    for (int i = 0; i < CLIENTS; i++) {
        fds[i] = fix_connect(&p.f);
        FIX_UNTIL(&p.f, net_server_stats(p.f.server).connections == i + 1);
    }
    for (int i = 0; i < CLIENTS; i++) {
        fix_send(&p.f, fds[i], buf_slice(&hello));
    }
    int begun = 0;
    WAIT_STEPPING(p.f.loop, begun == CLIENTS, {
        net_loop_step(p.f.loop, WAIT_STEP_MS);
        ck_assert_int_le(p.f.loop->shaking_count - begun, TLS_STEPS_MAX);
        begun = p.f.loop->shaking_count;
    });
    ck_assert_int_eq(net_server_handshakes(p.f.server).waiting, 0);
    for (int i = 0; i < CLIENTS; i++) {
        os_close(fds[i]);
    }
    buf_fini(&hello);
    pair_fini(&p);
}
END_TEST

/* The one that has begun ends with a request and closes at once, as a producer with acks=0 may. */
START_TEST(a_begun_handshake_goes_first_and_then_the_newest_that_still_waits)
{
    enum { OLDER, NEWER, LEAVES, WAITING };
    struct pair p;
    int fds[WAITING];
    struct buf bytes = client_hello();
    pair_init_without_threads(&p);
    p.f.loop->shaking_max = 1;
    struct rogue begun = {.f = &p.f, .fd = fix_connect(&p.f)};
    rogue_shake_hands(&begun, tls_session(p.security.tls, "localhost"));
    for (int i = 0; i < WAITING; i++) {
        fds[i] = fix_connect(&p.f);
        fix_send(&p.f, fds[i], buf_slice(&bytes));
        FIX_UNTIL(&p.f, net_server_handshakes(p.f.server).waiting == i + 1);
    }
    os_close(fds[LEAVES]);
    FIX_UNTIL(&p.f, net_server_handshakes(p.f.server).closed == 1);
    ck_assert_int_eq(net_server_handshakes(p.f.server).waiting, 2);
    buf_reset(&bytes);
    fix_put_produce(&bytes, 1, 0, 10);
    rogue_write(&begun, bytes.data, bytes.len);
    os_end_sending(begun.fd);
    FIX_UNTIL(&p.f, fix_drain(&fds[NEWER], 1) == 1);
    ck_assert_int_eq(p.f.handled, 1);
    ck_assert_int_eq(fix_drain(&fds[OLDER], 1), 0);
    os_close(fds[NEWER]);
    FIX_UNTIL(&p.f, fix_drain(&fds[OLDER], 1) == 1);
    ck_assert_int_eq(p.f.warnings, 0);
    os_close(fds[OLDER]);
    rogue_fini(&begun);
    buf_fini(&bytes);
    pair_fini(&p);
}
END_TEST

/* Each new key that a peer asks for is answered with one; who reads no answers is not waited for.
 */
START_TEST(answers_that_nobody_reads_are_bounded)
{
    enum { AT_ONCE = 200, TURNS_MAX = 20, FILE_BYTES = 8 << 20 };
    struct pair p;
    struct rogue r;
    pair_init(&p, MAKE(TLS_SERVER, KEY), MAKE(TLS_CLIENT, TRUST));
    rogue_init(&r, &p);
    /* An answer that it does not read either, so that little is missing. */
    p.f.file_fd = memfd_create("segment", MFD_CLOEXEC);
    ck_assert_int_eq(ftruncate(p.f.file_fd, FILE_BYTES), 0);
    p.f.files[p.f.file_count++] = (struct net_file){
        .fd = p.f.file_fd, .len = FILE_BYTES, .release = fix_release, .arg = &p.f};
    struct buf fetch = {0};
    fix_put_fetch(&fetch, 1);
    rogue_write(&r, fetch.data, fetch.len);
    buf_fini(&fetch);
    FIX_UNTIL(&p.f, p.f.handled == 1);
    fix_settle(&p.f);
    int turns = 0;
    for (; turns < TURNS_MAX && net_server_stats(p.f.server).connections == 1; turns++) {
        for (int i = 0; i < AT_ONCE; i++) {
            ck_assert_int_eq(SSL_key_update(r.session, SSL_KEY_UPDATE_REQUESTED), 1);
            ck_assert_int_eq(SSL_do_handshake(r.session), 1);
        }
        char *bytes;
        long len = BIO_get_mem_data(r.out, &bytes);
        for (long at = 0; at < len;) {
            struct iovec iov = {bytes + at, (size_t)(len - at)};
            ssize_t n = os_send(r.fd, &iov, 1, false);
            if (n < 0 && errno != EAGAIN) {
                break; /* closed */
            }
            at += n > 0 ? n : 0;
            net_loop_step(p.f.loop, 1);
        }
        (void)BIO_reset(r.out);
    }
    FIX_UNTIL(&p.f, net_server_stats(p.f.server).connections == 0);
    rogue_fini(&r);
    expect_answer(&p);
    pair_fini(&p);
}
END_TEST

/* The loop sleeps until the rest of a record comes (KAFKA-7012). */
START_TEST(half_a_record_keeps_nobody_awake)
{
    enum { ASLEEP_MS = 60, TURNS_MAX = 5 };
    struct pair p;
    struct rogue r;
    pair_init(&p, MAKE(TLS_SERVER, KEY), MAKE(TLS_CLIENT, TRUST));
    rogue_init(&r, &p);
    struct buf out = {0};
    fix_put_find(&out, 1, "k");
    ck_assert_int_eq(SSL_write(r.session, out.data, (int)out.len), (int)out.len);
    char *record;
    size_t len = (size_t)BIO_get_mem_data(r.out, &record);
    fix_send(&p.f, r.fd, slice_of(record, len / 2));
    fix_settle(&p.f);
    int turns = 0;
    for (int64_t end_ms = net_wall_ms(p.f.loop) + ASLEEP_MS; net_wall_ms(p.f.loop) < end_ms;) {
        net_loop_step(p.f.loop, ASLEEP_MS);
        turns++;
    }
    ck_assert_int_le(turns, TURNS_MAX);
    ck_assert_int_eq(p.f.handled, 0);
    fix_send(&p.f, r.fd, slice_of(record + len / 2, len - len / 2));
    FIX_UNTIL(&p.f, p.f.handled == 1);
    buf_fini(&out);
    rogue_fini(&r);
    pair_fini(&p);
}
END_TEST

/* A muted connection is read to the end of the frame that has begun. What else lies in OpenSSL by
 * then waits, and is not late: the peer has done its part. */
START_TEST(muted_frames_are_not_late)
{
    enum { LATE_MS = 250, MUTED_MS = 4 * LATE_MS, HALF = 500 };
    struct pair p;
    struct rogue r;
    pair_init_with(&p, &(struct net_server_options){.frame_timeout_ms = LATE_MS},
                   MAKE(TLS_SERVER, KEY), MAKE(TLS_CLIENT, TRUST));
    rogue_init(&r, &p);
    struct buf frames = {0};
    fix_put_heartbeat(&frames, 1);
    rogue_write(&r, frames.data, frames.len);
    FIX_UNTIL(&p.f, p.f.parked_count == 1);
    struct net_conn *conn = p.f.parked[0]->conn;
    buf_reset(&frames);
    fix_put_produce(&frames, 2, 1, 2 * (size_t)HALF);
    fix_put_produce(&frames, 3, 1, 2 * (size_t)HALF);
    rogue_write(&r, frames.data, HALF);
    FIX_UNTIL(&p.f, conn->stream.in.buf != NULL);
    int64_t until_ms = net_wall_ms(p.f.loop) + MUTED_MS;
    net_conn_mute(conn, MUTED_MS);
    FIX_UNTIL(&p.f, conn->stream.muted);
    rogue_write(&r, frames.data + HALF, frames.len - 2 * (size_t)HALF);
    FIX_UNTIL(&p.f, p.f.handled == 2);
    while (net_wall_ms(p.f.loop) < until_ms - LATE_MS) {
        net_loop_step(p.f.loop, 10);
        ck_assert_int_eq(p.f.handled, 2);
    }
    ck_assert_int_eq(net_server_stats(p.f.server).connections, 1);
    rogue_write(&r, frames.data + frames.len - HALF, HALF);
    FIX_UNTIL(&p.f, p.f.handled == 3);
    ck_assert_int_ge(net_wall_ms(p.f.loop), until_ms - 5);
    fix_reply_parked(&p.f, 0);
    buf_fini(&frames);
    rogue_fini(&r);
    pair_fini(&p);
}
END_TEST

/* A FindCoordinator that comes to a rogue server. */
static void rogue_answer(struct rogue *r)
{
    uint8_t request[64];
    int len = 0;
    while (len < 12) {
        net_loop_step(r->f->loop, 1);
        rogue_hear(r);
        int n = SSL_read(r->session, request + len, (int)sizeof request - len);
        len += n > 0 ? n : 0;
    }
    uint8_t answer[20] = {0, 0, 0, 16};
    memcpy(answer + 4, request + 8, 4); /* the correlation id */
    rogue_write(r, answer, sizeof answer);
}

/* Other servers' tickets hold the client's certificate, and so may need two records. A client that
 * has the first of them can encrypt nothing until the second is there. */
START_TEST(what_is_written_waits_for_the_rest_of_a_message)
{
    struct pair p;
    struct rogue r = {.f = &p.f};
    int port;
    pair_init(&p, MAKE(TLS_SERVER, KEY, TRUST, "ssl.client.auth", "required"),
              MAKE(TLS_CLIENT, KEY, TRUST));
    int listen_fd = fix_listen(1, &port);
    struct net_client_options options = {
        .host = "localhost", .port = port, .security = &p.security, .arg = &p.seen};
    struct net_client *client = net_client_new(p.f.loop, &options);
    net_client_connect(client);
    struct address peer;
    FIX_UNTIL(&p.f, (r.fd = os_accept(listen_fd, &peer)) >= 0);
    SSL *session = tls_session(p.server, NULL);
    SSL_clear_options(session, SSL_OP_NO_TICKET);
    SSL_set_max_send_fragment(session, 512);
    rogue_shake_hands(&r, session);
    uint8_t *tickets;
    size_t all = (size_t)BIO_get_mem_data(r.out, &tickets);
    size_t first = 5 + (size_t)load_u16(tickets + 3);
    ck_assert_uint_lt(first, all);
    fix_send(&p.f, r.fd, slice_of(tickets, first));
    FIX_UNTIL(&p.f, stream_tls_is_halfway(&client->link->stream));
    find(client, &p.seen, "x", FIX_DEADLINE_MS);
    fix_settle(&p.f);
    ck_assert_int_eq(p.seen.count, 0);
    fix_send(&p.f, r.fd, slice_of(tickets + first, all - first));
    (void)BIO_reset(r.out);
    rogue_answer(&r);
    FIX_UNTIL(&p.f, p.seen.count == 1);
    ck_assert_int_eq(p.seen.error, ERR_NONE);
    net_client_free(client);
    os_close(listen_fd);
    rogue_fini(&r);
    pair_fini(&p);
}
END_TEST

START_TEST(renewal_reaches_new_connections_and_leaves_old_ones)
{
    struct pair p;
    pair_init(&p, MAKE(TLS_SERVER, KEY), MAKE(TLS_CLIENT, TRUST));
    expect_answer(&p);
    struct buf why = {0};
    const char *const bob[] = {"ssl.keystore.location",
                               STORES "bob.pem",
                               "ssl.allow.dn.changes",
                               "true",
                               "ssl.allow.san.changes",
                               "true",
                               NULL};
    ck_assert_int_eq(
        tls_renew(p.server, &(struct tls_from){setting, (void *)bob, TLS_SERVER, false}, &why),
        ERR_NONE);
    buf_fini(&why);
    expect_answer(&p);
    ck_assert_int_eq(p.seen.opened, 1);
    net_client_disconnect(p.client);
    p.seen.count = 0;
    p.seen.opened = 0;
    expect_failure(&p, "the peer's certificate is refused");
}
END_TEST

UNIT_MAIN("tls", requests_are_answered, files_are_sent, large_requests_are_read,
          a_certificate_names_the_principal, a_failed_handshake_says_why,
          clients_without_a_name_are_refused, who_speaks_no_tls_is_closed_at_once,
          half_handshakes_do_not_disturb_others, unfinished_handshakes_are_bounded,
          an_iteration_takes_only_a_part_of_a_storm,
          a_begun_handshake_goes_first_and_then_the_newest_that_still_waits,
          half_a_record_keeps_nobody_awake, answers_that_nobody_reads_are_bounded,
          what_is_written_waits_for_the_rest_of_a_message, muted_frames_are_not_late,
          renewal_reaches_new_connections_and_leaves_old_ones)
