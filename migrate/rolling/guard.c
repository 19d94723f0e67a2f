/* The persistent /controller that keeps Apache Kafka from electing one. Operators are used to
 * deleting that znode, so the log has its epoch, which shows whether that has done harm. */
#include "migrate/rolling/private.h"
#include "migrate/tree/back.h"
#include "migrate/tree/check.h"
#include "migrate/tree/drift.h"

bool bridge_has_guard(const struct migrate_bridge *b, struct migrate_step *step)
{
    return !slice_is_null(migrate_guard(&b->mirror.tree, &step->arena));
}

void bridge_record_guard(const struct migrate_bridge *b, struct migrate_step *step)
{
    step_add(step,
             metadata_guard_epoch_record(migrate_controller_epoch(&b->mirror.tree), &step->arena));
    step_add(step, migrate_drift_start_record(
                       migrate_tree_at(&b->mirror.tree, "/controller")->czxid, &step->arena));
}

bool bridge_guard_has_held(const struct migrate_bridge *b, struct migrate_step *step)
{
    return metadata_guard_epoch(step->image) == migrate_controller_epoch(&b->mirror.tree);
}

/* Earlier releases take the unknown stage for "finalized", and so leave the guard alone. */
void bridge_put_guard(const struct migrate_bridge *b, struct migrate_step *step)
{
    struct arena *arena = &step->arena;
    json_t *guard = json_pack(
        "{s:i, s:i, s:s, s:s, s:s}", "version", 1, "brokerid", b->options.node_id, "timestamp",
        arena_printf(arena, "%" PRId64, step->wall_ms), MIGRATE_GUARD_FIELD,
        arena_str(arena, metadata_migration_attempt(step->image)), "craftStage", "rolling");
    bool is_restored = metadata_migration_stage(step->image) != METADATA_STAGE_TAKING_OVER &&
                       bridge_guard_has_held(b, step);
    int32_t epoch = migrate_controller_epoch(&b->mirror.tree) + (is_restored ? 0 : 1);
    struct slice path = slice_str("/controller");
    step_begin_write(step, b, "/controller");
    if (migrate_tree_at(&b->mirror.tree, "/controller") != NULL) {
        migrate_calls_add_op(&step->calls, (struct migrate_op){MIGRATE_OP_DELETE, path, SLICE_NULL,
                                                               MIGRATE_ANY_VERSION});
    }
    migrate_calls_add_op(&step->calls,
                         (struct migrate_op){MIGRATE_OP_CREATE, path, step_json(step, guard), 0});
    step_put(step, b, "/controller_epoch", slice_str(arena_printf(arena, "%" PRId32, epoch)));
}
