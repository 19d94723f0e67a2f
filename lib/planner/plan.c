/* Plans of moves: which replicas must leave, and where they go; see plan.h. */
#include "planner/plan.h"

#include <stdlib.h>

#include "base/grow.h"
#include "planner/counts.h"
#include "planner/exchange.h"
#include "base/search.h"

enum {
    EVEN_PART = 10,           /* brokers are even that differ by a tenth of what they have */
    EVEN_BYTES = 1024 * 1024, /* or by this */
    SHARE = 1024,             /* a broker's equal share of something, in a sum of shares */
};

static int32_t place_of(const struct move_plan *plan, int32_t id)
{
    for (int32_t i = 0; i < plan->broker_count; i++) {
        if (plan->brokers[i].id == id) {
            return i;
        }
    }
    return -1;
}

/* ---- what there is ---- */

/* If all are in one rack, or none is in any, each broker is one. */
static void number_racks(struct mover *m)
{
    const struct move_broker *brokers = m->plan->brokers;
    bool has_several = false;
    for (int32_t i = 1; i < m->plan->broker_count; i++) {
        has_several = has_several || !slice_eq(brokers[i].rack, brokers[0].rack);
    }
    for (int32_t i = 0; i < m->plan->broker_count; i++) {
        m->racks[i] = i;
        for (int32_t k = 0; has_several && k < i && m->racks[i] == i; k++) {
            if (slice_eq(brokers[i].rack, brokers[k].rack)) {
                m->racks[i] = m->racks[k];
            }
        }
    }
}

struct sized {
    int64_t bytes;
    int32_t index;
};

static int compare_sizes(const void *a, const void *b)
{
    const struct sized *x = a;
    const struct sized *y = b;
    return x->bytes != y->bytes ? (x->bytes < y->bytes ? -1 : 1) : x->index - y->index;
}

static void order_by_size(struct mover *m)
{
    const struct move_plan *plan = m->plan;
    struct sized *order = ARENA_ARRAY(m->arena, (size_t)plan->partition_count + 1, struct sized);
    for (int32_t i = 0; i < plan->partition_count; i++) {
        if (!plan->partitions[i].is_fixed) {
            order[m->movable_count++] = (struct sized){plan->partitions[i].bytes, i};
        }
    }
    qsort(order, (size_t)m->movable_count, sizeof *order, compare_sizes);
    size_t count = (size_t)m->movable_count;
    m->by_size = ARENA_ARRAY(m->arena, count + 1, int32_t);
    m->sizes = ARENA_ARRAY(m->arena, count + 1, int64_t);
    for (size_t i = 0; i < count; i++) {
        m->by_size[i] = order[i].index;
        m->sizes[i] = order[i].bytes;
    }
    for (int32_t i = 0; i < plan->broker_count; i++) {
        m->shelves[i].has = ARENA_ARRAY(m->arena, count / 64 + 1, uint64_t);
    }
}

static void group_by_topic(struct mover *m)
{
    const struct move_partition *parts = m->plan->partitions;
    int32_t count = m->plan->partition_count;
    int32_t *ranks = ARENA_ARRAY(m->arena, (size_t)count + 1, int32_t);
    m->topic_of = ARENA_ARRAY(m->arena, (size_t)count + 1, int32_t);
    m->topics = ARENA_ARRAY(m->arena, (size_t)count + 1, struct move_topic);
    for (int32_t first = 0, end = 0; first < count; first = end) {
        int64_t bytes = 0;
        do {
            bytes += parts[end].bytes;
            m->topic_of[end++] = m->topic_count;
        } while (end < count && slice_eq(parts[end].topic, parts[first].topic));
        struct move_topic *topic = &m->topics[m->topic_count++];
        topic->movable.ranks = ranks + first;
        topic->mean_bytes = bytes / (end - first);
        if (end - first > 1) {
            topic->shares =
                ARENA_ARRAY(m->arena, (size_t)m->plan->broker_count + 1, struct move_share);
        }
    }
    for (int32_t rank = 0; rank < m->movable_count; rank++) {
        struct move_shelf *movable = &mover_topic(m, mover_ranked(m, rank))->movable;
        movable->ranks[movable->count++] = rank;
    }
}

static int32_t wanted_count(const struct move_plan *plan, const struct move_partition *part)
{
    return plan->replication_factor > 0 && !part->is_fixed ? plan->replication_factor
                                                           : part->replica_count;
}

