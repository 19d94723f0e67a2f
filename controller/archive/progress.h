/* Up to when the records of all tiered partitions are in the store, from the reports of their
 * leaders. A report says nothing about a partition that its broker has begun to lead since, so it
 * counts only if the broker's image had all its current leaderships. When an existing topic begins
 * to be copied, its old records void all earlier times. */
#ifndef CONTROLLER_ARCHIVE_PROGRESS_H
#define CONTROLLER_ARCHIVE_PROGRESS_H

#include "base/map.h"
#include "metadata/image/image.h"

/* Begins as zeros. */
struct archive_progress {
    const struct metadata_image *image; /* the last one followed */
    int64_t first_offset;               /* what was known before this offset is void */
    struct map brokers;
};

/* Forgets everything. */
void archive_progress_clear(struct archive_progress *p);

/* With every committed image, and before the first report. */
void archive_progress_follow(struct archive_progress *p, const struct metadata_image *image);

/* As controller_archive_report(). */
void archive_progress_report(struct archive_progress *p, int32_t broker_id, int64_t metadata_offset,
                             int64_t copied_up_to_ms);

/* `to` is zeros, and can then be handed to another thread. */
void archive_progress_copy(const struct archive_progress *from, struct archive_progress *to);

/* The earliest time of the leaders of all tiered partitions, and at most `now_ms`. −1: one
 * of them has no leader, or no valid report. O(partitions). */
int64_t archive_progress_time_ms(const struct archive_progress *p, int64_t now_ms);

#endif
