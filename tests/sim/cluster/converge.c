/* After the faults. Within the scenario's `converge` the cluster must recover and clients must
 * finish (G-RECOVER); then every partition, group and transactional id takes a write (G-WRITABLE);
 * then everything is read back, while the object store gets its last copies and loses its orphans
 * (G-TIER-COPY, G-TIER-SWEEP). Each phase ends when the cluster is whole and all clients are idle.
 */
#include <stdio.h>

#include "tests/sim/cluster/bucket.h"
#include "tests/sim/cluster/check/check.h"
#include "tests/sim/cluster/check/ledger.h"
#include "tests/sim/cluster/load.h"

/* What is missing, or NULL. */
static const char *lacks_machines(struct sim_world *world)
{
    for (int i = 0; i < world->count; i++) {
        if (!sim_machine_is_up(&world->machines[i]) || world->machines[i].stopping) {
            return world->machines[i].name;
        }
        if (world->machines[i].unsound) {
            return "DamageIsRepaired: a log is still damaged";
        }
    }
    return NULL;
}

/* One leader that all know, and whose records all have. */
static const char *lacks_quorum(struct sim_world *world)
{
    struct sim_machine *active = sim_active_controller(world);
    if (active == NULL) {
        return "no controller is active";
    }
    struct node_glance leader;
    node_glance(sim_machine_quorum_node(active), &leader);
    int64_t committed = metadata_image_offset(sim_checks_image(world->checks));
    for (int i = 0; i < world->count; i++) {
        struct node *node = sim_machine_quorum_node(&world->machines[i]);
        struct node_glance glance;
        if (node == NULL) {
            continue;
        }
        node_glance(node, &glance);
        /* The last records are on their way to whoever has all but a second's worth of them. */
        if (glance.leader_id != active->node_id || glance.epoch != leader.epoch ||
            glance.high_watermark + 4 <= committed) {
            return world->machines[i].name;
        }
    }
    return NULL;
}

static const char *lacks_brokers(struct sim_world *world)
{
    return sim_checks_brokers_are_active(world->checks) ? NULL : "a broker is fenced";
}

static const char *lacks_replicas(struct sim_world *world)
{
    const struct metadata_image *image = sim_checks_image(world->checks);
    struct metadata_iter it = metadata_topics(image);
    const struct metadata_topic *topic;
    while ((topic = metadata_topic_next(&it)) != NULL) {
        for (int32_t i = 0; i < topic->partition_count; i++) {
            const struct metadata_partition *p = metadata_partition(topic, i);
            if (sim_check_standing(world->checks, topic->id, i) == CHECK_ABANDONED) {
                continue; /* X-OPERATOR */
            }
            if (p->leader < 0) {
                return "a partition has no leader";
            }
            if (metadata_isr(p).count != metadata_replicas(p).count) {
                return "a replica is not in its ISR";
            }
        }
    }
    return NULL;
}

/* X-STARTING excuses a node without a reserve, so it must get one whenever there is space. */
static const char *lacks_reserves(struct sim_world *world)
{
    for (int i = 0; i < world->count; i++) {
        const struct sim_machine *m = &world->machines[i];
        if (m->kind != SIM_CLIENT && settings_long(m->settings, "craft.disk.reserve.bytes") > 0 &&
            !sim_machine_has_reserve(m)) {
            return "a node has no disk reserve";
        }
    }
    return NULL;
}

static const char *lacks_clients(struct sim_world *world)
{
    for (int i = 0; i < world->count; i++) {
        const struct sim_client *client = world->machines[i].client;
        if (client == NULL) {
            continue;
        }
        LIST_EACH(at, &client->workers)
        {
            const struct sim_worker *w = LIST_ENTRY(at, struct sim_worker, link);
            if (!sim_load_is_idle(w)) {
                return w->load->kind->name;
            }
        }
    }
    return NULL;
}

static const char *lacks_store(struct sim_world *world)
{
    if (sim_bucket_has_late_writes(world->bucket)) {
        return "a write to the store is on its way";
    }
    return world->phase == SIM_PHASE_READ ? sim_check_remote_goals(world->checks) : NULL;
}

static const char *lacks(struct sim_world *world)
{
    static const char *(*const all[])(struct sim_world *) = {
        lacks_machines, lacks_quorum,  lacks_brokers, lacks_replicas,
        lacks_reserves, lacks_clients, lacks_store,
    };
    const char *what = NULL;
    for (size_t i = 0; i < ARRAY_LEN(all) && what == NULL; i++) {
        what = all[i](world);
    }
    return what != NULL ? what : sim_check_logs_equal(world->checks);
}

static void next_phase(struct sim_world *world)
{
    int64_t took_us = sim_now_us(world) - world->healed_us;
    switch (world->phase) {
    case SIM_PHASE_RECOVER:
        sim_net_trace(world->net, "converged after %" PRId64 " ms", took_us / SIM_MS);
        world->phase = SIM_PHASE_WRITE;
        sim_loads_write_everywhere(world);
        break;
    case SIM_PHASE_WRITE:
        world->phase = SIM_PHASE_READ;
        sim_ledger_read_all_again(world->ledger);
        sim_check_note_log_goals(world->checks);
        sim_check_note_remote_goals(world->checks);
        sim_loads_read_back(world);
        break;
    case SIM_PHASE_READ:
        sim_tally(world->report, "converged", 1);
        world->report->converged_us_max = max_i64(world->report->converged_us_max, took_us);
        sim_ledger_check_end(world->ledger);
        sim_loads_check(world, sim_checks_image(world->checks));
        sim_check_end(world->checks);
        world->done = true;
        break;
    }
}

void sim_converge(struct sim_world *world)
{
    static const char *const phases[] = {[SIM_PHASE_RECOVER] = "after all faults ended",
                                         [SIM_PHASE_WRITE] = "writing everywhere",
                                         [SIM_PHASE_READ] = "reading everything back"};
    sim_loads_recover_given_up(world);
    const char *what = lacks(world);
    if (what == NULL) {
        next_phase(world);
    } else if (sim_now_us(world) > world->healed_us + world->scenario->converge_us) {
        sim_fail(world, "Convergence: the cluster does not become whole again", "%s: %s",
                 phases[world->phase], what);
    }
}
