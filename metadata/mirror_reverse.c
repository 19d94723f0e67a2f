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

struct metadata_mirrored_partition
metadata_reverse_partition(struct metadata_mirrored_partition before, int64_t fork_offset,
                           int64_t join_offset)
{
    struct metadata_mirrored_partition p =
        metadata_mirrored_partition_new(before.topic_id, before.partition_id);
    p.fork_offset = max_i64(fork_offset, 0);
    p.join_offset = max_i64(join_offset, p.fork_offset);
    p.earlier_tail_end = metadata_reverse_tails_end(&before);
    return p;
}

int64_t metadata_reverse_tails_end(const struct metadata_mirrored_partition *p)
{
    bool has_tail = p->tail_end_offset > p->fork_offset && !p->is_tail_given_up;
    return has_tail ? p->tail_end_offset : p->earlier_tail_end;
}

int64_t metadata_reverse_start_limit(const struct metadata_mirrored_partition *p, int64_t log_start)
{
    if (log_start < p->earlier_tail_end) { /* where that tail begins is not recorded */
        return log_start;
    }
    bool is_unchecked = p->fork_offset >= 0 && p->tail_end_offset < 0;
    bool may_have_tail = is_unchecked || log_start < metadata_reverse_tails_end(p);
    return may_have_tail ? max_i64(p->fork_offset, log_start) : INT64_MAX;
}
