/* Reading a log without waiting for its disk.
 *
 * The owner first tries with what is in memory and in the page cache:
 *
 *     store_log_nowait_begin(log);
 *     e = store_log_read(log, &query, &read);          // may be ERR_WOULD_BLOCK
 *     missed = store_log_nowait_end(log);
 *
 * If that fails, a thread does the same on a view: a private copy of what the log knows of a few
 * segments, with descriptors of its own.
 *
 *     view = store_log_view(log, missed, 1);           // owner
 *     store_view_run(view, read_it, arg);              // any thread
 *     if (store_log_view_done(log, view)) …            // owner; false: try again
 *
 * Meanwhile the log is used as ever, and may even be closed. A view may then read other bytes than
 * it expects, or none, so its results and errors count only while store_view_is_current(). */
#ifndef STORE_VIEW_H
#define STORE_VIEW_H

#include "store/log/log.h"

/* Until the end, reads of the log fail with ERR_WOULD_BLOCK if they need a file that is closed,
 * bytes that are not cached, or the indexes of a segment that were not loaded yet. Not for appends.
 * For retention and compaction, the end returns the base offset of the segment that was missed. */
void store_log_nowait_begin(struct store_log *log);
int64_t store_log_nowait_end(struct store_log *log);

struct store_view;

/* Of at most `segments_max` segments, from the one that contains `offset`. Touches no file. */
struct store_view *store_log_view(const struct store_log *log, int64_t offset,
                                  uint32_t segments_max);

/* The offset behind its last segment. */
int64_t store_view_end(const struct store_view *view);

/* Any thread, once, while the log's store_files exist. `copy` is a log of these segments alone,
 * without leader epochs and aborted transactions. `read` must not change it or keep a pin. */
typedef void store_view_fn(void *arg, struct store_log *copy);
void store_view_run(struct store_view *view, store_view_fn *read, void *arg);

/* Does `log`, which may be another one by now, still have the bytes that the view saw? */
bool store_view_is_current(const struct store_view *view, const struct store_log *log);

/* After the run. If the view is current, the log takes over the indexes that it has loaded or
 * rebuilt. Returns whether it is. */
bool store_log_view_done(struct store_log *log, struct store_view *view);

/* NULL is allowed. */
void store_view_free(struct store_view *view);

/* For a view: loads what retention and compaction ask of segments, from the first up to one that
 * has records newer than `until_ms`, or cannot be read. `*whole`: there was none such. The error is
 * that of the first segment. Only compaction needs the first timestamps: it passes INT64_MAX. */
enum err store_log_load_timestamps(struct store_log *copy, int64_t until_ms, bool *whole) MUST_USE;

/* ---- a read in two steps: found on a view, handed out by the log ---- */

struct store_span {
    int64_t base_offset;
    int64_t bound; /* as store_log_read_bound(), if it was asked for */
    uint32_t position;
    uint32_t length; /* 0: there is nothing */
    uint32_t first_size;
    uint32_t verified_to; /* the position up to which a check has found all intact; 0: none */
    bool has_epoch;
};

/* Where store_log_read() would read with min_one. Nothing stays pinned. */
enum err store_log_find_span(struct store_log *log, const struct store_read_query *query,
                             bool with_bound, struct store_span *out) MUST_USE;

/* store_log_read() of at most a span that was found for the same offset on a current view. Reads
 * nothing; it opens files that the view has just had open. */
enum err store_log_read_span(struct store_log *log, const struct store_span *span,
                             const struct store_read_query *query, struct store_read *out) MUST_USE;

/* ---- for readers that may check no CRC (store/segment/trust.h) ---- */

/* Shortens a span so that it ends before damage. ERR_CORRUPT: its first batch is damaged. */
enum err store_log_verify_span(struct store_log *log, struct store_span *span) MUST_USE;

/* store_log_read() of such a span. `is_at_end`: the offset was appended a moment ago. */
enum err store_log_read_verified(struct store_log *log, const struct store_read_query *query,
                                 bool is_at_end, struct store_read *out) MUST_USE;

/* Has that, since store_log_nowait_begin(), found its bytes cached but too many for a loop to
 * check? */
bool store_log_lacks_only_check(const struct store_log *log);

/* ---- aborted transactions: a thread brings them into the page cache ---- */

/* Lists what store_log_aborted() would read, in a private form. Reads nothing. */
enum err store_log_aborted_blocks(const struct store_log *log, int64_t from, int64_t to,
                                  struct buf *blocks) MUST_USE;

/* For any view of that log: reads them. Errors are left to store_log_aborted(). */
void store_log_prefetch_aborted(struct store_log *copy, const struct buf *blocks);

/* ---- choosing segments for a search by time; these read nothing ---- */

/* The first offset from `offset` on whose segment may have a timestamp ≥ `timestamp`, or LEO. */
int64_t store_log_skip_older(const struct store_log *log, int64_t offset, int64_t timestamp);

/* A timestamp that some record from the log start offset on is known to reach; −1: none. */
int64_t store_log_known_timestamp(const struct store_log *log);

#endif
