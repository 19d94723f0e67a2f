/* Both ends of each mechanism, and messages that no honest client sends. */
#include <check.h>
#include <openssl/evp.h>

#include "base/text.h"
#include "security/sasl/secret.h"
#include "security/sasl/token.h"
#include "tests/lib/logins.h"
#include "tests/unit/unit.h"

enum { NOW_MS = 1000000 };

struct talk {
    struct logins logins;
    struct sasl_directory directory;
    struct sasl_server *server;
    struct buf answer; /* the server's last one */
};

static void begin(struct talk *t, enum sasl_mechanism mechanism)
{
    uint8_t random[SASL_RANDOM_BYTES];
    *t = (struct talk){.logins = {.token_expires_ms = NOW_MS + 500}};
    t->directory = logins_directory(&t->logins);
    logins_random(1, random);
    t->server = sasl_server_new(mechanism, &t->directory, random);
}

static void end(struct talk *t)
{
    sasl_server_free(t->server);
    buf_fini(&t->answer);
}

static enum sasl_status say(struct talk *t, struct slice token)
{
    buf_reset(&t->answer);
    return sasl_server_step(t->server, token, NOW_MS, &t->answer);
}

#define SAY(t, text) say(t, slice_of(text, sizeof(text) - 1))

/* Lets a client of ours log in. */
static enum sasl_status log_in(struct talk *t, const struct sasl_login *login)
{
    uint8_t random[SASL_RANDOM_BYTES];
    logins_random(2, random);
    struct sasl_client *client = sasl_client_new(login, "localhost", random);
    struct buf token = {0};
    enum sasl_status status = sasl_client_step(client, slice_str(""), &token);
    enum sasl_status served = SASL_GOES_ON;
    while (status == SASL_GOES_ON && served == SASL_GOES_ON) {
        served = say(t, buf_slice(&token));
        buf_reset(&token);
        if (served != SASL_REFUSED) {
            status = sasl_client_step(client, buf_slice(&t->answer), &token);
        }
    }
    buf_fini(&token);
    sasl_client_free(client);
    ck_assert(served != SASL_DONE || status == SASL_DONE);
    return served;
}

static const struct {
    enum sasl_mechanism mechanism;
    const char *user;
    const char *password;
    const char *principal; /* NULL: refused */
} logins[] = {
    {SASL_PLAIN, "alice", "secret", "User:alice"},
    {SASL_PLAIN, "alice", "Secret", NULL},
    {SASL_PLAIN, "alice", "secret1", NULL},
    {SASL_PLAIN, "alice", "none", NULL},
    {SASL_PLAIN, "nobody", "none", NULL},
    {SASL_PLAIN, LOGINS_ODD_USER, LOGINS_ODD_PASSWORD, "User:" LOGINS_ODD_USER},
    {SASL_SCRAM_SHA_256, "alice", "secret", "User:alice"},
    {SASL_SCRAM_SHA_256, "alice", "secret1", NULL},
    {SASL_SCRAM_SHA_256, "nobody", "secret", NULL},
    {SASL_SCRAM_SHA_256, LOGINS_ODD_USER, LOGINS_ODD_PASSWORD, "User:" LOGINS_ODD_USER},
    {SASL_SCRAM_SHA_512, "alice", "secret", "User:alice"},
    {SASL_SCRAM_SHA_512, "alice", "", NULL},
    {SASL_SCRAM_SHA_512, LOGINS_ODD_USER, LOGINS_ODD_PASSWORD, "User:" LOGINS_ODD_USER},
    {SASL_OAUTHBEARER, NULL, "good:alice", "User:alice"},
    {SASL_OAUTHBEARER, NULL, "bad", NULL},
};

START_TEST(who_has_the_password_logs_in_and_nobody_else)
{
    for (size_t i = 0; i < ARRAY_LEN(logins); i++) {
        struct talk t;
        struct sasl_login login = {.mechanism = logins[i].mechanism,
                                   .user = (char *)logins[i].user,
                                   .password = (char *)logins[i].password};
        begin(&t, login.mechanism);
        enum sasl_status status = log_in(&t, &login);
        if (logins[i].principal == NULL) {
            ck_assert_int_eq(status, SASL_REFUSED);
            ck_assert(sasl_server_cause(t.server) != NULL);
        } else {
            ck_assert_int_eq(status, SASL_DONE);
            ck_assert(slice_eq_str(sasl_server_identity(t.server)->principal, logins[i].principal));
        }
        end(&t);
    }
}
END_TEST

