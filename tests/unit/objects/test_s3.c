/* Signatures, responses that a mock does not give, and the renewal of keys.
 * tests/e2e/test_objects.py has the rest. */
#include "objects/s3/response.h"

#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "net/net.h"
#include "objects/s3/credentials.h"
#include "store/store.h"
#include "tests/unit/unit.h"

#define EMPTY_SHA256 "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
#define LISTING(inner) "<ListBucketResult>" inner "</ListBucketResult>"
#define COMPLETE "<IsTruncated>false</IsTruncated>"
#define NEXT(token) \
    "<IsTruncated>true</IsTruncated><NextContinuationToken>" token "</NextContinuationToken>"

static void expect_signature(struct s3_signing signing, struct s3_call call, const char *signature)
{
    struct arena arena = {0};
    signing.region = "us-east-1";
    call.method = "GET";
    s3_sign(&signing, &call, &arena);
    size_t last = 0;
    while (call.headers[last + 1] != NULL) {
        last++;
    }
    ck_assert_str_eq(strrchr(call.headers[last], '=') + 1, signature);
    arena_fini(&arena);
}

/* The first two are the examples of AWS's documentation; botocore agrees with the third. */
START_TEST(signatures_match_known_ones)
{
    const struct s3_keys example = {"id", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", NULL};
    const char *host = "host:examplebucket.s3.amazonaws.com";
    struct s3_signing signing = {.keys = &example,
                                 .path = "/test.txt",
                                 .query = "",
                                 .payload_hash = EMPTY_SHA256,
                                 .wall_ms = 1369353600000};
    expect_signature(signing, (struct s3_call){.headers = {"range:bytes=0-9", host}},
                     "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
    signing.path = "/";
    signing.query = "max-keys=2&prefix=J";
    expect_signature(signing, (struct s3_call){.headers = {host}},
                     "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7");
    signing = (struct s3_signing){.keys = &(struct s3_keys){"id", "testsecret123", NULL},
                                  .path = "/bkt",
                                  .query = "list-type=2&prefix=a%2Fb%20c",
                                  .payload_hash = "UNSIGNED-PAYLOAD",
                                  .wall_ms = 1767225600000};
    expect_signature(signing, (struct s3_call){.headers = {"host:127.0.0.1:9000"}},
                     "278ed8fbb27581af8ca321c31a173b4792acd6592eeb44371835e4889645c7de");
}
END_TEST

static const struct {
    enum objects_verb verb;
    int status;
    const char *header;
    const char *body;
    enum err error;
} responses[] = {
    {OBJECTS_LIST, 200, "", LISTING(COMPLETE), ERR_NONE},
    {OBJECTS_LIST, 200, "", LISTING(NEXT("other")), ERR_NONE},
    {OBJECTS_LIST, 200, "", LISTING(NEXT("page")), ERR_IO},
    {OBJECTS_LIST, 200, "", LISTING("<IsTruncated>true</IsTruncated>"), ERR_IO},
    {OBJECTS_LIST, 200, "", LISTING(""), ERR_IO},
    {OBJECTS_LIST, 200, "", LISTING(COMPLETE "<Contents><Size>1</Size></Contents>"), ERR_IO},
    {OBJECTS_LIST, 200, "", "<ListBucketResult>" COMPLETE, ERR_IO},
    {OBJECTS_LIST, 200, "", "<!DOCTYPE a [<!ENTITY b 'c'>]>" LISTING(COMPLETE), ERR_IO},
    {OBJECTS_LIST, 200, "", "", ERR_IO},
    {OBJECTS_LIST, 404, "", "<Error><Code>NoSuchKey</Code></Error>", ERR_CONFIG},
    {OBJECTS_GET, 206, "Content-Range: bytes 0-3/9", "abcd", ERR_NONE},
    {OBJECTS_GET, 206, "content-range:bytes 0-1/2", "ab", ERR_NONE},
    {OBJECTS_GET, 206, "Content-Range: bytes 0-1/9", "ab", ERR_IO},
    {OBJECTS_GET, 206, "Content-Range: bytes 0-3/9", "abc", ERR_IO},
    {OBJECTS_GET, 206, "Content-Range: bytes 0-4/9", "abcde", ERR_IO},
    {OBJECTS_GET, 206, "", "abcd", ERR_IO},
    {OBJECTS_GET, 200, "ETag: 1", "ab", ERR_IO}, /* it ends with its connection */
    {OBJECTS_GET, 429, "", "", ERR_IO},
    {OBJECTS_PUT, 400, "", "<Error><Code>RequestTimeout</Code></Error>", ERR_IO},
    {OBJECTS_PUT, 502, "", "<html>", ERR_IO},
    {OBJECTS_DELETE, 200, "", "<DeleteResult><Error><Code>NoSuchKey</Code></Error></DeleteResult>",
     ERR_NONE},
    {OBJECTS_DELETE, 200, "",
     "<DeleteResult><Error><Code>AccessDenied</Code></Error><Error/></DeleteResult>", ERR_CONFIG},
};

START_TEST(only_a_complete_response_is_a_success)
{
    for (size_t i = 0; i < ARRAY_LEN(responses); i++) {
        struct objects_request request = {
            .verb = responses[i].verb, .range = {0, 4}, .page = "page"};
        struct objects_outcome outcome = {0};
        struct s3_call call = {
            .method = "POST", .outcome = &outcome, .status = responses[i].status};
        buf_put(&call.response_headers, responses[i].header, strlen(responses[i].header) + 1);
        buf_put_str(&call.response, responses[i].body);
        (void)s3_read_response(&request, &call, &(struct s3_keys){"id", "secret", NULL});
        ck_assert_msg(outcome.error == responses[i].error, "row %zu: %s", i, outcome.why);
        s3_call_fini(&call);
        objects_outcome_reset(&outcome);
    }
}
END_TEST

static void renew(struct s3_credentials *credentials)
{
    credentials->renew_ms = 0;
    ck_assert(s3_credentials_acquire(credentials, NULL));
    ck_assert(credentials->is_renewing);
    while (credentials->is_renewing) {
        net_loop_step(credentials->loop, 100);
    }
}

START_TEST(valid_keys_serve_during_a_renewal_and_after_its_failure)
{
    char path[] = "/tmp/craft-profile-XXXXXX";
    int fd = mkstemp(path);
    ck_assert(dprintf(fd, "[p]\naws_access_key_id=new\naws_secret_access_key=s") > 0);
    close(fd);
    struct s3_config config = {.fs = store_fs_posix(),
                               .source = S3_FROM_PROFILE,
                               .keys = {"old", "s", NULL},
                               .file = path,
                               .profile = "p"};
    struct s3_credentials credentials = {.config = &config, .loop = net_loop_new(NULL)};
    credentials.queue = net_work_queue_new(credentials.loop, "test", 1);
    s3_credentials_init(&credentials);
    renew(&credentials);
    ck_assert_int_eq(unlink(path), 0);
    ck_assert_str_eq(credentials.keys.id, "new");
    renew(&credentials);
    ck_assert_str_eq(credentials.keys.id, "new");
    net_work_queue_free(credentials.queue);
    s3_credentials_fini(&credentials);
    net_loop_free(credentials.loop);
}
END_TEST

START_TEST(a_refusal_by_openssl_is_found_before_signing)
{
    struct arena arena = {0};
    struct s3_keys keys = {"id", "secret", NULL};
    EVP_set_default_properties(NULL, "provider=none");
    ck_assert_pstr_eq(s3_sign_refusal(&keys, &arena), "unsupported");
    EVP_set_default_properties(NULL, "");
    ck_assert_ptr_null(s3_sign_refusal(&keys, &arena));
    arena_fini(&arena);
}
END_TEST

UNIT_MAIN("s3", a_refusal_by_openssl_is_found_before_signing, signatures_match_known_ones,
          only_a_complete_response_is_a_success,
          valid_keys_serve_during_a_renewal_and_after_its_failure)
