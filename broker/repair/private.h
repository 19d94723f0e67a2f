/* What the files of broker/repair share. */
#ifndef BROKER_REPAIR_PRIVATE_H
#define BROKER_REPAIR_PRIVATE_H

#include "broker/repair/repair.h"
#include "broker/replica/log/damage.h"

struct broker_repairs {
    struct broker *broker;
    struct net_work_queue *threads; /* NULL before the first work */
    struct broker_peers *peers;
    struct broker_throttle throttle;        /* of all scrubs together */
    struct broker_throttle served_throttle; /* of served.c, which a scrub must not starve */
    struct map connections;                 /* its struct served_connection */
    bool checks_served;
    struct broker_repair_stats stats;
    struct net_timer timer; /* set only while a replica is suspected or damaged */
    bool damage_changed;    /* since the scrub's file was written */
    bool stops;
    struct repair_check *check; /* of a suspicion */
    struct repair_attempt *attempt;
    struct scrub_schedule *schedule;
    struct list requests; /* of scrub_request.c */
    struct list losses;   /* struct repair_loss */
};

/* An operator has accepted the loss of what no replica has of a partition's damaged ranges.
 * Embedded in its request, and listed until the damage is gone or it is refused. */
struct repair_loss {
    struct list node;
    struct uuid topic_id;
    int32_t index;
    char refusal[320]; /* empty: none */
    struct buf lost;   /* struct wire_lost_range */
};

/* NULL: none is accepted. */
static inline struct repair_loss *repair_loss_of(const struct replica *r)
{
    LIST_EACH(node, &r->broker->repairs->losses)
    {
        struct repair_loss *loss = LIST_ENTRY(node, struct repair_loss, node);
        if (uuid_eq(loss->topic_id, r->topic_id) && loss->index == r->index) {
            return loss;
        }
    }
    return NULL;
}

/* One each for a response, a suspicion, a repair and the scrub. */
enum { REPAIR_THREADS = 4 };

static inline void repair_work(struct broker_repairs *repairs, net_fn *work, net_fn *done,
                               void *arg)
{
    if (repairs->threads == NULL) {
        repairs->threads = net_work_queue_new(repairs->broker->loop, "craft-scrub", REPAIR_THREADS);
    }
    net_work_on(repairs->threads, work, done, arg);
}

#endif
