/* Who holds what; see mover.h. */
#include "planner/mover.h"

int32_t mover_find(const struct move_partition *part, int32_t broker)
{
    for (int32_t i = 0; i < part->target_count; i++) {
        if (part->target[i] == broker) {
            return i;
        }
    }
    return -1;
}

int32_t mover_in_rack(const struct mover *m, const struct move_partition *part, int32_t broker,
                      int32_t but)
{
    int32_t count = 0;
    for (int32_t i = 0; i < part->target_count; i++) {
        count += i != but && m->racks[part->target[i]] == m->racks[broker];
    }
    return count;
}

void mover_count(struct mover *m, const struct move_partition *part, int32_t at, int sign)
{
    int64_t *load = m->loads[part->target[at]];
    load[MOVE_REPLICAS] += sign;
    load[MOVE_BYTES] += sign * part->bytes;
    if (at == 0) {
        load[MOVE_LEADERS] += sign;
        load[MOVE_LEADER_BYTES] += sign * part->bytes;
    }
}

bool mover_may_leave(const struct mover *m, const struct move_partition *part, int32_t at)
{
    int32_t id = m->plan->brokers[part->target[at]].id;
    for (int32_t i = 0; m->plan->only_needed && i < part->replica_count; i++) {
        if (part->replicas[i] == id) {
            return false;
        }
    }
    return true;
}

bool mover_has_lost(const struct mover *m, const struct move_partition *part, int32_t broker)
{
    for (int32_t i = 0; part->lost != 0 && i < part->replica_count; i++) {
        if (part->replicas[i] == m->plan->brokers[broker].id) {
            return (part->lost >> i & 1) != 0;
        }
    }
    return false;
}

/* ---- shelves ---- */

/* The first place whose number is not below `rank`. */
static int32_t shelf_place(const struct move_shelf *shelf, int32_t rank)
{
    int32_t low = 0;
    int32_t high = shelf->count;
    while (low < high) {
        int32_t middle = low + (high - low) / 2;
        if (shelf->ranks[middle] < rank) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

void mover_shelve(struct mover *m, int32_t broker, int32_t rank)
{
    struct move_shelf *shelf = &m->shelves[broker];
    if (shelf->count == shelf->room) {
        int32_t *ranks = ARENA_ARRAY(m->arena, 2 * (size_t)shelf->room + 8, int32_t);
        if (shelf->count > 0) {
            memcpy(ranks, shelf->ranks, (size_t)shelf->count * sizeof *ranks);
        }
        shelf->ranks = ranks;
        shelf->room = 2 * shelf->room + 8;
    }
    int32_t place = shelf_place(shelf, rank);
    memmove(shelf->ranks + place + 1, shelf->ranks + place,
            (size_t)(shelf->count - place) * sizeof *shelf->ranks);
    shelf->ranks[place] = rank;
    shelf->count++;
    shelf->has[rank / 64] |= UINT64_C(1) << (rank % 64);
}

static void unshelve(struct move_shelf *shelf, int32_t rank)
{
    int32_t place = shelf_place(shelf, rank);
    ASSERT(place < shelf->count);
    ASSERT(shelf->ranks[place] == rank);
    shelf->count--;
    shelf->has[rank / 64] &= ~(UINT64_C(1) << (rank % 64));
    memmove(shelf->ranks + place, shelf->ranks + place + 1,
            (size_t)(shelf->count - place) * sizeof *shelf->ranks);
}

void mover_move(struct mover *m, int32_t rank, int32_t at, int32_t to)
{
    struct move_partition *part = mover_ranked(m, rank);
    mover_count(m, part, at, -1);
    unshelve(&m->shelves[part->target[at]], rank);
    part->target[at] = to;
    mover_count(m, part, at, 1);
    mover_shelve(m, to, rank);
}

void mover_lead(struct mover *m, int32_t rank, int32_t at)
{
    struct move_partition *part = mover_ranked(m, rank);
    int32_t leader = part->target[at];
    mover_count(m, part, 0, -1);
    mover_count(m, part, at, -1);
    part->target[at] = part->target[0];
    part->target[0] = leader;
    mover_count(m, part, 0, 1);
    mover_count(m, part, at, 1);
}
