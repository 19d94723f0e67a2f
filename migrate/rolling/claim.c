/* See claim.h. */
#include "migrate/rolling/claim.h"

#include "migrate/rolling/private.h"
#include "migrate/tree/check.h"

struct migrate_claim migrate_claim_read(const struct migrate_tree *tree, struct arena *arena)
{
    const struct migrate_znode *znode = migrate_tree_at(tree, MIGRATE_CLAIM_PATH);
    struct migrate_claim claim = {.attempt = SLICE_NULL};
    struct migrate_findings findings = {.items = NULL};
    struct doc doc;
    if (znode == NULL) {
        return claim;
    }
    if (doc_open(&doc, znode, 1, &findings)) {
        struct doc_ids ids = doc_ids(&doc, doc_array(&doc, doc.root, "controllers"), arena);
        claim.attempt = arena_dup(arena, doc_text(&doc, doc.root, "attempt"));
        claim.epoch = (int32_t)doc_number(&doc, doc.root, "epoch");
        claim.has_taken_over = json_is_true(json_object_get(doc.root, "takenOver"));
        claim.controllers = (struct metadata_ids){ids.items, ids.count};
    }
    claim.attempt = doc.bad ? slice_str("") : claim.attempt;
    doc_close(&doc);
    migrate_findings_fini(&findings);
    return claim;
}

bool migrate_has_taken_over(const struct migrate_tree *tree, struct arena *arena)
{
    return !slice_is_null(migrate_guard(tree, arena)) ||
           migrate_claim_read(tree, arena).has_taken_over;
}

static struct slice encode(const struct migrate_bridge *b, struct migrate_step *step)
{
    enum metadata_stage stage = metadata_migration_stage(step->image);
    bool has_taken_over =
        stage == METADATA_STAGE_TAKEN_OVER || stage == METADATA_STAGE_HANDING_BACK;
    json_t *ids = json_array();
    struct metadata_iter it = metadata_controllers(step->image);
    for (const struct metadata_controller *c; (c = metadata_controller_next(&it)) != NULL;) {
        json_array_append_new(ids, json_integer(c->record.controller_id));
    }
    return step_json(
        step, json_pack("{s:i, s:s, s:i, s:b, s:o}", "version", 1, "attempt",
                        arena_str(&step->arena, metadata_migration_attempt(step->image)), "epoch",
                        b->options.epoch, "takenOver", has_taken_over, "controllers", ids));
}

/* Following the wrong tree would delete every topic that it lacks (KAFKA-17146). */
static const char *objection(const struct migrate_bridge *b, struct migrate_step *step)
{
    const struct migrate_tree *tree = &b->mirror.tree;
    struct slice attempt = metadata_migration_attempt(step->image);
    struct slice guard = migrate_guard(tree, &step->arena);
    struct migrate_claim claim = migrate_claim_read(tree, &step->arena);
    struct slice cluster_id =
        migrate_cluster_id(tree, &step->arena, step_reading(step, b)->findings);
    if (slice_cmp(cluster_id, metadata_image_cluster_id(step->image)) != 0) {
        return "/cluster/id in ZooKeeper is not that of the controllers: check zookeeper.connect";
    }
    if (migrate_tree_at(tree, "/migration") != NULL ||
        (!slice_is_null(guard) && !slice_eq(guard, attempt))) {
        return "another migration holds this cluster: see `craft migrate plan`";
    }
    if (slice_is_null(claim.attempt)) {
        return metadata_kafka_controller(step->image) == METADATA_NOT_COPIED ? NULL
                                                                             : MIGRATE_CLAIM_PATH
                   " is gone: the migration was abandoned, or ZooKeeper has lost data";
    }
    if (!slice_eq(claim.attempt, attempt)) {
        return MIGRATE_CLAIM_PATH " belongs to other controllers: see `craft migrate abandon`";
    }
    return claim.epoch > b->options.epoch ? "a later controller follows ZooKeeper" : NULL;
}

bool bridge_claim(struct migrate_bridge *b, struct migrate_step *step)
{
    const struct migrate_znode *znode = migrate_tree_at(&b->mirror.tree, MIGRATE_CLAIM_PATH);
    struct slice wanted = encode(b, step);
    step->obstacle = objection(b, step);
    if (step->obstacle != NULL) {
        return false;
    }
    if (b->has_claimed && znode != NULL && slice_cmp(znode->data, wanted) == 0) {
        return true;
    }
    migrate_calls_add(&step->calls, MIGRATE_CALL_MULTI, slice_str(MIGRATE_CLAIM_PATH));
    step_put(step, b, MIGRATE_CLAIM_PATH, wanted);
    b->on_success = &b->has_claimed;
    return false;
}
