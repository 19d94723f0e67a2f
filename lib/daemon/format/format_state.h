/* The state of a cluster that exists, as the beginning of a controller's metadata log. */
#ifndef DAEMON_FORMAT_STATE_H
#define DAEMON_FORMAT_STATE_H

#include "raft/node/snapshot.h"
#include "store/store.h"

/* A controller with this file in its metadata directory never runs with static voters: until it has
 * fetched the voters' record, it would take itself for the voter that it replaces. */
#define FORMAT_DYNAMIC_FILE ".dynamic-voters"

/* Writes it into the log of `dir`, which has just been formatted. */
enum err format_state_write(const struct store_fs *fs, const char *dir,
                            const struct node_snapshot_contents *state,
                            struct store_error *why) MUST_USE;

/* Formatting was interrupted: without meta.properties no controller can have started there, and no
 * log has been written. */
bool format_state_is_unused(const struct store_fs *fs, const char *dir);

/* Removes what an interrupted format has left in such a directory. */
enum err format_state_forget(const struct store_fs *fs, const char *dir) MUST_USE;

#endif
