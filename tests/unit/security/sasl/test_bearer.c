/* Which tokens of OAUTHBEARER are good. */
#include "security/sasl/bearer.h"

#include <jansson.h>

#include "tests/lib/issuer.h"
#include "tests/unit/unit.h"

enum { NOW_S = 1800000000 };

static char *const audiences[] = {(char *)"kafka", (char *)"craft", NULL};
static const struct bearer_rules strict = {.issuer = "https://issuer",
                                           .audiences = audiences,
                                           .skew_ms = 30000,
                                           .subject_claim = "sub",
                                           .scope_claim = "scope"};

#define CLAIMS(more) "{\"iss\":\"https://issuer\",\"aud\":\"kafka\",\"iat\":1799999990," more "}"
#define GOOD CLAIMS("\"exp\":1800000060,\"sub\":\"alice\"")

struct fixture {
    struct issuer *issuer;
    struct bearer_keys *keys;
    struct arena arena;
    struct buf token;
    struct sasl_bearer found;
};

static void begin(struct fixture *f)
{
    struct buf json = {0};
    struct buf why = {0};
    *f = (struct fixture){.issuer = issuer_new()};
    issuer_keys(f->issuer, &json);
    f->keys = bearer_keys_parse(buf_slice(&json), &why);
    ck_assert_msg(f->keys != NULL, "%.*s", SLICE_ARG(buf_slice(&why)));
    buf_fini(&json);
}

static void end(struct fixture *f)
{
    issuer_free(f->issuer);
    bearer_keys_free(f->keys);
    arena_fini(&f->arena);
    buf_fini(&f->token);
}

/* NULL: it is good. */
static const char *check(struct fixture *f, const struct bearer_rules *rules)
{
    struct bearer_trust trust = {.rules = *rules, .keys = f->keys};
    bearer_check(&trust, buf_slice(&f->token), NOW_S * INT64_C(1000), &f->arena, &f->found);
    return f->found.why;
}

static const char *check_claims(struct fixture *f, const struct bearer_rules *rules,
                                const char *claims)
{
    issuer_sign(f->issuer, "RS256", "rsa", claims, &f->token);
    return check(f, rules);
}

#define IS_GOOD(why) ck_assert_msg((why) == NULL, "%s", why)

START_TEST(signed_tokens_are_good)
{
    static const char *const algorithms[][2] = {
        {"RS256", "rsa"}, {"PS256", "rsa"}, {"ES256", "ec"}};
    struct fixture f;
    begin(&f);
    for (size_t i = 0; i < ARRAY_LEN(algorithms); i++) {
        issuer_sign(f.issuer, algorithms[i][0], algorithms[i][1], GOOD, &f.token);
        IS_GOOD(check(&f, &strict));
        ck_assert(slice_eq_str(f.found.who.principal, "User:alice"));
        ck_assert_int_eq(f.found.who.expires_ms, (NOW_S + 60) * INT64_C(1000));
    }
    end(&f);
}
END_TEST

/* CVE-2026-33557 */
START_TEST(forged_tokens_are_not)
{
    struct fixture f;
    begin(&f);
    struct issuer *other = issuer_new();
    issuer_sign(other, "ES256", "ec", GOOD, &f.token);
    ck_assert_str_eq(check(&f, &strict), "the token's signature is wrong");
    issuer_sign(f.issuer, "RS256", "rsa", GOOD, &f.token);
    uint8_t *last = &f.token.data[f.token.len - 5];
    *last = *last == 'A' ? 'B' : 'A';
    ck_assert_str_eq(check(&f, &strict), "the token's signature is wrong");
    issuer_sign(f.issuer, "none", "rsa", GOOD, &f.token);
    ck_assert_str_eq(check(&f, &strict), "the token is signed by an algorithm that is not taken");
    issuer_sign(f.issuer, "HS256", "rsa", GOOD, &f.token);
    ck_assert_str_eq(check(&f, &strict), "the token is signed by an algorithm that is not taken");
    issuer_sign(f.issuer, "ES256", "rsa", GOOD, &f.token); /* with the key of another kind */
    ck_assert_str_eq(check(&f, &strict), "the token's signature is wrong");
    issuer_free(other);
    end(&f);
}
END_TEST

