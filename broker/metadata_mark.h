/* The newest metadata change that this broker has seen committed (raft/node/history.h), kept in the
 * file STORE_METADATA_MARK_FILE of every log directory. It lives with the partitions that it
 * protects, so it outlasts the loss of the metadata log's directory.
 *
 * A thread overwrites and syncs the files after each change. A file that is older, torn or missing
 * only protects less. All calls are made on the main loop. */
#ifndef BROKER_METADATA_MARK_H
#define BROKER_METADATA_MARK_H

#include "broker/broker.h"
#include "raft/node/history.h"

struct broker_metadata_mark;

/* The newest mark in the files. Call before the metadata log is opened. */
struct node_mark broker_metadata_mark_read(const struct broker *broker);

struct broker_metadata_mark *broker_metadata_mark_new(struct broker *broker);

/* Waits for a write that is under way. NULL is allowed. */
void broker_metadata_mark_free(struct broker_metadata_mark *writer);

void broker_metadata_mark_save(struct broker_metadata_mark *writer, struct node_mark mark);

#endif
