/* The retention of restored topics; see restore_retention.h. */
#include "controller/decide/restore_retention.h"

#include "base/text.h"
#include "metadata/settings/rows.h"

struct subject {
    const struct metadata_image *from;
    const struct metadata_topic *topic; /* one of these two */
    const struct metadata_deleted_topic *deleted;
    bool has_defaults;
    struct arena *arena;
};

static struct slice own_value(const struct subject *s, struct slice name)
{
    if (s->topic != NULL) {
        return metadata_config_get(s->from, METADATA_CONFIG_TOPIC, s->topic->name, name);
    }
    for (size_t i = 0; i < s->deleted->record.settings.count; i++) {
        struct metadata_config_entry setting = metadata_deleted_setting(s->deleted, i);
        if (slice_cmp(setting.name, name) == 0) {
            return setting.value;
        }
    }
    return SLICE_NULL;
}

/* False: the broker has reported another value than `*value`, or neither it nor the cluster has
 * one.
 */
static bool agrees(const struct subject *s, struct slice broker, struct slice name,
                   struct slice *value)
{
    struct slice reported = metadata_config_get(s->from, METADATA_CONFIG_BROKER, broker, name);
    if (slice_is_null(reported)) {
        return !slice_is_null(
            metadata_config_get(s->from, METADATA_CONFIG_BROKER, slice_str(""), name));
    }
    *value = slice_is_null(*value) ? reported : *value;
    return slice_cmp(*value, reported) == 0;
}

static bool leaders_agree(const struct subject *s, struct slice name, struct slice *value)
{
    for (int32_t i = 0; i < s->topic->partition_count; i++) {
        const struct metadata_partition *p = metadata_partition(s->topic, i);
        int32_t id = p->leader >= 0 ? p->leader : metadata_replicas(p).items[0];
        if (!agrees(s, decide_text(s->arena, "%" PRId32, id), name, value)) {
            return false;
        }
    }
    return true;
}

static bool all_brokers_agree(const struct subject *s, struct slice name, struct slice *value)
{
    struct metadata_iter it = metadata_configs(s->from);
    for (const struct metadata_config_resource *r; (r = metadata_config_next(&it)) != NULL;) {
        if (r->key.type == METADATA_CONFIG_BROKER && r->key.name.len > 0 &&
            !agrees(s, r->key.name, name, value)) {
            return false;
        }
    }
    return !slice_is_null(*value);
}

static bool was_compacted(const struct subject *s)
{
    struct uuid id = s->topic != NULL ? s->topic->id : s->deleted->record.topic_id;
    int32_t count =
        s->topic != NULL ? s->topic->partition_count : s->deleted->record.partition_count;
    for (int32_t i = 0; i < count; i++) {
        const struct metadata_remote *pointer = metadata_remote(s->from, id, i);
        if (pointer != NULL && pointer->cleaned_offset > 0) {
            return true;
        }
    }
    return false;
}

/* Null: the new cluster's default will do, since compaction keeps each key's newest record. */
static struct slice safe_value(const struct subject *s, enum metadata_retention which)
{
    if (which == METADATA_CLEANUP_POLICY) {
        return slice_str(was_compacted(s) ? "compact" : "delete");
    }
    return which <= METADATA_RETENTION_BYTES ? slice_str("-1") : SLICE_NULL;
}

/* Returns the value that will be in effect. */
static struct slice resolve(const struct subject *s, enum metadata_retention which,
                            struct decide_retention *out)
{
    struct slice name = slice_str(METADATA_RETENTION_NAMES[which].of_topic);
    struct slice of_broker = slice_str(METADATA_RETENTION_NAMES[which].of_broker);
    struct slice value = own_value(s, name);
    if (!slice_is_null(value)) {
        return value;
    }
    value = metadata_config_get(s->from, METADATA_CONFIG_BROKER, slice_str(""), of_broker);
    bool is_inherited = s->has_defaults && !slice_is_null(value);
    if (!(s->topic != NULL ? leaders_agree : all_brokers_agree)(s, of_broker, &value)) {
        value = safe_value(s, which);
        out->is_unknown = true;
        is_inherited = slice_is_null(value);
    }
    if (!is_inherited) {
        out->settings[out->count++] = (struct metadata_config_entry){name, value};
    }
    return value;
}

struct decide_retention decide_restored_retention(const struct metadata_image *from,
                                                  struct uuid topic_id, bool has_defaults,
                                                  struct arena *arena)
{
    struct subject s = {from, metadata_topic_by_id(from, topic_id),
                        metadata_deleted_topic(from, topic_id), has_defaults, arena};
    struct decide_retention out = {.retention_ms = -1};
    struct slice policy = resolve(&s, METADATA_CLEANUP_POLICY, &out);
    bool is_guessed = out.is_unknown;
    if (settings_list_has(policy, "delete")) {
        int64_t bytes = -1;
        (void)text_signed(resolve(&s, METADATA_RETENTION_MS, &out), &out.retention_ms);
        (void)text_signed(resolve(&s, METADATA_RETENTION_BYTES, &out), &bytes);
        /* A guess must not put a limit into effect. An empty policy deletes nothing. */
        if (is_guessed && (out.retention_ms >= 0 || bytes >= 0)) {
            out.settings[0].value = slice_str("");
            out.retention_ms = -1;
        }
    }
    if (settings_list_has(policy, "compact")) {
        resolve(&s, METADATA_DELETE_RETENTION_MS, &out);
        resolve(&s, METADATA_MIN_COMPACTION_LAG_MS, &out);
    }
    return out;
}
