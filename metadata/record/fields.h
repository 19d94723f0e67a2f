/* The fields of each type of record, as tables. Both encodings, the text, and the image's copies
 * and comparisons follow them; docs/developers/architecture.md says how to add a field.
 *
 * A table describes a `body`: a member of the union in struct metadata_record, or an element of a
 * list. It ends with a field without a name. */
#ifndef METADATA_RECORD_FIELDS_H
#define METADATA_RECORD_FIELDS_H

#include "metadata/record/record.h"

enum metadata_field_kind {
    METADATA_FIELD_BOOL,
    METADATA_FIELD_INTEGER, /* signed, of any size; and enumerations */
    METADATA_FIELD_PORT,    /* uint16_t */
    METADATA_FIELD_DOUBLE,
    METADATA_FIELD_UUID,
    METADATA_FIELD_TEXT,  /* struct slice; this and the following hold pointers */
    METADATA_FIELD_SINCE, /* const struct metadata_since *; null: left out */
    METADATA_FIELD_IDS,   /* this and the following are lists */
    METADATA_FIELD_DIRS,
    METADATA_FIELD_TEXTS,
    METADATA_FIELD_ENDPOINTS,
    METADATA_FIELD_FEATURES,
};

/* When a field is left out because it says nothing: a number that is `usual`, an empty list. */
enum metadata_field_shown {
    METADATA_SHOWN_ALWAYS,
    METADATA_SHOWN_IN_JSON, /* left out of the line */
    METADATA_SHOWN_IF_SAID,
};

/* A member of a structure; size 0: there is none. */
struct metadata_member {
    uint16_t offset;
    uint16_t size;
};

struct metadata_field {
    const char *name; /* Kafka's */
    enum metadata_field_kind kind;
    enum metadata_field_shown shown;
    struct metadata_member value; /* in the body */
    struct metadata_member has;   /* the bool that says whether the value is present */
    struct metadata_member kafka; /* in Kafka's message */
    struct metadata_member sets;  /* of a change: in the body that it changes (body.h) */
    int16_t level;                /* the metadata.version that it needs if it is set */
    uint16_t proto;               /* its number in proto/metadata.proto */
    int32_t usual;                /* of a number that may be left out: what it is then */
    int32_t min; /* if below `max`: decoders refuse a number that is present and outside them */
    int32_t max;
    bool nullable;       /* a text for which null differs from empty */
    bool binary;         /* a text that is printed in Base64 */
    bool proto_absence;  /* a bool that is encoded as the absence of the field `proto` */
    bool kafka_not_null; /* a list with `has` whose absence Kafka encodes as empty, not as null */
};

/* What a list consists of. */
struct metadata_element {
    size_t size;
    size_t kafka_size;                   /* of a structure, in Kafka's message */
    const struct metadata_field *fields; /* NULL: it is no structure */
};

/* The layout of every list of record.h. */
struct __attribute__((may_alias)) metadata_array {
    const char *items;
    size_t count;
};

/* The end of a partition's table: the fields that the image packs by their rows, not by name. They
 * may be numbers, bools, ids and lists of brokers. */
extern const struct metadata_field *const metadata_partition_tail;

/* NULL: there is no such type. */
const struct metadata_field *metadata_record_fields(enum metadata_record_type type);

/* The type of that name. False: there is none. */
bool metadata_record_type_parse(struct slice name, enum metadata_record_type *out);

/* The field must be a list. */
const struct metadata_element *metadata_field_element(const struct metadata_field *field);

static inline bool metadata_field_is_list(const struct metadata_field *field)
{
    return field->kind >= METADATA_FIELD_IDS;
}

/* The results of these two are writable if the argument is. */
static inline void *metadata_record_body(const struct metadata_record *record)
{
    return (char *)record + offsetof(struct metadata_record, topic);
}

static inline void *metadata_member_at(struct metadata_member member, const void *body)
{
    return (char *)body + member.offset;
}

/* Reads a signed integer or a bool. */
static inline int64_t metadata_member_get(struct metadata_member member, const void *body)
{
    const void *at = metadata_member_at(member, body);
    return member.size == 4   ? *(const int32_t *)at
           : member.size == 8 ? *(const int64_t *)at
           : member.size == 2 ? *(const int16_t *)at
                              : *(const int8_t *)at;
}

/* Writes an integer or a bool. */
static inline void metadata_member_set(struct metadata_member member, void *body, int64_t number)
{
    void *at = metadata_member_at(member, body);
    if (member.size == 4) {
        *(int32_t *)at = (int32_t)number;
    } else if (member.size == 1) {
        *(int8_t *)at = (int8_t)number;
    } else if (member.size == 8) {
        *(int64_t *)at = number;
    } else {
        *(int16_t *)at = (int16_t)number;
    }
}

/* False if the field's `has` says that it is absent. */
static inline bool metadata_field_has(const struct metadata_field *field, const void *body)
{
    return field->has.size == 0 || *(const bool *)metadata_member_at(field->has, body);
}

static inline void metadata_field_set_has(const struct metadata_field *field, void *body, bool has)
{
    if (field->has.size != 0) {
        *(bool *)metadata_member_at(field->has, body) = has;
    }
}

/* Is it the `usual` number, false, a zero id, a null text or an empty list? */
bool metadata_field_is_default(const struct metadata_field *field, const void *body);

/* Present by its `has`; without one, not at its default. */
static inline bool metadata_field_is_set(const struct metadata_field *field, const void *body)
{
    return field->has.size != 0 ? metadata_field_has(field, body)
                                : !metadata_field_is_default(field, body);
}

#endif
