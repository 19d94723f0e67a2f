/* The topic names that the members of a consumer or share group subscribe to.
 *
 * Equal lists of names are stored and looked up in the metadata once, and the group counts the
 * lists that have each name. So the cost of a join or a departure does not depend on the number of
 * members. */
#ifndef BROKER_GROUP_SUBSCRIPTIONS_H
#define BROKER_GROUP_SUBSCRIPTIONS_H

#include "broker/group/topics.h"

/* The topics that exist, of some names. Valid until a subscription or the image changes. */
struct group_resolved {
    struct group_known_topic *at; /* sorted by id */
    size_t count;
    int64_t hash;           /* group_topics_hash() */
    uint64_t metadata_seen; /* private */
};

/* Of a member or a regular expression. Zeroed: no names. */
struct group_subscription {
    struct slice *names; /* sorted, each once; shared, so read-only */
    size_t count;
    struct group_name_list *list; /* private */
};

/* Of a group; private. Zeroed: empty. */
struct group_subscribed {
    struct map lists;
    struct map names;
    struct group_resolved resolved;
};

/* Every subscription must have been set to no names. */
void group_subscribed_fini(struct group_subscribed *all);
bool group_subscribed_has(const struct group_subscribed *all, struct slice name);
struct group_resolved group_subscribed_resolve(struct group_subscribed *all,
                                               const struct group_shard *shard);

/* Has the topic appeared while its name was subscribed? That is not stored, so a new coordinator
 * knows it only if it has found the name without a topic, or notes that it was so before. */
bool group_subscribed_precedes(const struct group_subscribed *all,
                               const struct metadata_topic *topic);
void group_subscribed_note_absence(struct group_subscribed *all, struct slice name);

/* The names may repeat and have any order. True if the subscription has changed. */
bool group_subscription_set(struct group_subscribed *all, struct group_subscription *s,
                            const struct slice *names, size_t count);
/* Equal subscriptions of a group yield the same array. */
struct group_resolved group_subscription_resolve(const struct group_subscription *s,
                                                 const struct group_shard *shard);

#endif
