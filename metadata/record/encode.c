/* Records to bytes: the frame and the protobuf message in it. The tables of fields.h say where a
 * value is, and protobuf-c's descriptors where it goes. */
#include "metadata/record/cause_proto.h"
#include "metadata/record/fields.h"
#include "metadata/record/frame.h"
#include "metadata/record/proto.h"

/* Borrows; protobuf-c only reads what it packs, though its structures are not const. */
static ProtobufCBinaryData bytes_of(struct slice s)
{
    return (ProtobufCBinaryData){.len = s.len, .data = (uint8_t *)s.data};
}

static ProtobufCBinaryData dirs_of(struct metadata_dirs dirs, struct arena *arena)
{
    uint8_t *data = arena_array(arena, dirs.count, 16);
    for (size_t i = 0; i < dirs.count; i++) {
        store_u64(data + 16 * i, dirs.items[i].hi);
        store_u64(data + 16 * i + 8, dirs.items[i].lo);
    }
    return (ProtobufCBinaryData){.len = 16 * dirs.count, .data = data};
}

static ProtobufCBinaryData *texts_of(struct metadata_texts from, struct arena *arena)
{
    ProtobufCBinaryData *list = ARENA_ARRAY(arena, from.count, ProtobufCBinaryData);
    for (size_t i = 0; i < from.count; i++) {
        list[i] = bytes_of(from.items[i]);
    }
    return list;
}

static void *message_new(const ProtobufCMessageDescriptor *descriptor, struct arena *arena)
{
    void *message = arena_alloc(arena, descriptor->sizeof_message);
    protobuf_c_message_init(descriptor, message);
    return message;
}

static Craft__BrokerSince *since_of(const struct metadata_since *from, struct arena *arena)
{
    if (from == NULL) {
        return NULL;
    }
    Craft__BrokerSince *since = message_new(&craft__broker_since__descriptor, arena);
    since->timestamp_ms = from->timestamp_ms;
    since->cause = ARENA_NEW(arena, Craft__Cause);
    metadata_cause_fill(&from->cause, since->cause);
    return since;
}

static ProtobufCMessage *message_of(const struct metadata_field *field, const void *body,
                                    const ProtobufCMessageDescriptor *descriptor,
                                    struct arena *arena);

static ProtobufCMessage **messages_of(const struct metadata_element *element,
                                      const struct metadata_array *from,
                                      const ProtobufCMessageDescriptor *descriptor,
                                      struct arena *arena)
{
    ProtobufCMessage **list = ARENA_ARRAY(arena, from->count, ProtobufCMessage *);
    for (size_t i = 0; i < from->count; i++) {
        list[i] = message_of(element->fields, from->items + i * element->size, descriptor, arena);
    }
    return list;
}

static void fill_value(const struct metadata_field *field, const void *body,
                       const ProtobufCFieldDescriptor *proto, struct arena *arena, void *to)
{
    const void *from = metadata_member_at(field->value, body);
    switch (field->kind) {
    case METADATA_FIELD_BOOL:
    case METADATA_FIELD_INTEGER:
    case METADATA_FIELD_DOUBLE:
        if (field->value.size == sizeof(int64_t)) {
            memcpy(to, from, sizeof(int64_t));
        } else {
            *(int32_t *)to = (int32_t)metadata_member_get(field->value, body);
        }
        break;
    case METADATA_FIELD_PORT:
        *(uint32_t *)to = *(const uint16_t *)from;
        break;
    case METADATA_FIELD_UUID:
        *(ProtobufCBinaryData *)to = dirs_of((struct metadata_dirs){from, 1}, arena);
        break;
    case METADATA_FIELD_TEXT:
        *(ProtobufCBinaryData *)to = bytes_of(*(const struct slice *)from);
        break;
    case METADATA_FIELD_SINCE:
        *(Craft__BrokerSince **)to = since_of(*(const struct metadata_since *const *)from, arena);
        break;
    case METADATA_FIELD_IDS:
        *(const int32_t **)to = ((const struct metadata_ids *)from)->items;
        break;
    case METADATA_FIELD_DIRS:
        *(ProtobufCBinaryData *)to = dirs_of(*(const struct metadata_dirs *)from, arena);
        break;
    case METADATA_FIELD_TEXTS:
        *(ProtobufCBinaryData **)to = texts_of(*(const struct metadata_texts *)from, arena);
        break;
    case METADATA_FIELD_ENDPOINTS:
    case METADATA_FIELD_FEATURES:
        *(ProtobufCMessage ***)to =
            messages_of(metadata_field_element(field), from, proto->descriptor, arena);
        break;
    }
}

