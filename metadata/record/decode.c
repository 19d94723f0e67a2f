/* Bytes to records. Everything here reads what others wrote: nothing is trusted, nothing asserted.
 */
#include "metadata/record/record.h"

#include "metadata/kafka/kafka.h"
#include "metadata/record/cause_proto.h"
#include "metadata/record/fields.h"
#include "metadata/record/frame.h"
#include "metadata/record/partition.h"
#include "metadata/record/proto.h"

/* What the functions below share: where memory comes from, and the sentence about the first thing
 * that is wrong. */
struct decoder {
    struct arena *arena;
    struct buf *why;
    bool bad;
};

static void complain(struct decoder *d, const char *what)
{
    if (!d->bad && d->why != NULL) {
        buf_put_str(d->why, what);
    }
    d->bad = true;
}

/* protobuf-c copies what it reads; the copies live in the arena. */
static void *arena_malloc(void *arena, size_t size)
{
    return arena_alloc(arena, size);
}

static void arena_nofree(void *arena, void *ptr)
{
    (void)arena;
    (void)ptr;
}

static struct slice slice_from(ProtobufCBinaryData b)
{
    return slice_of(b.data == NULL ? (const uint8_t *)"" : b.data, b.len);
}

static struct metadata_texts texts_from(struct decoder *d, const ProtobufCBinaryData *list,
                                        size_t count)
{
    struct slice *items = ARENA_ARRAY(d->arena, count, struct slice);
    for (size_t i = 0; i < count; i++) {
        items[i] = slice_from(list[i]);
    }
    return (struct metadata_texts){.items = items, .count = count};
}

static struct metadata_dirs dirs_from(struct decoder *d, ProtobufCBinaryData b)
{
    if (b.len % 16 != 0) {
        complain(d, "a list of 128-bit ids has a length that is not a multiple of 16");
        return (struct metadata_dirs){0};
    }
    size_t count = b.len / 16;
    struct uuid *items = ARENA_ARRAY(d->arena, count, struct uuid);
    for (size_t i = 0; i < count; i++) {
        items[i].hi = load_u64(b.data + 16 * i);
        items[i].lo = load_u64(b.data + 16 * i + 8);
    }
    return (struct metadata_dirs){.items = items, .count = count};
}

static struct uuid uuid_from(struct decoder *d, ProtobufCBinaryData b)
{
    if (b.len == 16) {
        return (struct uuid){load_u64(b.data), load_u64(b.data + 8)};
    }
    if (dirs_from(d, b).count > 1) {
        complain(d, "an id has more than 128 bits");
    }
    return UUID_ZERO;
}

/* An integer of 8 or 16 bits is a code or a level: not negative, unless its row has a range. */
static int64_t integer_from(struct decoder *d, const struct metadata_field *field, const void *from)
{
    size_t size = field->value.size;
    int64_t number = size == sizeof(int64_t) ? *(const int64_t *)from : *(const int32_t *)from;
    int64_t max = field->min < field->max ? field->max : size == 1 ? INT8_MAX : INT16_MAX;
    bool limited = field->min < field->max || size < sizeof(int32_t);
    if (limited && (number < field->min || number > max)) {
        complain(d, "a number is out of the range of its field");
    }
    return number;
}

static const struct metadata_since *since_from(struct decoder *d, const Craft__BrokerSince *m)
{
    if (m == NULL || m->cause == NULL) {
        return NULL;
    }
    struct metadata_since *since = ARENA_NEW(d->arena, struct metadata_since);
    since->timestamp_ms = m->timestamp_ms;
    since->cause = metadata_cause_read(m->cause);
    return since;
}

static void read_fields(struct decoder *d, const struct metadata_field *field,
                        const ProtobufCMessage *message, void *body);

static struct metadata_array elements_from(struct decoder *d,
                                           const struct metadata_element *element,
                                           ProtobufCMessage *const *list, size_t count)
{
    char *items = arena_array(d->arena, count, element->size);
    for (size_t i = 0; i < count; i++) {
        read_fields(d, element->fields, list[i], items + i * element->size);
    }
    return (struct metadata_array){items, count};
}

