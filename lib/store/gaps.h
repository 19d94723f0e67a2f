/* Whether offsets between a segment's last batch and the next segment were compacted or lost. */
#ifndef STORE_GAPS_H
#define STORE_GAPS_H

#include "store/log_private.h"

enum gap_cause {
    GAP_EXPLAINED, /* by compaction, or by offsets that were too far apart for one segment */
    GAP_UNKNOWN,   /* the log may be compacted, but nothing shows that this segment is whole */
    GAP_LOSS,
};

/* For a closed segment that was just scanned, and whose index files are not rewritten yet. */
enum err gap_find_cause(const struct store_log *log, const struct store_log_options *options,
                        const struct segment *seg, const struct segment_scan *scan,
                        enum gap_cause *out) MUST_USE;

/* For the same: false if its marker or an incomplete time index shows that it was never synced. */
enum err gap_was_segment_synced(const struct store_log *log, const struct segment *seg,
                                bool *out) MUST_USE;

#endif
