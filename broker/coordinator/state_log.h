/* The log of a coordinator: a partition of an internal topic that this broker leads. It is replayed
 * when leadership begins, then written; what was written counts when it is replicated. */
#ifndef BROKER_STATE_LOG_H
#define BROKER_STATE_LOG_H

#include "broker/replica/replica.h"
#include "proto/kafka/batch.h"

struct state_log_owner {
    /* A record of the log, in order, but for those that later ones replace (state_records.h); also
     * those of control batches. An error: without it nothing
     * behind it means anything. */
    enum err (*replay)(void *arg, const struct wire_batch *batch, const struct wire_record *record);
    void (*loaded)(void *arg);
    /* The log has something that cannot be read, here at least. Who served without it would have
     * forgotten what was promised: the owner goes, and clients are told that this is no
     * coordinator. It comes with the next leadership. The log may be closed in this call. */
    void (*failed)(void *arg);
    /* ERR_NONE: an append is replicated; those of one log come in order. Otherwise it is not in the
     * log. Not called for appends that end with the loss of leadership. */
    void (*append_done)(void *arg, uint64_t append_id, enum err e);
    void *arg;
    /* Only the last record of a key is replayed when its key's type is at most this one. */
    int16_t alone_max;
    bool outlives_epoch; /* it stays open if this broker leads the next epoch too */
    /* The bytes of log that are being loaded. Logs that share it share a limit; may be NULL. */
    int64_t *loading_bytes;
};

struct state_log {
    struct broker *broker;
    struct state_log_owner owner;
    struct uuid topic_id;
    int32_t partition;
    int64_t load_at; /* next offset to replay; -1: the log start, once that is known */
    int64_t load_end;
    int64_t load_began_ms;
    struct net_timer load_timer;   /* set while loading: the next step */
    struct replica_lookup *lookup; /* for the position of the next piece, or NULL */
    struct state_piece *piece;     /* a thread reads it, or NULL */
    struct state_piece *ready;     /* it was read and is being replayed, or NULL */
    struct replica_ack epoch_ack;  /* waits until everything before this epoch is committed */
    struct list appends;           /* struct state_append */
    /* An append or the load was ended as by a loss of leadership, and the owner was not told. A
     * leader that is deposed and elected again during one write does not resign in between. */
    bool was_cut_off;
};

/* Begins to load, some at a time, which a thread reads. */
void state_log_open(struct state_log *log, struct replica *r, const struct state_log_owner *owner);

/* Leadership is lost: nothing more is told. */
void state_log_close(struct state_log *log);

/* Queues one batch that was built by the caller; owner.append_done follows later, never from inside
 * this call. After an error it is not in the log, and nothing follows. */
enum err state_log_append(struct state_log *log, uint64_t append_id,
                          struct buf *take_batch) MUST_USE;

/* The replica, or NULL: it does not work. */
struct replica *state_log_replica(const struct state_log *log);

#endif
