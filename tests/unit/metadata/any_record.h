/* Random records drawn from the tables of fields, so that a new field is tested without further
 * code. Unlike those of random_records.h they fit no image. */
#ifndef TESTS_ANY_RECORD_H
#define TESTS_ANY_RECORD_H

#include "metadata/record/fields.h"
#include "random_records.h"

struct drawing {
    struct prng rng;
    struct arena arena;
    bool unchecked; /* also numbers out of range, null texts and very long ones */
};

static int64_t any_integer(struct drawing *d, const struct metadata_field *f)
{
    int64_t number = (int64_t)prng_next(&d->rng);
    number >>= prng_chance(&d->rng, 1, 2) ? 61 : prng_below(&d->rng, 64);
    if (d->unchecked && prng_chance(&d->rng, 1, 4)) {
        return number;
    }
    if (f->min < f->max) {
        return number >= f->min && number <= f->max ? number : f->usual;
    }
    return f->value.size == 1   ? number & INT8_MAX
           : f->value.size == 2 ? number & INT16_MAX
                                : number;
}

static struct slice any_text(struct drawing *d, bool nullable)
{
    if ((nullable || d->unchecked) && prng_chance(&d->rng, 1, 4)) {
        return SLICE_NULL;
    }
    return random_text(&d->rng, &d->arena,
                       d->unchecked && prng_chance(&d->rng, 1, 2000) ? 70000 : 5);
}

static void any_value(struct drawing *d, const struct metadata_field *f, void *body);

static struct metadata_array any_list(struct drawing *d, const struct metadata_field *f)
{
    const struct metadata_element *element = metadata_field_element(f);
    size_t count = prng_chance(&d->rng, 1, 3) ? 0 : prng_below(&d->rng, 4);
    char *items = arena_array(&d->arena, count, element->size);
    for (size_t i = 0; i < count; i++) {
        void *at = items + i * element->size;
        if (f->kind == METADATA_FIELD_IDS) {
            *(int32_t *)at =
                (int32_t)prng_range(&d->rng, d->unchecked ? -9 : 0, 99) + 100 * (int32_t)i;
        } else if (f->kind == METADATA_FIELD_DIRS) {
            *(struct uuid *)at = (struct uuid){i + 1, prng_next(&d->rng)};
        } else if (f->kind == METADATA_FIELD_TEXTS) {
            *(struct slice *)at = any_text(d, false);
        } else {
            for (const struct metadata_field *in = element->fields; in->name != NULL; in++) {
                any_value(d, in, at);
            }
        }
    }
    return (struct metadata_array){count == 0 ? NULL : items, count};
}

static void any_value(struct drawing *d, const struct metadata_field *f, void *body)
{
    void *at = metadata_member_at(f->value, body);
    metadata_field_set_has(f, body, prng_chance(&d->rng, 1, 2));
    if (metadata_field_is_list(f)) {
        *(struct metadata_array *)at = any_list(d, f);
    } else if (f->kind == METADATA_FIELD_BOOL) {
        *(bool *)at = prng_chance(&d->rng, 1, 2);
    } else if (f->kind == METADATA_FIELD_INTEGER) {
        metadata_member_set(f->value, body, any_integer(d, f));
    } else if (f->kind == METADATA_FIELD_PORT) {
        *(uint16_t *)at = (uint16_t)prng_next(&d->rng);
    } else if (f->kind == METADATA_FIELD_DOUBLE) {
        *(double *)at = (double)prng_range(&d->rng, -2, 9) / 4;
    } else if (f->kind == METADATA_FIELD_UUID) {
        ((struct uuid *)at)->hi = prng_next(&d->rng);
        ((struct uuid *)at)->lo = prng_next(&d->rng);
    } else if (f->kind == METADATA_FIELD_TEXT) {
        *(struct slice *)at = any_text(d, f->nullable);
    } else if (prng_chance(&d->rng, 1, 2)) {
        struct metadata_since *since = ARENA_NEW(&d->arena, struct metadata_since);
        since->timestamp_ms = prng_range(&d->rng, 0, 999);
        since->cause = metadata_cause_of(METADATA_EVENT_REQUEST, (int32_t)prng_below(&d->rng, 9));
        *(const struct metadata_since **)at = since;
    }
}

/* Fields with a protobuf number above `proto_max` keep their default. */
static struct metadata_record any_record(struct drawing *d, enum metadata_record_type type,
                                         unsigned proto_max)
{
    struct metadata_record r;
    memset(&r, 0, sizeof r);
    r.type = type;
    for (const struct metadata_field *f = metadata_record_fields(type); f->name != NULL; f++) {
        if (f->proto <= proto_max) {
            any_value(d, f, metadata_record_body(&r));
        } else if (f->usual != 0) {
            metadata_member_set(f->value, metadata_record_body(&r), f->usual);
        }
    }
    return r;
}

#endif
