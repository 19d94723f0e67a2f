/* Fuzzing of what clients and browsers send inside their requests; fuzz_wire.c has the requests
 * themselves. Errors are fine. A crash is not, nor output that is not valid in its format. */
#include "base/crc32c.h"
#include "base/mem.h"
#include "base/text.h"
#include "broker/clients/otlp.h"
#include "broker/console/headers.h"
#include "broker/console/request_json.h"
#include "broker/group/consumer/consumer.h"
#include "broker/replica/ingest/inspect.h"
#include "decode/format.h"
#include "metadata/record/quote.h"
#include "tests/fuzz/targets.h"

static bool is_json(struct slice text)
{
    json_error_t error;
    json_t *json =
        json_loadb((const char *)text.data, text.len, JSON_DECODE_ANY | JSON_ALLOW_NUL, &error);
    bool is_valid = json != NULL || json_error_code(&error) == json_error_null_byte_in_key ||
                    json_error_code(&error) == json_error_stack_overflow; /* Jansson's limits */
    json_decref(json);
    return is_valid;
}

/* ---- Kafka's clients ---- */

static bool read_name(struct slice input, struct arena *arena)
{
    struct buf out = {0};
    struct slice again = SLICE_NULL;
    metadata_quote(&out, input);
    struct reader r = reader_of(buf_slice(&out));
    ASSERT(is_json(buf_slice(&out)));
    ASSERT(metadata_read_text(&r, arena, &again));
    ASSERT(slice_eq(again, input));
    buf_reset(&out);
    text_put_utf8(&out, input);
    ASSERT(text_is_utf8(text_truncate(buf_slice(&out), input.len)));
    buf_fini(&out);
    return true;
}

/* Copying touches every byte that the parser has handed out. */
static void copy_number(void *arena, const struct otlp_number *number)
{
    (void)arena_dup(arena, number->name);
    for (int i = 0; i < number->attributes_count; i++) {
        (void)arena_dup(arena, number->attributes[i].key);
        (void)arena_dup(arena, number->attributes[i].value);
    }
}

static bool read_otlp(struct slice input, struct arena *arena)
{
    return otlp_read(input, copy_number, arena) == ERR_NONE;
}

static bool read_subscription(struct slice input, struct arena *arena)
{
    struct wire_consumer_protocol_subscription subscription;
    if (consumer_read_subscription(input, arena, &subscription) != ERR_NONE) {
        return false;
    }
    struct group_set owned = consumer_owned_of(&subscription, ARENA_NEW(arena, struct group_shard));
    group_set_free(&owned);
    return true;
}

static bool read_assignment(struct slice input, struct arena *arena)
{
    struct group_set set;
    enum err e = consumer_read_assignment(input, ARENA_NEW(arena, struct group_shard), &set);
    ASSERT(e == ERR_NONE || !consumer_assignment_has_user_data(input));
    group_set_free(&set);
    return e == ERR_NONE;
}

/* Once as it is, and once with the right length and CRC, which mutations rarely have. */
static bool read_batch(struct slice input, struct arena *arena)
{
    enum { LENGTH_AT = 8, LENGTH_END = 12, CRC_AT = 17, CRC_END = 21 };
    (void)arena;
    struct batch_facts facts = {0};
    broker_inspect(input, true, NULL, &facts);
    if (input.len < CRC_END) {
        return false;
    }
    uint8_t *copy = memcpy(mem_alloc(input.len), input.data, input.len);
    store_u32(copy + LENGTH_AT, (uint32_t)(input.len - LENGTH_END));
    store_u32(copy + CRC_AT, crc32c(0, copy + CRC_END, input.len - CRC_END));
    broker_inspect(slice_of(copy, input.len), true, NULL, &facts);
    mem_free(copy);
    ASSERT(facts.form == ERR_NONE || facts.problem != NULL);
    return facts.is_open && facts.form == ERR_NONE;
}

static void put_batch(struct buf *out, enum wire_compression compression)
{
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    options.compression = compression;
    struct wire_builder builder;
    wire_builder_init(&builder, &options, out);
    for (int i = 0; i < 2; i++) {
        wire_builder_add(&builder, &(struct wire_record){.offset = i,
                                                         .key = slice_str("key"),
                                                         .value = slice_str("value")});
    }
    (void)wire_builder_finish(&builder);
}

static void put_plain_batch(struct buf *out)
{
    put_batch(out, WIRE_COMPRESSION_NONE);
}

static void put_lz4_batch(struct buf *out)
{
    put_batch(out, WIRE_COMPRESSION_LZ4);
}

/* ---- the console ---- */

static bool read_header(struct slice input, struct arena *arena)
{
    char *header = slice_dup_str(input);
    bool is_address = console_host_is_address(console_host_of(header));
    const char *token = arena_str(arena, console_cookie_find(header, "craft-1="));
    ASSERT(token == NULL || strchr(token, ';') == NULL);
    mem_free(header);
    return is_address || token != NULL;
}

