/* What a partition's record says about a loss of committed records.
 *
 * The record stores that in `loss` and `crash_epoch`, as earlier releases read them. Only these
 * two functions know the encoding. */
#ifndef METADATA_RECORD_LOSS_H
#define METADATA_RECORD_LOSS_H

#include "metadata/record/record.h"

enum metadata_loss_kind {
    LOSS_NONE,
    LOSS_POSSIBLE,     /* no peer has confirmed the leader's log, and no loss is accepted */
    LOSS_ACCEPTED,     /* an operator or the topic's setting has accepted the leader's log */
    LOSS_BY_CRASH,     /* a crash explains it */
    LOSS_UNCLEAN,      /* an unclean election that the topic allows */
    LOSS_FORCED,       /* an unclean election that only an operator has allowed */
    LOSS_SINCE_FORCED, /* a crash or restart since such an election */
};

struct metadata_loss_state {
    enum metadata_loss_kind kind;
    int32_t forced_epoch; /* the leader epoch of the operator's election; 0: there is none */
};

static inline struct metadata_loss_state metadata_loss_of(const struct metadata_partition_record *p)
{
    bool is_unclean = p->loss == METADATA_LOSS_UNCLEAN;
    if (p->loss == METADATA_LOSS_NONE || p->loss == METADATA_LOSS_POSSIBLE) {
        return (struct metadata_loss_state){
            p->loss == METADATA_LOSS_NONE ? LOSS_NONE : LOSS_POSSIBLE, 0};
    }
    if (p->crash_epoch < 0) {
        return (struct metadata_loss_state){is_unclean ? LOSS_FORCED : LOSS_SINCE_FORCED,
                                            -p->crash_epoch};
    }
    enum metadata_loss_kind accepted =
        p->crash_epoch == p->loss_epoch ? LOSS_BY_CRASH : LOSS_ACCEPTED;
    return (struct metadata_loss_state){is_unclean ? LOSS_UNCLEAN : accepted, 0};
}

/* Makes `change` record a loss by the election that follows the state `before`. */
static inline void metadata_loss_set(struct metadata_partition_change *change,
                                     const struct metadata_partition_record *before,
                                     enum metadata_loss_kind kind)
{
    change->loss_epoch = before->leader_epoch + 1;
    change->loss = kind == LOSS_UNCLEAN || kind == LOSS_FORCED ? METADATA_LOSS_UNCLEAN
                   : kind == LOSS_POSSIBLE                     ? METADATA_LOSS_POSSIBLE
                                                               : METADATA_LOSS_ACCEPTED;
    /* 0 changes nothing, so an operator's epoch is cleared by making it positive. */
    change->crash_epoch = kind == LOSS_FORCED         ? -change->loss_epoch
                          : kind == LOSS_SINCE_FORCED ? before->crash_epoch
                          : kind == LOSS_BY_CRASH     ? change->loss_epoch
                          : before->crash_epoch < 0   ? -before->crash_epoch
                                                      : 0;
}

#endif
