/* The table of gate.h, row by row. */
#include "security/sasl/gate.h"

#include "tests/lib/logins.h"
#include "tests/unit/unit.h"
#include "proto/kafka/messages.h"

enum { REAUTH_MS = 5000, START_MS = 100000, WALL_MS = 900000 };

struct fixture {
    struct logins logins;
    struct sasl_rules rules;
    struct sasl_gate gate;
    int64_t now_ms;
    struct buf token; /* the mechanism's last answer */
};

static void begin(struct fixture *f, int64_t reauth_ms)
{
    *f = (struct fixture){.now_ms = START_MS};
    f->rules = (struct sasl_rules){
        .directory = logins_directory(&f->logins),
        .mechanisms = {SASL_PLAIN, SASL_OAUTHBEARER},
        .count = 2,
    };
    f->rules.reauth_ms[SASL_PLAIN] = reauth_ms;
    sasl_gate_init(&f->gate, &f->rules);
}

static void end(struct fixture *f)
{
    sasl_gate_fini(&f->gate);
    buf_fini(&f->token);
}

static enum sasl_way ask(struct fixture *f, int16_t api)
{
    return sasl_gate_way(&f->gate, api, true, f->now_ms);
}

static enum err shake(struct fixture *f, int16_t version, const char *mechanism)
{
    uint8_t random[SASL_RANDOM_BYTES];
    logins_random(3, random);
    ck_assert_int_eq(ask(f, WIRE_API_SASL_HANDSHAKE), SASL_WAY_HANDSHAKE);
    return sasl_gate_handshake(&f->gate, version, slice_str(mechanism), random);
}

static struct sasl_gate_answer give(struct fixture *f, struct slice token)
{
    struct sasl_moment now = {.now_ms = f->now_ms, .wall_ms = WALL_MS + f->now_ms - START_MS};
    buf_reset(&f->token);
    return sasl_gate_authenticate(&f->gate, token, now, &f->token);
}

#define GIVE(f, text) give(f, slice_of(text, sizeof(text) - 1))

static struct sasl_gate_answer log_in(struct fixture *f)
{
    ck_assert_int_eq(shake(f, 1, "PLAIN"), ERR_NONE);
    ck_assert_int_eq(ask(f, WIRE_API_SASL_AUTHENTICATE), SASL_WAY_AUTHENTICATE);
    struct sasl_gate_answer answer = GIVE(f, "\0alice\0secret");
    ck_assert_int_eq(answer.error, ERR_NONE);
    ck_assert(sasl_gate_is_open(&f->gate));
    ck_assert_str_eq(f->gate.principal, "User:alice");
    return answer;
}

static void accept_check(void *arg, struct sasl_check *check)
{
    (void)arg;
    sasl_check_complete(check, ERR_NONE, SLICE_NULL);
}

static void expect_accepted(void *arg, enum err result)
{
    (void)arg;
    ck_assert_int_eq(result, ERR_NONE);
}

