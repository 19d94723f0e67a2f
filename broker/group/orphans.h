/* Orphans are committed offsets whose topic has been deleted. Queries do not show them.
 *
 * A coordinator removes a topic's offsets when it sees the deletion, but there may be no
 * coordinator at that moment, or its write may fail. So offsets are also compared with the image,
 * after loading and at each expiry check.
 *
 * A lagging image cannot make an orphan. A commit is accepted only for a topic that its coordinator
 * knows, and that coordinator's image precedes the election of the next one. ZooKeeper gives no
 * such order, and its topics may get other ids, so nothing is compared until a migration is
 * finalized. */
#ifndef BROKER_GROUP_ORPHANS_H
#define BROKER_GROUP_ORPHANS_H

#include "broker/group/private.h"

/* The topic that has a name now. */
struct group_current_topic {
    bool is_certain; /* the image can be compared */
    struct uuid id;  /* zero: there is none, or it is not certain */
};

struct group_current_topic group_current_topic(const struct group_shard *shard, struct slice name);
bool group_offset_is_orphan(const struct group_offset *o, struct group_current_topic topic);

/* Writes the tombstones of all orphans. */
void group_orphans_remove(struct step *s);

#endif
