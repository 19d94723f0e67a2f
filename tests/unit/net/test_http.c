/* Pages of HTTP: the table of paths, answers in pieces, peers that go or do not read, TLS. */
#include <openssl/ssl.h>
#include <pthread.h>
#include <sys/socket.h>

#include "net/http/http_client.h"
#include "net/http/http_request.h"
#include "tests/unit/net/fixture.h"
#include "tests/unit/net/tls_fixture.h"
#include "tests/unit/unit.h"

enum { PIECES = 200, PIECE_BYTES = 50000 };

/* A server of pages on the loop of a fixture. */
struct site {
    struct fix f;
    struct net_http *http;
    int made;                       /* pieces of an answer */
    int done;                       /* answers that ended */
    struct net_http_request *waits; /* to be answered */
};

static void say_hello(void *arg, struct net_http_request *req)
{
    (void)arg;
    net_http_reply(req, 200, "text/plain", slice_str("hello"));
}

/* What a request says: where from, a parameter, the body. */
static void say_again(void *arg, struct net_http_request *req)
{
    (void)arg;
    struct buf text = {0};
    buf_printf(&text, "%s ", net_http_peer(req));
    buf_put_str(&text, net_http_parameter(req, "a", &text) ? " " : "none ");
    buf_put_slice(&text, net_http_body(req));
    net_http_reply(req, 200, "text/plain", buf_slice(&text));
    buf_fini(&text);
}

static void say_who(void *arg, struct net_http_request *req)
{
    (void)arg;
    struct buf name = {0};
    bool named = net_http_principal(req, &name);
    ck_assert_int_eq(named, name.len > 0);
    buf_put_str(&name, net_http_is_secured(req) ? " by TLS" : " in the clear");
    net_http_reply(req, 200, "text/plain", buf_slice(&name));
    buf_fini(&name);
}

static void say_later(void *arg, struct net_http_request *req)
{
    ((struct site *)arg)->waits = req;
}

static bool fill(void *arg, struct buf *out)
{
    struct site *site = arg;
    memset(buf_extend(out, PIECE_BYTES), '#', PIECE_BYTES);
    return ++site->made < PIECES;
}

static void done(void *arg)
{
    ((struct site *)arg)->done++;
}

static void say_much(void *arg, struct net_http_request *req)
{
    struct site *site = arg;
    site->made = 0;
    net_http_reply_from(req, "text/plain",
                        &(struct net_http_source){site->f.loop, fill, done, site});
}

static void set_up_with(struct site *site, struct tls *tls)
{
    static const struct net_http_path paths[] = {{"/hello", say_hello},
                                                 {"/much", say_much},
                                                 {"POST /echo", say_again},
                                                 {"/late", say_later},
                                                 {"/who", say_who}};
    struct net_error why;
    *site = (struct site){0};
    fix_init(&site->f, NULL, NULL);
    struct net_http_options options = {.host = "127.0.0.1",
                                       .tls = tls,
                                       .paths = paths,
                                       .path_count = ARRAY_LEN(paths),
                                       .arg = site};
    ck_assert_int_eq(net_http_listen(site->f.loop, &options, &site->http, &why), ERR_NONE);
    int port = net_http_port(site->http);
    struct net_http *second;
    options.port = port;
    ck_assert_int_eq(net_http_listen(site->f.loop, &options, &second, &why), ERR_ADDRESS_IN_USE);
}

static void set_up(struct site *site)
{
    set_up_with(site, NULL);
}

static void tear_down(struct site *site)
{
    net_http_free(site->http);
    fix_fini(&site->f);
}

static int ask(struct site *site, const char *request)
{
    struct address to = fix_loopback(net_http_port(site->http));
    int fd = os_dial(&to, (struct os_buffer_sizes){.receive_bytes = 4096});
    struct address peer;
    FIX_UNTIL(&site->f, os_socket_peer(fd, &peer));
    fix_send(&site->f, fd, slice_str(request));
    return fd;
}