/* `count` is that of a repeated field. */
static void read_value(struct decoder *d, const struct metadata_field *field, const void *from,
                       size_t count, void *body)
{
    void *to = metadata_member_at(field->value, body);
    switch (field->kind) {
    case METADATA_FIELD_BOOL:
        *(bool *)to = *(const protobuf_c_boolean *)from;
        break;
    case METADATA_FIELD_INTEGER:
        metadata_member_set(field->value, body, integer_from(d, field, from));
        break;
    case METADATA_FIELD_PORT:
        if (*(const uint32_t *)from > UINT16_MAX) {
            complain(d, "a port is larger than 65535");
        }
        metadata_member_set(field->value, body, *(const uint32_t *)from);
        break;
    case METADATA_FIELD_DOUBLE:
        *(double *)to = *(const double *)from;
        break;
    case METADATA_FIELD_UUID:
        *(struct uuid *)to = uuid_from(d, *(const ProtobufCBinaryData *)from);
        break;
    case METADATA_FIELD_TEXT:
        *(struct slice *)to = slice_from(*(const ProtobufCBinaryData *)from);
        break;
    case METADATA_FIELD_SINCE:
        *(const struct metadata_since **)to = since_from(d, *(Craft__BrokerSince *const *)from);
        break;
    case METADATA_FIELD_IDS:
        *(struct metadata_ids *)to = (struct metadata_ids){*(int32_t *const *)from, count};
        break;
    case METADATA_FIELD_DIRS:
        *(struct metadata_dirs *)to = dirs_from(d, *(const ProtobufCBinaryData *)from);
        break;
    case METADATA_FIELD_TEXTS:
        *(struct metadata_texts *)to = texts_from(d, *(ProtobufCBinaryData *const *)from, count);
        break;
    case METADATA_FIELD_ENDPOINTS:
    case METADATA_FIELD_FEATURES:
        *(struct metadata_array *)to = elements_from(d, metadata_field_element(field),
                                                     *(ProtobufCMessage * *const *)from, count);
        break;
    }
}

static const ProtobufCMessage *nested_in(const ProtobufCMessage *message,
                                         const ProtobufCFieldDescriptor *proto)
{
    return *(ProtobufCMessage *const *)((const char *)message + proto->offset);
}

/* The head of proto/metadata.proto describes the two forms of a field that may be absent. */
static void read_field(struct decoder *d, const struct metadata_field *field,
                       const ProtobufCMessage *message, void *body)
{
    const ProtobufCFieldDescriptor *proto = metadata_proto_field(message->descriptor, field->proto);
    bool wrapped = field->has.size != 0 && proto->type == PROTOBUF_C_TYPE_MESSAGE;
    if (wrapped) {
        message = nested_in(message, proto);
        if (message == NULL) {
            return;
        }
        proto = &message->descriptor->fields[0];
    }
    const void *quantifier = (const char *)message + proto->quantifier_offset;
    bool present = (proto->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0 ||
                   *(const uint32_t *)quantifier == proto->id;
    metadata_field_set_has(field, body, wrapped || present);
    if (field->proto_absence) {
        metadata_member_set(field->value, body, !present);
    } else if (present) {
        size_t count = proto->label == PROTOBUF_C_LABEL_REPEATED ? *(const size_t *)quantifier : 0;
        read_value(d, field, (const char *)message + proto->offset, count, body);
    } else if (field->usual != 0) {
        metadata_member_set(field->value, body, field->usual);
    }
}

/* `body` is zeroed. */
static void read_fields(struct decoder *d, const struct metadata_field *field,
                        const ProtobufCMessage *message, void *body)
{
    for (; field->name != NULL; field++) {
        read_field(d, field, message, body);
    }
}

/* The message has no kind that this version knows. */
static enum err refuse_unknown(struct decoder *d, const Craft__MetadataRecord *m)
{
    if (m->base.n_unknown_fields == 0) {
        complain(d, "the message holds no record");
        return ERR_CORRUPT;
    }
    if (d->why != NULL) {
        buf_printf(d->why, "record kind %u is not known to this version; upgrade it",
                   m->base.unknown_fields[0].tag - 1);
    }
    return ERR_UNSUPPORTED;
}

static enum err read_message(struct decoder *d, const Craft__MetadataRecord *m,
                             struct metadata_record *out)
{
    if (m->kind_case == CRAFT__METADATA_RECORD__KIND__NOT_SET) {
        return refuse_unknown(d, m);
    }
    const ProtobufCFieldDescriptor *kind = metadata_proto_field(m->base.descriptor, m->kind_case);
    out->type = (enum metadata_record_type)(kind->id - 1);
    read_fields(d, metadata_record_fields(out->type), nested_in(&m->base, kind),
                metadata_record_body(out));
    return d->bad ? ERR_CORRUPT : ERR_NONE;
}

enum err metadata_record_decode(struct slice value, struct arena *arena,
                                struct metadata_record *out, struct buf *why)
{
    struct decoder d = {.arena = arena, .why = why};
    struct metadata_frame frame;
    *out = (struct metadata_record){.type = METADATA_RECORD_NO_OP};
    if (metadata_kafka_is(value)) {
        return metadata_kafka_decode(value, arena, out, why);
    }
    TRY(metadata_frame_open(value, &frame, why));
    if (slice_is_null(frame.record)) {
        return ERR_NONE;
    }
    if (metadata_partition_read(frame.record, arena, &out->partition)) {
        out->type = METADATA_RECORD_PARTITION;
        return ERR_NONE;
    }
    memset(out, 0, sizeof *out);
    out->type = METADATA_RECORD_NO_OP;
    ProtobufCAllocator allocator = {arena_malloc, arena_nofree, arena};
    const Craft__MetadataRecord *message =
        craft__metadata_record__unpack(&allocator, frame.record.len, frame.record.data);
    if (message == NULL) {
        complain(&d, "broken protobuf");
        return ERR_CORRUPT;
    }
    return read_message(&d, message, out);
}
