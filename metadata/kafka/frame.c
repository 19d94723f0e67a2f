/* What stands around Kafka's messages: the frame in front, and tagged fields of ours at the end. */
#include "metadata/kafka/private.h"
#include "proto/kafka/tags.h"

struct kafka_head metadata_kafka_head(struct reader *r)
{
    struct kafka_head head = {.frame = reader_uvarint(r)};
    head.type = reader_uvarint(r);
    head.version = reader_uvarint(r);
    return head;
}

bool metadata_kafka_is(struct slice value)
{
    struct reader r = reader_of(value);
    struct kafka_head head = metadata_kafka_head(&r);
    return !r.bad && head.frame == KAFKA_FRAME_VERSION && head.type != METADATA_RECORD_NO_OP;
}

const struct wire_record_type *metadata_kafka_type(const struct kafka_head *head)
{
    return head->frame == KAFKA_FRAME_VERSION && head->type <= INT16_MAX
               ? wire_record_type_find(wire_metadata_records, (int16_t)head->type)
               : NULL;
}

/* Where the tagged fields of a value begin, at their count; its length when there are none. */
static size_t find_tags(struct slice value)
{
    struct reader r = reader_of(value);
    struct kafka_head head = metadata_kafka_head(&r);
    const struct wire_record_type *row = metadata_kafka_type(&head);
    size_t at;
    bool is_good =
        !r.bad && row != NULL && head.version <= (uint32_t)wire_version_max(row->value) &&
        wire_find_tags(row->value, (int16_t)head.version, slice_of(r.p, reader_left(&r)), &at) ==
            ERR_NONE;
    return is_good ? value.len - reader_left(&r) + at : value.len;
}

struct slice metadata_kafka_tag(struct slice value, uint32_t tag)
{
    size_t at = find_tags(value);
    struct reader r = reader_of(slice_of(value.data + at, value.len - at));
    uint32_t count = reader_uvarint(&r);
    for (uint32_t i = 0; i < count && !r.bad; i++) {
        uint32_t found = reader_uvarint(&r);
        struct slice field = reader_bytes(&r, reader_uvarint(&r));
        if (!r.bad && found == tag) {
            return field;
        }
    }
    return SLICE_NULL;
}

void metadata_kafka_tag_add(struct slice value, uint32_t tag, struct slice field, struct buf *out)
{
    size_t at = find_tags(value);
    ASSERT(at < value.len);
    struct reader r = reader_of(slice_of(value.data + at, value.len - at));
    uint32_t count = reader_uvarint(&r);
    buf_put(out, value.data, at);
    buf_put_uvarint(out, count + 1);
    buf_put(out, r.p, reader_left(&r));
    buf_put_uvarint(out, tag);
    buf_put_uvarint(out, (uint32_t)field.len);
    buf_put_slice(out, field);
}
