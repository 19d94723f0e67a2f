/* Finds damage in a running node's metadata log and newest snapshot, and replaces it.
 *
 * A node reads these files only when it starts, and a controller then refuses to vote with damage.
 * But while it runs, its owner has all of their records in memory. So the owner writes a snapshot,
 * and everything before that is deleted. No other node is needed. */
#ifndef RAFT_NODE_SCRUB_H
#define RAFT_NODE_SCRUB_H

#include "raft/node/node.h"

/* A pass begins so long after the last one, and at least hourly, as the log is small. 0: never. */
void node_scrub_configure(struct node *node, int64_t interval_ms);

/* A pass begins now, or after the one under way. */
void node_scrub_now(struct node *node);

struct node_scrub_state {
    bool is_running;
    bool is_damaged; /* and not replaced yet */
    uint64_t found;  /* how often it has become damaged; the rest is of the last time */
    int64_t found_ms;
    int64_t from;
    int64_t to;
    const char *reason; /* a constant text */
};
struct node_scrub_state node_scrub_state(const struct node *node);

/* Would a snapshot that ends there replace damage? */
bool node_scrub_wants_snapshot(const struct node *node, int64_t end_offset);

#endif
