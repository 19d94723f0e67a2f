/* Where replicas should live: spread over brokers and racks, with as little moved as can be.
 * Pure.
 *
 *     struct move_plan plan = {brokers, …, partitions, …};
 *     TRY(move_plan_make(&plan, &arena, &why));            plan.partitions[i].target
 */
#ifndef PLANNER_PLAN_H
#define PLANNER_PLAN_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

struct move_broker {
    int32_t id;
    struct slice rack; /* null: none */
};

/* The disks of a broker. */
struct move_space {
    int64_t free_bytes;   /* what it may gain; negative: it gets no replica, however small */
    int64_t spare_bytes;  /* and this more, for a replica that has no other broker or rack */
    int64_t excess_bytes; /* what it should give away, of replicas that are `on_full_disk` */
};

/* Why a partition changes; several may hold. */
enum move_reason {
    MOVE_FOR_BROKER = 1,   /* its broker may have none, or another number of replicas is wanted */
    MOVE_FOR_RACK = 2,     /* two replicas shared a rack */
    MOVE_FOR_REPLICAS = 4, /* a broker had more than its share, of the topic or of all */
    MOVE_FOR_BYTES = 8,
    MOVE_FOR_LEADERS = 16,
    MOVE_FOR_SPACE = 32,
};

struct move_partition {
    struct slice topic;
    int32_t partition;
    const int32_t *replicas; /* now, the preferred leader first */
    int32_t replica_count;
    int64_t bytes;   /* of one replica */
    bool is_fixed;   /* it stays as it is, and counts */
    int32_t *target; /* the answer */
    int32_t target_count;
    unsigned reasons;      /* enum move_reason */
    uint32_t on_full_disk; /* a bit for each of `replicas`; see struct move_space */
    uint32_t lost;         /* likewise, with `spaces`: it leaves, though its broker is listed */
};

/* Once this returns true, the evening out ends early. The targets are still valid. */
struct move_interrupt {
    bool (*is_set)(const void *arg); /* NULL: never */
    const void *arg;
};

static inline bool move_is_interrupted(struct move_interrupt interrupt)
{
    return interrupt.is_set != NULL && interrupt.is_set(interrupt.arg);
}

struct move_plan {
    const struct move_broker *brokers; /* where replicas may live; different ids */
    int32_t broker_count;
    int32_t closed_count; /* the last ones of the list keep what they have, and get nothing */
    struct move_partition *partitions; /* those of a topic are adjacent */
    int32_t partition_count;
    int32_t replication_factor; /* 0: as many as each partition has now */
    bool only_needed;           /* what may stay where it is does, however uneven that is */
    /* Beside each broker; NULL: disks are endless. With them, a target is short of the replicas
     * that no broker can take. */
    const struct move_space *spaces;
    /* The moves will run without a check of space, so what leaves a broker frees none for what
     * arrives. A second plan may then use that space. */
    bool frees_no_space;
    int64_t ignored_bytes; /* a difference up to this is no reason to even out bytes */
    struct move_interrupt interrupt;
};

/* Replicas leave brokers that are not in the list, disks that are too full, and racks that they
 * share without need. Then these are evened out over the brokers, none at the cost of an earlier
 * one:
 *
 *     1. each topic's replicas    to a difference of one, as far as racks and disks allow
 *     2. all replicas             likewise; in a large cluster racks may differ by more
 *     3. each topic's leaders     to a difference of one, as far as its replicas allow
 *     4. all leaders              likewise; beyond that, two brokers exchange replicas
 *     5. bytes                    from a difference of a fifth, towards a tenth
 *
 * The same input gives the same answer, and a cluster that is as planned gets a plan without moves.
 * Errors: INVALID_REQUEST with a sentence in `why`: fewer brokers than replicas, and no `spaces`.
 */
enum err move_plan_make(struct move_plan *plan, struct arena *arena, struct buf *why) MUST_USE;

/* Are there enough brokers for the replicas that it shall have? `*brokers` is how many. */
bool move_plan_has_room(const struct move_plan *plan, const struct move_partition *partition,
                        int32_t *brokers);

/* Adds a partition, of which the target is to be found. */
void move_plan_add(struct move_plan *plan, const struct move_partition *partition,
                   struct arena *arena);

/* How many replicas of a partition are copied: they were not there before. */
int32_t move_plan_copies(const struct move_partition *partition);

/* Is the target another list than that of now? */
bool move_plan_changes(const struct move_partition *partition);

/* "replicas, bytes": the reasons in words. */
void move_plan_put_reasons(unsigned reasons, struct buf *out);

#endif
