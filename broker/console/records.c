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

/* Not in the middle of a character. */
static struct slice cut_text(struct slice s, size_t bytes_max)
{
    size_t len = min_size(s.len, bytes_max);
    while (len < s.len && (s.data[len] & 0xc0) == 0x80) {
        len--;
    }
    return slice_of(s.data, len);
}

static void put_hex(struct buf *out, struct slice s)
{
    buf_put_str(out, "\"");
    for (size_t i = 0; i < s.len; i++) {
        buf_printf(out, "%02x", s.data[i]);
    }
    buf_put_str(out, "\"");
}

static void put_bytes(struct buf *out, struct slice s, size_t bytes_max)
{
    if (slice_is_null(s)) {
        buf_put_str(out, "null");
        return;
    }
    struct slice shown = slice_of(s.data, min_size(s.len, bytes_max / 4));
    if (is_text(s)) {
        shown = cut_text(s, bytes_max);
        buf_put_str(out, "{\"text\":");
        metadata_quote(out, shown);
    } else {
        buf_put_str(out, "{\"hex\":");
        put_hex(out, shown);
    }
    if (shown.len < s.len) {
        buf_printf(out, ",\"bytes\":%zu", s.len);
    }
    buf_put_str(out, "}");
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
}

static void put_record(struct buf *out, const struct wire_record *record)
{
    buf_printf(out, "{\"offset\":%" PRId64 ",\"ms\":%" PRId64 ",\"key\":", record->offset,
               record->timestamp);
    put_bytes(out, record->key, CONSOLE_SHOWN_BYTES_MAX);
    buf_put_str(out, ",\"value\":");
    put_bytes(out, record->value, CONSOLE_SHOWN_BYTES_MAX);
    put_headers(out, record);
    buf_put_str(out, "}");
}

static bool is_wanted(const struct console_records *r, const struct wire_record *record)
{
    return slice_is_null(r->needle) ||
           (!slice_is_null(record->key) &&
            memmem(record->key.data, record->key.len, r->needle.data, r->needle.len) != NULL);
}

static void take_record(struct console_records *r, const struct wire_record *record)
{
    if (r->part == CONSOLE_RECORD) {
        buf_put_str(&r->out, r->count == 0 ? "" : ",");
        put_record(&r->out, record);
    } else {
        buf_put_slice(&r->out, r->part == CONSOLE_KEY ? record->key : record->value);
    }
    r->count++;
}

static bool is_full(const struct console_records *r)
{
    return r->count >= r->count_max ||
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
    if (is_wanted(r, record)) {
        take_record(r, record);
    }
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
    r->looked_at = reader.bytes;
    return e;
}
