/* See view.h. */
#include "broker/mirror/view.h"

#include "base/mem.h"
#include "broker/group/group.h"

static const struct metadata_topic *offsets_topic(const struct mirror_view *view)
{
    return metadata_topic_by_name(view->image, slice_str("__consumer_offsets"));
}

static void add_topic(struct mirror_view *view, const struct metadata_mirrored_topic *record)
{
    struct mirror_topic *t = ARENA_NEW(&view->arena, struct mirror_topic);
    t->topic = metadata_topic_by_id(view->image, record->topic_id);
    t->record = record;
    t->failed = -1;
    t->progress = arena_array(&view->arena, (size_t)t->topic->partition_count, sizeof *t->progress);
    for (int32_t i = t->topic->partition_count - 1; i >= 0; i--) {
        int32_t failure = mirror_view_partition(view, t, i).failure;
        t->failed = failure != METADATA_MIRROR_NO_FAILURE ? i : t->failed;
        t->is_interrupted |= failure == METADATA_MIRROR_COPY_INTERRUPTED;
        t->progress[i].leader_epoch = -1;
    }
    map_put(&view->topics, t->topic->name, t);
}

struct mirror_view *mirror_view_new(const struct metadata_image *image,
                                    const struct metadata_mirror *mirror)
{
    struct mirror_view *view = MEM_NEW(struct mirror_view);
    view->image = metadata_image_ref(image);
    view->mirror = mirror;
    struct metadata_iter it = metadata_mirrored_topics(image);
    for (const struct metadata_mirrored_topic *t;
         (t = metadata_mirrored_topic_next(&it, mirror->id)) != NULL;) {
        add_topic(view, t);
    }
    view->shard_count = offsets_topic(view)->partition_count;
    view->shards = ARENA_ARRAY(&view->arena, (size_t)view->shard_count, int32_t);
    for (int32_t i = 0; i < view->shard_count; i++) {
        view->shards[i] = -1;
    }
    return view;
}

void mirror_view_free(struct mirror_view *view)
{
    if (view != NULL) {
        mirror_groups_fini(&view->groups);
        map_fini(&view->topics);
        arena_fini(&view->arena);
        metadata_image_unref(view->image);
        mem_free(view);
    }
}

void mirror_view_inherit(struct mirror_view *view, const struct mirror_view *last)
{
    size_t at = 0;
    for (struct mirror_topic *t; last != NULL && (t = map_next(&view->topics, &at)) != NULL;) {
        const struct mirror_topic *before = map_get(&last->topics, t->topic->name);
        if (before != NULL && uuid_eq(before->topic->id, t->topic->id)) {
            t->wait = before->wait;
        }
    }
}

static struct mirror_topic *topic_with(const struct mirror_view *view, struct uuid id,
                                       int32_t index)
{
    const struct metadata_topic *topic = metadata_topic_by_id(view->image, id);
    return topic != NULL && index >= 0 && index < topic->partition_count
               ? map_get(&view->topics, topic->name)
               : NULL;
}

static void take_group(struct mirror_view *view, const struct wire_mirror_group *from)
{
    struct mirror_group *group = mirror_groups_add(&view->groups, from->group_id);
    /* The checkpoint from before a reverse is no position of a group. */
    bool has_positions = !mirror_is_checkpoint_group(from->group_id);
    group->is_share = from->is_share;
    group->has_members = from->has_members;
    for (int32_t i = 0; i < from->offsets_count; i++) {
        const struct wire_mirror_offset *o = &from->offsets[i];
        const struct mirror_topic *t = topic_with(view, o->topic_id, o->partition);
        if (t != NULL) {
            mirror_groups_put(&view->groups, group,
                              (struct mirror_offset){t->topic->name, o->partition, o->offset,
                                                     o->metadata, o->is_mirrored && has_positions,
                                                     o->is_subscribed, o->is_local_share,
                                                     SLICE_NULL});
        }
    }
}

void mirror_view_take(struct mirror_view *view, int32_t broker,
                      const struct wire_sync_mirror_response *response)
{
    for (int32_t i = 0; i < response->partitions_count; i++) {
        const struct wire_mirror_progress *p = &response->partitions[i];
        struct mirror_topic *t = topic_with(view, p->topic_id, p->partition);
        if (t != NULL &&
            p->leader_epoch == metadata_partition(t->topic, p->partition)->leader_epoch) {
            t->progress[p->partition] = *p;
            t->progress[p->partition].problem = arena_dup(&view->arena, p->problem);
        }
    }
    for (int32_t i = 0; i < response->shards_count; i++) {
        const struct metadata_partition *shard =
            metadata_partition(offsets_topic(view), response->shards[i]);
        if (shard != NULL && shard->leader == broker) {
            view->shards[response->shards[i]] = broker;
        }
    }
    for (int32_t i = 0; i < response->groups_count; i++) {
        if (mirror_view_coordinator(view, response->groups[i].group_id) == broker) {
            take_group(view, &response->groups[i]);
        }
    }
}

const struct wire_mirror_progress *mirror_progress_of(const struct mirror_topic *topic,
                                                      int32_t index)
{
    bool has = topic != NULL && index < topic->topic->partition_count &&
               topic->progress[index].leader_epoch >= 0;
    return has ? &topic->progress[index] : NULL;
}

int32_t mirror_view_coordinator(const struct mirror_view *view, struct slice group)
{
    return view->shards[group_partition_for(group, view->shard_count)];
}
