/* See records.h. */
#include "broker/console/records.h"

#include "base/text.h"
#include "metadata/record/quote.h"
#include "proto/kafka/fetched.h"

/* ---- bytes ---- */

/* No control characters, but for the ends of lines and tabs. */
static bool is_text(struct slice s)
{
    for (size_t i = 0; i < s.len; i++) {
        uint8_t c = s.data[i];
        if ((c < 0x20 && c != '\t' && c != '\n' && c != '\r') || c == 0x7f) {
            return false;
        }
    }
    return text_is_utf8(s);
}

static void put_members(struct buf *out, struct slice s, bool as_text, size_t bytes_max)
{
    struct slice shown = slice_of(s.data, min_size(s.len, bytes_max / 4));
    if (as_text) {
        shown = text_truncate(s, bytes_max);
        buf_put_str(out, "\"text\":");
        metadata_quote(out, shown);
    } else {
        buf_put_str(out, "\"hex\":\"");
        text_put_hex(out, shown);
        buf_put_str(out, "\"");
    }
    if (shown.len < s.len) {
        buf_printf(out, ",\"bytes\":%zu", s.len);
    }
}

static void put_bytes(struct buf *out, struct slice s, size_t bytes_max)
{
    if (slice_is_null(s)) {
        buf_put_str(out, "null");
        return;
    }
    buf_put_str(out, "{");
    put_members(out, s, is_text(s), bytes_max);
    buf_put_str(out, "}");
}

/* ---- keys and values ---- */

struct field {
    struct slice raw;
    bool is_key;
    bool has_decoded; /* it is decoded when it is first needed */
    struct console_decoded decoded;
};

/* Null if it has no schema or cannot be decoded. */
static struct slice json_of(struct console_records *r, struct field *field)
{
    if (!field->has_decoded) {
        field->has_decoded = true;
        field->decoded = console_decode(&r->decoder, field->raw, field->is_key);
        r->undecoded += field->decoded.failed;
    }
    bool is_json = field->decoded.schema_id != 0 && !field->decoded.failed;
    return is_json ? buf_slice(&field->decoded.text) : SLICE_NULL;
}

static void put_field(struct console_records *r, struct field *field)
{
    struct slice json = json_of(r, field);
    if (field->decoded.schema_id == 0) {
        put_bytes(&r->out, field->raw, CONSOLE_SHOWN_BYTES_MAX);
        return;
    }
    bool failed = slice_is_null(json);
    buf_printf(&r->out, "{\"schema\":%" PRId32 ",", field->decoded.schema_id);
    put_members(&r->out, failed ? field->raw : json, !failed, CONSOLE_SHOWN_BYTES_MAX);
    if (failed) {
        buf_put_str(&r->out, ",\"undecoded\":");
        metadata_quote(&r->out, buf_slice(&field->decoded.text));
    }
    buf_put_str(&r->out, "}");
}

/* ---- searching ---- */

static bool contains(struct slice bytes, struct slice needle)
{
    return !slice_is_null(bytes) && memmem(bytes.data, bytes.len, needle.data, needle.len) != NULL;
}

static bool field_matches(struct console_records *r, struct field *field)
{
    bool (*matches)(struct slice, struct slice) = r->scope == CONSOLE_IS_KEY ? slice_eq : contains;
    return matches(field->raw, r->needle) || matches(json_of(r, field), r->needle);
}

/* Appends a header's name or value as the page shows it. Only a needle with "0x" looks at hex, or
 * short numbers would match many binary headers. */
static void put_searched(struct buf *line, struct slice s, bool wants_hex)
{
    if (slice_is_null(s)) {
        buf_put_str(line, "null");
    } else if (wants_hex && !is_text(s)) {
        buf_put_str(line, "0x");
        text_put_hex(line, slice_of(s.data, min_size(s.len, CONSOLE_HEADER_BYTES_MAX)));
    } else {
        buf_put_slice(line, s);
    }
}

