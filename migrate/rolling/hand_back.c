/* The stage HANDING_BACK; see bridge.h. The guard stays until the next stage is committed, so this
 * one can be repeated or given up at any point. */
#include "migrate/rolling/private.h"
#include "migrate/tree/back.h"
#include "migrate/tree/drift.h"
#include "migrate/tree/topic_ids.h"
#include "migrate/tree/limits.h"

/* Every state with a leader is among them, and so gets the guard's epoch (KAFKA-20488). */
static void find_changes(const struct migrate_bridge *b, struct migrate_step *step,
                         struct migrate_changes *changes)
{
    const struct reading *r = step_reading(step, b);
    struct metadata_image *before = migrate_image(r->tree, r->options, r->findings);
    migrate_findings_fini(r->findings);
    migrate_back(r->tree, before, step->image, changes, r->findings);
    migrate_check_limits(changes, MIGRATE_JUTE_MAXBUFFER, r->findings);
    if (r->findings->count > 0) {
        const struct migrate_finding *f = &r->findings->items[0];
        STEP_REFUSE(step, "ZooKeeper cannot take this, so undo or finish it first: %.*s: %.*s",
                    SLICE_ARG(f->about), SLICE_ARG(f->text));
    }
    metadata_image_unref(before);
}

/* A running broker of Apache Kafka has old settings and ACLs, and would get no notifications. */
static void check_zookeeper(const struct migrate_bridge *b, struct migrate_step *step)
{
    const struct migrate_znode *kafka = bridge_running_kafka(b);
    if (!bridge_guard_has_held(b, step)) {
        step->obstacle = BRIDGE_GUARD_BROKEN;
    } else if (kafka != NULL) {
        STEP_REFUSE(step, "broker %.*s runs Apache Kafka: stop it", SLICE_ARG(kafka->name));
    }
}

/* It has not served with craft, which renames the logs of deleted topics as strays. */
static bool keeps_old_logs(const struct metadata_image *image, const struct metadata_broker *broker)
{
    bool keeps = broker->is_migrating_zk_broker;
    struct metadata_partition_iter it =
        metadata_partition_set(image, METADATA_SET_BROKER(broker->id));
    for (const struct metadata_partition *p; (p = metadata_partition_set_next(&it)) != NULL;) {
        keeps |= metadata_replica_is_migrating(image, p, broker->id);
    }
    return keeps;
}

/* The hand back removes this znode, so Kafka's controller will not delete the topic's logs. */
static bool is_dropped(const struct migrate_bridge *b, const struct metadata_image *image,
                       const struct migrate_znode *znode)
{
    const struct metadata_topic *topic = metadata_topic_by_name(image, znode->name);
    return topic == NULL ? !bridge_is_being_deleted(b, znode->name)
                         : !migrate_topic_id_is_of(image, topic->id, znode);
}

static bool had_log(struct reading *r, const struct metadata_image *image,
                    const struct migrate_znode *znode, int32_t broker_id)
{
    struct reading_topic topic;
    if (migrate_drift_start(r->tree, image) > 0 &&
        znode->czxid > migrate_tree_at(r->tree, "/controller")->czxid) {
        return false; /* written behind the guard, by a tool or by a hand back that was given up */
    }
    if (!reading_topic(r, znode, &topic)) {
        return true; /* it cannot be ruled out */
    }
    bool is_replica = false;
    for (int32_t i = 0; i < topic.partition_count; i++) {
        is_replica |= metadata_ids_contain(topic.records[1 + i].partition.replicas, broker_id);
    }
    return is_replica;
}

/* Apache Kafka deletes no topic while one of its brokers is down, but the quorum does. Without
 * topic ids, that broker would take its old log for that of any later topic of the same name. */
static void check_deleted_topics(const struct migrate_bridge *b, struct migrate_step *step,
                                 int32_t broker_id)
{
    struct reading *r = step_reading(step, b);
    const struct migrate_znode *all = migrate_tree_at(r->tree, "/brokers/topics");
    for (const struct migrate_znode *z = migrate_first(all); z != NULL; z = z->next) {
        if (is_dropped(b, step->image, z) && had_log(r, step->image, z, broker_id)) {
            STEP_REFUSE(step,
                        "broker %" PRId32 " still has logs of the deleted topic %.*s, which Apache "
                        "Kafka could use again. Replace that broker first; or, if its disks are "
                        "gone for good, run `craft broker unregister`",
                        broker_id, SLICE_ARG(z->name));
            return;
        }
    }
}

void migrate_bridge_check_hand_back(const struct migrate_bridge *b, struct migrate_step *step)
{
    struct migrate_changes changes = {.items = NULL};
    find_changes(b, step, &changes);
    migrate_changes_fini(&changes);
    struct metadata_iter it = metadata_acls(step->image);
    for (const struct metadata_stored_acl *stored; (stored = metadata_acl_next(&it)) != NULL;) {
        bridge_check_acl(step, &stored->acl);
    }
    it = metadata_brokers(step->image);
    for (const struct metadata_broker *broker; (broker = metadata_broker_next(&it)) != NULL;) {
        if (!broker->fenced && bridge_broker_znode(b, broker->id) == NULL) {
            STEP_REFUSE(step, "broker %" PRId32 " serves, but has no session at ZooKeeper",
                        broker->id);
        }
        if (broker->fenced && keeps_old_logs(step->image, broker)) {
            check_deleted_topics(b, step, broker->id);
        }
    }
    if (b->ignored.count > 0) {
        STEP_REFUSE(step, "%s", (const char *)map_next(&b->ignored, &(size_t){0}));
    }
    check_zookeeper(b, step);
    if (!metadata_way_back_is_open(step->image)) {
        step->obstacle = "the level of a feature was raised, so Apache Kafka cannot read the logs";
    }
}

/* False: a topic is missing, and following would delete it. */
static bool bind_topics(const struct migrate_bridge *b, struct migrate_step *step)
{
    const struct migrate_tree *tree = &b->mirror.tree;
    struct metadata_iter it = metadata_topics(step->image);
    for (const struct metadata_topic *topic; (topic = metadata_topic_next(&it)) != NULL;) {
        const struct migrate_znode *znode =
            migrate_tree_child(tree, migrate_tree_at(tree, "/brokers/topics"), topic->name);
        if (znode == NULL) {
            step->count = 0;
            return false;
        }
        if (!migrate_topic_id_is_of(step->image, topic->id, znode)) {
            step_add(step, migrate_topic_binding(topic->id, znode, &step->arena));
        }
    }
    return true;
}

void bridge_hand_back(struct migrate_bridge *b, struct migrate_step *step)
{
    struct migrate_changes changes = {.items = NULL};
    if (!bridge_has_guard(b, step)) {
        bridge_put_guard(b, step);
        return;
    }
    check_zookeeper(b, step);
    if (step->obstacle == NULL && b->has_written_back && bind_topics(b, step)) {
        step_add(step, metadata_stage_record(METADATA_STAGE_HANDED_BACK));
        return;
    }
    b->has_written_back = false;
    if (step->obstacle == NULL) {
        find_changes(b, step, &changes);
    }
    if (step->obstacle == NULL) {
        step_begin_write(step, b, "/");
        bridge_write_changes(b, step, &changes);
        b->on_success = &b->has_written_back;
    }
    migrate_changes_fini(&changes);
}
