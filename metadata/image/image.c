/* The image: its life, and looking things up in it. */
#include "base/text.h"
#include "metadata/image/private.h"

#include "base/mem.h"
#include "base/search.h"

/* Every map of an image with the operations of its items: the one list that making, copying and
 * freeing an image go through. */
#define IMAGE_MAPS(X) \
    X(features, metadata_feature_ops) \
    X(controllers, metadata_controller_ops) \
    X(brokers, metadata_broker_ops) \
    X(topics, metadata_topic_ops) \
    X(topics_by_name, metadata_topic_name_ops) \
    X(topics_by_number, metadata_topic_number_ops) \
    X(configs, metadata_config_ops) \
    X(scrams, metadata_scram_ops) \
    X(tokens, metadata_token_ops) \
    X(sets, metadata_set_ops) \
    X(dirs_by_id, metadata_dir_id_ops) \
    X(dirs_by_number, metadata_dir_number_ops) \
    X(acls, metadata_acl_id_ops) \
    X(acls_by_resource, metadata_acl_resource_ops) \
    X(acls_by_principal, metadata_acl_principal_ops) \
    X(acl_twins, metadata_acl_twin_ops) \
    X(quotas, metadata_quota_ops) \
    X(pointers, metadata_pointer_ops) \
    X(mirrors, metadata_mirror_ops) \
    X(deleted_topics, metadata_deleted_topic_ops)

struct metadata_image *metadata_image_new(struct slice cluster_id)
{
    struct metadata_image *image = MEM_NEW(struct metadata_image);
    ref_init(&image->refs);
    image->offset = -1;
    image->epoch = -1;
    image->timestamp_ms = -1;
    image->acls_offset = -1;
    image->quotas_offset = -1;
    image->next_topic_number = 1; /* members of sets must not be 0 */
    image->cluster_id = mem_alloc(sizeof(struct metadata_text) + cluster_id.len);
    ref_init(&image->cluster_id->refs);
    image->cluster_id->len = cluster_id.len;
    if (cluster_id.len > 0) {
        memcpy(image->cluster_id->bytes, cluster_id.data, cluster_id.len);
    }
#define INIT(map, ops) pmap_init(&image->map, &ops);
    IMAGE_MAPS(INIT)
#undef INIT
    return image;
}

struct metadata_image *metadata_image_copy(const struct metadata_image *image)
{
    _Static_assert(offsetof(struct metadata_image, refs) == 0, "the count comes first");
    struct metadata_image *copy = metadata_item_copy(image, sizeof *copy, sizeof *copy);
    ref_get(&copy->cluster_id->refs);
    if (copy->before_transaction != NULL) {
        ref_get(&copy->before_transaction->refs);
    }
#define COPY(map, ops) copy->map = pmap_copy(&image->map);
    IMAGE_MAPS(COPY)
#undef COPY
    return copy;
}

void metadata_image_restore(struct metadata_image *image, const struct metadata_image *from)
{
    struct metadata_image *copy = metadata_image_copy(from);
    struct metadata_image old = *image;
    copy->offset = old.offset;
    copy->epoch = old.epoch;
    copy->timestamp_ms = old.timestamp_ms;
    *image = *copy;
    image->refs = old.refs; /* whoever has it keeps it */
    *copy = old;
    ref_init(&copy->refs);
    metadata_image_unref(copy);
}

struct metadata_image *metadata_image_ref(const struct metadata_image *image)
{
    struct metadata_image *shared = (struct metadata_image *)image;
    ref_get(&shared->refs);
    return shared;
}

void metadata_image_unref(const struct metadata_image *image)
{
    struct metadata_image *shared = (struct metadata_image *)image;
    if (shared == NULL || !ref_put(&shared->refs)) {
        return;
    }
#define FINI(map, ops) pmap_fini(&shared->map);
    IMAGE_MAPS(FINI)
#undef FINI
    if (ref_put(&shared->cluster_id->refs)) {
        mem_free(shared->cluster_id);
    }
    metadata_image_unref(shared->before_transaction);
    mem_free(shared);
}

struct slice metadata_image_cluster_id(const struct metadata_image *image)
{
    return slice_of(image->cluster_id->bytes, image->cluster_id->len);
}

int64_t metadata_image_offset(const struct metadata_image *image)
{
    return image->offset;
}

int32_t metadata_image_epoch(const struct metadata_image *image)
{
    return image->epoch;
}

int64_t metadata_image_timestamp_ms(const struct metadata_image *image)
{
    return image->timestamp_ms;
}

const struct metadata_image *metadata_image_stable(const struct metadata_image *image)
{
    return image->before_transaction == NULL ? image : image->before_transaction;
}

bool metadata_image_in_transaction(const struct metadata_image *image)
{
    return image->before_transaction != NULL;
}

/* ---- brokers and controllers ---- */

const struct metadata_broker *metadata_broker(const struct metadata_image *image, int32_t id)
{
    return pmap_get(&image->brokers, &id);
}

const struct metadata_controller *metadata_controller(const struct metadata_image *image,
                                                      int32_t id)
{
    return pmap_get(&image->controllers, &id);
}

