/* Carries the groups' offsets over to the next generation; see groups.h. */
#include "controller/archive/groups.h"

#include <stdlib.h>

#include "base/map.h"
#include "proto/kafka/share_finished.h"

/* An old cluster that still runs may delete an object between our listing and our download. */
enum { LISTINGS_MAX = 8 };

static struct archive_groups *groups_of(struct archive_task *task)
{
    return container_of(task, struct archive_groups, task);
}

/* Those without a time come right after that of the restore. */
static int64_t rank_of(struct metadata_object_id id)
{
    return remote_offsets_taken_ms(id) < 0 ? 1 : remote_offsets_taken_ms(id);
}

/* By time, since metadata that were set back have lower leader epochs than their lost future. */
static int newest_first(const void *a, const void *b)
{
    const struct remote_object *x = a;
    const struct remote_object *y = b;
    if (x->id.generation == y->id.generation && rank_of(x->id) != rank_of(y->id)) {
        return rank_of(x->id) < rank_of(y->id) ? 1 : -1;
    }
    return remote_offsets_is_older(x->id, y->id) - remote_offsets_is_older(y->id, x->id);
}

struct archive_offsets archive_listed_offsets(const struct archive_task *task, struct arena *arena)
{
    struct archive_offsets found = {ARENA_ARRAY(arena, task->count + 1, struct remote_object), 0};
    for (size_t i = 0; i < task->count; i++) {
        struct remote_object *next = &found.items[found.count];
        found.count += remote_key_parse(task->entries[i].key, next) && next->kind == REMOTE_OFFSETS;
    }
    qsort(found.items, found.count, sizeof *found.items, newest_first);
    return found;
}

/* ---- the new list; on the worker thread ---- */

struct merge {
    struct archive_groups *groups;
    struct buf list;
    struct buf key;
    struct map keys;     /* of the entries in `list` */
    struct map names[2]; /* of its groups, by is_share */
};

static bool has_topic(const struct metadata_image *image, const struct remote_group_offset *entry)
{
    const struct metadata_topic *topic = metadata_topic_by_id(image, entry->topic_id);
    return topic != NULL && entry->partition >= 0 && entry->partition < topic->partition_count &&
           (!entry->is_share ||
            metadata_topic_by_name(image, slice_str("__share_group_state")) != NULL);
}

/* The first entry of a partition counts, and so does the first type of a group. */
static bool maybe_add(struct merge *m, struct remote_group_offset entry)
{
    const struct metadata_image *image = m->groups->backup->image;
    buf_reset(&m->key);
    remote_offsets_add(&m->key, &(struct remote_group_offset){entry.group, entry.topic_id,
                                                              .partition = entry.partition});
    if (!has_topic(image, &entry) || map_get(&m->keys, buf_slice(&m->key)) != NULL ||
        map_get(&m->names[!entry.is_share], entry.group) != NULL) {
        return false;
    }
    const struct metadata_remote *p = metadata_remote(image, entry.topic_id, entry.partition);
    if (entry.offset >= 0) {
        entry.offset =
            p == NULL ? 0 : max_i64(p->start_offset, min_i64(entry.offset, p->end_offset));
    }
    entry.finished = share_finished_below(entry.finished, p == NULL ? 0 : p->end_offset,
                                          &m->groups->shard.arena);
    remote_offsets_add(&m->list, &entry);
    map_put(&m->keys, arena_dup(&m->groups->shard.arena, buf_slice(&m->key)), m);
    map_put(&m->names[entry.is_share], entry.group, m);
    return true;
}

/* Replaces task->body with the object of the new generation. A negative offset is as good as none.
 */
static void merge_lists(struct archive_task *task)
{
    struct archive_groups *g = groups_of(task);
    struct merge m = {.groups = g};
    struct remote_group_offset entry;
    for (struct reader r = reader_of(g->shard.lists[ARCHIVE_LIST_CHOSEN]);
         remote_offsets_next(&r, &entry);) {
        if (entry.offset >= 0) {
            maybe_add(&m, entry);
        }
    }
    for (int i = 0; i < ARCHIVE_LIST_CHOSEN; i++) {
        for (struct reader r = reader_of(g->shard.lists[i]); remote_offsets_next(&r, &entry);) {
            entry.offset = min_i64(entry.offset, 0);
            entry.metadata = entry.finished = slice_str("");
            g->backup->offsets.rewound += maybe_add(&m, entry) && entry.offset == 0;
        }
    }
    g->backup->offsets.groups += (int32_t)m.names[false].count;
    g->backup->offsets.share_groups += (int32_t)m.names[true].count;
    g->backup->offsets.missing_shards += g->shard.found == 0 && !g->shard.damaged;
    g->backup->offsets.damaged_shards += g->shard.damaged;
    buf_reset(&task->body);
    remote_offsets_encode(buf_slice(&m.list), &task->body);
    map_fini(&m.keys);
    map_fini(&m.names[false]);
    map_fini(&m.names[true]);
    buf_fini(&m.key);
    buf_fini(&m.list);
}