/* What brokers have in the end, all together, says what is even. */
static void measure(struct mover *m)
{
    int64_t open = max_i64(mover_open(m), 1);
    int64_t sums[MOVE_MEASURES] = {0};
    for (int32_t i = 0; i < m->plan->partition_count; i++) {
        const struct move_partition *part = &m->plan->partitions[i];
        int32_t wanted = wanted_count(m->plan, part);
        sums[MOVE_REPLICAS] += wanted;
        sums[MOVE_BYTES] += wanted * part->bytes;
    }
    m->usual_replicas = sums[MOVE_REPLICAS] / open + 1;
    m->usual_bytes = sums[MOVE_BYTES] / open + 1;
    m->even_bytes = max_i64(sums[MOVE_BYTES] / open / EVEN_PART, EVEN_BYTES);
}

/* ---- which replicas stay ---- */

/* Of replicas that are too many, those go that share a rack with others, then those at the end. */
static void drop_surplus(const struct mover *m, struct move_partition *part, int32_t wanted)
{
    while (part->target_count > wanted) {
        int32_t worst = part->target_count - 1;
        int32_t worst_rack = -1;
        for (int32_t i = part->target_count - 1; i >= 0; i--) {
            int32_t rack = mover_in_rack(m, part, part->target[i], i);
            if (rack > worst_rack) {
                worst = i;
                worst_rack = rack;
            }
        }
        memmove(part->target + worst, part->target + worst + 1,
                (size_t)(part->target_count - worst - 1) * sizeof *part->target);
        part->target_count--;
    }
}

static void keep(struct mover *m, struct move_partition *part)
{
    int32_t wanted = wanted_count(m->plan, part);
    part->target_count = 0;
    for (int32_t i = 0; i < part->replica_count; i++) {
        int32_t broker = place_of(m->plan, part->replicas[i]);
        if (broker >= 0 && mover_find(part, broker) < 0 && !mover_has_lost(m, part, broker)) {
            part->target[part->target_count++] = broker;
        }
    }
    if (!part->is_fixed) {
        drop_surplus(m, part, wanted);
        part->reasons =
            part->target_count < wanted || wanted != part->replica_count ? MOVE_FOR_BROKER : 0;
    }
    for (int32_t i = 0; i < part->target_count; i++) {
        mover_count(m, part, i, 1);
    }
}

/* ---- where the others go ---- */

/* How full a broker is: of replicas and of bytes, each in equal shares. */
static int64_t fullness(const struct mover *m, int32_t broker)
{
    const int64_t *load = m->loads[broker];
    return load[MOVE_REPLICAS] * SHARE / m->usual_replicas +
           load[MOVE_BYTES] / m->usual_bytes * SHARE +
           load[MOVE_BYTES] % m->usual_bytes / (m->usual_bytes / SHARE + 1);
}

static bool has_less(const struct mover *m, const struct move_topic *topic, int32_t a, int32_t b)
{
    const struct move_share *shares = topic->shares;
    int32_t gap =
        shares == NULL ? 0 : shares[a].counts[MOVE_REPLICAS] - shares[b].counts[MOVE_REPLICAS];
    return gap != 0 ? gap < 0 : fullness(m, a) < fullness(m, b);
}

/* Returns the fraction of its spare bytes that a broker would use with a replica, or -1 if it
 * cannot take it. By equal bytes, a small disk would fill beside a large one. */
static double overflow(const struct mover *m, const struct move_partition *part, int32_t broker,
                       bool uses_spare)
{
    if (mover_fits(m, part, broker)) {
        return 0;
    }
    int64_t bytes = m->loads[broker][MOVE_BYTES] + part->bytes - m->bytes_max[broker];
    int64_t spare = m->plan->spaces[broker].spare_bytes;
    bool can_take = uses_spare && bytes <= spare && !mover_has_lost(m, part, broker);
    return can_take ? (double)bytes / (double)spare : -1;
}

/* Returns the broker that may have the replica that is at `but`, or one more (−1): the one with the
 * fewest others in its rack, then the one that needs the least of its spare bytes, then the one
 * with the least of the topic, then the least full. */
static int32_t choose(const struct mover *m, const struct move_partition *part, int32_t but)
{
    int32_t best = -1;
    int32_t best_rack = 0;
    double best_over = 0;
    for (int32_t i = 0; i < mover_open(m); i++) {
        double over = mover_find(part, i) >= 0 ? -1 : overflow(m, part, i, but < 0);
        if (over < 0) {
            continue;
        }
        int32_t rack = mover_in_rack(m, part, i, but);
        int order = rack != best_rack ? rack - best_rack : (over > best_over) - (over < best_over);
        if (best < 0 || order < 0 || (order == 0 && has_less(m, mover_topic(m, part), i, best))) {
            best = i;
            best_rack = rack;
            best_over = over;
        }
    }
    return best;
}

