/* One change of a group whose members have epochs: every type but classic.
 *
 * Memory changes at once, the records are written in one batch, and the response waits until they
 * are committed. A response without records waits for the group's last uncommitted batch, because
 * it may reveal what that batch says. If a batch fails, memory is ahead of the log: the whole group
 * is written with the next change or response, so that no member learns of an epoch or a partition
 * that another coordinator would not know.
 *
 *     struct group_change c = group_change_begin(s, group_id);
 *     c.g = …;                                      once the group is known to have the type
 *     group_append_record(c.append, …);
 *     group_change_finish(&c, rq, response);
 */
#ifndef BROKER_GROUP_CHANGE_H
#define BROKER_GROUP_CHANGE_H

#include "broker/group/private.h"

struct group_change {
    struct step *s;
    struct group *g; /* NULL: not known yet, or it has become classic */
    struct group_pending_append *append;
};

struct group_change group_change_begin(struct step *s, struct slice group_id);

/* Ends the change. `body` is the response to `rq`, in the arena of c->append; `rq` NULL: no request
 * waits. The API needs a row in SPOILS (refuse.c). */
void group_change_finish(struct group_change *c, const struct group_request *rq, void *body);

/* A classic group makes way for another type; its offsets stay. No member may have a request that
 * waits. */
void group_change_replace_classic(struct group_pending_append *p, struct group *g);

/* The reverse, in a batch of its own. */
void group_change_to_classic(struct step *s, struct group *g);

/* Has the assignment interval passed since the last target assignment? `assigned_ms` is that
 * record's AssignmentTimestamp: wall clock, 0 if there was none. */
bool group_assignment_is_due(const struct step *s, int64_t assigned_ms, int64_t interval_ms);

#endif
