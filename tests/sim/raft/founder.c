/* A controller that has lost its disk is formatted as a founder, and leads a history of its own.
 *
 * A node that knows no voters cannot tell the two histories apart, and may join the wrong one. Such
 * nodes and founders are `foreign`: the checks leave them out, they may stop, and in the end an
 * operator gives them empty disks. No other node may take anything from them. */
#include "tests/sim/raft/check.h"
#include "tests/sim/raft/phases.h"

enum { STOP_MS = 20 * 1000 };

void sim_found(struct sim_node *node)
{
    struct sim_world *world = node->world;
    const struct sim_node *leader = sim_leader(world);
    node->foreign = node->founder = true;
    if (leader != NULL && sim_chance(world, 1, 2)) { /* as after several restarts */
        node->saved.epoch = raft_epoch(leader->raft) + (int32_t)sim_draw(world, -1, 4);
    }
    world->stats.founders++;
    sim_say(world, "node %d founds a quorum after epoch %d", node->index, node->saved.epoch);
}

void sim_note_foreign_word(struct sim_node *node)
{
    int64_t offset;
    if (!node->foreign && !raft_voters_offset(node->raft, &offset)) {
        node->foreign = true;
        sim_say(node->world, "node %d may have joined the founder", node->index);
    }
}

void sim_foreign_stops(struct sim_node *node)
{
    struct sim_world *world = node->world;
    sim_node_crash(node, false);
    if (world->healed) {
        return;
    }
    if (sim_has_spare_disk(world) && sim_chance(world, 1, 3)) {
        sim_disk_wipe(node);
    }
    sim_schedule(world, sim_draw(world, SIM_MS, 3000 * SIM_MS), SIM_EVENT_START, node->index);
}

void sim_grow_founder(struct sim_world *world)
{
    for (int i = 0; i < world->swarm.controllers; i++) {
        struct sim_node *founder = &world->nodes[i];
        for (int k = 0; k < world->swarm.controllers && founder->founder; k++) {
            struct raft_event event = {.type = RAFT_EVENT_CHANGE,
                                       .u.change = {RAFT_CHANGE_ADD, world->nodes[k].key}};
            if (founder->raft != NULL && founder->paused_us <= world->now_us &&
                world->nodes[k].foreign) {
                sim_node_step(founder, &event, NULL);
            }
        }
    }
}

/* Whether the cluster has a leader, and no founder runs alone in the place of one of its voters. */
static bool have_founders_stopped(struct sim_world *world)
{
    const struct sim_node *leader = sim_leader(world);
    for (int i = 0; i < world->count && leader != NULL; i++) {
        const struct sim_node *node = &world->nodes[i];
        if (node->founder && node->raft != NULL && raft_voters(node->raft)->count == 1 &&
            raft_voter_set_find(raft_voters(leader->raft), (struct raft_key){i, UUID_ZERO}) >= 0) {
            return false;
        }
    }
    return leader != NULL;
}

void sim_founder_phase(struct sim_world *world)
{
    if (world->stats.founders > 0 &&
        !sim_run_until(world, world->now_us + (int64_t)STOP_MS * SIM_MS, have_founders_stopped)) {
        sim_show_nodes(world);
        sim_fail(world, "FounderStops: it runs, or nobody leads, after %d ms", STOP_MS);
    }
    for (int i = 0; i < world->count && !world->failed; i++) {
        struct sim_node *node = &world->nodes[i];
        if (node->foreign) {
            if (node->raft != NULL) {
                sim_node_crash(node, false);
            }
            sim_disk_wipe(node);
        }
    }
    /* An empty disk would believe what is still on its way. */
    if (world->stats.founders > 0) {
        sim_run_until(world, world->now_us + (int64_t)SIM_CLOG_MS_MAX * SIM_MS, NULL);
    }
    for (int i = 0; i < world->count && !world->failed; i++) {
        sim_node_start(&world->nodes[i]);
    }
}
