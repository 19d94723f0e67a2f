/* Records that are set aside: saved beside a log before it is truncated.
 *
 * A file is named "<offset>.log[.N][.lost].truncated" and has the format of a segment. N keeps an
 * earlier file of that offset. "lost" marks committed records that no operator has given up;
 * `craft set-aside accept-loss` changes it to "accepted".
 * Apache Kafka and older releases ignore these files. */
#ifndef STORE_ASIDE_H
#define STORE_ASIDE_H

#include "store/log/log.h"

#define STORE_ASIDE_SUFFIX ".truncated"
#define STORE_ASIDE_LOST_SUFFIX ".lost" STORE_ASIDE_SUFFIX

/* Durably saves all batches from the one that holds `from` to the end, and leaves the log as it is.
 * Call it on the thread that owns the log, just before a truncation to `from` or a full one.
 *
 * Segments that begin above `from` get a hard link, since the truncation only unlinks them. So it
 * needs the space of one segment at most, and with `from` -1, before a full truncation, none.
 * An error leaves no file. After ERR_NO_SPACE and ERR_BUSY it can be called again. */
enum err store_log_set_aside(struct store_log *log, int64_t from, bool is_loss) MUST_USE;

/* Whether this log, or its recovery, has set anything aside since the last call. */
bool store_log_take_aside_flag(struct store_log *log);

/* Before a full truncation, for an owner that removes the files again once it has another copy of
 * the records. Sets `*saved` (store_names_fini()) to their paths. */
enum err store_log_set_aside_all(struct store_log *log, struct store_names *saved) MUST_USE;

/* ---- private, for recovery and repairs ---- */

struct segment;

/* Copies the bytes from `position` on, where `offset` should begin. */
enum err aside_copy_tail(struct store_log *log, struct segment *seg, uint32_t position,
                         int64_t offset) MUST_USE;

/* Gives the segment's .log a second name. `log` may be a view. */
enum err aside_keep_segment(struct store_log *log, struct segment *seg) MUST_USE;

/* Renames the segment's .log. */
enum err aside_take_segment(struct store_log *log, const struct segment *seg) MUST_USE;

#endif
