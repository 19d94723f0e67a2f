/* Replay of topics and partitions. */
#include "metadata/image/private.h"

#include "base/mem.h"

/* Topic ids below this are reserved (KIP-516), the metadata log's own among them. */
enum { TOPIC_ID_MIN = 100 };

static struct metadata_identity *identity_new(struct metadata_image *image,
                                              const struct metadata_topic_record *r)
{
    struct metadata_topic_record record = *r;
    struct metadata_identity *identity =
        metadata_body_keep(METADATA_RECORD_TOPIC, &record, sizeof *identity);
    ref_init(&identity->refs);
    identity->record = record;
    identity->number = image->next_topic_number++;
    return identity;
}

enum err metadata_replay_topic(struct metadata_delta *d, const struct metadata_topic_record *r)
{
    struct metadata_image *image = d->image;
    if (r->name.len == 0 || (r->topic_id.hi == 0 && r->topic_id.lo < TOPIC_ID_MIN)) {
        return metadata_delta_fail(d, ERR_CORRUPT, "a topic without a name or with a reserved id");
    }
    if (metadata_topic_by_name(image, r->name) != NULL) {
        return metadata_delta_fail(d, ERR_CORRUPT, "topic \"%.*s\" is created, but exists",
                                   SLICE_ARG(r->name));
    }
    if (metadata_topic_by_id(image, r->topic_id) != NULL) {
        return metadata_delta_fail(d, ERR_CORRUPT, "topic id %s of \"%.*s\" is in use already",
                                   uuid_text(r->topic_id).text, SLICE_ARG(r->name));
    }
    pmap_remove(&image->deleted_topics, &r->topic_id);
    struct metadata_identity *identity = identity_new(image, r);
    struct metadata_topic *topic = MEM_NEW(struct metadata_topic);
    ref_init(&topic->refs);
    topic->id = identity->record.topic_id;
    topic->name = identity->record.name;
    topic->identity = identity;
    pmap_init(&topic->chunks, &metadata_chunk_ops);
    pmap_put(&image->topics, topic);
    ref_get(&identity->refs);
    pmap_put(&image->topics_by_name, identity);
    ref_get(&identity->refs);
    pmap_put(&image->topics_by_number, identity);
    return ERR_NONE;
}

enum err metadata_replay_remove_topic(struct metadata_delta *d,
                                      const struct metadata_remove_topic *r)
{
    struct metadata_image *image = d->image;
    const struct metadata_topic *topic = metadata_topic_by_id(image, r->topic_id);
    if (topic == NULL) {
        return metadata_delta_fail(d, ERR_CORRUPT, "topic id %s is removed, but there is none",
                                   uuid_text(r->topic_id).text);
    }
    metadata_maybe_keep_deleted(d, topic);
    metadata_forget_mirrored(image, topic);
    uint64_t number = topic->identity->number;
    for (int32_t i = -1; (i = metadata_topic_next_index(topic, i + 1)) >= 0;) {
        metadata_sets_update(d, metadata_set_member(number, i), metadata_partition(topic, i), NULL);
        image->partition_count--;
    }
    struct metadata_config_key config = {.type = METADATA_CONFIG_TOPIC, .name = topic->name};
    pmap_remove(&image->configs, &config);
    pmap_remove(&image->topics_by_name, &topic->name);
    pmap_remove(&image->topics_by_number, &number);
    pmap_remove(&image->topics, &r->topic_id);
    return ERR_NONE;
}

/* ---- partitions ---- */

/* Where a partition is, for messages and for storing it. */
struct place {
    const struct metadata_topic *topic;
    int32_t index;
    const struct metadata_partition *before; /* NULL: new */
};

static enum err fail_at(struct metadata_delta *d, const struct place *at, const char *what)
{
    return metadata_delta_fail(d, ERR_CORRUPT, "partition %.*s-%" PRId32 ": %s",
                               SLICE_ARG(at->topic->name), at->index, what);
}

static bool ids_valid(struct metadata_ids ids)
{
    for (size_t i = 0; i < ids.count; i++) {
        if (ids.items[i] < 0) {
            return false;
        }
        for (size_t j = 0; j < i; j++) {
            if (ids.items[i] == ids.items[j]) {
                return false;
            }
        }
    }
    return ids.count <= METADATA_REPLICAS_MAX;
}

static bool tail_valid(const struct metadata_partition_record *s)
{
    for (const struct metadata_field *f = metadata_partition_tail; f->name != NULL; f++) {
        if (f->kind == METADATA_FIELD_IDS &&
            !ids_valid(*(const struct metadata_ids *)metadata_member_at(f->value, s))) {
            return false;
        }
    }
    return true;
}

