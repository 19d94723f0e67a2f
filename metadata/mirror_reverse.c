/* See mirror_reverse.h. */
#include "metadata/mirror_reverse.h"

enum metadata_mirror_failure metadata_reverse_failure(const struct metadata_reversed_log *log)
{
    bool has_tail = log->end > log->fork_offset;
    bool is_overtaken = log->source_start > min_i64(log->end, log->fork_offset);
    /* In a compacted tail, values that the source never had have replaced its own. */
    if (has_tail && (log->is_compacted || log->end > log->join_offset ||
                     (is_overtaken && log->start < log->end))) {
        return METADATA_MIRROR_TAIL_IN_THE_WAY;
    }
    return is_overtaken && log->has_own_retention && log->end > 0 ? METADATA_MIRROR_OVERTAKEN
                                                                  : METADATA_MIRROR_NO_FAILURE;
}

int64_t metadata_reverse_start(const struct metadata_reversed_log *log)
{
    int64_t followed = min_i64(log->source_start, log->end);
    return log->has_own_retention ? log->start : max_i64(log->start, followed);
}
