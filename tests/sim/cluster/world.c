/* What everybody asks of a world: its time, who is who, and where what went wrong is told. */
#include "tests/sim/cluster/world.h"

#include <stdarg.h>
#include <stdio.h>

#include "raft/node/node.h"

int64_t sim_now_us(const struct sim_world *world)
{
    return sim_net_now_us(world->net);
}

void sim_fail(struct sim_world *world, const char *invariant, const char *fmt, ...)
{
    char text[SIM_FAILURE_MAX / 2];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    sim_net_trace(world->net, "FAILURE %s (%s)", invariant, text);
    if (!world->failed) {
        world->failed = true;
        world->report->failed = true;
        world->report->failed_us = sim_now_us(world);
        snprintf(world->report->failure, sizeof world->report->failure, "%s (%s)", invariant, text);
    }
}

/* ---- tallies ---- */

void sim_tally(struct sim_cluster_report *report, const char *name, uint64_t count)
{
    int i = 0;
    while (i < report->tally_count && strcmp(report->tallies[i].name, name) != 0) {
        i++;
    }
    ASSERT(i < SIM_FAULTS_MAX);
    if (i == report->tally_count) {
        report->tally_count++;
        snprintf(report->tallies[i].name, sizeof report->tallies[i].name, "%s", name);
    }
    report->tallies[i].count += count;
}

uint64_t sim_tallied(const struct sim_cluster_report *report, const char *name)
{
    for (int i = 0; i < report->tally_count; i++) {
        if (strcmp(report->tallies[i].name, name) == 0) {
            return report->tallies[i].count;
        }
    }
    return 0;
}

bool sim_is_internal(const struct metadata_topic *topic)
{
    return topic->name.len > 2 && memcmp(topic->name.data, "__", 2) == 0;
}

/* ---- machines ---- */

int32_t sim_controller_id(const struct sim_scenario *scenario, int number)
{
    return scenario->combined ? number : SIM_CONTROLLER_ID_FIRST + number - 1;
}

struct sim_machine *sim_machine_find(struct sim_world *world, const char *name)
{
    static const char controller[] = "controller-";
    int64_t number;
    if (strncmp(name, controller, strlen(controller)) == 0 &&
        sim_parse_number(name + strlen(controller), &number) &&
        number <= world->scenario->controllers) {
        return sim_machine_of_node(world, sim_controller_id(world->scenario, (int)number));
    }
    for (int i = 0; i < world->count; i++) {
        if (strcmp(world->machines[i].name, name) == 0) {
            return &world->machines[i];
        }
    }
    return NULL;
}

struct sim_machine *sim_machine_of_node(struct sim_world *world, int32_t node_id)
{
    for (int i = 0; i < world->count; i++) {
        if (world->machines[i].node_id == node_id && world->machines[i].kind != SIM_CLIENT) {
            return &world->machines[i];
        }
    }
    return NULL;
}

struct node *sim_machine_quorum_node(const struct sim_machine *m)
{
    if (m->founder && m->controller != NULL) {
        /* Its history is its own, until it follows somebody. */
        struct node_glance glance;
        node_glance(controller_server_node(m->controller), &glance);
        if (glance.leader_id < 0 || glance.leader_id == m->node_id) {
            return NULL;
        }
    }
    return m->controller != NULL ? controller_server_node(m->controller)
           : m->broker != NULL   ? broker_server_node(m->broker)
                                 : NULL;
}

struct sim_machine *sim_active_controller(struct sim_world *world)
{
    struct sim_machine *found = NULL;
    int32_t epoch = -1;
    for (int i = 0; i < world->count; i++) {
        struct sim_machine *m = &world->machines[i];
        struct node_glance glance;
        if (m->controller == NULL || m->founder || !controller_server_is_active(m->controller)) {
            continue;
        }
        node_glance(controller_server_node(m->controller), &glance);
        if (glance.epoch > epoch) {
            epoch = glance.epoch;
            found = m;
        }
    }
    return found;
}

/* ---- files ---- */

struct store_names sim_list_dir(const struct sim_machine *m, const char *dir)
{
    struct store_names names;
    sim_disk_observe(m->disk, true);
    enum err e = store_fs_names(sim_disk_store(m->disk), dir, &names);
    sim_disk_observe(m->disk, false);
    return e == ERR_NONE ? names : (struct store_names){0};
}

bool sim_ends_with(const char *text, const char *end)
{
    size_t len = strlen(text);
    return len >= strlen(end) && strcmp(text + len - strlen(end), end) == 0;
}
