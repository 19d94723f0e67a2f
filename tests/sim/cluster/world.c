/* What everybody asks of a world: its time, who is who, and where what went wrong is told. */
#include "tests/sim/cluster/world.h"

#include <stdarg.h>
#include <stdio.h>

#include "raft/node/node.h"

int64_t sim_now_us(const struct sim_world *world)
{
    return sim_net_now_us(world->net);
}

uint32_t sim_clocks_of(const struct sim_world *world, enum sim_kind role)
{
    uint32_t clocks = 0;
    for (const struct sim_machine *m = world->machines; m < world->machines + world->count; m++) {
        clocks |= m->kind == role || (role == SIM_CONTROLLER && m->votes) ? sim_clock_of(m) : 0;
    }
    return clocks;
}

int64_t sim_jumps_ms(const struct sim_world *world, uint32_t clocks)
{
    int64_t sum_ms = 0;
    for (const struct sim_machine *m = world->machines; m < world->machines + world->count; m++) {
        sum_ms += (clocks & sim_clock_of(m)) != 0 ? m->jumps_ms : 0;
    }
    return sum_ms;
}

int64_t sim_drift_ppm(const struct sim_world *world, uint32_t clocks)
{
    int64_t ppm = 0;
    for (const struct sim_machine *m = world->machines; m < world->machines + world->count; m++) {
        ppm = max_i64(ppm, (clocks & sim_clock_of(m)) != 0 ? m->drift_ppm : 0);
    }
    return ppm;
}

int64_t sim_age_ms(const struct sim_world *world, uint32_t clocks, int64_t since_us)
{
    int64_t ahead_us = 0;
    for (const struct sim_machine *m = world->machines; m < world->machines + world->count; m++) {
        ahead_us =
            max_i64(ahead_us, (clocks & sim_clock_of(m)) != 0 ? sim_host_ahead_us(m->host) : 0);
    }
    int64_t now_us = sim_now_us(world) + ahead_us;
    int64_t drift_us = now_us / SIM_MS * sim_drift_ppm(world, clocks) / SIM_MS;
    return (now_us - since_us + drift_us) / SIM_MS + 1 + sim_jumps_ms(world, clocks);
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
        if (m->controller == NULL || !controller_server_is_active(m->controller)) {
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