static void expect_any_key_to_count(struct fixture *f)
{
    struct issuer *other = issuer_new();
    issuer_sign(f->issuer, "RS256", NULL, GOOD, &f->token);
    IS_GOOD(check(f, &strict));
    issuer_sign(f->issuer, "ES256", NULL, GOOD, &f->token);
    IS_GOOD(check(f, &strict));
    issuer_sign(other, "ES256", NULL, GOOD, &f->token);
    ck_assert_str_eq(check(f, &strict), "the token's signature is wrong");
    issuer_sign(f->issuer, "HS256", NULL, GOOD, &f->token);
    ck_assert_str_eq(check(f, &strict), "the token is signed by an algorithm that is not taken");
    issuer_free(other);
}

static void use_standard_base64(json_t *key, const char *name)
{
    struct buf text = {0};
    for (const char *c = json_string_value(json_object_get(key, name)); c != NULL && *c != 0; c++) {
        buf_put_u8(&text, *c == '-' ? '+' : *c == '_' ? '/' : (uint8_t)*c);
    }
    buf_put(&text, "==", -text.len % 4);
    json_object_set_new(key, name, json_stringn((const char *)buf_slice(&text).data, text.len));
    buf_fini(&text);
}

START_TEST(keys_may_be_in_standard_base64_but_tokens_may_not)
{
    struct fixture f;
    struct buf json = {0};
    begin(&f);
    issuer_keys(f.issuer, &json);
    json_t *set = json_loadb((const char *)json.data, json.len, 0, NULL);
    json_t *keys = json_object_get(set, "keys");
    for (size_t i = 0; i < json_array_size(keys); i++) {
        use_standard_base64(json_array_get(keys, i), "n");
        use_standard_base64(json_array_get(keys, i), "x");
    }
    char *text = json_dumps(set, 0);
    bearer_keys_free(f.keys);
    f.keys = bearer_keys_parse(slice_str(text), &json);
    ck_assert_ptr_nonnull(f.keys);
    expect_any_key_to_count(&f);
    issuer_sign(f.issuer, "RS256", "rsa", GOOD, &f.token);
    ck_assert_ptr_null(check(&f, &strict));
    buf_put_str(&f.token, "==");
    ck_assert_ptr_nonnull(check(&f, &strict));
    free(text);
    json_decref(set);
    buf_fini(&json);
    end(&f);
}
END_TEST

/* RFC 7515, 4.1.4 and RFC 7517, 4.5. */
START_TEST(key_ids_are_optional)
{
    struct fixture f;
    struct buf json = {0};
    struct buf why = {0};
    begin(&f);
    expect_any_key_to_count(&f);
    issuer_keys(f.issuer, &json);
    for (uint8_t *at; (at = memmem(json.data, json.len, "\"kid\"", 5)) != NULL;) {
        at[1] = 'x';
    }
    bearer_keys_free(f.keys);
    f.keys = bearer_keys_parse(buf_slice(&json), &why);
    ck_assert_ptr_nonnull(f.keys);
    expect_any_key_to_count(&f);
    issuer_sign(f.issuer, "RS256", "rsa", GOOD, &f.token);
    ck_assert_str_eq(check(&f, &strict), "the token is signed with an unknown key");
    buf_fini(&json);
    end(&f);
}
END_TEST

START_TEST(an_unknown_key_is_named)
{
    struct fixture f;
    begin(&f);
    issuer_sign(f.issuer, "RS256", "next", GOOD, &f.token);
    ck_assert_str_eq(check(&f, &strict), "the token is signed with an unknown key");
    ck_assert(slice_eq_str(f.found.unknown_key, "next"));
    issuer_sign(f.issuer, "HS256", "oct", GOOD, &f.token);
    ck_assert(check(&f, &strict) != NULL);
    ck_assert(slice_is_null(f.found.unknown_key));
    end(&f);
}
END_TEST