static void expect_plain(struct slice token, const char *cause)
{
    struct talk t;
    begin(&t, SASL_PLAIN);
    enum sasl_status status = say(&t, token);
    ck_assert_int_eq(status, cause == NULL ? SASL_DONE : SASL_REFUSED);
    if (cause != NULL) {
        ck_assert_str_eq(sasl_server_cause(t.server), cause);
        ck_assert(slice_eq_str(sasl_server_message(t.server),
                               "Authentication failed: Invalid username or password"));
    }
    end(&t);
}

#define PLAIN(text, cause) expect_plain(slice_of(text, sizeof(text) - 1), cause)

START_TEST(plain_has_three_parts_and_no_other_identity)
{
    static const char form[] = "not of the form that PLAIN has";
    PLAIN("alice\0alice\0secret", NULL);
    PLAIN("", form);
    PLAIN("\0alice", form);
    PLAIN("\0alice\0secret\0", form);
    PLAIN("\0alice\0secret\0more", form);
    PLAIN("\0\xff\0secret", form);
    PLAIN("\0\0secret", "no user name or no password");
    PLAIN("\0alice\0", "no user name or no password");
    PLAIN("bob\0alice\0secret",
          "the authorization id differs from the authenticated user"); /* CVE-2017-12610 */
    PLAIN("\0alice\0wrong", "wrong password");
    PLAIN("\0eve\0secret", "unknown user");
}
END_TEST

/* ---- SCRAM by hand ---- */

/* Answers the server's challenge as `password` would. `nonce`: NULL: as it should be. */
static enum sasl_status prove(struct talk *t, const char *first, const char *header,
                              const char *nonce, const char *password)
{
    struct slice rest = buf_slice(&t->answer);
    struct slice challenge = buf_slice(&t->answer);
    struct slice nonces;
    struct slice salt;
    struct buf bytes = {0};
    struct buf last = {0};
    struct buf said = {0};
    struct scram_key salted;
    struct scram_key proof;
    struct scram_key signature;
    struct scram_credential keys;
    ck_assert(scram_take(&rest, 'r', &nonces) && scram_take(&rest, 's', &salt));
    ck_assert(text_take_base64(salt, &bytes));
    scram_salt_password(SASL_SCRAM_SHA_256, slice_str(password), buf_slice(&bytes),
                        LOGINS_ITERATIONS, &salted);
    scram_derive(SASL_SCRAM_SHA_256, &salted, &keys);
    buf_put_str(&last, "c=");
    text_put_base64(&last, slice_str(header));
    buf_printf(&last, ",r=%s%.*s", nonce, SLICE_ARG(nonces));
    buf_printf(&said, "%s,%.*s,%.*s", first, SLICE_ARG(challenge), SLICE_ARG(buf_slice(&last)));
    scram_hmac(SASL_SCRAM_SHA_256, scram_key_slice(&salted), slice_str("Client Key"), &proof);
    scram_hmac(SASL_SCRAM_SHA_256, scram_key_slice(&keys.stored_key), buf_slice(&said), &signature);
    scram_xor(&proof, &signature);
    buf_put_str(&last, ",p=");
    text_put_base64(&last, scram_key_slice(&proof));
    enum sasl_status status = say(t, buf_slice(&last));
    buf_fini(&bytes);
    buf_fini(&last);
    buf_fini(&said);
    return status;
}

START_TEST(the_nonces_come_back_whole_or_as_old_librdkafka_sends_them)
{
    static const struct {
        const char *before; /* what stands before both nonces */
        enum sasl_status status;
    } forms[] = {
        {"", SASL_DONE},
        {"cnonce", SASL_DONE}, /* librdkafka before 2.6.1 */
        {"x", SASL_REFUSED},   /* CVE-2024-56128: "ends with" is not enough */
        {"cnoncecnonce", SASL_REFUSED},
        {"cnoncf", SASL_REFUSED},
    };
    for (size_t i = 0; i < ARRAY_LEN(forms); i++) {
        struct talk t;
        begin(&t, SASL_SCRAM_SHA_256);
        ck_assert_int_eq(SAY(&t, "n,,n=alice,r=cnonce"), SASL_GOES_ON);
        ck_assert_int_eq(prove(&t, "n=alice,r=cnonce", "n,,", forms[i].before, "secret"),
                         forms[i].status);
        end(&t);
    }
}
END_TEST

