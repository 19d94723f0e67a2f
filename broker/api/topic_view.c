/* Names, leaders and replicas as clients are told of them. */
#include "broker/api/topic_view.h"

#include "metadata/way_back.h"

bool topic_view_name_is_legal(struct slice name)
{
    static const char legal[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
    for (size_t i = 0; i < name.len; i++) {
        if (name.data[i] == '\0' || strchr(legal, name.data[i]) == NULL) {
            return false;
        }
    }
    return name.len > 0 && name.len <= STORE_TOPIC_MAX && !slice_eq_str(name, ".") &&
           !slice_eq_str(name, "..");
}

const struct metadata_broker *topic_view_alive(struct topic_view *view, int32_t id)
{
    const struct metadata_broker **slot = &view->alive[(uint32_t)id % TOPIC_VIEW_SLOTS];
    if (*slot == NULL || (*slot)->id != id) {
        const struct metadata_broker *known = metadata_broker(view->image, id);
        if (known == NULL || known->fenced ||
            metadata_endpoint_find(known->endpoints, view->listener) == NULL) {
            return NULL;
        }
        *slot = known;
    }
    return *slot;
}

int32_t topic_view_leader(struct topic_view *view, const struct metadata_partition *p)
{
    return p->leader >= 0 && topic_view_alive(view, p->leader) != NULL ? p->leader : -1;
}

int32_t *topic_view_ids(struct arena *arena, struct metadata_ids ids, int32_t *count)
{
    int32_t *copy = arena_array(arena, ids.count, sizeof *copy);
    if (ids.count > 0) {
        memcpy(copy, ids.items, ids.count * sizeof *copy);
    }
    *count = (int32_t)ids.count;
    return copy;
}

int32_t *topic_view_offline(struct topic_view *view, const struct metadata_partition *p,
                            struct arena *arena, int32_t *count)
{
    struct metadata_ids replicas = metadata_replicas(p);
    int32_t *offline = arena_array(arena, replicas.count, sizeof *offline);
    *count = 0;
    for (size_t i = 0; i < replicas.count; i++) {
        int32_t id = replicas.items[i];
        const struct metadata_broker *alive = topic_view_alive(view, id);
        if (alive == NULL ||
            !metadata_broker_dir_online(alive, metadata_directory(view->image, p, i))) {
            offline[(*count)++] = id;
        }
    }
    return offline;
}

int32_t topic_view_controller(const struct metadata_image *image, int32_t any)
{
    int32_t id = metadata_kafka_controller(image);
    return id >= 0 ? id : any;
}

int64_t topic_view_cost_us(int64_t topics, int64_t partitions, bool with_operations)
{
    enum { DECISIONS = 2, DECISIONS_WITH_OPERATIONS = 10, DECISION_US = 2, PARTITIONS_PER_US = 2 };
    int64_t decisions = topics * (with_operations ? DECISIONS_WITH_OPERATIONS : DECISIONS);
    return decisions * DECISION_US + partitions / PARTITIONS_PER_US;
}