/* The answer up to the end of the connection, with a NUL behind it. */
static struct buf answer_to(struct site *site, const char *request)
{
    int fd = ask(site, request);
    struct buf all = {0};
    for (ssize_t n = 1; n != 0;) {
        n = os_recv(fd, &(struct iovec){buf_room(&all, PIECE_BYTES), PIECE_BYTES}, 1);
        ck_assert_msg(n >= 0 || errno == EAGAIN, "%s", strerror(errno));
        all.len += n > 0 ? (size_t)n : 0;
        net_loop_step(site->f.loop, n < 0 ? 1 : 0);
    }
    buf_put_u8(&all, '\0');
    os_close(fd);
    return all;
}

static void expect(struct site *site, const char *request, const char *begins, const char *ends)
{
    struct buf answer = answer_to(site, request);
    const char *text = (const char *)answer.data;
    ck_assert_msg(strncmp(text, begins, strlen(begins)) == 0, "%s: %s", request, text);
    size_t len = strlen(text);
    ck_assert_msg(len >= strlen(ends) && strcmp(text + len - strlen(ends), ends) == 0, "%s: %s",
                  request, text);
    buf_fini(&answer);
}

#define CLOSE "Host: a\r\nConnection: close\r\n\r\n"

START_TEST(pages_by_their_paths)
{
    struct site site;
    set_up(&site);
    expect(&site, "GET /hello HTTP/1.1\r\n" CLOSE, "HTTP/1.1 200 ", "\r\n\r\nhello");
    expect(&site, "GET /hello?a=b HTTP/1.1\r\n" CLOSE, "HTTP/1.1 200 ", "\r\n\r\nhello");
    expect(&site, "GET /who HTTP/1.1\r\n" CLOSE, "HTTP/1.1 200 ", "\r\n\r\n in the clear");
    expect(&site, "GET /hello HTTP/1.0\r\n\r\n", "HTTP/1.0 200 ", "\r\n\r\nhello");
    expect(&site, "HEAD /hello HTTP/1.1\r\n" CLOSE, "HTTP/1.1 200 ", "\r\n\r\n");
    expect(&site, "HEAD /much HTTP/1.1\r\n" CLOSE, "HTTP/1.1 200 ", "\r\n\r\n");
    expect(&site, "GET /hell HTTP/1.1\r\n" CLOSE, "HTTP/1.1 404 ", "There is no such page.\n");
    expect(&site, "GET /hello/ HTTP/1.1\r\n" CLOSE, "HTTP/1.1 404 ", "There is no such page.\n");
    ck_assert_int_eq(site.done, 1); /* of the head alone */
    tear_down(&site);
}
END_TEST

START_TEST(parameters_and_a_body_are_read)
{
    struct site site;
    set_up(&site);
    expect(&site, "POST /echo?b=1&a=x%20%26y HTTP/1.1\r\nContent-Length: 4\r\n" CLOSE "body",
           "HTTP/1.1 200 ", "\r\n\r\n127.0.0.1 x &y body");
    expect(&site, "POST /echo?b HTTP/1.1\r\nContent-Length: 0\r\n" CLOSE, "HTTP/1.1 200 ",
           "\r\n\r\n127.0.0.1 none ");
    tear_down(&site);
}
END_TEST

