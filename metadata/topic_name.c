/* Topic names; see topic_name.h. */
#include "metadata/topic_name.h"

static bool is_legal(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '_' || c == '-';
}

enum err metadata_topic_name_check(struct slice name, struct arena *arena, struct slice *why)
{
    if (name.len == 0) {
        *why = slice_str(
            arena_printf(arena, "Topic name is invalid: the empty string is not allowed"));
        return ERR_INVALID_TOPIC_EXCEPTION;
    }
    if (slice_eq_str(name, ".") || slice_eq_str(name, "..")) {
        *why = slice_str(
            arena_printf(arena, "Topic name is invalid: '%.*s' is not allowed", SLICE_ARG(name)));
        return ERR_INVALID_TOPIC_EXCEPTION;
    }
    if (name.len > METADATA_TOPIC_NAME_BYTES_MAX) {
        *why = slice_str(arena_printf(
            arena, "Topic name is invalid: the length is %zu, the longest allowed is %d", name.len,
            METADATA_TOPIC_NAME_BYTES_MAX));
        return ERR_INVALID_TOPIC_EXCEPTION;
    }
    for (size_t i = 0; i < name.len; i++) {
        if (!is_legal(name.data[i])) {
            *why = slice_str(
                arena_printf(arena,
                             "Topic name is invalid: '%.*s' contains one or more characters "
                             "other than ASCII alphanumerics, '.', '_' and '-'",
                             SLICE_ARG(name)));
            return ERR_INVALID_TOPIC_EXCEPTION;
        }
    }
    return ERR_NONE;
}

bool metadata_topic_is_internal(struct slice name)
{
    return slice_eq_str(name, "__consumer_offsets") || slice_eq_str(name, "__transaction_state") ||
           slice_eq_str(name, "__share_group_state");
}
