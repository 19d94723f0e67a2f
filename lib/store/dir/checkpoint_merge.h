/* Completes a checkpoint that has only the entries which have changed. */
#ifndef STORE_CHECKPOINT_MERGE_H
#define STORE_CHECKPOINT_MERGE_H

#include "store/dir/checkpoint.h"

/* Adds the entries of `older` for the partitions that `c` lacks. */
void store_checkpoint_merge(struct store_checkpoint *c, const struct store_checkpoint *older);

#endif
