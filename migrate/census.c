/* See census.h. */
#include "migrate/census.h"

#include "metadata/way_back.h"
#include "store/store.h"

void migrate_census_fini(struct migrate_census *census)
{
    map_fini(&census->found);
    arena_fini(&census->arena);
}

bool migrate_is_user_topic(const char *name)
{
    return strncmp(name, "__", 2) != 0;
}

bool migrate_census_add(struct migrate_census *census, const struct store_dir_name *name)
{
    ASSERT(name->kind == STORE_DIR_PARTITION);
    struct slice topic_name = slice_str(name->topic);
    const struct metadata_topic *topic = metadata_topic_by_name(census->image, topic_name);
    const struct metadata_partition *p =
        topic == NULL ? NULL : metadata_partition(topic, name->partition);
    if (migrate_is_user_topic(name->topic)) {
        census->user_logs++;
        census->user_logs_known +=
            p != NULL && metadata_ids_contain(metadata_replicas(p), census->broker_id);
    }
    struct store_dir_text text = store_dir_format(topic_name, name->partition);
    return map_put(&census->found, arena_dup(&census->arena, slice_str(text.text)), census) == NULL;
}

enum migrate_presence migrate_census_judge(const struct migrate_census *census,
                                           const struct metadata_topic *topic, int32_t index)
{
    struct store_dir_text text = store_dir_format(topic->name, index);
    if (map_get(&census->found, slice_str(text.text)) != NULL) {
        return MIGRATE_LOG_FOUND;
    }
    struct metadata_ids isr = metadata_isr(metadata_partition(topic, index));
    return metadata_ids_contain(isr, census->broker_id) &&
                   !metadata_topic_is_being_deleted(census->image, topic->id)
               ? MIGRATE_LOG_MISSING
               : MIGRATE_LOG_DISPENSABLE;
}

bool migrate_census_is_unrelated(const struct migrate_census *census)
{
    return census->user_logs > 0 && census->user_logs_known == 0;
}
