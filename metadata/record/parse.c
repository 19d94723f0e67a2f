/* Lines of metadata_record_print() back to records. */
#include <stdlib.h>

#include "base/text.h"
#include "metadata/record/cause_fields.h"
#include "metadata/record/quote.h"
#include "metadata/record/fields.h"

/* A list has no more; an image refuses long before. */
enum { LIST_MAX = 100000 };

struct parser {
    struct reader r;
    struct arena *arena;
};

static bool take(struct parser *p, char c)
{
    if (reader_left(&p->r) == 0 || *p->r.p != (uint8_t)c) {
        return false;
    }
    p->r.p++;
    return true;
}

static bool take_str(struct parser *p, const char *text)
{
    for (; *text != '\0'; text++) {
        if (!take(p, *text)) {
            return false;
        }
    }
    return true;
}

/* Letters, digits and '_': names of types and fields. */
static struct slice take_name(struct parser *p)
{
    const uint8_t *start = p->r.p;
    while (reader_left(&p->r) > 0 && ((*p->r.p >= 'a' && *p->r.p <= 'z') ||
                                      (*p->r.p >= 'A' && *p->r.p <= 'Z') || *p->r.p == '_')) {
        p->r.p++;
    }
    return slice_of(start, (size_t)(p->r.p - start));
}

static bool take_number(struct parser *p, int64_t low, int64_t high, int64_t *out)
{
    bool negative = take(p, '-');
    int64_t value = 0;
    int digits = 0;
    for (; reader_left(&p->r) > 0 && *p->r.p >= '0' && *p->r.p <= '9'; p->r.p++, digits++) {
        int64_t digit = *p->r.p - '0';
        if (__builtin_mul_overflow(value, 10, &value) ||
            __builtin_add_overflow(value, negative ? -digit : digit, &value)) {
            return false;
        }
    }
    *out = value;
    return digits > 0 && value >= low && value <= high;
}

static bool take_uuid(struct parser *p, struct uuid *out)
{
    size_t len = min_size(UUID_TEXT_LEN, reader_left(&p->r));
    if (!uuid_parse(slice_of(p->r.p, len), out)) {
        return false;
    }
    p->r.p += len;
    return true;
}

/* ---- lists: "[" item "," item … "]" ---- */

static bool take_id(struct parser *p, void *out)
{
    int64_t value;
    if (!take_number(p, INT32_MIN, INT32_MAX, &value)) {
        return false;
    }
    *(int32_t *)out = (int32_t)value;
    return true;
}

static bool take_dir(struct parser *p, void *out)
{
    return take_uuid(p, out);
}

static bool take_text(struct parser *p, void *out)
{
    return metadata_read_text(&p->r, p->arena, out);
}

static bool take_endpoint(struct parser *p, void *out)
{
    struct metadata_endpoint *e = out;
    int64_t port;
    int64_t protocol = METADATA_PLAINTEXT;
    if (!metadata_read_text(&p->r, p->arena, &e->name) || !take_str(p, "://") ||
        !metadata_read_text(&p->r, p->arena, &e->host) || !take(p, ':') ||
        !take_number(p, 0, UINT16_MAX, &port) ||
        (take(p, '/') && !take_number(p, INT16_MIN, INT16_MAX, &protocol))) {
        return false;
    }
    e->port = (uint16_t)port;
    e->security_protocol = (int16_t)protocol;
    return true;
}

static bool take_feature(struct parser *p, void *out)
{
    struct metadata_feature_range *f = out;
    int64_t low;
    int64_t high;
    if (!metadata_read_text(&p->r, p->arena, &f->name) || !take(p, ':') ||
        !take_number(p, INT16_MIN, INT16_MAX, &low) || !take(p, '-') ||
        !take_number(p, INT16_MIN, INT16_MAX, &high)) {
        return false;
    }
    f->min_version = (int16_t)low;
    f->max_version = (int16_t)high;
    return true;
}

/* The items are in the arena; an empty list has none. */
static bool take_list(struct parser *p, const struct metadata_field *field,
                      bool (*item)(struct parser *p, void *out), struct metadata_array *out)
{
    size_t size = metadata_field_element(field)->size;
    size_t cap = 0;
    char *list = NULL;
    size_t n = 0;
    if (!take(p, '[')) {
        return false;
    }
    for (bool more = !take(p, ']'); more; more = take(p, ',')) {
        if (n == cap) {
            cap = cap == 0 ? 4 : 2 * cap;
            char *larger = arena_array(p->arena, cap, size);
            if (n > 0) {
                memcpy(larger, list, n * size);
            }
            list = larger;
        }
        if (n == LIST_MAX || !item(p, list + n * size)) {
            return false;
        }
        n++;
    }
    *out = (struct metadata_array){list, n};
    return n == 0 || take(p, ']');
}

/* ---- values ---- */

static bool take_bytes(struct parser *p, struct slice *out)
{
    struct slice text;
    struct buf bytes = {0};
    bool good = metadata_read_text(&p->r, p->arena, &text) && !slice_is_null(text) &&
                text_take_base64(text, &bytes);
    *out = arena_take(p->arena, &bytes);
    return good;
}

