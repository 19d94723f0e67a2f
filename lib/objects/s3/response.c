/* See response.h. */
#include "objects/s3/response.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "objects/s3/xml.h"

enum {
    STATUS_OK = 200,
    STATUS_NO_CONTENT = 204,
    STATUS_PARTIAL = 206,
    STATUS_REDIRECT = 300,
    STATUS_BAD_REQUEST = 400,
    STATUS_NOT_ALLOWED = 405,
    STATUS_TIMEOUT = 408,
    STATUS_BAD_RANGE = 416,
    STATUS_TOO_MANY = 429,
    STATUS_SERVER_ERROR = 500,
    STATUS_NOT_IMPLEMENTED = 501,
};

struct reading {
    const struct objects_request *request;
    struct s3_call *call;
    struct objects_outcome *outcome;
    const struct s3_keys *keys;
    struct arena *arena;
    enum s3_advice advice;
    /* Of <Error>; empty if absent. */
    const char *code;
    const char *message;
    const char *details; /* of Google Cloud Storage */
    const char *region;
    /* Of a listing or a bulk delete. */
    const char *key;
    uint64_t size;
    const char *is_truncated;
    bool is_encoded;
    bool has_root;
};

static bool is(const char *text, const char *wanted)
{
    return text != NULL && strcmp(text, wanted) == 0;
}

static char *copy(const struct reading *r, const char *text)
{
    return arena_str(r->arena, slice_str(text));
}

/* ---- errors ---- */

#define CHECK_KEYS "check the access key (craft.remote.s3.credentials names its source)"
#define CHECK_REGION "check craft.remote.s3.region and craft.remote.s3.endpoint"

static const struct known_error {
    const char *code;
    enum err error;
    enum s3_advice advice;
    const char *hint;
} known_errors[] = {
    {"AccessDenied", ERR_CONFIG, S3_NO_ADVICE,
     "the keys need s3:GetObject, s3:PutObject, s3:DeleteObject and s3:ListBucket, and with "
     "SSE-KMS "
     "kms:GenerateDataKey and kms:Decrypt; a bucket policy may demand craft.remote.s3.sse"},
    {"AuthorizationHeaderMalformed", ERR_CONFIG, S3_WRONG_REGION, CHECK_REGION},
    {"BadDigest", ERR_IO, S3_NO_ADVICE, NULL},
    {"ExpiredToken", ERR_CONFIG, S3_KEYS_EXPIRED, "the temporary keys have expired"},
    {"IncompleteBody", ERR_IO, S3_NO_ADVICE, NULL},
    {"InvalidAccessKeyId", ERR_CONFIG, S3_KEYS_REJECTED, CHECK_KEYS},
    {"InvalidRegion", ERR_CONFIG, S3_WRONG_REGION, CHECK_REGION},
    {"InvalidRegionName", ERR_CONFIG, S3_WRONG_REGION, CHECK_REGION},
    {"InvalidToken", ERR_CONFIG, S3_KEYS_REJECTED, "check the session token"},
    {"KMS.ThrottlingException", ERR_IO, S3_NO_ADVICE, NULL},
    {"NoSuchBucket", ERR_CONFIG, S3_NO_ADVICE,
     "create the bucket, or check craft.remote.s3.bucket"},
    {"OperationAborted", ERR_IO, S3_NO_ADVICE, NULL},
    {"RequestTimeTooSkewed", ERR_CONFIG, S3_NO_ADVICE,
     "this machine's clock differs from the store's"},
    {"RequestTimeout", ERR_IO, S3_NO_ADVICE, NULL},
    {"SignatureDoesNotMatch", ERR_CONFIG, S3_KEYS_REJECTED,
     "the secret key is wrong, or a proxy changes requests"},
    {"SlowDown", ERR_IO, S3_NO_ADVICE, NULL},
    {"ThrottlingException", ERR_IO, S3_NO_ADVICE, NULL},
    {"TokenRefreshRequired", ERR_CONFIG, S3_KEYS_EXPIRED, "the temporary keys have expired"},
};

static struct known_error classify(const struct reading *r)
{
    for (size_t i = 0; i < ARRAY_LEN(known_errors); i++) {
        if (is(r->code, known_errors[i].code)) {
            return known_errors[i];
        }
    }
    int status = r->call->status;
    if (status >= STATUS_REDIRECT && status < STATUS_BAD_REQUEST) {
        return (struct known_error){.error = ERR_CONFIG,
                                    .hint = "redirects are not followed; " CHECK_REGION};
    }
    bool is_transient = status < STATUS_REDIRECT || status == STATUS_TIMEOUT ||
                        status == STATUS_TOO_MANY ||
                        (status >= STATUS_SERVER_ERROR && status != STATUS_NOT_IMPLEMENTED);
    return (struct known_error){
        .error = is_transient ? ERR_IO : ERR_CONFIG,
        .hint = r->code[0] == '\0' && status < STATUS_SERVER_ERROR
                    ? "this is not an S3 response; check craft.remote.s3.endpoint"
                    : NULL};
}

