/* Carries the committed offsets over to the next generation; see groups.h. */
#include "controller/archive/groups.h"

#include "base/map.h"

/* An old cluster that still runs may replace an object between our listing and our download. */
enum { LISTINGS_MAX = 200 };

static struct archive_groups *groups_of(struct archive_task *task)
{
    return container_of(task, struct archive_groups, task);
}

static void next_shard(struct archive_task *task);
static void on_downloaded(struct archive_task *task);

/* On the worker thread. Replaces task->body with the object of the new generation. */
static void truncate_offsets(struct archive_task *task)
{
    struct archive_groups *g = groups_of(task);
    const struct metadata_image *image = g->backup->image;
    struct buf from = {0};
    struct buf to = {0};
    struct map names = {0};
    if (g->has_source) {
        task->error = remote_offsets_decode(buf_slice(&task->body), &from);
    }
    struct reader list = reader_of(task->error == ERR_NONE ? buf_slice(&from) : slice_str(""));
    struct remote_group_offset entry;
    while (remote_offsets_next(&list, &entry)) {
        const struct metadata_topic *topic = metadata_topic_by_id(image, entry.topic_id);
        const struct metadata_remote *pointer =
            metadata_remote(image, entry.topic_id, entry.partition);
        if (topic != NULL && entry.partition >= 0 && entry.partition < topic->partition_count) {
            entry.offset = min_i64(entry.offset, pointer == NULL ? 0 : pointer->end_offset);
            remote_offsets_add(&to, &entry);
            map_put(&names, entry.group, g);
        }
    }
    g->found = (int32_t)names.count;
    buf_reset(&task->body);
    remote_offsets_encode(buf_slice(&to), &task->body);
    map_fini(&names);
    buf_fini(&from);
    buf_fini(&to);
}

static void choose_source(struct archive_task *task);

static void on_truncated(struct archive_task *task)
{
    struct archive_groups *g = groups_of(task);
    if (task->error != ERR_NONE) {
        g->damaged = true;
        choose_source(task);
        return;
    }
    g->backup->groups += g->found;
    g->backup->damaged_shards += g->damaged;
    struct remote_object first = {
        g->source.partition, REMOTE_OFFSETS, {.generation = g->backup->generation}};
    g->source.partition.index++;
    if (g->writes) {
        archive_put(task, remote_key(&first), next_shard);
    } else {
        next_shard(task);
    }
}

/* The newest listed object of the partition that is older than the one tried last. */
static void choose_source(struct archive_task *task)
{
    struct archive_groups *g = groups_of(task);
    struct metadata_object_id limit = g->source.id;
    g->has_source = false;
    for (size_t i = 0; i < task->count; i++) {
        struct remote_object object;
        if (remote_key_parse(task->entries[i].key, &object) && object.kind == REMOTE_OFFSETS &&
            object.partition.index == g->source.partition.index &&
            remote_offsets_is_older(object.id, limit) &&
            (!g->has_source || remote_offsets_is_older(g->source.id, object.id))) {
            g->source.id = object.id;
            g->has_source = true;
        }
    }
    task->error = ERR_NONE;
    if (g->has_source) {
        archive_get(task, remote_key(&g->source), 0, on_downloaded);
    } else {
        archive_work(task, truncate_offsets, on_truncated);
    }
}

static void next_shard(struct archive_task *task)
{
    struct archive_groups *g = groups_of(task);
    if (g->source.partition.index == g->topic->partition_count) {
        g->done(task);
        return;
    }
    g->source.id = (struct metadata_object_id){.generation = g->from_generation + 1};
    g->damaged = false;
    choose_source(task);
}

static void list_objects(struct archive_groups *g)
{
    if (g->listings++ == LISTINGS_MAX) {
        archive_task_fail(&g->task, ERR_BUSY, "The groups' offsets change too fast to be read.");
        return;
    }
    archive_list(&g->task, remote_topic_prefix(g->backup->archive_id, g->topic->id), false,
                 next_shard);
}

static void on_downloaded(struct archive_task *task)
{
    if (task->error == ERR_NOT_FOUND) {
        list_objects(groups_of(task));
    } else {
        archive_work(task, truncate_offsets, on_truncated);
    }
}

void archive_groups_restore(struct archive_groups *g)
{
    g->topic = metadata_topic_by_name(g->backup->image, slice_str("__consumer_offsets"));
    if (g->topic == NULL) {
        g->done(&g->task);
        return;
    }
    g->source = (struct remote_object){.partition = {g->backup->archive_id, g->topic->id, 0},
                                       .kind = REMOTE_OFFSETS};
    list_objects(g);
}
