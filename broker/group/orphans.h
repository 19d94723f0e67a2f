/* Orphans are committed offsets whose topic has been deleted. Queries do not show them.
 *
 * A coordinator removes a topic's offsets when it sees the deletion, but there may be no
 * coordinator at that moment, or its write may fail. So offsets are also compared with the image,
 * after loading and at each expiry check. Only names are compared: the record versions that all
 * readers of the log know have no topic id.
 *
 * A lagging image cannot make an orphan. A commit is accepted only for a topic that its coordinator
 * knows, and that coordinator's image precedes the election of the next one. ZooKeeper gives no
 * such order, so nothing is compared until a migration is finalized. */
#ifndef BROKER_GROUP_ORPHANS_H
#define BROKER_GROUP_ORPHANS_H

#include "broker/group/private.h"

/* Is it certain that no topic has this name? */
bool group_topic_is_gone(const struct group_shard *shard, struct slice name);

static inline bool group_offset_is_visible(const struct group_offset *o, bool topic_is_gone)
{
    return o->committed && !o->was_orphan && !topic_is_gone;
}

/* Writes the tombstones of the group's orphans. */
void group_orphans_remove(struct tombstones *t, const struct group *g);

#endif
