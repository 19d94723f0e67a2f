/* The persistent /controller that keeps Apache Kafka from electing one. Operators are used to
 * deleting that znode, so the log has its epoch, which shows whether that has done harm. */
#include "migrate/rolling/private.h"
#include "migrate/tree/back.h"
#include "migrate/tree/check.h"

bool bridge_has_guard(const struct migrate_bridge *b, struct migrate_step *step)
{
    return !slice_is_null(migrate_guard(&b->mirror.tree, &step->arena));
}

static struct metadata_config_record present_epoch(const struct migrate_bridge *b,
                                                   struct migrate_step *step)
{
    const char *epoch =
        arena_printf(&step->arena, "%" PRId32, migrate_controller_epoch(&b->mirror.tree));
    return (struct metadata_config_record){METADATA_CONFIG_MIGRATION, slice_str("guard"),
                                           slice_str("epoch"), slice_str(epoch)};
}

void bridge_record_guard(const struct migrate_bridge *b, struct migrate_step *step)
{
    step_add(step, (struct metadata_record){.type = METADATA_RECORD_CONFIG,
                                            .config = present_epoch(b, step)});
}

bool bridge_guard_has_held(const struct migrate_bridge *b, struct migrate_step *step)
{
    struct metadata_config_record now = present_epoch(b, step);
    return slice_cmp(now.value, metadata_config_get(step->image, now.resource_type,
                                                    now.resource_name, now.name)) == 0;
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
