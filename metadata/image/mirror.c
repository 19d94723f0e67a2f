/* Mirrors in the image, and their replay; see metadata/mirror.h. */
#include "metadata/mirror.h"

#include "base/mem.h"
#include "metadata/features/supported.h"
#include "metadata/image/private.h"
#include "metadata/record/body.h"
#include "metadata/record/fields.h"

const char *metadata_mirror_state_name(int32_t state)
{
    static const char *const names[] = {"mirroring", "paused", "promoting", "stopping", "stopped"};
    return state >= 0 && state < (int32_t)ARRAY_LEN(names) ? names[state] : "unknown";
}

const char *metadata_mirror_failure_text(int32_t failure)
{
    static const char *const texts[METADATA_MIRROR_FAILURES] = {
        [METADATA_MIRROR_NO_FAILURE] = "no failure",
        [METADATA_MIRROR_DIVERGED] = "the source has other records at offsets that were copied "
                                     "(recopy)",
        [METADATA_MIRROR_SOURCE_SHORTER] = "the source's log ends below the copy (recopy)",
        [METADATA_MIRROR_TOPIC_GONE] = "the source's topic was deleted or created again (delete "
                                       "the topic here, or recopy)",
        [METADATA_MIRROR_BAD_BYTES] = "the source sends a damaged batch (repair it, then resume)",
        [METADATA_MIRROR_OVERTAKEN] = "the source has deleted records that were not copied "
                                      "(recopy, or resume --accept-loss)",
        [METADATA_MIRROR_MISSED_COMPACTION] =
            "the copy is more than delete.retention.ms behind, and may miss tombstones or abort "
            "markers (raise that setting at the source; then recopy, or resume --accept-loss)",
        [METADATA_MIRROR_COPY_INTERRUPTED] = "a leader changed during the first copy of a "
                                             "compacted topic, which starts over",
        [METADATA_MIRROR_TAIL_IN_THE_WAY] = "the records that were never mirrored cannot be kept "
                                            "(save them, then alter --accept-loss and resume)",
    };
    return failure >= 0 && failure < METADATA_MIRROR_FAILURES ? texts[failure] : "unknown failure";
}

/* ---- lookups ---- */

static const struct metadata_record *find(const struct metadata_image *image,
                                          enum metadata_record_type type, struct uuid id,
                                          int32_t index)
{
    const struct metadata_mirror_entry *entry =
        pmap_get(&image->mirrors, &(struct metadata_mirror_key){type, id, index});
    return entry == NULL ? NULL : &entry->record;
}

struct metadata_iter metadata_mirrors(const struct metadata_image *image)
{
    return (struct metadata_iter){image, pmap_first(&image->mirrors)};
}

const struct metadata_mirror_entry *metadata_mirror_entry_next(struct metadata_iter *it)
{
    void *item = NULL;
    return pmap_next(&it->at, &item) ? item : NULL;
}

const struct metadata_mirror *metadata_mirror_next(struct metadata_iter *it)
{
    const struct metadata_mirror_entry *entry = metadata_mirror_entry_next(it);
    return entry != NULL && entry->key.type == METADATA_RECORD_MIRROR ? &entry->record.mirror
                                                                      : NULL;
}

const struct metadata_mirror *metadata_mirror(const struct metadata_image *image, struct uuid id)
{
    const struct metadata_record *record = find(image, METADATA_RECORD_MIRROR, id, 0);
    return record == NULL ? NULL : &record->mirror;
}

const struct metadata_mirror *metadata_mirror_by_name(const struct metadata_image *image,
                                                      struct slice name)
{
    struct metadata_iter it = metadata_mirrors(image);
    const struct metadata_mirror *mirror = metadata_mirror_next(&it);
    while (mirror != NULL && !slice_eq(mirror->name, name)) {
        mirror = metadata_mirror_next(&it);
    }
    return mirror;
}

struct metadata_iter metadata_mirrored_topics(const struct metadata_image *image)
{
    struct metadata_mirror_key first = {.type = METADATA_RECORD_MIRRORED_TOPIC};
    return (struct metadata_iter){image, pmap_seek(&image->mirrors, &first)};
}

const struct metadata_mirrored_topic *metadata_mirrored_topic_next(struct metadata_iter *it,
                                                                   struct uuid mirror_id)
{
    for (const struct metadata_mirror_entry *entry = metadata_mirror_entry_next(it);
         entry != NULL && entry->key.type == METADATA_RECORD_MIRRORED_TOPIC;
         entry = metadata_mirror_entry_next(it)) {
        if (uuid_eq(entry->record.mirrored_topic.mirror_id, mirror_id)) {
            return &entry->record.mirrored_topic;
        }
    }
    return NULL;
}

struct metadata_mirror_checkpoint metadata_mirror_checkpoint(const struct metadata_image *image,
                                                             struct uuid mirror_id)
{
    const struct metadata_record *r = find(image, METADATA_RECORD_MIRROR_CHECKPOINT, mirror_id, 0);
    return r != NULL ? r->mirror_checkpoint
                     : (struct metadata_mirror_checkpoint){.mirror_id = mirror_id, .time_ms = -1};
}

