/* Partition counts of internal topics and task counts of subtopologies (KIP-1071, "Handling topic
 * topology mismatches"). In `partitions`, 0 means not known yet. */
#include "base/buf.h"
#include "broker/group/streams/topology.h"
#include "metadata/image/image.h"

/* A detail names this many topics, so that it stays far below the size limit of a string. */
enum { NAMED_MAX = 3 };

/* Each step returns false after it has set the status. */
struct solver {
    struct streams_layout *l;
    const struct streams_topology *t;
    const struct metadata_image *image;
};

/* 0: it does not exist. */
static int32_t existing_partitions(const struct solver *s, const struct streams_topic *topic)
{
    const struct metadata_topic *found =
        s->image == NULL ? NULL : metadata_topic_by_name(s->image, topic->name);
    return found == NULL ? 0 : found->partition_count;
}

static bool mispartitioned(struct solver *s, const char *detail)
{
    s->l->status = STREAMS_INCORRECTLY_PARTITIONED_TOPICS;
    s->l->detail = slice_str(detail);
    return false;
}

/* Do all source topics exist, or all internal topics? */
static bool all_exist(struct solver *s, bool sources)
{
    struct buf names = {0};
    size_t missing = 0;
    size_t at = 0;
    for (const struct streams_topic *topic; (topic = map_next(&s->t->topics, &at)) != NULL;) {
        if (topic->is_source == sources && existing_partitions(s, topic) == 0 &&
            ++missing <= NAMED_MAX) {
            buf_printf(&names, "%s%.*s", missing == 1 ? "" : ", ", SLICE_ARG(topic->name));
        }
    }
    if (missing > NAMED_MAX) {
        buf_printf(&names, " and %zu more", missing - NAMED_MAX);
    }
    if (missing > 0) {
        s->l->status = sources ? STREAMS_MISSING_SOURCE_TOPICS : STREAMS_MISSING_INTERNAL_TOPICS;
        s->l->detail =
            slice_str(arena_printf(&s->l->arena, "%s topics are missing: %.*s.",
                                   sources ? "Source" : "Internal", SLICE_ARG(buf_slice(&names))));
    }
    buf_fini(&names);
    return missing == 0;
}

/* ---- repartition topics ---- */

static int32_t largest_input(const int32_t *partitions, const struct streams_subtopology *sub)
{
    int64_t largest = 0;
    for (size_t i = 0; i < sub->inputs_count; i++) {
        largest = max_i64(largest, partitions[sub->inputs[i]->index]);
    }
    return (int32_t)largest;
}

static void size_sinks(const struct streams_topology *t, const struct streams_subtopology *sub,
                       int32_t *partitions, int32_t count)
{
    for (int32_t i = 0; i < sub->sent->repartition_sink_topics_count; i++) {
        const struct streams_topic *sink =
            map_get(&t->topics, sub->sent->repartition_sink_topics[i]);
        if (sink != NULL && partitions[sink->index] == 0) {
            partitions[sink->index] = count;
        }
    }
}

/* Given the source topics in `partitions`, a repartition topic gets its fixed count, or the
 * largest known input of the first subtopology that writes it. Returns one that gets none. */
static const struct streams_topic *size_repartition_topics(const struct streams_topology *t,
                                                           int32_t *partitions, struct arena *arena)
{
    size_t at = 0;
    for (const struct streams_topic *topic; (topic = map_next(&t->topics, &at)) != NULL;) {
        if (!topic->is_source && topic->repartition != NULL) {
            partitions[topic->index] = (int32_t)max_i64(topic->repartition->partitions, 0);
        }
    }
    bool *done = ARENA_ARRAY(arena, t->subtopologies_count, bool);
    for (bool progress = true; progress;) {
        progress = false;
        for (size_t i = 0; i < t->subtopologies_count; i++) {
            int32_t count = done[i] ? 0 : largest_input(partitions, &t->subtopologies[i]);
            if (count > 0) {
                size_sinks(t, &t->subtopologies[i], partitions, count);
                done[i] = true;
                progress = true;
            }
        }
    }
    at = 0;
    for (const struct streams_topic *topic; (topic = map_next(&t->topics, &at)) != NULL;) {
        if (topic->repartition != NULL && partitions[topic->index] == 0) {
            return topic;
        }
    }
    return NULL;
}

const struct streams_topic *streams_layout_unresolvable(const struct streams_topology *t)
{
    struct arena arena = {0};
    int32_t *partitions = ARENA_ARRAY(&arena, t->topics.count, int32_t);
    size_t at = 0;
    for (const struct streams_topic *topic; (topic = map_next(&t->topics, &at)) != NULL;) {
        partitions[topic->index] = topic->is_source;
    }
    const struct streams_topic *left = size_repartition_topics(t, partitions, &arena);
    arena_fini(&arena);
    return left;
}

static bool size_inputs(struct solver *s)
{
    size_t at = 0;
    for (const struct streams_topic *topic; (topic = map_next(&s->t->topics, &at)) != NULL;) {
        s->l->partitions[topic->index] = topic->is_source ? existing_partitions(s, topic) : 0;
    }
    /* Only a topology that Apache Kafka has stored can fail here. */
    return size_repartition_topics(s->t, s->l->partitions, &s->l->arena) == NULL ||
           mispartitioned(s, "The partition count of a repartition topic cannot be derived.");
}