static bool shows_keys(const char *text, const struct s3_keys *keys)
{
    return strstr(text, keys->id) != NULL || strstr(text, keys->secret) != NULL ||
           (keys->token != NULL && strstr(text, keys->token) != NULL);
}

static void quote(const struct reading *r, const char *label, const char *text, struct buf *why)
{
    if (text != NULL && text[0] != '\0' && !shows_keys(text, r->keys)) {
        buf_printf(why, " (%s%.256s)", label, text);
    }
}

static void fail(struct reading *r)
{
    struct known_error known = classify(r);
    const char *region = s3_call_header(r->call, "x-amz-bucket-region");
    const char *date = s3_call_header(r->call, "date");
    region = region == NULL ? r->region : region;
    struct buf why = {0};
    buf_printf(&why, "HTTP %d%s%.64s", r->call->status, r->code[0] == '\0' ? "" : " ", r->code);
    quote(r, "", r->message, &why);
    quote(r, "", r->details, &why);
    if (known.hint != NULL) {
        buf_printf(&why, ": %s", known.hint);
    }
    if (known.hint != NULL && strstr(known.hint, CHECK_REGION) != NULL && region[0] != '\0') {
        buf_printf(&why, "; the bucket is in %.64s", region);
    }
    if (is(r->code, "RequestTimeTooSkewed") && date != NULL) {
        buf_printf(&why, ", which says %.64s", date);
    }
    quote(r, OBJECTS_REQUEST_ID, s3_call_header(r->call, "x-amz-request-id"), &why);
    quote(r, OBJECTS_REQUEST_ID, s3_call_header(r->call, "x-guploader-uploadid"), &why);
    objects_fail(r->outcome, known.error, "%.*s", SLICE_ARG(buf_slice(&why)));
    buf_fini(&why);
    r->advice = known.advice;
}

/* `path` is relative to <Error>. */
static void keep_error_field(struct reading *r, const char *path, const char *text)
{
    const char **field = is(path, "Code")      ? &r->code
                         : is(path, "Message") ? &r->message
                         : is(path, "Details") ? &r->details
                         : is(path, "Region")  ? &r->region
                                               : NULL;
    if (field != NULL) {
        *field = copy(r, text);
    }
}

static const char *below(const char *path, const char *parent)
{
    size_t len = strlen(parent);
    return strncmp(path, parent, len) == 0 && path[len] == '/' ? path + len + 1 : NULL;
}

static void on_error_element(void *arg, const char *path, const char *text)
{
    keep_error_field(arg, below(path, "Error"), text);
}

/* ---- the verbs; false: the response is no success ---- */

static bool read_put(struct reading *r)
{
    return r->call->status == STATUS_OK && s3_call_header(r->call, "etag") != NULL;
}

/* Fewer bytes than requested are right only at the end of the object. */
static bool has_requested_range(const struct reading *r)
{
    struct objects_range range = r->request->range;
    size_t len = r->call->response.len;
    const char *header = s3_call_header(r->call, "content-range");
    uint64_t end = range.position + len;
    const char *expected =
        arena_printf(r->arena, "bytes %" PRIu64 "-%" PRIu64 "/", range.position, end - 1);
    if (header == NULL || len > range.length || strncmp(header, expected, strlen(expected)) != 0) {
        return false;
    }
    return len == range.length || strtoull(header + strlen(expected), NULL, 10) == end;
}

static bool read_get(struct reading *r)
{
    struct s3_call *call = r->call;
    struct objects_range range = r->request->range;
    if (is(r->code, "NoSuchKey")) {
        objects_fail(r->outcome, ERR_NOT_FOUND, "NoSuchKey");
        return true;
    }
    if (call->status == STATUS_BAD_RANGE && range.length > 0) {
        return true; /* with no bytes */
    }
    if (call->status == STATUS_PARTIAL && range.length > 0) {
        if (!has_requested_range(r)) {
            objects_fail(r->outcome, ERR_IO, "the response has another range than was requested");
        }
    } else if (call->status != STATUS_OK || s3_call_header(call, "etag") == NULL) {
        return false;
    } else if (range.length > 0 && call->response.len > 0 &&
               (range.position > 0 || call->response.len > range.length)) {
        objects_fail(r->outcome, ERR_IO, "the server ignores the Range header");
    } else if (s3_call_header(call, "content-length") == NULL &&
               s3_call_header(call, "transfer-encoding") == NULL) {
        objects_fail(r->outcome, ERR_IO, "the response has no length, and may be incomplete");
    }
    r->outcome->body = call->response;
    call->response = (struct buf){0};
    return true;
}

/* In place. S3 encodes a space as '+'. */
static void decode_key(char *key)
{
    char *out = key;
    for (const char *c = key; *c != '\0'; c++) {
        if (*c == '%' && isxdigit((uint8_t)c[1]) && isxdigit((uint8_t)c[2]) &&
            strncmp(c, "%00", 3) != 0) {
            *out++ = (char)strtol((char[]){c[1], c[2], '\0'}, NULL, 16);
            c += 2;
        } else {
            *out++ = (char)(*c == '+' ? ' ' : *c);
        }
    }
    *out = '\0';
}

