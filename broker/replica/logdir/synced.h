/* Evidence that a crash has taken nothing from a replica, so that it can be elected cleanly.
 *
 * The file STORE_SYNCED_LOGS_FILE of a log directory lists the logs that have been in the ISR or
 * eligible under this process, and of which every record that counts is durable. A listed log keeps
 * flush.messages=1 in effect until the file has been replaced.
 *
 * At the next start a listed log is *intact* if
 * - the file has the broker's previous epoch: the process of that registration wrote or confirmed
 *   it, and no other has had the log since,
 * - the directory is no snapshot from long before that process ended (broker/heartbeat_mark.h),
 * - the journal was replayed completely (an incomplete replay removes the file),
 * - the log is in the directory that the metadata name,
 * - its recovery dropped nothing but an append that was never synced,
 * - it reaches every offset that this file or a checkpoint has for it, and has no known damage.
 *
 * A process confirms a valid file before it opens a log, and without waiting for the replay of the
 * journal: it writes it again with its own epoch. A second crash then leaves the logs intact too.
 * That file is *unchecked*, and stays until all its logs are open. Whoever would destroy the
 * evidence against one of them, by creating or truncating it, first removes the file. Later files
 * have an intact log with the end that it had when opened.
 *
 * Tiered logs are not listed: a recall does not wait for a replica that has lost its eligibility.
 * All calls are made on the main loop. */
#ifndef BROKER_REPLICA_LOGDIR_SYNCED_H
#define BROKER_REPLICA_LOGDIR_SYNCED_H

#include "broker/replica/replica.h"

/* Reads the files, after broker_replicas_start(). Without it no log is listed or intact. */
void broker_synced_logs_start(struct broker *broker);

/* After the work queues of the replicas were freed. */
void broker_synced_logs_free(struct broker *broker);

/* Before broker_synced_logs_confirm(): no log in that directory is intact. */
void broker_synced_logs_discard(const struct broker_dir *dir);

/* Before any log is opened, with the epoch of the registration before this one; -1: unknown. */
void broker_synced_logs_confirm(struct broker *broker, const struct metadata_image *image,
                                int64_t previous_epoch);

/* The files of that call are being written. When they are, the replicas' `reopen_timer` fires. */
bool broker_synced_logs_await_confirmation(const struct broker *broker);

/* A thread may have removed a file (store/dir/synced_logs.h). */
void broker_synced_logs_rewrite(struct broker *broker);

/* False if no replica is intact, or will be when it is open. */
bool broker_may_have_intact_logs(const struct broker *broker);

/* The offset that the log must reach, if an unchecked file lists it; otherwise -1. */
int64_t replica_synced_unchecked_end(const struct replica *r);

void replica_synced_opened(const struct replica *r, const struct store_log *log, bool is_new);

/* The replica's state, settings or directory may have changed. */
void replica_synced_changed(const struct replica *r);

bool replica_is_intact(const struct replica *r);

#endif