/* The API's key and version, and JSON. */
static bool read_request(struct slice input, struct arena *arena)
{
    struct reader r = reader_of(input);
    int16_t api = reader_u8(&r);
    struct console_json_reader reader = {.version = reader_u8(&r), .arena = arena};
    if (wire_api(api) == NULL) {
        return false;
    }
    const struct wire_message *m = wire_request(api);
    json_t *json = json_loadb((const char *)r.p, reader_left(&r), JSON_ALLOW_NUL, NULL);
    void *body = wire_new(m, arena);
    struct buf bytes = {0};
    bool is_valid = console_read_json(&reader, m, json, body) == ERR_NONE &&
                    wire_encode(m, reader.version, body, &bytes) == ERR_NONE;
    ASSERT(!is_valid || wire_decode(m, reader.version, buf_slice(&bytes), arena, body) == ERR_NONE);
    buf_fini(&bytes);
    json_decref(json);
    return is_valid;
}

/* ---- records with a schema ---- */

struct format {
    void *(*parse)(const struct decode_file *files, size_t count, struct decode_output *out);
    void (*print)(void *schema, const char *payload, size_t len, struct decode_output *out);
    const char *text;
    void *schema;
};

static bool read_record(struct format *format, struct slice input)
{
    char json[1 << 14];
    struct decode_output out = {.json = fmemopen(json, sizeof json, "w")};
    if (format->schema == NULL) {
        format->schema = format->parse(&(struct decode_file){"root", format->text}, 1, &out);
        ASSERT(!decode_has_failed(&out));
    }
    format->print(format->schema, (const char *)input.data, input.len, &out);
    (void)fflush(out.json);
    size_t len = (size_t)ftell(out.json);
    bool is_valid = !decode_has_failed(&out) && len < sizeof json;
    ASSERT(!is_valid || is_json(slice_of(json, len)));
    (void)fclose(out.json);
    return is_valid;
}

/* clang-format off */
#define TEXT(...) #__VA_ARGS__

static struct format avro = {decode_avro_parse, decode_avro_print, TEXT(
    {"type": "record", "name": "R", "fields": [{"name": "a-b", "type": {"type": "array", "items": [
        "null", "boolean", "int", "long", "float", "double", "string", "bytes", "R",
        {"type": "map", "values": {"type": "array", "items": "null"}},
        {"type": "enum", "name": "E", "symbols": ["A"]},
        {"type": "fixed", "name": "F", "size": 2}]}}]}), NULL};

static struct format protobuf = {decode_protobuf_parse, decode_protobuf_print, TEXT(
    syntax = "proto2"; import "google/protobuf/any.proto"; import "google/protobuf/timestamp.proto";
    message M { optional string a = 1; map<bool, M> b = 2; optional google.protobuf.Any c = 3;
                optional google.protobuf.Timestamp d = 4; repeated double e = 5;
                oneof f { bytes g = 6; E h = 7; } optional Unknown i = 8; extensions 9;
                enum E { A = 1; } message N { required uint64 a = 1; } }
    extend M { repeated sint32 j = 9; }), NULL};
/* clang-format on */

static bool read_avro(struct slice input, struct arena *arena)
{
    (void)arena;
    return read_record(&avro, input);
}

static bool read_protobuf(struct slice input, struct arena *arena)
{
    (void)arena;
    return read_record(&protobuf, input);
}

/* clang-format off */
const struct fuzz_target fuzz_targets[] = {
    {"name", read_name, FUZZ_BYTES("m\xfcn \"注文\""), NULL},
    {"otlp", read_otlp, FUZZ_BYTES("\x0a\x27\x12\x25\x12\x23\x0a\x01m\x2a\x1e\x0a\x1c\x21zzzzzzzz"
                                   "\x3a\x08\x0a\x01k\x12\x03\x0a\x01v"
                                   "\x3a\x07\x0a\x01n\x12\x02\x18\x01"), NULL},
    {"subscription", read_subscription,
     FUZZ_BYTES("\0\1" "\0\0\0\1\0\1t" "\0\0\0\1u" "\0\0\0\1\0\1t\0\0\0\1\0\0\0\2"), NULL},
    {"assignment", read_assignment,
     FUZZ_BYTES("\0\1" "\0\0\0\1\0\1t\0\0\0\1\0\0\0\2" "\0\0\0\1u"), NULL},
    {"batch", read_batch, FUZZ_BYTES(""), put_plain_batch},
    {"lz4-batch", read_batch, FUZZ_BYTES(""), put_lz4_batch},
    {"host", read_header, FUZZ_BYTES("127.0.0.1:9644"), NULL},
    {"cookie", read_header, FUZZ_BYTES("a=b; craft-1=0123; c"), NULL},
    {"produce", read_request, FUZZ_BYTES("\0\x09" TEXT(
        {"Acks":-1,"TopicData":[{"Name":"t","PartitionData":[
            {"Records":{"key":null,"value":"v","headers":[["h","w"]]}}]}]})), NULL},
    {"create-topics", read_request, FUZZ_BYTES("\x13\x07" TEXT(
        {"validateOnly":true,"Topics":[{"Name":"t","Assignments":[{"BrokerIds":[1]}]}]})), NULL},
    {"avro", read_avro,
     FUZZ_BYTES("\x0c\x06\x01\x08zzzz\x0c\x02s\x10\0\x12\x02\x02k\x04\0\0\x14\0\0"), NULL},
    {"protobuf", read_protobuf,
     FUZZ_BYTES("\0\x0a\x01s\x12\x04\x08\x01\x12\0\x1a\x08\x0a\x02/M\x12\x02\x38\x01"
                "\x22\x02\x08\x01\x29zzzzzzzz\x32\x01z\x48\x03"), NULL},
};
/* clang-format on */
const size_t fuzz_target_count = ARRAY_LEN(fuzz_targets);
