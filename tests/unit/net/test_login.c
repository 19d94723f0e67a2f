/* Logins on a live server: by the byte, late refusals, limits, and clients of ours by each
 * mechanism. The rules themselves are tested without a server:
 * tests/unit/security/sasl/test_gate.c. */
#include <arpa/inet.h>
#include <semaphore.h>

#include "net/client/tokens.h"
#include "net/loop/loop_struct.h"
#include "net/server/failures.h"
#include "security/sasl/gate.h"
#include "tests/lib/blocked_work.h"
#include "tests/lib/logins.h"
#include "tests/unit/net/client_fixture.h"
#include "tests/unit/unit.h"

enum { DELAY_MS = 60, FRAME_BYTES_MAX = 1000 };

struct fixture {
    struct fix f;
    struct logins logins;
    struct sasl_rules rules;
    struct net_login login;
    struct buf frame; /* the last answer */
    int fd;
};

static void begin(struct fixture *x, int64_t reauth_ms)
{
    *x = (struct fixture){.logins = {.token_expires_ms = INT64_MAX / 2}};
    x->rules = (struct sasl_rules){
        .directory = logins_directory(&x->logins),
        .mechanisms = {SASL_PLAIN, SASL_SCRAM_SHA_256, SASL_SCRAM_SHA_512, SASL_OAUTHBEARER},
        .count = 4};
    for (int i = 0; i < SASL_MECHANISMS; i++) {
        x->rules.reauth_ms[i] = reauth_ms;
    }
    x->login = (struct net_login){
        .rules = &x->rules, .delay_ms = DELAY_MS, .frame_bytes_max = FRAME_BYTES_MAX};
    fix_init(&x->f, NULL, &(struct net_listener_options){.login = &x->login});
    x->fd = fix_connect(&x->f);
}

static void end(struct fixture *x)
{
    os_close(x->fd);
    buf_fini(&x->frame);
    fix_fini(&x->f);
}

static void send_bytes(struct fixture *x, const void *bytes, size_t len)
{
    fix_send(&x->f, x->fd, slice_of(bytes, len));
}

#define SEND(x, text) send_bytes(x, text, sizeof(text) - 1)

/* The next answer is these bytes, size included. */
static void expect_bytes(struct fixture *x, const void *bytes, size_t len)
{
    ck_assert(fix_recv_frame(&x->f, x->fd, &x->frame));
    ck_assert_uint_eq(x->frame.len + 4, len);
    ck_assert_int_eq(load_u32(bytes), x->frame.len);
    ck_assert_mem_eq(x->frame.data, (const uint8_t *)bytes + 4, x->frame.len);
}

#define EXPECT(x, text) expect_bytes(x, text, sizeof(text) - 1)

#define SHAKE_PLAIN "\0\0\0\x12\0\x11\0\1\0\0\0\1\0\1t\0\5PLAIN"
#define SHAKEN \
    "\0\0\0\x3c\0\0\0\1\0\0\0\0\0\4\0\5PLAIN\0\x0dSCRAM-SHA-256\0\x0dSCRAM-SHA-" \
    "512\0\x0bOAUTHBEARER"
#define LOGIN "\0\0\0\x1c\0\x24\0\1\0\0\0\2\0\1t\0\0\0\x0d\0alice\0secret"

static void find_one(struct fixture *x)
{
    struct buf out = {0};
    fix_put_find(&out, 7, "one");
    fix_send(&x->f, x->fd, buf_slice(&out));
    buf_fini(&out);
}

/* As Apache Kafka 4.1 answered. */
START_TEST(plain_by_the_byte)
{
    struct fixture x;
    begin(&x, 4000);
    SEND(&x, SHAKE_PLAIN);
    EXPECT(&x, SHAKEN);
    SEND(&x, LOGIN);
    EXPECT(&x, "\0\0\0\x14\0\0\0\2\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x0f\xa0");
    find_one(&x);
    ck_assert_int_eq(fix_recv_id(&x.f, x.fd), 7);
    end(&x);
}
END_TEST

START_TEST(old_clients_log_in_with_bare_tokens)
{
    struct fixture x;
    begin(&x, 0);
    SEND(&x, "\0\0\0\x12\0\x11\0\0\0\0\0\1\0\1t\0\5PLAIN");
    EXPECT(&x, SHAKEN);
    SEND(&x, "\0\0\0\x0d\0alice\0secret");
    EXPECT(&x, "\0\0\0\0");
    find_one(&x);
    ck_assert_int_eq(fix_recv_id(&x.f, x.fd), 7);
    end(&x);
}
END_TEST