START_TEST(the_header_is_proved_too_and_names_no_other_identity)
{
    struct talk t;
    begin(&t, SASL_SCRAM_SHA_256);
    ck_assert_int_eq(SAY(&t, "n,a=alice,n=alice,r=cnonce"), SASL_GOES_ON);
    ck_assert_int_eq(prove(&t, "n=alice,r=cnonce", "n,,", "", "secret"), SASL_REFUSED);
    end(&t);
    begin(&t, SASL_SCRAM_SHA_256);
    ck_assert_int_eq(SAY(&t, "n,a=alice,n=alice,r=cnonce"), SASL_GOES_ON);
    ck_assert_int_eq(prove(&t, "n=alice,r=cnonce", "n,a=alice,", "", "secret"), SASL_DONE);
    end(&t);
    begin(&t, SASL_SCRAM_SHA_256);
    ck_assert_int_eq(SAY(&t, "n,a=admin,n=alice,r=cnonce"), SASL_REFUSED);
    end(&t);
}
END_TEST

START_TEST(malformed_scram_is_refused)
{
    static const char *const firsts[] = {
        "",
        "n",
        "n,",
        "n,,",
        "p=tls-unique,,n=alice,r=c",
        "y,,",
        "n,,n=alice",
        "n,,r=c",
        "n,,n=,r=c",
        "n,,n=alice,r=",
        "n,,n=a=b,r=c",
        "n,,n=a=2c,r=c",
        "n,,n=\xff,r=c",
        "n,a=,n=alice,r=c",
    };
    static const char *const lasts[] = {
        "",    "c=biws", "c=biws,r=x",       "c=biws,r=x,p=", "c=,r=,p=AAAA",
        ",p=", "p=AAAA", "c=biws,r=x,p=%%%%"};
    struct talk t;
    for (size_t i = 0; i < ARRAY_LEN(firsts); i++) {
        begin(&t, SASL_SCRAM_SHA_256);
        ck_assert_msg(say(&t, slice_str(firsts[i])) == SASL_REFUSED, "%s", firsts[i]);
        end(&t);
    }
    for (size_t i = 0; i < ARRAY_LEN(lasts); i++) {
        begin(&t, SASL_SCRAM_SHA_256);
        ck_assert_int_eq(SAY(&t, "n,,n=alice,r=c"), SASL_GOES_ON);
        ck_assert_msg(say(&t, slice_str(lasts[i])) == SASL_REFUSED, "%s", lasts[i]);
        end(&t);
    }
}
END_TEST

START_TEST(unknown_users_look_like_others)
{
    struct talk t;
    struct buf first = {0};
    begin(&t, SASL_SCRAM_SHA_256);
    ck_assert_int_eq(SAY(&t, "n,,n=eve,r=cnonce"), SASL_GOES_ON);
    buf_put_slice(&first, buf_slice(&t.answer));
    ck_assert_mem_eq(first.data + first.len - 7, ",i=5000", 7); /* as alice has */
    ck_assert_int_eq(prove(&t, "n=eve,r=cnonce", "n,,", "", "secret"), SASL_REFUSED);
    struct slice told = sasl_server_message(t.server);
    ck_assert(memmem(told.data, told.len, "eve", 3) == NULL);
    ck_assert_str_eq(sasl_server_cause(t.server), "unknown user");
    end(&t);
    begin(&t, SASL_SCRAM_SHA_256);
    ck_assert_int_eq(SAY(&t, "n,,n=eve,r=cnonce"), SASL_GOES_ON);
    ck_assert_msg(slice_eq(buf_slice(&first), buf_slice(&t.answer)), "the salt must not change");
    end(&t);
    begin(&t, SASL_SCRAM_SHA_256);
    t.logins.no_decoys = true;
    ck_assert_int_eq(SAY(&t, "n,,n=eve,r=cnonce"), SASL_REFUSED);
    end(&t);
    buf_fini(&first);
}
END_TEST

