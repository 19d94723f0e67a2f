/* A response to DescribeMirror in a few figures, for the findings, the metrics and the console. */
#ifndef HEALTH_MIRRORS_H
#define HEALTH_MIRRORS_H

#include "health/facts.h"
#include "metadata/mirror.h"

/* How many there are, and the first. */
struct health_mirror_tally {
    int64_t count;
    const struct wire_mirror_topic *topic;
    int32_t partition;
};

/* All are 0 for a stopped mirror. */
struct health_mirror_sums {
    struct health_mirror_tally failed;  /* partitions */
    struct health_mirror_tally skipped; /* partitions */
    struct health_mirror_tally kept;    /* partitions whose log start a tail holds back */
    struct health_mirror_tally copying; /* topics outside the checkpoint that have not failed */
    int64_t uncovered_topics;           /* all outside it */
};

struct health_mirror_sums health_mirror_sums(const struct wire_describe_mirror_response *status);

/* Before the first checkpoint, the time in the present state: a mirror that never reaches one must
 * not look new. */
static inline int64_t health_checkpoint_age_ms(int64_t checkpoint_ms, int64_t since_ms,
                                               int64_t now_ms)
{
    return max_i64(max_i64(now_ms, 0) - max_i64(checkpoint_ms < 0 ? since_ms : checkpoint_ms, 0),
                   0);
}

/* What the next checkpoint, the promotion or the stop waits for; empty if nothing. */
struct slice health_mirror_obstacle(const struct wire_describe_mirror_response *status);

/* Does a mirror that has not stopped copy the group's offsets of that topic? Then the group is not
 * behind there while it has no members, since its consumers run at the source. */
bool health_offset_is_mirrored(const struct health_facts *facts, struct slice group,
                               struct slice topic);

/* Has the group consumed a mirrored topic here, so that its offsets are no longer copied? */
bool health_group_is_contested(const struct health_facts *facts, struct slice group);

#endif
