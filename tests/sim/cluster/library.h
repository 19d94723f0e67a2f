/* The client library that a producer imitates: its habits, its name and its own connections.
 *
 * The option library=NAME of a load selects a row of the table in library.c, and library=any draws
 * one for each process. A producer without the option is cautious, gives no name, and shares the
 * connections of its process. Private to tests/sim/cluster/. */
#ifndef TESTS_SIM_CLUSTER_LIBRARY_H
#define TESTS_SIM_CLUSTER_LIBRARY_H

#include "tests/sim/cluster/load.h"

enum sim_habit {
    /* It has only transaction protocol 1. */
    SIM_HABIT_PROTOCOL_1 = 1 << 0,
    /* It keeps its epoch after a request without a response. */
    SIM_HABIT_KEEPS_EPOCH = 1 << 1,
    /* It may abort in place of a retry of a batch, and then uses that batch's sequence again. */
    SIM_HABIT_REUSES_SEQUENCES = 1 << 2,
    /* It may abort in place of a retry of AddPartitionsToTxn, AddOffsetsToTxn or TxnOffsetCommit.
     */
    SIM_HABIT_ABORTS_ANYWHERE = 1 << 3,
    /* After UNKNOWN_PRODUCER_ID it aborts its transaction and raises its epoch. */
    SIM_HABIT_RAISES_EPOCH = 1 << 4,
    /* If a batch behind a failed one is out of order, it renumbers its batches of all partitions
     * under a new epoch. */
    SIM_HABIT_RENUMBERS = 1 << 5,
    /* It sends nothing to a new leader while a batch is in flight to the former one. */
    SIM_HABIT_DRAINS = 1 << 6,
    /* The acknowledgement of a batch also counts for the batches before it. */
    SIM_HABIT_ACKS_IMPLICITLY = 1 << 7,
    /* An error in one partition fails the whole Produce, and a retry has new timestamps. */
    SIM_HABIT_REBUILDS_REQUESTS = 1 << 8,
    /* It does not repeat an EndTxn, so the application replaces the producer. */
    SIM_HABIT_ENDS_ONCE = 1 << 9,
};

struct sim_library;

/* For the load's option. NULL means the cautious producer, and all functions take it. */
struct sim_library *sim_library_new(struct sim_worker *w);

/* The caller must have cancelled its calls. */
void sim_library_free(struct sim_library *library);

bool sim_library_has(const struct sim_library *library, enum sim_habit habit);

/* Sends a request to that broker; `shared` is the process's connection to it. */
struct net_call *sim_library_ask(struct sim_library *library, int32_t broker,
                                 struct net_client *shared, const struct sim_ask *ask);

/* From now on this share of the requests is delayed. The call fails with ERR_CLOSED, and the
 * producer leaves the connection. The request arrives on it beside one of the producer's next
 * requests. The producer must have only one call at a time. */
void sim_library_delay(struct sim_library *library, int64_t percent);

/* Draws, at the same rate, whether a response of that broker is lost with its connection. */
bool sim_library_loses_response(struct sim_library *library, int32_t broker);

#endif