START_TEST(a_delegation_token_is_its_owner_until_it_expires)
{
    struct talk t;
    struct sasl_login login = {.mechanism = SASL_SCRAM_SHA_512,
                               .user = (char *)"tokenid",
                               .password = (char *)"hmac",
                               .token_auth = true};
    begin(&t, login.mechanism);
    ck_assert_int_eq(log_in(&t, &login), SASL_DONE);
    const struct sasl_identity *who = sasl_server_identity(t.server);
    ck_assert(slice_eq_str(who->principal, "User:alice") && who->by_token);
    ck_assert_int_eq(who->expires_ms, NOW_MS + 500);
    end(&t);
    begin(&t, login.mechanism);
    t.logins.token_expires_ms = NOW_MS;
    ck_assert_int_eq(log_in(&t, &login), SASL_REFUSED);
    ck_assert_str_eq(sasl_server_cause(t.server), "the delegation token has expired");
    end(&t);
    login.token_auth = false; /* it is no user's name */
    begin(&t, login.mechanism);
    ck_assert_int_eq(log_in(&t, &login), SASL_REFUSED);
    end(&t);
}
END_TEST

/* They are the same when asked for again, whoever else came meanwhile. */
START_TEST(what_recognises_a_token_is_kept)
{
    struct token_keys *keys = token_keys_new();
    struct scram_credential first;
    struct scram_credential again;
    struct scram_key hmac;
    struct buf salt = {0};
    uint8_t random[SASL_RANDOM_BYTES];
    token_hmac(slice_str("secret"), slice_str("id"), &hmac);
    logins_random(1, random);
    token_keys_get(keys, SASL_SCRAM_SHA_256, &hmac, random, &first);
    buf_put_slice(&salt, first.salt);
    logins_random(2, random);
    token_keys_get(keys, SASL_SCRAM_SHA_512, &hmac, random, &again);
    ck_assert(!slice_eq(buf_slice(&salt), again.salt));
    ck_assert_uint_eq(again.stored_key.len, scram_key_len(SASL_SCRAM_SHA_512));
    token_keys_get(keys, SASL_SCRAM_SHA_256, &hmac, random, &again);
    ck_assert(slice_eq(buf_slice(&salt), again.salt));
    ck_assert(slice_eq(scram_key_slice(&first.stored_key), scram_key_slice(&again.stored_key)));
    buf_fini(&salt);
    token_keys_free(keys);
}
END_TEST

START_TEST(bearer_messages_have_their_form)
{
    static const char form[] = "not of the form that OAUTHBEARER has";
    static const struct {
        const char *text;
        const char *cause; /* NULL: good */
    } messages[] = {
        {"n,,\1auth=Bearer good:alice\1\1", NULL},
        {"n,a=alice,\1auth=bearer good:alice\1trace=7\1\1", NULL},
        {"n,a=bob,\1auth=Bearer good:alice\1\1",
         "the authorization id differs from the authenticated user"},
        {"", form},
        {"n,,\1", form},
        {"n,,\1\1", form},
        {"n,,\1auth=Bearer good:alice\1", form},
        {"n,,\1auth=Basic good:alice\1\1", form},
        {"n,,\1auth=Bearer \1\1", form},
        {"n,,\1auth=Bearer good:a\1auth=Bearer good:b\1\1", form},
        {"n,,\1auth=Bearer good:alice\1k3y=v\1\1", form},
        {"n,,\1auth=Bearer good:alice\1\1more", form},
        {"y,,\1auth=Bearer good:alice\1\1", form},
    };
    for (size_t i = 0; i < ARRAY_LEN(messages); i++) {
        struct talk t;
        begin(&t, SASL_OAUTHBEARER);
        enum sasl_status status = say(&t, slice_str(messages[i].text));
        ck_assert_msg(status == (messages[i].cause == NULL ? SASL_DONE : SASL_REFUSED), "%s",
                      messages[i].text);
        if (messages[i].cause != NULL) {
            ck_assert_str_eq(sasl_server_cause(t.server), messages[i].cause);
        }
        end(&t);
    }
}
END_TEST

