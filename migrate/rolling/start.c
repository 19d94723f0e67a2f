/* When a new process of a broker may register. It may lack the end of its logs, so Kafka's
 * controller must have noticed that the old one is gone. Release 2.1 can miss a quick restart. */
#include "migrate/rolling/private.h"
#include "migrate/tree/writing.h"

static bool has_successor(const struct migrate_bridge *b, const struct metadata_partition *p)
{
    struct metadata_ids isr = metadata_isr(p);
    for (size_t i = 0; i < isr.count; i++) {
        if (bridge_broker_znode(b, isr.items[i]) != NULL) {
            return true;
        }
    }
    return false;
}

/* What the missing controller would have done. The next one reads the state, and elects. */
static void end_leadership(const struct migrate_bridge *b, struct migrate_step *step,
                           const struct migrate_znode *znode, const struct metadata_partition *p)
{
    const struct migrate_tree *tree = &b->mirror.tree;
    const struct migrate_znode *epoch = migrate_tree_at(tree, "/controller_epoch");
    struct metadata_partition_record state = metadata_partition_unpack(p);
    state.leader = METADATA_NO_LEADER;
    state.leader_epoch++;
    step_continue_write(step, b, znode->data.len);
    if (epoch != NULL) {
        migrate_calls_add_op(&step->calls, (struct migrate_op){MIGRATE_OP_CHECK, epoch->path,
                                                               SLICE_NULL, epoch->version});
    }
    step_put(step, b, arena_str(&step->arena, znode->path),
             step_json(step, writing_state(&state, migrate_controller_epoch(tree))));
}

void migrate_bridge_check_start(const struct migrate_bridge *b, struct migrate_step *step,
                                int32_t broker_id)
{
    if (bridge_broker_znode(b, broker_id) != NULL) {
        step->obstacle = "another process with this broker id has a session at ZooKeeper";
        return;
    }
    bool lacks_controller = migrate_tree_at(&b->mirror.tree, "/controller") == NULL;
    struct metadata_partition_iter it =
        metadata_partition_set(step->image, METADATA_SET_BROKER(broker_id));
    for (const struct metadata_partition *p; (p = metadata_partition_set_next(&it)) != NULL;) {
        struct slice topic = it.topic->name;
        bool leads = p->leader == broker_id;
        bool is_unnoticed =
            leads || (lacks_controller && metadata_ids_contain(metadata_isr(p), broker_id));
        if (!is_unnoticed || bridge_is_being_deleted(b, topic)) {
            continue;
        }
        if (has_successor(b, p)) {
            STEP_REFUSE(step, "Apache Kafka's controller has not yet %s of %.*s-%" PRId32,
                        leads ? "elected another leader" : "taken it out of the ISR",
                        SLICE_ARG(topic), it.index);
            return;
        }
        if (leads && lacks_controller) {
            step->obstacle = "it still leads in the epochs of its last process";
            if (!migrate_bridge_is_broken(b, topic)) {
                end_leadership(b, step, reading_state_znode(&b->mirror.tree, topic, it.index), p);
            }
        }
    }
}
