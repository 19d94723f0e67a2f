/* Converts metadata records between craft's encoding and Apache Kafka's, for adapter/Encoding.java.
 *
 * Standard input and output carry record values, each after its size as a big-endian int32. A value
 * comes back in the other encoding. Exit status 1: a value was invalid. */
#include "metadata/features/levels.h"
#include "metadata/kafka/kafka.h"

#include <stdio.h>

static bool read_value(struct buf *value)
{
    uint8_t size[sizeof(uint32_t)];
    buf_reset(value);
    return fread(size, sizeof size, 1, stdin) == 1 &&
           fread(buf_extend(value, load_u32(size)), load_u32(size), 1, stdin) == 1;
}

static enum err recode(struct slice value, struct arena *arena, struct buf *out)
{
    struct metadata_record record;
    TRY(metadata_record_decode(value, arena, &record, NULL));
    if (metadata_kafka_is(value)) {
        metadata_record_encode(&record, out);
        return ERR_NONE;
    }
    if (record.type >= METADATA_RECORD_ARCHIVE) {
        record.type = METADATA_RECORD_NO_OP; /* Kafka has no such record. */
    }
    return metadata_kafka_encode(&record, METADATA_LEVEL_4_3_IV0, out);
}

static bool write_value(const struct buf *value)
{
    uint8_t size[sizeof(uint32_t)];
    store_u32(size, (uint32_t)value->len);
    return fwrite(size, sizeof size, 1, stdout) == 1 &&
           fwrite(value->data, value->len, 1, stdout) == 1 && fflush(stdout) == 0;
}

int main(void)
{
    struct arena arena = {0};
    struct buf in = {0};
    struct buf out = {0};
    bool ok = true;
    while (ok && read_value(&in)) {
        ok = recode(buf_slice(&in), &arena, &out) == ERR_NONE && write_value(&out);
        buf_reset(&out);
        arena_reset(&arena);
    }
    buf_fini(&out);
    buf_fini(&in);
    arena_fini(&arena);
    return ok ? 0 : 1;
}