/* Marks an entry from <CommonPrefixes> until the keys are decoded. */
#define COMMON_PREFIX UINT64_MAX

static void add_listed(struct reading *r, const char *key, uint64_t size)
{
    if (key == NULL || !objects_add_entry(r->outcome, slice_str(key), size)) {
        objects_fail(r->outcome, ERR_IO, "the listing has an entry without a key, or too many");
    }
}

static void on_list_element(void *arg, const char *path, const char *text)
{
    struct reading *r = arg;
    r->has_root = is(path, "ListBucketResult");
    path = below(path, "ListBucketResult");
    if (is(path, "Contents/Key")) {
        r->key = copy(r, text);
    } else if (is(path, "Contents/Size")) {
        r->size = strtoull(text, NULL, 10) & INT64_MAX;
    } else if (is(path, "Contents")) {
        add_listed(r, r->key, r->size);
        r->key = NULL;
        r->size = 0;
    } else if (is(path, "CommonPrefixes/Prefix")) {
        add_listed(r, text, COMMON_PREFIX);
    } else if (is(path, "IsTruncated")) {
        r->is_truncated = copy(r, text);
    } else if (is(path, "NextContinuationToken")) {
        r->outcome->next_page = copy(r, text);
    } else if (is(path, "EncodingType")) {
        r->is_encoded = is(text, "url");
    }
}

/* Leaves out the empty objects by which consoles represent folders. */
static void finish_entries(const struct reading *r)
{
    struct objects_outcome *outcome = r->outcome;
    size_t kept = 0;
    for (size_t i = 0; i < outcome->count; i++) {
        char *key = copy(r, outcome->entries[i].key);
        uint64_t size = outcome->entries[i].size;
        if (r->is_encoded) {
            decode_key(key);
        }
        if (size == COMMON_PREFIX || (key[0] != '\0' && key[strlen(key) - 1] != '/')) {
            outcome->entries[kept++] =
                (struct objects_entry){key, size == COMMON_PREFIX ? 0 : size};
        }
    }
    outcome->count = kept;
}

static bool read_list(struct reading *r)
{
    struct objects_outcome *outcome = r->outcome;
    if (r->call->status != STATUS_OK ||
        !s3_xml_walk(buf_slice(&r->call->response), on_list_element, r) || !r->has_root) {
        return false;
    }
    finish_entries(r);
    if (is(r->is_truncated, "false")) {
        outcome->next_page = NULL;
    } else if (outcome->next_page == NULL || outcome->next_page[0] == '\0' ||
               is(r->request->page, outcome->next_page)) {
        objects_fail(outcome, ERR_IO,
                     "the listing is incomplete, and has no continuation token; the server must "
                     "support ListObjectsV2");
    }
    return true;
}

static void on_delete_element(void *arg, const char *path, const char *text)
{
    struct reading *r = arg;
    r->has_root = is(path, "DeleteResult");
    keep_error_field(r, below(path, "DeleteResult/Error"), text);
    if (is(path, "DeleteResult/Error")) {
        if (!is(r->code, "NoSuchKey") && r->outcome->error != ERR_CONFIG) {
            fail(r);
        }
        r->code = "";
        r->message = "";
        r->details = "";
    }
}

static bool read_delete(struct reading *r)
{
    int status = r->call->status;
    if (is(r->call->method, "DELETE")) {
        return status == STATUS_NO_CONTENT || is(r->code, "NoSuchKey") ||
               (status == STATUS_OK && r->call->response.len == 0);
    }
    if (status == STATUS_NOT_IMPLEMENTED || status == STATUS_NOT_ALLOWED ||
        is(r->code, "NotImplemented") || is(r->code, "InvalidArgument")) {
        r->advice = S3_NO_BULK_DELETE;
        return true;
    }
    return status == STATUS_OK &&
           s3_xml_walk(buf_slice(&r->call->response), on_delete_element, r) && r->has_root;
}

enum s3_advice s3_read_response(const struct objects_request *request, struct s3_call *call,
                                const struct s3_keys *keys)
{
    static bool (*const verbs[])(struct reading *) = {[OBJECTS_PUT] = read_put,
                                                      [OBJECTS_GET] = read_get,
                                                      [OBJECTS_LIST] = read_list,
                                                      [OBJECTS_DELETE] = read_delete};
    struct reading r = {.request = request,
                        .call = call,
                        .outcome = call->outcome,
                        .keys = keys,
                        .arena = &call->outcome->arena,
                        .code = "",
                        .message = "",
                        .details = "",
                        .region = ""};
    bool is_2xx = call->status < STATUS_REDIRECT;
    /* The body of an object may be anything, also an <Error>. */
    if (!is_2xx || request->verb != OBJECTS_GET) {
        (void)!s3_xml_walk(buf_slice(&call->response), on_error_element, &r);
    }
    if ((is_2xx && r.code[0] != '\0') || !verbs[request->verb](&r)) {
        fail(&r);
    }
    return r.advice;
}