static bool headers_match(const struct wire_record *record, struct slice needle)
{
    static const char *const separators[] = {": ", "="};
    struct reader r = reader_of(record->headers);
    struct buf line = {0};
    bool wants_hex = contains(needle, slice_str("0x"));
    bool is_found = false;
    for (int32_t i = 0; i < record->header_count && !is_found; i++) {
        struct wire_record_header header = wire_record_header_next(&r);
        for (size_t k = 0; k < ARRAY_LEN(separators); k++) {
            buf_reset(&line);
            put_searched(&line, header.key, wants_hex);
            buf_put_str(&line, separators[k]);
            put_searched(&line, header.value, wants_hex);
            is_found |= contains(buf_slice(&line), needle) || contains(header.value, needle);
        }
    }
    buf_fini(&line);
    return is_found;
}

static bool is_wanted(struct console_records *r, const struct wire_record *record,
                      struct field *key, struct field *value)
{
    bool all = r->scope == CONSOLE_IN_ALL;
    return slice_is_null(r->needle) ||
           ((all || r->scope == CONSOLE_IN_HEADERS) && headers_match(record, r->needle)) ||
           ((all || r->scope == CONSOLE_IN_KEY || r->scope == CONSOLE_IS_KEY) &&
            field_matches(r, key)) ||
           ((all || r->scope == CONSOLE_IN_VALUE) && field_matches(r, value));
}

/* ---- records ---- */

static void put_headers(struct buf *out, const struct wire_record *record)
{
    struct reader r = reader_of(record->headers);
    buf_put_str(out, ",\"headers\":[");
    for (int32_t i = 0; i < record->header_count && i < CONSOLE_HEADERS_MAX; i++) {
        struct wire_record_header header = wire_record_header_next(&r);
        buf_put_str(out, i == 0 ? "[" : ",[");
        put_bytes(out, header.key, CONSOLE_HEADER_BYTES_MAX);
        buf_put_str(out, ",");
        put_bytes(out, header.value, CONSOLE_HEADER_BYTES_MAX);
        buf_put_str(out, "]");
    }
    buf_put_str(out, "]");
    if (record->header_count > CONSOLE_HEADERS_MAX) {
        buf_printf(out, ",\"headerCount\":%" PRId32, record->header_count);
    }
}

static void take_record(struct console_records *r, const struct wire_record *record,
                        struct field *key, struct field *value)
{
    if (r->part == CONSOLE_RECORD) {
        buf_printf(&r->out, "%s{\"offset\":%" PRId64 ",\"ms\":%" PRId64 ",\"key\":",
                   r->count == 0 ? "" : ",", record->offset, record->timestamp);
        put_field(r, key);
        buf_put_str(&r->out, ",\"value\":");
        put_field(r, value);
        put_headers(&r->out, record);
        buf_put_str(&r->out, "}");
    } else {
        struct field *field = r->part == CONSOLE_KEY ? key : value;
        struct slice json = json_of(r, field);
        buf_put_slice(&r->out, slice_is_null(json) ? field->raw : json);
    }
    r->count++;
}

static bool is_full(const struct console_records *r)
{
    return r->count >= r->count_max || r->decoder.spent_ms >= CONSOLE_DECODE_MS ||
           (r->part == CONSOLE_RECORD && r->out.len >= CONSOLE_TOLD_BYTES_MAX);
}

bool console_records_are_enough(const struct console_records *r)
{
    return is_full(r) || r->next >= r->until || r->looked_at >= CONSOLE_LOOKED_AT_BYTES_MAX;
}

static bool visit(void *arg, const struct wire_batch *batch, const struct wire_record *record)
{
    (void)batch;
    struct console_records *r = arg;
    struct field key = {.raw = record->key, .is_key = true};
    struct field value = {.raw = record->value};
    if (is_wanted(r, record, &key, &value)) {
        take_record(r, record, &key, &value);
    }
    buf_fini(&key.decoded.text);
    buf_fini(&value.decoded.text);
    return !is_full(r);
}

enum err console_records_read(struct console_records *r,
                              const struct wire_fetch_response_responses_partitions *from)
{
    if (is_full(r)) {
        return ERR_NONE;
    }
    struct wire_fetched reader = {.position = &r->next,
                                  .until = r->until,
                                  .batch_bytes_max = CONSOLE_BATCH_BYTES_MAX,
                                  .bytes_max = CONSOLE_LOOKED_AT_BYTES_MAX,
                                  .bytes = r->looked_at,
                                  .each = visit,
                                  .arg = r};
    enum err e = wire_fetched_read(&reader, from);
    console_decoder_stop(&r->decoder);
    r->looked_at = reader.bytes;
    return e;
}
