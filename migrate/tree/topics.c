/* /brokers/topics: topics, their partitions, and who has them. */
#include "base/text.h"
#include "migrate/tree/reading.h"
#include "migrate/tree/topic_ids.h"

#include <stdio.h>

enum { TOPIC_VERSION = 3, STATE_VERSION = 1 };

/* The replicas of partition `index` in an object of them; none if it is not there. */
static struct metadata_ids ids_of(struct reading *r, struct doc *doc, const json_t *object,
                                  int32_t index)
{
    char key[12];
    snprintf(key, sizeof key, "%" PRId32, index);
    const json_t *found = json_object_get(object, key);
    if (found != NULL && !json_is_array(found)) {
        doc_refuse(doc, "partition %s has no list of brokers", key);
        return (struct metadata_ids){NULL, 0};
    }
    struct doc_ids ids = doc_ids(doc, found, &r->arena);
    return (struct metadata_ids){ids.items, ids.count};
}

struct metadata_ids reading_common_ids(struct metadata_ids ids, struct metadata_ids others,
                                       struct arena *arena)
{
    int32_t *common = ARENA_ARRAY(arena, ids.count, int32_t);
    size_t count = 0;
    for (size_t i = 0; i < ids.count; i++) {
        common[count] = ids.items[i];
        count += metadata_ids_contain(others, ids.items[i]);
    }
    return (struct metadata_ids){common, count};
}

/* What the controller last decided about the partition. Nobody leads while no broker runs. */
static bool read_state(struct reading *r, const struct migrate_znode *znode,
                       struct metadata_partition_record *out)
{
    struct doc doc;
    if (doc_open(&doc, znode, STATE_VERSION, r->findings)) {
        struct doc_ids isr = doc_ids(&doc, doc_array(&doc, doc.root, "isr"), &r->arena);
        const json_t *recovery = json_object_get(doc.root, "leader_recovery_state");
        out->isr = (struct metadata_ids){isr.items, isr.count};
        struct metadata_ids assigned = reading_common_ids(out->isr, out->replicas, &r->arena);
        if (r->options->plans_rolling && assigned.count < out->isr.count) {
            migrate_find(r->findings, MIGRATE_NOTE, znode->path,
                         "a member of its ISR is not assigned. Until a broker of craft leads it, "
                         "`replace` needs --force");
        }
        if (!r->is_live &&
            assigned.count > 0) { /* Kafka neither waits for others nor elects them */
            out->isr = assigned;
        }
        out->leader_epoch = (int32_t)doc_number(&doc, doc.root, "leader_epoch");
        out->leader_recovery =
            json_integer_value(recovery) == 0 ? METADATA_RECOVERED : METADATA_RECOVERING;
        out->partition_epoch = znode->version;
        int32_t *leader = ARENA_NEW(&r->arena, int32_t);
        const json_t *led_by = json_object_get(doc.root, "leader");
        *leader = (int32_t)json_integer_value(led_by);
        if (!slice_is_null(r->options->attempt) && json_is_integer(led_by) &&
            metadata_ids_contain(out->isr, *leader)) {
            out->last_known_elr = (struct metadata_ids){leader, 1}; /* metadata/way_back.h */
        }
        if (r->is_live && json_is_integer(led_by) && metadata_ids_contain(out->isr, *leader)) {
            out->leader = *leader;
        }
    }
    doc_close(&doc);
    return !doc.bad;
}

const struct migrate_znode *reading_state_znode(const struct migrate_tree *tree, struct slice topic,
                                                int32_t index)
{
    char path[512];
    snprintf(path, sizeof path, "/brokers/topics/%.*s/partitions/%" PRId32 "/state",
             SLICE_ARG(topic), index);
    return migrate_tree_at(tree, path);
}

bool migrate_has_topic_id(const struct migrate_znode *topic)
{
    return text_has(topic->data, "\"topic_id\"");
}

/* Releases before 2.8 gave topics no ids; nor does a controller with an older protocol version. */
static struct uuid id_of(const struct reading *r, struct doc *doc,
                         const struct migrate_znode *topic)
{
    struct uuid id = UUID_ZERO;
    const json_t *text = json_object_get(doc->root, "topic_id");
    const struct metadata_image *quorum = r->options->quorum;
    const struct metadata_topic *known =
        quorum == NULL ? NULL : metadata_topic_by_name(quorum, topic->name);
    if (known != NULL && migrate_topic_id_is_of(quorum, known->id, topic)) {
        return known->id; /* even if it has got one since: another id would delete the logs */
    }
    if (text == NULL) {
        return migrate_derived_topic_id(topic);
    }
    if (!json_is_string(text) || !uuid_parse(doc_slice(text), &id)) {
        doc_refuse(doc, "\"topic_id\" is not an id of 22 characters");
    }
    return id;
}