static void expect_lifetime(bool is_set)
{
    enum { ADVISED_MS = 2 * REAUTH_MS };
    static const char token[] = "\0of-ldap\0secret";
    struct fixture f;
    begin(&f, is_set ? REAUTH_MS : 0);
    f.rules.advised_ms = ADVISED_MS;
    f.rules.directory.begin_check = accept_check;
    ck_assert_int_eq(shake(&f, 1, "PLAIN"), ERR_NONE);
    struct sasl_server *server = sasl_gate_lend(&f.gate);
    sasl_server_check(server, slice_of(token, sizeof token - 1), expect_accepted, NULL);
    struct sasl_gate_answer answer =
        sasl_gate_take_back(&f.gate, server, SASL_DONE, (struct sasl_moment){START_MS, WALL_MS});
    ck_assert_int_eq(answer.lifetime_ms, is_set ? REAUTH_MS : ADVISED_MS);
    f.now_ms += ADVISED_MS;
    ck_assert_int_eq(ask(&f, WIRE_API_METADATA), is_set ? SASL_WAY_OUT : SASL_WAY_ON);
    ck_assert_int_eq(ask(&f, WIRE_API_SASL_HANDSHAKE), SASL_WAY_HANDSHAKE);

    ck_assert_int_eq(shake(&f, 1, "PLAIN"), ERR_NONE);
    ck_assert_int_eq(ask(&f, WIRE_API_PRODUCE), is_set ? SASL_WAY_OUT : SASL_WAY_ON);
    ck_assert_int_eq(ask(&f, WIRE_API_SASL_AUTHENTICATE), SASL_WAY_AUTHENTICATE);
    server = sasl_gate_lend(&f.gate);
    ck_assert_int_eq(ask(&f, WIRE_API_PRODUCE), is_set ? SASL_WAY_OUT : SASL_WAY_ON);
    ck_assert_int_eq(ask(&f, WIRE_API_SASL_HANDSHAKE), SASL_WAY_OUT);
    ck_assert_int_eq(ask(&f, WIRE_API_SASL_AUTHENTICATE), SASL_WAY_OUT);
    answer = sasl_gate_take_back(&f.gate, server, SASL_REFUSED, (struct sasl_moment){0});
    ck_assert_int_eq(answer.error, ERR_SASL_AUTHENTICATION_FAILED);
    ck_assert_int_eq(ask(&f, WIRE_API_PRODUCE), SASL_WAY_OUT);
    end(&f);
}

START_TEST(an_advised_lifetime_ends_nothing_and_a_set_one_does)
{
    expect_lifetime(false);
    expect_lifetime(true);
}
END_TEST

START_TEST(versions_may_be_asked_for_once)
{
    struct fixture f;
    begin(&f, 0);
    ck_assert_int_eq(sasl_gate_way(&f.gate, WIRE_API_API_VERSIONS, false, START_MS), SASL_WAY_ON);
    ck_assert_int_eq(sasl_gate_way(&f.gate, WIRE_API_API_VERSIONS, false, START_MS), SASL_WAY_ON);
    ck_assert_int_eq(ask(&f, WIRE_API_API_VERSIONS), SASL_WAY_ON);
    ck_assert_int_eq(ask(&f, WIRE_API_API_VERSIONS), SASL_WAY_OUT);
    log_in(&f);
    ck_assert_int_eq(ask(&f, WIRE_API_API_VERSIONS), SASL_WAY_ON);
    end(&f);
}
END_TEST

START_TEST(nothing_else_is_served_before_the_login)
{
    struct fixture f;
    for (int16_t api = 0; api < 100; api++) {
        begin(&f, 0);
        bool allowed = api == WIRE_API_API_VERSIONS || api == WIRE_API_SASL_HANDSHAKE;
        ck_assert_msg((ask(&f, api) == SASL_WAY_OUT) == !allowed, "API %d", api);
        ck_assert_int_eq(shake(&f, 1, "PLAIN"), ERR_NONE);
        if (api == WIRE_API_API_VERSIONS) {
            ck_assert_int_eq(ask(&f, api), SASL_WAY_TOO_LATE);
            ck_assert_int_eq(ask(&f, WIRE_API_SASL_AUTHENTICATE), SASL_WAY_OUT);
        }
        allowed = api == WIRE_API_SASL_AUTHENTICATE;
        ck_assert_msg((ask(&f, api) == SASL_WAY_OUT) == !allowed, "API %d", api);
        end(&f);
    }
    begin(&f, 0);
    ck_assert_int_eq(sasl_gate_way(&f.gate, WIRE_API_SASL_HANDSHAKE, false, START_MS),
                     SASL_WAY_OUT);
    end(&f);
}
END_TEST

/* KAFKA-10556: any name, offered or not. */
START_TEST(other_mechanisms_are_refused)
{
    static const char *const names[] = {"SCRAM-SHA-256", "plain", "", "GSSAPI", "DIGEST-MD5", NULL};
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        struct fixture f;
        begin(&f, 0);
        ck_assert_int_eq(shake(&f, 1, names[i]), ERR_UNSUPPORTED_SASL_MECHANISM);
        ck_assert_int_eq(ask(&f, WIRE_API_SASL_HANDSHAKE), SASL_WAY_OUT);
        ck_assert_int_eq(ask(&f, WIRE_API_SASL_AUTHENTICATE), SASL_WAY_OUT);
        end(&f);
    }
}
END_TEST

