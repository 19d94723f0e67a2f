/* Bodies of records; see body.h. */
#include "metadata/record/body.h"

#include "base/mem.h"

/* ---- copying ---- */

/* The first pass has no memory and only counts. */
struct copier {
    char *memory;
    size_t used;
};

static void copy_text(struct copier *c, struct slice *text)
{
    if (c->memory != NULL) {
        if (text->len > 0) {
            memcpy(c->memory + c->used, text->data, text->len);
        }
        *text = slice_of(c->memory + c->used, text->len);
    }
    c->used += text->len + 1;
}

static void copy_fields(struct copier *c, const struct metadata_field *field, void *body);

static void copy_list(struct copier *c, const struct metadata_field *field,
                      struct metadata_array *list)
{
    const struct metadata_element *element = metadata_field_element(field);
    c->used += -c->used % _Alignof(max_align_t);
    if (c->memory != NULL) {
        if (list->count > 0) {
            memcpy(c->memory + c->used, list->items, list->count * element->size);
        }
        list->items = c->memory + c->used;
    }
    c->used += list->count * element->size;
    for (size_t i = 0; i < list->count; i++) {
        void *item = (char *)list->items + i * element->size;
        if (element->fields != NULL) {
            copy_fields(c, element->fields, item);
        } else if (field->kind == METADATA_FIELD_TEXTS) {
            copy_text(c, item);
        }
    }
}

static void copy_fields(struct copier *c, const struct metadata_field *field, void *body)
{
    for (; field->name != NULL; field++) {
        void *at = metadata_member_at(field->value, body);
        if (metadata_field_is_list(field)) {
            copy_list(c, field, at);
        } else if (field->kind == METADATA_FIELD_TEXT &&
                   !(field->nullable && metadata_field_is_default(field, body))) {
            copy_text(c, at);
        }
    }
}

void *metadata_body_keep(enum metadata_record_type type, void *body, size_t head)
{
    const struct metadata_field *fields = metadata_record_fields(type);
    struct copier counter = {NULL, head};
    copy_fields(&counter, fields, body);
    struct copier copier = {mem_zalloc(1, counter.used), head};
    copy_fields(&copier, fields, body);
    ASSERT(copier.used == counter.used);
    return copier.memory;
}

/* ---- comparing ---- */

static bool fields_equal(const struct metadata_field *field, const void *a, const void *b);

static bool lists_equal(const struct metadata_field *field, const struct metadata_array *a,
                        const struct metadata_array *b)
{
    const struct metadata_element *element = metadata_field_element(field);
    bool equal = a->count == b->count;
    for (size_t i = 0; equal && i < a->count; i++) {
        const void *x = a->items + i * element->size;
        const void *y = b->items + i * element->size;
        if (element->fields != NULL) {
            equal = fields_equal(element->fields, x, y);
        } else if (field->kind == METADATA_FIELD_TEXTS) {
            equal = slice_cmp(*(const struct slice *)x, *(const struct slice *)y) == 0;
        } else {
            equal = memcmp(x, y, element->size) == 0;
        }
    }
    return equal;
}

static bool values_equal(const struct metadata_field *field, const void *a, const void *b)
{
    if (metadata_field_is_list(field)) {
        return lists_equal(field, a, b);
    }
    if (field->kind == METADATA_FIELD_TEXT) {
        return slice_cmp(*(const struct slice *)a, *(const struct slice *)b) == 0;
    }
    if (field->kind == METADATA_FIELD_SINCE) {
        const struct metadata_since *x = *(const struct metadata_since *const *)a;
        const struct metadata_since *y = *(const struct metadata_since *const *)b;
        return x == y || (x != NULL && y != NULL && x->timestamp_ms == y->timestamp_ms &&
                          metadata_cause_equal(&x->cause, &y->cause));
    }
    return memcmp(a, b, field->value.size) == 0;
}

static bool fields_equal(const struct metadata_field *field, const void *a, const void *b)
{
    for (; field->name != NULL; field++) {
        bool has = metadata_field_has(field, a);
        if (has != metadata_field_has(field, b) ||
            (has && !values_equal(field, metadata_member_at(field->value, a),
                                  metadata_member_at(field->value, b)))) {
            return false;
        }
    }
    return true;
}

bool metadata_body_equal(enum metadata_record_type type, const void *a, const void *b)
{
    return fields_equal(metadata_record_fields(type), a, b);
}

/* ---- changing ---- */

void metadata_body_apply(enum metadata_record_type type, const void *change, void *body)
{
    for (const struct metadata_field *f = metadata_record_fields(type); f->name != NULL; f++) {
        if (f->sets.size != 0 && metadata_field_has(f, change) &&
            (metadata_field_is_list(f) || metadata_field_is_set(f, change))) {
            ASSERT(f->sets.size == f->value.size);
            memcpy(metadata_member_at(f->sets, body), metadata_member_at(f->value, change),
                   f->sets.size);
        }
    }
}
