/* DeletedStaysDeleted (G-DELETE): an acknowledged log start binds the members of the ISR, and each
 * replica that joins them. */
#include "tests/sim/cluster/check/state.h"

static struct check_replica *replica_of(struct sim_checks *checks, struct check_partition *p,
                                        int32_t node_id)
{
    return &p->replicas[sim_machine_of_node(checks->world, node_id)->index];
}

/* Followers outside the ISR are released: they may copy the log again. */
static void bind_isr(struct sim_checks *checks, struct check_partition *p,
                     const struct metadata_partition *state)
{
    int64_t promised = replica_of(checks, p, state->leader)->promised_start;
    for (int i = 0; i < checks->world->count; i++) {
        const struct sim_machine *m = &checks->world->machines[i];
        bool is_bound = metadata_ids_contain(metadata_isr(state), m->node_id);
        p->replicas[m->index].promised_start = is_bound ? promised : 0;
    }
}

void sim_check_deleted(struct sim_checks *checks, struct check_partition *p, int32_t leader_epoch,
                       int64_t offset)
{
    const struct metadata_partition *state = check_state_of(checks, p);
    if (state != NULL && state->leader >= 0 && state->leader_epoch == leader_epoch) {
        struct check_replica *leader = replica_of(checks, p, state->leader);
        leader->promised_start = max_i64(leader->promised_start, offset);
        bind_isr(checks, p, state);
    }
}

void check_deleted(struct sim_checks *checks, struct sim_machine *m, struct check_partition *p,
                   const struct broker_server_partition *view)
{
    int64_t promised = p->replicas[m->index].promised_start;
    const struct metadata_partition *state = promised == 0 ? NULL : check_state_of(checks, p);
    if (state == NULL || state->leader != m->node_id ||
        view->state->role != PARTITION_ROLE_LEADER) {
        return;
    }
    if (view->state->log_start_offset < promised) {
        sim_fail(checks->world, "DeletedStaysDeleted: a leader serves deleted records",
                 "%s %s-%d begins at %" PRId64 " instead of %" PRId64, m->name, view->topic,
                 view->index, view->state->log_start_offset, promised);
    }
    bind_isr(checks, p, state);
}