START_TEST(a_bad_token_is_told_in_two_steps)
{
    struct talk t;
    begin(&t, SASL_OAUTHBEARER);
    ck_assert_int_eq(SAY(&t, "n,,\1auth=Bearer bad\1\1"), SASL_GOES_ON);
    ck_assert(slice_eq_str(buf_slice(&t.answer), "{\"status\":\"invalid_token\"}"));
    ck_assert_int_eq(SAY(&t, "\1"), SASL_REFUSED);
    ck_assert(slice_eq_str(sasl_server_message(t.server), "{\"status\":\"invalid_token\"}"));
    end(&t);
}
END_TEST

/* RFC 7677, section 3. */
START_TEST(keys_are_those_of_the_standard)
{
    struct buf salt = {0};
    struct buf text = {0};
    struct scram_key salted;
    struct scram_key signature;
    struct scram_credential keys;
    ck_assert(text_take_base64(slice_str("W22ZaJ0SNY7soEsUEjb6gQ=="), &salt));
    scram_salt_password(SASL_SCRAM_SHA_256, slice_str("pencil"), buf_slice(&salt), 4096, &salted);
    scram_derive(SASL_SCRAM_SHA_256, &salted, &keys);
    scram_hmac(SASL_SCRAM_SHA_256, scram_key_slice(&keys.server_key),
               slice_str("n=user,r=rOprNGfwEbeRWgbNEkqO,"
                         "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,"
                         "s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096,"
                         "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"),
               &signature);
    text_put_base64(&text, scram_key_slice(&signature));
    ck_assert(slice_eq_str(buf_slice(&text), "6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="));
    buf_fini(&salt);
    buf_fini(&text);
}
END_TEST

START_TEST(secrets_are_equal_only_whole)
{
    ck_assert(secret_eq(slice_str("abc"), slice_str("abc")));
    ck_assert(secret_eq(slice_str(""), slice_str("")));
    ck_assert(!secret_eq(slice_str("abc"), slice_str("abd")));
    ck_assert(!secret_eq(slice_str("abc"), slice_str("ab")));
    ck_assert(!secret_eq(slice_str("ab"), slice_of("ab\0", 3)));
    ck_assert(!secret_eq(SLICE_NULL, SLICE_NULL));
}
END_TEST

/* OpenSSL loses its algorithms before the client's proof, or before the server's check. */
START_TEST(a_refusal_by_openssl_fails_scram_with_its_cause)
{
    struct sasl_login login = {
        .mechanism = SASL_SCRAM_SHA_256, .user = (char *)"alice", .password = (char *)"secret"};
    for (int at_server = 0; at_server < 2; at_server++) {
        struct talk t;
        struct buf token = {0};
        uint8_t random[SASL_RANDOM_BYTES] = {0};
        begin(&t, login.mechanism);
        struct sasl_client *client = sasl_client_new(&login, "localhost", random);
        ck_assert_int_eq(sasl_client_step(client, slice_str(""), &token), SASL_GOES_ON);
        ck_assert_int_eq(say(&t, buf_slice(&token)), SASL_GOES_ON);
        buf_reset(&token);
        EVP_set_default_properties(NULL, at_server ? "" : "provider=none");
        enum sasl_status status = sasl_client_step(client, buf_slice(&t.answer), &token);
        EVP_set_default_properties(NULL, "provider=none");
        ck_assert_int_eq(at_server ? say(&t, buf_slice(&token)) : status, SASL_REFUSED);
        ck_assert_str_eq(at_server ? sasl_server_cause(t.server) : sasl_client_problem(client),
                         "OpenSSL refuses SCRAM: unsupported");
        EVP_set_default_properties(NULL, "");
        sasl_client_free(client);
        buf_fini(&token);
        end(&t);
    }
}
END_TEST

UNIT_MAIN("mechanisms", a_refusal_by_openssl_fails_scram_with_its_cause,
          who_has_the_password_logs_in_and_nobody_else, plain_has_three_parts_and_no_other_identity,
          the_nonces_come_back_whole_or_as_old_librdkafka_sends_them,
          the_header_is_proved_too_and_names_no_other_identity, malformed_scram_is_refused,
          unknown_users_look_like_others, a_delegation_token_is_its_owner_until_it_expires,
          what_recognises_a_token_is_kept, bearer_messages_have_their_form,
          a_bad_token_is_told_in_two_steps, keys_are_those_of_the_standard,
          secrets_are_equal_only_whole)
