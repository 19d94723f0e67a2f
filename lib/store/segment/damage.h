/* Damaged ranges of a log: finding them, and serving what lies around them.
 *
 * A log keeps its damaged bytes until repair.h replaces them or their segment is deleted. Once a
 * range is known, a read ends before it, fails inside it with ERR_CORRUPT and works behind it;
 * store_log_scan() skips it. The ranges are kept in memory only.
 *
 * A verification reads one segment from the disk, bypassing the page cache:
 *
 *     v = store_verify_new(log, offset, gapless);      // the log's owner
 *     while (!store_verify_is_done(v))
 *         store_verify_run(v, bytes_max);              // any thread
 *     e = store_log_verified(log, v);                  // the owner
 *     store_verify_free(v);
 *
 * It checks CRCs, and what they do not cover by its neighbors: base offsets and leader epochs.
 * Wrong offset and time indexes are rebuilt; a wrong .txnindex is an empty damaged range.
 * Meanwhile the log is used as usual, and may be closed. */
#ifndef STORE_DAMAGE_H
#define STORE_DAMAGE_H

#include "store/log/log.h"

/* Offsets [from, to) and bytes [position, end_position) of one segment. Either may be empty. */
struct store_damage {
    int64_t from;
    int64_t to;
    uint32_t position;
    uint32_t end_position;
    const char *reason; /* a constant text */
};

/* The first damaged segment from that of `offset` on. The ranges are in order, and valid until the
 * log changes. */
struct store_damaged_segment {
    int64_t base;
    int64_t end; /* INT64_MAX: it is the active one */
    const struct store_damage *ranges;
    uint32_t count; /* 0: there is no such segment */
};
struct store_damaged_segment store_log_damage(const struct store_log *log, int64_t offset);

/* The lowest offset that store_log_scan() has skipped as damaged; INT64_MAX: none. What the owner
 * has derived from such a scan is incomplete. */
int64_t store_log_skipped_from(const struct store_log *log);

/* After store_log_scan() or store_log_prepare_writes() has failed with `e`: verifies the segment in
 * which that happened, and waits for the disk. True: it has found new damage, so call again. */
bool store_log_find_damage(struct store_log *log, enum err e);

struct store_verify;

/* Of the segment of `offset`, as far as it is written. `gapless`: this replica has never compacted
 * the log, so offsets that are missing at the end of a segment are lost. Touches no file. */
struct store_verify *store_verify_new(const struct store_log *log, int64_t offset, bool gapless);

/* Reads about `bytes_max`. Returns how many bytes it has read. */
uint64_t store_verify_run(struct store_verify *v, uint64_t bytes_max);
bool store_verify_is_done(const struct store_verify *v);

/* The offsets that it covers. */
int64_t store_verify_base(const struct store_verify *v);
int64_t store_verify_end(const struct store_verify *v);

/* When it is done: the offset behind its last batch or damaged range. */
int64_t store_verify_batches_end(const struct store_verify *v);

/* When it is done: is the log gapless, and has the segment shown no gap either? */
bool store_verify_is_dense(const struct store_verify *v);

/* When it is done: has it found more damaged bytes than the log knew of when it began? */
bool store_verify_has_new_damage(const struct store_verify *v);

/* The findings replace what the log knew of those bytes. ERR_NOT_FOUND: the segment has changed
 * meanwhile. ERR_BUSY: no descriptor was left. ERR_IO: the disk has failed, not just some blocks.
 */
enum err store_log_verified(struct store_log *log, struct store_verify *v) MUST_USE;

/* In place of that, for a log that keeps no damage: sets `*out` to the first range that was found.
 * False: there is none, or the segment has changed meanwhile. */
bool store_verify_first_damage(const struct store_verify *v, const struct store_log *log,
                               struct store_damage *out);

/* Afterwards: has that replaced the indexes? The next flush syncs them. */
bool store_verify_has_rebuilt_indexes(const struct store_verify *v);

/* NULL is allowed. */
void store_verify_free(struct store_verify *v);

#endif
