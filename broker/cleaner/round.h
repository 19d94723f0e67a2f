/* One round of compaction on one log: slices on a thread, the exchange of files on the loop. */
#ifndef BROKER_CLEANER_ROUND_H
#define BROKER_CLEANER_ROUND_H

#include "broker/replica/log/compact.h"
#include "broker/throttle.h"

struct cleaner_round;

/* What the rounds of a broker share. */
struct cleaner_rounds {
    struct broker *broker;
    struct list list; /* struct cleaner_round */
    int count;
    bool has_more; /* further rounds are announced, so the checkpoint of a result can wait */
    /* The thread of an ended round, for the next one. A new thread may get another of malloc's
     * arenas, and each arena keeps what a round has freed. */
    struct net_work_queue *idle_queue;
    struct broker_throttle throttle;
    /* A round is over; `failed`: it should not be tried again at once. */
    void (*ended)(struct cleaner_rounds *rounds, bool failed);
};

/* Notes what a checkpoint must have before that round. The rounds that are announced together share
 * one checkpoint, which lists all logs. No round of this replica may be running. */
void cleaner_round_announce(struct replica *r, const struct clean_range *range);

/* Begins with what is due of the replica's log. */
void cleaner_round_begin(struct cleaner_rounds *rounds, struct replica *r,
                         const struct clean_range *range);

/* The replica goes. */
void cleaner_rounds_forget(struct cleaner_rounds *rounds, const struct replica *r);

/* Waits for threads and frees all rounds; `ended` is not called. */
void cleaner_rounds_end(struct cleaner_rounds *rounds);

#endif
