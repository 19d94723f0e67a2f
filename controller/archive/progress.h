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
    int64_t offsets_taken_ms;           /* of the newest backup of offsets that was reported */
    struct map brokers;
};

bool archive_topic_is_copied(const struct metadata_image *image, struct slice topic);

/* Forgets everything. */
void archive_progress_clear(struct archive_progress *p);

/* With every committed image, and before the first report. */
void archive_progress_follow(struct archive_progress *p, const struct metadata_image *image);

/* In the partitions that the broker leads in its image at `metadata_offset`, the records that were
 * acknowledged before `copied_up_to_ms` are below committed pointers. */
void archive_progress_report(struct archive_progress *p, int32_t broker_id, int64_t metadata_offset,
                             int64_t copied_up_to_ms);

/* The broker's default for a topic setting of metadata/retention.h. Other names are ignored. */
void archive_progress_set_retention(struct archive_progress *p, int32_t broker_id,
                                    struct slice name, struct slice value);

/* Adds those defaults to the records of a backup. */
void archive_progress_put_retention(const struct archive_progress *p, struct buf *records);

/* `to` is zeros, and can then be handed to another thread. */
void archive_progress_copy(const struct archive_progress *from, struct archive_progress *to);

/* The earliest time of the leaders of all tiered partitions, and at most `now_ms`. −1: one
 * of them has no leader, or no valid report. O(partitions). */
int64_t archive_progress_time_ms(const struct archive_progress *p, int64_t now_ms);

#endif
