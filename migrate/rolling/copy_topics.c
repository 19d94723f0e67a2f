/* Topics, their settings and their partitions, from ZooKeeper into the log.
 *
 * Leader epochs are those of Kafka. Partition epochs are the log's own and rise with each change,
 * because an assignment can change while the version of the state znode stays. */
#include "base/mem.h"
#include "base/text.h"
#include "metadata/record/body.h"
#include "migrate/rolling/private.h"
#include "migrate/tree/check.h"
#include "migrate/tree/topic_ids.h"

struct copying {
    struct migrate_bridge *bridge;
    struct migrate_step *step;
    const struct metadata_image *brokers; /* with the registrations of this step */
    struct reading *reading;
    struct reading *settings;         /* apart, since its findings do not break the topic */
    struct migrate_findings *skipped; /* partitions; the others of their topic are copied */
};

/* ---- partitions ---- */

/* Whoever ZooKeeper has in the ISR could be assigned again and elected, so the leader must wait for
 * it until it is removed there. */
static struct metadata_ids with_isr(const struct metadata_partition_record *p, struct arena *arena)
{
    int32_t *all = ARENA_ARRAY(arena, p->replicas.count + p->isr.count, int32_t);
    size_t count = p->replicas.count;
    memcpy(all, p->replicas.items, count * sizeof *all);
    for (size_t i = 0; i < p->isr.count; i++) {
        if (!metadata_ids_contain(p->replicas, p->isr.items[i])) {
            all[count++] = p->isr.items[i];
        }
    }
    return (struct metadata_ids){all, count};
}

/* MIGRATING says that Apache Kafka has written the log last (metadata/way_back.h). */
static struct metadata_dirs directories(const struct copying *c, struct metadata_ids replicas,
                                        const struct metadata_partition *old, bool has_state)
{
    struct uuid *dirs = ARENA_ARRAY(&c->step->arena, replicas.count, struct uuid);
    for (size_t i = 0; i < replicas.count; i++) {
        const struct metadata_broker *broker = metadata_broker(c->brokers, replicas.items[i]);
        if (has_state && (broker == NULL || broker->is_migrating_zk_broker)) {
            dirs[i] = METADATA_DIR_MIGRATING;
        } else {
            dirs[i] = old == NULL ? METADATA_DIR_UNASSIGNED
                                  : metadata_directory_of(c->step->image, old, replicas.items[i]);
        }
    }
    return (struct metadata_dirs){dirs, replicas.count};
}

static bool is_unchanged(const struct copying *c, const struct metadata_partition *old,
                         const struct metadata_partition_record *p)
{
    struct uuid dirs[METADATA_REPLICAS_MAX];
    struct metadata_partition_record known = metadata_partition_unpack(old);
    for (size_t i = 0; i < known.replicas.count; i++) {
        dirs[i] = metadata_directory(c->step->image, old, i);
    }
    known.directories = (struct metadata_dirs){dirs, known.replicas.count};
    known.topic_id = p->topic_id;
    known.partition_id = p->partition_id;
    known.partition_epoch = p->partition_epoch;
    return metadata_body_equal(METADATA_RECORD_PARTITION, &known, p);
}

/* A partition has no state before its first election, and while its topic is being removed. */
static void copy_partition(const struct copying *c, struct slice topic,
                           const struct metadata_partition *old, struct metadata_record record)
{
    struct metadata_partition_record *p = &record.partition;
    const struct migrate_znode *state =
        reading_state_znode(c->reading->tree, topic, p->partition_id);
    bool has_state = state != NULL;
    if (!has_state && old != NULL) {
        p->leader_epoch = old->leader_epoch;
        p->isr = metadata_isr(old);
    }
    if (has_state && old != NULL && p->leader_epoch < old->leader_epoch) {
        migrate_find(c->skipped, MIGRATE_STOP, state->path,
                     "its leader_epoch has gone back: set it to %" PRId32
                     ", and restart Kafka's controller",
                     old->leader_epoch + 1);
        return;
    }
    size_t assigned_count = p->replicas.count;
    p->replicas = with_isr(p, &c->step->arena);
    bridge_note_assigned(c->bridge, p, assigned_count);
    p->directories = directories(c, p->replicas, old, has_state);
    p->partition_epoch = old == NULL ? 0 : old->partition_epoch + 1;
    if (old == NULL || !is_unchanged(c, old, p)) {
        step_add(c->step, record);
    }
}

/* ---- topics ---- */

static const struct migrate_znode *child_of(const struct copying *c, const char *path,
                                            struct slice name)
{
    return migrate_tree_child(c->reading->tree, migrate_tree_at(c->reading->tree, path), name);
}

/* Settings that cannot be read stay as they were, and a new topic waits for them, since the
 * defaults might delete records. */
