/* See bearer_client.h. */
#include "security/sasl/bearer_client.h"

#include <jansson.h>

#include "base/text.h"

/* A token is put into a message as it is: what could end it there is none (RFC 6750). */
static bool is_token(struct slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] <= ' ' || text.data[i] >= 0x7f) {
            return false;
        }
    }
    return text.len > 0;
}

static enum err take_token(struct slice text, struct arena *arena, struct bearer_grant *out,
                           struct buf *why)
{
    if (!is_token(text)) {
        buf_put_str(why, "there is no token in it");
        return ERR_MALFORMED;
    }
    out->token = arena_dup(arena, text);
    return ERR_NONE;
}

enum err bearer_answer_read(struct slice json, struct arena *arena, struct bearer_grant *out,
                            struct buf *why)
{
    json_error_t error;
    json_t *root = json_loadb((const char *)json.data, json.len, JSON_REJECT_DUPLICATES, &error);
    const json_t *token = json_object_get(root, "access_token");
    double seconds = json_number_value(json_object_get(root, "expires_in"));
    *out = (struct bearer_grant){.token = SLICE_NULL};
    enum err e =
        take_token(slice_of(json_string_value(token), json_string_length(token)), arena, out, why);
    if (seconds > 0 && seconds < 1e9) {
        out->lifetime_ms = (int64_t)(seconds * 1000);
    }
    json_decref(root);
    return e;
}

enum err bearer_file_read(struct slice text, struct arena *arena, struct bearer_grant *out,
                          struct buf *why)
{
    *out = (struct bearer_grant){.token = SLICE_NULL};
    return take_token(text_strip_controls(text), arena, out, why);
}
