/* A log in a log directory: a replica's, or the future log of a move.
 *
 * The directory lists them, and takes its checkpoints and its clean-shutdown mark from that list.
 * The rules that keep a log and those files in agreement are here, once for both kinds:
 *
 * - A truncation is synced. A lost write would bring back old batches, which recovery cannot tell
 *   from the new ones if they end at the same offset.
 * - Nothing is appended while the checkpoints promise more than the log has.
 * - A directory is clean only if all its logs were closed.
 *
 * The `struct store_log` travels between the main loop and threads, so its owner keeps that
 * pointer. Functions that take a `struct hosted_log` are for the main loop, the others for the
 * thread that has the log. */
#ifndef BROKER_REPLICA_LOGDIR_HOSTED_H
#define BROKER_REPLICA_LOGDIR_HOSTED_H

#include "broker/replica/logdir/checkpoint.h"
#include "store/log/log.h"

enum hosted_state {
    HOSTED_UNOPENED, /* its files and checkpoints, if any, are as the last process left them */
    HOSTED_OPEN,
    HOSTED_RETIRING, /* a restart may take another log for it, so a new start does not count */
    HOSTED_CLOSED,
    HOSTED_ABANDONED /* its files stay as they are, and need recovery */
};

struct hosted_log;

struct hosted_owner {
    struct checkpoint_entry (*entry)(const struct hosted_log *h); /* what is true now */
    void (*start_synced)(struct hosted_log *h);                   /* `start.synced` has risen */
};

struct hosted_log {
    struct list node;       /* in the directory's list */
    struct broker_dir *dir; /* NULL: it has never been in one */
    const struct hosted_owner *owner;
    const char *topic; /* borrowed while it is listed */
    int32_t index;
    enum hosted_state state;
    struct checkpoint_entry written; /* as last written to the files, or read from them */
    struct checkpointed_start start;
    struct list in_raised; /* while only its start waits for a checkpoint */
};

/* ---- in the directory's list ---- */

void hosted_log_init(struct hosted_log *h, const struct hosted_owner *owner, const char *topic,
                     int32_t index);
void hosted_log_enter(struct hosted_log *h, struct broker_dir *dir);

/* The checkpoints are written without it from now on. Again is harmless. */
void hosted_log_leave(struct hosted_log *h);

/* `h` becomes the log of `future`, in that directory, and `future` leaves. */
void hosted_log_replace(struct hosted_log *h, struct hosted_log *future);

/* After a truncation or a recovery, for a log that ends at `end_offset`. If true, the owner must
 * call replicas_checkpoint_wait() at once, and append nothing before that has ended. */
bool hosted_log_is_overstated(const struct hosted_log *h, int64_t end_offset);

/* Flushes and frees the log. After an error it counts as abandoned. */
enum err hosted_log_close(struct hosted_log *h, struct store_log *take_log) MUST_USE;

/* In its place, after a thread has called store_log_close(). */
void hosted_log_note_closed(struct hosted_log *h, enum err result);

/* The log will not be closed. */
void hosted_log_abandon(struct hosted_log *h);

/* May the directory get the clean-shutdown mark? */
bool hosted_logs_are_clean(const struct broker_dir *dir);

/* ---- the files ---- */

/* Where the file system ignores case, an existing `path` may lead to the directory of a topic with
 * another spelling. Errors: INVALID_TOPIC_EXCEPTION (it does), and those of the file system. */
enum err hosted_check_spelling(const struct store_fs *fs, const char *path,
                               struct store_error *why) MUST_USE;

/* `new_of` is the topic id of a log that is to be created; zero: its directory exists. */
enum err hosted_log_open(const struct store_fs *fs, const struct store_log_options *options,
                         struct uuid new_of, struct store_log **out,
                         struct store_error *why) MUST_USE;

/* Durably. After ERR_BUSY call it again; see store_log_truncate_to(). */
enum err hosted_log_truncate(struct store_log *log, int64_t offset) MUST_USE;

/* The log is empty and begins at `offset`. Unless it `syncs`, a power cut may undo that. */
enum err hosted_log_truncate_fully(const struct store_fs *fs, struct store_log *log, int64_t offset,
                                   bool syncs) MUST_USE;

#endif
