/* What the files of broker/replica/move/move.h share. */
#ifndef BROKER_REPLICA_MOVE_PRIVATE_H
#define BROKER_REPLICA_MOVE_PRIVATE_H

#include "broker/replica/move/move.h"
#include "broker/replica/log/read.h"
#include "broker/replica/replicas_private.h"

enum {
    MOVE_PIECE_BYTES = 1 << 20,
    MOVE_POLL_MS =
        100, /* while an earlier log of the partition is in the way, or it is throttled */
    /* The swap flushes at most about this much, while appends wait; more is flushed before. */
    MOVE_REST_UNFLUSHED_BYTES = 8 << 20
};

enum move_state {
    MOVE_CREATING, /* no future log yet: checkpoints and metadata must forget an earlier one */
    MOVE_WAITING,  /* for one of REPLICA_MOVES_MAX places */
    MOVE_COPYING,
    MOVE_TELLING /* it has caught up once; the metadata do not name the new directory yet */
};

struct replica_move {
    struct list node; /* in the broker's list */
    struct broker *broker;
    struct replica *replica; /* NULL: given up; freed when the work under way is done */
    enum move_state state;
    struct replica_move_view view; /* of the log, as of the last time it was ours */
    struct store_log *log;         /* the thread's while `busy` */
    bool busy;
    struct hosted_log hosted;
    struct replicas_checkpoint_wait lowered; /* after a truncation */
    uint64_t unflushed_bytes;                /* copied since the last flush began */
    int64_t end_seen; /* of the log when the piece before this step was read; INT64_MAX: none was */
    int64_t cut_to;   /* the log was cut there meanwhile; INT64_MAX: it was not */
    /* Aborted transactions with a marker below it are in the future log. The thread's while `busy`.
     */
    int64_t aborted_to;
    struct net_timer timer;
    struct replica_move_wait *wait; /* for the future log to be created, or NULL */
    /* The work under way. */
    struct replica_lookup *lookup; /* for the position of the next piece, or NULL */
    int64_t lookup_end;            /* the log end when it was started */
    struct store_read read;
    struct store_aborted_piece aborted;
    struct store_flush flush;
    int64_t truncate_to;
    int64_t now_ms;
    enum err result;
    bool read_failed; /* and not the writing */
    /* The swap: it keeps appends out while the rest is copied and flushed. */
    struct replica_op swap;
    /* Set while a thread gives the future log the partition's name. That cannot be cancelled. */
    struct replica_claim *renaming;
    char *path;
    char *snapshots_dir; /* to copy the producer snapshots from, or NULL */
    struct store_snapshot snapshot;
    enum err snapshot_result;
};

/* Looks what there is to do. */
static inline void move_step_soon(struct replica_move *move)
{
    if (!net_timer_is_set(&move->timer)) {
        net_timer_set(&move->timer, 0);
    }
}

/* Where a copy of the replica's log has to begin: the base of its first batch. A disk error takes
 * the replica offline and gives ERR_KAFKA_STORAGE_ERROR, so that the target is not blamed. */
enum err move_first_offset(struct replica *r, int64_t *base) MUST_USE;

/* A move in the state MOVE_CREATING. */
struct replica_move *move_new(struct replica *r, struct broker_dir *to);

/* Begins it with a future log that is open. */
void move_begin(struct replica_move *move, struct store_log *take_log);

/* The step of MOVE_CREATING. A failure ends the move. */
enum err move_create_log(struct replica_move *move) MUST_USE;

/* Discards those of r->copies that are no longer needed. */
void move_discard_copies(struct replica *r);

/* Releases the caller that waits for the future log, if there is one. */
void move_end_wait(struct replica_move *move);

/* Takes the swap out of the replica's queue, and releases what the rename needed. */
void move_end_swap(struct replica_move *move);

/* The replica and the directory know nothing of the move afterwards. Again is harmless. */
void move_detach(struct replica_move *move);

/* Notes what the log says about itself. */
void move_note_log(struct replica_move *move);

#endif
