/* Between our records and Kafka's messages, by the tables of metadata/record/fields.h. */
#include "metadata/kafka/private.h"
#include "metadata/record/fields.h"

/* Types that we read but do not write. */
enum { FENCE_BROKER = 7, UNFENCE_BROKER = 8 };

/* Kafka has a list of named parts where struct metadata_quota_entity has members. */
static const struct {
    const char *type;
    size_t offset;
} quota_parts[] = {{"user", offsetof(struct metadata_quota_entity, user)},
                   {"client-id", offsetof(struct metadata_quota_entity, client_id)},
                   {"ip", offsetof(struct metadata_quota_entity, ip)}};

/* An array of a message is a pointer followed by a count, which is -1 for null. */
static int32_t *count_of(const struct metadata_field *field, const void *message)
{
    return (int32_t *)((char *)metadata_member_at(field->kafka, message) + sizeof(void *));
}

/* ---- to Kafka's message ---- */

static void write_fields(const struct metadata_field *field, const void *body, struct arena *arena,
                         void *message);

static void write_list(const struct metadata_field *field, const void *body, struct arena *arena,
                       void *message)
{
    const struct metadata_array *list = metadata_member_at(field->value, body);
    if (list->count == 0 && field->has.size == 0) {
        return; /* the schema's default stays: empty or null */
    }
    const struct metadata_element *element = metadata_field_element(field);
    const char *items = list->items;
    if (element->fields != NULL) {
        char *converted = arena_array(arena, list->count, element->kafka_size);
        for (size_t i = 0; i < list->count; i++) {
            write_fields(element->fields, items + i * element->size, arena,
                         converted + i * element->kafka_size);
        }
        items = converted;
    }
    memcpy(metadata_member_at(field->kafka, message), &items, sizeof items);
    *count_of(field, message) = (int32_t)list->count;
}

static void write_fields(const struct metadata_field *field, const void *body, struct arena *arena,
                         void *message)
{
    for (; field->name != NULL; field++) {
        if (field->kafka.size == 0 || !metadata_field_has(field, body)) {
            continue;
        }
        if (metadata_field_is_list(field)) {
            write_list(field, body, arena, message);
        } else if (field->kind == METADATA_FIELD_INTEGER) {
            metadata_member_set(field->kafka, message, metadata_member_get(field->value, body));
        } else {
            memcpy(metadata_member_at(field->kafka, message),
                   metadata_member_at(field->value, body), field->kafka.size);
        }
    }
}

static void write_entity(const struct metadata_quota_entity *entity, struct arena *arena,
                         struct wire_client_quota_record *m)
{
    m->entity = wire_new_array(&wire_msg_client_quota_record_entity, arena, ARRAY_LEN(quota_parts));
    for (size_t i = 0; i < ARRAY_LEN(quota_parts); i++) {
        const struct metadata_quota_part *part =
            (const void *)((const char *)entity + quota_parts[i].offset);
        if (part->is_set) {
            m->entity[m->entity_count++] = (struct wire_client_quota_record_entity){
                slice_str(quota_parts[i].type), part->name};
        }
    }
}

void metadata_kafka_fill(const struct metadata_record *record, struct arena *arena, void *message)
{
    write_fields(metadata_record_fields(record->type), metadata_record_body(record), arena,
                 message);
    if (record->type == METADATA_RECORD_CLIENT_QUOTA) {
        write_entity(&record->client_quota.entity, arena, message);
    }
}

/* ---- from Kafka's message ---- */

static bool read_fields(const struct metadata_field *field, const void *message,
                        struct arena *arena, void *body);

static bool read_list(const struct metadata_field *field, const void *message, struct arena *arena,
                      void *body)
{
    int32_t count = *count_of(field, message);
    metadata_field_set_has(field, body, field->kafka_not_null ? count > 0 : count >= 0);
    if (count <= 0) {
        return true;
    }
    const struct metadata_element *element = metadata_field_element(field);
    struct metadata_array *list = metadata_member_at(field->value, body);
    memcpy(&list->items, metadata_member_at(field->kafka, message), sizeof list->items);
    list->count = (size_t)count;
    if (element->fields != NULL) {
        char *converted = arena_array(arena, list->count, element->size);
        for (size_t i = 0; i < list->count; i++) {
            if (!read_fields(element->fields, list->items + i * element->kafka_size, arena,
                             converted + i * element->size)) {
                return false;
            }
        }
        list->items = converted;
    }
    return true;
}

static bool read_fields(const struct metadata_field *field, const void *message,
                        struct arena *arena, void *body)
{
    bool valid = true;
    for (; valid && field->name != NULL; field++) {
        if (field->kafka.size == 0) {
            continue;
        }
        if (metadata_field_is_list(field)) {
            valid = read_list(field, message, arena, body);
        } else if (field->kind == METADATA_FIELD_INTEGER) {
            int64_t number = metadata_member_get(field->kafka, message);
            metadata_member_set(field->value, body, number);
            valid = field->min == field->max || number == field->usual ||
                    (number >= field->min && number <= field->max);
        } else {
            memcpy(metadata_member_at(field->value, body),
                   metadata_member_at(field->kafka, message), field->value.size);
        }
    }
    return valid;
}

static bool read_entity(const struct wire_client_quota_record *m, struct metadata_quota_entity *out)
{
    for (int32_t i = 0; i < m->entity_count; i++) {
        size_t j = 0;
        while (!slice_eq_str(m->entity[i].entity_type, quota_parts[j].type)) {
            if (++j == ARRAY_LEN(quota_parts)) {
                return false;
            }
        }
        struct metadata_quota_part *part = (void *)((char *)out + quota_parts[j].offset);
        *part = (struct metadata_quota_part){true, m->entity[i].entity_name};
    }
    return true;
}

static struct metadata_record fencing(int32_t id, int64_t epoch, int8_t fenced)
{
    return (struct metadata_record){
        .type = METADATA_RECORD_BROKER_REGISTRATION_CHANGE,
        .broker_registration_change = {.broker_id = id, .broker_epoch = epoch, .fenced = fenced}};
}

bool metadata_kafka_read(int16_t type, const void *message, struct arena *arena,
                         struct metadata_record *out)
{
    const struct metadata_field *fields = metadata_record_fields((enum metadata_record_type)type);
    if (fields != NULL) {
        memset(out, 0, sizeof *out);
        out->type = (enum metadata_record_type)type;
        return read_fields(fields, message, arena, metadata_record_body(out)) &&
               (type != METADATA_RECORD_CLIENT_QUOTA ||
                read_entity(message, &out->client_quota.entity));
    }
    if (type == FENCE_BROKER) {
        const struct wire_fence_broker_record *m = message;
        *out = fencing(m->id, m->epoch, 1);
    } else if (type == UNFENCE_BROKER) {
        const struct wire_unfence_broker_record *m = message;
        *out = fencing(m->id, m->epoch, -1);
    } else {
        *out = (struct metadata_record){.type = METADATA_RECORD_NO_OP};
    }
    return true;
}
