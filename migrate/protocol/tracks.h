/* The steps of each track; private to this folder. */
#ifndef MIGRATE_PROTOCOL_TRACKS_H
#define MIGRATE_PROTOCOL_TRACKS_H

#include "migrate/protocol/member.h"

/* Either an action, which is performed once if `is_needed` is NULL or true; or `decide`, which is
 * called until it returns MIGRATE_NOTHING. A track ends with a step that does not. */
struct track_step {
    enum migrate_action action;
    bool (*is_needed)(const struct migrate_member *m, const struct migrate_view *v);
    enum migrate_action (*decide)(struct migrate_member *m, struct migrate_view *v);
};

const struct track_step *migrate_step_of(const struct migrate_member *member);

/* Records the problem. Before a decision it proposes the way back; otherwise the command exits. */
enum migrate_action migrate_give_up(struct migrate_member *m, struct migrate_view *v,
                                    enum migrate_problem problem);

#endif