size_t metadata_broker_count(const struct metadata_image *image)
{
    return image->brokers.count;
}

const struct metadata_endpoint *metadata_endpoint_find(struct metadata_endpoints endpoints,
                                                       struct slice listener)
{
    for (size_t i = 0; i < endpoints.count; i++) {
        if (text_eq_any_case(endpoints.items[i].name, listener)) {
            return &endpoints.items[i];
        }
    }
    return NULL;
}

bool metadata_broker_dir_online(const struct metadata_broker *broker, struct uuid dir)
{
    if (uuid_eq(dir, METADATA_DIR_UNASSIGNED) || uuid_eq(dir, METADATA_DIR_MIGRATING)) {
        return true;
    }
    if (uuid_eq(dir, METADATA_DIR_LOST)) {
        return false;
    }
    return broker->log_dirs.count == 0 || metadata_dirs_contain(broker->log_dirs, dir);
}

bool metadata_broker_has_room(const struct metadata_broker *broker)
{
    struct metadata_dirs cordoned = broker->cordoned_log_dirs;
    size_t closed = 0;
    for (size_t i = 0; i < broker->log_dirs.count; i++) {
        for (size_t k = 0; k < cordoned.count; k++) {
            closed += uuid_eq(broker->log_dirs.items[i], cordoned.items[k]);
        }
    }
    return closed == 0 || closed < broker->log_dirs.count;
}

/* ---- topics and partitions ---- */

const struct metadata_topic *metadata_topic_by_id(const struct metadata_image *image,
                                                  struct uuid id)
{
    return pmap_get(&image->topics, &id);
}

const struct metadata_topic *metadata_topic_by_name(const struct metadata_image *image,
                                                    struct slice name)
{
    const struct metadata_identity *identity = pmap_get(&image->topics_by_name, &name);
    return identity == NULL ? NULL : metadata_topic_by_id(image, identity->record.topic_id);
}

size_t metadata_topic_count(const struct metadata_image *image)
{
    return image->topics.count;
}

size_t metadata_partition_count(const struct metadata_image *image)
{
    return image->partition_count;
}

/* ---- configuration, features, producer ids ---- */

const struct metadata_config_resource *metadata_config_resource(const struct metadata_image *image,
                                                                int8_t type, struct slice name)
{
    struct metadata_config_key key = {.type = type, .name = name};
    return pmap_get(&image->configs, &key);
}

struct slice metadata_config_get(const struct metadata_image *image, int8_t type,
                                 struct slice resource, struct slice name)
{
    return metadata_config_value(metadata_config_resource(image, type, resource), name);
}

struct slice metadata_config_value(const struct metadata_config_resource *r, struct slice name)
{
    size_t count = r == NULL ? 0 : r->count;
    size_t at = BISECT(i, count, slice_cmp(r->entries[i].name, name) < 0);
    return at < count && slice_eq(r->entries[at].name, name) ? r->entries[at].value : SLICE_NULL;
}

int16_t metadata_feature_level(const struct metadata_image *image, struct slice name)
{
    const struct metadata_feature *feature = pmap_get(&image->features, &name);
    return feature == NULL ? 0 : feature->level;
}

int64_t metadata_next_producer_id(const struct metadata_image *image)
{
    return image->next_producer_id;
}

/* ---- iteration ---- */

static void *next(struct metadata_iter *it)
{
    void *item;
    return pmap_next(&it->at, &item) ? item : NULL;
}

struct metadata_iter metadata_topics(const struct metadata_image *image)
{
    return (struct metadata_iter){.image = image, .at = pmap_first(&image->topics_by_name)};
}

struct metadata_iter metadata_topics_from(const struct metadata_image *image, struct slice name)
{
    return (struct metadata_iter){.image = image, .at = pmap_seek(&image->topics_by_name, &name)};
}

const struct metadata_topic *metadata_topic_next(struct metadata_iter *it)
{
    const struct metadata_identity *identity = next(it);
    return identity == NULL ? NULL : metadata_topic_by_id(it->image, identity->record.topic_id);
}

struct metadata_iter metadata_brokers(const struct metadata_image *image)
{
    return (struct metadata_iter){.image = image, .at = pmap_first(&image->brokers)};
}

const struct metadata_broker *metadata_broker_next(struct metadata_iter *it)
{
    return next(it);
}

struct metadata_iter metadata_controllers(const struct metadata_image *image)
{
    return (struct metadata_iter){.image = image, .at = pmap_first(&image->controllers)};
}

const struct metadata_controller *metadata_controller_next(struct metadata_iter *it)
{
    return next(it);
}

struct metadata_iter metadata_configs(const struct metadata_image *image)
{
    return (struct metadata_iter){.image = image, .at = pmap_first(&image->configs)};
}

const struct metadata_config_resource *metadata_config_next(struct metadata_iter *it)
{
    return next(it);
}

struct metadata_iter metadata_features(const struct metadata_image *image)
{
    return (struct metadata_iter){.image = image, .at = pmap_first(&image->features)};
}

const struct metadata_feature *metadata_feature_next(struct metadata_iter *it)
{
    return next(it);
}