static bool take_double(struct parser *p, double *out)
{
    char text[32];
    size_t len = 0;
    while (reader_left(&p->r) > len && p->r.p[len] != ' ' && len < sizeof text - 1) {
        text[len] = (char)p->r.p[len];
        len++;
    }
    text[len] = '\0';
    char *end;
    *out = strtod(text, &end);
    return len > 0 && end == text + len && reader_take(&p->r, len) != NULL;
}

static bool take_integer(struct parser *p, const struct metadata_field *field, void *body)
{
    bool is_port = field->kind == METADATA_FIELD_PORT;
    int64_t max = is_port ? UINT16_MAX : INT64_MAX >> (64 - 8 * field->value.size);
    int64_t number;
    if (!take_number(p, is_port ? 0 : -max - 1, max, &number)) {
        return false;
    }
    metadata_member_set(field->value, body, number);
    return true;
}

/* sinceMs=… cause=(…) */
static bool take_since(struct parser *p, const struct metadata_since **out)
{
    struct metadata_since *since = ARENA_NEW(p->arena, struct metadata_since);
    *out = since;
    return take_number(p, 0, INT64_MAX, &since->timestamp_ms) && take_str(p, " cause=") &&
           metadata_cause_parse_fields(&p->r, p->arena, &since->cause);
}

static bool take_into(struct parser *p, const struct metadata_field *field, void *body)
{
    void *at = metadata_member_at(field->value, body);
    switch (field->kind) {
    case METADATA_FIELD_BOOL:
        *(bool *)at = take_str(p, "true");
        return *(bool *)at || take_str(p, "false");
    case METADATA_FIELD_INTEGER:
    case METADATA_FIELD_PORT:
        return take_integer(p, field, body);
    case METADATA_FIELD_DOUBLE:
        return take_double(p, at);
    case METADATA_FIELD_TEXT:
        return field->binary ? take_bytes(p, at) : take_text(p, at);
    case METADATA_FIELD_TEXTS:
        return take_list(p, field, take_text, at);
    case METADATA_FIELD_UUID:
        return take_uuid(p, at);
    case METADATA_FIELD_IDS:
        return take_list(p, field, take_id, at);
    case METADATA_FIELD_DIRS:
        return take_list(p, field, take_dir, at);
    case METADATA_FIELD_ENDPOINTS:
        return take_list(p, field, take_endpoint, at);
    case METADATA_FIELD_FEATURES:
        return take_list(p, field, take_feature, at);
    case METADATA_FIELD_SINCE:
        return take_since(p, at);
    }
    UNREACHABLE();
}

static const char *name_of(const struct metadata_field *field)
{
    return field->kind == METADATA_FIELD_SINCE ? "sinceMs" : field->name;
}

/* ---- the line ---- */

static enum err refuse(struct buf *why, const char *what, struct slice about)
{
    if (why != NULL) {
        buf_printf(why, "%s \"%.*s\"", what, SLICE_ARG(about));
    }
    return ERR_MALFORMED;
}

static bool may_be_absent(const struct metadata_field *field)
{
    return field->has.size != 0 || field->shown != METADATA_SHOWN_ALWAYS ||
           field->kind == METADATA_FIELD_SINCE;
}

/* The fields come in the order of the table, so that a record has one line only. */
static enum err parse_fields(struct parser *p, struct metadata_record *out, struct buf *why)
{
    const struct metadata_field *field = metadata_record_fields(out->type);
    void *body = metadata_record_body(out);
    bool named = false;
    struct slice name = SLICE_NULL;
    for (; field->name != NULL; field++) {
        if (!named && reader_left(&p->r) > 0) {
            const uint8_t *start = p->r.p;
            if (!take(p, ' ') || (name = take_name(p)).len == 0 || !take(p, '=')) {
                return refuse(why, "no field NAME=VALUE at",
                              slice_of(start, (size_t)(p->r.end - start)));
            }
            named = true;
        }
        if (!named || !slice_eq_str(name, name_of(field))) {
            if (!may_be_absent(field)) {
                return refuse(why, "the field is missing", slice_str(field->name));
            }
            if (field->usual != 0) {
                metadata_member_set(field->value, body, field->usual);
            }
            continue;
        }
        named = false;
        const uint8_t *start = p->r.p;
        if (!take_into(p, field, body) || (reader_left(&p->r) > 0 && *p->r.p != ' ')) {
            return refuse(why, field->name, slice_of(start, (size_t)(p->r.end - start)));
        }
        metadata_field_set_has(field, body, true);
    }
    return named ? refuse(why, "no such field here", name)
           : reader_left(&p->r) > 0
               ? refuse(why, "text behind the last field", slice_of(p->r.p, reader_left(&p->r)))
               : ERR_NONE;
}

enum err metadata_record_parse(struct slice line, struct arena *arena, struct metadata_record *out,
                               struct buf *why)
{
    struct parser p = {.r = reader_of(line), .arena = arena};
    struct slice type = take_name(&p);
    memset(out, 0, sizeof *out);
    if (!metadata_record_type_parse(type, &out->type)) {
        return refuse(why, "no kind of record is called", type);
    }
    return parse_fields(&p, out, why);
}