static void copy_settings(const struct copying *c, struct slice name, bool is_new)
{
    const struct migrate_znode *znode = child_of(c, "/config/topics", name);
    if (znode != NULL) {
        reading_settings_of_topic(c->settings, znode);
    }
    if (is_new && c->settings->findings->stops > 0) {
        migrate_findings_add_stops(c->reading->findings, c->settings->findings);
        migrate_findings_fini(c->settings->findings);
    } else if (znode != NULL && c->settings->findings->stops == 0) {
        bridge_copy_settings(
            c->step,
            is_new ? NULL : metadata_config_resource(c->step->image, METADATA_CONFIG_TOPIC, name),
            metadata_config_resource(c->settings->image, METADATA_CONFIG_TOPIC, name));
    }
}

/* Kafka's controller may still add an id to a new topic, but does so before it writes a state.
 * Behind the guard it does neither. The quorum writes a state only if no id is to come. */
static bool is_settled(const struct copying *c, const struct migrate_znode *znode,
                       const struct reading_topic *topic)
{
    bool gets_no_id = migrate_has_topic_id(znode) || metadata_has_private_topic_ids(c->step->image);
    return topic->stateless_count < topic->partition_count ||
           (gets_no_id && bridge_stands_in(c->bridge)) ||
           !slice_is_null(migrate_guard(c->reading->tree, &c->step->arena));
}

/* The id stays as long as the znode, whatever is written into it: another would empty the logs. */
static void bind_id(const struct copying *c, const struct migrate_znode *znode, struct uuid id)
{
    struct uuid_text own = uuid_text(id);
    bool is_derived = uuid_eq(id, migrate_derived_topic_id(znode));
    if (!migrate_topic_id_is_of(c->step->image, id, znode)) {
        step_add(c->step, migrate_topic_binding(id, znode, &c->step->arena));
    } else if (text_has(znode->data, own.text)) {
        return;
    } else if (!is_derived && !metadata_has_private_topic_ids(c->step->image)) {
        migrate_find(c->settings->findings, MIGRATE_STOP, znode->path,
                     "a tool has removed or changed its id: write \"topic_id\":\"%s\" into it",
                     own.text);
    } else if (migrate_has_topic_id(znode)) {
        migrate_find(c->settings->findings, MIGRATE_STOP, znode->path,
                     "it has got a topic id since the migration began. Take all brokers back, and "
                     "begin again");
    }
}

static void mark_deletion(const struct copying *c, struct uuid id, bool is_being_deleted)
{
    if (is_being_deleted != metadata_topic_is_being_deleted(c->step->image, id)) {
        step_add(c->step, metadata_topic_deletion_record(id, is_being_deleted, &c->step->arena));
    }
}

static void add_records(const struct copying *c, struct slice name)
{
    const struct metadata_topic *old = metadata_topic_by_name(c->step->image, name);
    const struct migrate_znode *znode = child_of(c, "/brokers/topics", name);
    struct reading_topic topic = {.records = NULL};
    if (znode != NULL && !reading_topic(c->reading, znode, &topic)) {
        return;
    }
    if (old != NULL && (znode == NULL || !uuid_eq(old->id, topic.records[0].topic.topic_id))) {
        step_add(c->step, (struct metadata_record){.type = METADATA_RECORD_REMOVE_TOPIC,
                                                   .remove_topic = {old->id}});
        step_add(c->step, migrate_topic_unbinding(old->id, &c->step->arena));
        mark_deletion(c, old->id, false);
        old = NULL;
    }
    if (znode == NULL || (old == NULL && !is_settled(c, znode, &topic))) {
        return;
    }
    if (old == NULL) {
        step_add(c->step, topic.records[0]);
    } else if (topic.partition_count < old->partition_count) {
        migrate_find(c->reading->findings, MIGRATE_STOP, znode->path, "it has lost partitions");
    }
    copy_settings(c, name, old == NULL);
    bind_id(c, znode, topic.records[0].topic.topic_id);
    mark_deletion(c, topic.records[0].topic.topic_id, bridge_is_being_deleted(c->bridge, name));
    for (int32_t i = 0; i < topic.partition_count; i++) {
        copy_partition(c, name, old == NULL ? NULL : metadata_partition(old, i),
                       topic.records[1 + i]);
    }
}

/* One broken topic must not stop the others. */
static void copy_topic(const struct copying *c, struct slice name)
{
    size_t first = c->step->count;
    add_records(c, name);
    metadata_image_unref(step_replay(c->step, first, c->reading->findings));
    if (c->reading->findings->stops > 0) {
        c->step->count = first;
    }
    migrate_findings_add_stops(c->reading->findings, c->skipped);
    migrate_findings_fini(c->skipped);
    bridge_note(&c->bridge->broken_topics, name, c->reading->findings);
    bridge_note(&c->bridge->problems, name, c->settings->findings);
    migrate_findings_fini(c->reading->findings);
    migrate_findings_fini(c->settings->findings);
}

