/* Records as text; see record_print.h. */
#include "cli/formats/record_print.h"

#include "base/text.h"

/* ---- JSON ---- */

json_t *record_json_bytes(struct slice bytes)
{
    if (slice_is_null(bytes) || text_is_utf8(bytes)) {
        return table_json_text(bytes);
    }
    struct buf text = {0};
    text_put_base64(&text, bytes);
    json_t *json = json_pack("{s:o}", "base64", table_json_text(buf_slice(&text)));
    buf_fini(&text);
    return json;
}

json_t *record_json_headers(const struct wire_record *record)
{
    json_t *list = json_array();
    struct reader r = reader_of(record->headers);
    for (int32_t i = 0; i < record->header_count; i++) {
        struct wire_record_header header = wire_record_header_next(&r);
        json_array_append_new(list, json_pack("{s:o, s:o}", "key", table_json_text(header.key),
                                              "value", record_json_bytes(header.value)));
    }
    return list;
}

static void print_json(const struct puller_record *found, struct buf *out)
{
    const struct wire_record *record = &found->record;
    json_t *object =
        json_pack("{s:o, s:i, s:o, s:o, s:s, s:o, s:o, s:o}", "topic",
                  table_json_text(found->topic), "partition", found->partition, "offset",
                  json_integer(record->offset), "timestamp", json_integer(record->timestamp),
                  "timestampType", found->is_append_time ? "LogAppendTime" : "CreateTime", "key",
                  record_json_bytes(record->key), "value", record_json_bytes(record->value),
                  "headers", record_json_headers(record));
    if (found->delivery_count > 0) {
        json_object_set_new(object, "deliveryCount", json_integer(found->delivery_count));
    }
    table_put_json(object, out);
}

/* ---- the others ---- */

void record_print_head(const struct record_format *format, struct buf *out)
{
    if (format->format == TABLE_TSV) {
        buf_put_str(out, "partition\toffset\ttimestamp\tkey\tvalue\ttopic\n");
    }
}

static void print_tsv(const struct puller_record *found, struct buf *out)
{
    buf_printf(out, "%" PRId32 "\t%" PRId64 "\t%" PRId64 "\t", found->partition,
               found->record.offset, found->record.timestamp);
    table_put_escaped(out, found->record.key);
    buf_put_str(out, "\t");
    table_put_escaped(out, found->record.value);
    buf_put_str(out, "\t");
    table_put_escaped(out, found->topic);
    buf_put_str(out, "\n");
}

static void print_text(const struct record_format *format, struct slice bytes, struct buf *out)
{
    buf_put_slice(out, slice_is_null(bytes) ? format->null_text : bytes);
}

static void print_for_people(const struct record_format *format, const struct puller_record *found,
                             struct buf *out)
{
    if (format->print != NULL) {
        record_template_print(format->print, found, out);
        return;
    }
    if (!slice_is_null(format->key_separator)) {
        print_text(format, found->record.key, out);
        buf_put_slice(out, format->key_separator);
    }
    print_text(format, found->record.value, out);
    buf_put_str(out, "\n");
}

void record_print(const struct record_format *format, const struct puller_record *record,
                  struct buf *out)
{
    switch (format->format) {
    case TABLE_JSON:
        print_json(record, out);
        break;
    case TABLE_TSV:
        print_tsv(record, out);
        break;
    case TABLE_FOR_PEOPLE:
        print_for_people(format, record, out);
        break;
    }
}
