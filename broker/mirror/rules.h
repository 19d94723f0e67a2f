/* When a survey becomes a checkpoint, a promotion may end, and a mirror has stopped. Pure.
 * Each function notes the first reason against that, if there is one. */
#ifndef BROKER_MIRROR_RULES_H
#define BROKER_MIRROR_RULES_H

#include "broker/mirror/survey.h"

/* Has our topic the partitions and the settings of the source's? */
bool mirror_topic_is_current(const struct metadata_image *image, const struct metadata_topic *ours,
                             const struct mirror_source_topic *theirs);

/* What keeps the topic from having all of that survey. */
enum mirror_delay mirror_judge_topic(const struct mirror_view *view, const struct mirror_topic *t,
                                     const struct mirror_survey *survey,
                                     struct mirror_problem *why);

/* For so long one topic holds back the checkpoint of the others. The second is Kafka's default for
 * transaction.max.timeout.ms. A lag that shrinks needs no limit: the awaited survey stays the same,
 * so the copy reaches it. */
enum {
    MIRROR_UNREADABLE_WAIT_MS = 60 * 1000,
    MIRROR_OPEN_TXN_WAIT_MS = 15 * 60 * 1000,
    MIRROR_STALLED_WAIT_MS = 15 * 60 * 1000,
};

/* Updates each topic's `wait` for the survey that is `pending`. An excluded topic is overdue at
 * once.
 *
 * `elapsed_ms` must be time between two surveys without a flaw. Otherwise the loss of the source
 * would make its lagging topics overdue, and replace the checkpoint that a failover needs. */
void mirror_count_waits(struct mirror_view *view, const struct mirror_survey *pending,
                        int64_t elapsed_ms);

/* Our last stable offsets have reached the survey's high watermarks, in copies that agree with the
 * source, and with the settings of `latest`. Sets each topic's `is_reached`.
 *
 * A topic that has failed, has skipped records or has settings that are refused is left out. So is
 * one that the last checkpoint did not cover, unless it has caught up or `awaits_all`; and one that
 * is overdue, unless it is being copied again and `awaits_all`. */
void mirror_judge_checkpoint(struct mirror_view *view, const struct mirror_survey *survey,
                             const struct mirror_survey *latest, bool awaits_all,
                             struct mirror_problem *why_not);

/* We have every record of the source, no transaction is open, and its groups have no members and
 * skip nothing without the operator's choice. If the mirror is being promoted, the records are also
 * synced, and a craft source is frozen. */
void mirror_judge_promotion(const struct mirror_view *view, const struct mirror_survey *survey,
                            struct mirror_problem *why_not);

/* Every partition has its end, and every group was seen. */
void mirror_judge_stop(const struct mirror_view *view, struct mirror_problem *why_not);

/* Changes if a client of the source has written or committed. */
uint64_t mirror_survey_digest(const struct mirror_survey *survey);

/* Of a stopped mirror: the offsets at the source beyond the ends. */
int64_t mirror_late_records(const struct mirror_view *view, const struct mirror_survey *survey);

#endif
