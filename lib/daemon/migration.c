/* The format of the copy, and what nodes report; see migration.h. */
#include "daemon/migration.h"

#include "metadata/defaults.h"
#include "metadata/metadata.h"
#include "metadata/record/format.h"
#include "proto/kafka/diagnosis.h"

void daemon_copy_encode(const struct metadata_image *image, struct buf *out)
{
    struct metadata_snapshot *snapshot = metadata_snapshot_begin(image);
    struct metadata_record record;
    buf_put_i64(out, metadata_image_offset(image) + 1);
    buf_put_i32(out, metadata_image_epoch(image));
    buf_put_i64(out, metadata_image_timestamp_ms(image));
    while (metadata_snapshot_next(snapshot, &record)) {
        size_t at = out->len;
        buf_put_i32(out, 0);
        metadata_record_encode(&record, out);
        buf_patch_i32(out, at, (int32_t)(out->len - at - sizeof(int32_t)));
    }
    metadata_snapshot_end(snapshot);
}

bool daemon_copy_decode(struct slice bytes, struct arena *arena, struct node_snapshot_contents *out)
{
    struct reader r = reader_of(bytes);
    *out = (struct node_snapshot_contents){.count = 0};
    out->place.end_offset = reader_i64(&r);
    out->place.epoch = reader_i32(&r);
    out->place.append_timestamp_ms = reader_i64(&r);
    struct reader again = r;
    for (; !r.bad && reader_left(&r) > 0; out->count++) {
        (void)reader_bytes(&r, (uint32_t)reader_i32(&r));
    }
    struct slice *values = ARENA_ARRAY(arena, out->count + 1, struct slice);
    for (size_t i = 0; i < out->count; i++) {
        values[i] = reader_bytes(&again, (uint32_t)reader_i32(&again));
    }
    out->values = values;
    return !r.bad && out->place.end_offset > 0 && out->place.epoch > 0;
}

bool daemon_migration_condition(const struct metadata_image *image, struct wire_condition *out)
{
    if (metadata_awaits_finalize(image)) {
        *out = (struct wire_condition){WIRE_CONDITION_WAY_BACK, 0, slice_str("")};
        return metadata_way_back_is_open(image);
    }
    const char *feature = metadata_feature_kept_back(image);
    *out = (struct wire_condition){WIRE_CONDITION_KEPT_BACK, 0, slice_str(feature)};
    /* Only a cluster that came from KRaft has a record of its encoding. Any other is
     * reminded only of the defaults, since it may lack the other features on purpose. */
    return feature != NULL &&
           (metadata_migration_stage(image) == METADATA_STAGE_FINALIZED ||
            metadata_feature_level(image, slice_str(METADATA_ENCODING_FEATURE)) > 0 ||
            (strcmp(feature, METADATA_DEFAULTS_FEATURE) == 0 &&
             !metadata_can_return_to_kafka(image)));
}
