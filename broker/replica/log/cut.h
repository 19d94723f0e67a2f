/* A follower's log is cut where it parts from its leader's, on a thread of its directory. */
#ifndef BROKER_REPLICA_LOG_CUT_H
#define BROKER_REPLICA_LOG_CUT_H

#include "broker/replica/replica.h"

/* Whether and how the records are saved before a truncation (store/log/aside.h). */
enum replica_aside {
    REPLICA_ASIDE_NOTHING,
    REPLICA_ASIDE_KEPT,
    REPLICA_ASIDE_LOST,
    /* Of a whole log that is copied again. The leader may turn out to be damaged, so the files stay
     * until replica_note_copied() finds that the log has reached its old end; for good, if an
     * election has recorded a loss by then. */
    REPLICA_ASIDE_UNTIL_COPIED,
};

/* Cuts the log at `offset`, or only takes note when it ends there. True: that takes a while; the
 * replica is busy and out of its fetcher until it is done. The truncation is synced. */
bool replica_cut(struct replica *r, int64_t offset);

/* The same below the log's end, once the records are saved. */
void replica_cut_aside(struct replica *r, int64_t offset, enum replica_aside aside);

/* Before a follower appends a batch of that leader epoch. A power cut may undo a full truncation,
 * or one that the last process did not finish. Elections trust the newer epoch, which is harmless
 * unless truncated records were replaced by ones of an older epoch. Only then does this sync the
 * truncation; the replica is busy until that is done. */
void replica_sync_cut_before(struct replica *r, int32_t epoch);

/* After a repair: loads the producer state and aborted transactions that were derived around the
 * damage again. The follower must have no append or sync under way, and is busy meanwhile. */
void replica_reload_producers(struct replica *r);

/* The log was opened after an unclean shutdown, which may have left a truncation unsynced. */
void replica_assume_cut(struct replica *r);

/* The leader's log begins behind our end: starts anew at `offset`, after a while. */
void replica_begin_anew(struct replica *r, int64_t offset);

/* The same, once the whole log is saved. */
void replica_begin_anew_aside(struct replica *r, int64_t offset, enum replica_aside aside);

/* Truncates the log fully, to copy it again. `aside` applies to the records from `offset` on, and
 * REPLICA_ASIDE_UNTIL_COPIED to those before. */
void replica_cut_to_copy(struct replica *r, int64_t offset, enum replica_aside aside);

/* A follower has appended what it fetched. */
void replica_note_copied(struct replica *r);

/* replica_begin_anew() at once, for a log without a batch: there is nothing to remove or to read.
 * ERR_NOT_LEADER_OR_FOLLOWER: not now, as the replica's queue is not empty. */
enum err replica_begin_at(struct replica *r, int64_t offset) MUST_USE;

#endif
