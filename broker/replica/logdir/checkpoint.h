/* Waiting for the checkpoint files of a log directory. */
#ifndef BROKER_REPLICA_LOGDIR_CHECKPOINT_H
#define BROKER_REPLICA_LOGDIR_CHECKPOINT_H

#include "base/list.h"

struct broker_dir;

/* Waits until the checkpoints of a directory say what is so now, durably. */
struct replicas_checkpoint_wait {
    struct list node; /* alone: does not wait */
    struct broker_dir *dir;
    void (*written)(struct replicas_checkpoint_wait *wait);
};

/* Has them written soon, in the background, once for all who wait. On a full disk that takes until
 * there is room. */
void replicas_checkpoint_wait(struct broker_dir *dir, struct replicas_checkpoint_wait *wait);

#endif
