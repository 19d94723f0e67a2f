/* Moving a replica to another log directory of this broker (KIP-113, KIP-858).
 *
 * Beside the log a *future* one grows in the other directory, "<topic>-<n>.<hex>-future", by
 * copying the log piece by piece on a thread of its own. When it has caught up and
 * little is left to flush, the controller is told of the new directory; when the metadata say so,
 * too, the future log takes the place of the old one, whose directory is removed. That swap is an
 * operation in the replica's queue: appends wait for it, reads go on all the while. After a restart
 * the copying begins again from nothing. A move is given up when the other directory fails.
 *
 *     CREATING → WAITING → COPYING → (told to the controller) → TELLING → (in the metadata) → over
 *
 * What happens to the log meanwhile must be told here: appends, truncations, changed metadata. */
#ifndef BROKER_REPLICA_MOVE_MOVE_H
#define BROKER_REPLICA_MOVE_MOVE_H

#include "broker/replica/logdir/dirs.h"
#include "broker/replica/replica.h"

/* The exception to the rule that nothing on the main loop waits for a disk: a future log is created
 * there. Only an administrator causes that, and rarely. */
#define REPLICA_MOVE_WAITS "a replica is moved to another log directory"

/* Copied side by side; others wait their turn. */
enum { REPLICA_MOVES_MAX = 8 };

/* Counts the moves and cancellations that a restart would not know of yet. `done` is called
 * whenever that falls to zero. */
struct replica_move_wait {
    int pending;
    void (*done)(struct replica_move_wait *wait);
};

/* Begins to move the replica, which is online, to `to`, or goes on if it is on its way there. A
 * move to another directory is cancelled, and that is all if the log is in `to` already. `wait` may
 * be NULL. Errors: KAFKA_STORAGE_ERROR; REPLICA_NOT_AVAILABLE: another move is just ending. */
enum err replica_move_to(struct replica *r, struct broker_dir *to,
                         struct replica_move_wait *wait) MUST_USE;

/* Gives the move up, if there is one, and removes what was copied; `keep` leaves the files alone,
 * as when their disk has failed. */
void replica_move_give_up(struct replica *r, bool keep);

/* The log has more records or another start, or the partition's metadata have changed; and: the log
 * was truncated. The next step follows it. Cheap when nothing moves. */
void replica_move_changed(struct replica *r);
void replica_move_cut(struct replica *r);

/* The directory that the metadata should name: that of the log, or of a future log that has
 * caught up. */
struct uuid replica_move_wanted_dir(const struct replica *r);

/* What is known of a future log. False: there is none. */
struct replica_move_view {
    struct broker_dir *to;
    int64_t start_offset;
    int64_t end_offset;
    int64_t recovery_point;
    uint64_t size; /* bytes */
};
static inline bool replica_move_view(const struct replica *r, struct replica_move_view *out)
{
    if (r->future != NULL) {
        *out = *r->future;
    }
    return r->future != NULL;
}

/* ---- start and end of the broker ---- */

/* Any thread. Was the move that made this future log cancelled? */
bool replica_move_is_cancelled(const struct store_fs *fs, const char *future);

/* When the log has been opened: discards the other copies that were found at the start
 * (broker/replica/copies.h), and begins again a move that one of them shows. Later calls do
 * nothing. */
void replica_move_restart(struct replica *r);

/* Waits for work under way, flushes and closes the future logs; notes in their directories if one
 * could not be closed cleanly. What is known of them stays for the checkpoints. */
void replica_moves_close(struct broker *broker);

/* Frees everything; future logs stay on disk. */
void replica_moves_free(struct broker *broker);

#endif
