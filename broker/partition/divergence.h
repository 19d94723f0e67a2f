/* What a follower does with records that its leader lacks. Pure.
 *
 * As a rule they were never committed, and it truncates them. But the leader may have lost power,
 * or come back with an old or empty disk, and then this may be the last copy. The table in
 * divergence.c decides. Two things hold for all its rows:
 *
 * - The logs alone decide whether the follower takes over. Why the leader lacks the records only
 *   chooses between holding and setting aside, if each log has records that the other lacks.
 * - Committed records leave a replica unnoticed only if their topic allows unclean elections.
 *
 * tests/sim/elections searches all short orders of events with this code. */
#ifndef BROKER_PARTITION_DIVERGENCE_H
#define BROKER_PARTITION_DIVERGENCE_H

#include "broker/partition/partition.h"
#include "metadata/record/record.h"

/* From the leader's response. An offset of -1 was not reported. */
struct divergence_leader {
    int32_t epoch;     /* its newest up to the follower's last one; -1: it knows none */
    int64_t epoch_end; /* where that ends in its log */
    int64_t high_watermark;
    int64_t elected_end; /* its log end offset when it was elected */
    int64_t end;
};

struct divergence_follower {
    const struct partition *part;
    const struct metadata_partition_record *metadata; /* only the loss is read */
    int64_t local_start;
    int64_t loss_start; /* where its records from that election on begin, or its log's end */
    int32_t last_epoch; /* of its last record */
    int32_t own_epoch;  /* with `own_end`, as for partition_diverged() */
    int64_t own_end;
    int64_t remote_end;   /* of the remote part; 0: there is none */
    int64_t compacted_to; /* the records below it may have replaced older ones */
    bool is_compacted;
    bool once_had_all; /* it is in the ISR, eligible or formerly eligible */
    bool is_electable; /* without an operator, so it must keep what the leader has too */
    bool must_follow;  /* the controller is Apache Kafka's or before 0.4.0, and can end no hold */
    bool has_newer_metadata; /* the partition epoch has changed since it sent the request */
};

enum divergence_action {
    DIVERGENCE_NONE, /* fetch again: no record is affected, or the response is too old */
    DIVERGENCE_TRUNCATE,
    DIVERGENCE_SET_ASIDE,      /* and truncate; `craft doctor` warns */
    DIVERGENCE_SET_ASIDE_LOST, /* and truncate; `craft doctor` fails until the loss is accepted */
    DIVERGENCE_HOLD,           /* keep the log outside the ISR, until `craft partition recover` */
    /* Hold, and ask the controller for the leadership. An idle leader may commit a record before it
     * is replaced, and then decides on that record as a follower (X-TAKEOVER). */
    DIVERGENCE_TAKE_OVER,
};

struct divergence {
    int64_t offset; /* the leader lacks the records from here on */
    bool again;     /* the logs may part earlier, which the next response tells (KIP-279) */
    int64_t leader_high_watermark;
    enum divergence_action action;
    const char *rule;  /* the name of the table's row; NULL with DIVERGENCE_NONE */
    bool copies_again; /* an action that truncates does so fully, to undo a compaction */
};

/* Decides on a response that reports a diverging epoch. */
struct divergence divergence_of_epochs(const struct divergence_follower *follower,
                                       const struct divergence_leader *leader);

/* Decides if nothing is known of the leader's log but that it ends at `end`. */
struct divergence divergence_of_end(const struct divergence_follower *follower, int64_t end);

#endif
