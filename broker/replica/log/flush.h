/* Making a replica's log durable in the background.
 *
 * With flush.messages=1, the default, an append counts when it is durable. Such topics share syncs
 * through the journal (journal.h), and a leader's followers fetch its records while it syncs them.
 * An unsynced topic survives by replication, and its flushes only bound what a restart must scan:
 * a rolled segment is flushed soon, and flush.ms flushes that long after an append. */
#ifndef BROKER_REPLICA_LOG_FLUSH_H
#define BROKER_REPLICA_LOG_FLUSH_H

#include "broker/replica/replica.h"

/* Flushes after `delay_ms` unless a flush is due earlier. */
void replica_flush_soon(struct replica *r, int64_t delay_ms);

/* The same if nobody waits for it. */
void replica_flush_in_background(struct replica *r, int64_t delay_ms);

/* Makes the names of a new partition durable, not its records: a client may have written a lot by
 * then, and all writes to the disk would wait for it. */
void replica_flush_names_soon(struct replica *r);

/* After every append of a leader, and every answer to a follower: obeys flush.messages and
 * flush.ms. What was appended counts now, or as soon as it is durable: the partition's state, its
 * followers, those who wait for it and a move are told then (one flush for all that came during the
 * last one). */
void replica_flush_appended(struct replica *r);

/* In its place, for records that need a sync but whose writer has held it back. It may be called
 * while a thread has the log, and counts nothing before it returns. */
void replica_flush_uncounted(struct replica *r);

/* The log is back from a thread: what waited for it goes on. */
void replica_flush_resume(struct replica *r);

/* For journal.h: a commit has made records durable, or the journal cannot take them after all. */
void replica_flush_committed(struct replica *r);
void replica_flush_directly(struct replica *r);

/* For aged.h: in the background, and not through the journal. */
void replica_flush_aged(struct replica *r);

/* The log is about to be closed or deleted: a flush under way ends without it. */
void replica_flush_detach(struct replica *r);

/* The same for all of them: the broker ends. */
void replica_flushes_detach(struct broker *broker);

/* An estimate, for a replica that has its log. The kernel may have written them back. */
uint64_t replica_unsynced_bytes(const struct replica *r);

/* Right after a flush of its log has begun. NULL: it leaves no resume point (store/log/resume.h).
 */
struct store_resume *replica_maybe_begin_resume(struct replica *r, struct store_flush *flush);

/* Would a direct flush spare the next recovery from reading synced bytes? The journal's checkpoints
 * leave no resume point while writes wait for them, nor during an append. */
bool replica_lacks_resume_point(const struct replica *r);

#endif