/* Whatever the record says, these hold for every partition of an image. */
static enum err check_state(struct metadata_delta *d, const struct place *at,
                            const struct metadata_partition_record *s)
{
    if (!ids_valid(s->replicas) || s->replicas.count == 0) {
        return fail_at(d, at, "its replicas are none, too many, negative or doubled");
    }
    if (!metadata_ids_equal(s->isr, s->replicas) &&
        (!ids_valid(s->isr) || !metadata_ids_within(s->isr, s->replicas))) {
        return fail_at(d, at, "its ISR is not a subset of its replicas");
    }
    if (!ids_valid(s->adding_replicas) || !metadata_ids_within(s->adding_replicas, s->replicas) ||
        !ids_valid(s->removing_replicas) ||
        !metadata_ids_within(s->removing_replicas, s->replicas)) {
        return fail_at(d, at, "its adding or removing replicas are not a subset of its replicas");
    }
    if (!ids_valid(s->elr) || !ids_valid(s->last_known_elr) || !tail_valid(s)) {
        return fail_at(d, at, "its eligible leader replicas are too many, negative or doubled");
    }
    if (s->leader != METADATA_NO_LEADER && !metadata_ids_contain(s->isr, s->leader)) {
        return fail_at(d, at, "its leader is not in its ISR");
    }
    if (s->leader_epoch < 0 || s->partition_epoch < 0) {
        return fail_at(d, at, "an epoch is negative");
    }
    if (at->before != NULL && (s->leader_epoch < at->before->leader_epoch ||
                               s->partition_epoch < at->before->partition_epoch)) {
        return fail_at(d, at, "an epoch goes back");
    }
    return ERR_NONE;
}

/* Numbers of the record's directories, in `numbers`. */
static enum err read_dirs(struct metadata_delta *d, const struct place *at,
                          const struct metadata_dirs *dirs, size_t replica_count, int32_t *numbers)
{
    if (dirs->count == 0) {
        return ERR_NONE;
    }
    if (dirs->count != replica_count || dirs->count > METADATA_REPLICAS_MAX) {
        return fail_at(d, at, "it has not one directory per replica");
    }
    for (size_t i = 0; i < dirs->count; i++) {
        numbers[i] = metadata_dir_number(d, dirs->items[i]);
    }
    return ERR_NONE;
}

/* Returns the topic in a form that no other image shares. */
static struct metadata_topic *own_topic(struct metadata_delta *d,
                                        const struct metadata_topic *topic)
{
    struct metadata_recent *recent = metadata_recent(d);
    if (topic == recent->topic) {
        return recent->topic;
    }
    struct uuid id = topic->id;
    struct metadata_topic **slot = (struct metadata_topic **)pmap_edit(&d->image->topics, &id);
    if (ref_shared(&(*slot)->refs)) {
        struct metadata_topic *copy = metadata_item_copy(*slot, sizeof *copy, sizeof *copy);
        ref_get(&copy->identity->refs);
        copy->chunks = pmap_copy(&(*slot)->chunks);
        metadata_topic_ops.unref(*slot);
        *slot = copy;
    }
    recent->topic = *slot;
    return *slot;
}

static enum err store(struct metadata_delta *d, const struct place *at,
                      const struct metadata_partition_record *state, struct metadata_ids dirs)
{
    TRY(check_state(d, at, state));
    int32_t words[METADATA_PARTITION_WORDS_MAX];
    size_t count = metadata_partition_pack(state, dirs, words);
    metadata_sets_update(d, metadata_set_member(at->topic->identity->number, at->index), at->before,
                         (const struct metadata_partition *)words);
    if (at->before == NULL) {
        d->image->partition_count++;
    }
    metadata_topic_put_partition(own_topic(d, at->topic), at->index, words, count);
    return ERR_NONE;
}

static enum err find_place(struct metadata_delta *d, struct uuid topic_id, int32_t index,
                           struct place *at)
{
    const struct metadata_topic *topic = metadata_recent(d)->topic;
    if (topic == NULL || !uuid_eq(topic->id, topic_id)) {
        topic = metadata_topic_by_id(d->image, topic_id);
    }
    if (topic == NULL) {
        return metadata_delta_fail(d, ERR_CORRUPT, "partition %" PRId32 " of unknown topic id %s",
                                   index, uuid_text(topic_id).text);
    }
    bool is_next = index == topic->partition_count;
    *at = (struct place){.topic = topic,
                         .index = index,
                         .before = is_next ? NULL : metadata_partition(topic, index)};
    return ERR_NONE;
}

