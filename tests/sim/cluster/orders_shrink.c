/* The order `shrink`, and the simulator's side of store/fs/shrink.h. */
#include <stdlib.h>

#include "tests/sim/cluster/orders.h"
#include "tests/sim/fs/orphans.h"

/* A process runs one world at a time. */
static struct {
    struct sim_world *world; /* NULL: files are removed at once */
    uint64_t step;
    bool crashes; /* the next machine that takes two steps or more */
    enum sim_crash how;
    int spared_fd; /* of the last unlinked file, if that is in use; or −1 */
} shrinking;

void sim_reset_shrinking(void)
{
    shrinking.world = NULL;
    shrinking.spared_fd = -1;
}

static struct sim_machine *owner_of(const struct sim_disk *disk)
{
    struct sim_world *world = shrinking.world;
    for (int i = 0; world != NULL && i < world->count; i++) {
        if (disk == world->machines[i].disk) {
            return &world->machines[i];
        }
    }
    return NULL;
}

/* The steps are the next changes of the disk. */
static void maybe_crash(struct sim_machine *m, int64_t steps)
{
    if (shrinking.crashes && steps > 1 && !m->world->quiet && sim_may_crash(m, shrinking.how)) {
        shrinking.crashes = false;
        sim_machine_crash_within(m, shrinking.how, (uint32_t)prng_range(&m->world->prng, 2, steps));
        sim_tally(m->world->report, "crashes in a shrink", 1);
    }
}

static uint64_t shrink_step(void *disk, int fd)
{
    struct sim_machine *m = owner_of(disk);
    uint64_t size = 0;
    shrinking.spared_fd = -1;
    if (m == NULL || m->end != SIM_END_NOT || !sim_host_is_up(m->host) ||
        store_fs_size(sim_disk_store(m->disk), fd, &size) != ERR_NONE || size <= shrinking.step) {
        return 0;
    }
    if (!sim_disk_make_orphan(m->disk, fd)) {
        sim_tally(m->world->report, "files in use, not shrunk", 1);
        shrinking.spared_fd = fd;
        return 0;
    }
    sim_tally(m->world->report, "files shrunk", 1);
    maybe_crash(m, (int64_t)((size - 1) / shrinking.step));
    return shrinking.step;
}

void sim_order_shrink(struct sim_world *world, const struct sim_order *order)
{
    shrinking.world = world;
    shrinking.step = strtoull(order->argv[1], NULL, 10);
    shrinking.crashes = order->argc > 2;
    shrinking.how = shrinking.crashes && strcmp(order->argv[2], "power") == 0 ? SIM_CRASH_POWER
                                                                              : SIM_CRASH_KILL;
    for (int i = 0; i < world->count; i++) {
        sim_disk_set_shrink_step(world->machines[i].disk, shrinking.step > 0 ? shrink_step : NULL);
    }
}

void sim_shrink_note_change(const struct sim_machine *m, const struct sim_change *change)
{
    if (change->op == SIM_OP_TRUNCATE && change->fd == shrinking.spared_fd &&
        sim_ends_with(change->path, ".deleted")) {
        sim_fail(m->world, "ReadersKeepTheirFiles: a file is shrunk that is open or has a name",
                 "%s %s", m->name, change->path);
    }
}