/* KAFKA-10798: the answer waits as well. */
START_TEST(refusals_come_late_and_are_the_last_word)
{
    struct fixture x;
    begin(&x, 0);
    SEND(&x, SHAKE_PLAIN);
    EXPECT(&x, SHAKEN);
    int64_t since_ms = net_now_ms(x.f.loop);
    SEND(&x, "\0\0\0\x1b\0\x24\0\1\0\0\0\2\0\1t\0\0\0\x0c\0alice\0wrong");
    find_one(&x);
    ck_assert(fix_recv_frame(&x.f, x.fd, &x.frame));
    ck_assert_int_ge(net_now_ms(x.f.loop) - since_ms, DELAY_MS);
    ck_assert_int_eq(load_u16(x.frame.data + 4), ERR_SASL_AUTHENTICATION_FAILED);
    unit_says(&x.frame, "Authentication failed: Invalid username or password");
    ck_assert(fix_is_closed(&x.f, x.fd));
    ck_assert_int_eq(x.f.handled, 0);
    end(&x);

    begin(&x, 0);
    SEND(&x, "\0\0\0\x13\0\x11\0\1\0\0\0\1\0\1t\0\6GSSAPI");
    since_ms = net_now_ms(x.f.loop);
    ck_assert(fix_recv_frame(&x.f, x.fd, &x.frame));
    ck_assert_int_ge(net_now_ms(x.f.loop) - since_ms, DELAY_MS - 1);
    ck_assert_int_eq(load_u16(x.frame.data + 4), ERR_UNSUPPORTED_SASL_MECHANISM);
    unit_says(&x.frame, "SCRAM-SHA-512");
    ck_assert(fix_is_closed(&x.f, x.fd));
    end(&x);

    begin(&x, 0);
    SEND(&x, "\0\0\0\x12\0\x11\0\0\0\0\0\1\0\1t\0\5PLAIN");
    EXPECT(&x, SHAKEN);
    SEND(&x, "\0\0\0\x0c\0alice\0wrong"); /* without a word */
    ck_assert(fix_is_closed(&x.f, x.fd));
    end(&x);
}
END_TEST

START_TEST(who_does_not_wait_is_forgotten)
{
    struct fixture x;
    begin(&x, 0);
    SEND(&x, SHAKE_PLAIN);
    EXPECT(&x, SHAKEN);
    SEND(&x, "\0\0\0\x1b\0\x24\0\1\0\0\0\2\0\1t\0\0\0\x0c\0alice\0wrong");
    fix_settle(&x.f);
    os_close(x.fd);
    FIX_UNTIL(&x.f, net_server_stats(x.f.server).connections == 0);
    x.fd = fix_connect(&x.f);
    SEND(&x, "\0\0\0\x12\0\x11\0\1\0\0\0\1\0\1t\0\5NTLM!"); /* the end of all while it waits */
    fix_settle(&x.f);
    end(&x);
}
END_TEST

#define SHAKE_GSSAPI "\0\0\0\x13\0\x11\0\1\0\0\0\1\0\1t\0\6GSSAPI"
#define TICKET "\0\0\0\x12\0\x24\0\1\0\0\0\2\0\1t\0\0\0\3abc"

static void begin_gssapi(struct fixture *x)
{
    begin(x, 0);
    x->rules.mechanisms[0] = SASL_GSSAPI;
    SEND(x, SHAKE_GSSAPI);
    ck_assert(fix_recv_frame(&x->f, x->fd, &x->frame));
    ck_assert_int_eq(load_u16(x->frame.data + 4), ERR_NONE);
}

/* No ticket is looked at until `go_on` is posted. */
static void hold_steps(struct fixture *x, sem_t *go_on)
{
    ck_assert_int_eq(sem_init(go_on, 0, 0), 0);
    x->f.loop->login_queue = net_work_queue_new(x->f.loop, "login", 1);
    net_work_on(x->f.loop->login_queue, wait_for_post, NULL, go_on);
}

