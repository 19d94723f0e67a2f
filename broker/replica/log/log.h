/* A replica's log on disk: settings, producer state beside it, close, delete. It is opened in
 * open.h and cut in cut.h. */
#ifndef BROKER_REPLICA_LOG_LOG_H
#define BROKER_REPLICA_LOG_LOG_H

#include "broker/replica/replica.h"

/* A setting of the topic, or else of the broker. */
int64_t replica_log_setting(const struct replica *r, const char *name);

/* Resolves those that are used often again. */
void replica_log_configure(struct replica *r);

/* The same for a log that is to be opened. */
struct store_log_config replica_log_config(const struct replica *r);

/* For the log: a new segment has begun (struct store_log_options). */
void replica_log_rolled(void *arg, int64_t base_offset);

/* Notes the producer state of batches that were appended just now. Readers must be told of aborted
 * transactions: when the disk has no room for that, the log is cut before the marker again and this
 * returns ERR_NO_SPACE, as an append does on a full disk. Batches below `fresh_from` are not new: a
 * follower is catching up with them (producers.h). */
enum err replica_log_note_producers(struct replica *r, struct slice batches,
                                    int64_t fresh_from) MUST_USE;

/* For a new leader. A copy of a compacted log can know an expired producer by an earlier batch than
 * its last, and would refuse its next sequence number until the periodic expiry. */
void replica_log_drop_stale_producers(struct replica *r);

/* Flushes, writes the producer snapshot, closes; r->log is NULL afterwards. */
enum err replica_log_close(struct replica *r) MUST_USE;

/* The replica goes: its directory is renamed soon, and removed after log.segment.delete.delay.ms;
 * r->log is NULL afterwards. */
void replica_log_delete(struct replica *r);

/* The directory has failed: frees the log as it is; r->log is NULL afterwards. */
void replica_log_give_up(struct replica *r);

/* `log`, which has everything that r->log has, takes its place under the partition's name in `to`;
 * the old directory is removed. On an error nothing has changed and `log` is still the caller's. */
enum err replica_log_replace(struct replica *r, struct store_log *log,
                             struct broker_dir *to) MUST_USE;

#endif