START_TEST(times_issuer_audience_and_name_are_checked)
{
    static const struct {
        const char *claims;
        const char *why;
    } cases[] = {
        {CLAIMS("\"exp\":1799999980,\"sub\":\"a\""), NULL}, /* within the skew … */
        {"{\"iss\":\"https://issuer\",\"aud\":\"kafka\",\"iat\":1,\"exp\":1799999970,"
         "\"sub\":\"a\"}",
         "the token has expired"},
        {CLAIMS("\"sub\":\"a\""), "the token does not say when it expires"},
        {CLAIMS("\"exp\":\"1800000060\",\"sub\":\"a\""), "the token does not say when it expires"},
        {CLAIMS("\"exp\":1800000060,\"sub\":\"a\",\"nbf\":1800000040"),
         "the token is not good yet"},
        {"{\"iss\":\"https://issuer\",\"aud\":\"kafka\",\"exp\":1800000060,\"sub\":\"a\"}",
         "the token does not say when it was issued"},
        {"{\"iss\":\"https://other\",\"aud\":\"kafka\",\"iat\":1,\"exp\":1800000060,\"sub\":\"a\"}",
         "the token is not of the expected issuer"},
        {"{\"aud\":\"kafka\",\"iat\":1,\"exp\":1800000060,\"sub\":\"a\"}",
         "the token is not of the expected issuer"},
        {"{\"iss\":\"https://issuer\",\"aud\":[\"x\",\"craft\"],\"iat\":1,\"exp\":1800000060,"
         "\"sub\":\"a\"}",
         NULL},
        {"{\"iss\":\"https://issuer\",\"aud\":\"kafka craft\",\"iat\":1,\"exp\":1800000060,"
         "\"sub\":\"a\"}",
         "the token is for another audience"},
        {"{\"iss\":\"https://issuer\",\"iat\":1,\"exp\":1800000060,\"sub\":\"a\"}",
         "the token is for another audience"},
        {CLAIMS("\"exp\":1800000060"), "the token does not say whose it is"},
        {CLAIMS("\"exp\":1800000060,\"sub\":\" \""), "the token does not say whose it is"},
        {CLAIMS("\"exp\":1800000060,\"sub\":7"), "the token does not say whose it is"},
    };
    struct fixture f;
    begin(&f);
    for (size_t i = 1; i < ARRAY_LEN(cases); i++) {
        const char *why = check_claims(&f, &strict, cases[i].claims);
        ck_assert_msg(cases[i].why == NULL ? why == NULL
                                           : why != NULL && strcmp(why, cases[i].why) == 0,
                      "%s: %s", cases[i].claims, why);
    }
    end(&f);
}
END_TEST

START_TEST(names_have_a_limit)
{
    struct fixture f;
    struct buf claims = {0};
    begin(&f);
    for (int len = 4096; len <= 4097; len++) {
        buf_reset(&claims);
        buf_put_str(&claims, "{\"iss\":\"https://issuer\",\"aud\":\"kafka\",\"iat\":1,"
                             "\"exp\":1800000060,\"sub\":\"");
        for (int i = 0; i < len; i++) {
            buf_put_u8(&claims, 'x');
        }
        buf_put(&claims, "\"}", 3); /* with its end */
        const char *why = check_claims(&f, &strict, (const char *)claims.data);
        ck_assert_msg((why == NULL) == (len == 4096), "%d: %s", len, why);
    }
    buf_fini(&claims);
    end(&f);
}
END_TEST

/* KAFKA-13730: nobody looks at `sub` when another claim has the name. */
START_TEST(the_configured_claims_count)
{
    struct bearer_rules rules = strict;
    struct fixture f;
    begin(&f);
    rules.subject_claim = "client_id";
    IS_GOOD(check_claims(&f, &rules, CLAIMS("\"exp\":1800000060,\"client_id\":\" bob \"")));
    ck_assert(slice_eq_str(f.found.who.principal, "User:bob"));
    rules.scope = "kafka:write";
    rules.scope_claim = "scp";
    ck_assert_str_eq(check_claims(&f, &rules, CLAIMS("\"exp\":1800000060,\"client_id\":\"bob\"")),
                     "the token has not the scope that is required");
    IS_GOOD(check_claims(
        &f, &rules, CLAIMS("\"exp\":1800000060,\"client_id\":\"b\",\"scp\":\"a kafka:write\"")));
    IS_GOOD(check_claims(
        &f, &rules, CLAIMS("\"exp\":1800000060,\"client_id\":\"b\",\"scp\":[\"kafka:write\"]")));
    ck_assert(
        check_claims(&f, &rules,
                     CLAIMS("\"exp\":1800000060,\"client_id\":\"b\",\"scp\":\"kafka:writer\"")) !=
        NULL);
    end(&f);
}
END_TEST