START_TEST(who_does_not_wait_for_a_late_answer_is_forgotten)
{
    struct site site;
    set_up(&site);
    for (int i = 0; i < 2; i++) { /* it closes, or resets the connection */
        int fd = ask(&site, "GET /late HTTP/1.1\r\n" CLOSE);
        FIX_UNTIL(&site.f, site.waits != NULL);
        struct linger at_once = {.l_onoff = i};
        setsockopt(fd, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
        os_close(fd);
        fix_settle(&site.f);
        net_http_reply(site.waits, 200, "text/plain", slice_str("late"));
        site.waits = NULL;
        fix_settle(&site.f);
        expect(&site, "GET /hello HTTP/1.1\r\n" CLOSE, "HTTP/1.1 200 ", "hello");
    }
    int fd = ask(&site, "GET /late HTTP/1.1\r\n" CLOSE);
    FIX_UNTIL(&site.f, site.waits != NULL);
    tear_down(&site); /* the server ends before its answer */
    os_close(fd);
}
END_TEST

START_TEST(what_is_no_request_is_refused)
{
    struct site site;
    set_up(&site);
    expect(&site, "POST /hello HTTP/1.1\r\nContent-Length: 0\r\n" CLOSE, "HTTP/1.1 405 ", "");
    expect(&site, "PUT /hello HTTP/1.1\r\nContent-Length: 0\r\n" CLOSE, "HTTP/1.1 501 ", "");
    expect(&site, "GET /echo HTTP/1.1\r\n" CLOSE, "HTTP/1.1 405 ", "");
    expect(&site, "POST /hello HTTP/1.1\r\nContent-Length: 99999\r\n" CLOSE, "HTTP/1.1 413 ", "");
    expect(&site, "nonsense\r\n\r\n", "", "");
    struct buf long_one = {0};
    buf_put_str(&long_one, "GET /hello HTTP/1.1\r\nX: ");
    memset(buf_extend(&long_one, 1 << 20), 'x', 1 << 20);
    int fd = ask(&site, "");
    while (long_one.len > 0) { /* until it is cut off */
        ssize_t n = os_send(fd, &(struct iovec){long_one.data, long_one.len}, 1, false);
        if (n < 0 && errno != EAGAIN) {
            break;
        }
        long_one.len -= n > 0 ? (size_t)n : 0;
        net_loop_step(site.f.loop, 1);
    }
    os_close(fd);
    buf_fini(&long_one);
    expect(&site, "GET /hello HTTP/1.1\r\n" CLOSE, "HTTP/1.1 200 ", "hello");
    tear_down(&site);
}
END_TEST

START_TEST(a_long_answer_comes_in_pieces)
{
    struct site site;
    set_up(&site);
    struct buf answer = answer_to(&site, "GET /much HTTP/1.1\r\n" CLOSE);
    size_t bytes = 0;
    for (size_t i = 0; i < answer.len; i++) {
        bytes += answer.data[i] == '#';
    }
    ck_assert_uint_eq(bytes, (size_t)PIECES * PIECE_BYTES);
    ck_assert_int_eq(site.done, 1);
    buf_fini(&answer);
    tear_down(&site);
}
END_TEST

START_TEST(who_does_not_read_holds_few_pieces)
{
    struct site site;
    set_up(&site);
    int fd = ask(&site, "GET /much HTTP/1.1\r\n" CLOSE);
    FIX_UNTIL(&site.f, site.made > 0);
    for (int made = 0; site.made > made;) { /* until the system holds no more for it */
        made = site.made;
        fix_settle(&site.f);
    }
    ck_assert_int_lt(site.made, PIECES);
    expect(&site, "GET /hello HTTP/1.1\r\n" CLOSE, "HTTP/1.1 200 ", "hello");
    ck_assert_int_eq(site.done, 0);
    os_close(fd); /* it goes away */
    FIX_UNTIL(&site.f, site.done == 1);
    tear_down(&site);
}
END_TEST

START_TEST(the_server_ends_in_the_middle)
{
    struct site site;
    set_up(&site);
    int fd = ask(&site, "GET /much HTTP/1.1\r\n" CLOSE);
    FIX_UNTIL(&site.f, site.made > 0);
    int silent = ask(&site, "GET /hel");
    net_http_free(site.http);
    site.http = NULL;
    ck_assert_int_eq(site.done, 1);
    os_close(fd);
    os_close(silent);
    tear_down(&site);
}
END_TEST

/* ---- by TLS ---- */

/* A client that hands its bytes to the socket itself: what it writes at once goes out at once. */
struct secured {
    int fd;
    SSL_CTX *ctx;
    SSL *session;
    BIO *in;
    BIO *out;
};

static void secured_init(struct secured *c, struct site *site, const char *certificate)
{
    c->fd = ask(site, "");
    c->ctx = SSL_CTX_new(TLS_client_method());
    if (certificate != NULL) {
        ck_assert_int_eq(SSL_CTX_use_certificate_file(c->ctx, certificate, SSL_FILETYPE_PEM), 1);
        ck_assert_int_eq(SSL_CTX_use_PrivateKey_file(c->ctx, certificate, SSL_FILETYPE_PEM), 1);
    }
    c->session = SSL_new(c->ctx);
    c->in = BIO_new(BIO_s_mem());
    c->out = BIO_new(BIO_s_mem());
    SSL_set_bio(c->session, c->in, c->out);
    SSL_set_connect_state(c->session);
}

static void secured_fini(struct secured *c)
{
    SSL_free(c->session);
    SSL_CTX_free(c->ctx);
    os_close(c->fd);
}

/* Sends what waits and takes what is there; false: the server has ended the connection. */
static bool secured_step(struct secured *c, struct site *site)
{
    char bytes[16 << 10];
    char *out;
    long len = BIO_get_mem_data(c->out, &out);
    if (len > 0) {
        fix_send(&site->f, c->fd, slice_of(out, (size_t)len));
        (void)BIO_reset(c->out);
    }
    ssize_t n = os_recv(c->fd, &(struct iovec){bytes, sizeof bytes}, 1);
    if (n > 0) {
        BIO_write(c->in, bytes, (int)n);
    }
    bool open = n > 0 || (n < 0 && errno == EAGAIN);
    net_loop_step(site->f.loop, n < 0 ? 1 : 0);
    return open;
}

/* The head and the body of a request are two records of TLS. */
static struct buf secured_answer_to(struct site *site, const char *certificate, const char *head,
                                    const char *body)
{
    struct secured c;
    struct buf all = {0};
    secured_init(&c, site, certificate);
    while (SSL_do_handshake(c.session) != 1) {
        ck_assert(secured_step(&c, site));
    }
    SSL_write(c.session, head, (int)strlen(head));
    if (body[0] != '\0') {
        SSL_write(c.session, body, (int)strlen(body));
    }
    for (bool open = true; open;) {
        open = secured_step(&c, site);
        size_t n;
        while (SSL_read_ex(c.session, buf_room(&all, PIECE_BYTES), PIECE_BYTES, &n) == 1) {
            all.len += n;
        }
    }
    secured_fini(&c);
    buf_put_u8(&all, '\0');
    return all;
}

static void expect_secured(struct site *site, const char *certificate, const char *head,
                           const char *body, const char *ends)
{
    struct buf answer = secured_answer_to(site, certificate, head, body);
    const char *text = (const char *)answer.data;
    ck_assert_msg(strncmp(text, "HTTP/1.1 200 ", 13) == 0, "%s: %s", head, text);
    ck_assert_str_eq(strstr(text, "\r\n\r\n") + 4, ends);
    buf_fini(&answer);
}

START_TEST(the_same_pages_by_tls)
{
    struct site site;
    struct tls *tls = MAKE(TLS_SERVER, KEY, TRUST, "ssl.client.auth", "requested");
    set_up_with(&site, tls);
    expect_secured(&site, NULL, "GET /hello HTTP/1.1\r\n" CLOSE, "", "hello");
    expect_secured(&site, NULL, "POST /echo HTTP/1.1\r\nContent-Length: 4\r\n" CLOSE, "body",
                   "127.0.0.1 none body");
    expect_secured(&site, NULL, "GET /who HTTP/1.1\r\n" CLOSE, "", " by TLS");
    expect_secured(&site, STORES "node.pem", "GET /who HTTP/1.1\r\n" CLOSE, "",
                   "User:CN=Alice Smith,OU=Dev,O=Acme\\, Inc.,C=DE by TLS");
    struct buf answer = secured_answer_to(&site, NULL, "GET /much HTTP/1.1\r\n" CLOSE, "");
    ck_assert_uint_gt(answer.len, (size_t)PIECES * PIECE_BYTES);
    buf_fini(&answer);
    struct buf plain = answer_to(&site, "GET /hello HTTP/1.1\r\n" CLOSE);
    ck_assert_ptr_null(strstr((const char *)plain.data, "hello"));
    buf_fini(&plain);
    int silent = ask(&site, "");
    fix_settle(&site.f);
    tear_down(&site);
    os_close(silent);
    tls_free(tls);
}
END_TEST

/* ---- limits ---- */

enum { FLOOD_BYTES = 12 << 20, LARGE_BYTES = 24 << 20 }; /* more than the kernel buffers */

#define HELLO "GET /hello HTTP/1.1\r\n\r\n"
#define CHUNKED "POST /echo HTTP/1.1\r\nTransfer-Encoding: chunked\r\n"

/* NUL-terminated. */
static struct buf repeated(const char *first, const char *text, size_t count, const char *last)
{
    struct buf all = {0};
    buf_put_str(&all, first);
    for (size_t i = 0; i < count; i++) {
        buf_put_str(&all, text);
    }
    buf_put(&all, last, strlen(last) + 1);
    return all;
}

enum flood_end { FLOOD_TAKEN, FLOOD_BLOCKED, FLOOD_CLOSED };

static enum flood_end flood(struct site *site, int fd, struct slice bytes)
{
    for (int idle = 0; bytes.len > 0; idle++) {
        ssize_t n = os_send(fd, &(struct iovec){(void *)bytes.data, bytes.len}, 1, false);
        if (n > 0) {
            bytes = slice_of(bytes.data + n, bytes.len - (size_t)n);
            idle = 0;
        } else if (errno != EAGAIN) {
            return FLOOD_CLOSED;
        } else if (idle == 400) {
            return FLOOD_BLOCKED;
        }
        net_loop_step(site->f.loop, 1);
    }
    return FLOOD_TAKEN;
}

static void expect_flood(const char *first, const char *text, enum flood_end end)
{
    struct buf bytes = repeated(first, text, FLOOD_BYTES / strlen(text), "");
    struct tls *tls = MAKE(TLS_SERVER, KEY);
    for (int encrypted = 0; encrypted < 2; encrypted++) {
        struct site site;
        struct secured c;
        struct slice sent = buf_slice(&bytes);
        set_up_with(&site, encrypted ? tls : NULL);
        secured_init(&c, &site, NULL);
        if (encrypted) {
            while (SSL_do_handshake(c.session) != 1) {
                ck_assert(secured_step(&c, &site));
            }
            SSL_write(c.session, bytes.data, (int)bytes.len);
            sent.len = (size_t)BIO_get_mem_data(c.out, &sent.data);
        }
        ck_assert_msg(flood(&site, c.fd, sent) == end, "%s%s, TLS: %d", first, text, encrypted);
        secured_fini(&c);
        tear_down(&site);
    }
    tls_free(tls);
    buf_fini(&bytes);
}

START_TEST(a_client_that_does_not_read_is_not_read)
{
    expect_flood("", HELLO, FLOOD_BLOCKED);
    expect_flood("GET /much HTTP/1.1\r\n\r\n", HELLO, FLOOD_BLOCKED);
    expect_flood("GET /late HTTP/1.1\r\n\r\n", HELLO, FLOOD_BLOCKED);
}
END_TEST

/* Another request follows, which must not be served. Some builds of libevent refuse the first. */
static void expect_last(struct site *site, const char *request)
{
    struct buf both = repeated(request, "", 0, "GET /who HTTP/1.1\r\n" CLOSE);
    struct buf response = answer_to(site, (const char *)both.data);
    const char *text = (const char *)response.data;
    ck_assert_msg(strstr(text, "HTTP/1.") == text && strstr(text + 1, "HTTP/1.") == NULL, "%s: %s",
                  request, text);
    buf_fini(&response);
    buf_fini(&both);
}

START_TEST(a_connection_is_closed_unless_its_framing_is_certain)
{
    struct site site;
    set_up(&site);
    expect_last(&site, "HEAD /hello HTTP/1.1\r\nContent-Length: 49\r\n\r\n");
    expect_last(&site, "HEAD /much HTTP/1.1\r\nConnection: keep-alive\r\n\r\n");
    expect_last(&site, "GET /hello HTTP/1.0\r\nConnection: keep-alive\r\n\r\n");
    expect_last(&site, "POST /echo HTTP/1.1\r\nContent-Length: 1\r\ncontent-length: 50\r\n\r\nx");
    expect_last(&site, CHUNKED "Content-Length: 60\r\n\r\n1\r\nx\r\n0\r\n\r\n");
    expect_last(&site, "GET /hello HTTP/1.1\r\nTransfer-Encoding: gzip\r\n\r\n");
    expect(&site,
           CHUNKED "\r\n0\r\n\r\nPOST /echo HTTP/1.1\r\nContent-Length: 1\r\n\r\nx"
                   "GET /hello HTTP/1.1\r\n" CLOSE,
           "HTTP/1.1 200 ", "hello");
    struct buf all = answer_to(&site, "GET /much HTTP/1.0\r\nConnection: keep-alive\r\n\r\n");
    ck_assert_ptr_null(strstr((const char *)all.data, "Content-Length"));
    ck_assert_uint_gt(all.len, (size_t)PIECES * PIECE_BYTES);
    buf_fini(&all);
    tear_down(&site);
}
END_TEST

START_TEST(an_endless_request_closes_its_connection)
{
    expect_flood(CHUNKED "\r\n", "\r\n\r\n\r\n\r\n", FLOOD_CLOSED);
    expect_flood(CHUNKED "\r\n", "0000000000000000", FLOOD_CLOSED);
    expect_flood(CHUNKED "\r\n0\r\n", "Trailer: value\r\n", FLOOD_CLOSED);
}
END_TEST

START_TEST(short_header_lines_count_by_their_memory)
{
    struct site site;
    set_up(&site);
    struct buf request = repeated("GET /hello HTTP/1.1\r\n", "a:\n", 4000, CLOSE);
    int fd = ask(&site, (const char *)request.data);
    ck_assert(fix_is_closed(&site.f, fd));
    os_close(fd);
    buf_fini(&request);
    tear_down(&site);
}
END_TEST

START_TEST(a_pipeline_beyond_the_input_limit_is_served)
{
    enum { REQUESTS = 12000 };
    struct site site;
    set_up(&site);
    struct buf requests = repeated("", HELLO, REQUESTS - 1, "GET /hello HTTP/1.1\r\n" CLOSE);
    struct buf responses = answer_to(&site, (const char *)requests.data);
    int count = 0;
    for (size_t i = 0; i + 5 < responses.len; i++) {
        count += memcmp(responses.data + i, "hello", 5) == 0;
    }
    ck_assert_int_eq(count, REQUESTS);
    buf_fini(&requests);
    buf_fini(&responses);
    tear_down(&site);
}
END_TEST

START_TEST(the_largest_body_is_served_in_small_chunks)
{
    struct site site;
    set_up(&site);
    struct buf chunk = repeated("80\r\n", "x", 128, "\r\n");
    struct buf request = repeated(CHUNKED "Expect: 100-continue\r\n" CLOSE,
                                  (const char *)chunk.data, 512, "0\r\n\r\n");
    expect(&site, (const char *)request.data, "HTTP/1.1 ", "xxx");
    buf_fini(&chunk);
    buf_fini(&request);
    tear_down(&site);
}
END_TEST

/* All connect before the first one sends. There are more than the server keeps. */
START_TEST(a_storm_of_handshakes_is_paced_and_none_is_dropped_at_once)
{
    enum { CLIENTS = 260, GRACE_MS = 1000 };
    struct site site;
    int fds[CLIENTS];
    struct tls *tls = MAKE(TLS_SERVER, KEY);
    struct buf hello = client_hello();
    set_up_with(&site, tls);
    for (int i = 0; i < CLIENTS; i++) {
        fds[i] = ask(&site, "");
        net_loop_step(site.f.loop, 0);
    }
    int64_t began_ms = net_now_us(site.f.loop) / 1000;
    for (int i = 0; i < CLIENTS; i++) {
        fix_send(&site.f, fds[i], buf_slice(&hello));
    }
    int responded = 0;
    WAIT_STEPPING(site.f.loop, responded == CLIENTS, {
        net_loop_step(site.f.loop, WAIT_STEP_MS);
        int more = fix_drain(fds, CLIENTS);
        ck_assert_int_le(more, 1);
        responded += more;
    });
    ck_assert_int_ge(net_now_us(site.f.loop) / 1000 - began_ms, GRACE_MS);
    ck_assert(fix_is_closed(&site.f, fds[0]));
    tear_down(&site);
    for (int i = 0; i < CLIENTS; i++) {
        os_close(fds[i]);
    }
    buf_fini(&hello);
    tls_free(tls);
}
END_TEST

START_TEST(new_connections_replace_the_least_active_ones)
{
    struct site site;
    int idle[256];
    set_up(&site);
    int handled = ask(&site, "GET /late HTTP/1.1\r\n" CLOSE);
    int stalled = ask(&site, "GET /much HTTP/1.1\r\n" CLOSE);
    FIX_UNTIL(&site.f, site.waits != NULL && site.made > 0);
    for (int made = 0; site.made > made;) {
        made = site.made;
        fix_settle(&site.f);
    }
    for (int round = 0; round < 2; round++) {
        for (size_t i = 0; i < ARRAY_LEN(idle); i++) {
            int fd = ask(&site, "GET /hel");
            net_loop_step(site.f.loop, 0);
            if (round > 0) {
                ck_assert(fix_is_closed(&site.f, idle[i]));
                os_close(idle[i]);
            }
            idle[i] = fd;
        }
    }
    ck_assert_int_eq(site.done, 1);
    expect(&site, "GET /hello HTTP/1.1\r\n" CLOSE, "HTTP/1.1 200 ", "hello");
    net_http_reply(site.waits, 200, "text/plain", slice_str("late"));
    ck_assert(!fix_is_closed(&site.f, handled));
    tear_down(&site);
    for (size_t i = 0; i < ARRAY_LEN(idle); i++) {
        os_close(idle[i]);
    }
    os_close(handled);
    os_close(stalled);
}
END_TEST

START_TEST(the_oldest_unread_response_is_dropped)
{
    struct site site;
    int fds[4];
    void *body = mem_zalloc(LARGE_BYTES, 1);
    set_up(&site);
    for (size_t i = 0; i < ARRAY_LEN(fds); i++) {
        fds[i] = ask(&site, "GET /late HTTP/1.1\r\n" CLOSE);
        FIX_UNTIL(&site.f, site.waits != NULL);
        net_http_reply(site.waits, 200, "text/plain", slice_of(body, LARGE_BYTES));
        site.waits = NULL;
    }
    ck_assert(!fix_recv(&site.f, fds[0], body, LARGE_BYTES));
    ck_assert(fix_recv(&site.f, fds[1], body, LARGE_BYTES));
    tear_down(&site);
    for (size_t i = 0; i < ARRAY_LEN(fds); i++) {
        os_close(fds[i]);
    }
    mem_free(body);
}
END_TEST

struct download {
    char url[64];
    struct buf body;
    struct buf why;
    enum err error;
    atomic_bool done;
};

static void *download(void *arg)
{
    struct download *d = arg;
    struct net_url from = {.url = d->url, .bytes_max = 1000, .timeout_s = 20};
    d->error = net_http_get(&from, &d->body, &d->why);
    d->done = true;
    return NULL;
}

static enum err download_with(int headers, size_t body_bytes)
{
    struct site site;
    struct download d = {0};
    struct buf value = repeated("", "x", 2000, "");
    pthread_t thread;
    set_up(&site);
    snprintf(d.url, sizeof d.url, "http://127.0.0.1:%d/late", net_http_port(site.http));
    ck_assert_int_eq(pthread_create(&thread, NULL, download, &d), 0);
    FIX_UNTIL(&site.f, site.waits != NULL);
    for (int i = 0; i < headers; i++) {
        net_http_add_header(site.waits, "X", (const char *)value.data);
    }
    net_http_reply(site.waits, 200, "text/plain", slice_of(value.data, body_bytes));
    FIX_UNTIL(&site.f, d.done);
    pthread_join(thread, NULL);
    tear_down(&site);
    buf_fini(&value);
    buf_fini(&d.body);
    buf_fini(&d.why);
    return d.error;
}

START_TEST(the_client_limits_the_head_and_the_body)
{
    ck_assert_int_eq(download_with(600, 1), ERR_IO);
    ck_assert_int_eq(download_with(0, 1001), ERR_IO);
    ck_assert_int_eq(download_with(10, 1000), ERR_NONE);
}
END_TEST

UNIT_MAIN("http", who_does_not_wait_for_a_late_answer_is_forgotten, pages_by_their_paths,
          parameters_and_a_body_are_read, what_is_no_request_is_refused,
          a_long_answer_comes_in_pieces, who_does_not_read_holds_few_pieces,
          the_server_ends_in_the_middle, the_same_pages_by_tls,
          a_client_that_does_not_read_is_not_read,
          a_connection_is_closed_unless_its_framing_is_certain,
          an_endless_request_closes_its_connection, short_header_lines_count_by_their_memory,
          a_pipeline_beyond_the_input_limit_is_served, the_largest_body_is_served_in_small_chunks,
          a_storm_of_handshakes_is_paced_and_none_is_dropped_at_once,
          new_connections_replace_the_least_active_ones, the_oldest_unread_response_is_dropped,
          the_client_limits_the_head_and_the_body)