/* A thread looks at the ticket. */
START_TEST(steps_that_may_wait_are_answered_or_forgotten)
{
    struct fixture x;
    begin_gssapi(&x);
    SEND(&x, TICKET);
    ck_assert(fix_recv_frame(&x.f, x.fd, &x.frame));
    ck_assert_int_eq(load_u16(x.frame.data + 4), ERR_SASL_AUTHENTICATION_FAILED);
    ck_assert(fix_is_closed(&x.f, x.fd));
    end(&x);

    begin_gssapi(&x);
    sem_t go_on;
    hold_steps(&x, &go_on);
    SEND(&x, TICKET TICKET); /* one at a time */
    fix_settle(&x.f);
    sem_post(&go_on);
    ck_assert_int_eq(fix_recv_id(&x.f, x.fd), 2);
    ck_assert(fix_is_closed(&x.f, x.fd));
    os_close(x.fd);
    x.fd = fix_connect(&x.f);
    SEND(&x, SHAKE_GSSAPI TICKET); /* the end of all while it waits */
    end(&x);
    sem_destroy(&go_on);
}
END_TEST

#define BARE_TICKET "\0\0\0\3\x60\1x"

/* The ticket is invalid, so a refused authentication shows that it was taken as a token. */
START_TEST(only_a_first_frame_begins_gssapi_without_a_handshake)
{
#define BYTES(text) \
    { \
        (const uint8_t *)(text), sizeof(text) - 1 \
    }
    static const struct {
        struct slice bytes;
        enum sasl_mechanism offered;
        int refused;
    } cases[] = {
        {BYTES(BARE_TICKET), SASL_GSSAPI, 1},
        {BYTES(BARE_TICKET), SASL_PLAIN, 0},
        {BYTES("\0\0\0\0"), SASL_GSSAPI, 0},
        {BYTES("\0\0\x03\xe9\x60"), SASL_GSSAPI, 0}, /* above FRAME_BYTES_MAX */
        {BYTES("\0\0\0\x0b\0\x12\0\0\0\0\0\2\0\1t" BARE_TICKET), SASL_GSSAPI, 0},
        {BYTES("\0\0\0\x0c\0\x12\0\x09\0\0\0\1\0\1t\0" BARE_TICKET), SASL_GSSAPI, 0},
        {BYTES(SHAKE_GSSAPI BARE_TICKET), SASL_GSSAPI, 0},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct fixture x;
        begin(&x, 0);
        x.rules.mechanisms[0] = cases[i].offered;
        int64_t since_ms = net_now_ms(x.f.loop);
        fix_send(&x.f, x.fd, cases[i].bytes);
        ck_assert(!fix_recv_frame(&x.f, x.fd, &x.frame) || fix_is_closed(&x.f, x.fd));
        ck_assert_int_eq(net_listener_failures(x.f.listener, NET_AUTH_REFUSED), cases[i].refused);
        ck_assert(cases[i].refused == 0 || net_now_ms(x.f.loop) - since_ms >= DELAY_MS);
        end(&x);
    }
}
END_TEST

START_TEST(others_are_closed_on)
{
    struct fixture x;
    begin(&x, 0);
    find_one(&x);
    ck_assert(fix_is_closed(&x.f, x.fd));
    ck_assert_int_eq(x.f.handled, 0);
    ck_assert_int_eq(x.f.warnings, 1);
    end(&x);
    begin(&x, 0);
    SEND(&x,
         "\0\0\0\x0c\0\x12\0\x09\0\0\0\1\0\1t\0"); /* ApiVersions 9: asked again in another one */
    ck_assert_int_eq(fix_recv_id(&x.f, x.fd), 1);
    SEND(&x, "\0\0\0\x0b\0\x12\0\0\0\0\0\2\0\1t");
    ck_assert_int_eq(fix_recv_id(&x.f, x.fd), 2);
    SEND(&x, "\0\0\0\x0b\0\x12\0\0\0\0\0\3\0\1t");
    ck_assert(fix_is_closed(&x.f, x.fd));
    end(&x);
}
END_TEST

/* CVE-2022-34917 */
START_TEST(frames_are_small_until_the_login)
{
    struct fixture x;
    struct buf out = {0};
    begin(&x, 0);
    SEND(&x, "\0\0\x03\xe9"); /* 1001: it need not come */
    ck_assert(fix_is_closed(&x.f, x.fd));
    end(&x);
    begin(&x, 0);
    SEND(&x, SHAKE_PLAIN);
    EXPECT(&x, SHAKEN);
    SEND(&x, LOGIN);
    ck_assert(fix_recv_frame(&x.f, x.fd, &x.frame));
    fix_put_produce(&out, 9, 1, 5 * FRAME_BYTES_MAX);
    fix_send(&x.f, x.fd, buf_slice(&out));
    ck_assert_int_eq(fix_recv_id(&x.f, x.fd), 9);
    buf_fini(&out);
    end(&x);
}
END_TEST

