/* Shared lists of topic names, and the topics that they stand for; see subscriptions.h. */
#include "broker/group/subscriptions.h"

#include <stdlib.h>

#include "metadata/image/image.h"

struct counted_name {
    struct slice name;
    size_t lists;
    bool is_resolved;
    struct uuid first_id; /* of its topic when it was first resolved; zero: there was none */
};

struct group_name_list {
    struct slice key; /* the names, each after its length */
    size_t subscriptions;
    struct group_resolved resolved;
    size_t count;
    struct slice names[]; /* owned by the group's counted names */
};

void group_subscribed_fini(struct group_subscribed *all)
{
    ASSERT(all->lists.count == 0);
    map_fini(&all->lists);
    map_fini(&all->names);
    mem_free(all->resolved.at);
}

bool group_subscribed_has(const struct group_subscribed *all, struct slice name)
{
    return map_get(&all->names, name) != NULL;
}

/* ---- names and lists ---- */

static struct slice name_ref(struct group_subscribed *all, struct slice name)
{
    struct counted_name *n = map_get(&all->names, name);
    if (n == NULL) {
        n = MEM_NEW(struct counted_name);
        n->name = group_own(name);
        map_put(&all->names, n->name, n);
        all->resolved.metadata_seen = 0;
    }
    n->lists++;
    return n->name;
}

static void name_unref(struct group_subscribed *all, struct slice name)
{
    struct counted_name *n = map_get(&all->names, name);
    if (--n->lists == 0) {
        map_remove(&all->names, name);
        group_disown(&n->name);
        mem_free(n);
        all->resolved.metadata_seen = 0;
    }
}

static struct group_name_list *list_ref(struct group_subscribed *all, const struct slice *names,
                                        size_t count)
{
    struct slice *sorted = mem_zalloc(count, sizeof *sorted);
    memcpy(sorted, names, count * sizeof *sorted);
    qsort(sorted, count, sizeof *sorted, order_slices);
    struct buf key = {0};
    size_t kept = 0;
    for (size_t i = 0; i < count; i++) {
        if (kept == 0 || !slice_eq(sorted[kept - 1], sorted[i])) {
            buf_put_i32(&key, (int32_t)sorted[i].len);
            buf_put_slice(&key, sorted[i]);
            sorted[kept++] = sorted[i];
        }
    }
    struct group_name_list *list = map_get(&all->lists, buf_slice(&key));
    if (list == NULL) {
        list = mem_zalloc(1, sizeof *list + kept * sizeof *sorted);
        list->key = group_own(buf_slice(&key));
        list->count = kept;
        for (size_t i = 0; i < kept; i++) {
            list->names[i] = name_ref(all, sorted[i]);
        }
        map_put(&all->lists, list->key, list);
    }
    list->subscriptions++;
    buf_fini(&key);
    mem_free(sorted);
    return list;
}

static void list_unref(struct group_subscribed *all, struct group_name_list *list)
{
    if (list == NULL || --list->subscriptions > 0) {
        return;
    }
    for (size_t i = 0; i < list->count; i++) {
        name_unref(all, list->names[i]);
    }
    map_remove(&all->lists, list->key);
    group_disown(&list->key);
    mem_free(list->resolved.at);
    mem_free(list);
}

bool group_subscription_set(struct group_subscribed *all, struct group_subscription *s,
                            const struct slice *names, size_t count)
{
    struct group_name_list *list = count == 0 ? NULL : list_ref(all, names, count);
    bool changed = list != s->list;
    struct group_name_list *old = s->list;
    *s = list == NULL ? (struct group_subscription){0}
                      : (struct group_subscription){list->names, list->count, list};
    list_unref(all, old);
    return changed;
}

/* ---- topics ---- */

static void resolve(struct group_resolved *r, const struct group_shard *shard,
                    const struct slice *names, size_t count)
{
    mem_free(r->at);
    *r = (struct group_resolved){.at = mem_zalloc(count, sizeof *r->at),
                                 .metadata_seen = shard->metadata_serial};
    group_topics_add(shard, names, count, r->at, &r->count);
    r->count = group_topics_sort(r->at, r->count);
    r->hash = group_topics_hash(r->at, r->count);
}

struct group_resolved group_subscription_resolve(const struct group_subscription *s,
                                                 const struct group_shard *shard)
{
    if (s->list == NULL) {
        return (struct group_resolved){0};
    }
    if (s->list->resolved.metadata_seen != shard->metadata_serial) {
        resolve(&s->list->resolved, shard, s->names, s->count);
    }
    return s->list->resolved;
}

struct group_resolved group_subscribed_resolve(struct group_subscribed *all,
                                               const struct group_shard *shard)
{
    if (all->resolved.metadata_seen != shard->metadata_serial) {
        struct slice *names = mem_zalloc(all->names.count, sizeof *names);
        size_t count = 0;
        size_t at = 0;
        for (struct counted_name *n; (n = map_next(&all->names, &at)) != NULL;) {
            names[count++] = n->name;
            if (!n->is_resolved && shard->image != NULL) {
                const struct metadata_topic *topic = group_topic_by_name(shard, n->name);
                n->first_id = topic == NULL ? UUID_ZERO : topic->id;
                n->is_resolved = true;
            }
        }
        resolve(&all->resolved, shard, names, count);
        mem_free(names);
    }
    return all->resolved;
}

void group_subscribed_note_absence(struct group_subscribed *all, struct slice name)
{
    struct counted_name *n = map_get(&all->names, name);
    if (n != NULL) {
        n->first_id = UUID_ZERO;
        n->is_resolved = true;
    }
}

bool group_subscribed_precedes(const struct group_subscribed *all,
                               const struct metadata_topic *topic)
{
    const struct counted_name *n = map_get(&all->names, topic->name);
    return n != NULL && n->is_resolved && !uuid_eq(n->first_id, topic->id);
}
