/* Equal shares: replicas and leaderships go, one by one or in exchange, from the broker that has
 * the most to the one that has the least. A step must make its measure more even and no other one
 * less so; no step of a measure changes those before it, so there is an end. */
#include <stdlib.h>

#include "planner/mover.h"

enum {
    /* Of an exchange: how many are tried as what comes back, and how many for each of them. */
    RETURNS_MAX = 100,
    TRIES_MAX = 20,
    /* Sizes change all the time: they are evened out when they differ by so many times of what
     * is even, so that what is even stays so for a while. */
    BEGIN_AT = 2,
    /* A byte less of difference is worth so many copied ones. */
    COPIES_PER_GAIN = 4,
};

/* What goes from a broker to another one. */
enum thing { REPLICA, LEADERSHIP };

struct pair {
    enum move_measure measure;
    enum thing thing;
    int32_t from;
    int32_t to;
};

struct step {
    int64_t weights[MOVE_MEASURES];
    int64_t copied;
};

static int64_t gap_of(const struct mover *m, const struct pair *pair, enum move_measure measure)
{
    return m->loads[pair->from][measure] - m->loads[pair->to][measure];
}

/* ---- is it a good step? ---- */

static bool does_harm(const struct mover *m, enum move_measure i, int64_t gap, int64_t weight)
{
    return llabs(gap - 2 * weight) > max_i64(llabs(gap), m->tolerance[i]) &&
           llabs(weight) > m->negligible[i];
}

static bool helps(const struct mover *m, const struct pair *pair, const struct step *step)
{
    for (int i = 0; i < MOVE_MEASURES; i++) {
        int64_t gap = gap_of(m, pair, i);
        if (i != (int)pair->measure && does_harm(m, i, gap, step->weights[i])) {
            return false;
        }
    }
    int64_t gap = gap_of(m, pair, pair->measure);
    int64_t gain = gap - llabs(gap - 2 * step->weights[pair->measure]);
    return gain > 0 && (pair->measure != MOVE_BYTES || gain >= step->copied / COPIES_PER_GAIN);
}

/* Can this partition's replica (or leadership) go from one broker to the other? `step` gets what
 * that weighs, and must be zero. */
static bool may_go(const struct mover *m, const struct pair *pair, int32_t rank, struct step *step)
{
    if (mover_has(m, pair->to, rank) != (pair->thing == LEADERSHIP)) {
        return false;
    }
    const struct move_partition *part = mover_ranked(m, rank);
    int32_t at = mover_find(part, pair->from);
    if (at == 0) {
        step->weights[MOVE_LEADERS] = 1;
        step->weights[MOVE_LEADER_BYTES] = part->bytes;
    }
    if (pair->thing == LEADERSHIP) {
        return at == 0;
    }
    step->weights[MOVE_REPLICAS] = 1;
    step->weights[MOVE_BYTES] = part->bytes;
    step->copied = part->bytes;
    return mover_may_leave(m, part, at) && mover_fits(m, part, pair->to) &&
           mover_in_rack(m, part, pair->to, at) <= mover_in_rack(m, part, pair->from, at);
}

static void go(struct mover *m, const struct pair *pair, int32_t rank)
{
    static const unsigned reasons[] = {MOVE_FOR_REPLICAS, MOVE_FOR_BYTES, MOVE_FOR_LEADERS,
                                       MOVE_FOR_LEADER_BYTES};
    struct move_partition *part = mover_ranked(m, rank);
    part->reasons |= reasons[pair->measure];
    if (pair->thing == LEADERSHIP) {
        mover_lead(m, rank, mover_find(part, pair->to));
    } else {
        mover_move(m, rank, mover_find(part, pair->from), pair->to);
    }
}

/* ---- partitions about as large as is wanted ---- */

struct walk {
    const struct mover *m;
    const struct move_shelf *shelf;
    int64_t bytes; /* wanted */
    int32_t below; /* the next place to look at on each side */
    int32_t above;
};

static int64_t bytes_at(const struct walk *walk, int32_t place)
{
    return walk->m->sizes[walk->shelf->ranks[place]];
}