/* ---- reading the lists of a shard ---- */

static void list_shard(struct archive_task *task);
static void read_next(struct archive_task *task);

static void on_merged(struct archive_task *task)
{
    struct archive_groups *g = groups_of(task);
    struct remote_object first = {
        g->partition, REMOTE_OFFSETS, {.generation = g->backup->generation}};
    g->partition.index++;
    g->listings = 0;
    if (g->writes) {
        archive_put(task, remote_key(&first), list_shard);
    } else {
        list_shard(task);
    }
}

/* For the next list that is missing. */
static bool is_old_enough(const struct archive_groups *g, struct metadata_object_id id)
{
    const int64_t limits[ARCHIVE_LISTS] = {
        INT64_MAX, max_i64(g->until_ms, g->backup->time_ms + g->margin_ms), g->until_ms};
    return remote_offsets_taken_ms(id) <= limits[g->shard.found];
}

static void decode(struct archive_task *task)
{
    struct archive_groups *g = groups_of(task);
    struct archive_shard *shard = &g->shard;
    struct metadata_object_id id = shard->untried.items[-1].id;
    struct buf bytes = {0};
    if (remote_offsets_decode(buf_slice(&task->body), &bytes) != ERR_NONE) {
        shard->damaged = true;
    } else {
        struct slice list = arena_dup(&shard->arena, buf_slice(&bytes));
        while (shard->found < ARCHIVE_LISTS && is_old_enough(g, id)) {
            shard->lists[shard->found++] = list;
        }
        g->backup->offsets.undated_shards += remote_offsets_taken_ms(id) < 0 && list.len > 0;
    }
    buf_fini(&bytes);
}

static void on_downloaded(struct archive_task *task)
{
    if (task->error == ERR_NOT_FOUND) {
        list_shard(task);
    } else {
        archive_work(task, decode, read_next);
    }
}

/* Offsets of another generation are about other records. */
static void read_next(struct archive_task *task)
{
    struct archive_groups *g = groups_of(task);
    struct archive_shard *shard = &g->shard;
    while (shard->untried.count > 0 && shard->found < ARCHIVE_LISTS) {
        const struct remote_object *object = shard->untried.items++;
        shard->untried.count--;
        if (object->id.generation == metadata_archive(g->backup->image)->generation &&
            is_old_enough(g, object->id)) {
            archive_get(task, remote_key(object), 0, on_downloaded);
            return;
        }
    }
    archive_work(task, merge_lists, on_merged);
}

static void on_listed(struct archive_task *task)
{
    struct archive_shard *shard = &groups_of(task)->shard;
    shard->untried = archive_listed_offsets(task, &shard->arena);
    read_next(task);
}

static void list_shard(struct archive_task *task)
{
    struct archive_groups *g = groups_of(task);
    archive_groups_fini(g);
    if (g->partition.index == g->partition_count) {
        g->done(task);
    } else if (g->listings++ == LISTINGS_MAX) {
        archive_task_fail(task, ERR_BUSY, "The groups' offsets change too fast to be read.");
    } else {
        archive_list(task, remote_partition_prefix(&g->partition), false, on_listed);
    }
}

void archive_groups_restore(struct archive_groups *g)
{
    const struct metadata_image *image = g->backup->image;
    const struct metadata_topic *topic =
        metadata_topic_by_name(image, slice_str("__consumer_offsets"));
    if (topic != NULL) {
        g->partition = (struct remote_partition){metadata_archive(image)->id, topic->id, 0};
        g->partition_count = topic->partition_count;
    }
    list_shard(&g->task);
}

void archive_groups_fini(struct archive_groups *g)
{
    arena_fini(&g->shard.arena);
    g->shard = (struct archive_shard){0};
}
