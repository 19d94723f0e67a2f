/* Kafka requests from JSON; see request_json.h. */
#include "broker/console/request_json.h"

#include "proto/kafka/batch.h"
#include "proto/kafka/field.h"

static enum err read_text(const json_t *json, struct arena *arena, struct slice *out)
{
    if (json_is_string(json)) {
        *out = arena_dup(arena, slice_of(json_string_value(json), json_string_length(json)));
        return ERR_NONE;
    }
    *out = SLICE_NULL;
    return json_is_null(json) ? ERR_NONE : ERR_INVALID_REQUEST;
}

static enum err read_headers(const json_t *json, struct arena *arena, struct wire_record *record)
{
    struct buf encoded = {0};
    bool valid = json == NULL || json_is_array(json);
    for (size_t i = 0; valid && i < json_array_size(json); i++) {
        const json_t *pair = json_array_get(json, i);
        struct wire_record_header header;
        valid = read_text(json_array_get(pair, 0), arena, &header.key) == ERR_NONE &&
                read_text(json_array_get(pair, 1), arena, &header.value) == ERR_NONE &&
                !slice_is_null(header.key);
        if (valid) {
            wire_record_header_put(&encoded, header.key, header.value);
            record->header_count++;
        }
    }
    record->headers = arena_dup(arena, buf_slice(&encoded));
    buf_fini(&encoded);
    return valid ? ERR_NONE : ERR_INVALID_REQUEST;
}

static enum err read_record(const struct console_json_reader *reader, const json_t *json,
                            struct slice *out)
{
    struct wire_record record = {.timestamp = reader->now_ms};
    TRY(read_text(json_object_get(json, "key"), reader->arena, &record.key));
    TRY(read_text(json_object_get(json, "value"), reader->arena, &record.value));
    TRY(read_headers(json_object_get(json, "headers"), reader->arena, &record));
    struct buf batch = {0};
    struct wire_builder builder;
    wire_builder_init(&builder, &(struct wire_builder_options){WIRE_BUILDER_DEFAULTS}, &batch);
    wire_builder_add(&builder, &record);
    *out = arena_dup(reader->arena, wire_builder_finish(&builder));
    buf_fini(&batch);
    return ERR_NONE;
}

static enum err read_integer(const json_t *json, enum wire_type type, void *out)
{
    int64_t value = json_integer_value(json);
    bool fits = true;
    if (type == WIRE_INT8) {
        fits = (*(int8_t *)out = (int8_t)value) == value;
    } else if (type == WIRE_INT16) {
        fits = (*(int16_t *)out = (int16_t)value) == value;
    } else if (type == WIRE_INT32) {
        fits = (*(int32_t *)out = (int32_t)value) == value;
    } else {
        *(int64_t *)out = value;
    }
    return json_is_integer(json) && fits ? ERR_NONE : ERR_INVALID_REQUEST;
}

static enum err read_scalar(const struct console_json_reader *reader, enum wire_type type,
                            const json_t *json, void *out)
{
    switch (type) {
    case WIRE_BOOL:
        *(bool *)out = json_is_true(json);
        return json_is_boolean(json) ? ERR_NONE : ERR_INVALID_REQUEST;
    case WIRE_INT8:
    case WIRE_INT16:
    case WIRE_INT32:
    case WIRE_INT64:
        return read_integer(json, type, out);
    case WIRE_STRING:
        return read_text(json, reader->arena, out);
    case WIRE_RECORDS:
        return read_record(reader, json, out);
    case WIRE_UINT16:
    case WIRE_FLOAT64:
    case WIRE_UUID:
    case WIRE_BYTES:
    case WIRE_STRUCT:
        break; /* no request of the console has these outside of an array of structures */
    }
    return ERR_INVALID_REQUEST;
}

/* The recursion follows the schema, which is a few levels deep. */
static enum err read_array(struct console_json_reader *reader, const struct wire_message *message,
                           const char *name, json_t *json, void *out)
{
    if (!json_is_array(json)) {
        wire_field_set_list(message, out, name, NULL, -1);
        return json_is_null(json) ? ERR_NONE : ERR_INVALID_REQUEST;
    }
    enum wire_type type = wire_field_type(message, name);
    size_t size = wire_field_size(message, name);
    size_t count = json_array_size(json);
    char *items = ARENA_ARRAY(reader->arena, (count + 1) * size, char);
    wire_field_set_list(message, out, name, items, (int32_t)count);
    for (size_t i = 0; i < count; i++) {
        if (type == WIRE_STRUCT) {
            const struct wire_message *nested = wire_field_items(message, name);
            wire_init(nested, items + i * size);
            TRY(console_read_json(reader, nested, json_array_get(json, i), items + i * size));
        } else {
            TRY(read_scalar(reader, type, json_array_get(json, i), items + i * size));
        }
    }
    return ERR_NONE;
}

enum err console_read_json(struct console_json_reader *reader, const struct wire_message *message,
                           json_t *json, void *out)
{
    if (!json_is_object(json)) {
        return ERR_INVALID_REQUEST;
    }
    for (void *at = json_object_iter(json); at != NULL; at = json_object_iter_next(json, at)) {
        const char *name = reader->field = json_object_iter_key(at);
        json_t *value = json_object_iter_value(at);
        if (name[0] == '\0' || !wire_field_has(message, name, reader->version)) {
            return ERR_INVALID_REQUEST;
        }
        if (wire_field_is_list(message, name)) {
            TRY(read_array(reader, message, name, value, out));
        } else {
            TRY(read_scalar(reader, wire_field_type(message, name), value,
                            wire_field_at(message, out, name)));
        }
    }
    return ERR_NONE;
}
