/* Detects a quorum that has lost committed records, as after the loss of too many voters' disks.
 *
 * Such a quorum uses offsets and epochs again, so they identify no record. The timestamp of an
 * epoch's first batch tells two uses of the epoch apart. Every node keeps the start offset and that
 * timestamp of the newest committed epochs, its *history*, and writes it into its snapshots.
 *
 * A *mark* names a committed record in these terms. A node that expects a mark sends it with each
 * fetch, and the leader refuses the fetch unless its history has the record. Leaders of older
 * releases and of Apache Kafka ignore marks, so the node also checks every truncation and what it
 * delivers. If a check fails, on_fatal gets NODE_ERR_FORGOTTEN.
 *
 * Nothing is known of records before a snapshot that has no history, except that their epochs are
 * no higher. Marks from before node_force_voter() are void: an operator has accepted that loss. */
#ifndef RAFT_NODE_HISTORY_H
#define RAFT_NODE_HISTORY_H

#include "raft/node/node.h"

/* Also the error of the refused fetch. Apache Kafka's quorum never returns it. */
#define NODE_ERR_FORGOTTEN ERR_OFFSET_NOT_AVAILABLE

struct node_mark {
    int64_t end_offset; /* after the record; 0: no record */
    int32_t epoch;
    int64_t epoch_timestamp_ms; /* 0: unknown */
};

/* The quorum must have this record, and all that are delivered later. Call before node_start(). */
void node_expect(struct node *node, struct node_mark mark);

/* The expected mark until it is delivered, then that of the last delivered record. */
struct node_mark node_mark(const struct node *node);

/* The quorum has appended a record at `offset` since this node started. Returns false, and fails
 * the node, if that is not after the expected mark. */
bool node_check_new_offset(struct node *node, int64_t offset);

#endif
