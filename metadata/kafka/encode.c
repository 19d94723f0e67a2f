/* A record of ours becomes a value in Kafka's encoding.
 *
 * Record versions follow metadata.version, as in Kafka. What Kafka lacks (the cause of a batch, the
 * time of a broker's last state change, a partition's former ELR) goes into tagged fields from 100
 * on, which Kafka skips. The record that raises craft.metadata.encoding is the last in this
 * encoding. */
#include "metadata/kafka/private.h"
#include "metadata/features/levels.h"

/* The versions that Apache Kafka writes, from which metadata.version on, newest first. All other
 * records have version 0. */
static const struct {
    enum metadata_record_type type;
    int16_t since;
    int16_t version;
} versions[] = {
    {METADATA_RECORD_REGISTER_BROKER, METADATA_LEVEL_4_3_IV0, 4},
    {METADATA_RECORD_REGISTER_BROKER, METADATA_LEVEL_3_7_IV2, 3},
    {METADATA_RECORD_REGISTER_BROKER, METADATA_LEVEL_3_4_IV0, 2},
    {METADATA_RECORD_REGISTER_BROKER, 0, 1},
    {METADATA_RECORD_PARTITION, METADATA_LEVEL_4_0_IV1, 2},
    {METADATA_RECORD_PARTITION, METADATA_LEVEL_3_7_IV2, 1},
    {METADATA_RECORD_PARTITION_CHANGE, METADATA_LEVEL_4_0_IV1, 2},
    {METADATA_RECORD_PARTITION_CHANGE, METADATA_LEVEL_3_7_IV2, 1},
    {METADATA_RECORD_BROKER_REGISTRATION_CHANGE, METADATA_LEVEL_4_3_IV0, 3},
    {METADATA_RECORD_BROKER_REGISTRATION_CHANGE, METADATA_LEVEL_3_7_IV2, 2},
    {METADATA_RECORD_BROKER_REGISTRATION_CHANGE, 0, 1},
};

static int16_t version_at(enum metadata_record_type type, int16_t level)
{
    for (size_t i = 0; i < ARRAY_LEN(versions); i++) {
        if (versions[i].type == type && level >= versions[i].since) {
            return versions[i].version;
        }
    }
    return 0;
}

/* We leave directories out that are all unassigned; for Kafka that would mean those of a migration
 * from ZooKeeper. */
static void say_directories(struct wire_partition_record *m, struct arena *arena)
{
    if (m->directories_count == 0 && m->replicas_count > 0) {
        m->directories = ARENA_ARRAY(arena, (size_t)m->replicas_count, struct uuid);
        m->directories_count = m->replicas_count;
        for (int32_t i = 0; i < m->replicas_count; i++) {
            m->directories[i] = METADATA_DIR_UNASSIGNED;
        }
    }
}

static void add_since(const struct metadata_since *since, struct buf *out)
{
    struct buf plain = {0};
    struct buf field = {0};
    buf_put_slice(&plain, buf_slice(out));
    buf_put_i64(&field, since->timestamp_ms);
    metadata_cause_encode(&since->cause, &field);
    buf_reset(out);
    metadata_kafka_tag_add(buf_slice(&plain), METADATA_KAFKA_SINCE_TAG, buf_slice(&field), out);
    buf_fini(&field);
    buf_fini(&plain);
}

static enum err encode(const struct metadata_record *record, int16_t level, struct arena *arena,
                       struct buf *out)
{
    const struct wire_record_type *row =
        wire_record_type_find(wire_metadata_records, (int16_t)record->type);
    int16_t version = version_at(record->type, level);
    void *message = wire_new(row->value, arena);
    metadata_kafka_fill(record, arena, message);
    if (record->type == METADATA_RECORD_PARTITION && level >= METADATA_LEVEL_3_7_IV2) {
        say_directories(message, arena);
    }
    buf_put_uvarint(out, KAFKA_FRAME_VERSION);
    buf_put_uvarint(out, (uint32_t)record->type);
    buf_put_uvarint(out, (uint32_t)version);
    return wire_encode(row->value, version, message, out);
}

enum err metadata_kafka_encode(const struct metadata_record *record, int16_t level, struct buf *out)
{
    struct arena arena = {0};
    struct buf value = {0};
    enum err e = encode(record, level, &arena, &value);
    ASSERT(e != ERR_UNSUPPORTED_VERSION);
    if (e == ERR_NONE && record->type == METADATA_RECORD_REGISTER_BROKER &&
        record->register_broker.since != NULL) {
        add_since(record->register_broker.since, &value);
    }
    if (e == ERR_NONE) {
        buf_put_slice(out, buf_slice(&value));
    }
    buf_fini(&value);
    arena_fini(&arena);
    return e;
}