/* ---- clients of ours ---- */

struct pair {
    struct fixture x;
    struct seen seen;
    struct sasl_login login;
    struct net_security security;
    struct net_client *client;
};

static void pair_begin(struct pair *p, int64_t reauth_ms, struct sasl_login login)
{
    begin(&p->x, reauth_ms);
    p->seen = (struct seen){.f = &p->x.f};
    p->login = login;
    p->security = (struct net_security){.login = &p->login};
    p->client = net_client_new(
        p->x.f.loop, &(struct net_client_options){.host = "127.0.0.1",
                                                  .port = net_listener_port(p->x.f.listener),
                                                  .security = &p->security,
                                                  .backoff_ms = 5,
                                                  .api_versions = true,
                                                  .on_open = on_open,
                                                  .on_closed = on_closed,
                                                  .arg = &p->seen});
}

static void pair_end(struct pair *p)
{
    net_client_free(p->client);
    end(&p->x);
}

static enum err ask(struct pair *p)
{
    int before = p->seen.count;
    find(p->client, &p->seen, "hello", FIX_DEADLINE_MS);
    FIX_UNTIL(&p->x.f, p->seen.count > before);
    return p->seen.error;
}

START_TEST(our_clients_log_in)
{
    static const struct sasl_login logins[] = {
        {.mechanism = SASL_PLAIN, .user = (char *)"alice", .password = (char *)"secret"},
        {.mechanism = SASL_SCRAM_SHA_256,
         .user = (char *)LOGINS_ODD_USER,
         .password = (char *)LOGINS_ODD_PASSWORD},
        {.mechanism = SASL_SCRAM_SHA_512,
         .user = (char *)"tokenid",
         .password = (char *)"hmac",
         .token_auth = true},
        {.mechanism = SASL_OAUTHBEARER, .password = (char *)"good:alice"},
    };
    for (size_t i = 0; i < ARRAY_LEN(logins); i++) {
        struct pair p;
        pair_begin(&p, 0, logins[i]);
        ck_assert_msg(ask(&p) == ERR_NONE, "%s", net_client_failure(p.client));
        ck_assert_int_eq(p.seen.opened, 1);
        pair_end(&p);
    }
}
END_TEST

/* The token in a file counts, not the settings of who asks for it. */
START_TEST(our_clients_log_in_with_tokens_of_others)
{
    struct pair p;
    char path[] = "/tmp/craft-token-XXXXXX";
    char url[64];
    int fd = mkstemp(path);
    ck_assert_int_eq(write(fd, "good:alice\n", 11), 11);
    snprintf(url, sizeof url, "file:%s", path);
    struct sasl_login login = {.mechanism = SASL_OAUTHBEARER, .endpoint = url};
    struct net_tokens *tokens = net_tokens_new(&login);
    pair_begin(&p, 0, login);
    p.login.tokens = tokens;
    ck_assert_msg(ask(&p) == ERR_NONE, "%s", net_client_failure(p.client));
    net_client_disconnect(p.client);
    ck_assert_int_eq(ftruncate(fd, 0), 0);
    ck_assert_int_ne(ask(&p), ERR_NONE);
    ck_assert_msg(strstr(net_client_failure(p.client), "there is no token in it") != NULL, "%s",
                  net_client_failure(p.client));
    pair_end(&p);
    net_tokens_free(tokens);
    close(fd);
    unlink(path);
}
END_TEST

START_TEST(our_clients_say_why_they_cannot)
{
    struct pair p;
    pair_begin(&p, 0,
               (struct sasl_login){
                   .mechanism = SASL_PLAIN, .user = (char *)"alice", .password = (char *)"wrong"});
    ck_assert_int_eq(ask(&p), ERR_CLOSED);
    ck_assert_str_eq(net_client_failure(p.client),
                     "Authentication failed: Invalid username or password");
    pair_end(&p);
    pair_begin(&p, 0,
               (struct sasl_login){
                   .mechanism = SASL_PLAIN, .user = (char *)"alice", .password = (char *)"x"});
    p.x.rules.count = 0;
    ck_assert_int_eq(ask(&p), ERR_CLOSED);
    ck_assert(strstr(net_client_failure(p.client), "does not take PLAIN") != NULL);
    pair_end(&p);
}
END_TEST