static bool are_loaded(void *arg, enum sasl_mechanism mechanism)
{
    (void)mechanism;
    return *(const bool *)arg;
}

/* KAFKA-6772: until the users are known nobody can be told that his password is wrong. He may come
 * again. */
START_TEST(before_the_users_are_known_nobody_is_judged)
{
    struct fixture f;
    for (int loaded = 0; loaded < 2; loaded++) {
        bool is_loaded = loaded == 1;
        begin(&f, 0);
        f.rules.directory.is_loaded = are_loaded;
        f.rules.directory.arg = &is_loaded;
        ck_assert_int_eq(shake(&f, 1, "PLAIN"), is_loaded ? ERR_NONE : ERR_BUSY);
        ck_assert_int_eq(ask(&f, WIRE_API_SASL_AUTHENTICATE),
                         is_loaded ? SASL_WAY_AUTHENTICATE : SASL_WAY_OUT);
        end(&f);
    }
}
END_TEST

START_TEST(a_wrong_password_shuts_the_gate)
{
    struct fixture f;
    begin(&f, 0);
    ck_assert_int_eq(shake(&f, 1, "PLAIN"), ERR_NONE);
    struct sasl_gate_answer answer = GIVE(&f, "\0alice\0wrong");
    ck_assert_int_eq(answer.error, ERR_SASL_AUTHENTICATION_FAILED);
    ck_assert(slice_eq_str(answer.message, "Authentication failed: Invalid username or password"));
    ck_assert(f.gate.principal == NULL && !sasl_gate_is_open(&f.gate));
    ck_assert_int_eq(ask(&f, WIRE_API_SASL_AUTHENTICATE), SASL_WAY_OUT);
    end(&f);
}
END_TEST

START_TEST(old_clients_send_bare_tokens)
{
    struct fixture f;
    begin(&f, REAUTH_MS);
    ck_assert(!sasl_gate_takes_bare(&f.gate));
    ck_assert_int_eq(shake(&f, 0, "PLAIN"), ERR_NONE);
    ck_assert(sasl_gate_takes_bare(&f.gate));
    ck_assert_int_eq(GIVE(&f, "\0alice\0secret").error, ERR_NONE);
    ck_assert_uint_eq(f.token.len, 0);
    ck_assert(sasl_gate_is_open(&f.gate) && !sasl_gate_takes_bare(&f.gate));
    /* KAFKA-9241: nobody told them of the session's end, which comes all the same. */
    f.now_ms += REAUTH_MS;
    ck_assert_int_eq(ask(&f, WIRE_API_METADATA), SASL_WAY_OUT);
    end(&f);
}
END_TEST

START_TEST(a_login_for_ever_is_not_repeated)
{
    struct fixture f;
    begin(&f, 0);
    ck_assert_int_eq(log_in(&f).lifetime_ms, 0);
    f.now_ms += INT32_MAX;
    ck_assert_int_eq(ask(&f, WIRE_API_PRODUCE), SASL_WAY_ON);
    /* Their handlers say ILLEGAL_SASL_STATE. */
    ck_assert_int_eq(ask(&f, WIRE_API_SASL_HANDSHAKE), SASL_WAY_ON);
    ck_assert_int_eq(ask(&f, WIRE_API_SASL_AUTHENTICATE), SASL_WAY_ON);
    end(&f);
}
END_TEST

START_TEST(a_session_ends_unless_it_is_renewed)
{
    struct fixture f;
    begin(&f, REAUTH_MS);
    ck_assert_int_eq(log_in(&f).lifetime_ms, REAUTH_MS);
    f.now_ms += 999; /* once a second */
    ck_assert_int_eq(ask(&f, WIRE_API_SASL_HANDSHAKE), SASL_WAY_ON);
    f.now_ms += 1;
    ck_assert_int_eq(log_in(&f).lifetime_ms, REAUTH_MS);
    f.now_ms += REAUTH_MS - 1;
    ck_assert_int_eq(ask(&f, WIRE_API_PRODUCE), SASL_WAY_ON);
    f.now_ms += 1;
    ck_assert_int_eq(log_in(&f).lifetime_ms, REAUTH_MS); /* still in time */
    f.now_ms += REAUTH_MS;
    ck_assert_int_eq(ask(&f, WIRE_API_PRODUCE), SASL_WAY_OUT);
    end(&f);
}
END_TEST

