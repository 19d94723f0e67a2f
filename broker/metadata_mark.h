/* The newest metadata change that this broker has seen committed (raft/node/history.h), kept in the
 * file STORE_METADATA_MARK_FILE of every log directory. It lives with the partitions that it
 * protects, so it outlasts the loss of the metadata log's directory.
 *
 * It is saved after each change. A file that is older, torn or missing only protects less. */
#ifndef BROKER_METADATA_MARK_H
#define BROKER_METADATA_MARK_H

#include "broker/dir_mark.h"
#include "raft/node/history.h"

/* The newest mark in the files. Call before the metadata log is opened. */
struct node_mark broker_metadata_mark_read(const struct broker *broker);

/* `writer` is one of that file. */
void broker_metadata_mark_save(struct broker_dir_mark *writer, struct node_mark mark);

#endif
