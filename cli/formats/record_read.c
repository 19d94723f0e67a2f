/* JSON as records; see record_read.h. */
#include "cli/formats/record_read.h"

#include <jansson.h>

#include "base/text.h"

/* ---- bytes ---- */

/* Null, a string or {"base64": "…"}; what is missing is null. */
static bool read_bytes(const json_t *json, struct arena *arena, struct slice *out)
{
    *out = SLICE_NULL;
    if (json == NULL || json_is_null(json)) {
        return true;
    }
    const json_t *text = json_is_object(json) ? json_object_get(json, "base64") : json;
    if (!json_is_string(text)) {
        return false;
    }
    const char *chars = json_string_value(text);
    size_t len = json_string_length(text);
    struct buf bytes = {0};
    bool is_good = text == json || text_take_base64(slice_of(chars, len), &bytes);
    *out = arena_dup(arena, text == json ? slice_of(chars, len) : buf_slice(&bytes));
    buf_fini(&bytes);
    return is_good;
}

/* ---- records ---- */

static bool read_headers(const json_t *json, struct arena *arena, struct wire_record *out)
{
    struct buf bytes = {0};
    bool is_good = json == NULL || json_is_array(json);
    for (size_t i = 0; is_good && i < json_array_size(json); i++) {
        const json_t *pair = json_array_get(json, i);
        const json_t *key = json_object_get(pair, "key");
        struct slice value;
        is_good = json_is_string(key) && read_bytes(json_object_get(pair, "value"), arena, &value);
        if (is_good) {
            wire_record_header_put(
                &bytes, slice_of(json_string_value(key), json_string_length(key)), value);
            out->header_count++;
        }
    }
    out->headers = arena_take(arena, &bytes);
    return is_good;
}

/* A number that may be missing. */
static bool read_number(const json_t *json, int64_t max, int64_t *out)
{
    if (json == NULL) {
        return true;
    }
    *out = json_integer_value(json);
    return json_is_integer(json) && *out >= -1 && *out <= max;
}

static enum err refuse(struct buf *why, const char *what)
{
    buf_put_str(why, what);
    return ERR_INVALID_REQUEST;
}

/* Whether the object has a field that `consume` does not print. */
static bool has_unknown_field(const json_t *root)
{
    static const char *const known[] = {"topic",     "partition",     "offset",
                                        "timestamp", "timestampType", "key",
                                        "value",     "headers",       "deliveryCount"};
    size_t count = 0;
    for (size_t i = 0; i < ARRAY_LEN(known); i++) {
        count += json_object_get(root, known[i]) != NULL;
    }
    return count < json_object_size(root);
}

static enum err read_fields(const json_t *root, struct arena *arena, struct record_read *out,
                            struct buf *why)
{
    int64_t partition = -1;
    if (!json_is_object(root)) {
        return refuse(why, "is not a JSON object");
    }
    if (json_object_get(root, "value") == NULL && has_unknown_field(root)) {
        return refuse(why, "has unknown fields and no \"value\"; a tombstone is \"value\": null");
    }
    if (!read_bytes(json_object_get(root, "key"), arena, &out->record.key)) {
        return refuse(why, "has a \"key\" that is not a string, {\"base64\": \"…\"} or null");
    }
    if (!read_bytes(json_object_get(root, "value"), arena, &out->record.value)) {
        return refuse(why, "has a \"value\" that is not a string, {\"base64\": \"…\"} or null");
    }
    if (!read_headers(json_object_get(root, "headers"), arena, &out->record)) {
        return refuse(why, "has \"headers\" that are not an array of {\"key\": …, \"value\": …}");
    }
    if (!read_number(json_object_get(root, "timestamp"), INT64_MAX, &out->record.timestamp)) {
        return refuse(why, "has a \"timestamp\" that is not a number of milliseconds");
    }
    if (!read_number(json_object_get(root, "partition"), INT32_MAX, &partition)) {
        return refuse(why, "has a \"partition\" that is not a number");
    }
    out->partition = (int32_t)partition;
    return ERR_NONE;
}

enum err record_read_json(struct slice line, struct arena *arena, struct record_read *out,
                          struct buf *why)
{
    *out = (struct record_read){.record = {.timestamp = -1}, .partition = -1};
    json_error_t error;
    line = text_skip_mark(line); /* files that were joined have some inside */
    json_t *root = json_loadb((const char *)line.data, line.len,
                              JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &error);
    if (root == NULL) {
        buf_printf(why, "is not valid JSON: %s (column %d)", error.text, error.column);
        return ERR_INVALID_REQUEST;
    }
    enum err e = read_fields(root, arena, out, why);
    json_decref(root);
    return e;
}
