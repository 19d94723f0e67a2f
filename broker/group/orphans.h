/* Orphans are committed offsets whose topic has been deleted. Queries do not show them.
 *
 * A coordinator removes a topic's offsets when it sees the deletion, but there may be no
 * coordinator at that moment, or its write may fail. So offsets are also compared with the image,
 * after loading and at each expiry check. An offset is an orphan if no topic has its name, or if
 * it was stored with the id of another topic.
 *
 * A lagging image cannot make an orphan. A commit is accepted only for a topic that its coordinator
 * knows, and that coordinator's image precedes the election of the next one. ZooKeeper gives no
 * such order, so nothing is compared until a migration is finalized.
 *
 * No id is stored while the logs may go back to ZooKeeper: another migration may give the same
 * topics other ids. */
#ifndef BROKER_GROUP_ORPHANS_H
#define BROKER_GROUP_ORPHANS_H

#include "broker/group/private.h"

/* What is certain about the topic that has some name now. Zero: nothing is. */
struct group_current_topic {
    bool is_gone;
    struct uuid id;
};

struct group_current_topic group_current_topic(const struct group_shard *shard, struct slice name);

/* For a new offset of that topic; zero: none. */
struct uuid group_topic_id_to_store(const struct group_shard *shard, struct slice name);

bool group_offset_is_visible(const struct group_offset *o, struct group_current_topic current);

/* Writes the tombstones of the group's orphans. */
void group_orphans_remove(struct tombstones *t, const struct group *g);

#endif
