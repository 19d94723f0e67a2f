/* The stages FOLLOWING, HANDED_BACK and TAKING_OVER; see bridge.h. */
#include "base/mem.h"
#include "base/text.h"
#include "migrate/rolling/private.h"
#include "migrate/tree/back.h"

/* A broker of Apache Kafka that wakes up after the takeover can still allocate blocks of 1,000. */
enum { PRODUCER_IDS_SKIPPED = 10000000 };

/* Topics that never got a state were not copied so far. */
static void include_stateless(struct migrate_bridge *b, const struct metadata_image *image)
{
    const struct migrate_znode *all = migrate_tree_at(&b->mirror.tree, "/brokers/topics");
    for (const struct migrate_znode *z = migrate_first(all); z != NULL; z = z->next) {
        if (metadata_topic_by_name(image, z->name) == NULL &&
            !migrate_bridge_is_broken(b, z->name)) {
            bridge_mark_topic(b, z->name);
        }
    }
}

/* True: the log says already what the mirror says. */
static bool copy(struct migrate_bridge *b, struct migrate_step *step)
{
    if (b->all_changed) {
        bridge_clear(&b->problems);
        bridge_clear(&b->ignored);
    }
    bridge_copy_brokers(b, step);
    bridge_copy_topics(b, step);
    bridge_copy_parts(b, step);
    b->all_changed = false;
    b->changed_parts = 0;
    if (step->count == 0 && b->changed_topics.count > 0) { /* an empty step would mean idle */
        migrate_calls_add(&step->calls, MIGRATE_CALL_SYNC, slice_str(""));
    }
    return step->count + step->calls.count == 0;
}

static const char *objection_to_takeover(const struct migrate_bridge *b, struct migrate_step *step)
{
    size_t at = 0;
    if (b->broken_topics.count > 0) {
        return arena_printf(&step->arena, "a topic cannot be copied: %s",
                            (const char *)map_next(&b->broken_topics, &at));
    }
    if (!bridge_stands_in(b) && !bridge_has_guard(b, step)) {
        return "a broker of Apache Kafka is running";
    }
    return b->unassigned.count > 0 ? "an ISR has a member that is not assigned" : NULL;
}

void migrate_bridge_check_take_over(const struct migrate_bridge *b, struct migrate_step *step)
{
    step->obstacle = objection_to_takeover(b, step);
}

/* ---- following ---- */

/* Whether craft serves, and at most so many brokers have last run as Apache Kafka. */
static bool are_left(const struct metadata_image *image, int kafka_max)
{
    int kafka = 0;
    int craft_up = 0;
    struct metadata_iter it = metadata_brokers(image);
    for (const struct metadata_broker *broker; (broker = metadata_broker_next(&it)) != NULL;) {
        kafka += broker->is_migrating_zk_broker;
        craft_up += !broker->is_migrating_zk_broker && !broker->fenced;
    }
    return kafka <= kafka_max && craft_up > 0;
}

/* Before 2.4 only this znode has the target. */
static void note_reassignment(struct migrate_bridge *b, const struct metadata_image *image)
{
    struct slice path = slice_str(BRIDGE_REASSIGNMENT);
    if (are_left(image, 1) && migrate_tree_at(&b->mirror.tree, BRIDGE_REASSIGNMENT) != NULL) {
        bridge_note_text(&b->problems, path, path,
                         slice_str("let this reassignment end before the last broker is replaced"));
    } else {
        mem_free(map_remove(&b->problems, path));
    }
}

void bridge_follow(struct migrate_bridge *b, struct migrate_step *step)
{
    bool stands_in = bridge_stands_in(b);
    if (stands_in && !b->has_stood_in) {
        include_stateless(b, step->image);
    }
    b->has_stood_in = stands_in;
    if (!copy(b, step)) {
        return;
    }
    note_reassignment(b, step->image);
    bridge_remove_unassigned(b, step);
    if (stands_in && step->calls.count == 0) {
        bridge_elect(b, step);
    }
    if (step->calls.count > 0) {
        return;
    }
    if (bridge_has_guard(b, step)) {
        step_begin_write(step, b, BRIDGE_CONTROLLER);
        migrate_calls_add_op(&step->calls,
                             (struct migrate_op){MIGRATE_OP_DELETE, slice_str(BRIDGE_CONTROLLER),
                                                 SLICE_NULL, MIGRATE_ANY_VERSION});
    } else if (metadata_migration_stage(step->image) == METADATA_STAGE_HANDED_BACK) {
        if (metadata_kafka_controller(step->image) >= 0) {
            step_add(step, metadata_stage_record(METADATA_STAGE_FOLLOWING));
        }
    } else if (are_left(step->image, 0) && objection_to_takeover(b, step) == NULL) {
        step_add(step, metadata_stage_record(METADATA_STAGE_TAKING_OVER));
    }
}

