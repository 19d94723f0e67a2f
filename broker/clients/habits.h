/* What client libraries do that the protocol does not state. One table (habits.c) finds the habits
 * of a connection from its first ApiVersions request. All other code asks for a habit
 * (broker_client_has()), never for a name.
 *
 * Any application may set any name, and a library may send none. So a client without a habit must
 * be served correctly whatever library it is. Each row of the table has a test with its library. */
#ifndef BROKER_CLIENTS_HABITS_H
#define BROKER_CLIENTS_HABITS_H

#include "base/slice.h"

enum client_habit {
    /* After an error it waits before it looks for the new leader; see client.h. */
    HABIT_SEEKS_LEADER_LATE = 1 << 0,
    /* It may wait without a timeout for a group's coordinator that is gone; see client.h. */
    HABIT_CACHES_COORDINATOR = 1 << 1,
    /* It repeats any request of a transaction after a retriable error. KafkaJS fails an EndTxn. */
    HABIT_RETRIES_TXN_REQUESTS = 1 << 2,
    /* After UNKNOWN_PRODUCER_ID it aborts its transaction and raises its epoch. */
    HABIT_RAISES_EPOCH = 1 << 3,
    /* A retry of a batch has the timestamps of the first attempt. KafkaJS sets new ones. */
    HABIT_KEEPS_TIMESTAMPS = 1 << 4,
    /* It never aborts a transaction whose commit has no response yet. librdkafka 1.x does. */
    HABIT_FINISHES_COMMITS = 1 << 5,
    /* It may send each request on any connection of a pool; see broker_client_connection(). */
    HABIT_MAY_POOL = 1 << 6,
    /* After a retriable error it may send its batches in another order, and then fails them. */
    HABIT_REORDERS_RETRIES = 1 << 7,
    /* Its consumer gives up its partitions if OffsetFetch gets NOT_COORDINATOR. */
    HABIT_DROPS_OFFSET_FETCH = 1 << 8,
    /* It sorts the aborted transactions of a Fetch response. KafkaJS does not. */
    HABIT_SORTS_ABORTED = 1 << 9,
    /* It reads past any batch without records. kafka-go, aiokafka and kafka-python do not. */
    HABIT_PASSES_EMPTY = 1 << 10,
};

/* A set of enum client_habit. The name and version are those of KIP-511. Each may be null. */
unsigned client_habits(struct slice name, struct slice version, struct slice client_id,
                       int16_t api_version);

#endif
