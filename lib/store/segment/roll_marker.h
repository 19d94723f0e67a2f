/* The file "<base>.unsynced" marks a closed segment that is not synced yet.
 *
 * A power cut can keep the next segment and lose the end of the closed one, which then looks like
 * the work of compaction. So a roll creates the marker before the next segment, and the flush that
 * covers the closed one removes it. Like a swap, this relies on a directory's changes reaching the
 * disk in order. Apache Kafka and older releases ignore the file.
 *
 * It is empty, unless the roll itself may leave a gap in the offsets. Then it holds the size of the
 * segment in 4 bytes, inverted so that the zeroes of a lost write match no size. */
#ifndef STORE_ROLL_MARKER_H
#define STORE_ROLL_MARKER_H

#include "store/log/log_private.h"

/* Might the batches of the active segment end below `base`, where the next one is to begin? */
bool roll_may_leave_gap(const struct store_log *log, int64_t base);

/* Any thread. The owner then sets seg->has_marker. */
enum err roll_marker_write(const struct segment *seg, const char *dir, bool may_leave_gap) MUST_USE;

/* Does the segment's marker say that a gap behind it was there at the roll? */
enum err roll_marker_explains_gap(const struct store_log *log, const struct segment *seg,
                                  bool *out) MUST_USE;

/* Removes the markers of the closed segments that end between `from` and the recovery point. */
void roll_markers_remove(struct store_log *log, int64_t from);

#endif
