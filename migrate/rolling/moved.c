/* A tree that was copied znode by znode, as to a new ensemble.
 *
 * Every czxid is new there, so each topic without an id would look deleted and created again
 * (tree/topic_ids.h). The log records when the claim was created, which shows a copy. Nothing shows
 * whether a topic really was created again meanwhile, so the operator lists those in a znode. */
#include "metadata/settings/rows.h"
#include "migrate/rolling/private.h"
#include "migrate/tree/drift.h"
#include "migrate/tree/topic_ids.h"

#define COPIED_PATH "/" MIGRATE_COPIED_ZNODE

static bool is_listed(struct migrate_step *step, struct slice list, struct slice topic)
{
    bool is_found = false;
    for (struct slice name; settings_next_item(&list, &name);) {
        is_found |= slice_eq(name, topic);
        if (metadata_topic_by_name(step->image, name) == NULL) {
            STEP_REFUSE(step, COPIED_PATH " names %.*s, which was no topic", SLICE_ARG(name));
        }
    }
    return is_found;
}

/* After the takeover no answer is needed, since a hand back rewrites the topics that are not bound.
 */
static void rebind(struct migrate_step *step, const struct metadata_topic *topic,
                   const struct migrate_znode *znode, const struct migrate_znode *answer)
{
    enum metadata_stage stage = metadata_migration_stage(step->image);
    bool is_same = migrate_topic_id_verdict(topic->id, znode) == MIGRATE_ID_CURRENT;
    if (!is_same && stage != METADATA_STAGE_TAKEN_OVER && stage != METADATA_STAGE_HANDING_BACK) {
        is_same = answer != NULL && !is_listed(step, answer->data, topic->name);
        if (answer == NULL) {
            step->obstacle =
                "the znodes seem to be copies, so some topics cannot be distinguished from new "
                "ones of the "
                "same name. Create the znode " COPIED_PATH ": empty, or with the topics that were "
                "deleted and created again since the controllers last followed ZooKeeper, "
                "separated by commas";
        }
    }
    step_add(step, is_same ? migrate_topic_binding(topic->id, znode, &step->arena)
                           : migrate_topic_unbinding(topic->id, &step->arena));
}

bool bridge_knows_znodes(const struct migrate_bridge *b, struct migrate_step *step)
{
    const struct migrate_tree *tree = &b->mirror.tree;
    const struct migrate_znode *claim = migrate_tree_at(tree, MIGRATE_CLAIM_PATH);
    const struct migrate_znode *answer = migrate_tree_at(tree, COPIED_PATH);
    struct metadata_config_record now = {
        METADATA_CONFIG_MIGRATION, slice_str("claim"), slice_str("created"),
        slice_str(
            arena_printf(&step->arena, "%" PRId64 " %" PRId64, claim->czxid, claim->created_ms))};
    struct slice known =
        metadata_config_get(step->image, now.resource_type, now.resource_name, now.name);
    if (slice_eq(known, now.value)) {
        if (answer != NULL) { /* it must not count for a later copy */
            step_begin_write(step, b, COPIED_PATH);
            migrate_calls_add_op(&step->calls, (struct migrate_op){MIGRATE_OP_DELETE, answer->path,
                                                                   SLICE_NULL, answer->version});
        }
        return answer == NULL;
    }
    struct metadata_iter it = metadata_topics(step->image);
    for (const struct metadata_topic *topic; (topic = metadata_topic_next(&it)) != NULL;) {
        const struct migrate_znode *znode =
            migrate_tree_child(tree, migrate_tree_at(tree, "/brokers/topics"), topic->name);
        /* Releases before 0.8.0 have not recorded the claim. */
        if (znode != NULL &&
            !(slice_is_null(known) && migrate_topic_id_is_of(step->image, topic->id, znode))) {
            rebind(step, topic, znode, answer);
        }
    }
    if (metadata_guard_epoch(step->image) >= 0) {
        int64_t start = slice_is_null(known) ? migrate_drift_start(tree, step->image) : 0;
        step_add(step, migrate_drift_start_record(start, &step->arena));
    }
    step_add(step, (struct metadata_record){.type = METADATA_RECORD_CONFIG, .config = now});
    step->count = step->obstacle == NULL ? step->count : 0;
    return false;
}
