/* See topic_ids.h. */
#include "migrate/tree/topic_ids.h"

#include <stdio.h>

#include "base/text.h"
#include "migrate/tree/reading.h"

struct uuid migrate_derived_topic_id(const struct migrate_znode *topic)
{
    char seed[512];
    int len = snprintf(seed, sizeof seed, "%.*s %" PRId64, SLICE_ARG(topic->path), topic->czxid);
    return reading_id(slice_of(seed, min_size((size_t)len, sizeof seed - 1)));
}

enum migrate_id_verdict migrate_topic_id_verdict(struct uuid id, const struct migrate_znode *topic)
{
    if (text_has(topic->data, uuid_text(id).text) || uuid_eq(id, migrate_derived_topic_id(topic))) {
        return MIGRATE_ID_CURRENT;
    }
    return migrate_has_topic_id(topic) || text_has(topic->data, MIGRATE_OWN_ID_FIELD)
               ? MIGRATE_ID_OTHER
               : MIGRATE_ID_UNKNOWN;
}

struct metadata_record migrate_topic_unbinding(struct uuid id, struct arena *arena)
{
    return (struct metadata_record){
        .type = METADATA_RECORD_CONFIG,
        .config = {.resource_type = METADATA_CONFIG_MIGRATION,
                   .resource_name = arena_dup(arena, slice_str(uuid_text(id).text)),
                   .name = slice_str("czxid"),
                   .value = SLICE_NULL}};
}

struct metadata_record migrate_topic_binding(struct uuid id, const struct migrate_znode *topic,
                                             struct arena *arena)
{
    struct metadata_record record = migrate_topic_unbinding(id, arena);
    record.config.value = slice_str(arena_printf(arena, "%" PRId64, topic->czxid));
    return record;
}

bool migrate_topic_id_is_of(const struct metadata_image *image, struct uuid id,
                            const struct migrate_znode *topic)
{
    struct arena arena = {0};
    struct metadata_config_record binding = migrate_topic_binding(id, topic, &arena).config;
    bool is_bound =
        slice_eq(binding.value, metadata_config_get(image, binding.resource_type,
                                                    binding.resource_name, binding.name));
    arena_fini(&arena);
    return is_bound || uuid_eq(id, migrate_derived_topic_id(topic));
}
