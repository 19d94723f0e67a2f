/* What the metadata log does when half of its disk's reserve (store/fs/disk_reserve.h) is gone.
 *
 * The log grows even in an idle cluster, so it would use up any reserve, and deleting needs some
 * space too. An observer therefore stops appending: its log is only a copy (follow.h). A controller
 * must go on, so it keeps only its newest snapshot, and writes the next one as soon as the log has
 * grown by as much. It then needs about four times the size of a snapshot, however long the disk
 * stays full. */
#ifndef RAFT_NODE_SPACE_H
#define RAFT_NODE_SPACE_H

#include "raft/node/node.h"

struct store_disk_state;

/* The state of the disk that has the node's directory. */
void node_note_space(struct node *node, const struct store_disk_state *disk);

/* Would a snapshot save space, when so many bytes were committed since the last one? */
bool node_needs_snapshot(const struct node *node, int64_t bytes);

#endif
