/* The uniform assignor: everybody gets as many partitions as his subscription allows to share
 * evenly, and keeps what he had as far as that goes, the lowest first. */
#include <stdlib.h>

#include "broker/group/consumer/consumer.h"
#include "base/search.h"

enum { NOBODY = -1 };

struct slot {
    size_t topic;
    int32_t index;
    int32_t owner; /* a member, or NOBODY */
};

struct uniform {
    struct arena arena;
    struct consumer_subscriber *members;
    size_t count;
    size_t *load; /* partitions of each member */
    struct group_known_topic *topics;
    size_t topics_count;
    int32_t **readers; /* of each topic: members */
    size_t *readers_count;
    struct slot *slots; /* all partitions, topic by topic */
    size_t slots_count;
};

/* A member's topics are a subsequence of all topics. */
static void find_readers(struct uniform *u)
{
    size_t *next = ARENA_ARRAY(&u->arena, u->count, size_t);
    for (size_t t = 0; t < u->topics_count; t++) {
        u->readers[t] = ARENA_ARRAY(&u->arena, u->count, int32_t);
        for (size_t i = 0; i < u->count; i++) {
            const struct consumer_subscriber *m = &u->members[i];
            if (next[i] < m->topics_count && uuid_eq(m->topics[next[i]].id, u->topics[t].id)) {
                u->readers[t][u->readers_count[t]++] = (int32_t)i;
                next[i]++;
            }
        }
    }
}

static void init(struct uniform *u, struct consumer_subscriber *members, size_t count,
                 struct group_resolved topics)
{
    *u = (struct uniform){
        .members = members, .count = count, .topics = topics.at, .topics_count = topics.count};
    u->load = ARENA_ARRAY(&u->arena, count, size_t);
    u->readers = ARENA_ARRAY(&u->arena, u->topics_count, int32_t *);
    u->readers_count = ARENA_ARRAY(&u->arena, u->topics_count, size_t);
    for (size_t t = 0; t < u->topics_count; t++) {
        u->slots_count += (size_t)u->topics[t].partitions;
    }
    u->slots = ARENA_ARRAY(&u->arena, u->slots_count, struct slot);
    size_t at = 0;
    for (size_t t = 0; t < u->topics_count; t++) {
        for (int32_t p = 0; p < u->topics[t].partitions; p++) {
            u->slots[at++] = (struct slot){t, p, NOBODY};
        }
    }
}

static int slot_cmp(const struct uniform *u, const struct slot *slot,
                    const struct group_partition *p)
{
    struct group_partition own = {u->topics[slot->topic].id, slot->index};
    return group_partition_cmp(&own, p);
}

static struct slot *find_slot(const struct uniform *u, const struct group_partition *p)
{
    size_t at = BISECT(i, u->slots_count, slot_cmp(u, &u->slots[i], p) < 0);
    return at < u->slots_count && slot_cmp(u, &u->slots[at], p) == 0 ? &u->slots[at] : NULL;
}

/* What a member had and still reads stays with it, for now. */
static void keep(struct uniform *u)
{
    for (size_t i = 0; i < u->count; i++) {
        const struct group_set *before = u->members[i].before;
        for (size_t k = 0; k < before->count; k++) {
            struct slot *slot = find_slot(u, &before->at[k]);
            if (slot != NULL && slot->owner == NOBODY &&
                consumer_subscriber_reads(&u->members[i], before->at[k].topic)) {
                slot->owner = (int32_t)i;
                u->load[i]++;
            }
        }
    }
}

static int32_t least_loaded(const struct uniform *u, size_t topic)
{
    int32_t best = NOBODY;
    for (size_t i = 0; i < u->readers_count[topic]; i++) {
        int32_t reader = u->readers[topic][i];
        if (best == NOBODY || u->load[reader] < u->load[best]) {
            best = reader;
        }
    }
    return best;
}

static void give(struct uniform *u, struct slot *slot, int32_t member)
{
    if (slot->owner != NOBODY) {
        u->load[slot->owner]--;
    }
    slot->owner = member;
    u->load[member]++;
}

/* Moves one partition at a time from a member to one that has at least two less, which brings the
 * sum of the squares down, so that it ends. */
static bool balance_once(struct uniform *u)
{
    bool moved = false;
    for (size_t i = u->slots_count; i > 0; i--) {
        struct slot *slot = &u->slots[i - 1];
        int32_t to = least_loaded(u, slot->topic);
        if (u->load[to] + 1 < u->load[slot->owner]) {
            give(u, slot, to);
            moved = true;
        }
    }
    return moved;
}

static void assign_by_load(struct uniform *u)
{
    find_readers(u);
    for (size_t i = 0; i < u->slots_count; i++) {
        if (u->slots[i].owner == NOBODY) {
            give(u, &u->slots[i], least_loaded(u, u->slots[i].topic));
        }
    }
    while (balance_once(u)) {
    }
}

/* ---- everybody reads the same topics: the usual case ---- */

/* How many partitions each member is to have. Where they do not come out even, those have one more
 * who had more before, then the first ones. */
static size_t *quotas(struct uniform *u)
{
    size_t *quota = ARENA_ARRAY(&u->arena, u->count, size_t);
    size_t least = u->slots_count / u->count;
    size_t extra = u->slots_count % u->count;
    for (size_t i = 0; i < u->count; i++) {
        bool had_more = extra > 0 && u->load[i] > least;
        quota[i] = least + (had_more ? 1 : 0);
        extra -= had_more ? 1 : 0;
    }
    for (size_t i = 0; i < u->count && extra > 0; i++) {
        extra -= quota[i] == least ? 1 : 0;
        quota[i] = least + 1;
    }
    return quota;
}

/* Everybody keeps his lowest partitions up to his quota; what is left over fills up one member
 * after the other. So it is with Apache Kafka: neighbouring partitions stay together. */
static void assign_by_quota(struct uniform *u)
{
    size_t *quota = quotas(u);
    size_t *kept = ARENA_ARRAY(&u->arena, u->count, size_t);
    for (size_t i = 0; i < u->slots_count; i++) {
        int32_t owner = u->slots[i].owner;
        if (owner != NOBODY && kept[owner] < quota[owner]) {
            kept[owner]++;
        } else {
            u->slots[i].owner = NOBODY;
        }
    }
    size_t member = 0;
    for (size_t i = 0; i < u->slots_count; i++) {
        if (u->slots[i].owner != NOBODY) {
            continue;
        }
        while (kept[member] == quota[member]) {
            member++;
        }
        ASSERT(member < u->count);
        kept[member]++;
        u->slots[i].owner = (int32_t)member;
    }
}

void consumer_assign_uniform(struct consumer_subscriber *members, size_t count,
                             struct group_resolved topics)
{
    struct uniform u;
    init(&u, members, count, topics);
    keep(&u);
    if (consumer_subscribers_read_all(members, count, topics)) {
        assign_by_quota(&u);
    } else {
        assign_by_load(&u);
    }
    for (size_t i = 0; i < u.slots_count; i++) {
        const struct slot *slot = &u.slots[i];
        group_set_add(&members[slot->owner].target, u.topics[slot->topic].id, slot->index);
    }
    arena_fini(&u.arena);
}
