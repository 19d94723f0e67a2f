/* Fuzzing of S3's responses and of profile files. The first byte chooses the verb and the status,
 * and the first line is a header. Bytes above 0xe0 stand for the words that the readers look for.
 *
 * Errors are fine. A crash is not, nor more bytes or keys than were requested. */
#include "objects/s3/profile.h"
#include "objects/s3/response.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { FIRST_WORD = 0xe0 };

/* clang-format off */
static const char *const words[] = {
    "<ListBucketResult>", "</ListBucketResult>", "<Contents><Key>", "</Key></Contents>",
    "<CommonPrefixes><Prefix>", "</Prefix></CommonPrefixes>", "<IsTruncated>false</IsTruncated>",
    "<NextContinuationToken>", "</NextContinuationToken>", "<EncodingType>url</EncodingType>",
    "<DeleteResult>", "</DeleteResult>", "<Error><Code>", "</Code></Error>", "NoSuchKey",
    "Content-Range: bytes 0-", "ETag:", "[default]", "aws_access_key_id"};
/* clang-format on */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const int statuses[] = {200, 204, 206, 301, 403, 404, 416, 503};
    if (size == 0) {
        return 0;
    }
    struct objects_request request = {
        .verb = data[0] % 4, .range = {0, (data[0] & 0x20) != 0 ? 4 : 0}, .page = "p"};
    struct objects_outcome outcome = {0};
    struct s3_call call = {.method = (data[0] & 0x40) != 0 ? "POST" : "DELETE",
                           .outcome = &outcome,
                           .status = statuses[data[0] / 4 % ARRAY_LEN(statuses)]};
    struct buf *into = &call.response_headers;
    for (size_t i = 1; i < size; i++) {
        if (data[i] == '\n' && into != &call.response) {
            into = &call.response;
        } else if (data[i] >= FIRST_WORD && data[i] < FIRST_WORD + ARRAY_LEN(words)) {
            buf_put_str(into, words[data[i] - FIRST_WORD]);
        } else {
            buf_put_u8(into, data[i]);
        }
    }
    buf_put_u8(&call.response_headers, 0);
    struct s3_keys keys;
    (void)s3_profile_parse(buf_slice(&call.response), "default", &keys, &outcome.arena);
    (void)s3_read_response(&request, &call, &(struct s3_keys){"id", "secret", "token"});
    if (outcome.error == ERR_NONE) {
        ASSERT(outcome.count <= OBJECTS_KEYS_MAX);
        ASSERT(request.range.length == 0 || outcome.body.len <= request.range.length);
    }
    s3_call_fini(&call);
    objects_outcome_reset(&outcome);
    return 0;
}
