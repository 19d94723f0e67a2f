/* The kinds of things an image's maps hold: their order, and how they are shared and freed. */
#include "metadata/image/private.h"

#include "base/mem.h"
#include "metadata/mirror.h"

/* Every item begins with its reference count. */
static void item_ref(void *item)
{
    ref_get((struct ref *)item);
}

static void item_unref(void *item)
{
    if (ref_put((struct ref *)item)) {
        mem_free(item);
    }
}

void *metadata_item_copy(const void *item, size_t used, size_t size)
{
    ASSERT(used >= sizeof(struct ref));
    ASSERT(size >= used);
    struct ref *copy = mem_alloc(size);
    ref_init(copy);
    memcpy(copy + 1, (const struct ref *)item + 1, used - sizeof *copy);
    return copy;
}

static int compare_i64(int64_t a, int64_t b)
{
    return a < b ? -1 : a > b;
}

/* The functions of a map whose key is the member `field` of `type`. */
#define KEY_FUNCTIONS(name, type, field, key_type, order) \
    _Static_assert(offsetof(struct type, refs) == 0, "an item begins with its references"); \
    static int name##_compare(const void *key, const void *item) \
    { \
        return order(*(const key_type *)key, ((const struct type *)item)->field); \
    } \
    static const void *name##_key(const void *item) \
    { \
        return &((const struct type *)item)->field; \
    }

KEY_FUNCTIONS(feature, metadata_feature, name, struct slice, slice_cmp)
KEY_FUNCTIONS(controller, metadata_controller, record.controller_id, int32_t, compare_i64)
KEY_FUNCTIONS(broker, metadata_broker, id, int32_t, compare_i64)
KEY_FUNCTIONS(topic, metadata_topic, id, struct uuid, uuid_cmp)
KEY_FUNCTIONS(topic_name, metadata_identity, record.name, struct slice, slice_cmp)
KEY_FUNCTIONS(topic_number, metadata_identity, number, uint64_t, compare_i64)
KEY_FUNCTIONS(set, metadata_set, id, int64_t, compare_i64)
KEY_FUNCTIONS(dir_id, metadata_dir, id, struct uuid, uuid_cmp)
KEY_FUNCTIONS(dir_number, metadata_dir, number, int32_t, compare_i64)
KEY_FUNCTIONS(chunk, metadata_chunk, number, uint32_t, compare_i64)

static int config_order(struct metadata_config_key a, struct metadata_config_key b)
{
    return a.type != b.type ? a.type - b.type : slice_cmp(a.name, b.name);
}

KEY_FUNCTIONS(config, metadata_config_resource, key, struct metadata_config_key, config_order)

static int scram_order(struct metadata_scram_key a, struct metadata_scram_key b)
{
    int order = slice_cmp(a.user, b.user);
    return order != 0 ? order : a.mechanism - b.mechanism;
}

KEY_FUNCTIONS(scram, metadata_scram, key, struct metadata_scram_key, scram_order)
KEY_FUNCTIONS(token, metadata_token, record.token_id, struct slice, slice_cmp)

static int pointer_order(struct metadata_pointer_key a, struct metadata_pointer_key b)
{
    int order = uuid_cmp(a.topic_id, b.topic_id);
    return order != 0 ? order : compare_i64(a.index, b.index);
}

KEY_FUNCTIONS(pointer, metadata_pointer, key, struct metadata_pointer_key, pointer_order)
KEY_FUNCTIONS(deleted_topic, metadata_deleted_topic, record.topic_id, struct uuid, uuid_cmp)

static void broker_unref(void *item)
{
    struct metadata_broker *broker = item;
    if (ref_put(&broker->refs)) {
        arena_fini(&broker->memory);
        mem_free(broker);
    }
}

static void topic_unref(void *item)
{
    struct metadata_topic *topic = item;
    if (ref_put(&topic->refs)) {
        pmap_fini(&topic->chunks);
        item_unref(topic->identity);
        mem_free(topic);
    }
}

static void set_unref(void *item)
{
    struct metadata_set *set = item;
    if (ref_put(&set->refs)) {
        pmap_fini(&set->members);
        mem_free(set);
    }
}

static int mirror_compare(const void *key, const void *item)
{
    const struct metadata_mirror_key *a = key;
    const struct metadata_mirror_key *b = &((const struct metadata_mirror_entry *)item)->key;
    if (a->type != b->type) {
        return a->type < b->type ? -1 : 1;
    }
    int order = uuid_cmp(a->id, b->id);
    return order != 0 ? order : (a->index > b->index) - (a->index < b->index);
}

static const void *mirror_key(const void *item)
{
    return &((const struct metadata_mirror_entry *)item)->key;
}

#define OPS(name, unref_function) \
    const struct pmap_ops metadata_##name##_ops = {name##_compare, name##_key, item_ref, \
                                                   unref_function}

OPS(feature, item_unref);
OPS(controller, item_unref);
OPS(broker, broker_unref);
OPS(topic, topic_unref);
OPS(topic_name, item_unref);
OPS(topic_number, item_unref);
OPS(config, item_unref);
OPS(scram, item_unref);
OPS(token, item_unref);
OPS(set, set_unref);
OPS(dir_id, item_unref);
OPS(dir_number, item_unref);
OPS(chunk, item_unref);
OPS(pointer, item_unref);
OPS(deleted_topic, item_unref);
OPS(mirror, item_unref);