static struct walk walk_from(const struct mover *m, int32_t broker, int64_t bytes)
{
    struct walk walk = {.m = m, .shelf = &m->shelves[broker], .bytes = bytes};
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

/* The next nearest; −1: that were all. */
static int32_t walk_next(struct walk *walk)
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

/* ---- steps ---- */

/* The size that evens out bytes as well as what is counted, or the smallest. */
static int64_t wanted_bytes(const struct mover *m, const struct pair *pair)
{
    enum move_measure sizes = pair->thing == REPLICA ? MOVE_BYTES : MOVE_LEADER_BYTES;
    int64_t gap = gap_of(m, pair, sizes);
    if (pair->measure == sizes) {
        return gap / 2;
    }
    return gap <= m->tolerance[sizes] ? 0 : gap / max_i64(gap_of(m, pair, pair->measure), 1);
}

static bool give(struct mover *m, const struct pair *pair)
{
    struct walk walk = walk_from(m, pair->from, wanted_bytes(m, pair));
    int32_t rank;
    while ((rank = walk_next(&walk)) >= 0) {
        struct step step = {0};
        if (may_go(m, pair, rank, &step) && helps(m, pair, &step)) {
            go(m, pair, rank);
            return true;
        }
    }
    return false;
}

/* What goes when this comes back; −1: nothing that helps. */
static int32_t find_for(const struct mover *m, const struct pair *pair, int32_t returned,
                        const struct step *back)
{
    int64_t bytes = m->sizes[returned] + gap_of(m, pair, pair->measure) / 2;
    struct walk walk = walk_from(m, pair->from, bytes);
    int32_t rank;
    int tries = 0;
    while (tries < TRIES_MAX && (rank = walk_next(&walk)) >= 0) {
        struct step step = {0};
        if (!may_go(m, pair, rank, &step)) {
            continue;
        }
        for (int i = 0; i < MOVE_MEASURES; i++) {
            step.weights[i] -= back->weights[i];
        }
        step.copied += back->copied;
        if (helps(m, pair, &step)) {
            return rank;
        }
        tries++;
    }
    return -1;
}

/* Something large for something small, as the numbers are even. */
static bool exchange(struct mover *m, const struct pair *pair)
{
    const struct pair reverse = {pair->measure, pair->thing, pair->to, pair->from};
    const struct move_shelf *shelf = &m->shelves[pair->to];
    int tries = 0;
    for (int32_t i = 0; i < shelf->count && tries < RETURNS_MAX; i++) {
        int32_t returned = shelf->ranks[i];
        struct step back = {0};
        if (!may_go(m, &reverse, returned, &back)) {
            continue;
        }
        int32_t rank = find_for(m, pair, returned, &back);
        if (rank >= 0) {
            go(m, pair, rank);
            go(m, &reverse, returned);
            return true;
        }
        tries++;
    }
    return false;
}

/* ---- pairs of brokers ---- */

/* The two that differ most and are not stuck; false: all that are not are even. */
static bool widest(const struct mover *m, const bool *stuck, struct pair *pair)
{
    int32_t count = mover_open(m);
    int64_t best = m->tolerance[pair->measure];
    int64_t lowest = INT64_MAX;
    bool found = false;
    for (int32_t i = 0; i < count; i++) {
        lowest = min_i64(lowest, m->loads[i][pair->measure]);
    }
    for (int32_t from = 0; from < count; from++) {
        int64_t load = m->loads[from][pair->measure];
        for (int32_t to = 0; to < count && load - lowest > best; to++) {
            int64_t gap = load - m->loads[to][pair->measure];
            if (gap > best && !stuck[from * count + to]) {
                best = gap;
                pair->from = from;
                pair->to = to;
                found = true;
            }
        }
    }
    return found;
}

static bool level(struct mover *m, enum move_measure measure, bool *stuck)
{
    int32_t count = mover_open(m);
    bool is_size = measure == MOVE_BYTES || measure == MOVE_LEADER_BYTES;
    struct pair pair = {.measure = measure, .thing = measure < MOVE_LEADERS ? REPLICA : LEADERSHIP};
    bool has_changed = false;
    memset(stuck, 0, (size_t)count * (size_t)count);
    int64_t ignored = max_i64(BEGIN_AT * m->tolerance[measure], m->plan->ignored_bytes);
    if (!widest(m, stuck, &pair) || (is_size && gap_of(m, &pair, measure) <= ignored)) {
        return false;
    }
    while (widest(m, stuck, &pair)) {
        if (give(m, &pair) || (is_size && exchange(m, &pair))) {
            has_changed = true;
        } else {
            stuck[pair.from * count + pair.to] = true;
        }
    }
    return has_changed;
}

void mover_level(struct mover *m)
{
    size_t count = (size_t)mover_open(m);
    bool *stuck = ARENA_ARRAY(m->arena, count * count + 1, bool);
    bool has_changed = true;
    while (has_changed) {
        has_changed = false;
        for (int i = 0; i < MOVE_MEASURES; i++) {
            has_changed = level(m, i, stuck) || has_changed;
        }
    }
}
