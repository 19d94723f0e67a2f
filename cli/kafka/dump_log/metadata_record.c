/* Our records as Kafka's tools show them; see metadata_record.h. */
#include "cli/kafka/dump_log/metadata_record.h"

#include "metadata/kafka/kafka.h"
#include "metadata/record/redact.h"

enum { REGISTER_BROKER_VERSION = 3 };

/* The lowest version that leaves nothing out. */
static int16_t find_version(const struct wire_message *m, const void *value)
{
    struct buf bytes = {0};
    int16_t version = wire_version_min(m);
    while (wire_encode(m, version, value, &bytes) != ERR_NONE) {
        ASSERT(version < wire_version_max(m));
        version++;
    }
    buf_fini(&bytes);
    return version;
}

struct kafka_record kafka_record_of(const struct metadata_record *record, struct arena *arena)
{
    struct kafka_record out = {
        .type = wire_record_type_find(wire_metadata_records, (int16_t)record->type)};
    ASSERT(out.type != NULL);
    out.value = wire_new(out.type->value, arena);
    metadata_kafka_fill(record, arena, out.value);
    out.version = find_version(out.type->value, out.value);
    if (record->type == METADATA_RECORD_REGISTER_BROKER) {
        out.version = (int16_t)max_i64(out.version, REGISTER_BROKER_VERSION);
    }
    return out;
}

/* Kafka prints the secrets of settings; who passes a dump on should not. */
static void redact(const struct kafka_record *record)
{
    struct wire_config_record *config = record->value;
    if (record->type->value == &wire_msg_config_record && !slice_is_null(config->value) &&
        metadata_config_is_sensitive(config->resource_type, config->name)) {
        config->value = slice_str(METADATA_REDACTED);
    }
}

void kafka_record_print(const struct kafka_record *record, struct buf *out)
{
    buf_printf(out, "{\"type\":\"%s\",\"version\":%d,\"data\":", record->type->name,
               record->version);
    redact(record);
    wire_print_json(record->type->value, record->version, record->value, out);
    buf_put_str(out, "}");
}