START_TEST(a_new_login_keeps_principal_and_mechanism)
{
    struct fixture f;
    begin(&f, REAUTH_MS);
    log_in(&f);
    f.now_ms += 2000;
    ck_assert_int_eq(shake(&f, 1, "PLAIN"), ERR_NONE);
    ck_assert_int_eq(ask(&f, WIRE_API_PRODUCE), SASL_WAY_OUT);
    struct sasl_gate_answer answer = GIVE(&f, "\0" LOGINS_ODD_USER "\0" LOGINS_ODD_PASSWORD);
    ck_assert_int_eq(answer.error, ERR_SASL_AUTHENTICATION_FAILED);
    end(&f);

    begin(&f, REAUTH_MS);
    log_in(&f);
    f.now_ms += 2000;
    ck_assert_int_eq(shake(&f, 1, "OAUTHBEARER"), ERR_NONE);
    ck_assert_int_eq(ask(&f, WIRE_API_SASL_AUTHENTICATE), SASL_WAY_OUT);
    end(&f);
}
END_TEST

START_TEST(a_session_is_no_longer_than_what_proved_it)
{
    struct fixture f;
    begin(&f, 0);
    f.rules.mechanisms[1] = SASL_SCRAM_SHA_256;
    f.logins.token_expires_ms = WALL_MS + 700;
    uint8_t random[SASL_RANDOM_BYTES];
    logins_random(4, random);
    struct sasl_login login = {.mechanism = SASL_SCRAM_SHA_256,
                               .user = (char *)"tokenid",
                               .password = (char *)"hmac",
                               .token_auth = true};
    struct sasl_client *client = sasl_client_new(&login, "localhost", random);
    struct buf token = {0};
    struct sasl_gate_answer answer = {0};
    ck_assert_int_eq(shake(&f, 1, "SCRAM-SHA-256"), ERR_NONE);
    while (sasl_client_step(client, buf_slice(&f.token), &token) == SASL_GOES_ON) {
        /* KAFKA-13848: it expires while its owner logs in. */
        f.now_ms += 400;
        answer = give(&f, buf_slice(&token));
        ck_assert_int_eq(answer.error, ERR_NONE);
        buf_reset(&token);
    }
    ck_assert(sasl_gate_is_open(&f.gate) && f.gate.by_token);
    ck_assert_int_eq(answer.lifetime_ms, 0);
    ck_assert_int_eq(ask(&f, WIRE_API_METADATA), SASL_WAY_OUT);
    sasl_client_free(client);
    buf_fini(&token);
    end(&f);
}
END_TEST

START_TEST(a_session_of_nearly_the_longest_time_has_not_ended)
{
    struct fixture f;
    begin(&f, INT64_MAX - 1);
    ck_assert_int_eq(log_in(&f).lifetime_ms, INT64_MAX - 1);
    ck_assert_int_eq(ask(&f, WIRE_API_PRODUCE), SASL_WAY_ON);
    end(&f);
}
END_TEST

UNIT_MAIN("gate", versions_may_be_asked_for_once, nothing_else_is_served_before_the_login,
          other_mechanisms_are_refused, before_the_users_are_known_nobody_is_judged,
          a_wrong_password_shuts_the_gate, old_clients_send_bare_tokens,
          a_login_for_ever_is_not_repeated, a_session_ends_unless_it_is_renewed,
          a_new_login_keeps_principal_and_mechanism, a_session_is_no_longer_than_what_proved_it,
          a_session_of_nearly_the_longest_time_has_not_ended,
          an_advised_lifetime_ends_nothing_and_a_set_one_does)
