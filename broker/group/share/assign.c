/* The assignor `simple`; share.h has its rule. */
#include <stdlib.h>

#include "broker/group/share/share.h"

struct taker {
    struct share_subscriber *member;
    size_t load;   /* partitions of the pool */
    size_t latest; /* the position of the one it got last */
};

struct balance {
    const struct group_set *partitions;
    struct taker *takers;
    size_t takers_count;
    size_t *vacancies; /* by partition: members that it still needs */
    size_t quota;      /* every member gets so many, */
    size_t extras;     /* and so many members get one more */
};

static void give(struct balance *b, struct taker *t, size_t position)
{
    const struct group_partition *p = &b->partitions->at[position];
    ASSERT(b->vacancies[position] > 0);
    group_set_add(&t->member->target, p->topic, (int32_t)p->index);
    b->vacancies[position]--;
    b->extras -= t->load == b->quota;
    t->load++;
    t->latest = position;
}

/* Former partitions that lie behind the last one it has kept, up to a load of `limit`. */
static void keep(struct balance *b, struct taker *t, size_t limit)
{
    const struct group_set *before = t->member->before;
    for (size_t i = 0; i < before->count && t->load < limit; i++) {
        const struct group_partition *p =
            bsearch(&before->at[i], b->partitions->at, b->partitions->count, sizeof *p,
                    group_partition_cmp);
        size_t position = p == NULL ? 0 : (size_t)(p - b->partitions->at);
        if (p != NULL && b->vacancies[position] > 0 && (t->load == 0 || position > t->latest)) {
            give(b, t, position);
        }
    }
}

/* If partitions are shared the quota is 1, so `latest` is all that a member has; if they are not,
 * a partition with a vacancy has no member. Either way nobody gets a partition twice. */
static void fill(struct balance *b)
{
    size_t position = 0;
    for (size_t i = 0; i < b->takers_count; i++) {
        while (b->takers[i].load < b->quota) {
            while (b->vacancies[position] == 0) {
                position++;
            }
            give(b, &b->takers[i], position);
        }
    }
    for (; position < b->partitions->count; position++) {
        for (size_t i = 0; i < b->takers_count && b->vacancies[position] > 0; i++) {
            if (b->takers[i].load == b->quota && b->takers[i].latest != position) {
                give(b, &b->takers[i], position);
            }
        }
        ASSERT(b->vacancies[position] == 0);
    }
}

/* `pool`: the partitions of the topics that have the same subscribers. */
static void balance(const struct group_set *pool, struct share_subscriber *members, size_t count)
{
    struct arena arena = {0};
    size_t partitions = pool->count;
    struct balance b = {.partitions = pool,
                        .takers = ARENA_ARRAY(&arena, count, struct taker),
                        .vacancies = ARENA_ARRAY(&arena, partitions, size_t)};
    for (size_t i = 0; i < count; i++) {
        if (group_topics_have(members[i].topics, members[i].topics_count, pool->at[0].topic)) {
            b.takers[b.takers_count++].member = &members[i];
        }
    }
    if (b.takers_count > 0 && partitions > 0) {
        size_t sharers = (b.takers_count + partitions - 1) / partitions;
        b.quota = sharers * partitions / b.takers_count;
        b.extras = sharers * partitions % b.takers_count;
        for (size_t i = 0; i < partitions; i++) {
            b.vacancies[i] = sharers;
        }
        for (size_t i = 0; i < b.takers_count; i++) {
            keep(&b, &b.takers[i], b.quota);
        }
        for (size_t i = 0; i < b.takers_count && b.extras > 0; i++) {
            keep(&b, &b.takers[i], b.quota + 1);
        }
        fill(&b);
    }
    arena_fini(&arena);
}

/* Of the members that share an array of topics, one stands for all. */
static size_t find_distinct(const struct share_subscriber *members, size_t count,
                            struct share_subscriber *out)
{
    struct map seen = {0};
    size_t found = 0;
    for (size_t i = 0; i < count; i++) {
        struct slice address = slice_of((const void *)&members[i].topics, sizeof(void *));
        const struct share_subscriber *same = map_get(&seen, address);
        if (same == NULL || same->topics_count != members[i].topics_count) {
            out[found] = members[i];
            map_put(&seen, address, &out[found++]);
        }
    }
    map_fini(&seen);
    return found;
}

void share_group_assign(struct share_subscriber *members, size_t count,
                        const struct group_set *partitions)
{
    struct arena arena = {0};
    struct share_subscriber *distinct = ARENA_ARRAY(&arena, count, struct share_subscriber);
    size_t distinct_count = find_distinct(members, count, distinct);
    struct map pools = {0}; /* by the bytes of `subscribed` */
    size_t run = 0;
    for (size_t at = 0; count > 0 && at < partitions->count; at += run) {
        run = group_set_run(partitions, at);
        bool *subscribed = ARENA_ARRAY(&arena, distinct_count, bool);
        for (size_t i = 0; i < distinct_count; i++) {
            subscribed[i] = group_topics_have(distinct[i].topics, distinct[i].topics_count,
                                              partitions->at[at].topic);
        }
        struct slice key = slice_of(subscribed, distinct_count * sizeof *subscribed);
        struct group_set *pool = map_get(&pools, key);
        if (pool == NULL) {
            pool = ARENA_NEW(&arena, struct group_set);
            map_put(&pools, key, pool);
        }
        for (size_t i = at; i < at + run; i++) {
            group_set_add(pool, partitions->at[i].topic, (int32_t)partitions->at[i].index);
        }
    }
    size_t at = 0;
    for (struct group_set *pool; (pool = map_next(&pools, &at)) != NULL;) {
        balance(pool, members, count);
        group_set_free(pool);
    }
    for (size_t i = 0; i < count; i++) {
        group_set_sort(&members[i].target);
    }
    map_fini(&pools);
    arena_fini(&arena);
}
