/* A broker follows the metadata log of a node: its own observer, or the controller in its process.
 *
 * It does so also when that node has no space for the log. Every deletion needs current metadata:
 * who leads, which topics exist, how long records are kept. If learning them needed space, a full
 * disk could never empty; if the broker deleted by what it knew last, it would destroy records
 * whose retention has been raised since. So no rule of deletion knows of full disks. Instead a
 * second node takes over while the first one waits for space. It keeps its files in memory, starts
 * empty, and fetches without a replica id, so that no leader takes it for a voter's
 * acknowledgement. The files on the disk stay as they are, and their node takes over again when it
 * has caught up. The follower gets each committed record once and in order, from either node. */
#ifndef RAFT_NODE_FOLLOW_H
#define RAFT_NODE_FOLLOW_H

#include "raft/node/node.h"

/* Hears what the owner hears, after it. Before node_start(), as nothing is told twice; NULL: nobody
 * any more, which must precede node_free(). */
void node_follow(struct node *node, const struct node_listener *follower);

/* The node that the follower hears from now: this one, or the one in memory. Only that one has a
 * current view of the quorum. Borrowed until the loop turns. */
struct node *node_source(struct node *node);

/* Returns the last controller that did not serve a call and the cause, as net_client_explain()
 * does; NULL if it has responded since. */
const char *node_peer_failure(const struct node *node);

#endif