START_TEST(our_clients_log_in_again_before_their_session_ends)
{
    struct pair p;
    pair_begin(&p, 1500,
               (struct sasl_login){
                   .mechanism = SASL_PLAIN, .user = (char *)"alice", .password = (char *)"secret"});
    ck_assert_int_eq(ask(&p), ERR_NONE);
    int64_t end_ms = net_now_ms(p.x.f.loop) + 3200; /* two sessions and more */
    while (net_now_ms(p.x.f.loop) < end_ms) {
        ck_assert_int_eq(ask(&p), ERR_NONE);
        net_loop_step(p.x.f.loop, 20);
    }
    ck_assert_int_eq(p.seen.opened, 1);
    ck_assert_int_eq(p.seen.closed, 0);
    ck_assert_int_eq(net_server_stats(p.x.f.server).connections_total, 2); /* the raw one, too */
    pair_end(&p);
}
END_TEST

/* ---- tickets ---- */

static int write_file(char *path, const void *bytes, size_t len)
{
    int fd = mkstemp(path);
    ck_assert_int_ge(fd, 0);
    ck_assert_int_eq(write(fd, bytes, len), (ssize_t)len);
    return close(fd);
}

/* One that gives out tickets, but never answers. */
static int listen_silently(int *port)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof at;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    ck_assert_int_eq(bind(fd, (struct sockaddr *)&at, len), 0);
    ck_assert_int_eq(listen(fd, 1), 0);
    ck_assert_int_eq(getsockname(fd, (struct sockaddr *)&at, &len), 0);
    *port = ntohs(at.sin_port);
    return fd;
}

/* The key of alice@T, aes256-cts-hmac-sha1-96, all zeros. */
#define KEYTAB \
    "\5\2\0\0\0\x39\0\1\0\1T\0\5alice\0\0\0\1\0\0\0\0\1\0\x12\0\x20" \
    "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"

START_TEST(who_waits_for_a_ticket_holds_up_nobody)
{
    char keytab[] = "/tmp/craft-keytab-XXXXXX";
    char config[] = "/tmp/craft-krb5-XXXXXX";
    char text[300];
    int port;
    int centre = listen_silently(&port);
    int len =
        snprintf(text, sizeof text,
                 "[libdefaults]\ndns_lookup_kdc = false\nudp_preference_limit = 1\n"
                 "dns_canonicalize_hostname = false\n[realms]\nT = {\nkdc = 127.0.0.1:%d\n}\n",
                 port);
    write_file(keytab, KEYTAB, sizeof KEYTAB - 1);
    write_file(config, text, (size_t)len);
    setenv("KRB5_CONFIG", config, 1);
    struct pair p;
    pair_begin(&p, 0,
               (struct sasl_login){.mechanism = SASL_GSSAPI,
                                   .user = (char *)"alice@T",
                                   .service = (char *)"kafka",
                                   .keytab = keytab});
    p.x.rules.mechanisms[p.x.rules.count++] = SASL_GSSAPI;
    find(p.client, &p.seen, "hello", FIX_DEADLINE_MS);
    int asked = -1;
    FIX_UNTIL(&p.x.f, (asked = accept(centre, NULL, NULL)) >= 0);
    /* Meanwhile another one logs in and is served. */
    SEND(&p.x, SHAKE_PLAIN);
    ck_assert(fix_recv_frame(&p.x.f, p.x.fd, &p.x.frame));
    SEND(&p.x, LOGIN);
    ck_assert(fix_recv_frame(&p.x.f, p.x.fd, &p.x.frame));
    find_one(&p.x);
    ck_assert_int_eq(fix_recv_id(&p.x.f, p.x.fd), 7);
    ck_assert_int_eq(p.seen.count, 0);
    close(asked);
    close(centre);
    FIX_UNTIL(&p.x.f, p.seen.count > 0);
    ck_assert_int_eq(p.seen.error, ERR_CLOSED);
    ck_assert_msg(strstr(net_client_failure(p.client), "no Kerberos ticket") != NULL, "%s",
                  net_client_failure(p.client));
    pair_end(&p);
    unlink(keytab);
    unlink(config);
}
END_TEST

UNIT_MAIN("login", who_waits_for_a_ticket_holds_up_nobody, plain_by_the_byte,
          old_clients_log_in_with_bare_tokens, refusals_come_late_and_are_the_last_word,
          who_does_not_wait_is_forgotten, steps_that_may_wait_are_answered_or_forgotten,
          only_a_first_frame_begins_gssapi_without_a_handshake, others_are_closed_on,
          frames_are_small_until_the_login, our_clients_log_in,
          our_clients_log_in_with_tokens_of_others, our_clients_say_why_they_cannot,
          our_clients_log_in_again_before_their_session_ends)
