/* Which offsets a mirror commits in its own cluster. Pure.
 *
 * The rule: a group's offset here is never beyond its offset in a checkpoint. So it moves forward
 * only with a checkpoint, moves back at once, and begins at the log start. The same
 * holds for the records that a share group has finished behind its start offset. A local position
 * (broker/group/mirrored.h) stays until the operator resets its group, and so do the offsets of a
 * topic that a member here subscribes to. */
#ifndef BROKER_MIRROR_OFFSETS_H
#define BROKER_MIRROR_OFFSETS_H

#include "broker/mirror/survey.h"

/* A topic's last stable offsets before a survey began; in its `floors`. */
struct mirror_floors {
    struct uuid topic_id;
    int32_t count;
    int64_t offsets[]; /* -1: not known */
};

/* -1: not known, or `survey` is NULL. */
int64_t mirror_floor(const struct mirror_survey *survey, struct uuid topic_id, int32_t index);

/* The group that keeps those of the checkpoint. Each one's metadata is the source's log start. */
struct slice mirror_checkpoint_group(const struct metadata_mirror *mirror, struct arena *arena);

/* The source's log start is at least this, by a survey and by an offset of that group. Both may be
 * NULL. */
int64_t mirror_source_start(const struct mirror_view *view, const struct mirror_survey *survey,
                            const struct mirror_offset *floor, struct slice topic, int32_t index);

/* Adds to `out` what differs from the view's groups. `reached` is NULL, or becomes a checkpoint. */
void mirror_offsets_plan(const struct mirror_view *view, const struct mirror_survey *reached,
                         const struct mirror_survey *latest, struct mirror_groups *out);

/* At a checkpoint: has the source deleted this offset of the view's? `checkpoint` is the one
 * before, or NULL. A group's coordinator deletes none if the group consumes here. */
bool mirror_offset_is_deleted(const struct mirror_view *view,
                              const struct mirror_survey *checkpoint,
                              const struct mirror_survey *latest, const struct mirror_group *g,
                              const struct mirror_offset *o);

/* Like mirror_offsets_plan(), for a mirror that stops, after which no group of the source would
 * reset its position. `checkpoint` is NULL if another coordinator has taken it. `is_last`:
 * unchanged offsets are committed too, because their retention begins. */
void mirror_offsets_plan_stop(const struct mirror_view *view,
                              const struct mirror_survey *checkpoint, bool is_last,
                              struct mirror_groups *out);

struct mirror_skips {
    struct wire_mirror_skip *items;
    int32_t count;
};

/* The records that only the source has, and that groups would skip at a stop; all in `arena`. A
 * group goes on from its copied offsets in `ours`, and else from those of `survey`. One of those
 * two may be NULL, and so may `latest`, which has the source's log starts. */
struct mirror_skips mirror_find_skips(const struct mirror_view *view,
                                      const struct mirror_survey *survey,
                                      const struct mirror_survey *latest,
                                      const struct mirror_groups *ours, struct arena *arena);

/* Has this group of our cluster a position of its own, where the source may have one too? */
bool mirror_group_is_contested(const struct mirror_group *group,
                               const struct mirror_survey *checkpoint);

/* Does one of its members subscribe to a mirrored topic? */
bool mirror_group_is_subscribed(const struct mirror_group *group);

bool mirror_group_is_among(struct metadata_texts ids, struct slice id);

#endif
