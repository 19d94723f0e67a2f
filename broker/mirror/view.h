/* What a mirror's coordinator knows of its own cluster: the metadata, and one poll of the brokers.
 */
#ifndef BROKER_MIRROR_VIEW_H
#define BROKER_MIRROR_VIEW_H

#include "broker/mirror/groups.h"
#include "metadata/mirror.h"
#include "proto/kafka/wire.h"

/* What keeps a topic from reaching a survey, from the least to the most serious. */
enum mirror_delay { MIRROR_NO_DELAY, MIRROR_LAGS, MIRROR_OPEN_TXN, MIRROR_UNREADABLE };

struct mirror_wait {
    enum mirror_delay delay;
    int64_t lag;     /* behind the awaited survey, if that is the delay; else 0 */
    int64_t ms;      /* for how long both have stayed the same */
    bool is_overdue; /* until it reaches a survey again */
};

struct mirror_topic {
    const struct metadata_topic *topic;
    const struct metadata_mirrored_topic *record;
    int32_t failed;                        /* its first partition that has, or -1 */
    bool is_interrupted;                   /* one has METADATA_MIRROR_COPY_INTERRUPTED */
    bool is_reached;                       /* it has all of the survey that was judged last */
    struct wire_mirror_progress *progress; /* by partition; leader_epoch -1: none has reported */
    struct mirror_wait wait;               /* passes from view to view */
};

struct mirror_view {
    struct arena arena;
    const struct metadata_image *image; /* referenced */
    const struct metadata_mirror *mirror;
    struct map topics; /* struct mirror_topic, by name */
    int32_t *shards;   /* the broker that has listed each one's groups, or -1 */
    int32_t shard_count;
    struct mirror_groups groups;
};

struct mirror_view *mirror_view_new(const struct metadata_image *image,
                                    const struct metadata_mirror *mirror);
void mirror_view_free(struct mirror_view *view); /* NULL is allowed */

/* Takes over the waits of the last view, which may be NULL. */
void mirror_view_inherit(struct mirror_view *view, const struct mirror_view *last);

/* Takes what that broker leads by the view's image. */
void mirror_view_take(struct mirror_view *view, int32_t broker,
                      const struct wire_sync_mirror_response *response);

/* NULL: there is no such partition, or no report of it. `topic` may be NULL. */
const struct wire_mirror_progress *mirror_progress_of(const struct mirror_topic *topic,
                                                      int32_t index);

/* The broker that has listed the shard of that group, or -1. */
int32_t mirror_view_coordinator(const struct mirror_view *view, struct slice group);

static inline struct metadata_mirrored_partition
mirror_view_partition(const struct mirror_view *view, const struct mirror_topic *topic,
                      int32_t index)
{
    return metadata_mirrored_partition(view->image, topic->topic->id, index);
}

#endif