static size_t partition_count(const struct copying *c, struct slice name)
{
    const struct migrate_znode *all = migrate_tree_child(
        c->reading->tree, child_of(c, "/brokers/topics", name), slice_str("partitions"));
    size_t count = 0;
    for (const struct migrate_znode *z = migrate_first(all); z != NULL; z = z->next) {
        count++;
    }
    return count;
}

static void copy_marked(const struct copying *c)
{
    struct map *marked = &c->bridge->changed_topics;
    size_t at = 0;
    size_t count = 0;
    for (char *name; count < BRIDGE_STEP_PARTITIONS && (name = map_next(marked, &at)) != NULL;) {
        count += 1 + partition_count(c, slice_str(name));
        copy_topic(c, slice_str(name));
        mem_free(map_remove(marked, slice_str(name)));
    }
}

void bridge_mark_topic(struct migrate_bridge *b, struct slice name)
{
    if (map_get(&b->changed_topics, name) == NULL) {
        char *copy = slice_dup_str(name);
        (void)map_put(&b->changed_topics, slice_str(copy), copy);
    }
}

static void mark_all(const struct copying *c)
{
    bridge_clear(&c->bridge->broken_topics);
    struct metadata_iter it = metadata_topics(c->step->image);
    for (const struct metadata_topic *topic; (topic = metadata_topic_next(&it)) != NULL;) {
        if (child_of(c, "/brokers/topics", topic->name) == NULL) {
            bridge_mark_topic(c->bridge, topic->name);
        }
    }
    const struct migrate_znode *all = migrate_tree_at(c->reading->tree, "/brokers/topics");
    for (const struct migrate_znode *z = migrate_first(all); z != NULL; z = z->next) {
        bridge_mark_topic(c->bridge, z->name);
    }
}

/* ---- what follows from the records ---- */

/* A broker that has been down all along is still one to migrate, and to take out of ISRs. */
static void register_absent(const struct copying *c, struct metadata_ids replicas,
                            struct map *added)
{
    for (size_t i = 0; i < replicas.count; i++) {
        int32_t id = replicas.items[i];
        if (metadata_broker(c->brokers, id) == NULL &&
            map_put(added, MAP_KEY(replicas.items[i]), added) == NULL) {
            step_add(c->step, (struct metadata_record){
                                  .type = METADATA_RECORD_REGISTER_BROKER,
                                  .register_broker = {.broker_id = id,
                                                      .is_migrating_zk_broker = true,
                                                      .broker_epoch = c->step->next_offset,
                                                      .fenced = true}});
        }
    }
}

/* NULL unless the record withdraws a deletion, during which absent brokers are unregistered. */
static const struct metadata_topic *topic_that_stays(const struct copying *c,
                                                     const struct metadata_record *record)
{
    struct uuid id;
    return record->type == METADATA_RECORD_CONFIG &&
                   record->config.resource_type == METADATA_CONFIG_MIGRATION &&
                   slice_is_null(record->config.value) && uuid_parse(record->config.name, &id)
               ? metadata_topic_by_id(c->step->image, id)
               : NULL;
}

static void add_consequences(const struct copying *c)
{
    struct map added = {0};
    bool lacks_ids = false;
    for (size_t i = 0; i < c->step->count; i++) {
        const struct metadata_record *record = &c->step->records[i];
        const struct metadata_topic *stays = topic_that_stays(c, record);
        if (stays != NULL) {
            for (int32_t k = 0; k < stays->partition_count; k++) {
                register_absent(c, metadata_replicas(metadata_partition(stays, k)), &added);
            }
        } else if (record->type == METADATA_RECORD_TOPIC) {
            lacks_ids |= !migrate_has_topic_id(child_of(c, "/brokers/topics", record->topic.name));
        } else if (record->type == METADATA_RECORD_PARTITION) {
            register_absent(c, record->partition.replicas, &added);
        }
    }
    if (lacks_ids && !metadata_has_private_topic_ids(c->step->image)) {
        step_add(c->step, metadata_private_topic_ids_record());
    }
    map_fini(&added);
}

void bridge_copy_topics(struct migrate_bridge *b, struct migrate_step *step)
{
    struct migrate_findings skipped = {.items = NULL};
    struct copying c = {b, step, NULL, step_reading(step, b), step_reading(step, b), &skipped};
    c.brokers = step_replay(step, 0, c.reading->findings);
    ASSERT(c.brokers != NULL);
    if (b->all_changed) {
        mark_all(&c);
    }
    copy_marked(&c);
    add_consequences(&c);
    metadata_image_unref(c.brokers);
}

bool migrate_bridge_is_broken(const struct migrate_bridge *b, struct slice topic)
{
    return map_get(&b->broken_topics, topic) != NULL;
}