/* Apache Kafka writes the partitions of a topic that came from ZooKeeper in any order, and more
 * than 10,000 in several batches: until those in front are there, too, the topic has not as many.
 */
enum err metadata_replay_partition(struct metadata_delta *d,
                                   const struct metadata_partition_record *r)
{
    struct place at;
    int32_t numbers[METADATA_REPLICAS_MAX];
    TRY(find_place(d, r->topic_id, r->partition_id, &at));
    if (r->partition_id < 0 || (r->partition_id > at.topic->partition_count && !d->is_kafka)) {
        return fail_at(d, &at, "it is created before the partitions in front of it");
    }
    if (r->partition_id >= METADATA_PARTITIONS_MAX) {
        return fail_at(d, &at, "a topic cannot have that many partitions");
    }
    TRY(read_dirs(d, &at, &r->directories, r->replicas.count, numbers));
    return store(d, &at, r, (struct metadata_ids){numbers, r->directories.count});
}

/* New replicas without new directories: who stays keeps its directory, who comes has none yet. */
static struct metadata_ids carry_dirs(struct metadata_delta *d,
                                      const struct metadata_partition *before,
                                      struct metadata_ids replicas, int32_t *numbers)
{
    struct metadata_ids old_dirs = metadata_partition_dirs(before);
    for (size_t i = 0; i < replicas.count; i++) {
        numbers[i] = metadata_dir_number(d, METADATA_DIR_UNASSIGNED);
        for (size_t j = 0; j < old_dirs.count; j++) {
            if (metadata_replicas(before).items[j] == replicas.items[i]) {
                numbers[i] = old_dirs.items[j];
            }
        }
    }
    return (struct metadata_ids){.items = numbers, .count = replicas.count};
}

enum err metadata_replay_partition_change(struct metadata_delta *d,
                                          const struct metadata_partition_change *r)
{
    struct place at;
    int32_t numbers[METADATA_REPLICAS_MAX];
    TRY(find_place(d, r->topic_id, r->partition_id, &at));
    if (at.before == NULL) {
        return fail_at(d, &at, "it is changed, but there is none");
    }
    if (at.before->partition_epoch == INT32_MAX || at.before->leader_epoch == INT32_MAX) {
        return fail_at(d, &at, "its epochs are used up");
    }
    struct metadata_partition_record state = metadata_partition_unpack(at.before);
    struct metadata_ids dirs = metadata_partition_dirs(at.before);
    metadata_body_apply(METADATA_RECORD_PARTITION_CHANGE, r, &state);
    if (r->has_replicas && !r->has_directories && ids_valid(state.replicas)) {
        dirs = carry_dirs(d, at.before, state.replicas, numbers);
    }
    if (r->has_directories) {
        TRY(read_dirs(d, &at, &r->directories, state.replicas.count, numbers));
        dirs = (struct metadata_ids){numbers, r->directories.count};
    }
    if (r->leader != METADATA_LEADER_UNCHANGED) {
        state.leader = r->leader;
        state.leader_epoch++;
    }
    state.partition_epoch++;
    return store(d, &at, &state, dirs);
}

/* ---- eligible leader replicas ---- */

/* Everybody who replays counts the same partition epochs, Kafka's nodes too. */
static enum err clear_topic_elr(struct metadata_delta *d, const struct metadata_topic *topic)
{
    struct uuid id = topic->id;
    for (int32_t i = -1; (i = metadata_topic_next_index(topic, i + 1)) >= 0;) {
        const struct metadata_partition *p = metadata_partition(topic, i);
        if (p->elr_count + p->last_known_elr_count == 0) {
            continue;
        }
        struct metadata_partition_change change = METADATA_PARTITION_CHANGE(id, i);
        change.has_elr = true;
        change.has_last_known_elr = true;
        TRY(metadata_replay_partition_change(d, &change));
        topic = metadata_topic_by_id(d->image, id); /* ours alone now */
    }
    return ERR_NONE;
}

/* A topic that is gone has nothing to clear (KAFKA-19383). */
enum err metadata_replay_clear_elr(struct metadata_delta *d, const struct metadata_clear_elr *r)
{
    if (r->topic_name.len > 0) {
        const struct metadata_topic *topic = metadata_topic_by_name(d->image, r->topic_name);
        return topic == NULL ? ERR_NONE : clear_topic_elr(d, topic);
    }
    struct metadata_iter it = metadata_topics(d->image);
    const struct metadata_topic *topic;
    while ((topic = metadata_topic_next(&it)) != NULL) {
        TRY(clear_topic_elr(d, topic));
    }
    return ERR_NONE;
}