/* One record for the topic and one for each partition, in `records`. Returns how many partitions
 * have no state yet. */
static int32_t read_partitions(struct reading *r, struct doc *doc,
                               const struct migrate_znode *topic, struct metadata_record *records)
{
    const json_t *partitions = json_object_get(doc->root, "partitions");
    const json_t *adding = json_object_get(doc->root, "adding_replicas");
    const json_t *removing = json_object_get(doc->root, "removing_replicas");
    int32_t count = (int32_t)json_object_size(partitions);
    int32_t without = 0;
    for (int32_t i = 0; i < count && !doc->bad; i++) {
        struct metadata_record *record = &records[1 + i];
        struct metadata_partition_record *p = &record->partition;
        const struct migrate_znode *state = reading_state_znode(r->tree, topic->name, i);
        record->type = METADATA_RECORD_PARTITION;
        *p = (struct metadata_partition_record){.partition_id = i,
                                                .topic_id = records[0].topic.topic_id,
                                                .replicas = ids_of(r, doc, partitions, i),
                                                .adding_replicas = ids_of(r, doc, adding, i),
                                                .removing_replicas = ids_of(r, doc, removing, i),
                                                .leader = METADATA_NO_LEADER};
        p->isr = p->replicas;
        struct uuid *dirs = ARENA_ARRAY(&r->arena, p->replicas.count, struct uuid);
        for (size_t k = 0; k < p->replicas.count; k++) {
            dirs[k] = r->options->is_unmarked
                          ? METADATA_DIR_UNASSIGNED
                          : METADATA_DIR_MIGRATING; /* see metadata/way_back.h */
        }
        p->directories = (struct metadata_dirs){dirs, p->replicas.count};
        if (p->replicas.count == 0) {
            doc_refuse(doc, "partition %" PRId32 " of %" PRId32 " is missing", i, count);
        } else if (state == NULL) {
            without++;
        } else if (!read_state(r, state, p)) {
            doc->bad = true;
        }
        if (p->adding_replicas.count + p->removing_replicas.count > 0) {
            migrate_find(r->findings, MIGRATE_NOTE, topic->path,
                         "partition %" PRId32 " is being reassigned; that continues", i);
        }
    }
    return without;
}

bool reading_topic(struct reading *r, const struct migrate_znode *znode, struct reading_topic *out)
{
    struct doc doc;
    if (doc_open(&doc, znode, TOPIC_VERSION, r->findings)) {
        size_t count = json_object_size(doc_object(&doc, doc.root, "partitions"));
        struct metadata_record *records = ARENA_ARRAY(&r->arena, count + 1, struct metadata_record);
        records[0].type = METADATA_RECORD_TOPIC;
        records[0].topic =
            (struct metadata_topic_record){.name = znode->name, .topic_id = id_of(r, &doc, znode)};
        *out = (struct reading_topic){records, (int32_t)count,
                                      read_partitions(r, &doc, znode, records)};
        if (!doc.bad && count == 0) {
            doc_refuse(&doc, "the topic has no partitions");
        }
    }
    doc_close(&doc);
    return !doc.bad;
}

static void read_topic(struct reading *r, const struct migrate_znode *znode)
{
    struct reading_topic topic = {.records = NULL};
    if (reading_topic(r, znode, &topic) &&
        reading_add(r, znode->path, topic.records, (size_t)topic.partition_count + 1) &&
        topic.stateless_count > 0) {
        migrate_find(r->findings, MIGRATE_NOTE, znode->path,
                     "%" PRId32 " of its partitions never had a leader: all replicas count as "
                     "in sync",
                     topic.stateless_count);
    }
}

void reading_topics(struct reading *r)
{
    const struct migrate_znode *deleted = migrate_tree_at(r->tree, "/admin/delete_topics");
    const struct migrate_znode *topics = migrate_tree_at(r->tree, "/brokers/topics");
    for (const struct migrate_znode *t = migrate_first(topics); t != NULL; t = t->next) {
        if (migrate_tree_child(r->tree, deleted, t->name) != NULL) {
            migrate_find(r->findings, MIGRATE_NOTE, t->path,
                         "the topic is being deleted and is not migrated; brokers rename its "
                         "directories as stray");
        } else {
            read_topic(r, t);
        }
        arena_reset(&r->arena);
    }
}
