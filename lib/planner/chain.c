/* A breadth-first search for a chain of steps; see chain.h. */
#include "planner/chain.h"

enum {
    /* With more partitions, every step for the total of replicas must keep its topic even by
     * itself. Relays through a topic cost the most time, and gain a few percent between racks. */
    LARGE = 5000,
    WINDOW = 128, /* partitions of each broker in a narrow search */
};

/* A broker that has received a partition, and passes another one on. */
struct move_chain_node {
    int32_t broker;
    int32_t rank;   /* what it has received */
    int32_t parent; /* from which node; node 0 starts the chain */
    /* For the totals, a topic must stay as even. So the chain keeps to `topic` until it reaches a
     * broker whose count is `below` that of the first to give. NULL: the chain may end here. */
    int32_t below;
    const struct move_topic *topic;
};

static void push(struct move_chain *c, struct move_chain_node node)
{
    if (c->queue_count == c->queue_capacity) {
        c->queue_capacity = 2 * c->queue_capacity + mover_open(c->m);
        struct move_chain_node *queue =
            ARENA_ARRAY(c->m->arena, (size_t)c->queue_capacity, struct move_chain_node);
        if (c->queue_count > 0) {
            memcpy(queue, c->queue, (size_t)c->queue_count * sizeof *queue);
        }
        c->queue = queue;
    }
    c->queue[c->queue_count++] = node;
    if (node.topic != NULL) {
        node.topic->shares[node.broker].searched_below = node.below;
    } else {
        c->reached[node.broker] = true;
    }
}

/* Takes all steps up to a node, or none. Each was checked alone, but two may need the same space
 * or the same rack. */
static bool apply(struct move_chain *c, const struct move_chain_node *last)
{
    const struct move_chain_node *end = last;
    for (; end != c->queue; end = &c->queue[end->parent]) {
        struct move_step step = {c->what, c->queue[end->parent].broker, end->broker};
        if (!mover_may_step(c->m, step, end->rank)) {
            break;
        }
        mover_step(c->m, step, end->rank);
    }
    if (end == c->queue) {
        for (; last != end; last = &c->queue[last->parent]) {
            mover_ranked(c->m, last->rank)->reasons |= move_chain_reason(c);
        }
        return true;
    }
    while (end != last) { /* undoes them, the latest first */
        const struct move_chain_node *child = last;
        while (&c->queue[child->parent] != end) {
            child = &c->queue[child->parent];
        }
        mover_step(c->m, (struct move_step){c->what, child->broker, end->broker}, child->rank);
        end = child;
    }
    return false;
}

/* Queues the brokers to which a node can give the partition. Returns whether a chain was applied.
 */
static bool offer(struct move_chain *c, int32_t parent, int32_t rank, int64_t load_max)
{
    const struct move_chain_node from = c->queue[parent];
    const struct move_partition *part = mover_ranked(c->m, rank);
    const struct move_topic *topic = mover_topic(c->m, part);
    const struct move_share *shares = c->topic == NULL ? topic->shares : NULL;
    int32_t below =
        shares != NULL && from.topic == NULL ? shares[from.broker].counts[c->what] : from.below;
    int32_t open = mover_open(c->m);
    bool may_relay = !c->is_narrow && (c->what == MOVE_LEADERS || c->m->movable_count <= LARGE);
    for (int32_t i = 0; i < (c->what == MOVE_LEADERS ? part->target_count : open); i++) {
        int32_t to = c->what == MOVE_LEADERS ? part->target[i] : i;
        struct move_step step = {c->what, from.broker, to};
        if (to >= open || !mover_connects(c->m, step)) {
            continue;
        }
        bool may_keep = !c->reached[to] && (shares == NULL || shares[to].counts[c->what] < below);
        bool may_pass = may_relay && shares != NULL && shares[to].counts[c->what] > 0 &&
                        shares[to].searched_below < below;
        if (!(may_keep || may_pass) || !mover_may_step(c->m, step, rank)) {
            continue;
        }
        struct move_chain_node keeper = {.broker = to, .rank = rank, .parent = parent};
        if (may_keep && move_chain_load(c, to) > load_max) {
            push(c, keeper);
        } else if (may_keep && apply(c, &keeper)) {
            return true;
        }
        if (may_pass) {
            push(c, (struct move_chain_node){to, rank, parent, below, topic});
        }
    }
    return false;
}

static bool expand(struct move_chain *c, int32_t index, int64_t load_max)
{
    const struct move_chain_node node = c->queue[index];
    const struct move_topic *topic = c->topic != NULL ? c->topic : node.topic;
    const struct move_shelf *shelf = topic != NULL ? &topic->movable : &c->m->shelves[node.broker];
    int32_t first = c->is_narrow ? c->window : 0;
    int64_t end = c->is_narrow ? min_i64(first + WINDOW, shelf->count) : shelf->count;
    for (int32_t i = first; i < end; i++) {
        int32_t rank = shelf->ranks[i];
        if (mover_may_give(c->m, c->what, node.broker, rank) && offer(c, index, rank, load_max)) {
            return true;
        }
    }
    return false;
}

static bool search(struct move_chain *c, int32_t from, int64_t load_max)
{
    memset(c->reached, 0, (size_t)mover_open(c->m) * sizeof *c->reached);
    c->queue_count = 0;
    push(c, (struct move_chain_node){.broker = from});
    bool is_found = false;
    for (int32_t i = 0; i < c->queue_count && !is_found; i++) {
        is_found = expand(c, i, load_max);
    }
    for (int32_t i = 0; i < c->queue_count; i++) {
        if (c->queue[i].topic != NULL) {
            c->queue[i].topic->shares[c->queue[i].broker].searched_below = 0;
        }
    }
    return is_found;
}

/* A large cluster needs many chains, so a full search for each would take quadratic time. Narrow
 * searches come first. Their window moves from the small partitions to the large ones, and stays
 * where it has chains. */
bool move_chain_shift(struct move_chain *c, int32_t from, int64_t load_max)
{
    int32_t count = c->topic != NULL ? c->topic->movable.count : c->m->shelves[from].count;
    c->is_narrow = c->m->movable_count > LARGE && count > WINDOW;
    for (; c->is_narrow && c->window < count; c->window += WINDOW) {
        if (search(c, from, load_max)) {
            return true;
        }
    }
    c->window = 0;
    c->is_narrow = false;
    return search(c, from, load_max);
}
