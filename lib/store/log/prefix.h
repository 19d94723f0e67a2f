/* A log whose oldest records are kept elsewhere, in tiered storage or by other replicas: it
 * remembers their leader epochs, can restart behind them, and can get them back. */
#ifndef STORE_PREFIX_H
#define STORE_PREFIX_H

#include "store/log/log.h"
#include "store/dir/snapshot.h"

struct store_epoch {
    int32_t epoch;
    int64_t start_offset;
};

/* What a log knows of the records below an offset. */
struct store_prefix {
    int64_t end_offset;
    const struct store_epoch *epochs; /* rising */
    size_t epoch_count;
    const struct store_producer_entry *producers;
    size_t producer_count;
};

/* Epochs are kept from `offset` on, even if the log starts later; INT64_MAX: from its start. The
 * list may lack old epochs, but none between two that it has. */
void store_log_keep_epochs(struct store_log *log, int64_t offset);

/* Adds the epoch before the oldest known one, or lets that begin earlier. False: it is neither, and
 * nothing has changed. So call it for a whole list, from the newest epoch on. */
bool store_log_prepend_epoch(struct store_log *log, int32_t epoch, int64_t start_offset);

/* The same with those of a log that this one is a copy of. */
void store_log_inherit_epochs(struct store_log *log, const struct store_log *original);

/* Replaces the log by an empty one at the end of the prefix, durably. No flush may be under way.
 *
 * The producer snapshot is written last. So a crash leaves the beginning of the old log, or an
 * empty log without a snapshot, or the result. After ERR_BUSY or ERR_NO_SPACE call it again. */
enum err store_log_restart(struct store_log *log, const struct store_prefix *prefix) MUST_USE;

/* Are the records below `offset` durable, and all names and epochs? */
bool store_log_is_synced(const struct store_log *log, int64_t offset);

/* Lowers the log start offset, at most to the base of the first segment. The caller writes the
 * checkpoint. */
void store_log_lower_start(struct store_log *log, int64_t offset);

/* ---- a segment in front of the first ---- */

/* The log starts at `from` again, with a damaged range (damage.h) up to its present first segment.
 * Creates two empty files and syncs nothing. ERR_BUSY: not now. Other errors are the disk's. */
enum err store_log_prepend_missing(struct store_log *log, int64_t from) MUST_USE;

struct store_prepend;

struct store_prepend_source {
    int64_t base_offset; /* below the log's base offset */
    /* Whole batches from there on. Those that the log has already are left out. */
    struct slice batches;
    const struct store_aborted_txn *aborted; /* at least all whose markers are among them */
    size_t aborted_count;
    const struct store_producer_entry *producers; /* as of the base offset */
    size_t producer_count;
    int64_t modified_ms;
};

/* Does the journal have entries of segments that were removed? Its replay would write them into a
 * new segment of the same name, so none can be prepended until they are gone (journal.h). */
bool store_log_has_journaled_prefix(const struct store_log *log);

/* new and commit on the owner's thread; write and discard on any, while the log is used as usual.
 * Nobody else may create the log's directory anew, or compact it, until discard or commit. */
struct store_prepend *store_prepend_new(const struct store_log *log);
void store_prepend_free(struct store_prepend *prepend); /* NULL is allowed; the files stay */

/* Writes and syncs the files under temporary names. Errors: ERR_CORRUPT, and those of the disk. */
enum err store_prepend_write(struct store_prepend *prepend,
                             const struct store_prepend_source *source) MUST_USE;

/* The segment becomes the log's first; its name is durable with the next flush, or the next write.
 * ERR_NOT_FOUND: the log has another base offset or directory by now, or a journaled prefix. After
 * any error: discard. */
enum err store_prepend_commit(struct store_prepend *prepend, struct store_log *log) MUST_USE;

/* Removes the files. What stays is removed when the log is opened again. */
void store_prepend_discard(struct store_prepend *prepend);

#endif
