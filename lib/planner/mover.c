/* Who holds what; see mover.h. */
#include "planner/mover.h"

#include "base/search.h"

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
    load[MOVE_LEADERS] += at == 0 ? sign : 0;
    struct move_share *shares = mover_topic(m, part)->shares;
    if (shares != NULL) {
        shares[part->target[at]].counts[MOVE_REPLICAS] += sign;
        shares[part->target[at]].counts[MOVE_LEADERS] += at == 0 ? sign : 0;
    }
}

bool mover_is_new(const struct mover *m, const struct move_partition *part, int32_t broker)
{
    for (int32_t i = 0; i < part->replica_count; i++) {
        if (part->replicas[i] == m->plan->brokers[broker].id) {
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
    return BISECT(i, shelf->count, shelf->ranks[i] < rank);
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
    if (m->plan->frees_no_space) {
        m->bytes_max[part->target[at]] -= mover_is_new(m, part, part->target[at]) ? 0 : part->bytes;
        m->bytes_max[to] += mover_is_new(m, part, to) ? 0 : part->bytes;
    }
    unshelve(&m->shelves[part->target[at]], rank);
    part->target[at] = to;
    mover_count(m, part, at, 1);
    mover_shelve(m, to, rank);
}

/* ---- steps ---- */

static void lead(struct mover *m, int32_t rank, int32_t at)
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

bool mover_may_give(const struct mover *m, enum move_measure what, int32_t broker, int32_t rank)
{
    if (!mover_has(m, broker, rank)) {
        return false;
    }
    const struct move_partition *part = mover_ranked(m, rank);
    if (what == MOVE_LEADERS) {
        return part->target[0] == broker;
    }
    /* With a lower replication factor, another replica can be kept instead. */
    int32_t factor = m->plan->replication_factor;
    return m->may_copy || mover_is_new(m, part, broker) ||
           (factor > 0 && factor < part->replica_count);
}

bool mover_may_step(const struct mover *m, struct move_step step, int32_t rank)
{
    if (mover_has(m, step.to, rank) != (step.what == MOVE_LEADERS) ||
        !mover_may_give(m, step.what, step.from, rank)) {
        return false;
    }
    if (step.what == MOVE_LEADERS) {
        return true;
    }
    const struct move_partition *part = mover_ranked(m, rank);
    return mover_fits(m, part, step.to) &&
           (m->racks[step.to] == m->racks[step.from] ||
            mover_in_rack(m, part, step.to, -1) < mover_in_rack(m, part, step.from, -1)) &&
           (m->may_copy || mover_is_new(m, part, step.from) || !mover_is_new(m, part, step.to));
}

void mover_step(struct mover *m, struct move_step step, int32_t rank)
{
    const struct move_partition *part = mover_ranked(m, rank);
    if (step.what == MOVE_LEADERS) {
        lead(m, rank, mover_find(part, step.to));
    } else {
        mover_move(m, rank, mover_find(part, step.from), step.to);
    }
}

int32_t mover_topic_gap(const struct mover *m, struct move_step step, int32_t rank)
{
    const struct move_share *shares = mover_topic(m, mover_ranked(m, rank))->shares;
    return shares == NULL ? 1
                          : shares[step.from].counts[step.what] - shares[step.to].counts[step.what];
}

/* ---- partitions about as large as is wanted ---- */

static int64_t bytes_at(const struct move_walk *walk, int32_t place)
{
    return walk->m->sizes[walk->shelf->ranks[place]];
}

struct move_walk mover_walk(const struct mover *m, const struct move_shelf *shelf, int64_t bytes)
{
    struct move_walk walk = {.m = m, .shelf = shelf, .bytes = bytes};
    int32_t high = walk.shelf->count;
    while (walk.above < high) {
        int32_t middle = walk.above + (high - walk.above) / 2;
        if (bytes_at(&walk, middle) < bytes) {
            walk.above = middle + 1;
        } else {
            high = middle;
        }
    }
    walk.below = walk.above - 1;
    return walk;
}

int32_t mover_walk_next(struct move_walk *walk)
{
    bool has_below = walk->below >= 0;
    bool has_above = walk->above < walk->shelf->count;
    if (!has_below && !has_above) {
        return -1;
    }
    bool goes_down = !has_above || (has_below && walk->bytes - bytes_at(walk, walk->below) <
                                                     bytes_at(walk, walk->above) - walk->bytes);
    return walk->shelf->ranks[goes_down ? walk->below-- : walk->above++];
}
