/* A *resume point* lets recovery skip the synced beginning of the active segment.
 *
 * The file "resume-point" holds what a scan up to there would yield: the state of the indexes, of
 * the aborted transactions and of the producers. It is only a hint, and is not synced. Recovery
 * uses it if
 *
 * - it passes its CRC, and lies in the active segment, at or below the recovery point;
 * - the intact batch that ends there has the recorded offset, leader epoch and CRC;
 * - it has all the aborted transactions that the segment's seal counts; and
 * - the index files and the .txnindex begin with the recorded entries, by their CRCs.
 *
 * So no truncation, and no other program that has opened the log, has to remove it. The previous
 * one is kept, because the checkpoint of the recovery point lags. Without either, or with a bad
 * batch behind the point, the segment is read whole. Damage in the skipped bytes is left to readers
 * and the scrub, as after a clean stop. */
#ifndef STORE_RESUME_H
#define STORE_RESUME_H

#include "store/log/log.h"
#include "store/dir/snapshot.h"

#define STORE_RESUME_FILE "resume-point"
#define STORE_RESUME_OLD_FILE STORE_RESUME_FILE ".old"

struct store_resume;

/* The least growth of the segment, and the least time, between two points. */
struct store_resume_limits {
    int64_t growth_bytes; /* one read of a scan */
    int64_t interval_ms;  /* below that of a broker's background flushes */
};
#define STORE_RESUME_LIMITS_DEFAULT \
    ((struct store_resume_limits){.growth_bytes = 256 << 10, .interval_ms = 30000})

/* The default. A weak symbol: the simulator, whose logs are small, links its own. */
struct store_resume_limits store_resume_limits(void);

/* Is a new point worth its two syncs? `now_ms` is of a monotonic clock. */
bool store_log_resume_is_due(const struct store_log *log, int64_t now_ms);

/* The same, and other flushes, such as the journal's, have passed the last point. */
bool store_log_resume_is_overdue(const struct store_log *log, int64_t now_ms);

/* Right after store_log_flush_begin(), whose flush then syncs the indexes too. NULL: there will be
 * no point, as when `producers` is not of the log's end. */
struct store_resume *store_log_resume_begin(struct store_log *log, struct store_flush *flush,
                                            const struct store_snapshot *producers, int64_t now_ms);

/* Any thread, after store_flush_run(): writes the point if it can, and frees it. NULL is allowed.
 */
void store_resume_finish(struct store_resume *take_resume, const struct store_flush *flush);

/* store_log_close(), which leaves a point if that is worth it. */
enum err store_log_close_resumable(struct store_log *log,
                                   const struct store_snapshot *producers) MUST_USE;

#endif
