/* The checkpoint files of a log directory: their entries, and waiting for them. */
#ifndef BROKER_REPLICA_LOGDIR_CHECKPOINT_H
#define BROKER_REPLICA_LOGDIR_CHECKPOINT_H

#include "base/list.h"

struct broker_dir;

/* What the files say of one log. */
struct checkpoint_entry {
    int64_t high_watermark;
    int64_t recovery_point;
    int64_t log_start;
    int64_t compacted;         /* −1: never */
    int64_t gaps_unsafe_below; /* see struct replica; −1: unknown */
};

/* A log start on its way into the checkpoint file. Neither offset is above the log's own. */
struct checkpointed_start {
    int64_t writing;
    int64_t synced; /* after a crash the log begins here or later */
};

static inline void checkpointed_start_limit(struct checkpointed_start *start, int64_t log_start)
{
    start->writing = min_i64(start->writing, log_start);
    start->synced = min_i64(start->synced, log_start);
}

/* Waits until the checkpoints of a directory say what is so now, durably. */
struct replicas_checkpoint_wait {
    struct list node; /* alone: does not wait */
    struct broker_dir *dir;
    void (*written)(struct replicas_checkpoint_wait *wait);
    /* Does an acknowledgement wait for the waiter? NULL: never. */
    bool (*is_awaited)(struct replicas_checkpoint_wait *wait);
    /* Only appends need the checkpoints. If those lack space the wait ends, so that the log can be
     * trimmed, and the directory counts as full until they are written. */
    bool guards_appends;
    bool has_failed; /* an attempt to write them has failed; the wait goes on */
};

/* Has them written soon, in the background, once for all who wait. On a full disk that takes until
 * there is room. */
void replicas_checkpoint_wait(struct broker_dir *dir, struct replicas_checkpoint_wait *wait);

/* Was a log found in the directory at the start that has been neither opened nor removed? */
bool replicas_checkpoints_have_unopened(const struct broker_dir *dir);

#endif
