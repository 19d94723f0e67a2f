/* Counts the faults that have struck, by kind and by the role of the machine. */
#include <stdio.h>

#include "tests/sim/cluster/check/check.h"

static void count(const struct sim_machine *m, const char *fault, const char *role)
{
    char name[SIM_TALLY_NAME_MAX];
    snprintf(name, sizeof name, "fault %s: %s", fault, role);
    sim_tally(m->world->report, name, 1);
}

static void count_broker(const struct sim_machine *m, const char *fault)
{
    bool leads = false;
    bool coordinates = false;
    struct metadata_partition_iter it =
        metadata_partition_set(sim_checks_image(m->world->checks), METADATA_SET_BROKER(m->node_id));
    const struct metadata_partition *p;
    while ((p = metadata_partition_set_next(&it)) != NULL) {
        bool internal = sim_is_internal(it.topic);
        leads |= p->leader == m->node_id && !internal;
        coordinates |= p->leader == m->node_id && internal;
    }
    count(m, fault, leads ? "leader" : "follower");
    if (coordinates) {
        count(m, fault, "coordinator");
    }
}

void sim_struck(const struct sim_machine *m, const char *fault)
{
    if (m->votes) {
        count(m, fault,
              sim_active_controller(m->world) == m ? "active controller" : "standby controller");
    }
    if (m->kind == SIM_BROKER) {
        count_broker(m, fault);
    }
    if (m->kind == SIM_CLIENT) {
        count(m, fault, "client");
    }
}