/* ---- copartitioning ---- */

/* Topic `i` of the group, source topics first; NULL: its index is out of range. */
static const struct streams_topic *copartitioned(const struct streams_subtopology *sub,
                                                 const struct wire_streams_copartition_group *g,
                                                 int32_t i)
{
    int32_t at = i < g->source_topics_count
                     ? g->source_topics[i]
                     : sub->sent->source_topics_count +
                           g->repartition_source_topics[i - g->source_topics_count];
    return at >= 0 && (size_t)at < sub->inputs_count ? sub->inputs[at] : NULL;
}

/* Source topics and repartition topics with a fixed count must agree, and the others follow them.
 * If there are only others, they take the largest count among them. */
static bool copartition(struct solver *s, const struct streams_subtopology *sub,
                        const struct wire_streams_copartition_group *g)
{
    int32_t *partitions = s->l->partitions;
    int32_t count = g->source_topics_count + g->repartition_source_topics_count;
    const struct streams_topic *fixed = NULL;
    int64_t largest = 0;
    for (int32_t i = 0; i < count; i++) {
        const struct streams_topic *topic = copartitioned(sub, g, i);
        if (topic == NULL) {
            return mispartitioned(s, "A copartition group has an index out of range.");
        }
        largest = max_i64(largest, partitions[topic->index]);
        if (!topic->is_source && topic->repartition->partitions <= 0) {
            continue;
        }
        if (fixed != NULL && partitions[fixed->index] != partitions[topic->index]) {
            return mispartitioned(
                s, arena_printf(&s->l->arena,
                                "Topics %.*s and %.*s must be copartitioned, but have %d and %d "
                                "partitions.",
                                SLICE_ARG(fixed->name), SLICE_ARG(topic->name),
                                partitions[fixed->index], partitions[topic->index]));
        }
        fixed = topic;
    }
    int32_t agreed = fixed != NULL ? partitions[fixed->index] : (int32_t)largest;
    for (int32_t i = 0; i < count; i++) {
        partitions[copartitioned(sub, g, i)->index] = agreed;
    }
    return true;
}

static bool copartition_all(struct solver *s)
{
    for (size_t i = 0; i < s->t->subtopologies_count; i++) {
        const struct streams_subtopology *sub = &s->t->subtopologies[i];
        for (int32_t k = 0; k < sub->sent->copartition_groups_count; k++) {
            if (!copartition(s, sub, &sub->sent->copartition_groups[k])) {
                return false;
            }
        }
    }
    return true;
}

/* ---- tasks and changelogs ---- */

static bool count_tasks(struct solver *s)
{
    int64_t total = 0;
    for (size_t i = 0; i < s->t->subtopologies_count; i++) {
        const struct streams_subtopology *sub = &s->t->subtopologies[i];
        s->l->tasks[i] = largest_input(s->l->partitions, sub);
        total += s->l->tasks[i];
        for (int32_t k = 0; k < sub->sent->state_changelog_topics_count; k++) {
            const struct streams_topic *changelog =
                map_get(&s->t->topics, sub->sent->state_changelog_topics[k].name);
            /* A table may use the topic that it reads as its changelog, which keeps its count. */
            if (changelog->reader == NULL) {
                int32_t *count = &s->l->partitions[changelog->index];
                *count = (int32_t)max_i64(*count, s->l->tasks[i]);
            }
        }
    }
    return total <= STREAMS_TASKS_MAX ||
           mispartitioned(s, arena_printf(&s->l->arena,
                                          "The topology has %" PRId64 " tasks. The limit is %d.",
                                          total, STREAMS_TASKS_MAX));
}

static bool existing_topics_fit(struct solver *s)
{
    size_t at = 0;
    for (const struct streams_topic *topic; (topic = map_next(&s->t->topics, &at)) != NULL;) {
        int32_t found = existing_partitions(s, topic);
        if (found != 0 && found != s->l->partitions[topic->index]) {
            return mispartitioned(
                s, arena_printf(&s->l->arena,
                                "Internal topic %.*s has %d partitions, but the topology needs %d.",
                                SLICE_ARG(topic->name), found, s->l->partitions[topic->index]));
        }
    }
    return true;
}

void streams_layout_init(struct streams_layout *l, const struct streams_topology *t,
                         const struct metadata_image *image)
{
    *l = (struct streams_layout){0};
    l->partitions = ARENA_ARRAY(&l->arena, t->topics.count, int32_t);
    l->tasks = ARENA_ARRAY(&l->arena, t->subtopologies_count, int32_t);
    struct solver s = {l, t, image};
    if (all_exist(&s, true) && size_inputs(&s) && copartition_all(&s) && count_tasks(&s) &&
        existing_topics_fit(&s) && all_exist(&s, false)) {
        l->status = STREAMS_READY;
    }
}

void streams_layout_fini(struct streams_layout *l)
{
    arena_fini(&l->arena);
}