/* The head of proto/metadata.proto describes the two forms of a field that may be absent. */
static void fill_field(const struct metadata_field *field, const void *body,
                       const ProtobufCFieldDescriptor *proto, struct arena *arena, char *message)
{
    const void *from = metadata_member_at(field->value, body);
    if (field->has.size != 0 && proto->type == PROTOBUF_C_TYPE_MESSAGE) {
        ProtobufCMessage *wrapper = message_new(proto->descriptor, arena);
        *(ProtobufCMessage **)(message + proto->offset) = wrapper;
        message = (char *)wrapper;
        proto = &wrapper->descriptor->fields[0];
    }
    void *quantifier = message + proto->quantifier_offset;
    if (field->proto_absence) {
        *(uint32_t *)quantifier = *(const bool *)from ? 0 : proto->id;
        return;
    }
    if (proto->label == PROTOBUF_C_LABEL_REPEATED) {
        *(size_t *)quantifier = ((const struct metadata_array *)from)->count;
    } else if ((proto->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0) {
        bool absent =
            (field->nullable || field->has.size == 0) && metadata_field_is_default(field, body);
        *(uint32_t *)quantifier = absent ? 0 : proto->id;
    }
    fill_value(field, body, proto, arena, message + proto->offset);
}

static ProtobufCMessage *message_of(const struct metadata_field *field, const void *body,
                                    const ProtobufCMessageDescriptor *descriptor,
                                    struct arena *arena)
{
    void *message = message_new(descriptor, arena);
    for (; field->name != NULL; field++) {
        if (metadata_field_has(field, body)) {
            fill_field(field, body, metadata_proto_field(descriptor, field->proto), arena, message);
        }
    }
    return message;
}

/* A MetadataRecord. Its descriptor is narrowed to the one kind that is set: protobuf-c would visit
 * all the others twice. */
static struct slice pack(const struct metadata_record *record, struct arena *arena)
{
    ProtobufCMessageDescriptor narrowed = craft__metadata_record__descriptor;
    const ProtobufCFieldDescriptor *kind = metadata_proto_field(&narrowed, record->type + 1);
    narrowed.fields = kind;
    narrowed.n_fields = 1;
    Craft__MetadataRecord message = {.base = PROTOBUF_C_MESSAGE_INIT(&narrowed),
                                     .kind_case = kind->id};
    ProtobufCMessage *inner = message_of(metadata_record_fields(record->type),
                                         metadata_record_body(record), kind->descriptor, arena);
    memcpy((char *)&message + kind->offset, &inner, sizeof inner);
    size_t size = protobuf_c_message_get_packed_size(&message.base);
    uint8_t *bytes = arena_alloc(arena, size);
    size_t packed = protobuf_c_message_pack(&message.base, bytes);
    ASSERT(packed == size);
    return slice_of(bytes, size);
}

void metadata_record_encode(const struct metadata_record *record, struct buf *out)
{
    struct arena arena = {0};
    struct metadata_frame frame = {0};
    if (record->type != METADATA_RECORD_NO_OP) {
        frame.record = pack(record, &arena);
    }
    metadata_frame_put(&frame, out);
    arena_fini(&arena);
}
