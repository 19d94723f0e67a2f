/* Every type of metadata record goes through kafka-dump-log and craft log dump. */
#include "cli/kafka/dump_log/tool.h"
#include "cli/logfiles/dump.h"
#include "tests/unit/metadata/any_record.h"
#include "tests/unit/unit.h"

enum { ROUNDS = 20 };

static void dump_as_kafka(const struct wire_record *record, struct buf *out)
{
    struct dump_log_text text = {0};
    ck_assert(dump_log_decode_metadata(record, &text));
    *out = text.payload;
}

static void dump_as_craft(const struct wire_record *record, struct buf *out)
{
    struct buf bytes = {0};
    struct wire_builder builder;
    struct wire_batch batch;
    wire_builder_init(&builder, &(struct wire_builder_options){WIRE_BUILDER_DEFAULTS}, &bytes);
    wire_builder_add(&builder, record);
    ck_assert_int_eq(wire_batch_parse(wire_builder_finish(&builder), &batch), ERR_NONE);
    struct cli cli = {.format = TABLE_JSON};
    struct dump dump = {.cli = &cli, .path = "test", .is_metadata = true};
    dump_records(&dump, &batch, 0);
    *out = dump.out;
    buf_fini(&bytes);
}

static void expect_from_both(const struct metadata_record *record, const char *text)
{
    struct buf value = {0};
    struct buf out[2];
    metadata_record_encode(record, &value);
    dump_as_kafka(&(struct wire_record){.value = buf_slice(&value)}, &out[0]);
    dump_as_craft(&(struct wire_record){.value = buf_slice(&value)}, &out[1]);
    for (size_t i = 0; i < ARRAY_LEN(out); i++) {
        unit_says(&out[i], text);
        buf_fini(&out[i]);
    }
    buf_fini(&value);
}

START_TEST(every_type_is_printed)
{
    struct drawing d = {0};
    prng_init(&d.rng, 1);
    for (enum metadata_record_type type = 0; type < INT16_MAX; type++) {
        for (int i = 0; i < ROUNDS && metadata_record_fields(type) != NULL; i++) {
            struct metadata_record record = any_record(&d, type, INT8_MAX);
            expect_from_both(&record, arena_printf(&d.arena, "\"type\":\"%s\"",
                                                   metadata_record_type_name(type)));
        }
    }
    arena_fini(&d.arena);
}
END_TEST

START_TEST(the_password_of_a_mirror_is_not)
{
    struct drawing d = {0};
    prng_init(&d.rng, 1);
    struct metadata_record record = any_record(&d, METADATA_RECORD_MIRROR, INT8_MAX);
    record.mirror.client_settings = slice_str("sasl.password=secret");
    expect_from_both(&record, "\"clientSettings\":\"(redacted)\"");
    arena_fini(&d.arena);
}
END_TEST

UNIT_MAIN("dump_types", every_type_is_printed, the_password_of_a_mirror_is_not)