/* ---- taking over ---- */

/* The guard's epoch marks the znode as done. It also keeps the leader from taking the new version
 * for that of its own write, as it would if the data were what it has tried to write. */
static void fence_leader(const struct migrate_bridge *b, struct migrate_step *step,
                         const struct migrate_znode *znode)
{
    int32_t epoch = migrate_controller_epoch(&b->mirror.tree);
    json_t *state = doc_parse(znode);
    if (json_integer_value(json_object_get(state, "controller_epoch")) != epoch) {
        json_object_set_new(state, "controller_epoch", json_integer(epoch));
        step_continue_write(step, b, znode->data.len);
        step_put(step, b, arena_str(&step->arena, znode->path),
                 step_json(step, json_incref(state)));
    }
    json_decref(state);
}

/* A fenced broker of craft counts too: Apache Kafka may have run in its place unseen. */
static void fence_leaders(const struct migrate_bridge *b, struct migrate_step *step)
{
    const char *done = arena_printf(&step->arena, "{\"controller_epoch\":%" PRId32 ",",
                                    migrate_controller_epoch(&b->mirror.tree));
    struct metadata_iter brokers = metadata_brokers(step->image);
    for (const struct metadata_broker *broker; (broker = metadata_broker_next(&brokers)) != NULL;) {
        if (!broker->is_migrating_zk_broker && !broker->fenced) {
            continue;
        }
        struct metadata_partition_iter it =
            metadata_partition_set(step->image, METADATA_SET_BROKER(broker->id));
        for (const struct metadata_partition *p; (p = metadata_partition_set_next(&it)) != NULL;) {
            if (p->leader != broker->id) {
                continue;
            }
            const struct migrate_znode *state =
                reading_state_znode(&b->mirror.tree, it.topic->name, it.index);
            if (slice_is_null(text_behind(state->data, done))) { /* cheaper than parsing it */
                fence_leader(b, step, state);
            }
            if (step->calls.op_count >= BRIDGE_STEP_PARTITIONS) {
                return;
            }
        }
    }
}

struct metadata_record migrate_skip_producer_ids(const struct metadata_image *image)
{
    int64_t next_id = metadata_next_producer_id(image) + PRODUCER_IDS_SKIPPED;
    return (struct metadata_record){.type = METADATA_RECORD_PRODUCER_IDS,
                                    .producer_ids = {-1, -1, next_id}};
}

static void commit_takeover(const struct migrate_bridge *b, struct migrate_step *step)
{
    struct metadata_iter it = metadata_topics(step->image);
    for (const struct metadata_topic *topic; (topic = metadata_topic_next(&it)) != NULL;) {
        if (bridge_is_being_deleted(b, topic->name)) {
            step_add(step, (struct metadata_record){.type = METADATA_RECORD_REMOVE_TOPIC,
                                                    .remove_topic = {topic->id}});
        }
    }
    it = metadata_brokers(step->image);
    for (const struct metadata_broker *broker; (broker = metadata_broker_next(&it)) != NULL;) {
        if (broker->is_migrating_zk_broker && !broker->fenced) { /* it came behind the guard */
            step_add(step,
                     (struct metadata_record){
                         .type = METADATA_RECORD_BROKER_REGISTRATION_CHANGE,
                         .broker_registration_change = {
                             .broker_id = broker->id, .broker_epoch = broker->epoch, .fenced = 1}});
        }
    }
    bridge_record_guard(b, step);
    step_add(step, migrate_skip_producer_ids(step->image));
    step_add(step, metadata_stage_record(METADATA_STAGE_TAKEN_OVER));
}

void bridge_take_over(struct migrate_bridge *b, struct migrate_step *step)
{
    if (bridge_has_guard(b, step)) {
        include_stateless(b, step->image);
    }
    if (!copy(b, step)) {
        return;
    }
    if (objection_to_takeover(b, step) != NULL) {
        step_add(step, metadata_stage_record(METADATA_STAGE_FOLLOWING));
    } else if (!bridge_has_guard(b, step)) {
        bridge_put_guard(b, step);
    } else {
        fence_leaders(b, step);
        if (step->calls.count == 0) {
            commit_takeover(b, step);
        }
    }
}
