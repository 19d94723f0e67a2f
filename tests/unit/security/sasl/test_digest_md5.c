/* DIGEST-MD5 against the example of RFC 2831, section 4. */
#include "tests/unit/unit.h"

#include "security/sasl/digest_md5.h"

static const struct digest_md5 example = {.user = "chris",
                                          .password = "secret",
                                          .uri = "imap/elwood.innosoft.com",
                                          .client_nonce = "OA6MHXh6VqTrRk"};

START_TEST(challenges_that_cannot_be_answered)
{
    static const char *const challenges[] = {
        "",           "realm=\"r\"",       "nonce=\"open",
        "nonce=\"\"", "realm=\"nonce=x\"", "nonce=\"n\",qop=\"auth-conf,auth-int\""};
    for (size_t i = 0; i < ARRAY_LEN(challenges); i++) {
        struct digest_md5 exchange = example;
        struct buf response = {0};
        ck_assert_int_eq(digest_md5_respond(&exchange, slice_str(challenges[i]), &response),
                         ERR_MALFORMED);
        ck_assert(!digest_md5_is_proof(&exchange, slice_str("rspauth=")));
    }
}
END_TEST

START_TEST(both_sides_prove_the_password)
{
    struct digest_md5 exchange = example;
    struct buf response = {0};
    struct slice challenge = slice_str("realm=\"elwood.innosoft.com\",nonce=\"OA6MG9tEQGm2hh\","
                                       "qop=\"auth-int,auth\",algorithm=md5-sess,charset=utf-8");
    ck_assert_int_eq(digest_md5_respond(&exchange, challenge, &response), ERR_NONE);
    unit_says(&response, "response=d388dad90d4bbd760a152321f2143af7");
    ck_assert(!digest_md5_is_proof(&exchange, SLICE_NULL));
    ck_assert(
        !digest_md5_is_proof(&exchange, slice_str("rspauth=d388dad90d4bbd760a152321f2143af7")));
    ck_assert(
        digest_md5_is_proof(&exchange, slice_str("rspauth=ea40f60335c427b5527b84dbabcdfffd")));
    buf_fini(&response);
}
END_TEST

UNIT_MAIN("digest_md5", challenges_that_cannot_be_answered, both_sides_prove_the_password)
