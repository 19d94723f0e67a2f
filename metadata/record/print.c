/* Records as text: one line for people, which metadata_record_parse() reads back, and one JSON
 * object for programs. */
#include "base/text.h"
#include "metadata/record/cause_fields.h"
#include "metadata/record/quote.h"
#include "metadata/record/fields.h"
#include "metadata/record/redact.h"

/* Both forms come from one walk over the fields. */
struct printer {
    struct buf *out;
    bool json;
    bool first;
};

static void put_text(struct printer *p, struct slice s)
{
    if (slice_is_null(s)) {
        buf_put_str(p->out, "null");
    } else if (!p->json && metadata_is_word(s)) {
        buf_put_slice(p->out, s);
    } else {
        metadata_quote(p->out, s);
    }
}

static void put_name(struct printer *p, const char *name)
{
    if (p->json) {
        buf_printf(p->out, "%s\"%s\":", p->first ? "" : ",", name);
    } else {
        buf_printf(p->out, " %s=", name);
    }
    p->first = false;
}

static void put_number(struct printer *p, const char *name, int64_t value)
{
    put_name(p, name);
    buf_printf(p->out, "%" PRId64, value);
}

static void put_uuid(struct printer *p, struct uuid id)
{
    buf_printf(p->out, p->json ? "\"%s\"" : "%s", uuid_text(id).text);
}

/* What stands in the place of a secret is no Base64, and nobody reads it back as such. */
static void put_bytes(struct printer *p, struct slice s)
{
    buf_put_str(p->out, "\"");
    if (slice_eq_str(s, METADATA_REDACTED)) {
        buf_put_slice(p->out, s);
    } else {
        text_put_base64(p->out, s);
    }
    buf_put_str(p->out, "\"");
}

/* ---- lists ---- */

/* CONTROLLER://host:9093, and for what is not PLAINTEXT the number of its protocol: …:9093/1 */
static void put_endpoint(struct printer *p, const struct metadata_endpoint *e)
{
    put_text(p, e->name);
    buf_put_str(p->out, "://");
    put_text(p, e->host);
    buf_printf(p->out, ":%u", e->port);
    if (e->security_protocol != METADATA_PLAINTEXT) {
        buf_printf(p->out, "/%d", e->security_protocol);
    }
}

static void put_feature(struct printer *p, const struct metadata_feature_range *f)
{
    put_text(p, f->name);
    buf_printf(p->out, ":%d-%d", f->min_version, f->max_version);
}

static void put_fields(struct printer *p, const struct metadata_field *field, const void *body);

static void put_element(struct printer *p, const struct metadata_field *field, const void *at)
{
    if (field->kind == METADATA_FIELD_IDS) {
        buf_printf(p->out, "%" PRId32, *(const int32_t *)at);
    } else if (field->kind == METADATA_FIELD_DIRS) {
        put_uuid(p, *(const struct uuid *)at);
    } else if (field->kind == METADATA_FIELD_TEXTS) {
        put_text(p, *(const struct slice *)at);
    } else if (p->json) {
        struct printer inner = {.out = p->out, .json = true, .first = true};
        buf_put_str(p->out, "{");
        put_fields(&inner, metadata_field_element(field)->fields, at);
        buf_put_str(p->out, "}");
    } else if (field->kind == METADATA_FIELD_ENDPOINTS) {
        put_endpoint(p, at);
    } else {
        ASSERT(field->kind == METADATA_FIELD_FEATURES);
        put_feature(p, at);
    }
}

static void put_list(struct printer *p, const struct metadata_field *field,
                     const struct metadata_array *list)
{
    buf_put_str(p->out, "[");
    for (size_t i = 0; i < list->count; i++) {
        buf_put_str(p->out, i > 0 ? "," : "");
        put_element(p, field, list->items + i * metadata_field_element(field)->size);
    }
    buf_put_str(p->out, "]");
}

/* ---- fields ---- */

/* In the line, the cause is (name=value …) with the names of JSON. */
static void put_since(struct printer *p, const struct metadata_since *since)
{
    put_number(p, "sinceMs", since->timestamp_ms);
    put_name(p, "cause");
    if (p->json) {
        metadata_cause_print_json(&since->cause, p->out);
    } else {
        metadata_cause_print_fields(&since->cause, p->out);
    }
}