struct metadata_mirrored_topic metadata_mirrored_topic(const struct metadata_image *image,
                                                       struct uuid topic_id)
{
    const struct metadata_record *r = find(image, METADATA_RECORD_MIRRORED_TOPIC, topic_id, 0);
    return r != NULL ? r->mirrored_topic
                     : (struct metadata_mirrored_topic){.topic_id = topic_id, .complete_ms = -1};
}

struct metadata_mirrored_partition metadata_mirrored_partition_new(struct uuid topic_id,
                                                                   int32_t index)
{
    return (struct metadata_mirrored_partition){.topic_id = topic_id,
                                                .partition_id = index,
                                                .end_offset = -1,
                                                .first_local_offset = -1,
                                                .fork_offset = -1,
                                                .join_offset = -1,
                                                .tail_end_offset = -1};
}

struct metadata_mirrored_partition metadata_mirrored_partition(const struct metadata_image *image,
                                                               struct uuid topic_id, int32_t index)
{
    const struct metadata_record *r =
        find(image, METADATA_RECORD_MIRRORED_PARTITION, topic_id, index);
    return r != NULL ? r->mirrored_partition : metadata_mirrored_partition_new(topic_id, index);
}

const struct metadata_mirror *metadata_mirror_of_topic(const struct metadata_image *image,
                                                       struct uuid topic_id)
{
    const struct metadata_mirror *mirror =
        metadata_mirror(image, metadata_mirrored_topic(image, topic_id).mirror_id);
    return mirror != NULL && mirror->state != METADATA_MIRROR_STOPPED ? mirror : NULL;
}

const struct metadata_partition *metadata_mirror_home(const struct metadata_image *image,
                                                      const struct metadata_mirror *mirror)
{
    const struct metadata_topic *topic =
        metadata_topic_by_name(image, slice_str("__consumer_offsets"));
    if (topic == NULL || topic->partition_count == 0) {
        return NULL;
    }
    return metadata_partition(topic, (int32_t)(mirror->id.lo % (uint64_t)topic->partition_count));
}

/* ---- replay ---- */

static struct metadata_mirror_key key_of(const struct metadata_record *r)
{
    switch ((int)r->type) {
    case METADATA_RECORD_MIRROR:
        return (struct metadata_mirror_key){r->type, r->mirror.id, 0};
    case METADATA_RECORD_MIRROR_CHECKPOINT:
        return (struct metadata_mirror_key){r->type, r->mirror_checkpoint.mirror_id, 0};
    case METADATA_RECORD_MIRRORED_TOPIC:
        return (struct metadata_mirror_key){r->type, r->mirrored_topic.topic_id, 0};
    default:
        return (struct metadata_mirror_key){r->type, r->mirrored_partition.topic_id,
                                            r->mirrored_partition.partition_id};
    }
}

static const char *flaw_of(const struct metadata_image *image, struct metadata_mirror_key key)
{
    if (image->is_kafka || metadata_feature_level(image, slice_str(METADATA_MIRROR_FEATURE)) == 0) {
        return "the feature " METADATA_MIRROR_FEATURE " is off";
    }
    if (key.type == METADATA_RECORD_MIRROR) {
        return uuid_is_zero(key.id) ? "a mirror needs an id" : NULL;
    }
    if (key.type == METADATA_RECORD_MIRROR_CHECKPOINT) {
        return metadata_mirror(image, key.id) == NULL ? "the mirror does not exist" : NULL;
    }
    const struct metadata_topic *topic = metadata_topic_by_id(image, key.id);
    bool exists = topic != NULL && key.index >= 0 && key.index < topic->partition_count;
    return exists ? NULL : "unknown topic or partition";
}

enum err metadata_replay_mirror(struct metadata_delta *d, const struct metadata_record *r)
{
    struct metadata_mirror_key key = key_of(r);
    const char *flaw = flaw_of(d->image, key);
    if (flaw != NULL) {
        return metadata_delta_fail(d, ERR_CORRUPT, "%s of id %s: %s",
                                   metadata_record_type_name(r->type), uuid_text(key.id).text,
                                   flaw);
    }
    if (r->type == METADATA_RECORD_MIRROR && r->mirror.state == METADATA_MIRROR_DELETED) {
        pmap_remove(&d->image->mirrors, &key);
        key.type = METADATA_RECORD_MIRROR_CHECKPOINT;
        pmap_remove(&d->image->mirrors, &key);
        return ERR_NONE;
    }
    struct metadata_record record = *r;
    struct metadata_mirror_entry *entry =
        metadata_body_keep(r->type, metadata_record_body(&record), sizeof *entry);
    ref_init(&entry->refs);
    entry->key = key;
    entry->record = record;
    pmap_put(&d->image->mirrors, entry);
    return ERR_NONE;
}

void metadata_forget_mirrored(struct metadata_image *image, const struct metadata_topic *topic)
{
    struct metadata_mirror_key key = {METADATA_RECORD_MIRRORED_TOPIC, topic->id, 0};
    pmap_remove(&image->mirrors, &key);
    key.type = METADATA_RECORD_MIRRORED_PARTITION;
    for (; image->mirrors.count > 0 && key.index < topic->partition_count; key.index++) {
        pmap_remove(&image->mirrors, &key);
    }
}
