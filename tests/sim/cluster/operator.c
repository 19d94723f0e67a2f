/* A load: an operator who takes the ways out that docs/operators/disks.md and nodes.md name, and no
 * others. The summary counts the runs that needed each.
 *
 * The operator also waits until an altered broker leads the partitions that prefer it, so that
 * what it lacks can spread. */
#include "proto/kafka/elect_leaders.h"
#include "store/store.h"
#include "tests/sim/cluster/check/check.h"
#include "tests/sim/cluster/load.h"

enum { EVERY_MS = 250 };
enum { FAILED_STARTS_MAX = 2, LEADERLESS_MS_MAX = 8000 };

enum remedy { GROW_DISK, REPLAY, EMPTY_DISK, ELECT_UNCLEAN, REMEDIES };

struct attendant {
    struct sim_worker worker;
    bool used[REMEDIES];
    int64_t incomplete_us; /* when a broker was last seen not to serve */
};

static void count(struct attendant *a, enum remedy remedy)
{
    static const char *const names[] = {[GROW_DISK] = "operator grows a disk",
                                        [REPLAY] = "operator replays a damaged journal",
                                        [EMPTY_DISK] = "operator empties a disk",
                                        [ELECT_UNCLEAN] = "operator elects uncleanly"};
    struct sim_world *world = a->worker.client->world;
    sim_net_trace(world->net, "%s", names[remedy]);
    sim_tally(world->report, names[remedy], !a->used[remedy]);
    a->used[remedy] = true;
}

/* Between events, as it runs code on the broker's host. */
static void empty_disk(void *machine)
{
    if (!sim_machine_is_up(machine)) {
        sim_machine_empty(machine);
    }
}

/* As `craft log replay --skip-damage`. False: there is nothing to replay, or it fails. */
static bool replay_journal(const struct sim_machine *m)
{
    const struct store_fs *fs = sim_disk_store(m->disk);
    struct store_replay replay = {.skip_damage = true};
    struct store_error why;
    return store_fs_exists(fs, "/data/" STORE_META_FILE) && store_journal_is_left(fs, "/data") &&
           store_journal_replay(fs, "/data", &replay, &why) == ERR_NONE;
}

/* X-STARTING, X-DAMAGE */
static void help_to_start(struct attendant *a, struct sim_machine *m)
{
    if (sim_machine_is_up(m) || m->failed_starts < FAILED_STARTS_MAX) {
        return;
    }
    m->failed_starts = 0;
    if (!m->altered) {
        count(a, GROW_DISK);
        sim_disk_set_size(m->disk, UINT64_MAX);
    } else if (replay_journal(m)) {
        count(a, REPLAY);
    } else {
        count(a, EMPTY_DISK);
        sim_net_at(m->world->net, sim_now_us(m->world), empty_disk, m);
    }
}

static void on_elected(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)e;
    (void)response;
    (void)raw;
    ((struct sim_worker *)arg)->call = NULL;
}

/* X-OPERATOR: the disk of the last leader is gone. */
static void elect_without(struct attendant *a, const struct sim_machine *m)
{
    struct metadata_partition_iter it =
        metadata_partition_set(sim_checks_image(m->world->checks), METADATA_SET_BROKER(m->node_id));
    const struct metadata_partition *state;
    while (a->worker.call == NULL && (state = metadata_partition_set_next(&it)) != NULL) {
        if (state->leader >= 0) {
            continue;
        }
        struct sim_election election = {
            .type = WIRE_ELECTION_UNCLEAN, .topic = it.topic->name, .partition = it.index};
        count(a, ELECT_UNCLEAN);
        sim_check_note_forced(m->world->checks, it.topic->id, it.index);
        a->worker.call =
            sim_ask_election(sim_client_any(a->worker.client), election, on_elected, a);
    }
}

static void tick(void *arg)
{
    struct attendant *a = arg;
    struct sim_world *world = a->worker.client->world;
    for (int32_t id = 1; id <= world->scenario->brokers; id++) {
        struct sim_machine *m = sim_machine_of_node(world, id);
        help_to_start(a, m);
        if (m->broker == NULL || !broker_server_is_serving(m->broker)) {
            a->incomplete_us = sim_now_us(world);
        }
        if (m->emptied && sim_now_us(world) - a->incomplete_us > LEADERLESS_MS_MAX * SIM_MS) {
            elect_without(a, m);
        }
    }
    net_timer_set(&a->worker.timer, EVERY_MS);
}

static void start(struct sim_worker *w)
{
    ((struct attendant *)w)->incomplete_us = sim_now_us(w->client->world);
    net_timer_set(&w->timer, EVERY_MS);
}

static bool leads_where_preferred(const struct sim_machine *m)
{
    struct metadata_partition_iter it =
        metadata_partition_set(sim_checks_image(m->world->checks), METADATA_SET_BROKER(m->node_id));
    const struct metadata_partition *state;
    while ((state = metadata_partition_set_next(&it)) != NULL) {
        if (metadata_replicas(state).items[0] == m->node_id && state->leader != m->node_id) {
            return false;
        }
    }
    return true;
}

static bool is_idle(const struct sim_worker *w)
{
    const struct sim_world *world = w->client->world;
    for (int i = 0; i < world->count; i++) {
        if (world->machines[i].altered && !leads_where_preferred(&world->machines[i])) {
            return false;
        }
    }
    return w->call == NULL;
}

static const char *const options[] = {NULL};

const struct sim_load_kind sim_load_operator = {
    .name = "operator",
    .options = options,
    .size = sizeof(struct attendant),
    .start = start,
    .tick = tick,
    .is_idle = is_idle,
};