static bool is_shown(const struct printer *p, const struct metadata_field *field, const void *body)
{
    bool omits_default = field->kind == METADATA_FIELD_SINCE ||
                         field->shown == METADATA_SHOWN_IF_SAID ||
                         (field->shown == METADATA_SHOWN_IN_JSON && !p->json);
    return metadata_field_has(field, body) &&
           !(omits_default && metadata_field_is_default(field, body));
}

static void put_value(struct printer *p, const struct metadata_field *field, const void *body)
{
    const void *at = metadata_member_at(field->value, body);
    switch (field->kind) {
    case METADATA_FIELD_BOOL:
        buf_put_str(p->out, *(const bool *)at ? "true" : "false");
        break;
    case METADATA_FIELD_INTEGER:
        buf_printf(p->out, "%" PRId64, metadata_member_get(field->value, body));
        break;
    case METADATA_FIELD_PORT:
        buf_printf(p->out, "%u", *(const uint16_t *)at);
        break;
    case METADATA_FIELD_DOUBLE:
        buf_printf(p->out, "%.17g", *(const double *)at);
        break;
    case METADATA_FIELD_TEXT:
        (field->binary ? put_bytes : put_text)(p, *(const struct slice *)at);
        break;
    case METADATA_FIELD_UUID:
        put_uuid(p, *(const struct uuid *)at);
        break;
    case METADATA_FIELD_IDS:
    case METADATA_FIELD_DIRS:
    case METADATA_FIELD_TEXTS:
    case METADATA_FIELD_ENDPOINTS:
    case METADATA_FIELD_FEATURES:
        put_list(p, field, at);
        break;
    case METADATA_FIELD_SINCE:
        UNREACHABLE();
    }
}

static void put_fields(struct printer *p, const struct metadata_field *field, const void *body)
{
    ASSERT(field != NULL);
    for (; field->name != NULL; field++) {
        const void *at = metadata_member_at(field->value, body);
        if (!is_shown(p, field, body)) {
            continue;
        }
        if (field->kind == METADATA_FIELD_SINCE) {
            put_since(p, *(const struct metadata_since *const *)at);
        } else {
            put_name(p, field->name);
            put_value(p, field, body);
        }
    }
}

void metadata_record_print(const struct metadata_record *record, struct buf *out)
{
    struct printer p = {.out = out, .json = false, .first = true};
    buf_put_str(out, metadata_record_type_name(record->type));
    put_fields(&p, metadata_record_fields(record->type), metadata_record_body(record));
}

void metadata_record_print_json(const struct metadata_record *record, struct buf *out)
{
    struct printer p = {.out = out, .json = true, .first = true};
    buf_printf(out, "{\"type\":\"%s\",\"data\":{", metadata_record_type_name(record->type));
    put_fields(&p, metadata_record_fields(record->type), metadata_record_body(record));
    buf_put_str(out, "}}");
}

/* ---- differences ---- */

/* The value as in the line; empty if it is left out there. */
static void put_field(const struct metadata_field *field, const struct metadata_record *r,
                      struct buf *out)
{
    struct printer p = {.out = out, .json = false, .first = true};
    const void *body = metadata_record_body(r);
    const void *at = metadata_member_at(field->value, body);
    if (!is_shown(&p, field, body)) {
        return;
    }
    if (field->kind == METADATA_FIELD_SINCE) {
        const struct metadata_since *since = *(const struct metadata_since *const *)at;
        buf_printf(out, "%" PRId64 " ", since->timestamp_ms);
        metadata_cause_print_fields(&since->cause, out);
    } else {
        put_value(&p, field, body);
    }
}

void metadata_record_print_changes(const struct metadata_record *before,
                                   const struct metadata_record *after, struct buf *out)
{
    const struct metadata_record *either = before != NULL ? before : after;
    const struct metadata_field *field = metadata_record_fields(either->type);
    struct buf texts[2] = {{0}};
    for (; field->name != NULL; field++) {
        buf_reset(&texts[0]);
        buf_reset(&texts[1]);
        if (before != NULL) {
            put_field(field, before, &texts[0]);
        }
        if (after != NULL) {
            put_field(field, after, &texts[1]);
        }
        if (slice_eq(buf_slice(&texts[0]), buf_slice(&texts[1]))) {
            continue;
        }
        buf_printf(out, " %s=%.*s", field->name, SLICE_ARG(buf_slice(&texts[0])));
        if (before != NULL && after != NULL) {
            buf_put_str(out, " -> ");
        }
        buf_put_slice(out, buf_slice(&texts[1]));
    }
    buf_fini(&texts[1]);
    buf_fini(&texts[0]);
}
