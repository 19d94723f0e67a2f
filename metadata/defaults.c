/* See defaults.h. */
#include "metadata/defaults.h"

#include "metadata/features/supported.h"
#include "metadata/settings/rows.h"

#include <stdlib.h>

#define FACTOR "default.replication.factor"
#define MIN_ISR "min.insync.replicas"

enum { FACTOR_MAX = 3 };

bool metadata_has_safe_defaults(const struct metadata_image *image)
{
    return image != NULL && metadata_feature_level(image, slice_str(METADATA_DEFAULTS_FEATURE)) > 0;
}

int32_t metadata_default_factor(const struct settings_view *view, size_t voters)
{
    if (!metadata_has_safe_defaults(view->image)) {
        return 1;
    }
    struct arena arena = {0};
    struct settings_chain drained =
        settings_chain(view, SETTINGS_SERVER, SLICE_NULL, "craft.drained.brokers", &arena);
    size_t count = 0;
    struct metadata_iter it = metadata_brokers(view->image);
    for (const struct metadata_broker *broker; (broker = metadata_broker_next(&it)) != NULL;) {
        const char *id = arena_printf(&arena, "%" PRId32, broker->id);
        count += metadata_broker_has_room(broker) &&
                 !settings_list_has(slice_str(drained.links[0].value), id);
    }
    arena_fini(&arena);
    bool is_new = metadata_topic_by_name(view->image, slice_str("__consumer_offsets")) == NULL;
    size_t least = is_new && voters > 0 ? voters : 1;
    return (int32_t)min_size(count > least ? count : least, FACTOR_MAX);
}

int32_t metadata_min_isr_setting(const struct settings_view *view, struct slice topic)
{
    struct arena arena = {0};
    struct settings_effective set = settings_topic_set(view, topic, MIN_ISR, &arena);
    int64_t value = set.value == NULL ? 1 : strtoll(set.value, NULL, 10);
    arena_fini(&arena);
    /* The controller takes replicas for eligible by what the metadata say. So a file lowers the
     * minimum only when its value is stored, which the broker's registration brings about. */
    bool is_unset = set.source == SETTINGS_SOURCE_DEFAULT ||
                    (set.source == SETTINGS_SOURCE_STATIC && value == 1 && view->image != NULL &&
                     metadata_feature_level(view->image, slice_str(METADATA_ELR_FEATURE)) > 0);
    return is_unset && metadata_has_safe_defaults(view->image)
               ? METADATA_MIN_ISR_UNSET
               : (int32_t)min_i64(value, METADATA_MIN_ISR_UNSET - 1);
}

size_t metadata_counted_replicas(const struct metadata_image *image, size_t replicas, size_t adding)
{
    return adding > 0 && adding < replicas && metadata_has_safe_defaults(image) ? replicas - adding
                                                                                : replicas;
}

int32_t metadata_min_isr_of(const struct metadata_image *image, int32_t setting,
                            const struct metadata_partition *p)
{
    return metadata_min_isr(setting,
                            metadata_counted_replicas(image, p->replica_count, p->adding_count));
}

/* ---- as they are described ---- */

/* The metadata name no voters, so the registered controllers stand for them. */
static int32_t described_factor(const struct settings_view *view)
{
    size_t controllers = 0;
    struct metadata_iter it = metadata_controllers(view->image);
    while (metadata_controller_next(&it) != NULL) {
        controllers++;
    }
    return metadata_default_factor(view, controllers);
}

/* Where the partitions of a topic differ, it is the highest. */
static int32_t described_min_isr(const struct settings_view *view, struct slice name)
{
    const struct metadata_topic *topic = metadata_topic_by_name(view->image, name);
    if (topic == NULL) {
        int32_t factor = view->settings == NULL ? 0 : settings_int_or(view->settings, FACTOR, 0);
        factor = factor > 0 ? factor : described_factor(view);
        return metadata_min_isr(METADATA_MIN_ISR_UNSET, (size_t)factor);
    }
    int32_t minimum = 1;
    for (int32_t i = 0; i < topic->partition_count && minimum == 1; i++) {
        minimum =
            metadata_min_isr_of(view->image, METADATA_MIN_ISR_UNSET, metadata_partition(topic, i));
    }
    return minimum;
}

const char *metadata_default_text(const struct settings_view *view, struct slice topic,
                                  const char *name, struct arena *arena)
{
    int32_t value = 0;
    if (strcmp(name, "log.flush.interval.messages") == 0) {
        value = metadata_has_safe_defaults(view->image) ? 1 : 0;
    } else if (strcmp(name, FACTOR) == 0 && metadata_has_safe_defaults(view->image)) {
        value = described_factor(view);
    } else if (strcmp(name, MIN_ISR) == 0 && metadata_has_safe_defaults(view->image)) {
        value = described_min_isr(view, topic);
    }
    return value == 0 ? NULL : arena_printf(arena, "%" PRId32, value);
}