static void fill(struct mover *m, struct move_partition *part)
{
    while (part->target_count < wanted_count(m->plan, part)) {
        int32_t broker = choose(m, part, -1);
        if (broker < 0) {
            ASSERT(m->plan->spaces != NULL); /* check() */
            return;
        }
        part->target[part->target_count++] = broker;
        mover_count(m, part, part->target_count - 1, 1);
    }
}

/* Replicas leave racks that others of the partition are in, if there is a rack with fewer. */
static bool part_racks(struct mover *m, int32_t rank)
{
    bool has_changed = false;
    struct move_partition *part = mover_ranked(m, rank);
    for (int32_t at = part->target_count - 1; at >= 0; at--) {
        int32_t now = part->target[at];
        int32_t shared = mover_in_rack(m, part, now, at);
        bool may_leave = !m->plan->only_needed || mover_is_new(m, part, now);
        int32_t better = shared > 0 && now < mover_open(m) && may_leave ? choose(m, part, at) : -1;
        if (better >= 0 && mover_in_rack(m, part, better, at) < shared) {
            mover_move(m, rank, at, better);
            part->reasons |= MOVE_FOR_RACK;
            has_changed = true;
        }
    }
    return has_changed;
}

static bool is_once_in_every_rack(const struct mover *m)
{
    int32_t racks = 0;
    for (int32_t i = 0; i < m->plan->broker_count; i++) {
        racks += m->racks[i] == i;
    }
    for (int32_t rank = 0; rank < m->movable_count; rank++) {
        const struct move_partition *part = mover_ranked(m, rank);
        for (int32_t at = 0; at < part->target_count; at++) {
            if (part->target_count != racks || mover_in_rack(m, part, part->target[at], at) > 0) {
                return false;
            }
        }
    }
    return true;
}

/* ---- disks ---- */

static void limit_bytes(struct mover *m)
{
    m->bytes_max = ARENA_ARRAY(m->arena, (size_t)m->plan->broker_count + 1, int64_t);
    for (int32_t i = 0; m->plan->spaces != NULL && i < m->plan->broker_count; i++) {
        m->bytes_max[i] = m->loads[i][MOVE_BYTES] + m->plan->spaces[i].free_bytes;
    }
}

static bool is_on_full_disk(const struct move_partition *part, int32_t id)
{
    for (int32_t i = 0; i < part->replica_count; i++) {
        if (part->replicas[i] == id) {
            return (part->on_full_disk >> i & 1) != 0;
        }
    }
    return false;
}

/* Gives the broker's replica to one with space, in a rack that is no worse; returns its bytes. */
static int64_t shed(struct mover *m, int32_t broker, int32_t rank)
{
    struct move_partition *part = mover_ranked(m, rank);
    if (!mover_has(m, broker, rank) || part->bytes == 0 ||
        !is_on_full_disk(part, m->plan->brokers[broker].id)) {
        return 0;
    }
    int32_t at = mover_find(part, broker);
    int32_t to = choose(m, part, at);
    if (to < 0 || mover_in_rack(m, part, to, at) > mover_in_rack(m, part, broker, at)) {
        return 0;
    }
    mover_move(m, rank, at, to);
    part->reasons |= MOVE_FOR_SPACE;
    return part->bytes;
}

/* Few moves, and few bytes beyond the excess: the largest replicas that are within it, until one
 * replica can cover the rest. */
static void relieve(struct mover *m, int32_t broker)
{
    int64_t excess = m->plan->spaces[broker].excess_bytes;
    int32_t above = m->movable_count; /* the first rank that covers the excess */
    for (int32_t next = m->movable_count - 1; excess > 0; next--) {
        int32_t tried = above;
        while (above > 0 && m->sizes[above - 1] >= excess) {
            above--;
        }
        for (int32_t rank = above; rank < tried && excess > 0; rank++) {
            excess -= shed(m, broker, rank);
        }
        next = (int32_t)min_i64(next, above - 1);
        if (next < 0 || excess <= 0) {
            return;
        }
        excess -= shed(m, broker, next);
    }
}

/* ---- the plan ---- */

/* A broker that is closed keeps replicas, but takes none. */
bool move_plan_has_room(const struct move_plan *plan, const struct move_partition *part,
                        int32_t *brokers)
{
    int32_t open = plan->broker_count - plan->closed_count;
    *brokers = open;
    for (int32_t i = 0; i < part->replica_count; i++) {
        *brokers += place_of(plan, part->replicas[i]) >= open;
    }
    return part->is_fixed || wanted_count(plan, part) <= *brokers;
}