/* CVE-2026-110952, CVE-2026-110985 */
START_TEST(what_is_not_configured_is_refused)
{
    struct bearer_rules rules = strict;
    struct fixture f;
    begin(&f);
    rules.issuer = NULL;
    ck_assert(check_claims(&f, &rules, GOOD) != NULL);
    rules.any_issuer = true;
    IS_GOOD(check_claims(&f, &rules, GOOD));
    rules.audiences = NULL;
    ck_assert(check_claims(&f, &rules, GOOD) != NULL);
    rules.any_audience = true;
    IS_GOOD(check_claims(&f, &rules, GOOD));
    bearer_keys_free(f.keys);
    f.keys = NULL;
    ck_assert(check_claims(&f, &rules, GOOD) != NULL);
    end(&f);
}
END_TEST

START_TEST(key_sets_without_a_key_are_refused)
{
    static const char *const texts[][2] = {
        {"", "it is not JSON"},
        {"[]", "it has no \"keys\""},
        {"{\"keys\":[]}", "no key that could sign"},
        {"{\"keys\":[{\"kty\":\"oct\",\"kid\":\"a\",\"k\":\"c2VjcmV0\"}]}",
         "no key that could sign"},
        {"{\"keys\":[{\"kty\":\"RSA\",\"kid\":\"a\",\"n\":\"AQAB\",\"e\":\"AQAB\"}]}",
         "no key that could sign"},
        {"{\"keys\":[{\"kty\":\"EC\",\"kid\":\"a\",\"crv\":\"P-256\",\"x\":\"AQAB\",\"y\":\"AQAB\"}"
         "]}",
         "no key that could sign"},
        {"{\"keys\":[7,null,{\"kty\":7}]}", "no key that could sign"},
    };
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        struct buf why = {0};
        ck_assert(bearer_keys_parse(slice_str(texts[i][0]), &why) == NULL);
        unit_says(&why, texts[i][1]);
        buf_fini(&why);
    }
}
END_TEST

START_TEST(unsigned_tokens_are_taken_only_where_that_is_asked_for)
{
    static const char *const malformed[] = {"",          ".",       "..", "a.b", "e30.e30.a.b",
                                            "e30.e30.=", "W10.W10."};
    struct bearer_rules rules = {.any_issuer = true,
                                 .any_audience = true,
                                 .unsecured = true,
                                 .subject_claim = "sub",
                                 .scope_claim = "scope"};
    struct fixture f;
    begin(&f);
    issuer_sign(f.issuer, "none", "", "{\"exp\":1800000060.5,\"sub\":\"alice\"}", &f.token);
    IS_GOOD(check(&f, &rules));
    ck_assert(slice_eq_str(f.found.who.principal, "User:alice"));
    issuer_sign(f.issuer, "RS256", "rsa", GOOD, &f.token);
    ck_assert(check(&f, &rules) != NULL);
    for (size_t i = 0; i < ARRAY_LEN(malformed); i++) {
        buf_reset(&f.token);
        buf_put_str(&f.token, malformed[i]);
        ck_assert(check(&f, &rules) != NULL);
    }
    end(&f);
}
END_TEST

UNIT_MAIN("bearer", signed_tokens_are_good, forged_tokens_are_not, key_ids_are_optional,
          keys_may_be_in_standard_base64_but_tokens_may_not, an_unknown_key_is_named,
          times_issuer_audience_and_name_are_checked, names_have_a_limit,
          the_configured_claims_count, what_is_not_configured_is_refused,
          key_sets_without_a_key_are_refused,
          unsigned_tokens_are_taken_only_where_that_is_asked_for)
