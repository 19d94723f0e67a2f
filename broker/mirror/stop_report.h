/* What a promotion or a failover would do to the groups, as DescribeMirror reports it. Pure.
 *
 * Finding that out walks all offsets of both clusters, and there may be millions. So the
 * coordinator does it once after each reading, and requests only look at the result. */
#ifndef BROKER_MIRROR_STOP_REPORT_H
#define BROKER_MIRROR_STOP_REPORT_H

#include "broker/mirror/offsets.h"

struct mirror_readings {
    const struct mirror_view *view;
    const struct mirror_groups *groups; /* ours; the report borrows from them */
    const struct mirror_survey *latest; /* these two may be NULL */
    const struct mirror_survey *checkpoint;
};

/* The groups of a topic whose position the checkpoint lacks. */
struct mirror_readers {
    struct slice *ids;
    int32_t count;
};

/* A zeroed one is empty. */
struct mirror_stop_report {
    struct arena arena;
    struct mirror_problem promotion_awaits; /* set by the coordinator */
    int32_t source_groups;                  /* that have offsets */
    struct mirror_skips failover_skips;
    struct mirror_skips promotion_skips;
    struct wire_describe_mirror_response_contested_groups *contested;
    int32_t contested_count;
    struct slice *differences; /* of the newest survey, with those that its round has added */
    int32_t difference_count;
    struct map readers[2]; /* struct mirror_readers by topic, if it is not covered and if it is */
};

/* Fills an empty report. */
void mirror_stop_report_make(const struct mirror_readings *from, struct mirror_stop_report *out);
void mirror_stop_report_fini(struct mirror_stop_report *report);

/* A failover goes by the checkpoint, which may be old, and a promotion by the source as it is. This
 * returns the survey of a promotion, or NULL. */
const struct mirror_survey *mirror_newest_survey(const struct mirror_survey *latest,
                                                 const struct mirror_survey *checkpoint);

#endif
