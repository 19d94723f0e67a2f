/* How the machines of `craft migrate run` notice that the command on another one has died.
 *
 * A thread with a session of its own sets the znode /craft_migration/ID every second, also while
 * the command waits for a broker to stop. A machine is silent if its znode has not changed during
 * ten heartbeats of the observer, so no clocks are compared, and an outage of ZooKeeper makes
 * nobody silent. A machine without a znode, such as one of release aac41f76, is never silent. */
#ifndef MIGRATE_HEARTBEAT_H
#define MIGRATE_HEARTBEAT_H

#include "migrate/guard.h"

struct migrate_heartbeat;

/* Writes the first heartbeat. `zookeeper` outlives the result. */
struct migrate_heartbeat *migrate_heartbeat_new(struct migrate_zookeeper *zookeeper, int32_t id);
void migrate_heartbeat_free(struct migrate_heartbeat *heartbeat); /* NULL is allowed */

/* Reads the heartbeats, and returns those of `members` that are silent; none if that fails. */
struct migrate_ids migrate_heartbeat_silent(struct migrate_heartbeat *heartbeat,
                                            const struct migrate_ids *members, struct arena *arena);

#endif
