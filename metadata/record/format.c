/* Which encoding; see format.h. */
#include "metadata/record/format.h"

#include "metadata/kafka/kafka.h"
#include "metadata/features/levels.h"
#include "metadata/image/private.h"
#include "metadata/features/supported.h"

struct metadata_format metadata_image_format(const struct metadata_image *image)
{
    return (struct metadata_format){
        image->is_kafka, metadata_feature_level(image, slice_str(METADATA_VERSION_FEATURE))};
}

int16_t metadata_format_encoding(const struct metadata_image *image)
{
    return image->is_kafka ? METADATA_ENCODING_KAFKA : METADATA_ENCODING_OURS;
}

void metadata_delta_format(struct metadata_delta *delta, const struct metadata_format *format)
{
    delta->is_kafka = format->is_kafka;
}

/* Of what needs METADATA_LEVEL_SECURITY in our encoding. */
static int16_t kafka_level(enum metadata_record_type type)
{
    switch ((int)type) {
    case METADATA_RECORD_USER_SCRAM_CREDENTIAL:
    case METADATA_RECORD_REMOVE_USER_SCRAM_CREDENTIAL:
        return METADATA_LEVEL_3_5_IV2;
    case METADATA_RECORD_DELEGATION_TOKEN:
    case METADATA_RECORD_REMOVE_DELEGATION_TOKEN:
        return METADATA_LEVEL_3_6_IV2;
    default:
        return METADATA_LEVEL_3_3_IV3;
    }
}

int16_t metadata_format_level(const struct metadata_format *format,
                              const struct metadata_record *record)
{
    int16_t level = metadata_record_level(record);
    return format->is_kafka && level == METADATA_LEVEL_SECURITY ? kafka_level(record->type) : level;
}

void metadata_format_follow(struct metadata_format *format, const struct metadata_record *record)
{
    if (record->type == METADATA_RECORD_FEATURE_LEVEL &&
        slice_eq_str(record->feature_level.name, METADATA_VERSION_FEATURE)) {
        format->level = record->feature_level.level;
    }
}

enum err metadata_format_encode(const struct metadata_format *format,
                                const struct metadata_record *record, struct buf *out)
{
    if (format->is_kafka) {
        return metadata_kafka_encode(record, format->level, out);
    }
    metadata_record_encode(record, out);
    return ERR_NONE;
}
