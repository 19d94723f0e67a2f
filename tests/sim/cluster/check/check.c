/* When which check looks; see check.h. */
#include "base/mem.h"
#include "tests/sim/cluster/check/state.h"

enum { IMAGE_EVERY_S = 5 };

struct sim_checks *sim_checks_new(struct sim_world *world)
{
    struct sim_checks *checks = MEM_NEW(struct sim_checks);
    checks->world = world;
    list_init(&checks->watched);
    check_metadata_init(checks);
    return checks;
}

void sim_checks_free(struct sim_checks *checks)
{
    if (checks == NULL) {
        return;
    }
    check_partition_fini(checks);
    check_metadata_fini(checks);
    mem_free(checks->log.at);
    mem_free(checks->leaders);
    mem_free(checks);
}

const struct metadata_image *sim_checks_image(const struct sim_checks *checks)
{
    return checks->image;
}

bool sim_checks_brokers_are_active(const struct sim_checks *checks)
{
    for (int32_t id = 1; id <= checks->world->scenario->brokers; id++) {
        if (!metadata_broker_is_active(metadata_broker(checks->image, id))) {
            return false;
        }
    }
    return true;
}

void sim_checks_begin(struct sim_checks *checks, struct sim_machine *m)
{
    if (m->kind != SIM_CLIENT) {
        check_raft_begin(checks, m);
        check_partition_begin(checks, m);
    }
}

void sim_check_event(struct sim_checks *checks, struct sim_machine *m)
{
    if (sim_machine_quorum_node(m) == NULL) {
        return;
    }
    if (m->end == SIM_END_NOT || m->end == SIM_END_STOPPED) {
        checks->world->report->checks++;
        check_raft_event(checks, m);
    } else {
        check_raft_dying(checks, m);
    }
    if (m->broker != NULL) {
        check_partition_event(checks, m);
        check_note_reports(checks, m);
    }
}

void sim_check_loop_syncs(const struct sim_machine *m, int64_t us)
{
    /* G-NO-STALL is of a node that serves. One that starts opens the copies of its moves, and
     * declares that wait. */
    bool starts = m->controller == NULL && m->broker != NULL &&
                  !broker_server_is_serving(m->broker) && broker_server_may_wait(m->broker);
    if (!starts && !m->stopping && m->end == SIM_END_NOT) {
        sim_fail(m->world, "LoopNeverWaits",
                 "%s syncs its disk for %" PRId64 " us in a turn of its loop", m->name, us);
    }
}

void sim_check_sweep(struct sim_checks *checks)
{
    struct sim_world *world = checks->world;
    int64_t now_us = sim_now_us(world);
    for (int i = 0; i < world->count && !world->failed; i++) {
        struct sim_machine *m = &world->machines[i];
        struct check_node *node = &checks->nodes[i];
        if (sim_machine_quorum_node(m) != NULL &&
            now_us - node->image_us >= IMAGE_EVERY_S * SIM_S) {
            node->image_us = now_us;
            check_metadata_node(checks, m);
        }
    }
    check_partition_sweep(checks);
}

void sim_check_end(struct sim_checks *checks)
{
    struct sim_world *world = checks->world;
    for (int i = 0; i < world->count; i++) {
        if (sim_machine_quorum_node(&world->machines[i]) != NULL) {
            check_metadata_node(checks, &world->machines[i]);
        }
    }
    check_raft_end(checks);
    check_partition_end(checks);
}
