/* Fields by name; see field.h. */
#include "proto/kafka/field.h"

#include "proto/kafka/table.h"

static const struct wire_field *look_for(const struct wire_message *m, const char *name)
{
    for (uint16_t i = 0; i < m->field_count; i++) {
        const char *known = m->fields[i].name;
        if ((known[0] | 0x20) == (name[0] | 0x20) && strcmp(known + 1, name + 1) == 0) {
            return &m->fields[i];
        }
    }
    return NULL;
}

static const struct wire_field *find_field(const struct wire_message *m, const char *name)
{
    const struct wire_field *f = look_for(m, name);
    ASSERT(f != NULL);
    return f;
}

bool wire_field_has(const struct wire_message *m, const char *name, int16_t version)
{
    const struct wire_field *f = look_for(m, name);
    return f != NULL && wire_in_range(f->versions, version);
}

void *wire_field_at(const struct wire_message *m, const void *in, const char *name)
{
    return (char *)(uintptr_t)in + find_field(m, name)->offset;
}

void wire_field_set(const struct wire_message *m, void *out, const char *name, int64_t number)
{
    const struct wire_field *f = find_field(m, name);
    size_t size = wire_element_size((enum wire_type)f->type, NULL);
    void *at = (char *)out + f->offset;
    if (size == 1) {
        *(int8_t *)at = (int8_t)number;
    } else if (size == 2) {
        *(int16_t *)at = (int16_t)number;
    } else if (size == 4) {
        *(int32_t *)at = (int32_t)number;
    } else {
        *(int64_t *)at = number;
    }
}

enum wire_type wire_field_type(const struct wire_message *m, const char *name)
{
    return find_field(m, name)->type;
}

size_t wire_field_size(const struct wire_message *m, const char *name)
{
    const struct wire_field *f = find_field(m, name);
    return wire_element_size((enum wire_type)f->type, f->nested);
}

bool wire_field_is_list(const struct wire_message *m, const char *name)
{
    return (find_field(m, name)->flags & WIRE_ARRAY) != 0;
}

const struct wire_message *wire_field_items(const struct wire_message *m, const char *name)
{
    return find_field(m, name)->nested;
}

void *wire_field_list(const struct wire_message *m, const void *in, const char *name,
                      int32_t *count)
{
    struct wire_items list = wire_items_get(find_field(m, name), in);
    *count = list.count;
    return list.items;
}

void wire_field_set_list(const struct wire_message *m, void *out, const char *name,
                         const void *items, int32_t count)
{
    wire_items_set(find_field(m, name), out, (struct wire_items){(void *)(uintptr_t)items, count});
}
