/* What a leader checks beyond producer_check(), because the numbers in a batch do not tell all.
 * Clients use sequences again after an abort, their requests arrive late (sender.h), and a later
 * batch can overtake one that was refused. Pure. */
#ifndef BROKER_PARTITION_PRODUCER_ADMIT_H
#define BROKER_PARTITION_PRODUCER_ADMIT_H

#include "broker/partition/producer.h"

/* What is known of the request that brought a batch. */
struct producer_origin {
    uint64_t connection;    /* its number; 0: the request is not of transaction protocol 1 */
    bool retries;           /* the client repeats the request after a retriable error */
    bool may_rebuild;       /* its retry may have other batches, or another order, and lose some */
    bool needs_predecessor; /* the batch was sent behind another one, which may not be stored */
    bool raises_epoch;      /* HABIT_RAISES_EPOCH */
    bool keeps_timestamps;  /* HABIT_KEEPS_TIMESTAMPS, and the topic has no LogAppendTime */
};

struct producer_leader {
    int64_t now_ms;
    int64_t epoch_start_offset;
    uint64_t epoch_start_connection; /* the first that was accepted in this leader epoch */
    uint64_t next_connection;
};

struct producer_request {
    const struct producer_batch *batch; /* of TxnOffsetCommit: with first_sequence -1 */
    uint64_t guard;
    struct producer_origin origin;
    struct producer_leader leader;
};

/* Applies the rule of sender.h. Errors: ERR_NETWORK_EXCEPTION. */
enum err producer_note_connection(struct producers *ps, const struct producer_request *rq) MUST_USE;

/* Like producer_check(), which it includes. Further errors: ERR_NETWORK_EXCEPTION (as in sender.h),
 * ERR_NOT_LEADER_OR_FOLLOWER (the client must send it again), ERR_UNKNOWN_PRODUCER_ID (for a
 * transactional batch: the client must abort and raise its epoch). */
enum err producer_admit(struct producers *ps, const struct producer_request *rq,
                        const struct producer_batch **known) MUST_USE;

#endif
