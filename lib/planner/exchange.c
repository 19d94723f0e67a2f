/* A bounded search for exchanges between the brokers that differ most; see exchange.h. */
#include "planner/exchange.h"

#include <stdlib.h>

enum {
    /* How many replicas are tried as the one that comes back, and how many for each of them. */
    RETURNS_MAX = 100,
    TRIES_MAX = 100,
    NOTHING = -1, /* in place of a rank */
    /* Sizes change all the time: they are evened out when they differ by so many times of what
     * is even, so that what is even stays so for a while. */
    BEGIN_AT = 2,
    /* A byte less of difference is worth so many copied ones. */
    COPIES_PER_GAIN = 4,
};

struct pair {
    enum move_measure measure;
    int32_t from;
    int32_t to;
};

static int64_t gap_of(const struct mover *m, const struct pair *pair, enum move_measure measure)
{
    return m->loads[pair->from][measure] - m->loads[pair->to][measure];
}

static struct move_step forth(const struct pair *pair, enum move_measure what)
{
    return (struct move_step){what, pair->from, pair->to};
}

static struct move_step back(const struct pair *pair, enum move_measure what)
{
    return (struct move_step){what, pair->to, pair->from};
}

/* ---- is it a good exchange? ---- */

/* What a broker's replica adds to its load. */
static int64_t weight_of(const struct mover *m, enum move_measure measure, int32_t broker,
                         int32_t rank)
{
    if (rank == NOTHING) {
        return 0;
    }
    if (measure == MOVE_BYTES) {
        return m->sizes[rank];
    }
    return measure == MOVE_REPLICAS || mover_ranked(m, rank)->target[0] == broker;
}

/* Does a count stay as even, in total and in both topics? */
static bool keeps_even(const struct mover *m, const struct pair *pair, enum move_measure what,
                       int32_t given, int32_t returned)
{
    bool goes = weight_of(m, what, pair->from, given) > 0;
    bool comes = weight_of(m, what, pair->to, returned) > 0;
    if (goes && comes &&
        mover_topic(m, mover_ranked(m, given)) == mover_topic(m, mover_ranked(m, returned))) {
        return true;
    }
    return (goes == comes || (goes - comes) * gap_of(m, pair, what) > 0) &&
           (!goes || mover_topic_gap(m, forth(pair, what), given) > 0) &&
           (!comes || mover_topic_gap(m, back(pair, what), returned) > 0);
}

static bool helps(const struct mover *m, const struct pair *pair, int32_t given, int32_t returned)
{
    int64_t goes = weight_of(m, pair->measure, pair->from, given);
    int64_t comes = weight_of(m, pair->measure, pair->to, returned);
    int64_t gap = gap_of(m, pair, pair->measure);
    int64_t gain = gap - llabs(gap - 2 * (goes - comes));
    return gain > 0 && (pair->measure != MOVE_BYTES || gain >= (goes + comes) / COPIES_PER_GAIN) &&
           keeps_even(m, pair, MOVE_REPLICAS, given, returned) &&
           keeps_even(m, pair, MOVE_LEADERS, given, returned);
}

/* ---- exchanges ---- */

static void go(struct mover *m, const struct pair *pair, struct move_step step, int32_t rank)
{
    if (rank != NOTHING) {
        mover_step(m, step, rank);
        mover_ranked(m, rank)->reasons |=
            pair->measure == MOVE_BYTES ? MOVE_FOR_BYTES : MOVE_FOR_LEADERS;
    }
}

/* Gives one of the shelf's partitions for `returned`, if that helps. */
static bool give_for(struct mover *m, const struct pair *pair, const struct move_shelf *shelf,
                     int32_t returned)
{
    int64_t bytes = weight_of(m, MOVE_BYTES, pair->to, returned) +
                    (pair->measure == MOVE_BYTES ? gap_of(m, pair, MOVE_BYTES) / 2 : 0);
    struct move_walk walk = mover_walk(m, shelf, bytes);
    for (int32_t tries = 0, rank; tries < TRIES_MAX && (rank = mover_walk_next(&walk)) >= 0;) {
        if (!mover_has(m, pair->from, rank)) {
            continue;
        }
        if (helps(m, pair, rank, returned) && mover_may_step(m, forth(pair, MOVE_REPLICAS), rank)) {
            go(m, pair, forth(pair, MOVE_REPLICAS), rank);
            go(m, pair, back(pair, MOVE_REPLICAS), returned);
            return true;
        }
        tries++;
    }
    return false;
}

static bool exchange(struct mover *m, const struct pair *pair)
{
    const struct move_shelf *offered = &m->shelves[pair->from];
    const struct move_shelf *shelf = &m->shelves[pair->to];
    if (give_for(m, pair, offered, NOTHING)) {
        return true;
    }
    for (int32_t i = 0, tries = 0; i < shelf->count && tries < RETURNS_MAX; i++) {
        int32_t returned = shelf->ranks[i];
        const struct move_partition *part = mover_ranked(m, returned);
        if ((pair->measure == MOVE_LEADERS && part->target[0] == pair->to) ||
            !mover_may_step(m, back(pair, MOVE_REPLICAS), returned)) {
            continue;
        }
        /* Only a topic's remainder can be exchanged for a replica of another topic. */
        bool is_remainder = mover_topic_gap(m, back(pair, MOVE_REPLICAS), returned) > 0;
        const struct move_shelf *siblings = &mover_topic(m, part)->movable;
        int64_t gain_max = m->sizes[siblings->ranks[siblings->count - 1]] - part->bytes;
        bool may_gain = pair->measure != MOVE_BYTES || gain_max > part->bytes / COPIES_PER_GAIN;
        if ((is_remainder && give_for(m, pair, offered, returned)) ||
            (may_gain && give_for(m, pair, siblings, returned))) {
            return true;
        }
        tries += is_remainder || may_gain;
    }
    return false;
}

/* ---- pairs of brokers ---- */

/* The two that differ most and are not stuck; false: all that are not are even. */
static bool widest(const struct mover *m, const bool *stuck, struct pair *pair)
{
    int32_t count = mover_open(m);
    int64_t best = pair->measure == MOVE_BYTES ? m->even_bytes : 1;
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

bool move_exchange_level(struct mover *m, enum move_measure measure, bool *stuck)
{
    int32_t count = mover_open(m);
    struct pair pair = {.measure = measure};
    m->may_copy = !m->plan->only_needed;
    bool has_changed = false;
    memset(stuck, 0, (size_t)count * (size_t)count);
    int64_t ignored = max_i64(BEGIN_AT * m->even_bytes, m->plan->ignored_bytes);
    if (!widest(m, stuck, &pair) ||
        (measure == MOVE_BYTES && gap_of(m, &pair, measure) <= ignored)) {
        return false;
    }
    for (int32_t i = 0; i < count * count; i++) {
        stuck[i] = !mover_connects(m, (struct move_step){MOVE_REPLICAS, i / count, i % count});
    }
    while (!move_is_interrupted(m->plan->interrupt) && widest(m, stuck, &pair)) {
        if (exchange(m, &pair)) {
            has_changed = true;
        } else {
            stuck[pair.from * count + pair.to] = true;
        }
    }
    return has_changed;
}
