/* Avro, read by Apache's libavro. Its own JSON writer is not used: that wraps unions in objects,
 * ends strings at a NUL, and rejects NaN. */
#include "decode/format.h"

#include <avro.h>
#include <float.h>
#include <inttypes.h>
#include <jansson.h>
#include <math.h>
#include <stdbool.h>
#include <string.h>

#include "decode/response.h"

static void check(int result)
{
    if (result != 0) {
        decode_fail(DECODE_BAD_RECORD, avro_strerror());
    }
}

/* Reading needs no defaults, and libavro rejects one with a NUL, such as a decimal's zero. */
static void remove_defaults(json_t *json)
{
    json_object_del(json, "default");
    for (void *at = json_object_iter(json); at != NULL; at = json_object_iter_next(json, at)) {
        remove_defaults(json_object_iter_value(at));
    }
    for (size_t i = 0; i < json_array_size(json); i++) {
        remove_defaults(json_array_get(json, i));
    }
}

/* libavro resolves names only within one schema, so the files become the branches of a union. */
void *decode_avro_parse(const struct decode_file *files, size_t count)
{
    json_t *branches = json_array();
    for (size_t i = 0; i < count; i++) {
        json_error_t error;
        json_t *branch = json_loads(files[i].text, JSON_DECODE_ANY | JSON_ALLOW_NUL, &error);
        if (branch == NULL) {
            decode_fail(DECODE_BAD_SCHEMA, error.text);
        }
        remove_defaults(branch);
        json_array_append_new(branches, branch);
    }
    const char *text = json_dumps(branches, JSON_COMPACT);
    json_decref(branches);
    avro_schema_t schema = NULL;
    avro_value_iface_t *class = NULL;
    if (text != NULL && avro_schema_from_json_length(text, strlen(text), &schema) == 0) {
        class = avro_generic_class_from_schema(schema);
    }
    if (class == NULL) {
        decode_fail(DECODE_BAD_SCHEMA, avro_strerror());
    }
    return class;
}

/* ---- JSON ---- */

static void print_value(const avro_value_t *value, FILE *out);

static void print_string(const char *text, size_t len, FILE *out)
{
    json_t *json = json_stringn(text, len);
    if (json == NULL) {
        decode_fail(DECODE_BAD_RECORD, "a string is not UTF-8");
    }
    json_dumpf(json, out, JSON_ENCODE_ANY);
    json_decref(json);
}

static void print_bytes(const uint8_t *bytes, size_t len, FILE *out)
{
    fputs("\"0x", out);
    for (size_t i = 0; i < len; i++) {
        fprintf(out, "%02x", bytes[i]);
    }
    fputc('"', out);
}

/* With as many digits as it takes to read the same number back. */
static void print_real(double real, bool is_float, FILE *out)
{
    if (!isfinite(real)) {
        fputs(isnan(real) ? "\"NaN\"" : real < 0 ? "\"-Infinity\"" : "\"Infinity\"", out);
        return;
    }
    char text[40];
    for (int digits = is_float ? FLT_DIG : DBL_DIG; digits <= DBL_DECIMAL_DIG; digits++) {
        snprintf(text, sizeof text, "%.*g", digits, real);
        if ((is_float ? strtof(text, NULL) : strtod(text, NULL)) == real) {
            break;
        }
    }
    fputs(text, out);
}

static void print_enum(const avro_value_t *value, FILE *out)
{
    int index = 0;
    check(avro_value_get_enum(value, &index));
    avro_schema_t schema = avro_value_get_schema(value);
    if (index < 0 || index >= avro_schema_enum_number_of_symbols(schema)) {
        decode_fail(DECODE_BAD_RECORD, "an enum has no such symbol");
    }
    const char *symbol = avro_schema_enum_get(schema, index);
    print_string(symbol, strlen(symbol), out);
}

static void print_children(const avro_value_t *value, bool named, FILE *out)
{
    size_t count = 0;
    check(avro_value_get_size(value, &count));
    fputc(named ? '{' : '[', out);
    for (size_t i = 0; i < count && !ferror(out); i++) {
        avro_value_t child = {0};
        const char *name = "";
        check(avro_value_get_by_index(value, i, &child, &name));
        fputs(i == 0 ? "" : ",", out);
        if (named) {
            print_string(name, strlen(name), out);
            fputc(':', out);
        }
        print_value(&child, out);
    }
    fputc(named ? '}' : ']', out);
}

static void print_value(const avro_value_t *value, FILE *out)
{
    union {
        avro_value_t branch;
        int32_t int32;
        int64_t int64;
        float single;
        double real;
        const char *text;
        const void *bytes;
    } as = {0};
    size_t size = 0;
    switch ((int)avro_value_get_type(value)) { /* the enum differs between releases */
    case AVRO_NULL:
        fputs("null", out);
        return;
    case AVRO_BOOLEAN:
        check(avro_value_get_boolean(value, &as.int32));
        fputs(as.int32 != 0 ? "true" : "false", out);
        return;
    case AVRO_INT32:
        check(avro_value_get_int(value, &as.int32));
        fprintf(out, "%" PRId32, as.int32);
        return;
    case AVRO_INT64:
        check(avro_value_get_long(value, &as.int64));
        fprintf(out, "%" PRId64, as.int64);
        return;
    case AVRO_FLOAT:
        check(avro_value_get_float(value, &as.single));
        print_real(as.single, true, out);
        return;
    case AVRO_DOUBLE:
        check(avro_value_get_double(value, &as.real));
        print_real(as.real, false, out);
        return;
    case AVRO_STRING:
        check(avro_value_get_string(value, &as.text, &size));
        print_string(as.text, size - 1, out); /* the size counts a final NUL */
        return;
    case AVRO_BYTES:
        check(avro_value_get_bytes(value, &as.bytes, &size));
        print_bytes(as.bytes, size, out);
        return;
    case AVRO_FIXED:
        check(avro_value_get_fixed(value, &as.bytes, &size));
        print_bytes(as.bytes, size, out);
        return;
    case AVRO_ENUM:
        print_enum(value, out);
        return;
    case AVRO_ARRAY:
        print_children(value, false, out);
        return;
    case AVRO_MAP:
    case AVRO_RECORD:
        print_children(value, true, out);
        return;
    case AVRO_UNION:
        check(avro_value_get_current_branch(value, &as.branch));
        print_value(&as.branch, out);
        return;
    default:
        decode_fail(DECODE_BAD_SCHEMA, "an unknown type");
    }
}

void decode_avro_print(void *schema, const char *payload, size_t len, FILE *out)
{
    avro_value_t files;
    avro_value_t value = {0};
    check(avro_generic_value_new(schema, &files));
    int last = (int)avro_schema_union_size(avro_value_get_schema(&files)) - 1;
    check(avro_value_set_branch(&files, last, &value));
    if (avro_value_get_type(&value) == AVRO_BYTES) { /* serializers write these without a length */
        print_bytes((const uint8_t *)payload, len, out);
    } else {
        avro_reader_t reader = avro_reader_memory(payload, (int64_t)len);
        check(avro_value_read(reader, &value));
        if (avro_skip(reader, 1) == 0) {
            decode_fail(DECODE_BAD_RECORD, "bytes remain after the value");
        }
        avro_reader_free(reader);
        print_value(&value, out);
    }
    avro_value_decref(&files);
}