static enum err check(const struct move_plan *plan, struct buf *why)
{
    for (int32_t i = 0; plan->spaces == NULL && i < plan->partition_count; i++) {
        const struct move_partition *part = &plan->partitions[i];
        int32_t brokers;
        if (!move_plan_has_room(plan, part, &brokers)) {
            buf_printf(why,
                       "%.*s-%" PRId32 " shall have %" PRId32
                       " replicas, and there are only %" PRId32 " brokers for them",
                       SLICE_ARG(part->topic), part->partition, wanted_count(plan, part), brokers);
            return ERR_INVALID_REQUEST;
        }
    }
    return ERR_NONE;
}

void move_plan_add(struct move_plan *plan, const struct move_partition *partition,
                   struct arena *arena)
{
    plan->partitions = GROW(arena, plan->partitions, plan->partition_count);
    plan->partitions[plan->partition_count++] = *partition;
}

/* Each step makes one measure more even and no earlier one less so, so this ends. A step can
 * enable one of an earlier measure, for example by freeing space. The last round changes nothing,
 * and so neither does the next plan. */
static void level(struct mover *m)
{
    struct move_counts *counts = move_counts_new(m);
    bool *stuck = ARENA_ARRAY(m->arena, (size_t)mover_open(m) * (size_t)mover_open(m) + 1, bool);
    for (bool has_changed = true; has_changed;) {
        has_changed = false;
        for (int32_t rank = m->movable_count - 1; rank >= 0; rank--) {
            has_changed |= part_racks(m, rank);
        }
        m->keeps_racks = is_once_in_every_rack(m);
        has_changed |= move_counts_level(counts);
        has_changed |= move_exchange_level(m, MOVE_LEADERS, stuck);
        has_changed |= move_exchange_level(m, MOVE_BYTES, stuck);
    }
}

static void answer(const struct mover *m, struct move_partition *part)
{
    for (int32_t i = 0; i < part->target_count; i++) {
        part->target[i] = m->plan->brokers[part->target[i]].id;
    }
    /* Steps that undo each other may have reordered the followers, which is not worth a move. */
    bool is_same = part->target_count == part->replica_count && part->target_count > 0 &&
                   part->target[0] == part->replicas[0] && move_plan_copies(part) == 0;
    if (part->is_fixed || is_same) {
        part->reasons = 0;
        part->target_count = part->replica_count;
        memcpy(part->target, part->replicas, (size_t)part->replica_count * sizeof *part->target);
    }
}

enum err move_plan_make(struct move_plan *plan, struct arena *arena, struct buf *why)
{
    TRY(check(plan, why));
    size_t brokers = (size_t)plan->broker_count + 1;
    struct mover m = {.plan = plan,
                      .arena = arena,
                      .loads = arena_array(arena, brokers, sizeof *m.loads),
                      .racks = ARENA_ARRAY(arena, brokers, int32_t),
                      .shelves = ARENA_ARRAY(arena, brokers, struct move_shelf)};
    number_racks(&m);
    order_by_size(&m);
    group_by_topic(&m);
    measure(&m);
    for (int32_t i = 0; i < plan->partition_count; i++) {
        struct move_partition *part = &plan->partitions[i];
        size_t room = (size_t)max_i64(part->replica_count, plan->replication_factor) + 1;
        part->target = ARENA_ARRAY(arena, room, int32_t);
        keep(&m, part);
    }
    limit_bytes(&m);
    for (int32_t rank = m.movable_count - 1; rank >= 0; rank--) { /* the largest first */
        fill(&m, mover_ranked(&m, rank));
    }
    for (int32_t rank = 0; rank < m.movable_count; rank++) {
        const struct move_partition *part = mover_ranked(&m, rank);
        for (int32_t i = 0; i < part->target_count; i++) {
            mover_shelve(&m, part->target[i], rank);
        }
    }
    for (int32_t i = 0; plan->spaces != NULL && i < plan->broker_count; i++) {
        relieve(&m, i);
    }
    level(&m);
    for (int32_t i = 0; i < plan->partition_count; i++) {
        answer(&m, &plan->partitions[i]);
    }
    return ERR_NONE;
}

int32_t move_plan_copies(const struct move_partition *part)
{
    int32_t copies = 0;
    for (int32_t i = 0; i < part->target_count; i++) {
        copies += !ids_contain(part->replicas, part->replica_count, part->target[i]);
    }
    return copies;
}

bool move_plan_changes(const struct move_partition *part)
{
    return part->target_count != part->replica_count ||
           memcmp(part->target, part->replicas,
                  (size_t)part->target_count * sizeof *part->target) != 0;
}

void move_plan_put_reasons(unsigned reasons, struct buf *out)
{
    static const char *const words[] = {"broker", "rack", "replicas", "bytes", "leaders", "space"};
    bool is_first = true;
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if ((reasons & (1U << i)) != 0) {
            buf_printf(out, "%s%s", is_first ? "" : ", ", words[i]);
            is_first = false;
        }
    }
}
